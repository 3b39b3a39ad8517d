"""Decodes record batches of message format 2 (KIP-98). The records of a batch are decoded on demand.

    for batch in iter_batches(data):
        for record in batch: ...

    data = encode_batch([Record(b"value", offset=7, timestamp=now_ms)], leader_epoch=3)

The offsets and timestamps of records are absolute, not deltas. The checksum does not cover the base offset, length and
leader epoch, so ``restamp`` can assign a batch its place in a log, as a leader does.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING, ClassVar

from kafkaproto.common.buffers import view_bytes
from kafkaproto.records.backend import P, Programs, build_batch_codec, read_metadata, read_records
from kafkaproto.records.compression import DECOMPRESSED_LIMIT, Compression, TooLargeError, decompress
from kafkaproto.records.errors import BatchCutShortError, BatchError, ChecksumError, DecompressedSizeError, MagicError
from kafkaproto.records.record import Record
from kafkaproto.records.record_decoder import MIN_RECORD

if TYPE_CHECKING:
    from typing_extensions import Buffer

HEADER = struct.Struct(">qiibIhiqqqhii")
"""The batch header: base offset, length, leader epoch, magic, checksum, attributes, last offset delta, base timestamp,
maximum timestamp, producer id, producer epoch, base sequence and record count."""

MAGIC = 2
"""The current message format."""
_MIN_SIZES = {0: 26, 1: 34, MAGIC: HEADER.size}
"""The size of the smallest batch in each message format."""

# Positions of fields within the header.
LENGTH_AT = 8
LENGTH_END = 12
"""The end of the length field. The length counts only the bytes after this position."""
MAGIC_AT = 16
ATTRIBUTES_AT = 21
"""The position of the attributes, where the checksummed part of a batch begins."""
_COUNT_AT = HEADER.size - 4

# Bits of the attributes.
COMPRESSION_MASK = 0x07
LOG_APPEND_TIME = 0x08
TRANSACTIONAL = 0x10
CONTROL = 0x20
DELETE_HORIZON = 0x40

_HEADER_START = struct.Struct(">qiib")
"""The header up to the magic, which has the same position in every message format."""
_RECORDS_PER_CHUNK = 1024
"""The number of records that iteration decodes at a time."""
_SEQUENCE_LIMIT = 2**31


@dataclass(slots=True)
class RecordBatch:
    """A record batch, with the fields of its header. Each iteration decodes the records again.

    ``position`` is where the batch begins in the buffer that it was decoded from, and ``size`` is its size in bytes,
    including the header. ``data`` is that buffer from ``origin`` on. The origin is 0, unless the buffer was not a
    ``bytes`` object and only the batch was copied. ``limit`` is the maximum size of the decompressed records.

    The class is not frozen, because a frozen object takes five times as long to create, and a log may have millions of
    batches.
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
    origin: int = field(repr=False, default=0)

    CRC_AT: ClassVar[int] = MAGIC_AT + 1

    @property
    def magic(self) -> int:
        """The message format."""
        return self.data[self.position - self.origin + MAGIC_AT]

    @property
    def last_offset(self) -> int:
        return self.base_offset + self.last_offset_delta

    @property
    def last_sequence(self) -> int:
        """The sequence number of the last record, or -1 without a producer. Sequences wrap to 0 after 2³¹-1."""
        if self.base_sequence == -1:
            return -1
        sequence = self.base_sequence + self.last_offset_delta
        return sequence if sequence < _SEQUENCE_LIMIT else sequence - _SEQUENCE_LIMIT

    @property
    def compression(self) -> Compression:
        """The compression codec. Raises ``BatchError`` if the codec is unknown."""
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
        """Whether every record has the maximum timestamp of the batch instead of its own timestamp."""
        return bool(self.attributes & LOG_APPEND_TIME)

    @property
    def delete_horizon_ms(self) -> int | None:
        """The time in ms from which tombstones may be deleted (KIP-534), or ``None`` if the batch has no horizon.

        The horizon is stored in the base timestamp.
        """
        return self.base_timestamp if self.attributes & DELETE_HORIZON else None

    @property
    def raw(self) -> bytes:
        """All bytes of the batch."""
        start = self.position - self.origin
        return self.data[start : start + self.size]

    @property
    def checksum(self) -> int:
        """The CRC-32C computed from the bytes of the batch, as opposed to the stored ``crc``."""
        return _compute_checksum(self.data, self.position - self.origin, self.size)

    @property
    def is_valid(self) -> bool:
        """Whether the computed checksum matches the checksum in the header."""
        return self.checksum == self.crc

    def check(self) -> None:
        """Raise ``ChecksumError`` unless the computed checksum matches the checksum in the header."""
        checksum = self.checksum
        if checksum != self.crc:
            reason = f"the checksum is {checksum}, the header says {self.crc}"
            raise ChecksumError(reason, ("crc", self.position + self.CRC_AT))

    def __iter__(self) -> Iterator[Record]:
        """Decode the records lazily, so that an error is raised only when iteration reaches its chunk of records.

        Raises ``BatchError`` for an invalid record, and ``DecompressedSizeError`` if the records exceed ``limit``.
        """
        return self._iter_in_chunks()

    def _iter_in_chunks(self) -> Iterator[Record]:
        return chain.from_iterable(self._iter_chunks())

    def _iter_chunks(self) -> Iterator[list[Record]]:
        data, pos, origin = self._isolate_records()
        for first_index in range(0, self.count, _RECORDS_PER_CHUNK):
            chunk_size = min(_RECORDS_PER_CHUNK, self.count - first_index)
            records, pos = self._decode_records(data, pos, origin, first_index=first_index, count=chunk_size)
            yield records
        self.check_end(origin + pos, origin + len(data))

    def records(self) -> list[Record]:
        """Decode all records at once. Raises the same errors as iteration."""
        if IN_C is not None and (records := IN_C.read_records(self)) is not None:
            return records
        data, pos, origin = self._isolate_records()
        records, pos = self._decode_records(data, pos, origin, first_index=0, count=self.count)
        self.check_end(origin + pos, origin + len(data))
        return records

    def metadata(self, programs: Programs, pair: type[P]) -> tuple[P, ...] | None:
        """Decode all metadata records into messages in one call, each in a ``pair`` with its version.

        Returns ``None`` if a record has no decoder in ``programs`` or is rejected. The caller must then decode the
        records one by one.
        """
        data, pos, _ = self._isolate_records()
        result = read_metadata(data, pos, self.count, programs, pair)
        if result is None:
            return None
        pairs, end = result
        return pairs if end == len(data) else None

    def record_bytes(self) -> tuple[bytes, int, int]:
        """Return the same as ``record_span``, but with the buffer cut off at the end of the records."""
        data, start, end = self.record_span()
        return data[:end], start, end

    def record_span(self) -> tuple[bytes, int, int]:
        """Return a buffer that holds the uncompressed records, and their start and end positions in it."""
        data = self.data
        start = self.position - self.origin + HEADER.size
        end = start - HEADER.size + self.size
        if self.attributes & COMPRESSION_MASK:
            data = self._decompress(data[start:end], self.origin + start)
            start = 0
            end = len(data)

        if not 0 <= self.count * MIN_RECORD <= end - start:
            reason = f"{self.count} records, but there are {end - start} bytes of them"
            raise BatchError(reason, ("count", self.position + _COUNT_AT))
        return data, start, end

    def _isolate_records(self) -> tuple[bytes, int, int]:
        """Return a buffer that ends with the records, the start of the records in it, and the buffer's origin.

        The origin is the position of the buffer within the caller's or the decompressed one, to which errors refer.

        The decoders stop only at the end of their buffer, so later batches must be cut off. The slice omits the earlier
        batches too, because copying them for each batch would take quadratic time.
        """
        data, start, end = self.record_span()
        origin = 0 if self.attributes & COMPRESSION_MASK else self.origin
        if end == len(data):
            return data, start, origin
        return data[start:end], 0, origin + start

    def _decompress(self, data: bytes, position: int) -> bytes:
        """Decompress ``data`` with the codec of this batch. Errors are reported at ``position``."""
        compression = self.compression
        try:
            return decompress(compression, data, self.limit)
        except TooLargeError:
            reason = f"{len(data)} bytes of {compression.name.lower()} are more than {self.limit} bytes decompressed"
            raise DecompressedSizeError(reason, ("records", position)) from None
        except ValueError as error:
            raise BatchError(f"invalid {compression.name.lower()}: {error}", ("records", position)) from None

    def _decode_records(
        self, data: bytes, pos: int, origin: int, *, first_index: int, count: int
    ) -> tuple[list[Record], int]:
        """Decode ``count`` records from the result of ``_isolate_records``. Return them and the position after them."""
        try:
            records, pos = read_records(data, pos, first_index, count, self.base_offset, self.base_timestamp)
        except BatchError as error:
            raise BatchError(error.reason, (error.path, origin + error.offset)) from None

        if self.has_log_append_time:
            for record in records:
                record.timestamp = self.max_timestamp
        return records, pos

    def check_end(self, pos: int, end: int) -> None:
        """Raise ``BatchError`` if bytes remain between ``pos``, where the last record ended, and ``end``."""
        if pos != end:
            raise BatchError(f"{end - pos} bytes left over after {self.count} records", ("records", pos))


