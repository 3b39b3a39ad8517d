"""Shows how a record has changed, and suggests ``--compare id`` where that option would pass the change."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import takewhile
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.output import shorten

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.failure_points.delivery.verdict.differences import Change
    from mockcontroller.failure_points.delivery.verdict.findings import Findings

COMPARE_IDS_ADVICE = (
    "each id has arrived, and only numbers or lines without an id differ; if those are times, serial numbers or "
    "footers, use --compare id, which checks no line without an id, and with which a wrong value, or a duplicate in "
    "place of a lost record, goes unnoticed"
)

_MAX_CHANGES = 2
_MAX_COMMON_LENGTH = 80
_UP_TO_LAST_FIELD = re.compile(r".*[,{]", re.DOTALL)


def differs_only_beside_ids(findings: Findings, baseline: Baseline, *, is_without_faults: bool = False) -> bool:
    """Return whether a run has unexpected records, all of which ``--compare id`` would rightly ignore."""
    if findings.has_loss or findings.has_wrong_content or not findings.difference.unexpected:
        return False
    has_input_without_output = bool(baseline.inputs_without_output - baseline.waiting_inputs)
    # A changed number may be the only trace of an input whose id reaches no output, as in a customer's total.
    if has_input_without_output and any(change.has_id for change in findings.changes) and not is_without_faults:
        return False
    return not baseline.settings.ordered and not baseline.list_untraced_outputs()


def describe_changes(findings: Findings) -> Iterator[str]:
    """Yield a line with both texts for each of the first changed records."""
    yield from map(_describe_change, findings.changes[:_MAX_CHANGES])


def _describe_change(change: Change) -> str:
    texts = (change.actual.text, change.usual.text)
    equal_pairs = takewhile(lambda pair: pair[0] == pair[1], zip(*texts, strict=False))
    start = _find_excerpt_start("".join(character for character, _ in equal_pairs))
    actual, usual = (("…" if start else "") + shorten(text[start:]) for text in texts)
    return f"{actual} is {usual} without faults"


def _find_excerpt_start(common: str) -> int:
    """Return where an excerpt of two long texts begins, so that it shows their first difference.

    The excerpt keeps the name of a field with its value, since a report hides a password by that name.
    """
    if len(common) <= _MAX_COMMON_LENGTH:
        return 0
    match = _UP_TO_LAST_FIELD.match(common)
    return 0 if match is None else match.end()
