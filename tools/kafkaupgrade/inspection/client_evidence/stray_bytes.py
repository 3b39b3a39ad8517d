"""Finds the bytes of a log that are not text in its encoding, and so may hide requests.

Strict decoding alone would miss the usual case, in which one program has appended to the file of another. ASCII is
valid UTF-16, where it reads as Chinese characters. UTF-16 is mostly valid UTF-8, where every other byte is a NUL.
"""

from __future__ import annotations

import re

_LONGEST_WORD_BYTES = 3 * 96
"""The limit for text without ASCII. A request or error that is misread as UTF-16 is longer, a sentence shorter."""
_HIGH_BITS = bytes(byte >> 7 for byte in range(256))
"""Translates ASCII to 0, and any other byte to 1. That is many times as fast as a regular expression."""
_LONG_WORD = b"\1" * _LONGEST_WORD_BYTES
_ALTERNATING_NULS = re.compile(rb"\0(?:[^\0]\0{1,3}){32}")
_INVALID_BYTE = re.compile("[\udc80-\udcff]")
"""What ``surrogateescape`` makes of a byte that it cannot decode."""
_CONTINUATION = "[\udc80-\udcbf]"
_EXPLAINED_BYTES = re.compile(
    # The end of the file, or a runtime that splits long lines, has cut a character.
    f"(?:[\udcc2-\udcef]|[\udcf0-\udcf4]{_CONTINUATION}?){_CONTINUATION}?$"
    # The rest of that character follows the prefix of the next line.
    f"|(?<![^ \n]){_CONTINUATION}{{1,3}}"
    # A journal's export has the length of a message in binary.
    "|^.{1,3}\0{5}",
    re.MULTILINE,
)


class StrayByteSearch:
    """Searches the blocks of one file, which have been converted to UTF-8 if the file is in UTF-16."""

    def __init__(self, *, is_utf16: bool) -> None:
        self.gap: str | None = None
        """The reason why the file is not checked, once such bytes have been found."""
        self._is_utf16 = is_utf16
        self._previous_end = b""

    def read(self, block: bytes) -> None:
        """Search the next block."""
        if self.gap is None and self._has_stray_bytes(block):
            encoding = "UTF-16" if self._is_utf16 else "UTF-8"
            self.gap = (
                f"it has bytes that are not text in {encoding}, so it has another encoding or mixes several; "
                "pass each file by itself, converted to UTF-8"
            )
        self._previous_end = (self._previous_end + block[-_LONGEST_WORD_BYTES:])[-_LONGEST_WORD_BYTES:]

    def _has_stray_bytes(self, block: bytes) -> bool:
        # Most blocks need only the two quick tests for a NUL and for ASCII.
        if b"\0" in block and _ALTERNATING_NULS.search(self._previous_end + block):
            return True
        if block.isascii():
            return False
        if self._is_utf16 and _LONG_WORD in (self._previous_end + block).translate(_HIGH_BITS):
            return True
        try:
            block.decode()
        except UnicodeDecodeError:
            text = block.decode(errors="surrogateescape")
            return _INVALID_BYTE.search(_EXPLAINED_BYTES.sub("", text)) is not None
        return False
