"""Aligns the cells of an explanation's rows in columns.

The cells are read once, a block at a time, so the first line appears at once and memory stays bounded. Most tables are
a single block. In a longer one, a later block may widen a column.

`_lay_out` alone decides the columns, their widths and the headings. `render_table` fills that layout with styled
segments. `render_plain_table` fills it with the same text, and exists only for speed: it builds no object for a row.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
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


class _Layout(NamedTuple):
    """The columns of one block."""

    offset_width: int
    widths: Mapping[int, int]
    """The width of each padded column that is shown, from left to right."""

    @property
    def value_indent(self) -> int:
        """The width of all that precedes a value."""
        return sum(width + len(GAP) for width in (self.offset_width, *self.widths.values()))

    def build_templates(self) -> dict[int, str]:
        """Return for each padded column the template for the operator ``%`` that pads a cell, and adds the gap."""
        templates = {}
        for column, width in self.widths.items():
            alignment = "" if column == _LENGTH_COLUMN else "-"
            templates[column] = f"%{alignment}{width}s{GAP}"
        return templates

    def format_headings(self) -> str:
        """Return the first line of the table."""
        padded = "".join(template % _HEADINGS[column] for column, template in self.build_templates().items())
        return _OFFSET_HEADING.rjust(self.offset_width) + GAP + padded + _HEADINGS[_VALUE_COLUMN]


def _lay_out(blocks: Iterator[Block], size: int, width: int | None) -> Iterator[tuple[Block, _Layout]]:
    """Yield each block with its layout. The first block decides which columns are shown, and no column ever narrows."""
    layout = _Layout(len(_OFFSET_HEADING), {column: len(_HEADINGS[column]) for column in _PADDED_COLUMNS})
    for number, block in enumerate(blocks):
        is_first = number == 0
        max_offset = max(block.offsets)
        max_width = _ALWAYS_PADDED_WIDTH
        if is_first and block.is_last:
            max_width = max(max_width, _PADDING_CHARACTERS // len(block.offsets))
        else:
            # The offsets are certain to grow, so they get their final width at once.
            max_offset = max(max_offset, size - 1)

        widths = {}
        for column, earlier_width in layout.widths.items():
            widest_cell = max(map(len, map(itemgetter(column), block.cells)))
            widths[column] = max(earlier_width, min(widest_cell, max_width))
        layout = _Layout(max(layout.offset_width, len(str(max_offset))), widths)
        if is_first and width is not None:
            layout = _drop_columns(layout, block, width)
        yield block, layout


def _drop_columns(layout: _Layout, block: Block, width: int) -> _Layout:
    """Return the layout without the optional columns that leave too little of ``width`` for the values."""
    widest_value = max(len(cells[_VALUE_COLUMN]) + len(cells[_NOTE_COLUMN]) for cells in block.cells)
    value_width = min(widest_value, _SUFFICIENT_VALUE_WIDTH)
    for column in _OPTIONAL_COLUMNS:
        if layout.value_indent + value_width > width:
            widths = dict(layout.widths)
            del widths[column]
            layout = layout._replace(widths=widths)
    return layout


def render_table(blocks: Iterator[Block], size: int, width: int | None) -> Iterator[Line]:
    """Yield the table for data of ``size`` bytes as lines of styled segments, which fit into ``width``."""
    for number, (block, layout) in enumerate(_lay_out(blocks, size, width)):
        if number == 0:
            yield [Segment("head", layout.format_headings())]

        offset_template = f"%{layout.offset_width}s{GAP}"
        templates = layout.build_templates().items()
        padded_cells = [
            [Segment(_STYLES[column], template % cells[column]) for column, template in templates]
            for cells in block.cells
        ]
        value_width = None if width is None else max(width - layout.value_indent, _MIN_VALUE_WIDTH)
        indentation = [Segment("", " " * layout.value_indent)]
        for offset, index in zip(block.offsets, block.cell_indexes, strict=True):
            cells = block.cells[index]
            line_start = [Segment("place", offset_template % offset), *padded_cells[index]]
            value_and_note = (("value", cells[_VALUE_COLUMN]), ("note", cells[_NOTE_COLUMN]))
            for line_end in _wrap_segments(value_and_note, value_width):
                yield line_start + line_end
                line_start = indentation


def render_plain_table(blocks: Iterator[Block], size: int, escape: Callable[[str], str]) -> Iterator[str]:
    """Yield the text of `render_table` without a width, in pieces of whole lines. ``escape`` converts a row's text."""
    for number, (block, layout) in enumerate(_lay_out(blocks, size, width=None)):
        if number == 0:
            yield layout.format_headings() + "\n"

        # One template takes all cells of a row: the padded ones, the value and the note.
        template = GAP + "".join(layout.build_templates().values()) + "%s%s"
        texts = [escape(template % cells).rstrip() + "\n" for cells in block.cells]
        # A line is an offset and the text of its cells. With ``map``, no Python code runs for each row.
        offsets = map(str.rjust, map(repr, block.offsets), repeat(layout.offset_width))
        lines = map(add, offsets, map(texts.__getitem__, block.cell_indexes))
        lines_per_piece = _PIECE_CHARACTERS // layout.value_indent + 1
        while piece := "".join(islice(lines, lines_per_piece)):
            yield piece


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
