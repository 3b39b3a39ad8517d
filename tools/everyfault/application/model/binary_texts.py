"""Finds the texts in binary data that follow their own length, which is how Avro and Protobuf store a string.

Such a *sized text* ends where its length says, even if the length or the next byte looks like a letter or a digit. No
format is parsed, so some of the texts are chance. The link to an output shows which one is an id.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import NamedTuple

UUID_PATTERN = r"[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}"
"""Matches a UUID whatever surrounds it, since its hyphens show where it begins and ends."""
MIN_ID_LENGTH = 3
"""A shorter text in binary data more likely belongs to a number."""

_MAX_ID_LENGTH = 64
_MAX_TEXTS = 256
"""How many sized texts of one key or value are read. The limit bounds the work for a blob, such as Base64."""
_MIN_CLOSED_SHARE = 2 / 3
_AVRO_FACTOR = 2
_UUID = re.compile(UUID_PATTERN.encode())
_ID_CHARACTERS = re.compile(rb"[\w.:@+/=-]{%d,}" % MIN_ID_LENGTH)
_CODE = re.compile(r"(?![0-9]{4}-[0-9]{2}-)[\w-]*[0-9][\w-]*")
_DIGITS = re.compile(r"[0-9]+")
_CONTROL_BYTE = re.compile(rb"[\x00-\x1f]")


class TextPlace(NamedTuple):
    """Where a sized text is among the texts of one ``kind`` in its data. A negative ``number`` counts from the end.

    An offset would not do, since the other fields differ in length between records. Those fields may also be empty, or
    have sized texts by chance. So each text has places among the texts that differ from it only in their digits, among
    those of its length, and among all. Nearly always, one of these places is the same for the id of each record.
    """

    length_factor: int
    """The ratio of the byte before the text to the text's length."""
    kind: str
    number: int


class SizedText(NamedTuple):
    """A text whose length is in the byte before ``start``."""

    start: int
    text: str
    run_start: int
    """The start of the unbroken run of id characters that contains the text. Only texts of one run can overlap."""
    is_closed: bool
    """Whether the text ends where its run ends, or where the length of a further string follows."""


def find_sized_texts(data: bytes) -> dict[TextPlace, SizedText]:
    """Return the sized texts of a key, a value or a header, each under all of its places."""
    members = [
        ((factor, kind), sized)
        for factor, sized in islice(_iter_sized_texts(data), _MAX_TEXTS)
        for kind in _list_kinds(sized.text)
    ]
    totals = Counter(group for group, _ in members)
    counts: Counter[tuple[int, str]] = Counter()
    texts = {}
    for group, sized in members:
        texts[TextPlace(*group, counts[group])] = sized
        texts[TextPlace(*group, counts[group] - totals[group])] = sized
        counts[group] += 1
    return texts


def rank_sized_texts(column: Iterable[bytes]) -> list[list[tuple[TextPlace, SizedText]]]:
    """Return the sized texts of the same field of several records, in the order in which they may be taken for the id.

    A text that is closed in few records usually ends in the middle of a field, so it comes last. Of texts that overlap,
    at most one is a real string, and one that is always closed is preferred. If that does not decide, the earlier or
    shorter text comes first, since the other one may include bytes of the next field.
    """
    records = list(map(find_sized_texts, column))
    text_counts = Counter(place for texts in records for place in texts)
    closed_counts = Counter(place for texts in records for place, sized in texts.items() if sized.is_closed)

    def rank(item: tuple[TextPlace, SizedText]) -> tuple[int, ...]:
        place, sized = item
        is_doubtful = closed_counts[place] < _MIN_CLOSED_SHARE * text_counts[place]
        is_ever_open = closed_counts[place] < text_counts[place]
        return is_doubtful, sized.run_start, is_ever_open, sized.start, len(sized.text)

    return [sorted(texts.items(), key=rank) for texts in records]


def resembles_code(text: str) -> bool:
    """Return whether a text has a digit, and is no date, address or the like. A UUID and an order number are codes."""
    return _CODE.fullmatch(text) is not None


def is_string_sequence(data: bytes) -> bool:
    """Return whether data is nothing but Avro strings. Such a record may be printable, although it is binary."""
    end = 0
    while end < len(data) and data[end] % _AVRO_FACTOR == 0:
        end += 1 + data[end] // _AVRO_FACTOR
    return end == len(data)


def cuts_uuid(start: int, end: int, uuids: Sequence[tuple[int, int]]) -> bool:
    """Return whether a piece of a text begins or ends inside one of the UUIDs with these spans."""
    return any(first < start < last or first < end < last for first, last in uuids)


def list_uuid_spans(data: bytes) -> list[tuple[int, int]]:
    """Return the start and the end of each UUID in some bytes."""
    return [match.span() for match in _UUID.finditer(data)]


def _list_kinds(text: str) -> list[str]:
    return [_DIGITS.sub("0", text), f"{'code' if resembles_code(text) else 'text'} of {len(text)}", "any text"]


def _iter_sized_texts(data: bytes) -> Iterator[tuple[int, SizedText]]:
    """Yield each sized text, with the factor by which the byte before it exceeds its length."""
    for run in _ID_CHARACTERS.finditer(data, 1):
        uuids = [match.span() for match in _UUID.finditer(data, *run.span())]
        for start in range(run.start(), run.end() - MIN_ID_LENGTH + 1):
            for factor in (_AVRO_FACTOR, 1):
                length, remainder = divmod(data[start - 1], factor)
                end = start + length
                fits = not remainder and MIN_ID_LENGTH <= length <= _MAX_ID_LENGTH and end <= run.end()
                if fits and not cuts_uuid(start, end, uuids):
                    is_closed = end == run.end() or _starts_string(data, end)
                    yield factor, SizedText(start, data[start:end].decode(), run.start(), is_closed)


def _starts_string(data: bytes, index: int) -> bool:
    length, remainder = divmod(data[index], _AVRO_FACTOR)
    end = index + 1 + length
    return not remainder and end <= len(data) and _CONTROL_BYTE.search(data, index, end) is None
