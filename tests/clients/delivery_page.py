"""Writes the tables of ``docs/reference/delivery.md`` from the reports of ``every-fault --real-brokers``."""

from __future__ import annotations

import os
import re
import statistics
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from mockcontroller.failure_points.delivery.faults.rejected_write import RejectedWrite
from scripts.pages import render_table
from tests.clients.applications import APPLICATIONS, Application
from tests.clients.tables import replace_generated_text

PAGE_PATH = Path(__file__).parents[2] / "docs/reference/delivery.md"

REPEATS = 5
TIMEOUT_S = 20
"""Several times the longest run without faults. A hang at the default timeout would take much longer to repeat."""

_METHOD = f"""\
`make long NAME=delivery-test` runs the applications of `tests/clients/applications.py` on two brokers with
`--timeout {TIMEOUT_S}`, and then their wrong cases {REPEATS} more times.
The producers and the transactional relays run with `--exactly-once`.
The times are from {os.cpu_count()} cores: the median run of a case, and the full run with the brokers' start.

The transactional relay on confluent-kafka runs on one broker, where it hits
[a defect of librdkafka 2.16](../dev/upstream-defects.md#a-hang-in-confluent-kafka-216).
`metadata.recovery.strategy=none` avoids that.
In some runs, the Java relay is `hung` at `rejected-write` or `rejected-batch`, by
[a defect of its producer](../dev/upstream-defects.md#aborted-offsets-in-the-java-producer).
"""
_SUMMARY_TITLES = ("Client", "Application", "Settings", "Verdict", "Wrong cases", "Per case", "In full")
_FAILURE_TITLES = ("Client", "Application", "Outcome", "Cases, with the wrong runs of the repetition")


class Trial(NamedTuple):
    """The cases of an application's full run and of its repetition, in the JSON of ``every-fault``."""

    name: str
    cases: Sequence[dict[str, Any]]
    repeated_cases: Sequence[dict[str, Any]]
    warnings: Sequence[str]
    seconds: float
    """The time of the full run."""


def format_case(case: dict[str, Any]) -> str:
    """Format a case as ``--faults`` takes it."""
    return f"{case['fault']}@{case['api']}#{case['nth']}"


def update_page(trials: Sequence[Trial]) -> None:
    """Replace the page's tables."""
    applications = {application.name: application for application in APPLICATIONS}
    summary_rows = [_format_summary(applications[trial.name], trial) for trial in trials]
    failure_rows = [row for trial in trials for row in _format_failures(applications[trial.name], trial)]
    summary = render_table(_SUMMARY_TITLES, summary_rows)
    failures = render_table(_FAILURE_TITLES, failure_rows)
    replace_generated_text(PAGE_PATH, "delivery-test", f"{_METHOD}\n{summary}\n### What goes wrong\n\n{failures}")


def _name(application: Application) -> tuple[str, str]:
    return f"{application.client.name} {application.client.version}", f"{application.settings} {application.kind}"


def _format_summary(application: Application, trial: Trial) -> Sequence[str]:
    wrong_cases = [case for case in trial.cases if not case["right"]]
    verdict = ", ".join(sorted({f"**{case['outcome']}**" for case in wrong_cases}))
    if not verdict:
        repeats_input = application.kind == "relay" and any(case["outcome"] == "duplicated" for case in trial.cases)
        verdict = "at least once" if repeats_input else "ok"
    for acks in re.findall(r"uses (acks=\d)", " ".join(trial.warnings)):
        verdict += f"; warns of {acks}"
    for outcome in _list_warned_outcomes(trial):
        verdict += f"; warns of `{RejectedWrite.name}` ({outcome})"
    median_s = statistics.median(case["delivery"]["seconds"] for case in trial.cases)
    counts = f"{len(wrong_cases)} of {len(trial.cases)}"
    times = (f"{median_s:.1f} s", f"{trial.seconds / 60:.1f} min")
    return (*_name(application), application.settings_text, verdict, counts, *times)


def _list_warned_outcomes(trial: Trial) -> list[str]:
    """Return the outcomes that pass only because a producer may have told its caller of a rejected write."""
    outcomes = {case["outcome"] for case in trial.cases if case["fault"] == RejectedWrite.name and case["right"]}
    # Duplicates are the usual result of the restart after the error.
    return sorted(outcomes - {"same", "not-met", "duplicated"})


def _format_failures(application: Application, trial: Trial) -> Iterator[Sequence[str]]:
    repetitions = {format_case(case): case for case in trial.repeated_cases}
    cells_by_outcome = defaultdict(list)
    for case in trial.cases:
        if not case["right"]:
            repetition = repetitions[format_case(case)]
            cells_by_outcome[case["outcome"]].append(
                f"`{format_case(case)}` {repetition['wrong']}/{repetition['tries']}"
            )
    for outcome, cells in cells_by_outcome.items():
        yield (*_name(application), outcome, ", ".join(cells))
