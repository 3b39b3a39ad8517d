"""Runs the trials of a scenario beside its database, and compares them with the expected verdict."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from scripts.long_forms.parts import measure_once
from tests.everyfault.long_forms.dependencies.catalog import CA_FILE, DATABASE_PORT, Scenario
from tests.everyfault.long_forms.dependencies.default_cases import list_case_names, run_until_first_case
from tests.everyfault.long_forms.recording import Recorder, record_entry
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation
from tests.everyfault.long_forms.services.runs import list_surprises, run_service

FORM_NAME = "dependencies-test"
DEFAULT_REPEAT_COUNT = 2
"""How often a correct service gets the cases at its calls again, after its full run."""


def check_scenario(scenario: Scenario, directory: Path, repeat_count: int) -> Iterator[str]:
    """Store the trials of a scenario, and yield what was not expected."""
    with prepare_service(scenario) as service:
        installation = Installation(service, directory)
        with record_entry(FORM_NAME, service.name, service.program.framework, installation.directory) as recorder:
            if service.lossy_cases:
                yield from _check_lossy_service(installation, recorder)
            elif scenario.only_faults:
                judge = partial(run_service, installation, faults=scenario.only_faults)
                yield from list_surprises(service, recorder.run_trial("selected", judge))
            else:
                yield from _check_correct_service(installation, recorder, scenario.call_faults, repeat_count)


@contextmanager
def prepare_service(scenario: Scenario) -> Iterator[Service]:
    """Run the scenario's database, if any, and yield the service with that port and certificate."""
    if scenario.start_database is None:
        yield scenario.service
        return
    with scenario.start_database() as database:
        program = scenario.service.program
        options = [option.replace(DATABASE_PORT, str(database.port)) for option in program.options]
        arguments = [argument.replace(CA_FILE, str(database.ca_file)) for argument in program.arguments]
        yield scenario.service._replace(program=program._replace(options=options, arguments=arguments))


def _check_lossy_service(installation: Installation, recorder: Recorder) -> Iterator[str]:
    case_name = installation.service.lossy_cases
    default_names = measure_once(
        f"{installation.service.name}: default cases", lambda: list_case_names(run_until_first_case(installation))
    )
    remarks = []
    if case_name not in default_names:
        remarks.append(f"`{case_name}` is not among the default cases: {', '.join(default_names) or 'none'}")
    judge = partial(run_service, installation, faults=case_name)
    trial = recorder.run_trial("selected", judge, list_remarks=lambda _run: remarks)
    return list_surprises(installation.service, trial)


def _check_correct_service(
    installation: Installation, recorder: Recorder, call_faults: Sequence[str], repeat_count: int
) -> Iterator[str]:
    repeats = {f"calls-{number}": ",".join(call_faults) for number in range(1, repeat_count + 1)}
    for label, faults in {"full": "", **repeats}.items():
        judge = partial(run_service, installation, faults=faults)
        trial = recorder.run_trial(label, judge, list_remarks=lambda run: run.describe_unmet_faults(call_faults))
        yield from list_surprises(installation.service, trial)
        if not trial.has_verdict:
            return
