"""Runs ``every-fault --real-brokers`` with each application, and stores the trials in ``docs/results``.

Each application runs in full once, and its wrong cases five more times. This fails unless each gets the verdict that
its design implies.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path
from typing import NamedTuple

from everyfault.application.faults.rejected_write import RejectedWrite
from scripts.long_forms.parts import run_part
from tests.everyfault.long_forms.applications import APPLICATIONS, Application, install_applications
from tests.everyfault.long_forms.recording import record_entry
from tests.everyfault.long_forms.results import Trial
from tests.everyfault.long_forms.risks import describe_failing_risks
from tests.everyfault.long_forms.runs import BROKER_COUNT, Run, run_every_fault
from tests.everyfault.long_forms.selection import add_directory_option, parse_selection

FORM_NAME = "delivery-test"
TIMEOUT_S = 20
"""Several times the longest run without faults. A hang at the default timeout would take much longer to repeat."""
REPEATS = 5


class ClientDefect(NamedTuple):
    """A defect of a client that hangs a program which uses the client correctly."""

    section: str
    """The anchor of the reproduction in ``docs/dev/upstream-defects.md``."""
    racing_cases: str = ""
    """If the program hangs only in some runs, the shell pattern of the cases that may hang."""


CLIENT_DEFECTS: Mapping[str, ClientDefect] = {
    "confluent-kafka-transactional": ClientDefect("a-hang-in-confluent-kafka-216"),
    "java-transactional": ClientDefect("aborted-offsets-in-the-java-producer", racing_cases="rejected-*"),
}
EXPECTED_OUTCOMES = {
    "kafka-python-2-unchecked": {"lost"},
    # It ignores a rejected write, and exits with 0.
    "java-default": {"lost"},
    "confluent-kafka-default": {"duplicated"},
    "sarama-default": {"duplicated"},
    "confluent-kafka-commit-first": {"lost"},
    "confluent-kafka-transactional": {"hung"},
}
"""The outcomes that an application's wrong cases have in each run."""
CORRECT_APPLICATIONS = [
    application for application in APPLICATIONS if application.name not in {*EXPECTED_OUTCOMES, *CLIENT_DEFECTS}
]
OTHER_BROKER_COUNTS = {"confluent-kafka-transactional": 1}
"""That hang needs a moment without any connection, and a fault closes only one."""


def run_application(application: Application, directory: Path, *options: str, faults: str = "") -> Run:
    """Judge an application that is installed in a directory, with further options of ``every-fault``."""
    broker_count = OTHER_BROKER_COUNTS.get(application.name, BROKER_COUNT)
    arguments = [f"--real-brokers={broker_count}", f"--timeout={TIMEOUT_S}", *options]
    if application.exactly_once:
        arguments.append("--exactly-once")
    return run_every_fault([*arguments, "--", *application.build_command(directory)], faults=faults)


def check_application(application: Application, directory: Path) -> Iterator[str]:
    """Run all cases of an application, and then the wrong ones again. Yield what was not expected."""
    if application.kind == "producer":
        # The table tells duplicates from a retry apart from those of a rerun.
        application = application._replace(exactly_once=True)
    with record_entry(FORM_NAME, application.name, application.client, directory) as recorder:
        judge = partial(run_application, application, directory)
        trial = recorder.run_trial("full", judge, list_remarks=_list_remarks)
        yield from list_surprises(trial)
        if trial.has_verdict and trial.wrong:
            faults = ",".join(name for name, _ in trial.wrong_cases)
            repeat = partial(judge, "--repeat", str(REPEATS), faults=faults)
            yield from list_surprises(recorder.run_trial("repetition", repeat))


def _list_remarks(run: Run) -> Iterator[str]:
    for acks in re.findall(r"uses (acks=\d)", " ".join(run.report.get("warnings", ()))):
        yield f"warns of {acks}"
    # These outcomes pass only because a producer may have told its caller of a rejected write.
    outcomes = {case["outcome"] for case in run.cases if case["fault"] == RejectedWrite.name and case["right"]}
    # Duplicates are the usual result of the restart after the error.
    for outcome in sorted(outcomes - {"same", "not-met", "duplicated"}):
        yield f"warns of `{RejectedWrite.name}` ({outcome})"


def list_surprises(trial: Trial) -> Iterator[str]:
    """Yield a line if a trial has no verdict, lacks an expected outcome, or has another one.

    An application without an expected outcome also gets a line for each failing risk.
    """
    prefix = f"{trial.entry}: {trial.label}"
    if not trial.has_verdict:
        yield f"{prefix}: no verdict, with exit code {trial.exit_code}"
        return
    expected = EXPECTED_OUTCOMES.get(trial.entry, set())
    if not expected:
        yield from (f"{prefix}: {line}" for line in describe_failing_risks(trial.failing_risks))
    racing_cases = CLIENT_DEFECTS[trial.entry].racing_cases if trial.entry in CLIENT_DEFECTS else ""
    actual = {
        outcome for name, outcome in trial.wrong_cases if outcome != "hung" or not fnmatchcase(name, racing_cases)
    }
    if actual != expected:
        yield f"{prefix}: the wrong cases are {sorted(actual)} instead of {sorted(expected)}"


def main() -> None:
    """Install and judge the selected applications."""
    parser = argparse.ArgumentParser(prog="python -m tests.everyfault.long_forms.delivery", description=__doc__)
    add_directory_option(parser, Path("build/delivery"))
    options, applications = parse_selection(parser, APPLICATIONS)
    install_applications(options.directory, applications)

    surprises = []
    for application in applications:
        surprises += run_part(application.name, check_application, application, options.directory)
    if surprises:
        raise SystemExit("\n".join(surprises))


if __name__ == "__main__":
    main()
