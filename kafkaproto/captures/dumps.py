"""Parses the text formats in which programs print bytes.

Row dumps (``xxd``, ``hexdump``, ``od``, ``tcpdump``, Wireshark, Netty) are recognized by their offsets. Other text is
tried as a Node.js buffer, an Erlang binary, a list of numbers, an escaped string, hex with comments, and base64.

Text is read whole, or rejected: a missing or misread byte would pass for a defect of the message. Some text has two
readings, so the result says which one was chosen.

Each group of hex has an even number of digits, since ``0 0 27 6 0`` may be decimal. Base64 has no quotes, since any
word in quotes would pass for it.
"""

from __future__ import annotations

import base64
import binascii
import re
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from kafkaproto.captures.dump_errors import DUMP_ADVICE, DumpError, quote_entry
from kafkaproto.captures.escapes import parse_escaped_string
from kafkaproto.captures.labelled_bytes import read_labelled_bytes
from kafkaproto.captures.number_lists import PREFIXED_BYTE, find_list_start, read_bracketed_lists, read_entries
from kafkaproto.captures.row_dumps import read_row_dump

_BUFFER = re.compile(
    r"""
    # Node.js in hex: <Buffer 00 5e>
    <Buffer[ ](?P<hexadecimal>[^<>]*+)>
    # Erlang or Elixir: <<0,94>>
    | <<(?P<erlang>\s*+\d[^<>]*+)>>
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
_QUOTE_OR_ESCAPE = re.compile(r"[\"'\\]")
_QUOTED_BYTE = re.compile(rf"([\"'])({PREFIXED_BYTE.pattern})\1")
"""A byte as Python prints the result of ``hex``."""
_BASE64_LINES = re.compile(r"[\w+/=\r\n-]+")
_EQUAL_WORDS = re.compile("|".join(rf"\w{{{digits}}}(?>\s++\w{{{digits}}})++" for digits in (4, 8, 16)))
"""Groups of digits that may be the words of ``od -An``, after a shell has removed their layout."""

BASE64_FORM = "base64"


class Dump(NamedTuple):
    """The bytes of a text, and how they were read."""

    blocks: list[bytes]
    """The bytes of each packet or side of a connection that the text shows."""
    form: str = ""
    """The format, in words that follow "read as". It is empty for plain hex."""
    other_reading: str = ""
    """What else the text may mean, and how to have it read that way. It is empty if nothing else is likely."""


def read_dump(text: str) -> Dump:
    """Detect the format of the text, and read its bytes. Raises ``DumpError`` if the text is not a valid dump."""
    # Web pages and chat programs keep the columns of a dump aligned with no-break spaces.
    blocks = read_row_dump(text.replace("\N{NO-BREAK SPACE}", " "))
    if blocks is not None:
        return Dump(blocks, "a dump in rows that begin with offsets")

    text = text.strip()
    # The content of a string is data, even if it looks like a printed buffer.
    if not _ESCAPED_STRING_START.match(text):
        buffers = _BUFFER.findall(text)
        if buffers:
            blocks = [_read_buffer(hexadecimal, erlang, decimal) for hexadecimal, erlang, decimal in buffers]
            return Dump(blocks, "a buffer that Node.js or Erlang has printed")

    without_comments = _strip_comments(text)
    if _is_escaped_string(without_comments):
        return _describe_string(parse_escaped_string(text))
    text = _QUOTED_BYTE.sub(r"\2", without_comments)
    data = read_bracketed_lists(text)
    if data is None:
        data = read_labelled_bytes(text)
    return _read_without_brackets(text) if data is None else _describe_list(text, data)


def _describe_string(data: bytes) -> Dump:
    """Describe the bytes of a string literal, which may be the result of an encoder such as ``hexlify``."""
    other_reading = ""
    with suppress(UnicodeDecodeError, DumpError):
        content = _read_without_brackets(data.decode("ascii").strip())
        if any(content.blocks):
            inner_form = BASE64_FORM if content.form == BASE64_FORM else "hex"
            other_reading = f"the string may hold {inner_form}; in that case, paste only the text between its quotes"
    return Dump([data], "a string in which each character or escape stands for its own bytes", other_reading)


def _describe_list(text: str, data: bytes) -> Dump:
    if PREFIXED_BYTE.search(text):
        return Dump([data], "a list of numbers, of which those with 0x are hex")
    # A byte in hex has at most two digits, and up to 9 both readings agree.
    may_be_hex = 9 < max(data, default=0) <= 99
    advice = "the numbers may be hex, as from Rust's {:x?}; in that case, write 0x before each"
    return Dump([data], "a list of decimal numbers", advice if may_be_hex else "")


def _strip_comments(text: str) -> str:
    # Base64 may start a line with two slashes, but has no spaces within lines.
    if _BASE64_LINES.fullmatch(text):
        return text
    return _COMMENT.sub("", text).strip()


def _is_escaped_string(text: str) -> bool:
    """Return whether the text is a string, which may have brackets, rather than a list, which may have characters."""
    if "\\" not in text and not _BYTES_LITERAL_START.match(text):
        return False
    string_start = _QUOTE_OR_ESCAPE.search(text)
    assert string_start is not None
    list_start = find_list_start(text)
    return list_start is None or list_start > string_start.start()


def _read_buffer(hexadecimal: str, erlang: str, decimal: str) -> bytes:
    """Return the bytes of a printed buffer, given the groups of `_BUFFER`, of which at most one is not empty."""
    if "..." in hexadecimal + erlang + decimal:
        advice = "binary:encode_hex/1" if erlang else "toString('hex')"
        raise DumpError(f"the printed value is truncated at '...'; print all of it with {advice}")

    numbers = erlang or decimal
    return read_entries(numbers) if numbers else from_hex(hexadecimal)


_HEX_SEPARATORS = r"""\s:,;_|\-"'"""
_HEX_GROUP = re.compile(rf"(?P<prefix>0x(?=[0-9a-fA-F]))?(?P<digits>(?>[^{_HEX_SEPARATORS}0]++|0(?!x[0-9a-fA-F]))++)")
_FOREIGN_CHARACTER = re.compile(rf"(?!(?<=0)x[0-9a-fA-F])[^0-9a-fA-F{_HEX_SEPARATORS}]")
"""A character that is no digit, separator or prefix in hex."""
_NON_HEX_CHARACTER = re.compile(r"[^0-9A-Fa-f]")
_UNPREFIXED_ENTRY = re.compile(r"(?<![^\s,])(?!0x)[^\s,]++")
_ODD_DECIMAL = re.compile(r"(?<![^\s,])-?(?:[0-9]|[0-9]{3})(?![^\s,])")

_MIN_WRAPPED_LENGTH = 16
"""The length from which a run of digits may be a wrapped line, which can end anywhere. A shorter run is an entry."""
_BASE64 = re.compile(rf"(?>[\w+/-]{{{_MIN_WRAPPED_LENGTH},}}+\s++|[\w+/-]++[\r\n]\s*+)*+[\w+/-]*+[=\s]*+", re.ASCII)
"""Base64 in lines, which a shell may have joined by spaces. Shorter words are more likely prose, or damaged hex."""


def _read_without_brackets(text: str) -> Dump:
    """Read a list of numbers that lacks its brackets, or else hex or base64."""
    entries = text.strip("\"'")
    first_prefixed = PREFIXED_BYTE.search(entries)
    if first_prefixed is not None and not _BASE64_LINES.fullmatch(entries):
        # Hex may have one prefix at its start. Any other prefix shows that the entries without one are not hex.
        has_later_prefix = first_prefixed.start() > 0 or PREFIXED_BYTE.search(entries, first_prefixed.end())
        is_mixed = _UNPREFIXED_ENTRY.search(entries) and (has_later_prefix or _ODD_DECIMAL.search(entries))
        if is_mixed:
            return _describe_list(entries, read_entries(entries))

    # A single non-hex character is more likely a typo.
    looks_like_base64 = len(list(islice(_FOREIGN_CHARACTER.finditer(text), 2))) > 1 or "=" in text
    if looks_like_base64 and _BASE64.fullmatch(text):
        return Dump([from_base64(text)], BASE64_FORM)
    if looks_like_base64 and _BASE64.fullmatch(entries):
        raise DumpError("the text in quotes is not hex; if it is base64, remove the quotes")

    data = _parse_hex(text)
    if "x" not in text and _EQUAL_WORDS.fullmatch(text):
        advice = f"the groups may be words with swapped bytes, as from od -x; in that case, {DUMP_ADVICE}"
        return Dump([data], "hex, with the bytes in the order written", advice)
    return Dump([data])


def from_hex(text: str) -> bytes:
    """Parse hex, ignoring common separators and comments. Raises ``DumpError``."""
    return _parse_hex(_COMMENT.sub("", text))


def _parse_hex(text: str) -> bytes:
    # The usual hex has only whitespace between whole bytes.
    with suppress(ValueError):
        return bytes.fromhex(text)

    digits = bytearray()
    odd_group = None
    for group in _HEX_GROUP.finditer(text):
        group_digits = group["digits"]
        invalid = _NON_HEX_CHARACTER.search(group_digits)
        if invalid is not None:
            raise DumpError(f"{invalid[0]!r} is not a hexadecimal digit (after {len(digits) + invalid.start()} digits)")

        if group["prefix"] and len(group_digits) == 1:
            group_digits = f"0{group_digits}"
        digits += group_digits.encode("ascii")
        if len(digits) % 2 and len(group_digits) < _MIN_WRAPPED_LENGTH and odd_group is None:
            odd_group = group

    if odd_group is not None and len(odd_group["digits"]) < len(digits):
        raise DumpError(
            f"{quote_entry(odd_group[0])} has an odd number of digits; "
            f"pad each byte in hex to two digits, put decimal numbers in brackets, or {DUMP_ADVICE}"
        )
    if len(digits) % 2:
        raise DumpError(f"{len(digits)} hexadecimal digits, and two make a byte")
    return binascii.unhexlify(digits)


def from_base64(text: str) -> bytes:
    """Parse standard or URL-safe base64, with or without padding. Raises ``DumpError``."""
    digits = "".join(text.split()).rstrip("=")
    digits = digits.replace("-", "+").replace("_", "/")
    padding = "=" * (-len(digits) % 4)
    try:
        return base64.b64decode(digits + padding, validate=True)
    except (binascii.Error, ValueError) as error:
        raise DumpError(f"not base64: {error}") from None
