"""Renders an explanation as lines of text. Each line has segments, which a terminal may show in colours.

Unprintable characters are escaped, so that the text can't control the terminal.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import re
import uuid
from collections.abc import Callable, Iterator, Sequence

from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.explanation.rows import Explanation, Kind, Row, Value, float_text
from kafkaproto.explanation.table import GAP, Block, Cells, Line, Segment, render_plain_table, render_table
from kafkaproto.schema.secrets import HIDDEN

RAW_SHOWN = 8
"""The number of bytes shown per row, unless the view is ``full``."""

TEXT_SHOWN = 40
"""The number of characters shown per string, unless the view is ``full``."""

REST_SHOWN = 64
"""The number of bytes shown after the last row, unless the view is ``full``."""

_INDENT = "  "

_BLOCK_ROWS = 2**15
_BLOCK_CHARACTERS = 2**24
"""Decompressed values that are shown in full have no other bound."""

_DUMP_BYTES_PER_LINE = 16
_DUMP_LINE_WIDTH = 80
"""In a narrower view, the hex dump has half as many bytes per line."""
_UNPRINTABLE_BYTE = re.compile(rb"[^ -~]")


def plain_text(explanation: Explanation, *, full: bool = False, show_secrets: bool = False) -> str:
    """Return the view without colours. With ``full``, long values are not truncated."""
    return "".join(iter_plain_text(explanation, full=full, show_secrets=show_secrets)).removesuffix("\n")


def iter_plain_text(
    explanation: Explanation, *, full: bool, show_secrets: bool, escape: Callable[[str], str] = str
) -> Iterator[str]:
    """Yield `plain_text` in pieces of whole lines. This is several times as fast as joining the segments of `lines`.

    ``escape`` converts the text of each line.
    """
    yield escape(_format_title(explanation)) + "\n"
    blocks = _BlockBuilder(full=full, show_secrets=show_secrets).iter_blocks(explanation.stream)
    yield from render_plain_table(blocks, len(explanation.data), escape)
    for line in _render_ending(explanation, full=full, show_secrets=show_secrets, width=None):
        yield escape("".join(segment.text for segment in line)).rstrip() + "\n"


def lines(
    explanation: Explanation, *, full: bool = False, show_secrets: bool = False, width: int | None = None
) -> Iterator[Line]:
    """Yield the lines of the view: title, table of rows, error, and remaining bytes.

    If the table would be wider than ``width``, it has fewer columns, and its values are wrapped.
    """
    yield [Segment("title", _format_title(explanation))]
    blocks = _BlockBuilder(full=full, show_secrets=show_secrets).iter_blocks(explanation.stream)
    yield from render_table(blocks, len(explanation.data), width)
    yield from _render_ending(explanation, full=full, show_secrets=show_secrets, width=width)


def _format_title(explanation: Explanation) -> str:
    return f"{explanation.subject}: {_format_count(len(explanation.data), 'byte')}"


def _render_ending(explanation: Explanation, *, full: bool, show_secrets: bool, width: int | None) -> Iterator[Line]:
    if explanation.fault is not None:
        yield []
        yield [Segment("note" if explanation.not_checked else "fault", describe_fault(explanation))]

    yield from _render_rest(explanation, full=full, show_secrets=show_secrets, width=width)


def describe_fault(explanation: Explanation) -> str:
    """Return where and why the bytes are invalid, or why they were not checked. Valid bytes give an empty string."""
    error = explanation.fault
    if error is None:
        return ""
    if explanation.not_checked:
        return f"not checked: {explanation.not_checked}"
    return f"broken at offset {error.offset}: {error.path or 'the message'}: {error.reason}"


class _BlockBuilder:
    """Formats rows as the blocks of a table."""

    def __init__(self, *, full: bool, show_secrets: bool) -> None:
        self._full = full
        self._show_secrets = show_secrets
        self._block = Block()
        self._cell_indexes: dict[object, int] = {}

    def iter_blocks(self, rows: Sequence[Row]) -> Iterator[Block]:
        yield from self._add_rows(rows, base_depth=0)
        if self._block.offsets:
            self._block.is_last = True
            yield self._block

    def _add_rows(self, rows: Sequence[Row], base_depth: int) -> Iterator[Block]:
        """Add each row, followed by its nested rows, and yield the blocks that become full."""
        cell_indexes = self._cell_indexes
        for row in rows:
            block = self._block
            if len(block.offsets) == _BLOCK_ROWS or block.characters > _BLOCK_CHARACTERS:
                yield block
                block = self._block = Block()
                cell_indexes.clear()

            depth = base_depth + row.depth
            # The type implies the kind, which is slow to hash.
            key = (row.raw, row.head, row.name, depth, row.type, row.value, row.note, row.hidden)
            index = cell_indexes.get(key)
            if index is None:
                index = block.add_cells(format_cells(row, depth, full=self._full, show_secrets=self._show_secrets))
                # A key keeps the row's bytes in memory.
                if len(row.raw) <= RAW_SHOWN:
                    cell_indexes[key] = index
            block.offsets.append(row.offset)
            block.cell_indexes.append(index)

            if row.inside:
                yield from self._add_rows(row.inside, depth + 1)


def format_cells(row: Row, depth: int, *, full: bool, show_secrets: bool) -> Cells:
    """Return the text of a row in each column after its offset."""
    if row.hidden and not show_secrets:
        raw = f"{row.raw[: row.head].hex(' ')}|{HIDDEN}"
        value = HIDDEN
    else:
        raw = _format_raw_bytes(row, full=full)
        value = _format_row_value(row, full=full)

    length = str(len(row.raw)) if row.raw else ""
    gap = GAP if value else ""
    note = f"{gap}({row.note})" if row.note else ""
    return length, raw, _INDENT * depth + row.name, row.type, value, note


def _format_raw_bytes(row: Row, *, full: bool) -> str:
    """Format the row's bytes, with a bar between the length and the value."""
    if not row.head and len(row.raw) <= RAW_SHOWN:
        return row.raw.hex(" ")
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
        case int():
            return str(value)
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
