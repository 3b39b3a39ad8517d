"""Renders an explanation as lines of text. Each line has segments, which a terminal may show in colours.

Unprintable characters are escaped, so that the text can't control the terminal.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import re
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

_INDENT = "  "
_GAP = "  "
"""The space between two columns, and between a value and its note."""

_DUMP_BYTES_PER_LINE = 16
_DUMP_LINE_WIDTH = 80
"""In a narrower view, the hex dump has half as many bytes per line."""
_UNPRINTABLE_BYTE = re.compile(rb"[^ -~]")

# The columns of the table, as indexes into _Cells. The value and the note come last, and are not padded.
_OFFSET_COLUMN = 0
_LENGTH_COLUMN = 1
_BYTES_COLUMN = 2
_FIELD_COLUMN = 3
_TYPE_COLUMN = 4
_VALUE_COLUMN = 5
_NOTE_COLUMN = 6

_HEADINGS = ("offset", "length", "bytes", "field", "type", "value")
_STYLES = ("place", "place", "bytes", "name", "type", "value")
_PADDED_COLUMNS = (_OFFSET_COLUMN, _LENGTH_COLUMN, _BYTES_COLUMN, _FIELD_COLUMN, _TYPE_COLUMN)
_RIGHT_ALIGNED_COLUMNS = (_OFFSET_COLUMN, _LENGTH_COLUMN)
_OPTIONAL_COLUMNS = (_BYTES_COLUMN, _TYPE_COLUMN, _LENGTH_COLUMN)
"""The columns that a narrow table omits, in the order in which they are dropped."""

_SUFFICIENT_VALUE_WIDTH = 48
"""No column is dropped to give values more than this width. Longer values wrap."""
_MIN_VALUE_WIDTH = 16
"""Values are never wrapped to fewer characters."""

_PADDING_CHARACTERS = 2**26
"""The limit for the total size of a column's padded cells.

