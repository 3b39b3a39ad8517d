"""The log of one partition: a directory of segments, which can be read from any offset and appended to.

Kafka needs only the segments; ``state_files`` handles the other files. A directory may have only one writer, and a
running node counts as one.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO, Self

from kafkaproto.records.batch import RecordBatch, decode_batch, restamp
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.errors import BatchError, LogError
from kafkaproto.records.files import make_directory, open_private, sync_directory
from kafkaproto.records.segment import (
    BatchFile,
    Recovery,
    recover_segment,
    remove_segment,
    segment_base_offset,
    segment_name,
    truncate_segment,
)
from kafkaproto.records.state_files import LEADER_EPOCHS_FILE, EpochStart, read_leader_epochs, write_leader_epochs

SEGMENT_BYTES = 1024 * 1024 * 1024
"""A new segment begins before one grows beyond this size, as with Kafka's ``metadata.log.segment.bytes``."""


def log_segments(folder: Path) -> list[Path]:
    """The segments in a directory, in ascending order of their offsets."""
    return sorted(path for path in folder.iterdir() if segment_base_offset(path) is not None)


def read_log(
    folder: Path,
    start_offset: int = 0,
    *,
    limit: int = DECOMPRESSED_LIMIT,
    tail: list[Recovery] | None = None,
    gapless: bool = False,
) -> Iterator[RecordBatch]:
    """The batches that hold offsets from ``start_offset`` on. Only one of them is in memory at a time.

    An invalid batch raises ``LogError``. If ``tail`` is a list, crash damage at the end of the log is skipped instead,
    and described in that list. Nothing on disk is changed.

    ``gapless`` is for logs that are never compacted, such as the metadata log. A missing offset is then an error too.
    """
    segments = log_segments(folder)
    for index, path in enumerate(segments):
        last = index == len(segments) - 1
        # A segment ends where the next one begins.
        if not last and (segment_base_offset(segments[index + 1]) or 0) <= start_offset:
            continue
        with BatchFile(path, limit=limit, next_offset=segment_base_offset(path), gapless=gapless) as file:
            while True:
                try:
                    batch = file.read()
                except BatchError as error:
                    # A power cut may take the end of a segment that only empty ones follow.
                    if tail is None or any(later_segment.stat().st_size for later_segment in segments[index + 1 :]):
                        raise LogError(str(error), path, file.position) from error
                    tail.append(file.broken_end(str(error)))
                    break
                if batch is None:
                    break
                if batch.last_offset >= start_offset:
                    yield batch


def cut_log(folder: Path, offset: int) -> int:
    """Drop the batches that hold ``offset`` or later ones, even if they are broken. Returns where the log ends then.

    Raises ``LogError`` if a batch before that is broken. Nothing is changed then.
    """
    segments = log_segments(folder)
    later = [path for path in segments[1:] if (segment_base_offset(path) or 0) >= offset]
    path = segments[-1 - len(later)]
    position, end = 0, segment_base_offset(path) or 0
    with BatchFile(path, next_offset=end) as file:
        batches = iter(file)
        while end < offset and (found := next(batches, None)) and found[1].last_offset < offset:
            position, end = file.position, found[1].last_offset + 1
    # The last segment goes first, so that there is no gap if the machine stops meanwhile.
    for later_segment in reversed(later):
        remove_segment(later_segment)
    truncate_segment(path, position)
    return end


class LogWriter:
    """Appends to the log in a directory, which is made if it is missing. This is a context manager.

    Opening recovers the last segment. ``recovery`` describes what was dropped, and is ``None`` for a new log. Raises
    ``LogError`` if the segment is damaged. Appended batches are durable after ``flush``.
    """

    def __init__(self, folder: Path, *, start_offset: int = 0, segment_bytes: int = SEGMENT_BYTES) -> None:
        make_directory(folder)
        self.folder = folder
        self.segment_bytes = segment_bytes
        self.recovery: Recovery | None = None
        self.next_offset = start_offset
        segments = log_segments(folder)
        path = folder / LEADER_EPOCHS_FILE
        epochs = read_leader_epochs(path) if path.exists() else []
        if segments:
            self.recovery = recover_segment(segments[-1])
            self.next_offset = self.recovery.next_offset
        self._epochs = [start for start in epochs if start.offset < self.next_offset]
        self._file: BinaryIO = self._open(segments[-1] if segments else folder / segment_name(start_offset))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _open(self, path: Path) -> BinaryIO:
        file = open(path, "ab", opener=open_private)  # noqa: SIM115 - see close
        sync_directory(self.folder)
        return file

    def append(self, batch: bytes, leader_epoch: int) -> int:
        """Append one batch with the next offsets and this epoch, as a leader does. Returns its base offset.

        Raises ``BatchError`` for an invalid batch, and ``ValueError`` for an epoch below the last one.
        """
        found = decode_batch(batch)
        if self._epochs and leader_epoch < self._epochs[-1].epoch:
            raise ValueError(f"epoch {leader_epoch}, but the log already has {self._epochs[-1].epoch}")
        if self._file.tell() and self._file.tell() + found.size > self.segment_bytes:
            self.roll()
        base_offset = self.next_offset
        self._file.write(restamp(found.raw, base_offset, leader_epoch))
        self.next_offset = base_offset + found.last_offset_delta + 1
        if not self._epochs or leader_epoch > self._epochs[-1].epoch:
            self._epochs.append(EpochStart(leader_epoch, base_offset))
            write_leader_epochs(self.folder / LEADER_EPOCHS_FILE, self._epochs)
        return base_offset

    def roll(self) -> None:
        """Begin a new segment."""
        self.flush()
        self._file.close()
        self._file = self._open(self.folder / segment_name(self.next_offset))

    def flush(self) -> None:
        """Make sure that everything is on the disk."""
        self._file.flush()
        os.fsync(self._file.fileno())

    def truncate(self, offset: int) -> None:
        """Drop the batches that hold ``offset`` or later ones, as a node does that is no longer the leader."""
        self._file.close()
        self.next_offset = cut_log(self.folder, offset)
        self._epochs = [start for start in self._epochs if start.offset < self.next_offset]
        write_leader_epochs(self.folder / LEADER_EPOCHS_FILE, self._epochs)
        self._file = self._open(log_segments(self.folder)[-1])

    def close(self) -> None:
        if not self._file.closed:
            self.flush()
            self._file.close()
