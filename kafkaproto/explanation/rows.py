"""The data model of an explanation: a row per field, and the decode error, if any."""

from __future__ import annotations

import base64
import math
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.streams import RowStream, find_rows_end, summarize_rows
from kafkaproto.jsonform import JsonValue
from kafkaproto.schema.secrets import HIDDEN

Value = None | bool | int | float | str | bytes | uuid.UUID

_ROW_BYTES = 400
"""The approximate memory of a row with a short value."""

_ArrayFactory = Callable[[Iterator[dict[str, Any]]], Iterable[dict[str, Any]]]
"""Turns the JSON objects of rows into a JSON array. ``list`` holds them in memory, and ``iter`` keeps them lazy."""


class Kind(Enum):
    """The role of a row's bytes in the message."""

    FIELD = "field"
    """A value, after its length if it has one."""
    STRUCT = "struct"
    """The start of a struct. This row has no bytes."""
    COUNT = "count"
    """The number of elements of an array, or ``None`` for null."""
    MARKER = "marker"
    """The null marker of a nullable struct."""
    TAG_COUNT = "tag count"
    """The number of tagged fields at the end of a struct."""
    TAG = "tag"
    """The tag and size before a tagged field. The value is the size in bytes."""
    UNKNOWN_TAG = "unknown tag"
    """A tagged field that the schema does not know, after its tag and size."""
    RECORD = "record"
    """The start of a record: length, attributes, and timestamp and offset deltas. The value is its offset."""
    MESSAGE = "message"
    """The start of an embedded message, with its prefix. The value is its version."""
    COMPRESSED = "compressed"
    """The compressed records of a batch."""


@dataclass(frozen=True, slots=True, repr=False)
class Row:
    """A field, or a structural element such as the count of an array, with its bytes.

    * ``offset`` counts from the start of the data.
    * ``raw`` has all bytes of the row. The first ``head`` of them are the length of the value, or the tag and size of
      an unknown tagged field.
    * ``path`` is written as in ``DecodeError`` (``topics[3].name``).
    * ``name`` is the last component of the path, or a label.
    * ``depth`` is the nesting level.
    * ``type`` is the type in Kafka's terms.
    * ``note`` gives the value's meaning, and anything unusual about the bytes.
    * ``hidden`` means that views don't show the value and its bytes. The row still contains both.
    * ``inside`` has the rows of embedded messages or records, with paths of their own. Their offsets continue, except
      within ``Kind.COMPRESSED``, where they refer to the decompressed bytes.
    """

    offset: int
    raw: bytes
    head: int
    path: str
    name: str
    depth: int
    kind: Kind
    type: str
    value: Value
    note: str = ""
    hidden: bool = False
    inside: Sequence[Row] = ()

    def __repr__(self) -> str:
        value = HIDDEN if self.hidden else repr(self.value)
        return f"<Row {self.path or self.name} at {self.offset}, {self.length} bytes, {self.type}: {value}>"

    @property
    def length(self) -> int:
        """The number of bytes, including the length before the value."""
        return len(self.raw)

    @property
    def end(self) -> int:
        """The offset after the row."""
        return self.offset + len(self.raw)

    @property
    def secrets(self) -> int:
        """The number of hidden values in the nested rows, or else 1 if this row is hidden."""
        return summarize_rows(self.inside).secrets or int(self.hidden)

    def estimate_memory(self, *, is_decompressed: bool = False) -> int:
        """Estimate the bytes of memory that this row and its nested rows keep.

        The raw bytes count only if they were decompressed, since the size of the input bounds all other bytes.
        """
        size = _ROW_BYTES
        if is_decompressed:
            # Both ``raw`` and ``value`` hold the bytes.
            size += 2 * len(self.raw)
        if self.inside and not isinstance(self.inside, RowStream):
            is_decompressed |= self.kind is Kind.COMPRESSED
            size += sum(row.estimate_memory(is_decompressed=is_decompressed) for row in self.inside)
        return size

    def shift(self, distance: int) -> Row:
        """Return a copy whose offset, and the offsets of its uncompressed nested rows, are larger by ``distance``."""
        inside = self.inside
        if inside and self.kind is not Kind.COMPRESSED:
            inside = shift_rows(inside, distance)
        return make_row(
            self.offset + distance,
            self.raw,
            self.head,
            self.path,
            self.name,
            self.depth,
            self.kind,
            self.type,
            self.value,
            self.note,
            self.hidden,
            inside,
        )

    def holding(self, rows: Sequence[Row], fault: str = "") -> Row:
        """Return a copy of this row with nested rows. ``fault`` is the reason if they don't cover the whole value.

        If the nested rows cover the whole value, the copy is hidden only if one of them is.
        """
        if not rows and not fault and not self.inside:
            return self

        note = "; ".join(part for part in (self.note, fault) if part)
        hidden = summarize_rows(rows).has_hidden
        if fault or not rows:
            hidden = hidden or self.hidden
        return replace(self, inside=rows, note=note, hidden=hidden)

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """Return the row for ``json.dumps``, with ``raw`` as hexadecimal digits and ``value`` in Kafka's JSON form.

        If ``hidden`` is true, ``raw`` is only the length, and ``value`` is ``[hidden]``.
        """
        return self.build_json(show_secrets, make_array=list)

    def build_json(self, show_secrets: bool, make_array: _ArrayFactory) -> dict[str, Any]:
        """Return the result of ``to_json``, with ``make_array`` applied to the nested rows."""
        hidden = self.hidden and not show_secrets
        raw = self.raw[: self.head] if hidden else self.raw
        value = HIDDEN if hidden else _convert_to_json(self.value)
        return {
            "offset": self.offset,
            "length": self.length,
            "raw": raw.hex(),
            "head": self.head,
            "path": self.path,
            "name": self.name,
            "depth": self.depth,
            "kind": self.kind.value,
            "type": self.type,
            "value": value,
            "hidden": hidden,
            "note": self.note,
            "inside": _build_json_array(self.inside, show_secrets, make_array),
        }


