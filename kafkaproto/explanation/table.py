"""Aligns the cells of an explanation's rows in columns.

The cells are read once, a block at a time, so the first line appears at once and memory stays bounded. Most tables are
a single block. In a longer one, a later block may widen a column.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice, repeat
from operator import add, itemgetter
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
"""The approximate size of a piece of plain text. A write for each line is slow, and a padded block can be huge."""

Cells = tuple[str, str, str, str, str, str]
"""The text of a row under each heading, and its note. After a value, the note begins with a gap."""


class Segment(NamedTuple):
    """Part of a line; ``style`` determines its colour."""

    style: str
    text: str


Line = list[Segment]


@dataclass(slots=True)
class Block:
    """Consecutive rows of a table. Most rows of a large message differ only in their offsets, and share their cells."""

    offsets: list[int] = field(default_factory=list)
    cell_indexes: list[int] = field(default_factory=list)
    """The index into ``cells`` of each row."""
    cells: list[Cells] = field(default_factory=list)
    characters: int = 0
    """The size of the bytes in ``cells``, which also limits that of the values."""
    is_last: bool = False

    def add_cells(self, cells: Cells) -> int:
        """Add cells, and return their index."""
        self.cells.append(cells)
        self.characters += len(cells[_BYTES_COLUMN])
        return len(self.cells) - 1


class _Widths:
    """The widths of the offset and of the padded columns, in a table for data of ``size`` bytes."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._is_single_block = True
        self._columns = [len(_HEADINGS[column]) for column in _PADDED_COLUMNS]
        self.offset = len(_OFFSET_HEADING)

    def fit(self, block: Block) -> None:
        """Widen the columns for the next block."""
        self._is_single_block &= block.is_last
        max_offset = max(block.offsets)
        max_width = _ALWAYS_PADDED_WIDTH
        if self._is_single_block:
            max_width = max(max_width, _PADDING_CHARACTERS // len(block.offsets))
        else:
            # The offsets are certain to grow, so they get their final width at once.
            max_offset = max(max_offset, self._size - 1)

        self.offset = max(self.offset, len(str(max_offset)))
        for column in _PADDED_COLUMNS:
            widest_cell = max(map(len, map(itemgetter(column), block.cells)))
            self._columns[column] = max(self._columns[column], min(widest_cell, max_width))

    def build_template(self, column: int) -> str:
        """Return the template for the operator ``%`` that pads a cell of this column."""
        alignment = "" if column == _LENGTH_COLUMN else "-"
        return f"%{alignment}{self._columns[column]}s{GAP}"

    def add_up(self, columns: Sequence[int]) -> int:
        """Return the width of the offset and these columns, with their gaps."""
        return self.offset + len(GAP) + sum(self._columns[column] + len(GAP) for column in columns)


def render_plain_table(blocks: Iterator[Block], size: int, escape: Callable[[str], str]) -> Iterator[str]:
    """Yield the table for data of ``size`` bytes in pieces of whole lines, without styles or wrapping."""
    widths = _Widths(size)
    for number, block in enumerate(blocks):
        widths.fit(block)
        template = GAP + "".join(map(widths.build_template, _PADDED_COLUMNS)) + "%s%s"
        if number == 0:
            yield _OFFSET_HEADING.rjust(widths.offset) + template % _HEADINGS + "\n"

        texts = [escape(template % cells).rstrip() + "\n" for cells in block.cells]
        # With ``map``, no Python code runs for each row.
        offsets = map(str.rjust, map(repr, block.offsets), repeat(widths.offset))
        lines = map(add, offsets, map(texts.__getitem__, block.cell_indexes))
        line_count = _PIECE_CHARACTERS // widths.add_up(_PADDED_COLUMNS) + 1
        while piece := "".join(islice(lines, line_count)):
            yield piece


def render_table(blocks: Iterator[Block], size: int, width: int | None) -> Iterator[Line]:
    """Yield the table for data of ``size`` bytes as lines of styled segments, which fit into ``width``."""
    widths = _Widths(size)
    columns: list[int] = []
    for number, block in enumerate(blocks):
        widths.fit(block)
        offset_template = f"%{widths.offset}s{GAP}"
        if number == 0:
            columns = _select_columns(block, widths, width)
            headings = "".join(widths.build_template(column) % _HEADINGS[column] for column in columns)
            yield [Segment("head", offset_template % _OFFSET_HEADING + headings + _HEADINGS[_VALUE_COLUMN])]

        templates = [(column, widths.build_template(column)) for column in columns]
        padded = [
            [Segment(_STYLES[column], form % cells[column]) for column, form in templates] for cells in block.cells
        ]
        value_indent = widths.add_up(columns)
        value_width = None if width is None else max(width - value_indent, _MIN_VALUE_WIDTH)
        indentation = [Segment("", " " * value_indent)]
        for offset, index in zip(block.offsets, block.cell_indexes, strict=True):
            cells = block.cells[index]
            line_start = [Segment("place", offset_template % offset), *padded[index]]
            value_and_note = (("value", cells[_VALUE_COLUMN]), ("note", cells[_NOTE_COLUMN]))
            for line_end in _wrap_segments(value_and_note, value_width):
                yield line_start + line_end
                line_start = indentation


def _select_columns(block: Block, widths: _Widths, width: int | None) -> list[int]:
    """Return the padded columns that leave enough of ``width`` for the values."""
    columns = list(_PADDED_COLUMNS)
    if width is None:
        return columns

    widest_value = max(len(cells[_VALUE_COLUMN]) + len(cells[_NOTE_COLUMN]) for cells in block.cells)
    value_width = min(widest_value, _SUFFICIENT_VALUE_WIDTH)
    for column in _OPTIONAL_COLUMNS:
        if widths.add_up(columns) + value_width > width:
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
