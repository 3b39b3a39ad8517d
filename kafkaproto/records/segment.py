"""Reads and recovers log segments, which are files of batches that are named after their base offset.

Only one batch and a small window of the file are in memory at a time. A crash may truncate the last write, and that
tail should be dropped. An invalid batch anywhere else is corruption, and the batches after it still have value.
``BatchFile.broken_end`` distinguishes the two; Kafka's recovery drops everything after the first invalid batch.

Offset and time indexes are not written here, because Kafka rebuilds them if they are missing.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, Self

from kafkaproto.records.batch import HEADER, IN_C, LENGTH_AT, LENGTH_END, MAGIC, RecordBatch, batch_size, decode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.errors import BatchCutShortError, BatchError, LogError
from kafkaproto.records.files import open_private, sync_directory

PAGE = 4096
"""The number of bytes that the operating system writes to disk as a unit: all of them or none."""

SEGMENT_SUFFIX = ".log"
INDEX_SUFFIX = ".index"
TIME_INDEX_SUFFIX = ".timeindex"
_SEGMENT_NAME = re.compile(r"([0-9]{20})\.log")

_BATCH_START = re.compile(
    rb"\0(?=.{15}"  # base offset, length and leader epoch
    rb"%c"  # magic
    rb".{4}\0)" % MAGIC,  # checksum, and the first byte of the attributes
    re.DOTALL,
)
"""Matches where a batch may begin: the magic is in place, and the base offset and attributes begin with a zero byte."""

_WINDOW_BYTES = 64 * 1024
_SEARCH_CHUNK_BYTES = 1024 * 1024
_SEARCH_COST_FACTOR = 16
"""The search for a valid batch may spend this many bytes on validating candidates for each byte that it searches."""


def segment_name(base_offset: int) -> str:
    """Return the file name of the segment with this base offset, such as ``00000000000000000042.log``."""
    return f"{base_offset:020d}{SEGMENT_SUFFIX}"


def segment_base_offset(path: Path) -> int | None:
    """Return the base offset in a segment's file name, or ``None`` if the name is not that of a segment."""
    match = _SEGMENT_NAME.fullmatch(path.name)
    return int(match[1]) if match else None


@dataclass(frozen=True, slots=True)
class Recovery:
    """The result of recovering a segment: how many bytes are valid, and how many are dropped after them.

    ``next_offset`` follows the last valid batch. ``reason`` explains why bytes are dropped, and is empty if none are.
    """

    path: Path
    valid_bytes: int
    dropped_bytes: int
    next_offset: int
    reason: str = ""

    def __str__(self) -> str:
        if not self.dropped_bytes:
            return f"{self.path}: all {self.valid_bytes} bytes are valid"
        return (
            f"{self.path}: dropped {self.dropped_bytes} bytes from byte {self.valid_bytes} on, "
            f"the log now ends before offset {self.next_offset}: {self.reason}"
        )


