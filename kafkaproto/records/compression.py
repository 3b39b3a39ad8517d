"""Compresses and decompresses the records of a batch, in the framings that Kafka reads.

* gzip and zstd use their standard framing. Several members or frames may be concatenated, and zeros may follow gzip.
* snappy uses the framing of xerial's Java library. Unframed data can also be read.
* lz4 uses frames with independent blocks, because Kafka rejects linked blocks.

Decompression does not accept exactly what Kafka does. ``compression_support`` finds the variants that only Kafka
rejects. Kafka in turn stops reading after the last record, so it accepts other trailing bytes, and an lz4 frame whose
content checksum or content size is invalid. cramjam rejects those, and has no option to ignore them.

Decompression enforces an exact size limit, which also bounds its time and memory.
"""

from __future__ import annotations

import mmap
import re
import struct
import zlib
from collections.abc import Callable
from enum import IntEnum
from functools import cache
from typing import Any

DECOMPRESSED_LIMIT = 64 * 1024 * 1024
"""The default limit on the decompressed size of the records of one batch, in bytes."""

GZIP_LEVEL = 6
ZSTD_LEVEL = 3
LZ4_LEVEL = 0
"""The fast mode. Like the other levels, it is what Kafka's producer uses by default."""

XERIAL_MAGIC = b"\x82SNAPPY\x00"
_XERIAL_VERSION = 1
_XERIAL_COMPATIBLE_VERSION = 1
XERIAL_HEADER = XERIAL_MAGIC + struct.pack(">ii", _XERIAL_VERSION, _XERIAL_COMPATIBLE_VERSION)
_XERIAL_BLOCK_BYTES = 32 * 1024
_INT32 = struct.Struct(">i")
LZ4_MAGIC = b"\x04\x22\x4d\x18"
_GZIP_WBITS = 31
"""The value of ``wbits`` that selects the gzip framing and the largest window."""
_FIRST_GZIP_CHUNK_BYTES = 64
_GZIP_PADDING = re.compile(rb"\0++")
_MIN_BUFFER_BYTES = 16 * 1024 * 1024
"""A buffer takes memory only for the pages that have been written."""
_SPARE_BUFFERS: dict[int, mmap.mmap] = {}
"""The buffer of the latest small batch, by its size. Allocating one takes longer than to decompress a small batch."""
_EXPECTED_COMPRESSION_RATIO = 4
_BUFFER_GROWTH = 8


class Compression(IntEnum):
    """The codec in the lowest three bits of a batch's attributes."""

    NONE = 0
    GZIP = 1
    SNAPPY = 2
    LZ4 = 3
    ZSTD = 4


class TooLargeError(ValueError):
    """The decompressed data would exceed the size limit."""


def compress(compression: Compression, data: bytes) -> bytes:
    """Compress encoded records into a form that Kafka can read."""
    return COMPRESSORS[compression](data) if compression in COMPRESSORS else data


def decompress(compression: Compression, data: bytes, limit: int = DECOMPRESSED_LIMIT) -> bytes:
    """Decompress the records of a batch.

    Raises ``TooLargeError`` if the result would exceed ``limit`` bytes, and ``ValueError`` for invalid data.
    """
    return DECOMPRESSORS[compression](data, limit) if compression in DECOMPRESSORS else data


@cache
def _import_cramjam() -> Any:
    """Import ``cramjam`` on first use. The result is cached, because even a repeated import statement takes time."""
    import cramjam

    return cramjam


def _compress_gzip(data: bytes) -> bytes:
    return zlib.compress(data, GZIP_LEVEL, _GZIP_WBITS)


def _decompress_gzip(data: bytes, limit: int) -> bytes:
    """Decompress each member in turn.

    zlib copies the input that follows a member, so passing all the rest for each member would take quadratic time.
    Only the first gets everything, since it is usually the only one. The others get chunks that double in size.
    """
    parts: list[bytes] = []
    size = 0
    position = 0
    chunk_size = len(data)
    try:
        while position < len(data):
            decompressor = zlib.decompressobj(wbits=_GZIP_WBITS)
            while not decompressor.eof:
                chunk = data[position : position + chunk_size]
                if not chunk:
                    raise ValueError("the gzip data end too early")
                # One extra byte distinguishes oversized data from data that end exactly at the limit.
                part = decompressor.decompress(chunk, limit - size + 1)
                size += len(part)
                if size > limit:
                    raise TooLargeError(limit)
                parts.append(part)
                position += len(chunk) - len(decompressor.unused_data)
                chunk_size *= 2
            if _GZIP_PADDING.fullmatch(data, position):
                break
            chunk_size = _FIRST_GZIP_CHUNK_BYTES
    except zlib.error as error:
        raise ValueError(str(error)) from None
    return b"".join(parts)


