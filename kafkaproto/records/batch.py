"""Record batches of format 2 (KIP-98). Their records are decoded on demand.

    for batch in iter_batches(data):
        for record in batch: ...

    data = encode_batch([Record(b"value", offset=7, timestamp=now_ms)], leader_epoch=3)

Offsets and timestamps of records are absolute, not deltas. The checksum does not cover base offset, length and leader
epoch. So ``restamp`` can give a batch its place in a log, as a leader does.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cache
from itertools import chain
from typing import ClassVar

from kafkaproto.records.backend import P, Programs, read_metadata, read_records
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, Compression, TooLargeError, decompress
from kafkaproto.records.errors import BatchCutShortError, BatchError, ChecksumError, DecompressedSizeError, MagicError
from kafkaproto.records.record import Record
from kafkaproto.records.record_decoder import MIN_RECORD

HEADER = struct.Struct(">qiibIhiqqqhii")
"""Base offset, length, leader epoch, magic, checksum, attributes, last offset delta, base and maximal timestamp,
producer id and epoch, base sequence, count."""

MAGIC, MAGIC_AT = 2, 16
_MIN_SIZES = {0: 26, 1: 34, MAGIC: HEADER.size}
"""The size of the smallest batch in each message format."""

LENGTH_END = 12
"""The length of a batch does not count these first bytes."""

ATTRIBUTES_AT = 21
"""Where the checksummed part begins."""

COMPRESSION_MASK, LOG_APPEND_TIME, TRANSACTIONAL, CONTROL, DELETE_HORIZON = 0x07, 0x08, 0x10, 0x20, 0x40
"""Bits of the attributes."""

_COUNT_AT = HEADER.size - 4
_START = struct.Struct(">qiib")
_CHUNK = 1024


@dataclass(slots=True)
class RecordBatch:
    """A batch, with the fields of its header. Each iteration decodes the records again.

    ``position`` is where the batch begins in ``data``. ``size`` is the number of its bytes, including the header.

    The class isn't frozen, since making a frozen object takes five times as long, and a log may have millions.
    """

    base_offset: int
    leader_epoch: int
    crc: int
    attributes: int
    last_offset_delta: int
    base_timestamp: int
    max_timestamp: int
    producer_id: int
    producer_epoch: int
    base_sequence: int
    count: int
    position: int
    size: int
    data: bytes = field(repr=False)
    limit: int = field(repr=False, default=DECOMPRESSED_LIMIT)

    CRC_AT: ClassVar[int] = MAGIC_AT + 1

    @property
    def magic(self) -> int:
        """The message format."""
        return self.data[self.position + MAGIC_AT]

    @property
    def last_offset(self) -> int:
        return self.base_offset + self.last_offset_delta

    @property
    def last_sequence(self) -> int:
        """The sequence of the last record, or -1 without a producer. After 2³¹-1, sequences start again at 0."""
        last = self.base_sequence + self.last_offset_delta
        return -1 if self.base_sequence == -1 else last if last < 2**31 else last - 2**31

    @property
    def compression(self) -> Compression:
        """Raises ``BatchError`` for an unknown codec."""
        try:
            return Compression(self.attributes & COMPRESSION_MASK)
        except ValueError:
            reason = f"unknown compression codec {self.attributes & COMPRESSION_MASK}"
            raise BatchError(reason, ("attributes", self.position + ATTRIBUTES_AT)) from None

    @property
    def is_control(self) -> bool:
        return bool(self.attributes & CONTROL)

    @property
    def is_transactional(self) -> bool:
        return bool(self.attributes & TRANSACTIONAL)

    @property
    def has_log_append_time(self) -> bool:
        """Whether the timestamp of each record is the maximal timestamp of the batch."""
        return bool(self.attributes & LOG_APPEND_TIME)

    @property
    def delete_horizon_ms(self) -> int | None:
        """From when on tombstones may be deleted, in ms (KIP-534).

        A batch that has this keeps it in its base timestamp.
        """
        return self.base_timestamp if self.attributes & DELETE_HORIZON else None

    @property
    def raw(self) -> bytes:
        """All bytes of the batch."""
        return self.data[self.position : self.position + self.size]

    @property
    def checksum(self) -> int:
        """The CRC-32C of the bytes as they are now."""
        return _checksum(self.data, self.position, self.size)

    @property
    def is_valid(self) -> bool:
        """Whether the checksum is the one in the header."""
        return self.checksum == self.crc

    def check(self) -> None:
        """Raise ``ChecksumError`` unless the batch is valid."""
        found = self.checksum
        if found != self.crc:
            reason = f"the checksum is {found}, the header says {self.crc}"
            raise ChecksumError(reason, ("crc", self.position + self.CRC_AT))

    def __iter__(self) -> Iterator[Record]:
        """The records one after the other. An error is raised only when its place is reached.

        Raises ``BatchError`` for broken records, and ``DecompressedSizeError`` if they take more than ``limit`` bytes.
        """
        return chain.from_iterable(self._chunks())

    def _chunks(self) -> Iterator[list[Record]]:
        data, pos, origin = self._isolate_records()
        for done in range(0, self.count, _CHUNK):
            records, pos = self._read(data, pos, origin, done, min(_CHUNK, self.count - done))
            yield records
        self.check_end(origin + pos, origin + len(data))

    def records(self) -> list[Record]:
        """All records at once. Raises the same errors as iterating."""
        data, pos, origin = self._isolate_records()
        records, pos = self._read(data, pos, origin, 0, self.count)
        self.check_end(origin + pos, origin + len(data))
        return records

    def metadata(self, programs: Programs, pair: type[P]) -> tuple[P, ...] | None:
        """All metadata records as messages, each in a ``pair`` with its version. They are read in one call.

        ``None`` if a record has none of these ``programs``, or is rejected. The records are then to be read one by one.
        """
        data, pos, _ = self._isolate_records()
        found = read_metadata(data, pos, self.count, programs, pair)
        return found[0] if found is not None and found[1] == len(data) else None

    def record_bytes(self) -> tuple[bytes, int, int]:
        """Like ``record_span``, but the bytes end with the records."""
        data, start, end = self.record_span()
        return data[:end], start, end

    def record_span(self) -> tuple[bytes, int, int]:
        """The bytes that hold the records, where these begin, and where they end."""
        data, start, end = self.data, self.position + HEADER.size, self.position + self.size
        if self.attributes & COMPRESSION_MASK:
            data = self._decompressed(data[start:end], start)
            start, end = 0, len(data)
        if not 0 <= self.count * MIN_RECORD <= end - start:
            reason = f"{self.count} records, but there are {end - start} bytes of them"
            raise BatchError(reason, ("count", self.position + _COUNT_AT))
        return data, start, end

    def _isolate_records(self) -> tuple[bytes, int, int]:
        """Bytes that end with the records, where these begin, and the offset of those bytes in ``record_span``.

        The readers stop only at the end of their bytes. Copying the earlier batches would take quadratic time.
        """
        data, start, end = self.record_span()
        return (data, start, 0) if end == len(data) else (data[start:end], 0, start)

    def _decompressed(self, data: bytes, at: int) -> bytes:
        compression = self.compression
        try:
            return decompress(compression, data, self.limit)
        except TooLargeError:
            reason = f"{len(data)} bytes of {compression.name.lower()} are more than {self.limit} bytes decompressed"
            raise DecompressedSizeError(reason, ("records", at)) from None
        except ValueError as error:
            raise BatchError(f"invalid {compression.name.lower()}: {error}", ("records", at)) from None

    def _read(self, data: bytes, pos: int, origin: int, index: int, count: int) -> tuple[list[Record], int]:
        try:
            records, pos = read_records(data, pos, index, count, self.base_offset, self.base_timestamp)
        except BatchError as error:
            raise BatchError(error.reason, (error.path, origin + error.offset)) from None
        if self.has_log_append_time:
            for record in records:
                record.timestamp = self.max_timestamp
        return records, pos

    def check_end(self, pos: int, end: int) -> None:
        """Raise ``BatchError`` unless the records, which were read up to ``pos``, are all there is."""
        if pos != end:
            raise BatchError(f"{end - pos} bytes left over after {self.count} records", ("records", pos))


def _checksum(data: bytes, position: int, size: int) -> int:
    # A batch can be large, and a slice would copy it.
    return _crc32c()(memoryview(data)[position + ATTRIBUTES_AT : position + size])


@cache
def _crc32c() -> Callable[[memoryview], int]:
    """Imported on first use, and cached because even a repeated import statement takes time."""
    from crc32c import crc32c

    return crc32c


def batch_size(start: bytes, position: int = 0, *, legacy: bool = False) -> int:
    """The size of a batch in bytes, from at least its first 17 bytes.

    Raises ``BatchCutShortError`` for fewer bytes, ``MagicError`` for another format, and ``BatchError`` for a length
    that no batch has. Offsets in errors count from ``position``. ``legacy`` also accepts formats 0 and 1.
    """
    if len(start) < _START.size:
        raise BatchCutShortError(f"{len(start)} bytes, less than the start of a batch", ("", position))
    _, length, _, magic = _START.unpack_from(start)
    if magic != MAGIC and not (legacy and magic in _MIN_SIZES):
        what = "older than Kafka 0.11 and written by no release since 4.0" if magic in {0, 1} else "unknown"
        raise MagicError(f"message format {magic} is {what}", ("magic", position + MAGIC_AT))
    size = LENGTH_END + int(length)
    if size < _MIN_SIZES[magic]:
        raise BatchError(f"a length of {length} bytes, less than a header's", ("length", position + 8))
    return size


def decode_batch(
    data: bytes, position: int = 0, *, verify: bool = True, limit: int = DECOMPRESSED_LIMIT, legacy: bool = False
) -> RecordBatch:
    """The batch that begins at ``position``. The bytes after it are ignored.

    ``verify`` checks the checksum now. ``limit`` is how many bytes the records may take when they are decompressed.
    ``legacy`` also accepts message formats 0 and 1, as a ``LegacyBatch``.
    Raises ``BatchError`` or one of its kinds. Errors in single records are found only when these are read.
    """
    data = bytes(data)
    size = batch_size(data[position : position + _START.size], position, legacy=legacy)
    if size > len(data) - position:
        reason = f"a batch of {size} bytes, but only {len(data) - position} are left"
        raise BatchCutShortError(reason, ("length", position + 8))
    if data[position + MAGIC_AT] == MAGIC:
        # The class has its fields in the order of the header, but without length and format.
        base_offset, _, leader_epoch, _, *rest = HEADER.unpack_from(data, position)
        batch = RecordBatch(base_offset, leader_epoch, *rest, position, size, data, limit)  # type: ignore[call-arg]
    else:
        from kafkaproto.records.legacy import LegacyBatch

        batch = LegacyBatch.at(data, position, limit)
    if verify:
        batch.check()
    if batch.count < 0:
        raise BatchError(f"{batch.count} records", ("count", position + _COUNT_AT))
    return batch


def iter_batches(
    data: bytes, position: int = 0, *, verify: bool = True, limit: int = DECOMPRESSED_LIMIT, legacy: bool = False
) -> Iterator[RecordBatch]:
    """The batches of data that hold nothing else, such as the records of a fetch response.

    Raises the errors of ``decode_batch``. If the last batch is cut short, all others come before its
    ``BatchCutShortError``.
    """
    data = bytes(data)
    while position < len(data):
        batch = decode_batch(data, position, verify=verify, limit=limit, legacy=legacy)
        yield batch
        position += batch.size


def restamp(data: bytes, base_offset: int, leader_epoch: int) -> bytes:
    """The batch with another offset and epoch. Its checksum stays valid. Raises the errors of ``batch_size``."""
    batch_size(data)
    return struct.pack(">q", base_offset) + data[8:12] + struct.pack(">i", leader_epoch) + data[16:]