Without it, one long value among many rows would make the size of the output quadratic.
"""
_ALWAYS_PADDED_WIDTH = 128
"""The width up to which a column is padded in a table of any length."""
_MEASURED_AT_ONCE = 1024
"""The number of rows whose cells are measured together, which is several times as fast as cell by cell."""

_Cells = tuple[str, str, str, str, str, str, str]
"""The text of a row under each heading, and its note."""


class Segment(NamedTuple):
    """Part of a line; ``style`` determines its colour."""

    style: str
    text: str


Line = list[Segment]


def plain_text(explanation: Explanation, *, full: bool = False, show_secrets: bool = False) -> str:
    """Return the view without colours. With ``full``, long values are not truncated."""
    view = lines(explanation, full=full, show_secrets=show_secrets)
    return "\n".join(_join_segments(line).rstrip() for line in view)


def lines(
    explanation: Explanation, *, full: bool = False, show_secrets: bool = False, width: int | None = None
) -> Iterator[Line]:
    """Yield the lines of the view: title, table of rows, error, and remaining bytes.

    If the table would be wider than ``width``, it has fewer columns, and its values are wrapped.
    """
    size = _format_count(len(explanation.data), "byte")
    yield [Segment("title", f"{explanation.subject}: {size}")]
    if explanation.stream:
        yield from _render_table(explanation.stream, full=full, show_secrets=show_secrets, width=width)

    error = explanation.fault
    if error is not None:
        subject = error.path or "the message"
        yield []
        yield [Segment("fault", f"broken at offset {error.offset}: {subject}: {error.reason}")]

    yield from _render_rest(explanation, full=full, show_secrets=show_secrets, width=width)


def _join_segments(line: Line) -> str:
    return "".join(segment.text for segment in line)


def _render_table(rows: Sequence[Row], *, full: bool, show_secrets: bool, width: int | None) -> Iterator[Line]:
    """Yield the heading and the lines of the table.

    A first pass over the rows measures the columns, so that the rows need not be held in memory.
    """
    column_widths, widest_value = _measure_columns(_iter_cells(rows, full=full, show_secrets=show_secrets))
    columns = _select_columns(column_widths, widest_value, width)
    value_indent = _sum_widths(column_widths, columns)
    value_width = None if width is None else max(width - value_indent, _MIN_VALUE_WIDTH)

    formats = []
    for column in columns:
        align = str.rjust if column in _RIGHT_ALIGNED_COLUMNS else str.ljust
        formats.append((column, _STYLES[column], align))

    def pad(cells: Sequence[str]) -> Line:
        return [Segment(style, align(cells[column], column_widths[column]) + _GAP) for column, style, align in formats]

    yield [Segment("head", _join_segments(pad(_HEADINGS)) + _HEADINGS[_VALUE_COLUMN])]
    for cells in _iter_cells(rows, full=full, show_secrets=show_secrets):
        line_start = pad(cells)
        value_and_note = (("value", cells[_VALUE_COLUMN]), ("note", cells[_NOTE_COLUMN]))
        for line_end in _wrap_segments(value_and_note, value_width):
            yield line_start + line_end
            line_start = [Segment("", " " * value_indent)]


def _select_columns(column_widths: Sequence[int], widest_value: int, width: int | None) -> list[int]:
    """Return the padded columns that leave enough of ``width`` for the values."""
    columns = list(_PADDED_COLUMNS)
    if width is None:
        return columns

    value_width = min(widest_value, _SUFFICIENT_VALUE_WIDTH)
    for column in _OPTIONAL_COLUMNS:
        if _sum_widths(column_widths, columns) + value_width > width:
            columns.remove(column)
    return columns


def _sum_widths(column_widths: Sequence[int], columns: Sequence[int]) -> int:
    return sum(column_widths[column] + len(_GAP) for column in columns)


def _flatten_rows(rows: Sequence[Row], base_depth: int = 0) -> Iterator[tuple[Row, int]]:
    """Yield each row followed by its nested rows, each with its depth in the table."""
    for row in rows:
        depth = base_depth + row.depth
        yield row, depth
        if row.inside:
            yield from _flatten_rows(row.inside, depth + 1)


def _iter_cells(rows: Sequence[Row], *, full: bool, show_secrets: bool) -> Iterator[_Cells]:
    for row, depth in _flatten_rows(rows):
        if row.hidden and not show_secrets:
            raw = f"{row.raw[: row.head].hex(' ')}|{HIDDEN}"
            value = HIDDEN
        else:
            raw = _format_raw_bytes(row, full=full)
            value = _format_row_value(row, full=full)

        length = str(len(row.raw)) if row.raw else ""
        name = _INDENT * depth + row.name
        note = f"({row.note})" if row.note else ""
        yield str(row.offset), length, raw, name, row.type, value, note


def _measure_columns(table: Iterator[_Cells]) -> tuple[list[int], int]:
    """Return the width of each padded column, and the width of the widest value with its note."""
    widths = [len(_HEADINGS[column]) for column in _PADDED_COLUMNS]
    widest_value = 0
    row_count = 0
    gap_width = len(_GAP)

    cell_lengths = (tuple(map(len, cells)) for cells in table)
    while chunk := list(islice(cell_lengths, _MEASURED_AT_ONCE)):
        row_count += len(chunk)
        *padded_lengths, value_lengths, note_lengths = zip(*chunk, strict=True)
        widths = [max(width, *lengths) for width, lengths in zip(widths, padded_lengths, strict=True)]
        for value_length, note_length in zip(value_lengths, note_lengths, strict=True):
            length = value_length + note_length
            if value_length and note_length:
                length += gap_width
            if length > widest_value:
                widest_value = length

    max_width = max(_PADDING_CHARACTERS // row_count, _ALWAYS_PADDED_WIDTH)
    return [min(width, max_width) for width in widths], widest_value


def _wrap_segments(segments: Sequence[tuple[str, str]], width: int | None) -> Iterator[Line]:
    """Yield the pairs of style and text, separated by gaps and wrapped to ``width``, preferably at spaces."""
    line: Line = []
    line_length = 0
    for style, text in segments:
        if text and line:
            text = _GAP + text

        start = 0
        while width is not None and line_length + len(text) - start > width:
            limit = start + width - line_length
            # The search skips the first character, since a break there would consume no text.
            last_space = text.rfind(" ", start + 1, limit + 1)
            end = last_space if last_space > 0 else limit
            yield [*line, Segment(style, text[start:end])]

            line = []
            line_length = 0
            start = end
            while text[start : start + 1].isspace():
                start += 1

        if start < len(text):
            line.append(Segment(style, text[start:]))
            line_length += len(text) - start
    yield line


def _format_raw_bytes(row: Row, *, full: bool) -> str:
    """Format the row's bytes, with a bar between the length and the value."""
    shown = row.raw if full else row.raw[:RAW_SHOWN]
    head = shown[: row.head].hex(" ")
    content = shown[row.head :].hex(" ")
    separator = "|" if head and content else ""
    ellipsis = " …" if len(shown) < len(row.raw) else ""
    return f"{head}{separator}{content}{ellipsis}"