class _UnfrozenRow(Row):
    """A row while `make_row` fills it. A frozen class needs a call to set each field."""

    __slots__ = ()
    __setattr__ = object.__setattr__
    __delattr__ = object.__delattr__
    __init__ = object.__init__


def make_row(
    offset: int,
    raw: bytes,
    head: int,
    path: str,
    name: str,
    depth: int,
    kind: Kind,
    type_name: str,
    value: Value,
    note: str = "",
    hidden: bool = False,
    inside: Sequence[Row] = (),
) -> Row:
    """Build a `Row` several times as fast as its constructor does. A message may have millions of rows."""
    row: Any = _UnfrozenRow()
    row.offset = offset
    row.raw = raw
    row.head = head
    row.path = path
    row.name = name
    row.depth = depth
    row.kind = kind
    row.type = type_name
    row.value = value
    row.note = note
    row.hidden = hidden
    row.inside = inside
    row.__class__ = Row
    return row  # type: ignore[no-any-return]


Rows = tuple[Row, ...]


def shift_rows(rows: Sequence[Row], by: int) -> Sequence[Row]:
    """Return the rows with their offsets increased. A stream stays lazy, and other sequences become a tuple."""
    if isinstance(rows, RowStream):
        return RowStream(lambda: (row.shift(by) for row in rows))
    return tuple(row.shift(by) for row in rows)


def collect_rows(rows: Iterable[Row]) -> Rows:
    """Return the rows as a tuple, in which all nested rows are tuples too."""
    collected = []
    for row in rows:
        if row.inside:
            row = replace(row, inside=collect_rows(row.inside))
        collected.append(row)
    return tuple(collected)


@dataclass(frozen=True, slots=True, repr=False)
class _ExplanationFields:
    """The fields of ``Explanation``. They are in a base class so that the subclass can make ``rows`` a property."""

    subject: str
    data: bytes
    rows: Sequence[Row]
    fault: DecodeError | None
    hidden_from: int | None = None
    message: str = ""
    not_checked: str = ""


