"""Makes copies of the input that have unused ids and keys.

A *round* has one copy of each record. Within a round, equal ids get the same new id, and so do equal keys. So a refund
still names its payment, and the two sides of a join still meet.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import NamedTuple

from mockcontroller.failure_points.delivery.model.copies import Copy
from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.links import may_occur_by_chance
from mockcontroller.failure_points.delivery.model.parts import PartPath, iter_parts, iter_texts, list_parts
from mockcontroller.failure_points.delivery.subject.similar_ids import IdSource, is_binary

MAX_COPIED_BYTES = 64 * 2**20
"""A run keeps each input and each output in memory several times."""

_PLAIN_ID = re.compile(r"[\w.:@+/=-]+")
_ID_NAME = re.compile(r"(?i:(?:^|[_.-]|uu)id)$|[a-z]I[dD]$")
_TIME = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}(?![0-9])|[0-9]:[0-9]{2}:[0-9]")
_MIN_VARIETY = 1 / 2
"""A field with fewer different values than that share of the records is rather a category or a foreign key."""
_MIN_BINARY_ID_LENGTH = 3
_COUNTS_PER_INPUT = 2
"""A new id that is a plain number must not equal an offset or a serial number, which an output may have too."""

_Part = tuple[PartPath, str]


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
    # The ids of one field come one after another, so that consecutive numbers stay consecutive.
    numbered_spans = [(number, record, span) for record in originals for number, span in enumerate(spans[record])]
    for _, record, span in sorted(numbered_spans, key=itemgetter(0)):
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
    own_ids = {record: _choose_ids(record.entry, id_paths, variety) for record in records}
    distinctive_ids = {text for ids in own_ids.values() for _, text in ids if not may_occur_by_chance(text)}

    located = {}
    for record, ids in own_ids.items():
        entry = record.entry
        spans: list[_Span] = []
        for path, text in {*ids, *(part for part in iter_parts(entry) if part[1] in distinctive_ids)}:
            if text in distinctive_ids and not text.isdigit():
                spans += _find_spans(entry, text)
            elif (path, text) in ids or _has_id_name(path):
                # A number may also be an amount or a year, so it is replaced only at the place of an id.
                spans += _find_spans_at(entry, text, path)
        if entry.key and not any(span.field == 0 for span in spans):
            spans.append(_Span(0, 0, entry.key))
        located[record] = _remove_overlaps(spans)
    return located


def _choose_ids(entry: Entry, id_paths: Collection[PartPath], variety: Mapping[PartPath, float]) -> set[_Part]:
    """Return the ids of a record: the linked parts, and each other field by which a service may tell records apart.

    A link may rest on any field that happens to be unique, such as a name. If it rests on a whole document, the field
    that is most like an id stands for that. ``variety`` has the number of different texts at each path, as a share of
    the number of records.
    """

    def rate(part: _Part) -> tuple[object, ...]:
        path, text = part
        is_varied = variety[path] >= _MIN_VARIETY
        return is_varied, _has_id_name(path), not _is_time(text), variety[path], _is_code(text), len(text)

    fields = _list_plain_parts(entry)
    varied_fields = [(path, text) for path, text in fields if variety[path] >= _MIN_VARIETY]
    codes = [(path, text) for path, text in varied_fields if path[0] == "value" and _is_code(text)]
    ids = {part for part in varied_fields if _has_id_name(part[0])} or set(sorted(codes, key=rate)[-1:])
    for id_path in id_paths:
        linked = [(id_path, text) for text in list_parts(entry, id_path)]
        inner_fields = [(path, text) for path, text in fields if path[: len(id_path)] == id_path != path]
        # A word of a time cannot change by itself. If the next day leaves it as it is, the input cannot be copied.
        times = [(path, text) for path, text in fields if id_path[: len(path)] == path and _is_time(text)]
        ids.update([max(inner_fields, key=rate)] if inner_fields else times or linked)
    return ids


def _list_plain_parts(entry: Entry) -> list[_Part]:
    """Return the parts that may be an id, without their own words. A short word in binary data is rather a number."""
    binary_roots = {root for root, text in iter_texts(entry) if is_binary(_encode(text))}
    parts = [(path, text) for path, text in iter_parts(entry) if _PLAIN_ID.fullmatch(text)]
    paths = {path for path, _ in parts}
    return [
        (path, text)
        for path, text in parts
        if not any(path[:length] in paths for length in range(len(path)))
        if len(text) >= _MIN_BINARY_ID_LENGTH or binary_roots.isdisjoint([path[:1], path[:2]])
    ]


def _has_id_name(path: PartPath) -> bool:
    return _ID_NAME.search(str(path[-1])) is not None


def _is_time(text: str) -> bool:
    return _TIME.search(text) is not None


def _is_code(text: str) -> bool:
    """Return whether a text has letters and digits, as an order number does."""
    return any(map(str.isalpha, text)) and any(map(str.isdigit, text)) and not _is_time(text)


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
