"""Describes how an output record differs from the same record in the baseline.

The module also decides when to suggest ``--compare id``, which compares only ids and so accepts such a change.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from itertools import takewhile
from typing import TYPE_CHECKING

from everyfault.application.model.output import mask_numbers, shorten
from everyfault.application.verdict.comparison.id_comparison import select_without_id

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.differences import Change
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.findings import Findings

COMPARE_IDS_ADVICE = (
    "each id has arrived, and only numbers or lines without an id differ; if those are times, serial numbers or "
    "footers, use --compare id, which checks no line without an id, and with which a wrong value, or a duplicate in "
    "place of a lost record, goes unnoticed"
)

_MAX_CHANGES = 2
_MAX_COMMON_LENGTH = 80
_UP_TO_LAST_FIELD = re.compile(r".*[,{]", re.DOTALL)


def differs_only_beside_ids(findings: Findings, baseline: Baseline, *, is_without_faults: bool = False) -> bool:
    """Return whether the report may suggest ``--compare id`` for the unexpected records of a run.

    The suggestion is safe if no record is lost, and the records differ only in text other than their ids, such as a
    timestamp. ``is_without_faults`` is true for the second run of the baseline. No fault can have caused a loss in that
    run, so a changed record there is not suspected of hiding a loss.
    """
    if findings.has_loss or findings.has_wrong_content or not findings.difference.unexpected:
        return False
    # The option would hide an added or removed record, such as a transaction marker that a client has returned.
    if not is_without_faults and _has_added_or_removed_record(findings, baseline):
        return False
    has_input_without_output = bool(baseline.inputs_without_output - baseline.waiting_inputs)
    # If the id of an input reaches no output, a changed number, such as a customer's total, may be the only sign that
    # this input was lost.
    if has_input_without_output and any(change.has_id for change in findings.changes) and not is_without_faults:
        return False
    return not baseline.settings.ordered and not baseline.list_untraced_outputs()


def _has_added_or_removed_record(findings: Findings, baseline: Baseline) -> bool:
    """Return whether an unexpected record is neither a changed record nor a further footer.

    Each restart may add a footer, such as "4 orders done". A footer has no id, and differs from the usual one only in
    numbers.
    """
    input_count = len(baseline.list_work(baseline.first.ledger))
    changed_texts: set[str] = set()
    footer_forms: set[str] = set()
    for source in baseline.outputs.sources:
        label = partial(baseline.outputs.label, source)
        usual = baseline.first.outputs[source]
        without_id = select_without_id(usual, usual, baseline.traces.indexes[source])
        changed_texts.update(label(change.actual.text) for change in findings.changes)
        # A record for each input, such as a balance, is no footer. A further one shows that an input counted twice.
        if len(without_id) < input_count:
            footer_forms.update(mask_numbers(label(entry.text)) for entry in without_id)
    other_texts = findings.difference.unexpected.keys() - changed_texts
    return any(mask_numbers(text) not in footer_forms for text in other_texts)


def describe_changes(findings: Findings) -> Iterator[str]:
    """Yield a line for each of the first changed records, with its text in this run and its text in the baseline."""
    yield from map(_describe_change, findings.changes[:_MAX_CHANGES])


def _describe_change(change: Change) -> str:
    texts = (change.actual.text, change.usual.text)
    equal_pairs = takewhile(lambda pair: pair[0] == pair[1], zip(*texts, strict=False))
    start = _find_excerpt_start("".join(character for character, _ in equal_pairs))
    actual, usual = (("…" if start else "") + shorten(text, start) for text in texts)
    return f"{actual} is {usual} without faults"


def _find_excerpt_start(common: str) -> int:
    """Return the index at which to start quoting two long texts, so that the excerpts show their first difference.

    ``common`` is the prefix that both texts share. An excerpt starts at the beginning of a field, so that it shows the
    name of the value that differs.
    """
    if len(common) <= _MAX_COMMON_LENGTH:
        return 0
    match = _UP_TO_LAST_FIELD.match(common)
    return 0 if match is None else match.end()