class Explanation(_ExplanationFields):
    """The annotated view of a message or frame, which assigns each byte of ``data`` to a row or to the ``rest``.

    * ``subject`` is the title of the view.
    * ``rows`` cover the start of the data without gaps, and ``rest`` has the bytes after them.
    * ``fault`` is the ``DecodeError`` that decoding raises, or ``None``. Unlike in decoding, an incorrect length prefix
      is reported only if there is no other error.
    * ``hidden_from`` is the offset from which the rest is hidden, since its fields are unknown and may be secret. If it
      is ``None``, all of the rest may be shown.
    * ``message`` is the name of the message, if it is known.
    * ``not_checked`` says why the bytes may be valid despite the ``fault``: they are newer than the definitions.
      Otherwise it is empty.

    ``str()`` returns the view as text, with long values truncated; ``kafkaproto.explanation.text`` can show them in
    full. By default, views hide the ``hidden`` rows and the hidden part of the rest.

    ``rows`` and ``to_json`` hold every row in memory, whereas ``stream`` and ``text.lines`` use bounded memory.
    """

    __slots__ = ("_is_collected", "_stream")
    _is_collected: bool
    _stream: Sequence[Row]

    def __repr__(self) -> str:
        error_text = "" if self.fault is None else f", {self.fault}"
        return f"<Explanation of {self.subject}: {len(self.data)} bytes, {len(self.stream)} rows{error_text}>"

    @property
    def stream(self) -> Sequence[Row]:
        """The rows, for iteration in bounded memory. The rows of a large message are decoded again each time."""
        return self._stream

    @property
    def rows(self) -> Rows:
        """All rows as nested tuples, which are built at the first access."""
        if not self._is_collected:
            self._store(collect_rows(self._stream), is_collected=True)
        return tuple(self._stream)

    @rows.setter
    def rows(self, rows: Sequence[Row]) -> None:
        # Only the constructor gets here, since the dataclass is frozen.
        self._store(rows, is_collected=False)

    def _store(self, rows: Sequence[Row], *, is_collected: bool) -> None:
        object.__setattr__(self, "_stream", rows)
        object.__setattr__(self, "_is_collected", is_collected)

    @property
    def end(self) -> int:
        """The offset after the last row."""
        return find_rows_end(self.stream)

    @property
    def rest(self) -> bytes:
        """The bytes that no row covers, starting at the error or after the message."""
        return self.data[self.end :]

    @property
    def open_rest(self) -> bytes:
        """The part of ``rest`` that may be shown."""
        return self.data[self.end : self.hidden_from]

    @property
    def hidden(self) -> int:
        """The number of hidden values. The hidden bytes of the rest count as one value."""
        count = summarize_rows(self.stream).secrets
        if len(self.open_rest) < len(self.rest):
            count += 1
        return count

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """Return the explanation for ``json.dumps``. ``fault`` and ``rest`` are null if there is none.

        In ``rest``, ``hidden`` is the number of bytes that are missing in ``raw``.
        """
        return dict(self.iter_json(show_secrets, make_array=list))

    def iter_json(self, show_secrets: bool, make_array: _ArrayFactory) -> Iterator[tuple[str, Any]]:
        """Yield the members of ``to_json``. With ``iter`` as ``make_array``, the rows are not held in memory."""
        yield "subject", self.subject
        yield "size", len(self.data)
        yield "rows", _build_json_array(self.stream, show_secrets, make_array)
        yield "fault", build_error_json(self.fault)
        if self.not_checked:
            yield "notChecked", self.not_checked
        yield "rest", self._build_rest_json(show_secrets)

    def _build_rest_json(self, show_secrets: bool) -> dict[str, JsonValue] | None:
        rest = self.rest
        if not rest:
            return None
        shown = rest if show_secrets else self.open_rest
        return {"offset": self.end, "length": len(rest), "raw": shown.hex(), "hidden": len(rest) - len(shown)}

    def __str__(self) -> str:
        from kafkaproto.explanation.text import plain_text

        return plain_text(self)


def build_error_json(error: DecodeError | None) -> dict[str, JsonValue] | None:
    """Return the JSON form of an explanation's ``fault``."""
    if error is None:
        return None
    return {"path": error.path, "offset": error.offset, "reason": error.reason}


def float_text(value: float) -> str:
    """Format a float64 as in Kafka's JSON form, which has the texts NaN, Infinity and -Infinity."""
    if math.isnan(value):
        return "NaN"
    return repr(value).replace("inf", "Infinity")


def _build_json_array(rows: Sequence[Row], show_secrets: bool, make_array: _ArrayFactory) -> Iterable[dict[str, Any]]:
    if not rows:
        return []
    return make_array(row.build_json(show_secrets, make_array) for row in rows)


def _convert_to_json(value: Value) -> JsonValue:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode("ascii")
    if isinstance(value, uuid.UUID):
        return uuid_to_text(value)
    if isinstance(value, float) and not math.isfinite(value):
        return float_text(value)
    return value
