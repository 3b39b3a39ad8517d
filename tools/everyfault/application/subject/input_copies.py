"""Makes copies of the input that have unused ids and keys.

A *round* has one copy of each record. Within a round, equal ids get the same new id, and equal keys get the same new
key. So the two sides of a join still match, and a refund still names its payment. If an id is a plain number, a
reference to it from another record is recognized only in the key, or in a field with a name such as ``payment_id``.

A copy differs from its original only in its ids and its key. The ids are those that reach an output, and one field by
which a service may recognize duplicates (see `_choose_ids`). All other fields stay, since they may be foreign keys.

Binary records, such as Avro or Protobuf, are copied without a schema. `binary_texts` recognizes a string by the length
in the byte before it, and a new id keeps that length, so that all other bytes stay valid. An id that is encoded as an
integer is not found. In rare cases the bytes of another field look like a string, and a copy is changed in the wrong
place.

In a binary key, only such a string or a plain integer is replaced, and the key stays as it is if neither has room for a
new value. Any other binary key stays too, such as the Avro key ``{id: 1}``, since a changed byte could belong to the
schema's id.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from operator import itemgetter
from typing import NamedTuple

from everyfault.application.model.binary_texts import MIN_ID_LENGTH, cuts_uuid, list_uuid_spans
from everyfault.application.model.copies import Copy
from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fragments import (
    KEY,
    VALUE,
    FragmentPath,
    find_binary_roots,
    is_sized,
    iter_candidates,
    list_fields,
    list_fragments,
    list_sized_texts,
)
from everyfault.application.model.links import may_occur_by_chance
from everyfault.application.subject.similar_ids import IdSource, is_small_integer

MAX_COPIED_BYTES = 64 * 2**20
"""The limit on the total size of the copies, since a run keeps each input and each output in memory several times."""

_PLAIN_ID = re.compile(r"[\w.:@+/=-]+")
_ID_NAME = re.compile(r"(?:(?<!pa)(?<!val)id|_no|number)$", re.IGNORECASE)
_TIME = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[T ][0-9:.]+(?:Z|[+-][0-9:]+)?)?|[0-9]{2}:[0-9]{2}:[0-9.]+")
_MIN_VARIETY = 1 / 2
"""The minimum ratio of a field's distinct values to the number of records, for the field to resemble an id.

A field with fewer distinct values is more likely a category or a foreign key.
"""
_COUNTS_PER_INPUT = 2
"""New numeric ids start above this factor times the number of inputs, including the copies.

An output may also contain offsets or serial numbers, and a new id must not equal one of those.
"""

_Fragment = tuple[FragmentPath, str]


class CopyError(Exception):
    """The input cannot be copied. The message is a clause that says why."""

    def __init__(self, message: str, *, is_about_count: bool = True) -> None:
        super().__init__(message)
        self.is_about_count = is_about_count
        """Whether fewer copies may be possible."""


class _Span(NamedTuple):
    """An occurrence of an id in a record. ``field`` is an index into the list that `_list_fields` returns."""

    field: int
    start: int
    text: bytes
    is_optional: bool = False
    """Whether the text may stay if no unused one is left. That holds for a key that is not the record's id."""

    @property
    def end(self) -> int:
        return self.start + len(self.text)


class _Original(NamedTuple):
    """What is known about a record that gets copies."""

    entry: Entry
    fragments: list[_Fragment]
    binary_roots: list[FragmentPath]
    """The fields that are binary in the record's topic."""
    sized_spans: dict[FragmentPath, _Span]

    def is_binary_at(self, path: FragmentPath) -> bool:
        """Return whether a path leads to a binary field, or into one."""
        return path[:1] in self.binary_roots or path[:2] in self.binary_roots


def copy_inputs(inputs: Sequence[Input], id_paths: Collection[FragmentPath], count: int) -> list[list[Copy]]:
    """Return the fewest rounds that together have at least ``count`` copies. Raises `CopyError`.

    A round has one copy of each input. ``id_paths`` are the paths at which an input has the ids that the outputs
    repeat.
    """
    copier = _Copier(inputs, id_paths, count)
    return [copier.build_round() for _ in range(copier.round_count)]