class BatchFile:
    """A context manager that reads the batches of a file in order.

    * ``position`` is where the next batch begins.
    * ``path`` names the file in errors.
    * ``verify`` rejects a batch whose checksum does not match.
    * ``limit`` is the maximum decompressed size of a batch, in bytes.
    * ``next_offset`` is the lowest offset that the next batch may have. If it is ``None``, offsets are not checked.
    * ``gapless`` also rejects a batch that begins above ``next_offset``.
    * ``legacy`` also accepts message formats 0 and 1, which no metadata log has.
    """

    def __init__(
        self,
        file: BinaryIO | Path | str,
        *,
        position: int = 0,
        verify: bool = True,
        limit: int = DECOMPRESSED_LIMIT,
        next_offset: int | None = None,
        gapless: bool = False,
        legacy: bool = False,
    ) -> None:
        if isinstance(file, Path | str):
            file = Path(file).open("rb")  # noqa: SIM115 - closed by close()
        self._file = file
        self.path = Path(str(getattr(file, "name", "data")))
        self.position = position
        self.size = file.seek(0, os.SEEK_END)
        self.next_offset = next_offset
        self._verify = verify
        self._limit = limit
        self._gapless = gapless
        self._legacy = legacy
        # Some bytes of the file, which save small batches their own reads.
        self._window = bytearray()
        self._window_position = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._file.close()

    def read(self) -> RecordBatch | None:
        """Read the next batch, or return ``None`` at the end of the file. The batch's own ``position`` is 0.

        Raises ``BatchError`` or a subclass, with offsets relative to the file. The file's ``position`` then remains at
        the invalid batch.
        """
        # The C codec returns None for a batch that is invalid or not wholly in the window.
        start = self.position - self._window_position
        batch = None if IN_C is None else IN_C.read_header(self._window, start, self._verify, self._limit)
        if batch is not None:
            batch.position = batch.origin = 0
        elif self.position < self.size:
            batch = self._read_from_file()
        else:
            return None

        next_offset = self.next_offset
        if next_offset is not None:
            base_offset = batch.base_offset
            if base_offset < next_offset or (base_offset > next_offset and self._gapless):
                expected = next_offset if self._gapless else f"{next_offset} or more"
                raise BatchError(f"offset {base_offset}, where {expected} belongs", ("baseOffset", self.position))
            self.next_offset = base_offset + batch.last_offset_delta + 1
        self.position += batch.size
        return batch

    def _read_from_file(self) -> RecordBatch:
        """Read the next batch. If it is small, also fill the window with the bytes after it."""
        remaining = self.size - self.position
        self._file.seek(self.position)
        header = self._file.read(HEADER.size)
        size = batch_size(header, self.position, legacy=self._legacy)
        # The size is checked before the batch is read, because a corrupt length may be arbitrarily large.
        if size > remaining:
            reason = f"a batch of {size} bytes, but only {remaining} are left"
            raise BatchCutShortError(reason, ("length", self.position + LENGTH_AT))

        # A legacy message may be shorter than the header that has already been read.
        data = header + self._file.read(max(0, size - len(header)))
        try:
            batch = decode_batch(data, verify=self._verify, limit=self._limit, legacy=self._legacy)
        except BatchError as error:
            raise type(error)(error.reason, (error.path, self.position + error.offset)) from None

        if IN_C is not None and size < _WINDOW_BYTES // 8:
            self._window_position = self.position + len(data)
            # Out of a bytearray, each batch gets a copy of only its own bytes.
            self._window = bytearray(self._file.read(min(_WINDOW_BYTES, max(0, remaining - len(data)))))
        return batch

    def broken_end(self, reason: str) -> Recovery:
        """Return the recovery that drops the invalid batch at the current position and everything after it.

        Raises ``LogError`` if a crash cannot explain the damage. A crash loses the end of a file, or some of its pages,
        which then read as zeros. Valid batches may follow such pages, because one write holds many batches. If valid
        batches follow any other damage, the file is corrupt.
        """
        valid_at = self._find_next_valid_batch()
        if valid_at is not None and not self._has_lost_page(end=valid_at):
            raise LogError(f"{reason}, and from byte {valid_at} on there are valid batches", self.path, self.position)
        return Recovery(
            self.path,
            valid_bytes=self.position,
            dropped_bytes=self.size - self.position,
            next_offset=self.next_offset or 0,
            reason=reason,
        )

    def _find_next_valid_batch(self) -> int | None:
        """Return the position of the first valid batch at or after the current position, if there is one.

        The file is searched, because the length of the invalid batch may be corrupt too. If only its offset is
        incorrect, the search finds that batch itself.

        To keep the time linear, the bytes read for false candidates are limited. Beyond the limit, the next candidate
        counts as valid.
        """
        if self._legacy:
            # The search below recognizes only format 2, so try the invalid message's own length first.
            length = int.from_bytes(self._read_at(self.position + LENGTH_AT, size=LENGTH_END - LENGTH_AT))
            next_position = self.position + LENGTH_END + length
            if self._is_valid_batch(next_position):
                return next_position

        budget = _SEARCH_COST_FACTOR * (self.size - self.position + PAGE)
        for position, size in self._iter_candidates():
            # Each candidate is charged an extra page, which also limits the number of small candidates.
            budget -= size + PAGE
            if budget < 0 or self._is_valid_batch(position):
                return position
        return None

    def _iter_candidates(self) -> Iterator[tuple[int, int]]:
        """Yield the position and size of each plausible batch from the current position on."""
        for chunk_at in range(self.position, self.size, _SEARCH_CHUNK_BYTES):
            # Chunks overlap, so that a header on their boundary is not missed.
            chunk = self._read_at(chunk_at, _SEARCH_CHUNK_BYTES + HEADER.size)
            if _is_zeros(chunk):
                continue
            for match in _BATCH_START.finditer(chunk):
                header = chunk[match.start() : match.start() + HEADER.size]
                size = _parse_plausible_size(header)
                position = chunk_at + match.start()
                if size is not None and position + size <= self.size:
                    yield position, size

    def _is_valid_batch(self, position: int) -> bool:
        try:
            return BatchFile(self._file, position=position, legacy=self._legacy).read() is not None
        except BatchError:
            return False

    def _has_lost_page(self, end: int) -> bool:
        """Return whether a page between the current position and ``end`` contains only zeros.

        Of the first page, only the part from the current position on is considered.
        """
        first_page_bytes = PAGE - self.position % PAGE
        # An intact batch begins with its int64 base offset, whose leading bytes are zeros. Zeros in the first page are
        # evidence only if they reach a non-zero byte of that offset, or extend beyond the offset.
        expected_offset = (self.next_offset or 0).to_bytes(8, "big")
        covers_non_zero_byte = any(expected_offset[:first_page_bytes])
        extends_beyond_offset = first_page_bytes > len(expected_offset)
        zeros_are_evidence = covers_non_zero_byte or extends_beyond_offset
        if zeros_are_evidence and _is_zeros(self._read_at(self.position, first_page_bytes)):
            return True

        page_positions = range(self.position + first_page_bytes, end, PAGE)
        return any(_is_zeros(self._read_at(position, PAGE)) for position in page_positions)

    def _read_at(self, position: int, size: int) -> bytes:
        self._file.seek(position)
        return self._file.read(size)

    def __iter__(self) -> Iterator[tuple[int, RecordBatch]]:
        """Yield the file position and the batch for each remaining batch.

        Raises ``LogError`` for an invalid batch, even if it is only truncated at the end of the file.
        """
        while True:
            position = self.position
            try:
                batch = self.read()
            except BatchError as error:
                raise LogError(str(error), self.path, position) from error
            if batch is None:
                return
            yield position, batch


