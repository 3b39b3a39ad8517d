"""Runs ``every-fault`` with a service, stores the result, and compares it with the expected verdict."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, NamedTuple

from tests.everyfault.long_forms.delivery import BROKER_COUNT, EVERY_FAULT
from tests.everyfault.long_forms.delivery_page import format_case
from tests.everyfault.long_forms.risks import describe_failing_risks, list_failing_risks
from tests.everyfault.long_forms.services.catalog import Service
from tests.everyfault.long_forms.services.installation import Installation

_SERVICE_OPTIONS = ("--service", "--broker-listen", "127.0.0.1:9092")
_VERDICT_EXIT_CODES = (0, 1)
_MAX_RISKS = 2
"""More risks for a correct service would teach users to ignore them."""


class Run(NamedTuple):
    """The result of one ``every-fault`` command."""

    exit_code: int
    seconds: float
    report: dict[str, Any]
    """Its JSON output. It is empty if there was none."""

    @property
    def has_verdict(self) -> bool:
        """Whether the service was judged in full."""
        return self.exit_code in _VERDICT_EXIT_CODES and bool(self.report) and self.report["error"] is None

    @property
    def cases(self) -> list[dict[str, Any]]:
        """The cases of the report."""
        return self.report.get("cases", [])

    @property
    def wrong_cases(self) -> list[dict[str, Any]]:
        """The cases that the service failed."""
        return [case for case in self.cases if not case["right"]]

    @property
    def failing_risks(self) -> list[str]:
        """The codes of the risks that fail the trial."""
        return list_failing_risks(self.report)

    @property
    def passes(self) -> bool:
        """Whether the service was judged in full, and has neither a wrong case nor a failing risk."""
        return self.has_verdict and not self.wrong_cases and not self.failing_risks

    @property
    def risk_codes(self) -> list[str]:
        """The codes of all risks of the service."""
        return [risk["code"] for risk in self.report["risks"]]

    def summarize(self) -> str:
        """Return the number of wrong cases, the failing risks and the time."""
        result = f"{len(self.wrong_cases)} of {len(self.cases)} wrong" if self.has_verdict else "no verdict"
        return ", ".join([result, *describe_failing_risks(self.failing_risks), f"in {self.seconds:.0f} s"])


def build_command(installation: Installation, *options: str) -> list[str]:
    """Return the ``every-fault`` command that judges a service."""
    command = [str(EVERY_FAULT), "--real-brokers", str(BROKER_COUNT), *_SERVICE_OPTIONS]
    command += installation.service.program.input_options
    command += installation.service.program.options
    if installation.service.exactly_once:
        command.append("--exactly-once")
    return [*command, *options, "--", *installation.build_command()]


def run_service(installation: Installation, count: int) -> Iterator[Run]:
    """Judge a service up to that many times, and replace its stored runs. A run without a verdict is the last."""
    delete_runs(installation)
    for number in range(1, count + 1):
        run = run_once(installation)
        store_run(installation, str(number), run)
        yield run
        if not run.has_verdict:
            return


def run_once(installation: Installation, *options: str) -> Run:
    """Judge a service, with further options of ``every-fault``."""
    command = build_command(installation, *options, "--format", "json")
    start_time = time.monotonic()
    # Quix Streams creates a state directory in the working directory, which must not be the source tree.
    result = subprocess.run(command, cwd=installation.directory, stdout=subprocess.PIPE, text=True, check=False)
    return Run(result.returncode, time.monotonic() - start_time, json.loads(result.stdout or "{}"))


def store_run(installation: Installation, name: str, run: Run) -> None:
    """Write a run to ``run-NAME.json`` in the directory of its service."""
    write_run(installation.directory / f"run-{name}.json", run)


def write_run(path: Path, run: Run) -> None:
    """Replace a file with a run."""
    # Another process may be reading the runs for the page.
    partial_path = path.with_suffix(".partial")
    partial_path.write_text(json.dumps(run._asdict(), indent=2), "utf-8")
    partial_path.replace(path)


def read_run(path: Path) -> Run:
    """Return the run in a file."""
    return Run(**json.loads(path.read_text("utf-8")))


def delete_runs(installation: Installation) -> None:
    """Delete the stored runs of a service."""
    for path in _list_run_files(installation):
        path.unlink()


def load_runs(installation: Installation) -> list[Run]:
    """Return the stored runs of a service."""
    return [read_run(path) for path in _list_run_files(installation)]


def _list_run_files(installation: Installation) -> list[Path]:
    return sorted(installation.directory.glob("run-*.json"))


def list_surprises(service: Service, run: Run) -> Iterator[str]:
    """Yield a line for each way in which a run differs from the verdict that the service must get."""
    if not run.has_verdict:
        yield f"no verdict, with exit code {run.exit_code}: {run.report.get('error') or 'see its standard error'}"
        return
    if (run.exit_code == 0) != run.passes:
        yield f"exit code {run.exit_code} with {run.summarize()}"
    if not service.lossy_cases:
        yield from describe_failing_risks(run.failing_risks)
        if len(run.risk_codes) > _MAX_RISKS:
            yield f"too many risks: {', '.join(run.risk_codes)}"
    outcomes = {format_case(case): case["outcome"] for case in run.wrong_cases}
    found_names = [name for name, outcome in outcomes.items() if outcome == service.wrong_outcome]
    if service.lossy_cases and not any(fnmatchcase(name, service.lossy_cases) for name in found_names):
        yield f"no case {service.lossy_cases} is {service.wrong_outcome}"
    for name, outcome in outcomes.items():
        may_lose = bool(service.lossy_cases) and not fnmatchcase(name, service.safe_cases)
        if outcome != service.wrong_outcome or not may_lose:
            yield f"{name} is {outcome}"
