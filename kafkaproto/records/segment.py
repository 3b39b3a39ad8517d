"""Log segments: files of batches, named by their first offset.

Only one batch is in memory at a time. A crash may truncate the last write, and that tail should be dropped. An invalid
batch anywhere else is corruption, and the batches after it still have value. ``BatchFile.broken_end`` distinguishes the
two; Kafka's recovery drops everything after the first invalid batch.

Offset and time indexes are not written here, since Kafka makes them again if they are missing.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, Self

from kafkaproto.records.batch import HEADER, LENGTH_END, MAGIC, RecordBatch, batch_size, decode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.errors import BatchCutShortError, BatchError, LogError
from kafkaproto.records.files import open_private, sync_directory

PAGE = 4096
"""A system writes this many bytes to the disk as one: all of them or none."""

SEGMENT_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX = ".log", ".index", ".timeindex"
_NAME = re.compile(r"([0-9]{20})\.log")

_START = re.compile(rb"\0(?=.{15}%c.{4}\0)" % MAGIC, re.DOTALL)
"""How each batch begins. No offset and no attributes are so large that their first byte isn't 0."""

_CHUNK = 1024 * 1024
_MOST_IN_VAIN = 16
"""The search for a valid batch may read at most this many times the bytes that it searches."""


def segment_name(base_offset: int) -> str:
    """``00000000000000000042.log``"""
    return f"{base_offset:020d}{SEGMENT_SUFFIX}"


def segment_base_offset(path: Path) -> int | None:
    """The base offset in a segment's name; ``None`` for any other name."""
    match = _NAME.fullmatch(path.name)
    return int(match[1]) if match else None