def _is_zeros(data: bytes) -> bool:
    return data.count(0) == len(data)


def _parse_plausible_size(header: bytes) -> int | None:
    """Return the size of the batch with this header, or ``None`` if the header is incomplete or inconsistent."""
    if len(header) < HEADER.size:
        return None
    _, length, *_, last_offset_delta, _, _, producer_id, producer_epoch, _, count = HEADER.unpack(header)
    size = LENGTH_END + int(length)

    has_records = size > HEADER.size and count > 0
    has_enough_offsets = count <= last_offset_delta + 1
    has_consistent_producer = (producer_id < 0) == (producer_epoch < 0)
    if has_records and has_enough_offsets and has_consistent_producer:
        return size
    return None


def recover_segment(path: Path, *, truncate: bool = True, legacy: bool = False) -> Recovery:
    """Find the end of the valid part of a segment and, if ``truncate`` is true, drop the crash damage after it.

    A batch is valid if it is complete, its checksum matches, and its offsets fit the segment. Raises ``LogError`` for a
    corrupt file, which stays unchanged, and ``ValueError`` for an invalid segment name.
    """
    base_offset = segment_base_offset(path)
    if base_offset is None:
        raise ValueError(f"{path}: not the name of a log segment")

    with BatchFile(path, next_offset=base_offset, legacy=legacy) as file:
        try:
            while file.read() is not None:
                pass
        except BatchError as error:
            recovery = file.broken_end(str(error))
        else:
            recovery = Recovery(path, valid_bytes=file.position, dropped_bytes=0, next_offset=file.next_offset or 0)

    if recovery.dropped_bytes and truncate:
        truncate_segment(path, recovery.valid_bytes)
    return recovery


def truncate_segment(path: Path, size: int) -> None:
    """Durably truncate a segment to ``size`` bytes. Its indexes are removed, so that none points beyond its end."""
    _remove_indexes(path)
    descriptor = open_private(path, os.O_WRONLY)
    try:
        os.ftruncate(descriptor, size)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def remove_segment(path: Path) -> None:
    """Durably remove a segment and its indexes."""
    _remove_indexes(path)
    path.unlink()
    sync_directory(path.parent)


def _remove_indexes(path: Path) -> None:
    for suffix in (INDEX_SUFFIX, TIME_INDEX_SUFFIX):
        path.with_suffix(suffix).unlink(missing_ok=True)