def check_inputs(inputs: Sequence[Input], id_paths: Collection[FragmentPath], count: int) -> None:
    """Raise `CopyError` if `copy_inputs` would. This check is much quicker, since it builds only one round."""
    copier = _Copier(inputs, id_paths, count)
    copier.build_round()
    for _ in range(copier.round_count - 1):
        copier.take_ids(only_fixed=True)


class _Copier:
    """Builds rounds of copies by replacing the ids in the original records. Any method may raise `CopyError`."""

    def __init__(self, inputs: Sequence[Input], id_paths: Collection[FragmentPath], count: int) -> None:
        self._count = count
        self._originals = sorted(inputs, key=lambda record: (*reversed(record.entry.position), record.topic))[:count]
        self.round_count = math.ceil(count / len(self._originals))
        size = sum(len(field or b"") for record in self._originals for field in _list_fields(record.entry))
        if self.round_count * size > MAX_COPIED_BYTES:
            raise CopyError(f"{count:,} copies of the input would exceed {MAX_COPIED_BYTES // 2**20} MiB")

        known = _read_originals(inputs)
        self._spans = _locate_ids({record: known[record] for record in self._originals}, id_paths)
        self._keeps_length: dict[bytes, bool] = {}
        # The ids of one field come one after another, so that consecutive numbers stay consecutive.
        numbered = [
            (number, record, span) for record, spans in self._spans.items() for number, span in enumerate(spans)
        ]
        for _, record, span in sorted(numbered, key=itemgetter(0)):
            root, _ = list_fields(record.entry)[span.field]
            self._keeps_length[span.text] = self._keeps_length.get(span.text, False) or known[record].is_binary_at(root)
        self._required_ids = {span.text for _, _, span in numbered if not span.is_optional}
        used = {_encode(text) for original in known.values() for _, text in original.fragments}
        self._source = IdSource(used, lowest_number=_COUNTS_PER_INPUT * (len(inputs) + count))
        self._input_ids = {path: _collect_ids(inputs, path) for path in id_paths}

    def build_round(self) -> list[Copy]:
        """Return a further copy of each record."""
        new_ids = self.take_ids()
        records = [
            record._replace(entry=_replace_spans(record.entry, self._spans[record], new_ids))
            for record in self._originals
        ]
        # An id that is escaped in its record, as in a JSON string, is not found in the raw bytes and stays unchanged.
        if not all(ids.isdisjoint(_collect_ids(records, path)) for path, ids in self._input_ids.items()):
            raise CopyError("the ids of --input cannot be replaced with unused ones", is_about_count=False)
        return list(map(Copy, records, self._originals))

    def take_ids(self, *, only_fixed: bool = False) -> dict[bytes, bytes]:
        """Return a mapping from each original id to a new, unused id.

        With ``only_fixed``, only the ids that must keep their length are mapped, since only those can run out.
        """
        new_ids = {}
        for text, is_fixed in self._keeps_length.items():
            if is_fixed or not only_fixed:
                new_id = self._source.take(text, keeps_length=is_fixed)
                if new_id is None and text in self._required_ids:
                    raise CopyError(f"its binary records have too few unused ids for {self._count:,} copies")
                new_ids[text] = new_id or text
        return new_ids


def _read_originals(inputs: Sequence[Input]) -> dict[Input, _Original]:
    originals = {}
    for topic in dict.fromkeys(record.topic for record in inputs):
        records = [record for record in inputs if record.topic == topic]
        entries = [record.entry for record in records]
        binary_roots = find_binary_roots(entries)
        sized_texts = list_sized_texts(entries) if binary_roots else [[]] * len(entries)
        for record, fragments, texts in zip(records, iter_candidates(entries), sized_texts, strict=True):
            roots = [root for root, _ in list_fields(record.entry)]
            spans = {path: _Span(roots.index(path[:-1]), sized.start, _encode(sized.text)) for path, sized in texts}
            originals[record] = _Original(record.entry, list(fragments), binary_roots, spans)
    return originals


