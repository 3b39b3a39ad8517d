"""Reads message formats 0 and 1. Kafka 4.0 stopped writing them (KIP-724), but still keeps and serves old segments.

Each top-level message counts as a batch. A compressed one wraps further messages in its value.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar

from kafkaproto.records.batch import COMPRESSION_MASK, LENGTH_END, LOG_APPEND_TIME, MAGIC_AT, RecordBatch, iter_batches
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, Compression
from kafkaproto.records.errors import BatchError
from kafkaproto.records.record import Record

_HEADER = struct.Struct(">qiIbb")
"""Offset, length, CRC-32, magic and attributes. Format 1 adds an int64 timestamp."""


@dataclass(slots=True)
class LegacyBatch(RecordBatch):
    """A message. If it is compressed, ``base_offset`` is that of its last record, and ``count`` is still 1."""

    CRC_AT: ClassVar[int] = LENGTH_END

    @classmethod
    def at(cls, data: bytes, position: int, limit: int = DECOMPRESSED_LIMIT) -> LegacyBatch:
        """The message at ``position``, whose length the caller has checked."""
        offset, length, crc, magic, attributes = _HEADER.unpack_from(data, position)
        timestamp = struct.unpack_from(">q", data, position + _HEADER.size)[0] if magic else -1
        attributes &= COMPRESSION_MASK | (LOG_APPEND_TIME if magic else 0)
        size = LENGTH_END + length
        return cls(offset, -1, crc, attributes, 0, timestamp, timestamp, -1, -1, -1, 1, position, size, data, limit)

    @property
    def checksum(self) -> int:
        """The CRC-32 of the current bytes."""
        return zlib.crc32(memoryview(self.data)[self.position + MAGIC_AT : self.position + self.size])

    def key_and_value(self) -> tuple[bytes | None, bytes | None]:
        """Raises ``BatchError`` if they do not fill the message."""
        at, end = self.position + _HEADER.size + 8 * self.magic, self.position + self.size
        fields = []
        for name in ("key", "value"):
            length = int.from_bytes(self.data[at : at + 4], signed=True)
            start, at = at + 4, at + 4 + max(length, 0)
            if at > end:
                raise BatchError(f"{length} bytes exceed the message", (name, start - 4))
            fields.append(None if length < 0 else self.data[start:at])
        self.check_end(at, end)
        return fields[0], fields[1]

    def messages(self) -> Iterator[LegacyBatch]:
        """This message, or those it wraps, with absolute offsets and effective timestamps. Raises ``BatchError``."""
        if self.compression is Compression.NONE:
            yield self
            return
        data = self._unwrap()
        # Format 1 has relative inner offsets. Some producers leave the wrapper's offset at 0.
        shift = 0
        if self.magic and self.base_offset:
            for message in self._wrapped(data):
                shift = self.base_offset - message.base_offset
        for message in self._wrapped(data):
            message.base_offset += shift
            if self.has_log_append_time:
                message.max_timestamp = self.max_timestamp
            yield message

    def record(self) -> Record:
        """The record of an uncompressed message."""
        key, value = self.key_and_value()
        return Record(value, key=key, offset=self.base_offset, timestamp=self.max_timestamp)

    def __iter__(self) -> Iterator[Record]:
        return map(LegacyBatch.record, self.messages())

    def records(self) -> list[Record]:
        return list(self)

    def _unwrap(self) -> bytes:
        value = self.key_and_value()[1] or b""
        if self.magic == 0 and self.compression is Compression.LZ4 and len(value) > 4:
            value = _repair_lz4_header(value)
        return self._decompressed(value, self.position + self.size - len(value))

    def _wrapped(self, data: bytes) -> Iterator[LegacyBatch]:
        for message in iter_batches(data, verify=False, legacy=True):
            if not isinstance(message, LegacyBatch) or message.compression is not Compression.NONE:
                raise BatchError("expected an uncompressed message of format 0 or 1", ("value", self.position))
            yield message


def _repair_lz4_header(frame: bytes) -> bytes:
    """Recompute the header checksum, which format 0 gets wrong (KIP-57): one byte of the descriptor's xxHash32."""
    end = 14 if frame[4] & 8 else 6
    descriptor = frame[4:end]
    words = len(descriptor) // 4

    def mix(value: int, bits: int, prime: int) -> int:
        value %= 2**32
        return (value << bits | value >> 32 - bits) * prime % 2**32

    digest = 374761393 + len(descriptor)
    for word in struct.unpack_from(f"<{words}I", descriptor):
        digest = mix(digest + word * 3266489917, 17, 668265263)
    for byte in descriptor[4 * words :]:
        digest = mix(digest + byte * 374761393, 11, 2654435761)
    for shift, prime in ((15, 2246822519), (13, 3266489917), (16, 1)):
        digest = (digest ^ digest >> shift) * prime % 2**32
    return frame[:end] + bytes([digest >> 8 & 255]) + frame[end + 1 :]
