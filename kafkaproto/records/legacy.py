"""Reads message formats 0 and 1. Kafka 4.0 stopped writing them (KIP-724), but still keeps and serves old segments.

Each top-level message is treated as a batch. A compressed message wraps further messages in its value.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar

from kafkaproto.records.batch import COMPRESSION_MASK, LENGTH_END, LOG_APPEND_TIME, MAGIC_AT, RecordBatch, iter_batches
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, LZ4_MAGIC, Compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.record import Record

_HEADER = struct.Struct(">qiIbb")
"""The header of a message: offset, length, CRC-32, magic and attributes. Format 1 adds a timestamp."""
_TIMESTAMP = struct.Struct(">q")
_LENGTH_BYTES = 4
"""The size of the length prefix of a key or value."""

_LZ4_CONTENT_SIZE = 0x08
"""The flag of an LZ4 frame whose descriptor includes an 8-byte content size."""

_XXHASH_PRIME_1 = 2654435761
_XXHASH_PRIME_2 = 2246822519
_XXHASH_PRIME_3 = 3266489917
_XXHASH_PRIME_4 = 668265263
_XXHASH_PRIME_5 = 374761393
_UINT32_MASK = 0xFFFF_FFFF


@dataclass(slots=True)
class LegacyBatch(RecordBatch):
    """A message of format 0 or 1, presented as a batch.

    If the message is compressed, ``base_offset`` is the offset of its last record, and ``count`` is still 1.
    """

    CRC_AT: ClassVar[int] = LENGTH_END

    @classmethod
    def at(cls, data: bytes, position: int, limit: int = DECOMPRESSED_LIMIT, origin: int = 0) -> LegacyBatch:
        """Decode the header of the message at ``position``. The caller must have validated its length."""
        offset, length, crc, magic, attributes = _HEADER.unpack_from(data, position - origin)
        if magic == 0:
            timestamp = -1
            attributes &= COMPRESSION_MASK
        else:
            timestamp = _TIMESTAMP.unpack_from(data, position - origin + _HEADER.size)[0]
            attributes &= COMPRESSION_MASK | LOG_APPEND_TIME

        return cls(
            base_offset=offset,
            leader_epoch=-1,
            crc=crc,
            attributes=attributes,
            last_offset_delta=0,
            base_timestamp=timestamp,
            max_timestamp=timestamp,
            producer_id=-1,
            producer_epoch=-1,
            base_sequence=-1,
            count=1,
            position=position,
            size=LENGTH_END + length,
            data=data,
            limit=limit,
            origin=origin,
        )

    @property
    def checksum(self) -> int:
        """The CRC-32 computed from the bytes of the message, as opposed to the stored ``crc``."""
        return zlib.crc32(self.raw[MAGIC_AT:])

    def key_and_value(self) -> tuple[bytes | None, bytes | None]:
        """Return the key and the raw value. Raises ``BatchError`` unless they fill the message exactly."""
        position = self.position + _HEADER.size
        if self.magic == 1:
            position += _TIMESTAMP.size
        end = self.position + self.size

        fields: list[bytes | None] = []
        for name in ("key", "value"):
            length_at = position
            start = length_at + _LENGTH_BYTES
            length = int.from_bytes(self.data[length_at - self.origin : start - self.origin], signed=True)
            position = start + max(length, 0)
            if position > end:
                raise BatchError(f"{length} bytes exceed the message", (name, length_at))
            field = None if length < 0 else self.data[start - self.origin : position - self.origin]
            fields.append(field)

        self.check_end(position, end)
        key, value = fields
        return key, value

    def messages(self) -> Iterator[LegacyBatch]:
        """Yield this message, or the messages that it wraps, with absolute offsets and effective timestamps.

        Raises ``BatchError`` for an invalid message.
        """
        if self.compression is Compression.NONE:
            yield self
            return
        data = self._decompress_value()

        # In format 1, the inner offsets are relative, and the wrapper has the absolute offset of the last message.
        # Some producers leave the wrapper's offset at 0, in which case the inner offsets are used as they are.
        offset_shift = 0
        if self.magic == 1 and self.base_offset != 0:
            # Only the last iteration counts. The messages are not kept, which bounds the memory.
            for message in self._iter_inner_messages(data):
                offset_shift = self.base_offset - message.base_offset

        for message in self._iter_inner_messages(data):
            message.base_offset += offset_shift
            if self.has_log_append_time:
                message.max_timestamp = self.max_timestamp
            yield message

    def record(self) -> Record:
        """Convert an uncompressed message to a record."""
        key, value = self.key_and_value()
        return Record(value, key=key, offset=self.base_offset, timestamp=self.max_timestamp)

    def __iter__(self) -> Iterator[Record]:
        return map(LegacyBatch.record, self.messages())

    def records(self) -> list[Record]:
        return list(self)

    def _decompress_value(self) -> bytes:
        _, value = self.key_and_value()
        value = value or b""
        if self.magic == 0 and self.compression is Compression.LZ4 and len(value) > len(LZ4_MAGIC):
            value = _repair_lz4_header(value)
        value_at = self.position + self.size - len(value)
        return self._decompress(value, value_at)

    def _iter_inner_messages(self, data: bytes) -> Iterator[LegacyBatch]:
        for message in iter_batches(data, verify=False, legacy=True):
            if not isinstance(message, LegacyBatch) or message.compression is not Compression.NONE:
                raise BatchError("expected an uncompressed message of format 0 or 1", ("value", self.position))
            yield message


def _repair_lz4_header(frame: bytes) -> bytes:
    """Return an LZ4 frame with its header checksum recomputed, because format 0 computes it incorrectly (KIP-57).

    The checksum follows the frame descriptor, and is the second byte of the descriptor's xxHash32.
    """
    descriptor_at = len(LZ4_MAGIC)
    flags = frame[descriptor_at]
    checksum_at = descriptor_at + 2  # flags and block size
    if flags & _LZ4_CONTENT_SIZE:
        checksum_at += 8

    checksum = (_compute_xxhash32(frame[descriptor_at:checksum_at]) >> 8) & 0xFF
    return frame[:checksum_at] + bytes([checksum]) + frame[checksum_at + 1 :]


def _compute_xxhash32(data: bytes) -> int:
    """Compute xxHash32 with seed 0. Only the algorithm for fewer than 16 bytes is implemented."""
    digest = _XXHASH_PRIME_5 + len(data)

    lane_count = len(data) // 4
    for lane in struct.unpack_from(f"<{lane_count}I", data):
        digest = _rotate_left(digest + lane * _XXHASH_PRIME_3, bits=17) * _XXHASH_PRIME_4
    for byte in data[4 * lane_count :]:
        digest = _rotate_left(digest + byte * _XXHASH_PRIME_5, bits=11) * _XXHASH_PRIME_1
    digest &= _UINT32_MASK

    # The final avalanche spreads every input bit over the whole digest.
    digest = ((digest ^ (digest >> 15)) * _XXHASH_PRIME_2) & _UINT32_MASK
    digest = ((digest ^ (digest >> 13)) * _XXHASH_PRIME_3) & _UINT32_MASK
    return digest ^ (digest >> 16)


def _rotate_left(value: int, bits: int) -> int:
    """Rotate the lowest 32 bits of a value."""
    value &= _UINT32_MASK
    return ((value << bits) | (value >> (32 - bits))) & _UINT32_MASK
