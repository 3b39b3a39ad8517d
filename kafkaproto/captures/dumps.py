"""Parses the text formats in which programs print bytes.

Row dumps (``xxd``, ``hexdump``, ``od``, ``tcpdump``, Wireshark, Netty) are recognized by their offsets. Other text is
tried as a Node.js buffer, an Erlang binary, a list of numbers, an escaped string, hex with comments, and base64.
"""

from __future__ import annotations

import base64
import binascii
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kafkaproto.captures.escapes import parse_escaped_string
from kafkaproto.errors import KafkaProtoError

_MAX_FOLDED_BYTES = 1024 * 1024
"""The maximum number of bytes in the repeated rows that a dump folds into a ``*``."""

_BUFFER = re.compile(
    r"""
    # Node.js in hex: <Buffer 00 5e>
    <Buffer[ ](?P<hexadecimal>[^<>]*+)>
    # Erlang or Elixir: <<0,94>>
    | <<(?P<erlang>\s*\d[\d\s,.]*+)>>
    # Node.js in decimal: {"type":"Buffer","data":[0,94]} or Uint8Array(2) [ 0, 94 ]
    | (?:Buffer["'],\s*"?data"?: | (?:Uint8Array|Buffer)\(\d+\)(?:[ ]\[Uint8Array\])?) \s*\[(?P<decimal>[^\[\]]*+)\]
    """,
    re.VERBOSE,
)
"""A printed buffer. A log line may surround it."""

_COMMENT = re.compile(
    r"(?:#"
    r"|(?<![^\s,])//|// "  # two slashes, unless they are within base64
    r"|(?<!\S)--(?= )|(?<!\S);(?= )"  # only as words, because both also separate hex digits
    r")[^\r\n]*"
    r"|/\*(?s:.*?)(?:\*/|\Z)"  # a block comment, which may be unclosed
)
"""A comment from ``#``, ``//``, ``--`` or ``;`` to the end of the line, or from ``/*`` to ``*/``."""

_ESCAPED_STRING_START = re.compile(r"b?[\"']|\\")
_BYTES_LITERAL_START = re.compile("b[\"']")
_BASE64_LINES = re.compile(r"[\w+/=\r\n-]+")


class DumpError(KafkaProtoError):
    """The text is not a valid dump in a known format. The message never quotes the text, which may be secret."""


def read_dump(text: str) -> list[bytes]:
    """Return the bytes of a dump, with one element for each packet or side of a connection that it shows.

    Raises ``DumpError`` if the text is not a valid dump.
    """
    rows = [row for row in map(_parse_row, text.splitlines()) if row is not None]
    if _is_row_dump(rows):
        return _read_rows(rows)

    text = text.strip()
    # The content of a string is data, even if it looks like a printed buffer.
    if not _ESCAPED_STRING_START.match(text):
        buffers = _BUFFER.findall(text)
        if buffers:
            return [_read_buffer(hexadecimal, erlang, decimal) for hexadecimal, erlang, decimal in buffers]

    without_comments = _strip_comments(text)
    data = _parse_number_list(without_comments)
    if data is not None:
        return [data]
    if "\\" in without_comments or _BYTES_LITERAL_START.match(without_comments):
        try:
            return [parse_escaped_string(text)]
        except ValueError as error:
            raise DumpError(str(error)) from None
    return [_parse_hex_or_base64(without_comments)]


def _strip_comments(text: str) -> str:
    # Base64 may start a line with two slashes, but has no spaces within lines.
    if _BASE64_LINES.fullmatch(text):
        return text
    return _COMMENT.sub("", text).strip()


class _Row(NamedTuple):
    """One row of a dump."""

    indent: int
    offset: str
    """The offset as it is written. It is empty for a ``*``, which replaces repeated rows."""
    has_separator: bool
    """Whether a colon, a tab or several spaces follow the offset, which is not the case in plain hex."""
    content: str
    """The text after the offset."""