def _compress_lz4(data: bytes) -> bytes:
    # The batch has a checksum, so Kafka too writes none for the content.
    frame = _import_cramjam().lz4.Compressor(level=LZ4_LEVEL, content_checksum=False, block_linked=False)
    frame.compress(data)
    return bytes(frame.finish())


def _decompress_lz4(data: bytes, limit: int) -> bytes:
    if data[: len(LZ4_MAGIC)] != LZ4_MAGIC:
        raise ValueError("not an lz4 frame")
    return _decompress_into(_import_cramjam().lz4.decompress_into, data, limit)


def _compress_zstd(data: bytes) -> bytes:
    return bytes(_import_cramjam().zstd.compress(data, ZSTD_LEVEL))


def _decompress_zstd(data: bytes, limit: int) -> bytes:
    return _decompress_into(_import_cramjam().zstd.decompress_into, data, limit)


def _decompress_into(decompress_into: Callable[[bytes, mmap.mmap], int], data: bytes, limit: int) -> bytes:
    """Decompress into ever larger buffers, until the data fit or the buffer has reached ``limit``.

    cramjam has no size limit of its own, but it never writes beyond the end of a buffer.
    """
    capacity = max(_MIN_BUFFER_BYTES, _EXPECTED_COMPRESSION_RATIO * len(data))
    while True:
        is_last_try = capacity >= limit
        if is_last_try:
            capacity = int(limit)
        # The buffer is removed while it is in use, so that no other thread gets it.
        # It is private to the process even after a fork, and can't be empty.
        buffer = _SPARE_BUFFERS.pop(capacity, None) or mmap.mmap(-1, max(capacity, 1), access=mmap.ACCESS_COPY)
        try:
            size = decompress_into(data, buffer)
        except Exception as error:
            if not _is_buffer_full(error):
                raise ValueError(str(error)) from None
            if is_last_try:
                raise TooLargeError(limit) from None
            capacity *= _BUFFER_GROWTH
        else:
            if size > limit:
                raise TooLargeError(limit)
            return buffer[:size]
        finally:
            if len(buffer) <= _MIN_BUFFER_BYTES:
                _SPARE_BUFFERS.clear()
                _SPARE_BUFFERS[len(buffer)] = buffer


def _is_buffer_full(error: Exception) -> bool:
    # cramjam has no exception class for a full buffer, so Rust's error text has to identify it.
    return "whole buffer" in str(error)


def _compress_snappy(data: bytes) -> bytes:
    cramjam = _import_cramjam()
    parts = [XERIAL_HEADER]
    for start in range(0, len(data), _XERIAL_BLOCK_BYTES):
        block = bytes(cramjam.snappy.compress_raw(data[start : start + _XERIAL_BLOCK_BYTES]))
        parts += (_INT32.pack(len(block)), block)
    return b"".join(parts)


def _decompress_snappy(data: bytes, limit: int) -> bytes:
    if not data.startswith(XERIAL_MAGIC):
        return _decompress_snappy_block(data, limit)

    parts: list[bytes] = []
    position = 0
    size = 0
    while position < len(data):
        # Streams may be concatenated, each with its own header.
        if data.startswith(XERIAL_MAGIC, position):
            position += len(XERIAL_HEADER)
            continue

        length = int.from_bytes(data[position : position + _INT32.size], "big", signed=True)
        position += _INT32.size
        if length < 0 or position + length > len(data):
            raise ValueError(f"a snappy block of {length} bytes, {max(0, len(data) - position)} are left")

        part = _decompress_snappy_block(data[position : position + length], limit - size)
        parts.append(part)
        position += length
        size += len(part)
    return b"".join(parts)


def _decompress_snappy_block(block: bytes, limit: int) -> bytes:
    cramjam = _import_cramjam()
    try:
        if cramjam.snappy.decompress_raw_len(block) > limit:
            raise TooLargeError(limit)
        return bytes(cramjam.snappy.decompress_raw(block))
    except cramjam.DecompressionError as error:
        raise ValueError(str(error)) from None


COMPRESSORS: dict[int, Callable[[bytes], bytes]] = {
    Compression.GZIP.value: _compress_gzip,
    Compression.SNAPPY.value: _compress_snappy,
    Compression.LZ4.value: _compress_lz4,
    Compression.ZSTD.value: _compress_zstd,
}
DECOMPRESSORS: dict[int, Callable[[bytes, int], bytes]] = {
    Compression.GZIP.value: _decompress_gzip,
    Compression.SNAPPY.value: _decompress_snappy,
    Compression.LZ4.value: _decompress_lz4,
    Compression.ZSTD.value: _decompress_zstd,
}
