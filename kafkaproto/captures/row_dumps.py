"""Parses dumps whose rows begin with offsets: ``xxd``, ``hexdump``, ``od``, ``tcpdump``, Wireshark and Netty.

These tools can also print numbers in other bases, and words in the byte order of the machine. Most of those pass for
hex, so the layout decides. The 16-bit words that ``hexdump`` prints by default are read, and all others are rejected.

Only the layout shows that words are swapped. So a row of ``od -An -x`` without its indent passes for hex, as does a
single word without its line break, and ``xxd -e -g 2`` passes for ``xxd`` unless its text column differs.

A dump starts at offset 0. A single row such as ``00000000 001b`` is rejected, since its offset may be a field, unless a
colon or a text column shows that it is a dump.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import NamedTuple

from kafkaproto.captures.dump_errors import DUMP_ADVICE, DumpError, quote_entry

_MAX_FOLDED_BYTES = 1024 * 1024
"""The maximum number of bytes in the repeated rows that a dump folds into a ``*``."""


class _Row(NamedTuple):
    """One row of a dump."""

    indent: int
    offset: str
    """The offset as it is written. It is empty for a ``*``, which replaces repeated rows."""
    separator: str
    """The colon and the spaces after the offset."""
    content: str
    """The text after the separator."""

    @property
    def has_separator(self) -> bool:
        """Whether a colon, a tab or several spaces follow the offset, which is not the case in plain hex."""
        return self.separator not in ("", " ")

    @property
    def has_od_offset(self) -> bool:
        """Whether the offset has the form that ``od`` and ``hexdump`` print."""
        return len(self.offset) in (_OD_OFFSET_DIGITS, _OD_HEX_OFFSET_DIGITS) and ":" not in self.separator


_ROW = re.compile(
    r"""
    ^[ \t]*+(?P<fold>\*)[ \t]*+$
    # Netty: |00000010| 00 12 00 03 |....|
    | ^[ \t]*+\|(?P<netty_offset>[0-9a-f]{8})\|[ ](?P<netty_content>[^|\n]++)\|
    # An offset, and optionally bytes and text: 0x0010:  0012 0003  ....
    | ^(?P<indent>[ \t]*+)(?:0x)?(?P<offset>[0-9a-fA-F]{4,16}+)(?P<separator>:[ \t]*+|[ \t]++|$)(?P<content>.*+)
    """,
    re.VERBOSE | re.MULTILINE,
)
_HEX_GROUP = re.compile(r"(?P<digits>(?>[0-9a-fA-F]{2})++)(?P<gap>[ \t]++|$)")
_BINARY_GROUPS = re.compile(r"[01]{8}(?> [01]{8})*+(?:  |$)")
_NON_ALPHANUMERIC = re.compile(r"[^0-9A-Za-z]")
_TEXT_COLUMN = bytes(byte if ord(" ") <= byte <= ord("~") else ord(".") for byte in range(256))
"""The character that the text column shows for each byte."""

_OD_OFFSET_DIGITS = 7
"""The number of digits in the offsets of ``od`` and ``hexdump``."""
_OD_HEX_OFFSET_DIGITS = 6
"""The number of digits in the offsets of ``od -A x``."""
_HALF_ROW_BYTES = 8
"""The number of bytes after which ``hexdump -C`` and Wireshark print an extra space."""
_WORD_BYTES = 2
_XXD_WORD_BYTES = (2, 4, 8, 16)
_OFFSET_BASES = (16, 8, 10)
_INVALID_OFFSET = -1
"""The value of an offset whose digits are invalid in the given base. It equals no row size or position."""

_OD_DECIMAL = r" +(?:0|-?[1-9][0-9]*)"
_OD_COLUMNS = [
    *((1 + digits, re.compile(rf" [0-9a-f]{{{digits}}}")) for digits in (4, 8, 16)),
    *((1 + digits, re.compile(rf" [0-7]{{{digits}}}")) for digits in (6, 11, 22)),
    *((width, re.compile(_OD_DECIMAL)) for width in (4, 5, 6, 7, 11, 12, 21)),
    # hexdump -d
    (8, re.compile(r"   [0-9]{5}")),
    # An octal byte, or a character with its escape or name.
    (4, re.compile(r" (?:[0-7]{3}|  .| \\.|[ a-z][a-z][a-z1-4])")),
]
"""The width and the content of a column in each format of ``od`` and ``hexdump``, except for single bytes in hex."""
_OD_FIRST_ROW = re.compile(r"(?P<offset>0{6,7}) (?P<word>[0-9a-f]{4}(?: |$))?")
_OTHER_COLUMNS = f"the columns of this dump show swapped words, or another base than hex; {DUMP_ADVICE}"
_SINGLE_GROUP = re.compile(r" (?>[0-9a-f]{2})++")
_LINE = re.compile(r"[^\n]++")
_MAX_LAYOUT_CHARACTERS = 4096
"""The length of text that suffices to show its layout."""


def read_row_dump(text: str) -> list[bytes] | None:
    """Return the bytes of each packet or side of a connection, or ``None`` if the text is not a dump in rows.

    Raises ``DumpError`` for a dump that is incomplete or damaged, or whose rows do not show bytes in hex.
    """
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    _reject_od_columns(text[:_MAX_LAYOUT_CHARACTERS], is_whole=len(text) <= _MAX_LAYOUT_CHARACTERS)

    # Other lines, such as the summary of a packet, may begin with a number too.
    rows_with_bytes = (row for row in map(_parse_row, _ROW.finditer(text)) if _has_bytes_or_ends(row))
    first_rows = list(islice(rows_with_bytes, 2))
    if not first_rows or not first_rows[0].offset or not first_rows[0].content:
        return None

    first_row = first_rows[0]
    base = _detect_offset_base(first_rows)
    if int(first_row.offset, 16) != 0:
        if base is not None or first_row.separator.startswith((": ", ":\t")):
            raise DumpError(f"the first row has the offset {first_row.offset}; paste the dump from offset 0")
        return None
    if base is None and not first_row.has_separator:
        # Plain hex has no group of seven digits. Such offsets are octal in od, and hex in hexdump.
        if len(first_row.offset) == _OD_OFFSET_DIGITS and len(first_rows) > 1:
            raise DumpError(f"the offsets do not fit the rows, or do not show their base; {DUMP_ADVICE}")
        continues = len(first_rows) > 1 and len(first_rows[1].offset) in (0, len(first_row.offset))
        if len(first_row.offset) != _OD_OFFSET_DIGITS and not (first_row.has_od_offset and continues):
            return None

    rows = [
        row for row in map(_parse_row, _ROW.finditer(text)) if _has_bytes_or_ends(row) or _has_same_form(row, first_row)
    ]
    _reject_other_layouts(first_row, rows)
    blocks = _read_rows(rows, base or 16, is_swapped=_has_swapped_words(first_row))
    if all(map(_may_be_plain_hex, rows)):
        raise DumpError(
            f"{quote_entry(first_row.offset)} may be an offset or bytes; remove an offset, or pass --hex for plain hex"
        )
    return blocks


def _may_be_plain_hex(row: _Row) -> bool:
    """Return whether a row may be fields in hex, of which the first is zero, since nothing shows that it is a dump."""
    if not row.offset or int(row.offset, 16) or len(row.offset) % 2 or ":" in row.separator:
        return False
    data, group_bytes, rest, _ = _split_row(row.content)
    if rest and _is_text_column(rest, data):
        return False
    # Wireshark can copy a dump without its text column.
    is_of_wireshark = row.offset + row.separator == "0000   "
    has_halves = len(data) > _HALF_ROW_BYTES and row.content.startswith("  ", len("00 ") * _HALF_ROW_BYTES - 1)
    return not (group_bytes == 1 and (is_of_wireshark or has_halves))


def _reject_od_columns(text: str, *, is_whole: bool) -> None:
    """Reject the columns of ``od`` unless they are bytes in hex. They may lack offsets, as with ``od -An``."""
    lines = [line for line in _LINE.findall(text) if line != "*"]
    if not is_whole:
        del lines[-1:]
    # A single group after a space is plain hex, unless it has the line break with which od ends.
    if not lines or _SINGLE_GROUP.fullmatch(text):
        return

    # A line with an offset is followed by one with the length.
    with_offset = _OD_FIRST_ROW.match(lines[0]) if len(lines) > 1 else None
    if with_offset:
        # The words of plain hexdump are read.
        if with_offset["word"]:
            return
        lines = [lines[0][with_offset.end("offset") :].rstrip()]
    elif len(lines) > 1 and not lines[0].startswith(" "):
        # A paste often loses the indent of its first line.
        lines[0] = f" {lines[0]}"

    for width, column in _OD_COLUMNS:
        cells = (line[start : start + width] for line in lines for start in range(0, len(line), width))
        if all(len(cell) == width and column.fullmatch(cell) for cell in cells):
            raise DumpError(_OTHER_COLUMNS if with_offset else f"{_OTHER_COLUMNS}; for plain hex, remove the indent")


def _parse_row(match: re.Match[str]) -> _Row:
    if match["fold"]:
        return _Row(indent=0, offset="", separator="", content="")
    if match["netty_offset"]:
        return _Row(indent=0, offset=match["netty_offset"], separator=": ", content=match["netty_content"].rstrip())
    content = match["content"].rstrip()
    return _Row(len(match["indent"].expandtabs()), match["offset"], match["separator"] if content else "", content)


def _has_bytes_or_ends(row: _Row) -> bool:
    return not row.content or _HEX_GROUP.match(row.content) is not None


def _has_same_form(row: _Row, other: _Row) -> bool:
    return len(row.offset) == len(other.offset) and row.separator[:1] == other.separator[:1]


def _has_swapped_words(row: _Row) -> bool:
    # Without an option, hexdump shows words in the byte order of the machine, which is mostly little endian.
    return row.has_od_offset and _split_row(row.content).group_bytes == _WORD_BYTES


def _detect_offset_base(rows: Sequence[_Row]) -> int | None:
    """Return the base in which the offsets of two rows differ by the size of the first, if there is one."""
    first_row, second_row = rows[0], rows[-1]
    # After a fold, an offset is a multiple of the row's size, and may fit another base by chance.
    if second_row is first_row or len(second_row.offset) != len(first_row.offset):
        return None
    # In plain hex, groups of the same length may count up by chance.
    if int(first_row.offset, 16) and not first_row.has_od_offset and not first_row.has_separator:
        return None

    size = len(_split_row(first_row.content).data)
    # The last word may be padded.
    sizes = (size, size - 1) if _has_swapped_words(first_row) and not second_row.content else (size,)
    for base in _OFFSET_BASES:
        if _parse_offset(second_row.offset, base) - _parse_offset(first_row.offset, base) in sizes:
            return base
    return None


def _parse_offset(text: str, base: int) -> int:
    try:
        return int(text, base)
    except ValueError:
        return _INVALID_OFFSET


class _Columns(NamedTuple):
    """The content of a row."""

    data: bytes
    group_bytes: int
    """The size of the first group of digits."""
    rest: str
    """The text after the bytes."""
    is_rest_apart: bool
    """Whether more than one space precedes that text."""


def _split_row(content: str) -> _Columns:
    """Split a row after its bytes. They end at a double space, unless that space separates the halves of the row."""
    data = bytearray()
    group_bytes = position = 0
    while group := _HEX_GROUP.match(content, position):
        data += bytes.fromhex(group["digits"])
        group_bytes = group_bytes or len(data)
        position = group.end()
        is_between_halves = len(data) == _HALF_ROW_BYTES and group_bytes == 1 and group["gap"] == "  "
        # The text column may look like hex.
        may_be_before_text = is_between_halves or len(content) - position == len(data)
        is_before_text = may_be_before_text and content[position:] == _format_text(data)
        if is_before_text or (group["gap"] != " " and not is_between_halves):
            return _Columns(bytes(data), group_bytes, content[position:], is_rest_apart=True)
    return _Columns(bytes(data), group_bytes, content[position:], is_rest_apart=False)


def _format_text(data: bytes | bytearray) -> str:
    return data.translate(_TEXT_COLUMN).decode("ascii").strip()


def _is_text_column(text: str, data: bytes) -> bool:
    # The tools differ in the punctuation and the spaces of their text columns.
    return bool(data) and _NON_ALPHANUMERIC.sub("", text) == _NON_ALPHANUMERIC.sub("", _format_text(data))


def _read_row_bytes(row: _Row) -> bytes:
    """Return the bytes of a row. Raises ``DumpError`` if what follows them may be more bytes."""
    data, _, rest, is_rest_apart = _split_row(row.content)
    is_remark = is_rest_apart and not _HEX_GROUP.match(rest)
    if rest and not is_remark and not _is_text_column(rest, data):
        entry = quote_entry(rest.split()[0])
        raise DumpError(f"cannot read {entry} in the row at offset {row.offset}; {DUMP_ADVICE}")
    return data


def _reject_other_layouts(first_row: _Row, rows: Sequence[_Row]) -> None:
    """Raise ``DumpError`` unless the groups of digits are bytes in their order, or the words of ``hexdump``."""
    first_columns = _split_row(first_row.content)
    group_bytes = first_columns.group_bytes
    # In binary, a group stands for one character of the text column.
    if _BINARY_GROUPS.match(first_row.content) and 0 < len(first_columns.rest) <= len(first_columns.data) // 4:
        raise DumpError(f"these are binary digits; {DUMP_ADVICE}")
    if first_row.has_od_offset:
        is_default_of_hexdump = len(first_row.offset) == _OD_OFFSET_DIGITS and group_bytes == _WORD_BYTES
        is_padded = len(first_row.separator) > len("  ")
        if is_padded or (group_bytes > 1 and not is_default_of_hexdump):
            raise DumpError(_OTHER_COLUMNS)
    elif group_bytes > 1:
        _check_byte_order(rows, group_bytes)


def _check_byte_order(rows: Sequence[_Row], group_bytes: int) -> None:
    """Reject the words of ``xxd -e``, which only their alignment and the text column tell from groups of bytes."""
    swapped_error = DumpError(f"the layout of this dump shows that the bytes of each word are swapped; {DUMP_ADVICE}")
    # An incomplete word is aligned to the right, and an incomplete group to the left.
    if rows[-1].separator.startswith(":   "):
        raise swapped_error
    if group_bytes not in _XXD_WORD_BYTES or len(_split_row(rows[-1].content).data) % group_bytes:
        return

    is_ambiguous = False
    for row in rows:
        data, _, text, _ = _split_row(row.content)
        swapped = _swap_words(data, group_bytes)
        if swapped == data:
            continue
        fits = text == _format_text(data)
        fits_swapped = text == _format_text(swapped)
        if fits and not fits_swapped:
            return
        if fits_swapped and not fits:
            raise swapped_error
        is_ambiguous |= fits
    # Groups of two bytes are the default of xxd, and -e has four.
    if is_ambiguous and group_bytes > _WORD_BYTES:
        raise DumpError(f"the bytes of each word may be swapped, as by xxd -e; {DUMP_ADVICE}")


def _swap_words(data: bytes, word_bytes: int) -> bytes:
    words = [data[start : start + word_bytes] for start in range(0, len(data), word_bytes)]
    return b"".join(word[::-1] for word in words)


def _read_rows(rows: Sequence[_Row], base: int, *, is_swapped: bool) -> list[bytes]:
    """Return the bytes of each block of rows. A new block starts at offset 0, or at a new indent."""
    # Only the final offset says how long a fold is, and whether the last word is padded.
    if not rows[-1].offset or (is_swapped and rows[-1].content):
        raise DumpError("the dump lacks its last line, which has its length")

    blocks: list[_Block] = []
    # Wireshark shows the two sides of a connection with different indents.
    block_by_indent: dict[int, _Block] = {}
    follows_fold = False
    for row in rows:
        if not row.offset:
            follows_fold = True
            continue

        offset = _parse_offset(row.offset, base)
        block = block_by_indent.get(row.indent)
        if block is None or (offset == 0 and block.data):
            block = _Block(is_swapped)
            block_by_indent[row.indent] = block
            blocks.append(block)
        block.add(row, offset, follows_fold=follows_fold)
        follows_fold = False
    return [bytes(block.data) for block in blocks if block.data]


@dataclass(slots=True)
class _Block:
    """Collects the bytes of the rows of one packet, or of one side of a connection."""

    is_swapped: bool
    """Whether the rows show little-endian 16-bit words."""
    data: bytearray = field(default_factory=bytearray)
    last_row: bytes = b""
    """The bytes of the latest row, which a ``*`` repeats."""
    folded_bytes: int = 0
    """The number of bytes that were added for ``*`` rows so far."""

    def add(self, row: _Row, offset: int, *, follows_fold: bool) -> None:
        """Add a row. If it follows a ``*``, the previous row is first repeated up to ``offset``."""
        missing = offset - len(self.data)
        if follows_fold and self.last_row and missing > 0:
            self._repeat_last_row(missing)
        elif self.is_swapped and missing == -1 and self.data.endswith(b"\0"):
            # The last word was padded.
            del self.data[offset:]
        elif missing:
            reason = f"a row has the offset {row.offset}, but there are {len(self.data)} bytes before it"
            raise DumpError(f"{reason}; paste all rows, or {DUMP_ADVICE}")

        self.last_row = _read_row_bytes(row)
        if self.is_swapped:
            self.last_row = _swap_words(self.last_row, _WORD_BYTES)
        self.data += self.last_row

    def _repeat_last_row(self, size: int) -> None:
        self.folded_bytes += size
        if self.folded_bytes > _MAX_FOLDED_BYTES:
            raise DumpError(f"folded rows cover more than {_MAX_FOLDED_BYTES} bytes; make the dump without folding")
        repeated = self.last_row * (size // len(self.last_row) + 1)
        self.data += repeated[:size]
