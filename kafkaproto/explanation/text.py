"""Writes an explanation as lines of text. Each line has segments, which a terminal may show in colours.

Unprintable characters are escaped, so that the text can't control the terminal.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kafkaproto.explanation.rows import Explanation, Kind, Row, Rows, Value, float_text
from kafkaproto.secrets import HIDDEN
from kafkaproto.uuids import uuid_to_text

RAW_SHOWN = 8
"""The number of bytes shown per row, unless the view is ``full``."""

TEXT_SHOWN = 40
"""The number of characters shown per string, unless the view is ``full``."""

REST_SHOWN = 64
"""The number of bytes shown after the last row, unless the view is ``full``."""

_DUMP_WIDTH = 16
_INDENT = "  "


class Segment(NamedTuple):
    """Part of a line; ``style`` determines its colour."""

    style: str
    text: str


Line = list[Segment]


def plain_text(explanation: Explanation, *, full: bool = False, show_secrets: bool = False) -> str:
    """The view without colours. With ``full``, long values are not cut."""
    shown = lines(explanation, full=full, show_secrets=show_secrets)
    return "\n".join("".join(text for _, text in line).rstrip() for line in shown)


def lines(
    explanation: Explanation, *, full: bool = False, show_secrets: bool = False, width: int | None = None
) -> Iterator[Line]:
    """The lines of the view: title, table of rows, error, and remaining bytes.

    If a table would be wider than ``width``, it has fewer columns, and its values are folded.
    """
    size = len(explanation.data)
    yield [Segment("title", f"{explanation.subject}: {_count(size, 'byte')}")]
    if explanation.rows:
        yield from _table(explanation.rows, full, show_secrets, width)
    fault = explanation.fault
    if fault is not None:
        yield []
        yield [Segment("fault", f"broken at offset {fault.offset}: {fault.path or 'the message'}: {fault.reason}")]
    rest = explanation.rest
    if rest:
        if fault is None:
            yield []
            what = f"after the body, from offset {explanation.end}"
        else:
            what = "remaining" if fault.offset == explanation.end else f"from offset {explanation.end} on"
        yield [Segment("title", f"{what}: {_count(len(rest), 'byte')}")]
        may_be_shown = rest if show_secrets else explanation.open_rest
        yield from _dump(may_be_shown, explanation.end, full, width)
        if len(may_be_shown) < len(rest):
            yield [Segment("note", f"        {HIDDEN}: {_count(len(rest) - len(may_be_shown), 'byte')}")]


def _all_rows(rows: Rows, depth: int = 0) -> Iterator[tuple[Row, int]]:
    """The rows and those inside of them, each with its depth."""
    for row in rows:
        yield row, row.depth + depth
        yield from _all_rows(row.inside, row.depth + depth + 1)


_HEADS = ("offset", "length", "bytes", "field", "type", "value")
_STYLES = ("place", "place", "bytes", "name", "type", "value")
_NUMBERS = frozenset({0, 1})
"""Columns that are aligned to the right."""
_LESS_IMPORTANT = (2, 4, 1)
"""Columns that a narrow table hasn't, the first of them first."""
_ENOUGH_ROOM = 48
"""No column is dropped to give values more than this width. Longer ones wrap."""
_LEAST_ROOM = 16
"""Values are never folded to fewer characters."""


def _table(rows: Rows, full: bool, show_secrets: bool, width: int | None) -> Iterator[Line]:
    cells = [
        (
            str(row.offset),
            str(row.length) if row.length else "",
            _raw(row, full, row.hidden and not show_secrets),
            _INDENT * depth + row.name,
            row.type,
            HIDDEN if row.hidden and not show_secrets else _shown(row, full),
            f"({row.note})" if row.note else "",
        )
        for row, depth in _all_rows(rows)
    ]
    widths = [max(len(row[column]) for row in (_HEADS, *cells)) for column in range(len(_HEADS))]
    columns = list(range(len(_HEADS) - 1))
    widest = min(max(len("  ".join(filter(None, row[-2:]))) for row in cells), _ENOUGH_ROOM)
    for column in _LESS_IMPORTANT:
        if width is not None and sum(widths[column] + 2 for column in columns) + widest > width:
            columns.remove(column)
    start = sum(widths[column] + 2 for column in columns)
    room = None if width is None else max(width - start, _LEAST_ROOM)

    def padded(row: Sequence[str]) -> Iterator[str]:
        for column in columns:
            yield (row[column].rjust if column in _NUMBERS else row[column].ljust)(widths[column]) + "  "

    yield [Segment("head", "".join(padded(_HEADS)) + _HEADS[-1])]
    for row in cells:
        line = [Segment(_STYLES[column], text) for column, text in zip(columns, padded(row), strict=True)]
        for more in _folded([Segment("value", row[-2]), Segment("note", row[-1])], room):
            yield line + more
            line = [Segment("", " " * start)]


