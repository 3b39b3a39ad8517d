"""Reads gzip, bzip2 and xz as streams, which raise an error at anything but a whole part, or NULs as padding."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import re
from collections.abc import Callable, Mapping
from typing import IO, Any

_CHUNK_BYTES = 2**16

_DECOMPRESSORS: Mapping[bytes, Callable[[IO[bytes]], Any]] = {
    rb"\x1f\x8b\x08": gzip.open,
    rb"BZh[1-9](?:1AY&SY|\x17rE8P)": lambda stream: io.BufferedReader(_CompressedParts(bz2.BZ2Decompressor, stream)),
    rb"\xfd7zXZ": lambda stream: io.BufferedReader(_CompressedParts(lzma.LZMADecompressor, stream)),
}
STREAM_MAGICS = tuple(_DECOMPRESSORS)


def open_decompressed(head: bytes, stream: IO[bytes]) -> IO[bytes] | None:
    """Return the uncompressed content of a stream that begins with ``head``, or ``None`` if it is not compressed."""
    for magic, decompress in _DECOMPRESSORS.items():
        if re.match(magic, head):
            content: IO[bytes] = decompress(stream)
            return content
    return None


class _CompressedParts(io.RawIOBase):
    """The content of all parts of a file. ``bz2.open`` and ``lzma.open`` silently stop at an unreadable later part."""

    def __init__(
        self, create_decompressor: Callable[[], bz2.BZ2Decompressor | lzma.LZMADecompressor], stream: IO[bytes]
    ) -> None:
        self._create_decompressor = create_decompressor
        self._decompressor = create_decompressor()
        self._stream = stream

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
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
        raise EOFError("the compressed data ends too early")

    def _begin_next_part(self) -> bytes | None:
        data = self._decompressor.unused_data
        while not any(data):
            data = self._stream.read(_CHUNK_BYTES)
            if not data:
                return None
        self._decompressor = self._create_decompressor()
        return data.lstrip(b"\0")
