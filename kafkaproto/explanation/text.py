"""Writes an explanation as lines of text. Each line has segments, which a terminal may show in colours.

Unprintable characters are escaped, so that the text can't control the terminal.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from kafkaproto.explanation.rows import Explanation, Kind, Row, Value, float_text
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
    if explanation.stream:
        yield from _table(explanation.stream, full, show_secrets, width)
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


def _all_rows(rows: Sequence[Row], depth: int = 0) -> Iterator[tuple[Row, int]]:
    """The rows and those inside of them, each with its depth."""
    for row in rows:
        yield row, row.depth + depth
        if row.inside:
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
_PADDING_CHARACTERS = 2**26
"""A column is padded only so far that all its cells have this many characters. Otherwise one long value among many
rows would make the output quadratic."""
_ALWAYS_PADDED = 128
"""The width up to which a column is padded in a table of any length."""
_MEASURED_AT_ONCE = 1024

_Cells = tuple[str, str, str, str, str, str, str]
"""The text of a row under each head, and its note."""


def _table(rows: Sequence[Row], full: bool, show_secrets: bool, width: int | None) -> Iterator[Line]:
    """One pass over the rows measures the columns, and a second one yields the lines."""
    widths, widest_value = _measure(_iter_cells(rows, full, show_secrets))
    columns = list(range(len(_HEADS) - 1))
    value_room = min(widest_value, _ENOUGH_ROOM)
    for column in _LESS_IMPORTANT:
        if width is not None and sum(widths[column] + 2 for column in columns) + value_room > width:
            columns.remove(column)
    start = sum(widths[column] + 2 for column in columns)
    room = None if width is None else max(width - start, _LEAST_ROOM)
    formats = [(column, _STYLES[column], str.rjust if column in _NUMBERS else str.ljust) for column in columns]

    def pad(cells: Sequence[str]) -> Line:
        return [Segment(style, align(cells[column], widths[column]) + "  ") for column, style, align in formats]

    yield [Segment("head", "".join(text for _, text in pad(_HEADS)) + _HEADS[-1])]
    for cells in _iter_cells(rows, full, show_secrets):
        line = pad(cells)
        for more in _folded((("value", cells[-2]), ("note", cells[-1])), room):
            yield line + more
            line = [Segment("", " " * start)]


def _iter_cells(rows: Sequence[Row], full: bool, show_secrets: bool) -> Iterator[_Cells]:
    for row, depth in _all_rows(rows):
        hidden = row.hidden and not show_secrets
        yield (
            str(row.offset),
            str(len(row.raw)) if row.raw else "",
            _raw(row, full, hidden),
            _INDENT * depth + row.name,
            row.type,
            HIDDEN if hidden else _shown(row, full),
            f"({row.note})" if row.note else "",
        )


def _measure(table: Iterator[_Cells]) -> tuple[list[int], int]:
    """The width of each padded column, and that of the widest value with its note."""
    widths = [len(head) for head in _HEADS[:-1]]
    widest_value = row_count = 0
    # Lengths are compared in chunks, which is several times as fast as cell by cell.
    lengths = (tuple(map(len, cells)) for cells in table)
    while chunk := list(islice(lengths, _MEASURED_AT_ONCE)):
        row_count += len(chunk)
        *columns, values, notes = zip(*chunk, strict=True)
        widths = [max(width, *column) for width, column in zip(widths, columns, strict=True)]
        with_notes = (value + note + (2 if value and note else 0) for value, note in zip(values, notes, strict=True))
        widest_value = max(widest_value, *with_notes)
    limit = max(_PADDING_CHARACTERS // row_count, _ALWAYS_PADDED)
    return [min(width, limit) for width in widths], widest_value


def _folded(segments: Sequence[tuple[str, str]], room: int | None) -> Iterator[Line]:
    """The segments, separated by gaps and wrapped to the available width."""
    line: Line = []
    used = 0
    for style, content in segments:
        text = f"  {content}" if content and line else content
        start = 0
        while room is not None and used + len(text) - start > room:
            limit = start + room - used
            space = text.rfind(" ", start + 1, limit + 1)
            cut = space if space > 0 else limit
            yield [*line, Segment(style, text[start:cut])]
            line, used, start = [], 0, cut
            while text[start : start + 1].isspace():
                start += 1
        if start < len(text):
            line.append(Segment(style, text[start:]))
            used += len(text) - start
    yield line


def _raw(row: Row, full: bool, hidden: bool) -> str:
    """The row's bytes, with a bar between the length and the value."""
    if hidden:
        return f"{row.raw[: row.head].hex(' ')}|{HIDDEN}"
    shown = row.raw if full else row.raw[:RAW_SHOWN]
    head, content = shown[: row.head].hex(" "), shown[row.head :].hex(" ")
    text = f"{head}|{content}" if head and content else head or content
    return text if len(shown) == len(row.raw) else f"{text} …"


def _shown(row: Row, full: bool) -> str:
    match row.kind, row.value:
        case Kind.FIELD, value:
            return value_text(value, full=full)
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
    if text.isprintable() and '"' not in text and "\\" not in text:
        return text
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
