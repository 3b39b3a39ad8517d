"""Aligns the cells of an explanation's rows in columns.

The cells are read once, a block at a time, so the first line appears at once and memory stays bounded. Most tables are
a single block. In a longer one, a later block may widen a column.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from operator import itemgetter
from typing import NamedTuple

GAP = "  "
"""The space between two columns, and between a value and its note."""

# The columns after the offset, as indexes into Cells. The value and the note come last, and are not padded.
_LENGTH_COLUMN = 0
_BYTES_COLUMN = 1
_FIELD_COLUMN = 2
_TYPE_COLUMN = 3
_VALUE_COLUMN = 4
_NOTE_COLUMN = 5

_OFFSET_HEADING = "offset"
_HEADINGS = ("length", "bytes", "field", "type", "value", "")
_STYLES = ("place", "bytes", "name", "type")
_PADDED_COLUMNS = (_LENGTH_COLUMN, _BYTES_COLUMN, _FIELD_COLUMN, _TYPE_COLUMN)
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

_PIECE_CHARACTERS = 2**15
_BLOCK_ROWS = 2**13
_BLOCK_CHARACTERS = 2**24
"""The limit for a block's column of bytes. Decompressed values that are shown in full have no other bound."""

Cells = tuple[str, str, str, str, str, str]
"""The text of a row under each heading, and its note. After a value, the note begins with a gap."""

Entry = tuple[int, Cells]
"""The offset and the cells of a row."""


class Segment(NamedTuple):
    """Part of a line; ``style`` determines its colour."""

    style: str
    text: str


Line = list[Segment]


class _Block(NamedTuple):
    """Consecutive entries, and the widths of their columns."""

    entries: list[Entry]
    distinct_cells: set[Cells]
    offset_width: int
    widths: list[int]

    def build_template(self, column: int) -> str:
        """Return the template for the operator ``%`` that pads a cell of this column."""
        alignment = "" if column == _LENGTH_COLUMN else "-"
        return f"%{alignment}{self.widths[column]}s{GAP}"

    def sum_widths(self, columns: Sequence[int]) -> int:
        """Return the width of the offset and these columns, with their gaps."""
        return self.offset_width + len(GAP) + sum(self.widths[column] + len(GAP) for column in columns)


def render_plain_table(entries: Iterator[Entry], size: int, escape: Callable[[str], str]) -> Iterator[str]:
    """Yield the table for data of ``size`` bytes in pieces of whole lines, without styles or wrapping."""
    for index, block in enumerate(_measure_blocks(entries, size)):
        offset_width = block.offset_width
        template = GAP + "".join(map(block.build_template, _PADDED_COLUMNS)) + "%s%s"
        if index == 0:
            yield _OFFSET_HEADING.rjust(offset_width) + template % _HEADINGS + "\n"

        texts = {cells: escape(template % cells).rstrip() for cells in block.distinct_cells}
        line_count = _PIECE_CHARACTERS // block.sum_widths(_PADDED_COLUMNS) + 1
        for start in range(0, len(block.entries), line_count):
            piece = block.entries[start : start + line_count]
            yield "".join([f"{repr(offset).rjust(offset_width)}{texts[cells]}\n" for offset, cells in piece])


def render_table(entries: Iterator[Entry], size: int, width: int | None) -> Iterator[Line]:
    """Yield the table for data of ``size`` bytes as lines of styled segments, which fit into ``width``."""
    columns: list[int] = []
    for index, block in enumerate(_measure_blocks(entries, size)):
        offset_template = f"%{block.offset_width}s{GAP}"
        if index == 0:
            columns = _select_columns(block, width)
            headings = "".join(block.build_template(column) % _HEADINGS[column] for column in columns)
            yield [Segment("head", offset_template % _OFFSET_HEADING + headings + _HEADINGS[_VALUE_COLUMN])]

        templates = [(column, block.build_template(column)) for column in columns]
        value_indent = block.sum_widths(columns)
        value_width = None if width is None else max(width - value_indent, _MIN_VALUE_WIDTH)
        continuation = [Segment("", " " * value_indent)]
        for offset, cells in block.entries:
            line_start = [Segment("place", offset_template % offset)]
            line_start += [Segment(_STYLES[column], template % cells[column]) for column, template in templates]
            value_and_note = (("value", cells[_VALUE_COLUMN]), ("note", cells[_NOTE_COLUMN]))
            for line_end in _wrap_segments(value_and_note, value_width):
                yield line_start + line_end
                line_start = continuation


def _measure_blocks(entries: Iterator[Entry], size: int) -> Iterator[_Block]:
    taken, is_long_table = _take_block(entries)
    widths = [len(_HEADINGS[column]) for column in _PADDED_COLUMNS]
    # The offsets of a long table are certain to grow, so they get their final width at once.
    max_offset = size - 1 if is_long_table else 0
    padding_characters = 0 if is_long_table else _PADDING_CHARACTERS

    while taken:
        offsets, all_cells = zip(*taken, strict=True)
        max_offset = max(max_offset, *offsets)
        offset_width = max(len(_OFFSET_HEADING), len(str(max_offset)))

        distinct_cells = set(all_cells)
        max_width = max(padding_characters // len(taken), _ALWAYS_PADDED_WIDTH)
        for column in _PADDED_COLUMNS:
            widest_cell = max(map(len, map(itemgetter(column), distinct_cells)))
            widths[column] = max(widths[column], min(widest_cell, max_width))

        yield _Block(taken, distinct_cells, offset_width, widths)
        taken, _ = _take_block(entries)


def _take_block(entries: Iterator[Entry]) -> tuple[list[Entry], bool]:
    """Return the entries of the next block, and whether it is full."""
    taken = []
    characters = 0
    for entry in islice(entries, _BLOCK_ROWS):
        taken.append(entry)
        _, cells = entry
        characters += len(cells[_BYTES_COLUMN])
        if characters > _BLOCK_CHARACTERS:
            return taken, True
    return taken, len(taken) == _BLOCK_ROWS


def _select_columns(block: _Block, width: int | None) -> list[int]:
    """Return the padded columns that leave enough of ``width`` for the values."""
    columns = list(_PADDED_COLUMNS)
    if width is None:
        return columns

    widest_value = max(len(cells[_VALUE_COLUMN]) + len(cells[_NOTE_COLUMN]) for cells in block.distinct_cells)
    value_width = min(widest_value, _SUFFICIENT_VALUE_WIDTH)
    for column in _OPTIONAL_COLUMNS:
        if block.sum_widths(columns) + value_width > width:
            columns.remove(column)
    return columns


def _wrap_segments(segments: Sequence[tuple[str, str]], width: int | None) -> Iterator[Line]:
    """Yield the pairs of style and text, wrapped to ``width``, preferably at spaces."""
    line: Line = []
    line_length = 0
    for style, text in segments:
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
