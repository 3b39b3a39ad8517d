"""Runs ``every-fault --real-brokers`` with each application, and writes the table of ``docs/reference/delivery.md``.

Each application runs in full once, and its wrong cases five more times. This fails unless each gets the verdict that
its design implies.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.applications import APPLICATIONS, Application, install_applications
from tests.everyfault.long_forms.delivery_page import TIMEOUT_S, Trial, format_case, update_page
from tests.everyfault.long_forms.risks import describe_failing_risks, list_failing_risks
from tests.everyfault.long_forms.selection import parse_selection

EVERY_FAULT = Path(sys.executable).with_name("every-fault")
SETUP_ERROR_EXIT_CODE = 2
REPEATS = 5
DIRECTORY = Path("build/delivery")
"""The default directory for programs and results."""

EXPECTED_OUTCOMES = {
    "kafka-python-2-unchecked": {"lost"},
    # It ignores a rejected write, and exits with 0.
    "java-default": {"lost"},
    "confluent-kafka-default": {"duplicated"},
    "sarama-default": {"duplicated"},
    "confluent-kafka-commit-first": {"lost"},
    # docs/dev/upstream-defects.md has the defect of librdkafka behind this.
    "confluent-kafka-transactional": {"hung"},
}
"""The outcomes of each application's wrong cases. All other applications are correct."""
BROKER_COUNT = 2
OTHER_BROKER_COUNTS = {"confluent-kafka-transactional": 1}
"""That hang needs a moment without any connection, and a fault closes only one."""


class NoVerdictError(SystemExit):
    """``every-fault`` could not judge an application."""


def run_every_fault(application: Application, directory: Path, *options: str) -> dict[str, Any]:
    """Return the JSON report."""
    broker_count = OTHER_BROKER_COUNTS.get(application.name, BROKER_COUNT)
    command = [EVERY_FAULT, f"--real-brokers={broker_count}", f"--timeout={TIMEOUT_S}", "--format=json"]
    if application.exactly_once:
        command.append("--exactly-once")
    command += [*options, "--", *application.build_command(directory)]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if result.returncode == SETUP_ERROR_EXIT_CODE:
        raise NoVerdictError(f"{application.name}: every-fault could not judge it")
    return json.loads(result.stdout)


def run_trial(application: Application, directory: Path) -> Trial:
    """Run all cases of an application, and then the wrong ones again."""
    if application.kind == "producer":
        # The table tells duplicates from a retry apart from those of a rerun.
        application = application._replace(exactly_once=True)
    start_time = time.monotonic()
    report = run_every_fault(application, directory)
    seconds = time.monotonic() - start_time
    wrong_names = [format_case(case) for case in report["cases"] if not case["right"]]
    repeated_cases = []
    if wrong_names:
        options = ("--faults", ",".join(wrong_names), "--repeat", str(REPEATS))
        repeated_cases = run_every_fault(application, directory, *options)["cases"]
    return Trial(
        application.name, report["cases"], repeated_cases, report["warnings"], list_failing_risks(report), seconds
    )


def list_surprises(trial: Trial) -> Iterator[str]:
    """Yield a line if the full run or the repetition lacks an expected outcome, or has another one.

    A correct application also gets a line for each failing risk.
    """
    expected = EXPECTED_OUTCOMES.get(trial.name, set())
    if not expected:
        yield from (f"{trial.name}: {line}" for line in describe_failing_risks(trial.failing_risks))
    for label, cases in (("the full run", trial.cases), ("the repetition", trial.repeated_cases)):
        actual = {case["outcome"] for case in cases if not case["right"] and not _is_known_race(trial, case)}
        if actual != expected:
            yield f"{trial.name}: the wrong cases of {label} are {sorted(actual)} instead of {sorted(expected)}"


def _is_known_race(trial: Trial, case: dict[str, Any]) -> bool:
    """Whether this is the hang of Java's producer that docs/dev/upstream-defects.md describes."""
    return (trial.name, case["outcome"]) == ("java-transactional", "hung") and case["fault"].startswith("rejected-")


def locate_no_verdict_marker(application: Application, directory: Path) -> Path:
    """Return the path of the empty file that exists if the application's last trial got no verdict."""
    return directory / f"{application.name}.no-verdict"


def _check_application(application: Application, directory: Path) -> Iterator[str]:
    """Print and store the result of its trial, and yield what was not expected."""
    path = directory / f"{application.name}.json"
    marker_path = locate_no_verdict_marker(application, directory)
    # An earlier result must not stand in for a trial that is interrupted.
    path.unlink(missing_ok=True)
    marker_path.unlink(missing_ok=True)
    try:
        trial = run_trial(application, directory)
    except NoVerdictError as error:
        marker_path.touch()
        yield str(error)
        return
    path.write_text(json.dumps(trial._asdict()), "utf-8")
    wrong_count = sum(not case["right"] for case in trial.cases)
    print(f"{application.name}: {wrong_count} of {len(trial.cases)} wrong, in {trial.seconds:.0f} s", flush=True)
    yield from list_surprises(trial)


def load_trials(directory: Path) -> Sequence[Trial]:
    """Return the stored trials."""
    paths = [directory / f"{application.name}.json" for application in APPLICATIONS]
    return [Trial(**json.loads(path.read_text("utf-8"))) for path in paths if path.exists()]


def main() -> None:
    """Run the selected applications. The page is updated once the directory has a result for each of them."""
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.delivery", description=__doc__)
    options, applications = parse_selection(parser, DIRECTORY, APPLICATIONS)
    directory = options.directory
    install_applications(directory, applications)

    surprises = []
    for application in applications:
        surprises += run_part(application.name, _check_application, application, directory)

    trials = load_trials(directory)
    if len(trials) == len(APPLICATIONS):
        update_page(trials)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
