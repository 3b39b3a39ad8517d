"""Judges the output records whose text has changed, in a run whose input had other offsets or additional records.

A correct service may copy an offset into its output, put a bad record (a tombstone or an undecodable record) into a
batch, or count that record. So a changed text is not wrong in such a run. If the change could hide a loss, the case
does not count.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.fragments import FragmentPath, iter_fragments
from everyfault.application.model.input_log import quotes_bad_record
from everyfault.application.model.output import mask_numbers

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.input_index import InputIndex
    from everyfault.application.verdict.accounting.differences import Change
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun
    from everyfault.application.verdict.rulebook.evidence import Evidence

_SAMPLE_SIZE = 500


class AllowedChanges(NamedTuple):
    """The new texts in one output that are not wrong, because the run's input had other offsets or further records."""

    texts: Counter[str]
    example: str | None = None
    is_unchecked: bool = False
    """Whether a change may hide a loss, since the output has no certain link or no offset explains the change."""


def find_allowed_changes(source: str, evidence: Evidence) -> AllowedChanges:
    """Return the changes of a judged output that are not wrong."""
    run = evidence.run
    comparison = evidence.comparisons[source]
    if example := find_untraced_change(source, evidence):
        return AllowedChanges(comparison.unexpected, example, is_unchecked=True)
    changes = [change for change in comparison.changes if change.has_id and change.is_replacement]
    if not changes or not run.ledger.input_log.may_change_outputs:
        return AllowedChanges(Counter())
    index = run.traces.indexes[source]
    bad_keys = run.ledger.input_log.bad_keys
    altered = [
        change for change in select_altered(changes, source, run) if not quotes_bad_record(change.actual, bad_keys)
    ]
    # A record with other words is judged as a missing record, so the case still counts.
    substitutes = {record.substitute for record in comparison.missing}
    is_altered = any(change.actual.text not in substitutes for change in altered)
    # A batch may include whatever the application makes of a bad record.
    has_batches = any(len(index.find_ids(entry)) > 1 for entry in run.baseline.first.outputs[source])
    texts = Counter(change.actual.text for change in changes)
    return AllowedChanges(texts, (altered or changes)[0].actual.text, is_unchecked=is_altered and not has_batches)


def find_untraced_change(source: str, evidence: Evidence) -> str | None:
    """Return one new text of an output if its missing records may merely have changed, and otherwise ``None``.

    Missing records may merely have changed if three conditions hold: the run's input may rightly change texts, the
    output has no certain link, and the output has at least as many new records as missing ones.
    """
    run = evidence.run
    comparison = evidence.comparisons.get(source)
    if comparison is None or not run.ledger.input_log.may_change_outputs or run.traces.indexes[source].has_link:
        return None
    bad_keys = run.ledger.input_log.bad_keys
    bad_results = {entry.text for entry in run.account.outputs[source] if _shows_bad_record(entry, bad_keys)}
    new_texts = [text for text in comparison.unexpected.elements() if text not in bad_results]
    # With --compare last, a changed value is listed only as unexpected. Any other changed record is also listed as
    # missing.
    has_changes = bool(new_texts) and (bool(comparison.missing) or run.baseline.settings.compares_last)
    return new_texts[0] if has_changes and len(comparison.missing) <= len(new_texts) else None


def select_altered(changes: Sequence[Change], source: str, run: ComparedRun) -> list[Change]:
    """Return the changes that cannot be explained by a different offset, timestamp or serial number.

    A change is explained if only numbers differ, and the record still has each fragment that all baseline records copy
    from their inputs.
    """
    if not changes:
        return []
    index = run.traces.indexes[source]
    sample = islice(filter(index.list_mentions, run.baseline.first.outputs[source]), _SAMPLE_SIZE)
    copied_paths = set.intersection(*(_list_copied_paths(entry, index) for entry in sample))
    return [
        change
        for change in changes
        if mask_numbers(change.actual.text) != mask_numbers(change.usual.text)
        or not copied_paths <= _list_copied_paths(change.actual, index)
    ]


def _list_copied_paths(output: Entry, index: InputIndex) -> set[FragmentPath]:
    input_texts = {text for origin in index.find_origins(output) for _, text in iter_fragments(origin.entry)}
    return {path for path, text in iter_fragments(output) if text in input_texts}


def _shows_bad_record(entry: Entry, bad_keys: Collection[bytes]) -> bool:
    return bool(bad_keys) and (entry.value is None or quotes_bad_record(entry, bad_keys))