IN_C = build_batch_codec(RecordBatch)
"""Handles valid batches of format 2 in one call each. The Python code handles all others, and explains errors."""
if IN_C is not None:
    # This falls back to ``_iter_in_chunks``.
    RecordBatch.__iter__ = IN_C  # type: ignore[method-assign]


def _compute_checksum(data: bytes, position: int, size: int) -> int:
    # A memoryview avoids copying the batch, which can be large.
    checksummed = memoryview(data)[position + ATTRIBUTES_AT : position + size]
    crc32c = _import_crc32c()
    return crc32c(checksummed)


@cache
def _import_crc32c() -> Callable[[memoryview], int]:
    """Import ``crc32c`` on first use. The result is cached, because even a repeated import statement takes time."""
    from crc32c import crc32c

    return crc32c


def batch_size(start: bytes, position: int = 0, *, legacy: bool = False) -> int:
    """Return the size of a batch in bytes, given at least its first 17 bytes.

    Raises ``BatchCutShortError`` for fewer bytes, ``MagicError`` for another message format, and ``BatchError`` for a
    length that is too small. Offsets in errors count from ``position``. ``legacy`` also accepts formats 0 and 1.
    """
    if len(start) < _HEADER_START.size:
        raise BatchCutShortError(f"{len(start)} bytes, less than the start of a batch", ("", position))
    _, length, _, magic = _HEADER_START.unpack_from(start)

    is_supported = magic == MAGIC or (legacy and magic in _MIN_SIZES)
    if not is_supported:
        status = "older than Kafka 0.11 and written by no release since 4.0" if magic in {0, 1} else "unknown"
        raise MagicError(f"message format {magic} is {status}", ("magic", position + MAGIC_AT))

    size = LENGTH_END + int(length)
    if size < _MIN_SIZES[magic]:
        raise BatchError(f"a length of {length} bytes, less than a header's", ("length", position + LENGTH_AT))
    return size


