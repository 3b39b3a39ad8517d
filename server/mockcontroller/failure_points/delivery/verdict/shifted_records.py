"""Compares an output whose input had other offsets, or bad records.

A correct service may copy an offset into its output, put a bad record into a batch, or count it. So a missing record
is not lost if a new one has its inputs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.ledger import Entry, count_texts
from mockcontroller.failure_points.delivery.model.output import shorten
from mockcontroller.failure_points.delivery.model.parts import PartPath, iter_parts
from mockcontroller.failure_points.delivery.model.situations import UNDECODABLE_VALUE
from mockcontroller.failure_points.delivery.verdict.callers import mask_numbers

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.links import InputIndex
    from mockcontroller.failure_points.delivery.model.output import OutputDifference
    from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

_UNDECODABLE_WORD = UNDECODABLE_VALUE.decode("ascii", "ignore").encode()
"""What remains of that value after a lenient decoding."""
_SAMPLE_SIZE = 500


class Shift(NamedTuple):
    """The difference of an output, without the records that have only changed."""

    difference: OutputDifference
    change: str | None = None
    """An example of a record that has changed."""
    is_unchecked: bool = False
    """Whether a change may hide a loss, since no link traces it, or an offset cannot explain it."""


def allow_for_shift(source: str, difference: OutputDifference, account: Account, baseline: Baseline) -> Shift:
    """Return what remains of a difference."""
    situation = account.ledger.situation
    if not situation.arrival.shifts_offsets or not difference.unexpected:
        return Shift(difference)
    new_entries = {
        entry.text: entry for entry in account.outputs[source] if entry.text in difference.unexpected
    }.values()
    index = baseline.traces.indexes[source]
    if index.is_certain:
        return _trace_changes(difference, baseline.first.outputs[source], new_entries, index, situation.bad_keys)
    bad_results = count_texts(entry for entry in new_entries if _shows_bad_record(entry, situation.bad_keys))
    new_count = _remove(difference.unexpected, bad_results).total()
    # A last value that has changed is only unexpected, and any other record is both that and lost.
    has_changes = new_count > 0 and (bool(difference.lost) or baseline.settings.compares_last)
    if not has_changes or difference.lost.total() > new_count:
        return Shift(difference)
    example = shorten(next(text for text in difference.unexpected if text not in bad_results))
    return Shift(difference._replace(lost=Counter(), unexpected=Counter()), example, is_unchecked=True)


def _trace_changes(
    difference: OutputDifference,
    expected: Collection[Entry],
    new_entries: Collection[Entry],
    index: InputIndex,
    bad_keys: Collection[bytes],
) -> Shift:
    # A tombstone replaces no value.
    needs_value = all(entry.value for entry in expected)
    replacements = [entry for entry in new_entries if (entry.value or not needs_value) and index.find_marks(entry)]
    changed = _match_changes(difference.lost, expected, replacements, index)
    if not changed:
        return Shift(difference)
    remainder = difference._replace(
        lost=difference.lost - changed, unexpected=_remove(difference.unexpected, count_texts(replacements))
    )
    has_batches = any(len(index.find_marks(entry)) > 1 for entry in expected)
    usual_forms = set(map(mask_numbers, changed))
    copied_paths = set.intersection(*(_list_copied_paths(entry, index) for entry in islice(expected, _SAMPLE_SIZE)))

    def is_altered(entry: Entry) -> bool:
        """An offset changes only numbers, and none that is copied from the input."""
        return mask_numbers(entry.text) not in usual_forms or not copied_paths <= _list_copied_paths(entry, index)

    altered = [entry for entry in replacements if is_altered(entry) and not _quotes_bad_record(entry, bad_keys)]
    return Shift(remainder, shorten((altered or replacements)[0].text), is_unchecked=bool(altered) and not has_batches)


def _list_copied_paths(output: Entry, index: InputIndex) -> set[PartPath]:
    input_texts = {text for origin in index.find_origins(output) for _, text in iter_parts(origin.entry)}
    return {path for path, text in iter_parts(output) if text in input_texts}


def _match_changes(
    missing: Counter[str], expected: Collection[Entry], new_entries: Collection[Entry], index: InputIndex
) -> Counter[str]:
    """Return the missing records whose marks are in new ones. Each of those replaces a mark only once."""
    new_marks = Counter(mark for entry in new_entries for mark in index.find_marks(entry))
    changed: Counter[str] = Counter()
    for entry in expected:
        marks = index.find_marks(entry) if changed[entry.text] < missing[entry.text] else ()
        if marks and all(new_marks[mark] for mark in marks):
            new_marks.subtract(marks)
            changed[entry.text] += 1
    return changed


def _shows_bad_record(entry: Entry, bad_keys: Collection[bytes]) -> bool:
    return bool(bad_keys) and (entry.value is None or _quotes_bad_record(entry, bad_keys))


def _quotes_bad_record(entry: Entry, bad_keys: Collection[bytes]) -> bool:
    """Whether it has the key or value of one. A tombstone with the id of an input is rather that input's output."""
    return entry.key in bad_keys or _UNDECODABLE_WORD in (entry.value or b"")


def _remove(counts: Counter[str], texts: Collection[str]) -> Counter[str]:
    return Counter({text: count for text, count in counts.items() if text not in texts})
