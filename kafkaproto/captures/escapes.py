"""Parses strings with backslash escapes, as C, Go, Python, Rust, JSON and shells print them.

An escape that is unknown, or on which these languages disagree, is rejected. If all octal escapes have three digits, as
C and Python programs print them, they are not Rust's.
"""

from __future__ import annotations

import re
import string

from kafkaproto.captures.dump_errors import DUMP_ADVICE, DumpError, quote_entry
from kafkaproto.captures.number_lists import is_argument, reject_operands

_STRING_LITERAL = re.compile(r"""b?(["'])(?P<content>(?>\\.|(?!\1).)*+)\1""", re.DOTALL)
"""Text in single or double quotes, within which a quote may be escaped."""
_COMMENT = r"(?:#|//)[^\r\n]*+|/\*.*?\*/"
_BEFORE_LITERALS = re.compile(r"""(?>(?:\A|(?<=[\r\n]))[ \t]*+(?:#|//)[^\r\n]*+|(?!b["'])[^"'\\])*+""")
"""A declaration, the start of a log line, or lines with comments."""
_BETWEEN_LITERALS = re.compile(rf"(?>[\s+,]++|\\[\r\n]|{_COMMENT})*+", re.DOTALL)
_MORE_DATA = re.compile(r"""b?["'\\]\S*+""")
_RAW_LINE_BREAK = re.compile(rb"(?<![\\\r])\n|(?<!\\)\r")
_ESCAPE_BEFORE_SPACE = re.compile(r"\\(?:x[0-9a-fA-F]{2}|\w)\s")
_PREFIXED_HEX = re.compile(r"(?:[^\\]*\s)?\\x(?>[0-9a-fA-F]{2}){2,}+(?:\s[^\\]*+)?")
"""Hex with one escape as its prefix, as PostgreSQL prints it."""

_ESCAPE = re.compile(
    rb"""\\(?:
      x(?P<hex>[0-9a-fA-F]{1,2})
    | (?P<octal>[0-7]{1,3})
    | (?P<utf16>u[0-9a-fA-F]{4}(?:\\u[dD][c-fC-F][0-9a-fA-F]{2})?)  # with the second half of a surrogate pair
    | (?P<code_point>U[0-9a-fA-F]{8}|u\{[0-9a-fA-F]{1,6}\})
    | (?P<other>\r\n|.|\Z)
    )""",
    re.DOTALL | re.VERBOSE,
)

_ESCAPED_CHARACTERS = {
    b"a": b"\a",
    b"b": b"\b",
    b"e": b"\x1b",
    b"E": b"\x1b",
    b"f": b"\f",
    b"n": b"\n",
    b"r": b"\r",
    b"t": b"\t",
    b"v": b"\v",
    # Line continuations.
    b"\n": b"",
    b"\r": b"",
    b"\r\n": b"",
    # Each language escapes the punctuation that is special to it.
    **{character.encode(): character.encode() for character in f"{string.punctuation} "},
}

_MAX_OCTAL_DIGITS = 3
_INDENTED_CONTINUATION = re.compile(rb"\\\r?\n[ \t]")


