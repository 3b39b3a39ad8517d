"""Writes the table of ``docs/reference/delivery.md`` from the reports of ``every-fault --real-brokers``."""

from __future__ import annotations

import os
import re
import statistics
from collections.abc import Sequence
from typing import Any, NamedTuple

from everyfault.application.faults.rejected_write import RejectedWrite
from scripts.pages import render_table
from tests.everyfault.long_forms.applications import APPLICATIONS, Application
from tests.everyfault.long_forms.risks import format_failing_risks
from tests.support.clients.tables import replace_generated_text
from tests.support.paths import ROOT

PAGE_PATH = ROOT / "docs/reference/delivery.md"

TIMEOUT_S = 20
"""Several times the longest run without faults. A hang at the default timeout would take much longer to repeat."""

_METHOD = f"""\
`make long NAME=delivery-test` runs the applications of `tests/everyfault/long_forms/applications.py` on two \
brokers, with
`--timeout {TIMEOUT_S}`. The producers and the transactional relays run with `--exactly-once`.
"Per case" is the median time of a case on {os.cpu_count()} cores, and "In full" is the time of the whole trial.
"Found by" lists the faults of the wrong cases.

Two transactional relays hang because of defects in their clients. The relay on confluent-kafka runs on one broker,
and hits [a defect of librdkafka 2.16](../dev/upstream-defects.md#a-hang-in-confluent-kafka-216).
The setting `metadata.recovery.strategy=none` avoids that defect. The Java relay hangs only in some runs, because of
[a defect of its producer](../dev/upstream-defects.md#aborted-offsets-in-the-java-producer).
"""
_TITLES = ("Client", "Application", "Settings", "Verdict", "Wrong cases", "Found by", "Per case", "In full")


class Trial(NamedTuple):
    """The cases of an application's full run and of its repetition, in the JSON of ``every-fault``."""

    name: str
    cases: Sequence[dict[str, Any]]
    repeated_cases: Sequence[dict[str, Any]]
    warnings: Sequence[str]
    failing_risks: Sequence[str]
    """The codes of the risks that fail the full run."""
    seconds: float
    """The time of the full run."""


def format_case(case: dict[str, Any]) -> str:
    """Format a case as ``--faults`` takes it."""
    return f"{case['fault']}@{case['api']}#{case['nth']}"


def update_page(trials: Sequence[Trial]) -> None:
    """Replace the page's table."""
    applications = {application.name: application for application in APPLICATIONS}
    rows = [_format_summary(applications[trial.name], trial) for trial in trials]
    replace_generated_text(PAGE_PATH, "delivery-test", f"{_METHOD}\n{render_table(_TITLES, rows)}")


def _name(application: Application) -> tuple[str, str]:
    return f"{application.client.name} {application.client.version}", f"{application.settings} {application.kind}"


def _format_summary(application: Application, trial: Trial) -> Sequence[str]:
    wrong_cases = [case for case in trial.cases if not case["right"]]
    outcomes = sorted({f"**{case['outcome']}**" for case in wrong_cases})
    verdict = ", ".join(outcomes) or format_failing_risks(trial.failing_risks)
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
    faults = ", ".join(f"`{fault}`" for fault in sorted({case["fault"] for case in wrong_cases}))
    return (*_name(application), application.settings_text, verdict, counts, faults, *times)


def _list_warned_outcomes(trial: Trial) -> list[str]:
    """Return the outcomes that pass only because a producer may have told its caller of a rejected write."""
    outcomes = {case["outcome"] for case in trial.cases if case["fault"] == RejectedWrite.name and case["right"]}
    # Duplicates are the usual result of the restart after the error.
    return sorted(outcomes - {"same", "not-met", "duplicated"})
