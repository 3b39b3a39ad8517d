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
"""The default maximum size of a segment, like Kafka's ``metadata.log.segment.bytes``."""


def log_segments(folder: Path) -> list[Path]:
    """Return the paths of the segments in a directory, in ascending order of their base offsets."""
    return sorted(path for path in folder.iterdir() if segment_base_offset(path) is not None)


def read_log(
    folder: Path,
    start_offset: int = 0,
    *,
    limit: int = DECOMPRESSED_LIMIT,
    tail: list[Recovery] | None = None,
    gapless: bool = False,
) -> Iterator[RecordBatch]:
    """Yield the batches that contain offsets from ``start_offset`` on. Only one batch is in memory at a time.

    An invalid batch raises ``LogError``. If ``tail`` is a list, crash damage at the end of the log is skipped instead,
    and a ``Recovery`` that describes it is appended to the list. Nothing on disk is changed.

    ``gapless`` is for logs that are never compacted, such as the metadata log. A missing offset is then an error too.
    ``limit`` is the maximum decompressed size of a batch, in bytes.
    """
    segments = log_segments(folder)
    for index, path in enumerate(segments):
        # A segment ends where the next one begins.
        has_successor = index + 1 < len(segments)
        if has_successor and _get_base_offset(segments[index + 1]) <= start_offset:
            continue

        with BatchFile(path, limit=limit, next_offset=_get_base_offset(path), gapless=gapless) as file:
            while True:
                try:
                    batch = file.read()
                except BatchError as error:
                    # A crash can damage only the end of the log, so damage that is followed by data is corruption.
                    later_segments = segments[index + 1 :]
                    if tail is None or _contain_data(later_segments):
                        raise LogError(str(error), path, file.position) from error
                    tail.append(file.broken_end(str(error)))
                    break

                if batch is None:
                    break
                if batch.last_offset >= start_offset:
                    yield batch


def _contain_data(segments: list[Path]) -> bool:
    return any(segment.stat().st_size > 0 for segment in segments)


def cut_log(folder: Path, offset: int) -> int:
    """Drop the batches that contain ``offset`` or later offsets, and return the new log end offset.

    The dropped batches may be invalid. An invalid earlier batch raises ``LogError`` and leaves the log unchanged.
    """
    segments = log_segments(folder)
    # The first segment is always kept, even if it becomes empty.
    dropped_segments = [path for path in segments[1:] if _get_base_offset(path) >= offset]
    last_kept_segment = segments[-1 - len(dropped_segments)]
    kept_bytes, end_offset = _find_cut_point(last_kept_segment, offset)

    # The newest segment is removed first, so that a crash in between leaves no gap in the log.
    for path in reversed(dropped_segments):
        remove_segment(path)
    truncate_segment(last_kept_segment, kept_bytes)
    return end_offset


def _find_cut_point(segment: Path, offset: int) -> tuple[int, int]:
    """Return the position and the offset that follow the segment's last batch that lies wholly below ``offset``."""
    position = 0
    end_offset = _get_base_offset(segment)
    with BatchFile(segment, next_offset=end_offset) as file:
        batches = (batch for _, batch in file)
        # A batch that begins at ``offset`` is never read, because it may be invalid.
        while end_offset < offset:
            batch = next(batches, None)
            if batch is None or batch.last_offset >= offset:
                break
            position = file.position
            end_offset = batch.last_offset + 1
    return position, end_offset


def _get_base_offset(segment: Path) -> int:
    base_offset = segment_base_offset(segment)
    assert base_offset is not None, "log_segments returns only segments"
    return base_offset


class LogWriter:
    """A context manager that appends to the log in a directory, which it creates if necessary.

    Opening recovers the last segment. ``recovery`` describes the dropped bytes, and is ``None`` for a new log. Raises
    ``LogError`` if the segment is damaged. Appended batches are durable after ``flush``.
    """

    def __init__(self, folder: Path, *, start_offset: int = 0, segment_bytes: int = SEGMENT_BYTES) -> None:
        make_directory(folder)
        self.folder = folder
        self.segment_bytes = segment_bytes
        self.recovery: Recovery | None = None
        self.next_offset = start_offset

        segments = log_segments(folder)
        epochs_path = folder / LEADER_EPOCHS_FILE
        epochs = read_leader_epochs(epochs_path) if epochs_path.exists() else []
        if segments:
            active_segment = segments[-1]
            self.recovery = recover_segment(active_segment)
            self.next_offset = self.recovery.next_offset
        else:
            active_segment = folder / segment_name(start_offset)

        # Recovery may have dropped all batches of the last epochs.
        self._epochs = [start for start in epochs if start.offset < self.next_offset]
        self._file = self._open(active_segment)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _open(self, path: Path) -> BinaryIO:
        file = open(path, "ab", opener=open_private)  # noqa: SIM115 - closed by close()
        sync_directory(self.folder)
        return file

    def append(self, batch: bytes, leader_epoch: int) -> int:
        """Append one batch with the next offsets and this epoch, as a leader does. Returns its base offset.

        Raises ``BatchError`` for an invalid batch, and ``ValueError`` for an epoch below the last one.
        """
        decoded = decode_batch(batch)
        if self._epochs and leader_epoch < self._epochs[-1].epoch:
            raise ValueError(f"epoch {leader_epoch}, but the log already has {self._epochs[-1].epoch}")

        # An empty segment accepts a batch of any size.
        segment_size = self._file.tell()
        if segment_size > 0 and segment_size + decoded.size > self.segment_bytes:
            self.roll()

        base_offset = self.next_offset
        self._file.write(restamp(decoded.raw, base_offset, leader_epoch))
        self.next_offset = base_offset + decoded.last_offset_delta + 1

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
        """Flush all appended batches to disk."""
        self._file.flush()
        os.fsync(self._file.fileno())

    def truncate(self, offset: int) -> None:
        """Drop the batches that contain ``offset`` or later offsets, as a node does after it has lost leadership."""
        self._file.close()
        self.next_offset = cut_log(self.folder, offset)
        self._epochs = [start for start in self._epochs if start.offset < self.next_offset]
        write_leader_epochs(self.folder / LEADER_EPOCHS_FILE, self._epochs)
        self._file = self._open(log_segments(self.folder)[-1])

    def close(self) -> None:
        """Flush and close the active segment. Closing again has no effect."""
        if not self._file.closed:
            self.flush()
            self._file.close()
