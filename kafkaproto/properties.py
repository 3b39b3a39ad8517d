"""Reads Java's ``.properties`` files in one pass.

The library ``javaproperties`` rescans a value for each continuation line, and takes half a minute for 60 KB of them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

_END = r"(?:\r\n?|\n)"
_CONTINUED = rf"\\{_END}[ \t\f]*+"
_BLANKS = rf"(?:[ \t\f]|{_CONTINUED})*+"
_LINE = re.compile(
    rf"""
    [ \t\f]*+
    (?: [#!] [^\r\n]*+
    |   (?P<key> (?: [^\\=:\ \t\f\r\n] | {_CONTINUED} | \\[^\r\n] )*+ )
        {_BLANKS} (?P<sign> [=:]? ) {_BLANKS}
        (?P<value> (?: [^\\\r\n] | {_CONTINUED} | \\[^\r\n] )*+ )
    )
    \\?  # at the end of the file, where nothing continues it
    (?: {_END} | \Z )
    """,
    re.VERBOSE,
)


class Entry(NamedTuple):
    """A key with its value, and the line (from 1) where it begins."""

    key: str
    value: str
    line: int


class EscapeError(ValueError):
    """A ``\\u`` has no four hexadecimal digits. The text has no part of the value, which may be a secret."""

    def __init__(self, line: int) -> None:
        super().__init__("has a \\u without four hexadecimal digits after it")
        self.line = line


def entries(text: str) -> Iterator[Entry]:
    """The entries of a file, in their order. Raises ``EscapeError``."""
    line = 1
    for found in _LINE.finditer(text):
        key, value = (re.sub(_CONTINUED, "", found[part] or "") for part in ("key", "value"))
        if key or value or found["sign"]:
            yield Entry(_unescaped(key, line), _unescaped(value, line), line)
        line += len(re.findall(_END, found[0]))


def _unescaped(text: str, line: int) -> str:
    if "\\" not in text:
        return text
    import javaproperties

    try:
        return javaproperties.unescape(text)
    except javaproperties.InvalidUEscapeError:
        pass
    # This is raised outside of the handler, because the library's error has a part of the value. It must not become the
    # context of this one.
    raise EscapeError(line)
