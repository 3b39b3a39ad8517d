"""Reads Java's ``.properties`` files in one pass.

The library ``javaproperties`` rescans a value for each continuation line, and takes half a minute for 60 KB of them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

_LINE_END = r"(?:\r\n?|\n)"
_CONTINUATION = rf"\\{_LINE_END}[ \t\f]*+"
_BLANKS = rf"(?>[ \t\f]|{_CONTINUATION})*+"
_LOGICAL_LINE = re.compile(
    rf"""
    [ \t\f]*+
    (?: [#!] [^\r\n]*+  # a comment
    |   (?P<key> (?> [^\\=:\ \t\f\r\n] | {_CONTINUATION} | \\[^\r\n] )*+ )
        {_BLANKS} (?P<separator> [=:]? ) {_BLANKS}
        (?P<value> (?> [^\\\r\n] | {_CONTINUATION} | \\[^\r\n] )*+ )
    )
    \\?  # a backslash at the end of the file, which has no line to continue
    (?: {_LINE_END} | \Z )
    """,
    re.VERBOSE,
)


class Entry(NamedTuple):
    """A key with its value, and the line (from 1) where it begins."""

    key: str
    value: str
    line: int


class EscapeError(ValueError):
    """A ``\\u`` escape lacks its four hexadecimal digits. The message omits the value, which may be a secret."""

    def __init__(self, line: int) -> None:
        super().__init__("has a \\u without four hexadecimal digits after it")
        self.line = line


def entries(text: str) -> Iterator[Entry]:
    """Yield the entries of a file in order. Raises ``EscapeError`` for an invalid Unicode escape."""
    line = 1
    for match in _LOGICAL_LINE.finditer(text):
        # The groups are None for a comment, and empty for a blank line.
        key = _join_continuations(match["key"] or "")
        value = _join_continuations(match["value"] or "")
        if key or value or match["separator"]:
            yield Entry(_unescape(key, line), _unescape(value, line), line)
        line += len(re.findall(_LINE_END, match[0]))


def _join_continuations(text: str) -> str:
    return re.sub(_CONTINUATION, "", text)


def _unescape(text: str, line: int) -> str:
    if "\\" not in text:
        return text
    import javaproperties

    try:
        return javaproperties.unescape(text)
    except javaproperties.InvalidUEscapeError:
        pass
    # The library's error quotes a part of the value. Raising outside the handler keeps it out of the error's context.
    raise EscapeError(line)
