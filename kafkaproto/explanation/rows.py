"""An explanation as data: a row per field, and the decode error, if any."""

from __future__ import annotations

import base64
import math
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.streams import RowStream, find_rows_end, summarize_rows
from kafkaproto.jsonform import JsonValue
from kafkaproto.secrets import HIDDEN
from kafkaproto.uuids import uuid_to_text

Value = None | bool | int | float | str | bytes | uuid.UUID

_ROW_BYTES = 400
"""The approximate memory of a row with a short value."""


class Kind(Enum):
    """What the bytes of a row are."""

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
    """Records of a batch that are compressed."""


@dataclass(frozen=True, slots=True, repr=False)
class Row:
    """One field, or something between fields, such as the count of an array.

    * ``offset`` counts from the start of the data.
    * ``raw`` has all bytes of the row. The first ``head`` of them are the length of the value, or the tag and size of
      an unknown tagged field.
    * ``path`` is written as in ``DecodeError`` (``topics[3].name``).
    * ``name`` is the last component of the path, or a label.
    * ``depth`` is the nesting level.
    * ``type`` is the type in Kafka's terms.
    * ``note`` gives the value's meaning, and anything unusual about the bytes.
    * ``hidden`` means that views don't show the value and its bytes. The row has them all the same.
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
        """How many values are hidden, in this row or inside."""
        return summarize_rows(self.inside).secrets or int(self.hidden)

    def estimate_memory(self, *, is_decompressed: bool = False) -> int:
        """The memory of this row. Its bytes count only if they were decompressed, since the input bounds all others."""
        size = _ROW_BYTES + (2 * len(self.raw) if is_decompressed else 0)
        if self.inside and not isinstance(self.inside, RowStream):
            is_decompressed |= self.kind is Kind.COMPRESSED
            size += sum(row.estimate_memory(is_decompressed=is_decompressed) for row in self.inside)
        return size

    def shift(self, by: int) -> Row:
        """This row with its offset increased, and those of the nested rows that continue it."""
        inside = self.inside
        if inside and self.kind is not Kind.COMPRESSED:
            inside = shift_rows(inside, by)
        # ``replace`` takes three times as long, and there may be millions of rows.
        return Row(
            self.offset + by, self.raw, self.head, self.path, self.name, self.depth, self.kind, self.type, self.value,
            self.note, self.hidden, inside,
        )  # fmt: skip

    def holding(self, rows: Sequence[Row], fault: str = "") -> Row:
        """This row with its nested rows. ``fault`` is the reason if they don't cover the whole value.

        If they do, they decide what is hidden.
        """
        if not rows and not fault and not self.inside:
            return self
        note = "; ".join(part for part in (self.note, fault) if part)
        hidden = summarize_rows(rows).has_hidden or (self.hidden and (bool(fault) or not rows))
        return replace(self, inside=rows, note=note, hidden=hidden)

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """The row for ``json.dumps``, with ``raw`` as hexadecimal digits and ``value`` in Kafka's JSON form.

        If ``hidden`` is true, ``raw`` is only the length, and ``value`` is ``[hidden]``.
        """
        return self.build_json(show_secrets, list)

    def build_json(self, show_secrets: bool, array: _ArrayType) -> dict[str, Any]:
        """The result of ``to_json``, with ``array`` applied to the nested rows."""
        hidden = self.hidden and not show_secrets
        return {
            "offset": self.offset,
            "length": self.length,
            "raw": (self.raw[: self.head] if hidden else self.raw).hex(),
            "head": self.head,
            "path": self.path,
            "name": self.name,
            "depth": self.depth,
            "kind": self.kind.value,
            "type": self.type,
            "value": HIDDEN if hidden else _json_value(self.value),
            "hidden": hidden,
            "note": self.note,
            "inside": _build_array(self.inside, show_secrets, array),
        }


Rows = tuple[Row, ...]


_ArrayType = Callable[[Iterator[dict[str, Any]]], Iterable[dict[str, Any]]]


def shift_rows(rows: Sequence[Row], by: int) -> Sequence[Row]:
    """The rows with their offsets increased. A tuple stays a tuple."""
    if isinstance(rows, RowStream):
        return RowStream(lambda: (row.shift(by) for row in rows))
    return tuple(row.shift(by) for row in rows)


def collect_rows(rows: Iterable[Row]) -> Rows:
    """The rows as a tuple, and likewise all that are nested in them."""
    return tuple(replace(row, inside=collect_rows(row.inside)) if row.inside else row for row in rows)


@dataclass(frozen=True, slots=True, repr=False)
class _ExplanationFields:
    """A base class, so that ``Explanation`` can make one of its dataclass fields a property."""

    subject: str
    data: bytes
    rows: Sequence[Row]
    fault: DecodeError | None
    hidden_from: int | None = None
    message: str = ""


class Explanation(_ExplanationFields):
    """What all bytes of ``data`` are. The ``rows`` have no gaps, and ``rest`` has the bytes after them.

    ``rows`` and ``to_json`` hold every row in memory. ``stream`` and ``text.lines`` don't.

    ``fault`` is the ``DecodeError`` that decoding raises, or ``None``. Unlike in decoding, an incorrect length prefix
    is reported only if there is no other error.

    ``str()`` gives the view as text, with long values cut. ``kafkaproto.explanation.text`` can show them in full.

    ``message`` is the name of the message, if it is known.

    Views hide secrets by default: the ``hidden`` rows, and the rest from offset ``hidden_from`` on, since its fields
    are unknown. If that is ``None``, all of the rest may be shown.
    """

    __slots__ = ("_is_collected", "_stream")
    _is_collected: bool
    _stream: Sequence[Row]

    def __repr__(self) -> str:
        fault = "" if self.fault is None else f", {self.fault}"
        return f"<Explanation of {self.subject}: {len(self.data)} bytes, {len(self.stream)} rows{fault}>"

    @property
    def stream(self) -> Sequence[Row]:
        """The rows, for iteration in bounded memory. Those of a large message are decoded again each time."""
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
        """How many values are hidden. Hidden bytes of the rest count as one."""
        return summarize_rows(self.stream).secrets + (len(self.open_rest) < len(self.rest))

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """The explanation for ``json.dumps``. ``fault`` and ``rest`` are null if there is none.

        In ``rest``, ``hidden`` is the number of bytes that are missing in ``raw``.
        """
        return dict(self.iter_json(show_secrets, list))

    def iter_json(self, show_secrets: bool, array: _ArrayType) -> Iterator[tuple[str, Any]]:
        """The members of ``to_json``, with ``array`` applied to all rows: ``list`` holds them, and ``iter`` doesn't."""
        yield "subject", self.subject
        yield "size", len(self.data)
        yield "rows", _build_array(self.stream, show_secrets, array)
        fault, rest = self.fault, self.rest
        yield "fault", None if fault is None else {"path": fault.path, "offset": fault.offset, "reason": fault.reason}
        shown = rest if show_secrets else self.open_rest
        remainder = {"offset": self.end, "length": len(rest), "raw": shown.hex(), "hidden": len(rest) - len(shown)}
        yield "rest", remainder if rest else None

    def __str__(self) -> str:
        from kafkaproto.explanation.text import plain_text

        return plain_text(self)


def float_text(value: float) -> str:
    """The float64 as in Kafka's JSON form, which has strings for NaN and the infinities."""
    if math.isnan(value):
        return "NaN"
    return repr(value).replace("inf", "Infinity")


def _build_array(rows: Sequence[Row], show_secrets: bool, array: _ArrayType) -> Iterable[dict[str, Any]]:
    return array(row.build_json(show_secrets, array) for row in rows) if rows else []


def _json_value(value: Value) -> JsonValue:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode("ascii")
    if isinstance(value, uuid.UUID):
        return uuid_to_text(value)
    if isinstance(value, float) and not math.isfinite(value):
        return float_text(value)
    return value
