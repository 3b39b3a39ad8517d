"""Makes copies of the input that have unused ids and keys.

A *round* has one copy of each record. Within a round, equal ids get the same new id, and so do equal keys. So a refund
still names its payment, and the two sides of a join still meet.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from mockcontroller.failure_points.delivery.model.copies import Copy
from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.links import may_occur_by_chance
from mockcontroller.failure_points.delivery.model.parts import PartPath, iter_parts, list_parts
from mockcontroller.failure_points.delivery.subject.similar_ids import IdSource, is_binary

MAX_COPIED_BYTES = 64 * 2**20
"""A run keeps each input and each output in memory several times."""

_PLAIN_ID = re.compile(r"[\w.:@+/=-]+")
_ID_NAME = re.compile(r"(?i:(?:^|[_.-]|uu)id)$|[a-z]I[dD]$")
_MIN_BINARY_ID_LENGTH = 3
_COUNTS_PER_INPUT = 2
"""A new id that is a plain number must not equal an offset or a serial number, which an output may have too."""


class CopyError(Exception):
    """The input cannot be copied. The message is a clause that says why."""


class _Span(NamedTuple):
    """An occurrence of an id. ``field`` is an index of `_list_fields`."""

    field: int
    start: int
    text: bytes

    @property
    def end(self) -> int:
        return self.start + len(self.text)


def copy_inputs(inputs: Sequence[Input], id_paths: Collection[PartPath], count: int) -> list[list[Copy]]:
    """Return the fewest rounds that have ``count`` copies. Raises `CopyError`.

    ``id_paths`` are the places in an input by which the outputs are linked to it.
    """
    originals = sorted(inputs, key=lambda record: (record.entry.offset, record.entry.partition, record.topic))[:count]
    round_count = math.ceil(count / len(originals))
    size = round_count * sum(len(field or b"") for record in originals for field in _list_fields(record.entry))
    if size > MAX_COPIED_BYTES:
        raise CopyError(f"{count:,} copies of the input would exceed {MAX_COPIED_BYTES // 2**20} MiB")

    spans = _locate_ids(originals, id_paths)
    keeps_length: dict[bytes, bool] = {}
    for record in originals:
        for span in spans[record]:
            field = _list_fields(record.entry)[span.field] or b""
            keeps_length[span.text] = keeps_length.get(span.text, False) or is_binary(field)
    used = {_encode(text) for record in inputs for _, text in iter_parts(record.entry)}
    source = IdSource(used, lowest_number=_COUNTS_PER_INPUT * (len(inputs) + count))

    rounds = []
    for _ in range(round_count):
        new_ids = {}
        for text, is_fixed in keeps_length.items():
            new_id = source.take(text, keeps_length=is_fixed)
            if new_id is None:
                raise CopyError(f"its binary records have too few unused ids or keys for {count:,} copies")
            new_ids[text] = new_id
        copies = [record._replace(entry=_replace_spans(record.entry, spans[record], new_ids)) for record in originals]
        rounds.append(list(map(Copy, copies, originals)))
    _check_ids(inputs, rounds, id_paths)
    return rounds


def _locate_ids(records: Sequence[Input], id_paths: Collection[PartPath]) -> dict[Input, list[_Span]]:
    """Return what to replace in each record: its own ids, those of other records that it names, and its key."""
    distinct_parts = {part for record in records for part in iter_parts(record.entry)}
    variety = {path: number / len(records) for path, number in Counter(path for path, _ in distinct_parts).items()}
    own_ids = {record: list(_choose_ids(record.entry, id_paths, variety)) for record in records}
    distinctive_ids = {text for ids in own_ids.values() for _, text in ids if not may_occur_by_chance(text)}

    located = {}
    for record, ids in own_ids.items():
        entry = record.entry
        texts = distinctive_ids.intersection(text for _, text in iter_parts(entry))
        spans = [span for text in texts for span in _find_spans(entry, text)]
        # A small number may also be an amount, so it is replaced only at the place of the id.
        spans += [span for path, text in ids if text not in texts for span in _find_spans_at(entry, text, path)]
        if entry.key and not any(span.field == 0 for span in spans):
            spans.append(_Span(0, 0, entry.key))
        located[record] = _remove_overlaps(spans)
    return located


def _choose_ids(
    entry: Entry, id_paths: Collection[PartPath], variety: Mapping[PartPath, float]
) -> Iterator[tuple[PartPath, str]]:
    """Yield the ids of a record. If an output repeats a whole document, that is the field which is most like an id.

    ``variety`` has the number of different texts at each path, as a share of the number of records.
    """

    def rate(part: tuple[PartPath, str]) -> tuple[object, ...]:
        path, text = part
        has_id_name = _ID_NAME.search(str(path[-1])) is not None
        is_time = ":" in text
        has_letter_and_digit = any(map(str.isalpha, text)) and any(map(str.isdigit, text))
        return variety[path] >= 1 / 2, has_id_name, not is_time, variety[path], has_letter_and_digit, len(text)

    for id_path in id_paths:
        linked = [(id_path, text) for text in list_parts(entry, id_path)]
        min_length = _MIN_BINARY_ID_LENGTH if any(is_binary(_encode(text)) for _, text in linked) else 1
        plain_parts = [(path, text) for path, text in iter_parts(entry) if _PLAIN_ID.fullmatch(text)]
        plain_paths = {path for path, _ in plain_parts}
        fields = [
            (path, text)
            for path, text in plain_parts
            if path[: len(id_path)] == id_path and len(text) >= min_length
            if not any(path[:length] in plain_paths for length in range(len(id_path), len(path)))
        ]
        yield from linked if id_path in plain_paths or not fields else [max(fields, key=rate)]


def _find_spans(entry: Entry, text: str) -> Iterator[_Span]:
    """Yield each occurrence of a text, unless it is a part of a longer word."""
    data = _encode(text)
    for index, field in enumerate(_list_fields(entry)):
        content = field or b""
        start = content.find(data)
        while start >= 0:
            end = start + len(data)
            if not content[start - 1 : start].isalnum() and not content[end : end + 1].isalnum():
                yield _Span(index, start, data)
            start = content.find(data, start + 1)


def _find_spans_at(entry: Entry, text: str, path: PartPath) -> Iterator[_Span]:
    """Yield the occurrences of a text that fill a whole field, or whose replacement changes the part at a path."""
    usual_parts = list_parts(entry, path)
    fields = _list_fields(entry)
    for span in _find_spans(entry, text):
        # A digit in front keeps a number valid, and changes its value.
        changed = _replace_spans(entry, [span], {span.text: re.sub(rb"(?=[0-9.])", b"1", span.text, count=1)})
        parts = list_parts(changed, path)
        if span.text == fields[span.field] or (len(parts) == len(usual_parts) and parts != usual_parts):
            yield span


def _remove_overlaps(spans: Collection[_Span]) -> list[_Span]:
    """Return the spans in their order. Of two that overlap, the earlier or else the longer one remains."""
    kept: list[_Span] = []
    for span in sorted(spans, key=lambda span: (span.field, span.start, -span.end)):
        if not kept or (kept[-1].field, kept[-1].end) <= (span.field, span.start):
            kept.append(span)
    return kept


def _replace_spans(entry: Entry, spans: Sequence[_Span], new_ids: Mapping[bytes, bytes]) -> Entry:
    fields = _list_fields(entry)
    for span in reversed(spans):
        field = fields[span.field] or b""
        fields[span.field] = field[: span.start] + new_ids[span.text] + field[span.end :]
    key, value, *header_values = fields
    headers = tuple(header._replace(value=data) for header, data in zip(entry.headers, header_values, strict=True))
    return Entry("", key, value, headers)


def _check_ids(inputs: Sequence[Input], rounds: Sequence[Sequence[Copy]], id_paths: Collection[PartPath]) -> None:
    """Raise `CopyError` unless each round has ids of its own. An id may be escaped, and so not be found as it is."""
    for path in id_paths:
        known_ids = {text for record in inputs for text in list_parts(record.entry, path)}
        for copies in rounds:
            ids = {text for copy in copies for text in list_parts(copy.record.entry, path)}
            if not known_ids.isdisjoint(ids):
                raise CopyError("the ids of its input cannot be replaced with unused ones")
            known_ids |= ids


def _list_fields(entry: Entry) -> list[bytes | None]:
    return [entry.key, entry.value, *(data for _, data in entry.headers)]


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