def _folded(segments: Sequence[Segment], room: int | None) -> Iterator[Line]:
    """The segments, separated by gaps and wrapped to the available width."""
    line: Line = []
    used = 0
    for style, text in segments:
        rest = f"  {text}" if text and line else text
        while room is not None and used + len(rest) > room:
            cut = rest.rfind(" ", 1, room - used + 1)
            cut = cut if cut > 0 else room - used
            yield [*line, Segment(style, rest[:cut])]
            line, used, rest = [], 0, rest[cut:].lstrip()
        if rest:
            line.append(Segment(style, rest))
            used += len(rest)
    yield line


def _raw(row: Row, full: bool, hidden: bool) -> str:
    """The row's bytes, with a bar between the length and the value."""
    if hidden:
        return f"{row.raw[: row.head].hex(' ')}|{HIDDEN}"
    most = row.length if full else RAW_SHOWN
    head, content = row.raw[: row.head][:most], row.raw[row.head :][: max(0, most - row.head)]
    shown = "|".join(piece.hex(" ") for piece in (head, content) if piece)
    return shown if row.length <= most else f"{shown} …"


def _shown(row: Row, full: bool) -> str:
    match row.kind, row.value:
        case Kind.STRUCT, _:
            return ""
        case Kind.COUNT, int(count):
            return _count(int(count), "element")
        case Kind.TAG, int(size):
            return _count(int(size), "byte")
        case Kind.RECORD, int(offset):
            return f"offset {offset}"
        case Kind.MESSAGE, int(version):
            return f"version {version}"
        case Kind.COMPRESSED, bytes(packed):
            return _count(len(packed), "byte")
        case Kind.MARKER, present:
            return "present" if present else "null"
        case _, value:
            return value_text(value, full=full)


def value_text(value: Value, *, full: bool = False) -> str:
    """The value as text. Strings are in quotes, bytes in hexadecimal, and uuids as Kafka writes them."""
    match value:
        case None:
            return "null"
        case bool():
            return str(value).lower()
        case float():
            return float_text(value)
        case str():
            cut = value if full else value[:TEXT_SHOWN]
            quoted = f'"{visible(cut)}"'
            return quoted if len(cut) == len(value) else f"{quoted} … ({len(value)} characters)"
        case bytes():
            cut_bytes = value if full else value[:RAW_SHOWN]
            shown = cut_bytes.hex(" ") or "empty"
            return shown if len(cut_bytes) == len(value) else f"{shown} … ({len(value)} bytes)"
        case uuid.UUID():
            return uuid_to_text(value)
        case int():
            return str(value)


def visible(text: str) -> str:
    """Escape the text, so that a terminal shows it as it is, and it can be put in quotes."""
    return "".join(
        f"\\{char}" if char in '"\\' else char if char.isprintable() else char.encode("unicode_escape").decode()
        for char in text
    )


def _dump(data: bytes, offset: int, full: bool, width: int | None) -> Iterator[Line]:
    shown = data if full else data[:REST_SHOWN]
    in_a_row = _DUMP_WIDTH if width is None or width >= 5 * _DUMP_WIDTH else _DUMP_WIDTH // 2
    for start in range(0, len(shown), in_a_row):
        piece = shown[start : start + in_a_row]
        text = "".join(chr(byte) if 0x20 <= byte < 0x7F else "." for byte in piece)
        yield [
            Segment("place", f"{offset + start:6}  "),
            Segment("bytes", piece.hex(" ").ljust(3 * in_a_row)),
            Segment("value", f" {text}"),
        ]
    if len(shown) < len(data):
        yield [Segment("note", f"        … {len(data) - len(shown)} more")]


def _count(number: int, what: str) -> str:
    return f"{number} {what}" if number == 1 else f"{number} {what}s"