def parse_escaped_string(text: str) -> bytes:
    """Return the bytes of a string, with its characters as UTF-8. Raises ``DumpError``.

    If the text has quoted literals, their contents are joined.
    """
    literals = _find_literals(text)
    if not literals:
        _reject_spaced_escapes(text)
    contents = [literal["content"] for literal in literals] or [text]
    is_bytes_literal = any(literal[0].startswith("b") for literal in literals)
    if len(contents) == 1 and not is_bytes_literal and _PREFIXED_HEX.fullmatch(contents[0]):
        raise DumpError(
            r"\x stands before several bytes in hex, as psql prints them; paste only the digits after it, "
            "or write b'...' if it is one escape before text"
        )
    # Each literal is decoded separately, since its closing quote also ends an escape.
    parts = [content.encode("utf-8", "surrogateescape") for content in contents]
    may_be_rust = any(literal[0].startswith('b"') for literal in literals)
    if may_be_rust and _has_ambiguous_octal(parts):
        raise DumpError(r"\0 before a digit is a zero byte in Rust, but octal in Python; write that byte as \xNN")
    if may_be_rust and any(map(_INDENTED_CONTINUATION.search, parts)):
        raise DumpError("Rust drops the indentation of a continued line, but Python does not; join the lines")
    if any(map(_RAW_LINE_BREAK.search, parts)):
        raise DumpError(r"a line break in the string may be a byte, or come from wrapping; remove it, or write \n")

    data = bytearray()
    for part in parts:
        position = 0
        for escape in _ESCAPE.finditer(part):
            data += part[position : escape.start()]
            try:
                data += _decode_escape(escape)
            except (KeyError, ValueError, OverflowError):
                entry = quote_entry(escape[0].decode("utf-8", "replace"))
                raise DumpError(rf"invalid escape after {len(data)} bytes: {entry}; write a byte as \xNN") from None
            position = escape.end()
        data += part[position:]
    return bytes(data)


def _find_literals(text: str) -> list[re.Match[str]]:
    """Return the adjacent quoted literals, or none if an escape comes before any quote.

    Raises ``DumpError`` if the text around them has more data.
    """
    before = _BEFORE_LITERALS.match(text)
    assert before is not None
    position = before.end()
    if text.startswith("\\", position):
        return []

    literals = []
    while literal := _STRING_LITERAL.match(text, position):
        literals.append(literal)
        gap = _BETWEEN_LITERALS.match(text, literal.end())
        assert gap is not None
        position = gap.end()

    more_data = _MORE_DATA.search(text, position)
    if not literals:
        raise DumpError("a quote is not closed; put the whole string in quotes")
    end = literals[-1].end()
    # The arguments beside the string are a file descriptor and a size.
    if not is_argument(text, before.end()):
        reject_operands(before=before[0], after=text, after_start=end)
    elif not text.startswith(",", end):
        reject_operands(before="", after=text, after_start=end)
    if more_data is not None:
        entry = text[position:].split(maxsplit=1)[0]
        raise DumpError(f"cannot read {quote_entry(entry)} between the quoted strings; paste only the bytes")
    return literals


def _reject_spaced_escapes(text: str) -> None:
    """Reject unquoted text in which spaces separate the escapes, since they would be read as bytes."""
    escape_count = text.count("\\")
    spaced_count = sum(1 for _ in _ESCAPE_BEFORE_SPACE.finditer(text))
    if spaced_count and spaced_count >= escape_count - 1 and (escape_count > 1 or "  " in text):
        raise DumpError(f"a space follows each escape; put the string in quotes if those are bytes, or {DUMP_ADVICE}")


def _has_ambiguous_octal(parts: list[bytes]) -> bool:
    """Return whether Rust, which has an escape for zero but no octal ones, would read other bytes."""
    numbers = {escape["octal"] for part in parts for escape in _ESCAPE.finditer(part) if escape["octal"]}
    is_valid_in_rust = all(number.startswith(b"0") for number in numbers)
    # In Rust, this would take two digits after every zero byte.
    is_padded_octal = all(len(number) == _MAX_OCTAL_DIGITS for number in numbers)
    return is_valid_in_rust and not is_padded_octal and numbers != {b"0"}


def _decode_escape(escape: re.Match[bytes]) -> bytes:
    if escape["hex"]:
        return bytes([int(escape["hex"], 16)])
    if escape["octal"]:
        return bytes([int(escape["octal"], 8)])
    if escape["utf16"]:
        digits = escape[0].decode().replace("\\u", "")
        return bytes.fromhex(digits).decode("utf-16-be").encode()
    if escape["code_point"]:
        return chr(int(escape["code_point"].strip(b"Uu{}"), 16)).encode()
    return _ESCAPED_CHARACTERS[escape["other"]]