def _measure_batch(data: bytes | memoryview, position: int, *, legacy: bool) -> int:
    """Return the size of the batch at ``position``, which must be complete."""
    size = batch_size(bytes(data[position : position + _HEADER_START.size]), position, legacy=legacy)
    if size > len(data) - position:
        reason = f"a batch of {size} bytes, but only {len(data) - position} are left"
        raise BatchCutShortError(reason, ("length", position + LENGTH_AT))
    return size


def decode_batch(
    data: Buffer,
    position: int = 0,
    *,
    verify: bool = True,
    limit: int = DECOMPRESSED_LIMIT,
    legacy: bool = False,
) -> RecordBatch:
    """Decode the header of the batch that begins at ``position``. The bytes after the batch are ignored.

    ``verify`` checks the checksum immediately. ``limit`` is the maximum size of the decompressed records. ``legacy``
    also accepts message formats 0 and 1, and returns a ``LegacyBatch`` for them.

    Raises ``BatchError`` or a subclass. An invalid record is detected only when the records are decoded.
    """
    if IN_C is not None and (batch := IN_C.read_header(data, position, verify, limit)) is not None:
        return batch

    if type(data) is bytes:
        size = _measure_batch(data, position, legacy=legacy)
        origin = 0
    else:
        # Any other buffer may change, so the batch gets a copy of its own bytes.
        with view_bytes(data) as view:
            size = _measure_batch(view, position, legacy=legacy)
            data = view[position : position + size].tobytes()
        origin = position

    if data[position - origin + MAGIC_AT] == MAGIC:
        # The fields of RecordBatch are in header order, without the length and the magic.
        base_offset, _, leader_epoch, _, *rest = HEADER.unpack_from(data, position - origin)
        batch = RecordBatch(base_offset, leader_epoch, *rest, position, size, data, limit, origin)  # type: ignore[call-arg]
    else:
        # Imported here because the module ``legacy`` imports this module.
        from kafkaproto.records.legacy import LegacyBatch

        batch = LegacyBatch.at(data, position, limit, origin)

    if verify:
        batch.check()
    if batch.count < 0:
        raise BatchError(f"{batch.count} records", ("count", position + _COUNT_AT))
    return batch


def iter_batches(
    data: Buffer,
    position: int = 0,
    *,
    verify: bool = True,
    limit: int = DECOMPRESSED_LIMIT,
    legacy: bool = False,
) -> Iterator[RecordBatch]:
    """Yield each batch in a buffer of consecutive batches, such as the records of a fetch response.

    Raises the errors of ``decode_batch``. If the last batch is truncated, all earlier batches are yielded before
    ``BatchCutShortError`` is raised. Each batch is read when the iteration reaches it. Raises ``RuntimeError`` if the
    buffer is resized in between, because the next batch may have moved.
    """
    # No view is kept while the caller runs, because it would prevent the caller from closing an mmap after an error.
    if type(data) is not bytes and not memoryview(data).c_contiguous:
        data = bytes(data)
    end = len(data) if type(data) is bytes else memoryview(data).nbytes
    while position < end:
        if type(data) is not bytes and memoryview(data).nbytes != end:
            raise RuntimeError("the buffer was resized during iteration; iterate over bytes(buffer) instead")
        # The call of decode_batch would be a large part of a small batch's time.
        batch = None if IN_C is None else IN_C.read_header(data, position, verify, limit)
        if batch is None:
            batch = decode_batch(data, position, verify=verify, limit=limit, legacy=legacy)
        yield batch
        position += batch.size


def restamp(data: bytes, base_offset: int, leader_epoch: int) -> bytes:
    """Return a batch with a new base offset and leader epoch. Its checksum stays valid.

    Raises the errors of ``batch_size``.
    """
    batch_size(data)  # Called only to validate the start of the header.
    length = data[LENGTH_AT:LENGTH_END]
    return struct.pack(">q", base_offset) + length + struct.pack(">i", leader_epoch) + data[MAGIC_AT:]
