"""Divides the input of a topic into the parts of a situation, and adds the bad records."""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterator, Sequence
from fractions import Fraction
from itertools import chain, count, cycle, pairwise

from everyfault.application.model.arrival import PART_COUNT, PARTS_BEFORE_POINT
from everyfault.application.model.binary_texts import rank_sized_texts
from everyfault.application.model.fragments import is_binary_column
from everyfault.application.model.input_log import UNDECODABLE_VALUE
from everyfault.application.subject.input_records import InputRecord
from everyfault.application.subject.similar_ids import IdSource

Parts = list[list[InputRecord]]
"""The records of one partition, in `PART_COUNT` parts."""

_LAST_NUMBER = re.compile(rb"(.*?)([0-9]{1,18})([^0-9]*)", re.DOTALL)


def divide_input(records: Sequence[InputRecord], partition_count: int, nth: int) -> list[Parts]:
    """Divide the records of each partition into parts, so that the third part begins at about record ``nth`` overall.

    Each partition is divided in the same ratio. If the input were divided as a whole, a file that is sorted by key
    would leave some partitions without records in some parts.
    """
    share = Fraction(nth - 1, len(records) or 1)
    return [
        _divide_partition([record for record in records if record.slot % partition_count == index], share)
        for index in range(partition_count)
    ]


def _divide_partition(records: list[InputRecord], share: Fraction) -> Parts:
    """Divide the records of one partition into parts, with about ``share`` of the records in the first two parts.

    Each part gets at least one record. If there are too few records, the first part and the last parts get them.
    """
    ends = [0]
    for number, end_share in enumerate((share / 2, share, (1 + share) / 2), start=1):
        end = max(math.ceil(end_share * len(records)), ends[-1] + 1)
        latest_end = max(len(records) - (PART_COUNT - number), 1)
        ends.append(min(end, latest_end))
    return [records[start:end] for start, end in pairwise([*ends, len(records)])]


def add_bad_records(partitions: Sequence[Parts], all_records: Sequence[InputRecord]) -> list[bytes]:
    """Insert an undecodable record and a tombstone at the start of the third part, and return their keys.

    The two records go to different partitions if possible. They have no headers, since a copied event id could make a
    service discard a real record as a duplicate.
    """
    divided = [parts for parts in partitions if parts[-1]]
    if not divided:
        return []
    neighbour = divided[0][0][0]
    unused_keys = _iter_unused_keys(neighbour.key or b"", all_records)
    keys = []
    for value, parts, key in zip((UNDECODABLE_VALUE, None), cycle(divided), unused_keys, strict=False):
        parts[PARTS_BEFORE_POINT].insert(0, neighbour._replace(key=key, value=value, headers=()))
        keys.append(key)
    return keys


def locate_bad_records(parts: Parts, bad_keys: Collection[bytes]) -> range:
    """Return the offsets at which a partition stores the records that `add_bad_records` has inserted."""
    start = sum(map(len, parts[:PARTS_BEFORE_POINT]))
    return range(start, start + sum(record.key in bad_keys for record in parts[PARTS_BEFORE_POINT]))


def _iter_unused_keys(model: bytes, records: Sequence[InputRecord]) -> Iterator[bytes]:
    """Yield keys that resemble ``model``, and that no input has as its key or as a word in its value.

    A tombstone with such a key deletes nothing, even if the application takes its keys from an id in the values.
    """
    used = {record.key for record in records}
    used.update(word for record in records for word in re.findall(rb"[\w-]+", record.value or b""))
    keys = [record.key for record in records if record.key]
    binary_keys = _iter_binary_keys(keys, records) if keys and is_binary_column(keys) else ()
    return (key for key in chain(binary_keys, _iter_similar_keys(model)) if key not in used)


def _iter_binary_keys(keys: Sequence[bytes], records: Sequence[InputRecord]) -> Iterator[bytes]:
    """Yield keys that differ from one of these binary keys only in a text, in a plain integer, or in the last byte.

    The longest key is the model. Protobuf omits a field that is 0, so a shorter key may end with Confluent's framing.
    """
    model, ranked = max(zip(keys, rank_sized_texts(keys), strict=True), key=lambda pair: len(pair[0]))
    start, old_id = (ranked[0][1].start, ranked[0][1].text.encode()) if ranked else (0, model)
    source = IdSource(keys, lowest_number=0)
    while new_id := source.take(old_id, keeps_length=True):
        if not any(new_id in (record.value or b"") for record in records):
            yield model[:start] + new_id + model[start + len(old_id) :]
    # A byte of 128 or more would be invalid at the end of a string or a varint.
    yield from (model[:-1] + bytes([last]) for last in reversed(range(127)))


def _iter_similar_keys(model: bytes) -> Iterator[bytes]:
    """Yield keys that have the same form as the text ``model``, so that the service can decode them."""
    match = _LAST_NUMBER.fullmatch(model)
    prefix, digits, suffix = (model, b"0", b"") if match is None else match.groups()
    yield from (prefix + str(number).encode().zfill(len(digits)) + suffix for number in count(1))
