"""Finds the first field in which two encodings of one message differ.

Rows are matched by their paths, since a tagged field may be missing or elsewhere. A difference in a value comes before
one in the encoding, even an earlier one: any change of size also changes the lengths and checksums before it, which
would otherwise always be named.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import zip_longest

from kafkaproto.explanation.rows import Explanation, Kind, Row, make_row

_DERIVED_KINDS = (Kind.STRUCT, Kind.TAG_COUNT, Kind.TAG)
_DERIVED_FIELD = re.compile(r"length|\[\d++\]\.(?:length|crc)")
"""The path of a frame's length, or of a batch's length or checksum."""
_VARINT = re.compile(rb"[\x80-\xff]*+[\x00-\x7f]")
_REST_NAME = "remaining bytes"


@dataclass(frozen=True, slots=True)
class Difference:
    """A field with its row on each side. A row is ``None`` if that side lacks the field, or is broken before it."""

    path: str
    expected: Row | None
    actual: Row | None
    is_in_value: bool
    """False if the rows have equal values, or are derived from other rows, as a length is."""


def find_difference(expected: Explanation, actual: Explanation) -> Difference | None:
    """Return the first difference between two explanations of the same kind, or ``None`` if their bytes are equal."""
    if expected.data == actual.data:
        return None

    in_encoding = None
    for difference in _iter_differences(expected.rows, actual.rows, prefix=""):
        if difference.is_in_value:
            return difference
        in_encoding = in_encoding or difference

    if expected.rest != actual.rest:
        return _pair_rows("", _build_rest_row(expected), _build_rest_row(actual), is_in_value=True)
    return in_encoding


def _iter_differences(expected: Sequence[Row], actual: Sequence[Row], prefix: str) -> Iterator[Difference]:
    """Yield the differences in values, and then those in the encoding, each in the order of the bytes."""
    for expected_row, actual_row in _match_values(expected, actual):
        if expected_row is None or actual_row is None:
            yield _pair_rows(prefix, expected_row, actual_row, is_in_value=True)
        elif expected_row.raw == actual_row.raw:
            continue
        elif _is_fully_expanded(expected_row) and _is_fully_expanded(actual_row):
            # The paths of compressed records already begin with that of their batch.
            inner_prefix = prefix if expected_row.kind is Kind.COMPRESSED else _join_path(prefix, expected_row.path)
            yield from _iter_differences(expected_row.inside, actual_row.inside, inner_prefix)
        elif _extract_value(expected_row) != _extract_value(actual_row):
            yield _pair_rows(prefix, expected_row, actual_row, is_in_value=True)

    derived = None
    for expected_row, actual_row in zip_longest(expected, actual):
        if expected_row is None or actual_row is None or expected_row.raw != actual_row.raw:
            difference = _pair_rows(prefix, expected_row, actual_row, is_in_value=False)
            if not _DERIVED_FIELD.fullmatch((expected_row or actual_row).path):
                yield difference
                return
            derived = derived or difference
    if derived is not None:
        yield derived


def _match_values(expected: Sequence[Row], actual: Sequence[Row]) -> Iterator[tuple[Row | None, Row | None]]:
    """Yield the two rows of each value in order, with ``None`` for the side that lacks it."""
    expected_values = _index_values(expected)
    actual_values = _index_values(actual)
    for expected_key, actual_key in zip_longest(expected_values, actual_values):
        if expected_key is not None and expected_key not in actual_values:
            yield expected_values[expected_key], None
        if actual_key is not None and actual_key not in expected_values:
            yield None, actual_values[actual_key]
        if expected_key is not None and expected_key in actual_values:
            yield expected_values[expected_key], actual_values[expected_key]


def _index_values(rows: Sequence[Row]) -> dict[tuple[str, str], Row]:
    """Return the rows that are not derived from others. As in Kafka, the last of repeated tags counts."""
    return {
        (row.path, row.name): row
        for row in rows
        if row.kind not in _DERIVED_KINDS and not _DERIVED_FIELD.fullmatch(row.path)
    }


def _is_fully_expanded(row: Row) -> bool:
    return bool(row.inside) and (row.kind is Kind.COMPRESSED or row.inside[-1].end == row.end)


def _extract_value(row: Row) -> object:
    """Return what must be equal for two rows to have the same value."""
    if row.kind is Kind.RECORD:
        # The record's attributes and deltas follow its length.
        return _VARINT.sub(b"", row.raw, count=1)
    # Unlike the numbers, their texts are equal for two NaNs, and differ for the two zeros.
    return repr(row.value) if isinstance(row.value, float) else row.value


def _build_rest_row(explanation: Explanation) -> Row | None:
    rest = explanation.rest
    if not rest:
        return None
    is_hidden = explanation.open_rest != rest
    return make_row(explanation.end, rest, 0, _REST_NAME, _REST_NAME, 0, Kind.FIELD, "bytes", rest, hidden=is_hidden)


def _pair_rows(prefix: str, expected: Row | None, actual: Row | None, *, is_in_value: bool) -> Difference:
    """Return the difference of two rows. If either is hidden, both are, since they are nearly the same secret."""
    rows = [row for row in (expected, actual) if row is not None]
    is_hidden = any(row.hidden for row in rows)
    expected, actual = (row and replace(row, hidden=is_hidden, inside=()) for row in (expected, actual))

    path = _join_path(prefix, rows[0].path)
    # These rows have the path of the struct that they belong to.
    if rows[0].kind in (Kind.TAG_COUNT, Kind.UNKNOWN_TAG):
        path = f"{rows[0].name} of {path or 'the message'}"
    return Difference(path or rows[0].name, expected, actual, is_in_value)


def _join_path(prefix: str, path: str) -> str:
    separator = "." if prefix and path and not path.startswith("[") else ""
    return f"{prefix}{separator}{path}"