_ROW = re.compile(
    r"(?P<indent>\s*)(?:0x)?(?P<offset>[0-9a-fA-F]{4,16})"
    r"(?:(?:(?P<separator>:[ \t]*|[ \t]{2,}|\t)|[ \t])(?P<content>(?:[0-9a-fA-F]{2})+(?: .*)?))?"
)
"""An offset, and optionally bytes and text: ``0x0010:  0012 0003  ....``."""
_NETTY_ROW = re.compile(r"^\s*\|([0-9a-f]{8})\| ([0-9a-f ]+)\|.*")
"""Captures the offset and the bytes of ``|00000010| 00 12 00 03 |....|``."""
_HEX_GROUP = re.compile(r"(?:[0-9a-fA-F]{2})+(?= |\t|$)")
_GAP = re.compile(r"[ \t]*")
_HEX_WORD = re.compile(r"[0-9a-f]{4}(?: |$)")
_OCTAL_WORD = re.compile(r"[0-7]{6}(?: |$)")
_BINARY_GROUPS = re.compile(r"(?:[01]{8} ){5,}")

_OD_OFFSET_DIGITS = 7
"""The number of digits in the offsets of ``od`` and ``hexdump``."""
_HALF_ROW_BYTES = 8
"""The number of bytes after which ``hexdump -C`` and Wireshark print an extra space."""
_OFFSET_BASES = (16, 8, 10)
_INVALID_OFFSET = -1
"""The value of an offset whose digits are invalid in the given base. It equals no row size or position."""


def _parse_row(line: str) -> _Row | None:
    if line.strip() == "*":
        return _Row(indent=0, offset="", has_separator=False, content="")

    line = _NETTY_ROW.sub(r"\1: \2", line)
    match = _ROW.fullmatch(line.rstrip())
    if match is None:
        return None
    return _Row(
        indent=len(match["indent"].expandtabs()),
        offset=match["offset"],
        has_separator=bool(match["separator"]),
        content=match["content"] or "",
    )


def _is_row_dump(rows: Sequence[_Row]) -> bool:
    """Return whether these are the rows of a dump, starting at offset 0, rather than grouped digits."""
    if not rows:
        return False
    first_row = rows[0]
    if not first_row.offset or int(first_row.offset, 16) != 0:
        return False
    return first_row.has_separator or _is_octal(first_row) or _detect_offset_base(rows) is not None


def _is_octal(row: _Row) -> bool:
    return len(row.offset) == _OD_OFFSET_DIGITS and _OCTAL_WORD.match(row.content) is not None


def _has_swapped_bytes(row: _Row) -> bool:
    # Without an option, hexdump and od show words in the byte order of the machine, which is mostly little endian.
    return len(row.offset) == _OD_OFFSET_DIGITS and _HEX_WORD.match(row.content) is not None


def _detect_offset_base(rows: Sequence[_Row]) -> int | None:
    """Return the base in which the second offset equals the number of bytes in the first row, if there is one."""
    first_row_size = len(_parse_row_bytes(rows[0].content))
    second_row = next((row for row in rows[1:] if row.offset), None)
    if second_row is None or not first_row_size:
        return None

    for base in _OFFSET_BASES:
        if _parse_offset(second_row.offset, base) == first_row_size:
            return base
    return None


def _parse_offset(text: str, base: int) -> int:
    try:
        return int(text, base)
    except ValueError:
        return _INVALID_OFFSET


def _parse_row_bytes(content: str) -> bytes:
    """Return the bytes in a row. They end at a double space, unless that space separates the halves of the row."""
    data = bytearray()
    position = 0
    while group := _HEX_GROUP.match(content, position):
        digits = group[0]
        data += bytes.fromhex(digits)

        gap = _GAP.match(content, group.end())
        assert gap is not None
        gap_width = len(gap[0])
        is_between_halves = len(data) == _HALF_ROW_BYTES and len(digits) == 2 and gap_width == 2
        if gap_width != 1 and not is_between_halves:
            break
        position = gap.end()
    return bytes(data)


