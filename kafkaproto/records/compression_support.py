"""Finds compressed data that this package can decompress, but Kafka cannot.

Kafka reads only a subset of each format. The rules are measured on 4.4.0 in ``tests/differential/test_batches.py``.
Only the framing is read here. Damaged data get no finding, since decompression reports them.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.records.batch import HEADER, RecordBatch
from kafkaproto.records.compression import LZ4_MAGIC, XERIAL_HEADER, XERIAL_MAGIC, Compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.legacy import LegacyBatch

_LZ4_DICTIONARY, _LZ4_CONTENT_CHECKSUM, _LZ4_CONTENT_SIZE = 0x01, 0x04, 0x08
_LZ4_BLOCK_CHECKSUM, _LZ4_INDEPENDENT = 0x10, 0x20
_LZ4_UNCOMPRESSED = 2**31

_ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
_ZSTD_CHECKSUM, _ZSTD_SINGLE_SEGMENT = 0x04, 0x20
_ZSTD_RUN_BLOCK = 1

_SKIPPABLE_MAGICS = range(0x184D2A50, 0x184D2A60)
"""LZ4 and zstd share these frames, which have no content."""


def describe_unsupported_compression(batch: RecordBatch) -> str:
    """Why Kafka cannot decompress the records of this batch; empty if there is no such reason."""
    try:
        compression = batch.compression
        if compression is Compression.NONE:
            return ""
        data = _get_compressed_bytes(batch)
    except BatchError:
        return ""
    if compression is Compression.LZ4:
        return _check_lz4(data)
    if compression is Compression.SNAPPY:
        return _check_snappy(data)
    if compression is Compression.ZSTD and isinstance(batch, LegacyBatch):
        return f"Kafka rejects zstd in message format {batch.magic}"
    return _check_zstd(data) if compression is Compression.ZSTD else ""


def _get_compressed_bytes(batch: RecordBatch) -> bytes:
    if isinstance(batch, LegacyBatch):
        return batch.key_and_value()[1] or b""
    return batch.data[batch.position + HEADER.size : batch.position + batch.size]


def _read_little_endian(data: bytes, position: int, size: int) -> int:
    return int.from_bytes(data[position : position + size], "little")


def _skip_skippable_frames(data: bytes, position: int) -> int:
    while _read_little_endian(data, position, 4) in _SKIPPABLE_MAGICS:
        position += 8 + _read_little_endian(data, position + 4, 4)
    return position


def _check_lz4(data: bytes) -> str:
    if not data.startswith(LZ4_MAGIC) or len(data) == len(LZ4_MAGIC):
        return ""
    flags = data[len(LZ4_MAGIC)]
    if not flags & _LZ4_INDEPENDENT:
        return "Kafka rejects an LZ4 frame with linked blocks: it requires independent blocks (bit 5 of the flags)"
    if flags & _LZ4_DICTIONARY:
        return "Kafka rejects an LZ4 frame with a dictionary id (bit 0 of the flags)"
    follows_empty_block = False
    for frame_number, is_empty in _iter_lz4_blocks(data):
        if is_empty:
            follows_empty_block = True
        elif frame_number > 0:
            return "Kafka reads only the first LZ4 frame, but the records continue in another"
        elif follows_empty_block:
            return "Kafka stops at an empty LZ4 block, but the records continue after it"
    return ""


def _iter_lz4_blocks(data: bytes) -> Iterator[tuple[int, bool]]:
    """For each block, the number of its frame and whether it has no content."""
    position = frame_number = 0
    while data.startswith(LZ4_MAGIC, position):
        flags = _read_little_endian(data, position + len(LZ4_MAGIC), 1)
        position += len(LZ4_MAGIC) + 3  # flags, block size and header checksum
        position += 8 if flags & _LZ4_CONTENT_SIZE else 0
        position += 4 if flags & _LZ4_DICTIONARY else 0
        while block_header := _read_little_endian(data, position, 4):
            size = block_header % _LZ4_UNCOMPRESSED
            position += 4 + size + (4 if flags & _LZ4_BLOCK_CHECKSUM else 0)
            if position > len(data):
                return
            # A compressed block needs one byte to say that it has no literals.
            yield frame_number, block_header in (1, _LZ4_UNCOMPRESSED)
        position += 8 if flags & _LZ4_CONTENT_CHECKSUM else 4
        position = _skip_skippable_frames(data, position)
        frame_number += 1


def _check_snappy(data: bytes) -> str:
    if not data.startswith(XERIAL_MAGIC):
        return ""
    # Kafka does not check the version in the first header, only in later ones.
    position = len(XERIAL_HEADER)
    while position < len(data):
        if not data.startswith(XERIAL_MAGIC, position):
            position += 4 + int.from_bytes(data[position : position + 4])
            continue
        version_at = position + len(XERIAL_MAGIC)
        position += len(XERIAL_HEADER)
        if position > len(data):
            return "Kafka rejects snappy data that end inside a stream header"
        version = int.from_bytes(data[version_at : version_at + 4], signed=True)
        if version < 1:
            return f"Kafka rejects a concatenated snappy stream of version {version}: it requires at least 1"
    return ""


def _check_zstd(data: bytes) -> str:
    position = _skip_skippable_frames(data, 0)
    while data.startswith(_ZSTD_MAGIC, position):
        position = _skip_skippable_frames(data, _skip_zstd_frame(data, position))
    # The magic numbers of the drafts differ from the final one only in their first byte, which is lower.
    if data.startswith(_ZSTD_MAGIC[1:], position + 1) and data[position] < _ZSTD_MAGIC[0]:
        return "Kafka rejects a frame in a format from before zstd 0.8"
    return ""


def _skip_zstd_frame(data: bytes, position: int) -> int:
    """The position after the frame (RFC 8878, section 3.1.1)."""
    descriptor = _read_little_endian(data, position + len(_ZSTD_MAGIC), 1)
    is_single_segment = bool(descriptor & _ZSTD_SINGLE_SEGMENT)
    window_bytes = 0 if is_single_segment else 1
    dictionary_bytes = (0, 1, 2, 4)[descriptor & 3]
    content_size_bytes = (int(is_single_segment), 2, 4, 8)[descriptor >> 6]
    position += len(_ZSTD_MAGIC) + 1 + window_bytes + dictionary_bytes + content_size_bytes
    is_last = False
    while not is_last and position < len(data):
        block_header = _read_little_endian(data, position, 3)
        is_last = bool(block_header & 1)
        is_run = block_header >> 1 & 3 == _ZSTD_RUN_BLOCK
        position += 3 + (1 if is_run else block_header >> 3)
    return position + (4 if descriptor & _ZSTD_CHECKSUM else 0)
