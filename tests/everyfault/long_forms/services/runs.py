"""Runs ``every-fault`` with a service, and compares a trial with the expected verdict."""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase

from tests.everyfault.long_forms.results import Trial
from tests.everyfault.long_forms.risks import describe_failing_risks
from tests.everyfault.long_forms.runs import BROKER_COUNT, Run, run_every_fault
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation

_SERVICE_OPTIONS = ("--service", "--invent-records", "--broker-listen", "127.0.0.1:9092")
_MAX_RISKS = 2
"""More risks for a correct service would teach users to ignore them."""


def list_arguments(installation: Installation, *options: str) -> list[str]:
    """Return the arguments with which ``every-fault`` judges a service."""
    arguments = ["--real-brokers", str(BROKER_COUNT), *_SERVICE_OPTIONS]
    arguments += installation.service.program.input_options
    arguments += installation.service.program.options
    if installation.service.program.accepted_risk:
        arguments += ["--accept-risk", installation.service.program.accepted_risk]
    if installation.service.exactly_once:
        arguments.append("--exactly-once")
    return [*arguments, *options, "--", *installation.build_command()]


def run_service(installation: Installation, *options: str, faults: str = "") -> Run:
    """Judge a service, with further options of ``every-fault``."""
    # Quix Streams creates a state directory in the working directory, which must not be the source tree.
    return run_every_fault(list_arguments(installation, *options), faults=faults, directory=installation.directory)


def list_surprises(service: Service, trial: Trial) -> Iterator[str]:
    """Yield a line for each way in which a trial differs from the verdict that the service must get."""
    return (f"{service.name}: {trial.label}: {line}" for line in _list_differences(service, trial))


def _list_differences(service: Service, trial: Trial) -> Iterator[str]:
    if not trial.has_verdict:
        yield f"no verdict, with exit code {trial.exit_code}"
        return
    yield from trial.remarks
    if (trial.exit_code == 0) != trial.passes:
        yield f"exit code {trial.exit_code} with {trial.summarize()}"
    if not service.lossy_cases:
        yield from describe_failing_risks(trial.failing_risks)
        if len(trial.risks) > _MAX_RISKS:
            yield f"too many risks: {', '.join(trial.risks)}"
    found_names = trial.wrong.get(service.wrong_outcome, ())
    if service.lossy_cases and not any(fnmatchcase(name, service.lossy_cases) for name in found_names):
        yield f"no case {service.lossy_cases} is {service.wrong_outcome}"
    for name, outcome in trial.wrong_cases:
        may_lose = bool(service.lossy_cases) and not fnmatchcase(name, service.safe_cases)
        if outcome != service.wrong_outcome or not may_lose:
            yield f"{name} is {outcome}"