def _read_rows(rows: Sequence[_Row]) -> list[bytes]:
    """Return the bytes of each block of rows. A new block starts at offset 0, or at a new indent."""
    first_row = rows[0]
    if _is_octal(first_row):
        raise DumpError("these are octal numbers, in which od shows pairs of bytes; make the dump with xxd")
    if _BINARY_GROUPS.match(first_row.content):
        raise DumpError("these are binary digits; make the dump with xxd, without -b")

    base = _detect_offset_base(rows) or 16
    is_swapped = _has_swapped_bytes(first_row)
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
        elif -len(self.last_row) < missing < 0:
            # The previous row was shorter than it seemed: it had a padded last word, or text that looks like hex.
            del self.data[offset:]
        elif missing:
            raise DumpError(f"a row has the offset {row.offset}, but there are {len(self.data)} bytes before it")

        self.last_row = _parse_row_bytes(row.content)
        if self.is_swapped:
            self.last_row = _swap_byte_pairs(self.last_row)
        self.data += self.last_row

    def _repeat_last_row(self, size: int) -> None:
        self.folded_bytes += size
        if self.folded_bytes > _MAX_FOLDED_BYTES:
            raise DumpError(f"folded rows cover more than {_MAX_FOLDED_BYTES} bytes; make the dump without folding")
        repeated = self.last_row * (size // len(self.last_row) + 1)
        self.data += repeated[:size]


def _swap_byte_pairs(data: bytes) -> bytes:
    pairs = [data[start : start + 2] for start in range(0, len(data), 2)]
    return b"".join(pair[::-1] for pair in pairs)


def _read_buffer(hexadecimal: str, erlang: str, decimal: str) -> bytes:
    """Return the bytes of a printed buffer, given the groups of `_BUFFER`, of which at most one is not empty."""
    if "..." in hexadecimal + erlang + decimal:
        advice = "binary:encode_hex/1" if erlang else "toString('hex')"
        raise DumpError(f"the printed value is truncated at '...'; print all of it with {advice}")

    numbers = erlang or decimal
    if not numbers:
        return from_hex(hexadecimal)
    data = _parse_number_list(f"[{numbers}]")
    if data is None:
        raise DumpError("expected a list of numbers from 0 to 255")
    return data


_DECIMAL_LIST = re.compile(r"\[\s*-?\d{1,3}(?:[\s,]+-?\d{1,3})*[\s,]*\]")
"""``[0, -94]`` or ``[0 162]``."""
_C_HEX_BYTE = re.compile(r"\b0x([0-9a-fA-F]{1,2})\b")


def _parse_number_list(text: str) -> bytes | None:
    """Parse a decimal list as Java and Go print it, or a hexadecimal list as in C. Return ``None`` for other text."""
    if _DECIMAL_LIST.fullmatch(text):
        numbers = [int(number) for number in re.findall(r"-?\d+", text)]
        # Java's bytes are signed, and Go's are unsigned.
        if min(numbers) < -128 or max(numbers) > 255:
            raise DumpError("invalid byte in the list: expected numbers from -128 to 255")
        return bytes(number & 0xFF for number in numbers)

    hex_bytes = _C_HEX_BYTE.findall(text)
    if len(hex_bytes) <= 1:
        # A single number is not a list, so it is left to the other formats.
        return None
    return bytes(int(digits, 16) for digits in hex_bytes)


_HEX_SEPARATOR = re.compile(r"""[\s:,;_|\-"']+|0x(?=[0-9a-fA-F])""")
_NON_HEX_CHARACTER = re.compile(r"[^0-9A-Fa-f]")
_BASE64 = re.compile(r"[\w+/\s-]++=*\s*", re.ASCII)


def _parse_hex_or_base64(text: str) -> bytes:
    digits = _HEX_SEPARATOR.sub("", text)
    # A single non-hex character is more likely a typo.
    looks_like_base64 = len(_NON_HEX_CHARACTER.findall(digits)) > 1 or "=" in text
    if looks_like_base64 and _BASE64.fullmatch(text):
        return from_base64(text)
    return from_hex(digits)


def from_hex(text: str) -> bytes:
    """Parse hex, ignoring common separators and comments. Raises ``DumpError``."""
    digits = _HEX_SEPARATOR.sub("", _COMMENT.sub("", text))
    invalid = _NON_HEX_CHARACTER.search(digits)
    if invalid is not None:
        raise DumpError(f"{invalid[0]!r} is not a hexadecimal digit (after {invalid.start()} digits)")
    if len(digits) % 2:
        raise DumpError(f"{len(digits)} hexadecimal digits, and two make a byte")
    return bytes.fromhex(digits)


def from_base64(text: str) -> bytes:
    """Parse standard or URL-safe base64, with or without padding. Raises ``DumpError``."""
    digits = "".join(text.split()).rstrip("=")
    digits = digits.replace("-", "+").replace("_", "/")
    padding = "=" * (-len(digits) % 4)
    try:
        return base64.b64decode(digits + padding, validate=True)
    except (binascii.Error, ValueError) as error:
        raise DumpError(f"not base64: {error}") from None