def _locate_ids(originals: Mapping[Input, _Original], id_paths: Collection[FragmentPath]) -> dict[Input, list[_Span]]:
    """Return the spans to replace in each record: its own ids, the ids of other records that it names, and its key."""
    distinct_fragments = {fragment for original in originals.values() for fragment in original.fragments}
    text_counts = Counter(path for path, _ in distinct_fragments)
    variety = {path: number / len(originals) for path, number in text_counts.items()}
    own_ids = {record: _choose_ids(original, id_paths, variety) for record, original in originals.items()}
    distinctive_ids = {text for ids in own_ids.values() for _, text in ids if not may_occur_by_chance(text)}
    binary_keys = {original.entry.key for original in originals.values() if original.is_binary_at(KEY)} - {None}
    key_paths = {path for path, number in text_counts.items() if path[:1] == KEY and number >= len(binary_keys)}

    located = {}
    for record, ids in own_ids.items():
        original = originals[record]
        entry = record.entry
        spans: list[_Span] = []
        for path, text in {*ids, *(fragment for fragment in original.fragments if fragment[1] in distinctive_ids)}:
            if path in original.sized_spans:
                spans.append(original.sized_spans[path])
            elif text in distinctive_ids and not text.isdigit():
                spans += _find_spans(entry, text)
            elif (path, text) in ids or _has_id_name(path):
                # A number may also be an amount or a year, so it is replaced only at the place of an id.
                spans += _find_spans_at(entry, text, path)
            elif path[:1] == KEY:
                spans += [span for span in _find_spans(entry, text) if span.field == 0]
        if entry.key and not any(span.field == 0 for span in spans):
            spans += [span._replace(is_optional=True) for span in _locate_key(original, key_paths)]
        located[record] = _remove_overlaps(spans)
    return located


def _locate_key(original: _Original, key_paths: Collection[FragmentPath]) -> list[_Span]:
    """Return the span to replace in a key that has no id of a record, or no span if the key must stay.

    A binary key must be a plain integer, or have a text at one of ``key_paths``, which tell all keys apart.
    """
    key = original.entry.key or b""
    if not original.is_binary_at(KEY) or is_small_integer(key):
        return [_Span(0, 0, key)]
    return [span for path, span in original.sized_spans.items() if path in key_paths][:1]


def _choose_ids(
    original: _Original, id_paths: Collection[FragmentPath], variety: Mapping[FragmentPath, float]
) -> set[_Fragment]:
    """Return the ids of a record: its fragments at ``id_paths``, and the field that a service probably uses as the id.

    The latter field is needed because a link may use any field that happens to be unique, such as a name. If a link
    uses a whole document, the field of that document that most resembles an id is returned instead. ``variety`` has the
    number of distinct texts at each path, divided by the number of records.
    """

    def rate(fragment: _Fragment) -> tuple[object, ...]:
        path, text = fragment
        is_varied = variety[path] >= _MIN_VARIETY
        return is_varied, _has_id_name(path), not _is_time(text), variety[path], _is_code(text)

    fields = _list_plain_fragments(original, variety)
    ids: set[_Fragment] = set()
    for id_path in id_paths:
        inner_fields = [(path, text) for path, text in fields if path[: len(id_path)] == id_path != path]
        linked = [(path, text) for path, text in original.fragments if path == id_path]
        is_document = bool(inner_fields) and not all(_TIME.fullmatch(text) for _, text in linked)
        ids.update([max(inner_fields, key=rate)] if is_document else linked)

    # Only the first unique field that resembles an id is taken. A later one is more likely a foreign key, which must
    # stay valid.
    unique = [
        fragment
        for fragment in fields
        if variety[fragment[0]] == 1 and fragment[0][:1] == VALUE and "[]" not in fragment[0]
    ]
    own_ids = [(path, text) for path, text in unique if _has_id_name(path)]
    if not own_ids and not any(_is_serial(text) for _, text in ids):
        own_ids = [(path, text) for path, text in unique if _is_serial(text)]
    return ids.union(own_ids[:1])


