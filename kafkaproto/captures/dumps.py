"""Turns text into the bytes that it shows, in the forms in which programs print bytes.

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

from kafkaproto.errors import KafkaProtoError

_FOLDED_LIMIT = 1024 * 1024
"""The maximum number of bytes in the repeated rows that a dump folds into a ``*``."""


class DumpError(KafkaProtoError):
    """The text is not a valid dump in a known format. The message never quotes it, since it may be secret."""


def read_dump(text: str) -> list[bytes]:
    """The bytes of a dump. If it shows several packets, or both sides of a connection, each has bytes of its own.

    Raises ``DumpError``.
    """
    rows = [row for row in map(_row, text.splitlines()) if row is not None]
    if _are_rows(rows):
        return _read_rows(rows)
    stripped = text.strip()
    if not re.match(r"b?[\"']|\\", stripped) and (buffers := _BUFFER.findall(stripped)):
        return [_read_buffer(*groups) for groups in buffers]
    # Base64 may start a line with two slashes, but has no spaces within lines.
    plain = stripped if re.fullmatch(r"[\w+/=\r\n-]+", stripped) else _COMMENT.sub("", stripped).strip()
    if (numbers := _numbers(plain)) is not None:
        return [numbers]
    if "\\" in plain or re.match("b[\"']", plain):
        return [_unescaped(stripped)]
    return [_hex_or_base64(plain)]


# -- Rows


class _Row(NamedTuple):
    """One row: its indent, its offset as it is written, and what follows. A ``*`` has no offset.

    ``is_set_off`` is true if more than one space separates them, which is not the case in plain hex.
    """

    indent: int
    offset: str
    is_set_off: bool
    rest: str


_ROW = re.compile(r"(\s*)(?:0x)?([0-9a-fA-F]{4,16})(?:(?:(:[ \t]*|[ \t]{2,}|\t)|[ \t])((?:[0-9a-fA-F]{2})+(?: .*)?))?")
_NETTY_ROW = re.compile(r"^\s*\|([0-9a-f]{8})\| ([0-9a-f ]+)\|.*")
_GROUP = re.compile(r"(?:[0-9a-fA-F]{2})+(?= |\t|$)")
_GAP = re.compile(r"[ \t]*")
_OCTAL_OFFSET = 7
"""The number of digits in the offsets of ``hexdump`` and ``od``."""
_OCTAL_WORD = re.compile(r"[0-7]{6}(?: |$)")
_BINARY = re.compile(r"(?:[01]{8} ){5,}")


def _row(line: str) -> _Row | None:
    if line.strip() == "*":
        return _Row(0, "", False, "")
    found = _ROW.fullmatch(_NETTY_ROW.sub(r"\1: \2", line).rstrip())
    return None if found is None else _Row(len(found[1].expandtabs()), found[2], bool(found[3]), found[4] or "")


def _are_rows(rows: Sequence[_Row]) -> bool:
    """Whether these are the rows of a dump, starting at offset 0, rather than grouped digits."""
    if not rows or int(rows[0].offset or "1", 16) != 0:
        return False
    return rows[0].is_set_off or _is_octal(rows[0]) or _second_offset(rows) is not None


def _is_octal(row: _Row) -> bool:
    return len(row.offset) == _OCTAL_OFFSET and _OCTAL_WORD.match(row.rest) is not None


def _second_offset(rows: Sequence[_Row]) -> int | None:
    """The base in which the second offset is the number of bytes in the first row."""
    first, second = rows[0], next((row for row in rows[1:] if row.offset), None)
    size = len(_bytes_of(first.rest))
    if second is None or not size:
        return None
    return next((base for base in (16, 8, 10) if _number(second.offset, base) == size), None)


def _number(text: str, base: int) -> int:
    try:
        return int(text, base)
    except ValueError:
        return -1


def _bytes_of(rest: str) -> bytes:
    """The bytes in a row. They end at a double space, except for the one in the middle."""
    found, at = bytearray(), 0
    while group := _GROUP.match(rest, at):
        found += bytes.fromhex(group[0])
        gap = _GAP.match(rest, group.end())
        assert gap is not None
        is_middle = len(found) == 8 and len(group[0]) == 2 and len(gap[0]) == 2
        if len(gap[0]) != 1 and not is_middle:
            break
        at = gap.end()
    return bytes(found)


def _read_rows(rows: Sequence[_Row]) -> list[bytes]:
    if _is_octal(rows[0]):
        raise DumpError("these are octal numbers, in which od shows pairs of bytes; make the dump with xxd")
    if _BINARY.match(rows[0].rest):
        raise DumpError("these are binary digits; make the dump with xxd, without -b")
    base = _second_offset(rows) or 16
    # Without an option, hexdump and od show words in the byte order of the machine, which is mostly little endian.
    is_swapped = len(rows[0].offset) == _OCTAL_OFFSET and re.match(r"[0-9a-f]{4}(?: |$)", rows[0].rest) is not None
    blocks: list[_Rows] = []
    # Wireshark shows the two sides of a connection with different indents.
    by_indent: dict[int, _Rows] = {}
    folds = False
    for row in rows:
        if row.offset:
            offset, block = _number(row.offset, base), by_indent.get(row.indent)
            if block is None or (offset == 0 and block.data):
                block = by_indent[row.indent] = _Rows(is_swapped)
                blocks.append(block)
            block.add(row, offset, folds=folds)
        folds = not row.offset
    return [bytes(block.data) for block in blocks if block.data]


@dataclass(slots=True)
class _Rows:
    """The bytes of the rows so far."""

    is_swapped: bool
    data: bytearray = field(default_factory=bytearray)
    last: bytes = b""
    folded: int = 0

    def add(self, row: _Row, offset: int, *, folds: bool) -> None:
        """Add a row. If it ``folds``, all rows that were left out before it are like the one before them."""
        missing = offset - len(self.data)
        if folds and self.last and missing > 0:
            self.folded += missing
            if self.folded > _FOLDED_LIMIT:
                raise DumpError(f"folded rows cover more than {_FOLDED_LIMIT} bytes; make the dump without folding")
            self.data += (self.last * (missing // len(self.last) + 1))[:missing]
        elif missing < 0 and -missing < len(self.last):
            # The previous row was shorter than it seemed: it had a padded last word, or text that looks like hex.
            del self.data[offset:]
        elif missing:
            raise DumpError(f"a row has the offset {row.offset}, but there are {len(self.data)} bytes before it")
        self.last = _bytes_of(row.rest)
        if self.is_swapped:
            self.last = b"".join(self.last[at : at + 2][::-1] for at in range(0, len(self.last), 2))
        self.data += self.last


# -- Numbers, escapes, digits


_LIST = re.compile(r"\[\s*-?\d{1,3}(?:[\s,]+-?\d{1,3})*[\s,]*\]")
_C_NUMBER = re.compile(r"\b0x([0-9a-fA-F]{1,2})\b")


_COMMENT = re.compile(r"(?:#|(?<![^\s,])//|// |(?<!\S)--(?= )|(?<!\S);(?= ))[^\r\n]*|/\*(?s:.*?)(?:\*/|\Z)")
_BUFFER = re.compile(
    r"<Buffer ([^<>]*+)>|<<(\s*\d[\d\s,.]*+)>>"
    r"""|(?:Buffer["'],\s*"?data"?:|(?:Uint8Array|Buffer)\(\d+\)(?: \[Uint8Array\])?)\s*\[([^\[\]]*+)\]"""
)
"""A Node.js buffer in hex, an Erlang or Elixir binary, or a Node.js buffer in decimal. A log line may surround it."""


def _read_buffer(hexadecimal: str, erlang: str, decimal: str) -> bytes:
    if "..." in hexadecimal + erlang + decimal:
        advice = "binary:encode_hex/1" if erlang else "toString('hex')"
        raise DumpError(f"the printed value is truncated at '...'; print all of it with {advice}")
    data = _numbers(f"[{erlang}{decimal}]") if erlang or decimal else from_hex(hexadecimal)
    if data is None:
        raise DumpError("expected a list of numbers from 0 to 255")
    return data


def _numbers(text: str) -> bytes | None:
    """The bytes of a list: decimal as Java and Go print it, or hexadecimal as in a program in C."""
    if _LIST.fullmatch(text):
        numbers = [int(number) for number in re.findall(r"-?\d+", text)]
        if min(numbers) < -128 or max(numbers) > 255:
            raise DumpError("invalid byte in the list: expected numbers from -128 to 255")
        return bytes(number & 0xFF for number in numbers)
    found = _C_NUMBER.findall(text)
    return bytes(int(digits, 16) for digits in found) if len(found) > 1 else None


_LITERAL = re.compile(r"""b?(["'])((?:\\.|(?!\1).)*+)\1""", re.DOTALL)
_ESCAPE = re.compile(rb"\\(?:x([0-9a-fA-F]{1,2})|([0-7]{1,3})|(.))", re.DOTALL)
_SIGNS = dict(zip(b"abfnrtve0", b"\a\b\f\n\r\t\v\x1b\0", strict=True))


def _unescaped(text: str) -> bytes:
    """The bytes of a text with escapes. Quotes around it, and between its lines, don't count."""
    pieces = [found[2] for found in _LITERAL.finditer(text)] or [text]

    def sign(found: re.Match[bytes]) -> bytes:
        if found[1]:
            return bytes([int(found[1], 16)])
        if found[2]:
            return bytes([int(found[2], 8) & 0xFF])
        return b"" if found[3] == b"\n" else bytes([_SIGNS.get(found[3][0], found[3][0])])

    return _ESCAPE.sub(sign, "".join(pieces).encode("utf-8", "surrogateescape"))


_BETWEEN = re.compile(r"""[\s:,;_|\-"']+|0x(?=[0-9a-fA-F])""")
_ODD = re.compile(r"[^0-9A-Fa-f]")
_BASE64 = re.compile(r"[\w+/\s-]++=*\s*", re.ASCII)


def _hex_or_base64(text: str) -> bytes:
    digits = _BETWEEN.sub("", text)
    # A single non-hex character is more likely a typo.
    is_base64 = len(_ODD.findall(digits)) > 1 or "=" in text
    return from_hex(digits) if not is_base64 or not _BASE64.fullmatch(text) else from_base64(text)


def from_hex(text: str) -> bytes:
    """Parse hex, ignoring common separators and comments. Raises ``DumpError``."""
    digits = _BETWEEN.sub("", _COMMENT.sub("", text))
    odd = _ODD.search(digits)
    if odd is not None:
        raise DumpError(f"{odd[0]!r} is not a hexadecimal digit (after {odd.start()} digits)")
    if len(digits) % 2:
        raise DumpError(f"{len(digits)} hexadecimal digits, and two make a byte")
    return bytes.fromhex(digits)


def from_base64(text: str) -> bytes:
    """The bytes of base64, padded or not, URL-safe or not. Raises ``DumpError``."""
    digits = "".join(text.split()).rstrip("=").replace("-", "+").replace("_", "/")
    try:
        return base64.b64decode(digits + "=" * (-len(digits) % 4), validate=True)
    except (binascii.Error, ValueError) as error:
        raise DumpError(f"not base64: {error}") from None
