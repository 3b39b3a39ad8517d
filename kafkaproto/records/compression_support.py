"""Finds compressed data that this package can decompress, but Kafka cannot.

Kafka reads only a subset of each format. The rules are measured on 4.4.0 in
``tests/interop/differential/test_batches.py``. This module reads only the framing. It does not report damaged data,
because decompression does.

Kafka cannot read these variants:

* lz4: linked blocks, a dictionary id, and records after the first frame or after an empty block.
* snappy: a second stream whose header is truncated or has a version below 1.
* zstd: frames from before zstd 0.8, and message formats 0 and 1.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.records.batch import HEADER, RecordBatch
from kafkaproto.records.compression import LZ4_MAGIC, XERIAL_HEADER, XERIAL_MAGIC, Compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.legacy import LegacyBatch

_INT32_BYTES = 4
_CHECKSUM_BYTES = 4

_LZ4_MIN_DESCRIPTOR_BYTES = 3
"""The flags, the block size and the header checksum."""
_LZ4_CONTENT_SIZE_BYTES = 8
_LZ4_DICTIONARY_ID_BYTES = 4
_LZ4_BLOCK_HEADER_BYTES = 4

# Bits of the flags byte of an LZ4 frame.
_LZ4_DICTIONARY = 0x01
_LZ4_CONTENT_CHECKSUM = 0x04
_LZ4_CONTENT_SIZE = 0x08
_LZ4_BLOCK_CHECKSUM = 0x10
_LZ4_INDEPENDENT = 0x20

_LZ4_UNCOMPRESSED = 2**31
"""The bit of a block header that marks the block as uncompressed. The lower bits are its size."""
_LZ4_EMPTY_BLOCK_HEADERS = (1, _LZ4_UNCOMPRESSED)
"""An empty block is either one compressed byte, which states that there are no literals, or zero uncompressed bytes."""

_ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
_ZSTD_DESCRIPTOR_BYTES = 1
_ZSTD_BLOCK_HEADER_BYTES = 3
_ZSTD_RLE_BLOCK = 1
"""The type of a block that stores one byte, which is repeated."""

# Bits of the frame header descriptor of zstd.
_ZSTD_CHECKSUM = 0x04
_ZSTD_SINGLE_SEGMENT = 0x20

_ZSTD_DICTIONARY_ID_BYTES = (0, 1, 2, 4)
"""The size of the dictionary id, indexed by the lowest two bits of the descriptor."""
_ZSTD_CONTENT_SIZE_BYTES = (0, 2, 4, 8)
"""The size of the content size field, indexed by the highest two bits of the descriptor."""

_SKIPPABLE_MAGICS = range(0x184D2A50, 0x184D2A60)
"""The magic numbers of skippable frames, which LZ4 and zstd share and which decompress to nothing."""


def describe_unsupported_compression(batch: RecordBatch) -> str:
    """Return the reason why Kafka cannot decompress the records of a batch, or an empty string if none is found."""
    try:
        compression = batch.compression
        if compression is Compression.NONE:
            return ""
        data = _get_compressed_bytes(batch)
    except BatchError:
        # The batch is damaged, which decoding reports.
        return ""

    if compression is Compression.LZ4:
        return _describe_unsupported_lz4(data)
    if compression is Compression.SNAPPY:
        return _describe_unsupported_snappy(data)
    if compression is Compression.ZSTD:
        if isinstance(batch, LegacyBatch):
            return f"Kafka rejects zstd in message format {batch.magic}"
        return _describe_unsupported_zstd(data)
    return ""


def _get_compressed_bytes(batch: RecordBatch) -> bytes:
    if isinstance(batch, LegacyBatch):
        _, value = batch.key_and_value()
        return value or b""
    return batch.raw[HEADER.size :]


def _read_little_endian(data: bytes, position: int, *, size: int) -> int:
    """Read an unsigned integer. Bytes beyond the end of the data count as zeros."""
    return int.from_bytes(data[position : position + size], "little")


def _skip_skippable_frames(data: bytes, position: int) -> int:
    """Return the position after any skippable frames, each of which has a 4-byte magic and a 4-byte size."""
    while _read_little_endian(data, position, size=_INT32_BYTES) in _SKIPPABLE_MAGICS:
        size_at = position + _INT32_BYTES
        payload_size = _read_little_endian(data, size_at, size=_INT32_BYTES)
        position = size_at + _INT32_BYTES + payload_size
    return position


def _describe_unsupported_lz4(data: bytes) -> str:
    if not data.startswith(LZ4_MAGIC) or len(data) == len(LZ4_MAGIC):
        return ""

    flags = data[len(LZ4_MAGIC)]
    if not flags & _LZ4_INDEPENDENT:
        return "Kafka rejects an LZ4 frame with linked blocks: it requires independent blocks (bit 5 of the flags)"
    if flags & _LZ4_DICTIONARY:
        return "Kafka rejects an LZ4 frame with a dictionary id (bit 0 of the flags)"

    follows_empty_block = False
    for frame_index, is_empty in _iter_lz4_blocks(data):
        if is_empty:
            follows_empty_block = True
        elif frame_index > 0:
            return "Kafka reads only the first LZ4 frame, but the records continue in another"
        elif follows_empty_block:
            return "Kafka stops at an empty LZ4 block, but the records continue after it"
    return ""


def _iter_lz4_blocks(data: bytes) -> Iterator[tuple[int, bool]]:
    """Yield, for each complete LZ4 block, the index of its frame and whether the block is empty."""
    position = 0
    frame_index = 0
    while data.startswith(LZ4_MAGIC, position):
        flags = _read_little_endian(data, position + len(LZ4_MAGIC), size=1)
        position += len(LZ4_MAGIC) + _LZ4_MIN_DESCRIPTOR_BYTES
        if flags & _LZ4_CONTENT_SIZE:
            position += _LZ4_CONTENT_SIZE_BYTES
        if flags & _LZ4_DICTIONARY:
            position += _LZ4_DICTIONARY_ID_BYTES

        while block_header := _read_little_endian(data, position, size=_LZ4_BLOCK_HEADER_BYTES):
            block_size = block_header & ~_LZ4_UNCOMPRESSED
            position += _LZ4_BLOCK_HEADER_BYTES + block_size
            if flags & _LZ4_BLOCK_CHECKSUM:
                position += _CHECKSUM_BYTES
            if position > len(data):
                return
            yield frame_index, block_header in _LZ4_EMPTY_BLOCK_HEADERS

        position += _LZ4_BLOCK_HEADER_BYTES  # the end mark, which is a block header of zero
        if flags & _LZ4_CONTENT_CHECKSUM:
            position += _CHECKSUM_BYTES
        position = _skip_skippable_frames(data, position)
        frame_index += 1


def _describe_unsupported_snappy(data: bytes) -> str:
    if not data.startswith(XERIAL_MAGIC):
        return ""

    # Kafka does not check the version in the first stream header, only in later ones.
    position = len(XERIAL_HEADER)
    while position < len(data):
        if not data.startswith(XERIAL_MAGIC, position):
            block_size = int.from_bytes(data[position : position + _INT32_BYTES])
            position += _INT32_BYTES + block_size
            continue

        version_at = position + len(XERIAL_MAGIC)
        position += len(XERIAL_HEADER)
        if position > len(data):
            return "Kafka rejects snappy data that end inside a stream header"
        version = int.from_bytes(data[version_at : version_at + _INT32_BYTES], signed=True)
        if version < 1:
            return f"Kafka rejects a concatenated snappy stream of version {version}: it requires at least 1"
    return ""


def _describe_unsupported_zstd(data: bytes) -> str:
    position = _skip_skippable_frames(data, position=0)
    while data.startswith(_ZSTD_MAGIC, position):
        position = _skip_zstd_frame(data, position)
        position = _skip_skippable_frames(data, position)

    # The magic numbers of the draft formats differ from the final magic only in their first byte, which is lower.
    if data.startswith(_ZSTD_MAGIC[1:], position + 1) and data[position] < _ZSTD_MAGIC[0]:
        return "Kafka rejects a frame in a format from before zstd 0.8"
    return ""


def _skip_zstd_frame(data: bytes, position: int) -> int:
    """Return the position after the zstd frame that begins at ``position`` (RFC 8878, section 3.1.1)."""
    descriptor = _read_little_endian(data, position + len(_ZSTD_MAGIC), size=_ZSTD_DESCRIPTOR_BYTES)
    dictionary_id_bytes = _ZSTD_DICTIONARY_ID_BYTES[descriptor & 0b11]
    content_size_bytes = _ZSTD_CONTENT_SIZE_BYTES[descriptor >> 6]
    window_bytes = 1
    if descriptor & _ZSTD_SINGLE_SEGMENT:
        # Such a frame has no window descriptor, and always states its content size.
        window_bytes = 0
        content_size_bytes = max(content_size_bytes, 1)
    position += len(_ZSTD_MAGIC) + _ZSTD_DESCRIPTOR_BYTES + window_bytes + dictionary_id_bytes + content_size_bytes

    is_last_block = False
    while not is_last_block and position < len(data):
        # From the lowest bit up, the header has the last-block flag, two bits for the type, and the size.
        block_header = _read_little_endian(data, position, size=_ZSTD_BLOCK_HEADER_BYTES)
        is_last_block = bool(block_header & 1)
        block_type = (block_header >> 1) & 0b11
        stored_bytes = 1 if block_type == _ZSTD_RLE_BLOCK else block_header >> 3
        position += _ZSTD_BLOCK_HEADER_BYTES + stored_bytes

    if descriptor & _ZSTD_CHECKSUM:
        position += _CHECKSUM_BYTES
    return position
