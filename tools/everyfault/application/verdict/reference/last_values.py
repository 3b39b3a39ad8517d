"""Compares the last value of each key, for ``--compare last``.

An aggregation emits its intermediate values whenever it flushes, so only the last ones are the same in each run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from everyfault.application.model.entries import Entry
from everyfault.application.model.output import OutputDifference, shorten


def list_last_values(entries: Sequence[Entry]) -> list[Entry]:
    """Return the last record of each key in each partition. A key whose last record is a tombstone has none."""
    last_entries = {(entry.key, entry.partition): entry for entry in entries}
    return [entry for entry in last_entries.values() if entry.value is not None]


def find_obstacle(entries: Sequence[Entry]) -> str | None:
    """Return the reason why the last value of each key is undefined for these records, or ``None`` if it is defined."""
    partitions: dict[bytes, int] = {}
    for entry in entries:
        if entry.key is None:
            return f"the record {shorten(entry.text)} has a null key"
        if partitions.setdefault(entry.key, entry.partition) != entry.partition:
            return f"the key of {shorten(entry.text)} is in several partitions, between which records have no order"
    return None


def have_equal_last_values(first: Sequence[Entry], second: Sequence[Entry]) -> bool:
    """Return whether the last value of each key is defined in both outputs, and is the same in both."""
    if not first or find_obstacle(first) or find_obstacle(second):
        return False
    return not any(compare_last_values(first, second))


def compare_last_values(
    actual: Sequence[Entry], expected: Sequence[Entry], *, has_refetched: bool = False
) -> OutputDifference:
    """Return how the last value of each key differs from the expected one.

    A numeric value is taken for a count. So a lower number means lost records. A higher number means duplicates if the
    application has fetched some input twice (``has_refetched``). Any other changed value is unexpected.
    """
    difference = OutputDifference(lost=Counter(), duplicated=Counter(), unexpected=Counter())
    expected_by_key = {entry.key: entry for entry in list_last_values(expected)}
    last_values = list_last_values(actual)
    for entry in last_values:
        usual = expected_by_key.get(entry.key)
        if usual is None:
            difference.unexpected[entry.text] += 1
        elif entry.text == usual.text:
            continue
        elif entry.number is None or usual.number is None:
            difference.unexpected[f"{entry.text} instead of {usual.text}"] += 1
        else:
            text = f"{entry.text} instead of {usual.number}"
            if entry.number < usual.number:
                difference.lost[text] += 1
            elif entry.number > usual.number and has_refetched:
                difference.duplicated[text] += 1
            else:
                difference.unexpected[text] += 1
    keys = {entry.key for entry in last_values}
    difference.lost.update(entry.text for key, entry in expected_by_key.items() if key not in keys)
    return difference