def _format_row_value(row: Row, *, full: bool) -> str:
    match row.kind, row.value:
        case Kind.FIELD, value:
            return value_text(value, full=full)
        case Kind.STRUCT, _:
            return ""
        case Kind.COUNT, int(count):
            return _format_count(int(count), "element")
        case Kind.TAG, int(size):
            return _format_count(int(size), "byte")
        case Kind.RECORD, int(offset):
            return f"offset {offset}"
        case Kind.MESSAGE, int(version):
            return f"version {version}"
        case Kind.COMPRESSED, bytes(compressed):
            return _format_count(len(compressed), "byte")
        case Kind.MARKER, is_present:
            return "present" if is_present else "null"
        case _, value:
            return value_text(value, full=full)


def value_text(value: Value, *, full: bool = False) -> str:
    """Format a value. Strings are in quotes, bytes in hexadecimal, and UUIDs as Kafka writes them."""
    match value:
        case None:
            return "null"
        case bool():
            return str(value).lower()
        case float():
            return float_text(value)
        case str():
            if full or len(value) <= TEXT_SHOWN:
                return f'"{visible(value)}"'
            return f'"{visible(value[:TEXT_SHOWN])}" … ({len(value)} characters)'
        case bytes():
            if full or len(value) <= RAW_SHOWN:
                return value.hex(" ") or "empty"
            return f"{value[:RAW_SHOWN].hex(' ')} … ({len(value)} bytes)"
        case uuid.UUID():
            return uuid_to_text(value)
        case int():
            return str(value)


def visible(text: str) -> str:
    """Escape quotes, backslashes and unprintable characters, so that the text is safe to show in quotes."""
    if text.isprintable() and '"' not in text and "\\" not in text:
        return text

    escaped = []
    for character in text:
        if character in '"\\':
            escaped.append(f"\\{character}")
        elif character.isprintable():
            escaped.append(character)
        else:
            escaped.append(character.encode("unicode_escape").decode())
    return "".join(escaped)


def _render_rest(explanation: Explanation, *, full: bool, show_secrets: bool, width: int | None) -> Iterator[Line]:
    """Yield a title and a hex dump of the bytes that no row covers, if there are any."""
    rest = explanation.rest
    if not rest:
        return

    if explanation.fault is None:
        yield []
        title = f"after the body, from offset {explanation.end}"
    elif explanation.fault.offset == explanation.end:
        title = "remaining"
    else:
        title = f"from offset {explanation.end} on"
    yield [Segment("title", f"{title}: {_format_count(len(rest), 'byte')}")]

    # ``open_rest`` ends where the remaining bytes may hold a secret.
    shown = rest if show_secrets else explanation.open_rest
    yield from _render_hex_dump(shown, explanation.end, full=full, width=width)
    hidden_size = len(rest) - len(shown)
    if hidden_size > 0:
        yield [Segment("note", f"        {HIDDEN}: {_format_count(hidden_size, 'byte')}")]


def _render_hex_dump(data: bytes, offset: int, *, full: bool, width: int | None) -> Iterator[Line]:
    shown = data if full else data[:REST_SHOWN]
    bytes_per_line = _DUMP_BYTES_PER_LINE
    if width is not None and width < _DUMP_LINE_WIDTH:
        bytes_per_line //= 2
    hex_width = bytes_per_line * len("00 ")

    for start in range(0, len(shown), bytes_per_line):
        chunk = shown[start : start + bytes_per_line]
        characters = _UNPRINTABLE_BYTE.sub(b".", chunk).decode("ascii")
        yield [
            Segment("place", f"{offset + start:6}  "),
            Segment("bytes", chunk.hex(" ").ljust(hex_width)),
            Segment("value", f" {characters}"),
        ]
    if len(shown) < len(data):
        yield [Segment("note", f"        … {len(data) - len(shown)} more")]


def _format_count(count: int, noun: str) -> str:
    if count == 1:
        return f"{count} {noun}"
    return f"{count} {noun}s"
