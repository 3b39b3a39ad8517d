"""Reads all parts of a bzip2 or xz file. ``bz2.open`` and ``lzma.open`` silently stop at an unreadable later part."""

from __future__ import annotations

import bz2
import lzma
from collections.abc import Callable
from typing import IO, Any

_CHUNK_BYTES = 2**16


class CompressedParts:
    """The uncompressed content. Reading raises an error at anything but a whole part, or NULs as padding."""

    def __init__(
        self, create_decompressor: Callable[[], bz2.BZ2Decompressor | lzma.LZMADecompressor], stream: IO[bytes]
    ) -> None:
        self._create_decompressor = create_decompressor
        self._decompressor = create_decompressor()
        self._stream = stream

    def readinto1(self, buffer: Any) -> int:
        """Put the next bytes into the buffer, and return their number, which is 0 at the end."""
        while (data := self._read_input()) is not None:
            if content := self._decompressor.decompress(data, len(buffer)):
                buffer[: len(content)] = content
                return len(content)
        return 0

    def _read_input(self) -> bytes | None:
        """Return what the decompressor needs next, or ``None`` after the last part."""
        if self._decompressor.eof:
            return self._begin_next_part()
        if not self._decompressor.needs_input:
            return b""
        if data := self._stream.read(_CHUNK_BYTES):
            return data
        raise EOFError

    def _begin_next_part(self) -> bytes | None:
        data = self._decompressor.unused_data
        while not any(data):
            data = self._stream.read(_CHUNK_BYTES)
            if not data:
                return None
        self._decompressor = self._create_decompressor()
        return data.lstrip(b"\0")