@dataclass(frozen=True, slots=True)
class Recovery:
    """What is left of a segment.

    ``next_offset`` follows the last valid batch. ``reason`` explains the dropped bytes, and is empty without any.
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
    """Reads the batches of a file one after the other. This is a context manager.

    * ``position`` is where the next batch begins.
    * ``path`` names the file in errors.
    * ``next_offset`` is the lowest offset that the next batch may have. Without it, offsets are not checked.
    * ``gapless`` makes a higher offset than ``next_offset`` an error too.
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
        self._file = Path(file).open("rb") if isinstance(file, Path | str) else file  # noqa: SIM115 - see close
        self.path = Path(str(getattr(self._file, "name", "data")))
        self.position = position
        self.size = self._file.seek(0, os.SEEK_END)
        self.next_offset = next_offset
        self._verify, self._limit, self._gapless, self._legacy = verify, limit, gapless, legacy

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._file.close()

    def read(self) -> RecordBatch | None:
        """The next batch, or ``None`` after the last one. The batch's own ``position`` is 0.

        Raises ``BatchError`` or one of its kinds, with offsets in the file. The file's ``position`` is then still that
        of the broken batch.
        """
        left = self.size - self.position
        if left <= 0:
            return None
        self._file.seek(self.position)
        start = self._file.read(HEADER.size)
        size = batch_size(start, self.position, legacy=self._legacy)
        # Checked before the batch is read, since a broken length may be any number.
        if size > left:
            reason = f"a batch of {size} bytes, but only {left} are left"
            raise BatchCutShortError(reason, ("length", self.position + 8))
        data = start + self._file.read(max(0, size - len(start)))
        try:
            batch = decode_batch(data, verify=self._verify, limit=self._limit, legacy=self._legacy)
        except BatchError as error:
            raise type(error)(error.reason, (error.path, self.position + error.offset)) from None
        if self.next_offset is not None:
            if batch.base_offset < self.next_offset or (self._gapless and batch.base_offset != self.next_offset):
                wanted = self.next_offset if self._gapless else f"{self.next_offset} or more"
                raise BatchError(f"offset {batch.base_offset}, where {wanted} belongs", ("baseOffset", self.position))
            self.next_offset = batch.last_offset + 1
        self.position += size
        return batch

    def broken_end(self, reason: str) -> Recovery:
        """The file without its next batch, which is broken, and without all that follows.

        Raises ``LogError`` if the file is damaged. A crash loses the end of a file, or pages of it, which then are
        zeros. Valid batches may follow such pages, since one write holds many batches. If valid batches follow anything
        else, no crash was the cause.
        """
        valid = self._next_valid()
        if valid is not None and not self._page_lost(valid):
            raise LogError(f"{reason}, and from byte {valid} on there are valid batches", self.path, self.position)
        return Recovery(self.path, self.position, self.size - self.position, self.next_offset or 0, reason)

    def _next_valid(self) -> int | None:
        """Where the next valid batch begins.

        It is searched for, since the invalid batch's length may be corrupt too.

        If only the offset of the invalid batch is incorrect, it is that batch itself.

        To keep the time linear, the bytes read for false candidates are limited. Beyond the limit, anything that looks
        like a batch counts as valid.
        """
        if self._legacy:
            # The search below recognizes only format 2, so try the broken message's own length first.
            following = self.position + LENGTH_END + int.from_bytes(self._bytes(self.position + 8, 4))
            if self._is_valid(following):
                return following
        in_vain = 0
        for start in range(self.position, self.size, _CHUNK):
            data = self._bytes(start, _CHUNK + HEADER.size)
            for found in () if _is_zeros(data) else _START.finditer(data):
                size = _plausible_size(data[found.start() : found.start() + HEADER.size])
                position = start + found.start()
                if size and position + size <= self.size:
                    in_vain += size + PAGE
                    if in_vain > _MOST_IN_VAIN * (self.size - self.position + PAGE) or self._is_valid(position):
                        return position
        return None

    def _is_valid(self, position: int) -> bool:
        try:
            return BatchFile(self._file, position=position, legacy=self._legacy).read() is not None
        except BatchError:
            return False

    def _page_lost(self, end: int) -> bool:
        """Whether a page before ``end`` has only zeros.

        Of the first page, only the part from the broken batch on counts.
        """
        size = PAGE - self.position % PAGE
        # If only a few bytes of the first page are left, they may be zeros because a batch begins with such.
        begins = (self.next_offset or 0).to_bytes(8, "big") + b"\1"
        if any(begins[:size]) and _is_zeros(self._bytes(self.position, size)):
            return True
        return any(_is_zeros(self._bytes(page, PAGE)) for page in range(self.position + size, end, PAGE))

    def _bytes(self, position: int, size: int) -> bytes:
        self._file.seek(position)
        return self._file.read(size)

    def __iter__(self) -> Iterator[tuple[int, RecordBatch]]:
        """Each batch, with the position where it begins.

        Raises ``LogError`` for a broken batch, even if it is only cut short at the end.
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


def _plausible_size(header: bytes) -> int:
    """The size of the batch that has this header, or 0 if its numbers don't fit together as those of a batch do."""
    if len(header) < HEADER.size:
        return 0
    _, length, *_, last_offset_delta, _, _, producer_id, producer_epoch, _, count = HEADER.unpack(header)
    fits = 0 < count <= last_offset_delta + 1 and (producer_id < 0) == (producer_epoch < 0)
    return LENGTH_END + int(length) if fits and length > HEADER.size - LENGTH_END else 0


def recover_segment(path: Path, *, truncate: bool = True, legacy: bool = False) -> Recovery:
    """Find the end of the valid part of a segment, and cut the file there if a crash left more.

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
            found = file.broken_end(str(error))
        else:
            found = Recovery(path, file.position, 0, file.next_offset or 0)
    if found.dropped_bytes and truncate:
        truncate_segment(path, found.valid_bytes)
    return found


def truncate_segment(path: Path, size: int) -> None:
    """Cut a segment, on the disk too. Its indexes are removed, so that none points beyond its end."""
    _remove_indexes(path)
    handle = open_private(path, os.O_WRONLY)
    try:
        os.ftruncate(handle, size)
        os.fsync(handle)
    finally:
        os.close(handle)


def remove_segment(path: Path) -> None:
    """Remove a segment, on the disk too, and its indexes."""
    _remove_indexes(path)
    path.unlink()
    sync_directory(path.parent)


def _remove_indexes(path: Path) -> None:
    for suffix in (INDEX_SUFFIX, TIME_INDEX_SUFFIX):
        path.with_suffix(suffix).unlink(missing_ok=True)
