"""Writes the two tables of ``docs/dev/client-fault-results.md`` from the reports of ``every-fault``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypedDict

from tests.support.clients.tables import format_table, replace_generated_text
from tests.support.paths import ROOT

PAGE_PATH = ROOT / "docs/dev/client-fault-results.md"

_SUMMARY_TITLES = ("Client", "Command", "Cases", "Wrong", "Warnings")
_FAILURE_TITLES = ("Client", "Command", "Outcome", "Cases")
_OUTCOME_DESCRIPTIONS = {
    "clean-failure": "fails and changes nothing, though the fault is transient",
    "false-failure": "fails, though the change was made",
    "false-success": "wrongly reports success",
    "half-done": "fails after a partial change",
    "hung": "hangs",
    "wrong-output": "succeeds with incomplete output",
}
_OPTION_WITH_VALUE = re.compile(r" --(?!create|alter|unregister)\S+ (?!--)\S+")
"""Matches `` --name value``, except for the flags that name a command's action."""


class FaultCase(TypedDict):
    """The result of injecting a fault at the ``nth`` request of an API, in the JSON of ``every-fault``."""

    fault: str
    api: str
    nth: int
    outcome: str
    rerun: str | None
    """Is "done" if a further run without faults reached the expected state."""
    right: bool
    """Whether the client behaved correctly in every try."""
    wrong: int
    """The number of tries in which it did not."""
    tries: int


class Report(TypedDict):
    """The JSON of ``every-fault``. ``wrong`` counts the cases that the client mishandled."""

    cases: list[FaultCase]
    advisories: list[FaultCase]
    """The further cases, whose failures are only warnings."""
    wrong: int


class Trial(NamedTuple):
    """A client command to run under every fault, with its label on the page and the mock's options."""

    client: str
    label: str
    command: Sequence[str]
    options: str = ""


def update_page(results: Sequence[tuple[Trial, Report]]) -> None:
    """Replace the rows of the page's tables."""
    summary_rows = [(trial.client, _format_command(trial), *_format_counts(report)) for trial, report in results]
    failure_rows = [row for trial, report in results for row in _format_failure_rows(trial, report)]
    summary = format_table(_SUMMARY_TITLES, summary_rows)
    failures = format_table(_FAILURE_TITLES, failure_rows)
    replace_generated_text(PAGE_PATH, "failure-points", f"## Results\n\n{summary}\n## What goes wrong\n\n{failures}")


def _format_counts(report: Report) -> Iterator[str]:
    """Yield the numbers of all cases, of the wrong ones, and of those that only warn."""
    yield str(len(report["cases"]) + len(report["advisories"]))
    yield str(report["wrong"])
    yield str(sum(not case["right"] for case in report["advisories"]))


def _format_command(trial: Trial, *, short: bool = False) -> str:
    """Format a command for a table cell. ``short`` omits the options that have a value."""
    label = _OPTION_WITH_VALUE.sub("", trial.label) if short else trial.label
    return f"`{label}`" if label.startswith("kafka-") else label


def _describe_outcome(case: FaultCase) -> str:
    description = _OUTCOME_DESCRIPTIONS[case["outcome"]]
    if case["rerun"] == "done":
        return description
    return f"{description}, and running it again doesn't help"


def _format_failure_point(case: FaultCase) -> str:
    """Format where the fault was injected, with the frequency if only some tries failed."""
    point = f"`{case['fault']}@{case['api']}#{case['nth']}`"
    if case["wrong"] == case["tries"]:
        return point
    return f"{point} ({case['wrong']} of {case['tries']})"


def _format_failure_rows(trial: Trial, report: Report) -> Iterator[Sequence[str]]:
    """Yield a row for each wrong outcome, with the failure points that cause it."""
    cases_by_outcome: dict[str, list[FaultCase]] = {}
    for prefix, cases in (("", report["cases"]), ("warning: ", report["advisories"])):
        for case in cases:
            if not case["right"]:
                cases_by_outcome.setdefault(prefix + _describe_outcome(case), []).append(case)
    for outcome, cases in cases_by_outcome.items():
        points = map(_format_failure_point, cases)
        yield trial.client, _format_command(trial, short=True), outcome, ", ".join(points)
