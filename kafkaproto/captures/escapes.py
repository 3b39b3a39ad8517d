"""Parses strings with backslash escapes, as C, Go, Python, Rust, JSON and shells print them.

An escape that is unknown, or on which these languages disagree, is rejected. Errors give its position and not its text,
which may be secret. If all octal escapes have three digits, as C and Python programs print them, they are not Rust's.
"""

from __future__ import annotations

import re
import string
from collections.abc import Iterator

_STRING_LITERAL = re.compile(r"""b?(["'])(?P<content>(?>\\.|(?!\1).)*+)\1""", re.DOTALL)
"""Text in single or double quotes, within which a quote may be escaped."""
_OPENING_QUOTE = re.compile(r"""b?(?P<quote>["'])""")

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
    """Return the bytes of a string, with its characters as UTF-8. Raises ``ValueError`` for an invalid escape.

    If the text has quoted literals, their contents are joined.
    """
    literals = list(_iter_literals(text))
    contents = [literal["content"] for literal in literals] or [text]
    # Each literal is decoded separately, since its closing quote also ends an escape.
    parts = [content.encode("utf-8", "surrogateescape") for content in contents]
    may_be_rust = any(literal[0].startswith('b"') for literal in literals)
    if may_be_rust and _has_ambiguous_octal(parts):
        raise ValueError(r"\0 before a digit is a zero byte in Rust, but octal in Python; write that byte as \xNN")
    if may_be_rust and any(map(_INDENTED_CONTINUATION.search, parts)):
        raise ValueError("Rust drops the indentation of a continued line, but Python does not; join the lines")

    data = bytearray()
    for part in parts:
        position = 0
        for escape in _ESCAPE.finditer(part):
            data += part[position : escape.start()]
            try:
                data += _decode_escape(escape)
            except (KeyError, ValueError, OverflowError):
                raise ValueError(rf"invalid escape after {len(data)} bytes; write a byte as \xNN") from None
            position = escape.end()
        data += part[position:]
    return bytes(data)


def _iter_literals(text: str) -> Iterator[re.Match[str]]:
    """Yield the quoted literals, in linear time."""
    # After a quote that is never closed, no later one of its kind is. Trying each would scan the rest again.
    unclosed_quotes: set[str] = set()
    position = 0
    while opening := _OPENING_QUOTE.search(text, position):
        position = opening.end()
        if opening["quote"] in unclosed_quotes:
            continue
        literal = _STRING_LITERAL.match(text, opening.start())
        if literal is None:
            unclosed_quotes.add(opening["quote"])
        else:
            position = literal.end()
            yield literal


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
