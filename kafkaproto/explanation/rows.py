"""An explanation as data: a row per field, and the decode error, if any."""

from __future__ import annotations

import base64
import math
import uuid
from dataclasses import dataclass, replace
from enum import Enum

from kafkaproto.errors import DecodeError
from kafkaproto.jsonform import JsonValue
from kafkaproto.secrets import HIDDEN
from kafkaproto.uuids import uuid_to_text

Value = None | bool | int | float | str | bytes | uuid.UUID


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
    inside: Rows = ()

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
        return sum(row.secrets for row in self.inside) or int(self.hidden)

    def holding(self, rows: Rows, fault: str = "") -> Row:
        """This row with its nested rows. ``fault`` is the reason if they don't cover the whole value.

        If they do, they decide what is hidden.
        """
        note = "; ".join(part for part in (self.note, fault) if part)
        hidden = any(row.hidden for row in rows) or (self.hidden and (bool(fault) or not rows))
        return replace(self, inside=rows, note=note, hidden=hidden)

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """The row for ``json.dumps``, with ``raw`` as hexadecimal digits and ``value`` in Kafka's JSON form.

        If ``hidden`` is true, ``raw`` is only the length, and ``value`` is ``[hidden]``.
        """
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
            "inside": [row.to_json(show_secrets=show_secrets) for row in self.inside],
        }


Rows = tuple[Row, ...]


def shift_rows(rows: Rows, by: int) -> Rows:
    """The rows with their offsets increased."""
    return tuple(
        replace(
            row,
            offset=row.offset + by,
            inside=row.inside if row.kind is Kind.COMPRESSED else shift_rows(row.inside, by),
        )
        for row in rows
    )


@dataclass(frozen=True, slots=True, repr=False)
class Explanation:
    """What all bytes of ``data`` are. The ``rows`` have no gaps, and ``rest`` has the bytes after them.

    ``fault`` is the ``DecodeError`` that decoding raises, or ``None``. Unlike in decoding, an incorrect length prefix
    is reported only if there is no other error.

    ``str()`` gives the view as text, with long values cut. ``kafkaproto.explanation.text`` can show them in full.

    ``message`` is the name of the message, if it is known.

    Views hide secrets by default: the ``hidden`` rows, and the rest from offset ``hidden_from`` on, since its fields
    are unknown. If that is ``None``, all of the rest may be shown.
    """

    subject: str
    data: bytes
    rows: tuple[Row, ...]
    fault: DecodeError | None
    hidden_from: int | None = None
    message: str = ""

    def __repr__(self) -> str:
        fault = "" if self.fault is None else f", {self.fault}"
        return f"<Explanation of {self.subject}: {len(self.data)} bytes, {len(self.rows)} rows{fault}>"

    @property
    def end(self) -> int:
        """The offset after the last row."""
        return self.rows[-1].end if self.rows else 0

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
        return sum(row.secrets for row in self.rows) + (len(self.open_rest) < len(self.rest))

    def to_json(self, *, show_secrets: bool = False) -> dict[str, JsonValue]:
        """The explanation for ``json.dumps``. ``fault`` and ``rest`` are null if there is none.

        In ``rest``, ``hidden`` is the number of bytes that are missing in ``raw``.
        """
        fault, rest = self.fault, self.rest
        shown = rest if show_secrets else self.open_rest
        return {
            "subject": self.subject,
            "size": len(self.data),
            "rows": [row.to_json(show_secrets=show_secrets) for row in self.rows],
            "fault": None if fault is None else {"path": fault.path, "offset": fault.offset, "reason": fault.reason},
            "rest": {"offset": self.end, "length": len(rest), "raw": shown.hex(), "hidden": len(rest) - len(shown)}
            if rest
            else None,
        }

    def __str__(self) -> str:
        from kafkaproto.explanation.text import plain_text

        return plain_text(self)


def float_text(value: float) -> str:
    """The float64 as in Kafka's JSON form, which has strings for NaN and the infinities."""
    if math.isnan(value):
        return "NaN"
    return repr(value).replace("inf", "Infinity")


def _json_value(value: Value) -> JsonValue:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode("ascii")
    if isinstance(value, uuid.UUID):
        return uuid_to_text(value)
    if isinstance(value, float) and not math.isfinite(value):
        return float_text(value)
    return value