def _list_plain_fragments(original: _Original, variety: Mapping[FragmentPath, float]) -> list[_Fragment]:
    """Return the fragments of a record that may be an id.

    If a fragment such as ``ORD-17`` is returned, the words inside it are not.
    """
    fragments = [(path, text) for path, text in original.fragments if _PLAIN_ID.fullmatch(text)]
    for root in original.binary_roots:
        inner = [(path, text) for path, text in fragments if path[: len(root)] == root != path]
        varied = [(path, text) for path, text in inner if variety[path] >= _MIN_VARIETY and len(text) >= MIN_ID_LENGTH]
        # A word in binary data may include bytes of other fields, so it is the second choice.
        sized = [(path, text) for path, text in varied if is_sized(path)]
        fragments = [fragment for fragment in fragments if fragment[0][: len(root)] != root] + (sized or varied)
    paths = {path for path, _ in fragments}
    joined_words = {
        (path[:-2], word) for path, text in fragments if "-" in path[-2:-1] for word in re.split("[-_]", text)
    }
    return [
        (path, text)
        for path, text in fragments
        if not any(path[:length] in paths for length in range(len(path))) and (path[:-1], text) not in joined_words
    ]


def _has_id_name(path: FragmentPath) -> bool:
    return isinstance(name := path[-1], str) and _ID_NAME.search(name) is not None


def _is_time(text: str) -> bool:
    return _TIME.search(text) is not None


def _is_code(text: str) -> bool:
    """Return whether a text has letters and digits, as an order number does."""
    return any(map(str.isalpha, text)) and any(map(str.isdigit, text)) and not _is_time(text)


def _is_serial(text: str) -> bool:
    return text.isdigit() or _is_code(text)


def _find_spans(entry: Entry, text: str) -> Iterator[_Span]:
    """Yield each occurrence of a text in a record.

    An occurrence inside a longer word is skipped. So is one inside a date, a time or a UUID, which must stay valid.
    """
    data = _encode(text)
    for index, field in enumerate(_list_fields(entry)):
        content = field or b""
        start = content.find(data)
        if start < 0:
            continue
        times = [] if _is_time(text) else [range(*time.span()) for time in _TIME.finditer(content.decode("latin-1"))]
        uuids = list_uuid_spans(content)
        while start >= 0:
            end = start + len(data)
            is_word = not content[start - 1 : start].isalnum() and not content[end : end + 1].isalnum()
            is_whole = (start, end) in uuids or (is_word and not cuts_uuid(start, end, uuids))
            if is_whole and not any(start in time for time in times):
                yield _Span(index, start, data)
            start = content.find(data, start + 1)


def _find_spans_at(entry: Entry, text: str, path: FragmentPath) -> Iterator[_Span]:
    """Yield the occurrences of a text that are at ``path``, or that are a whole key, value or header.

    An occurrence is at ``path`` if replacing the occurrence changes the fragment at that path.
    """
    original_fragments = list_fragments(entry, path)
    fields = _list_fields(entry)
    for span in _find_spans(entry, text):
        # A digit in front keeps a number valid, and changes its value.
        changed = _replace_spans(entry, [span], {span.text: re.sub(rb"(?=[0-9.])", b"1", span.text, count=1)})
        fragments = list_fragments(changed, path)
        if span.text == fields[span.field] or (
            len(fragments) == len(original_fragments) and fragments != original_fragments
        ):
            yield span


def _remove_overlaps(spans: Collection[_Span]) -> list[_Span]:
    """Return the spans in order, without overlaps.

    Of two overlapping spans, the earlier one is kept, or the longer one if both start at the same byte.
    """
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


def _collect_ids(records: Sequence[Input], path: FragmentPath) -> set[str]:
    return {text for record in records for text in list_fragments(record.entry, path)}


def _list_fields(entry: Entry) -> list[bytes | None]:
    return [entry.key, entry.value, *(data for _, data in entry.headers)]


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
