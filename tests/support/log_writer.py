"""Writes a partition's log with any batches, as the input of a test."""

from __future__ import annotations

import os
from pathlib import Path
from typing import BinaryIO, Self

from kafkaproto.records.batch import decode_batch, restamp
from kafkaproto.records.files import make_directory, open_private, sync_directory
from kafkaproto.records.log import SEGMENT_BYTES, cut_log, log_segments
from kafkaproto.records.segment import Recovery, recover_segment, segment_name
from kafkaproto.records.state_files import LEADER_EPOCHS_FILE, EpochStart, read_leader_epochs, write_leader_epochs


class LogWriter:
    """A context manager that appends to the log in a directory, which it creates if necessary.

    Opening recovers the last segment. ``recovery`` describes the dropped bytes, and is ``None`` for a new log. Raises
    ``LogError`` if the segment is damaged. Appended batches are durable after ``flush``.
    """

    def __init__(self, directory: Path, *, start_offset: int = 0, segment_bytes: int = SEGMENT_BYTES) -> None:
        make_directory(directory)
        self.directory = directory
        self.segment_bytes = segment_bytes
        self.recovery: Recovery | None = None
        self.next_offset = start_offset

        segments = log_segments(directory)
        epochs_path = directory / LEADER_EPOCHS_FILE
        epochs = read_leader_epochs(epochs_path) if epochs_path.exists() else []
        if segments:
            active_segment = segments[-1]
            self.recovery = recover_segment(active_segment)
            self.next_offset = self.recovery.next_offset
        else:
            active_segment = directory / segment_name(start_offset)

        # Recovery may have dropped all batches of the last epochs.
        self._epochs = [start for start in epochs if start.offset < self.next_offset]
        self._file = self._open(active_segment)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _open(self, path: Path) -> BinaryIO:
        file = open(path, "ab", opener=open_private)  # noqa: SIM115 - closed by close()
        sync_directory(self.directory)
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
            write_leader_epochs(self.directory / LEADER_EPOCHS_FILE, self._epochs)
        return base_offset

    def roll(self) -> None:
        """Begin a new segment."""
        self.flush()
        self._file.close()
        self._file = self._open(self.directory / segment_name(self.next_offset))

    def flush(self) -> None:
        """Flush all appended batches to disk."""
        self._file.flush()
        os.fsync(self._file.fileno())

    def truncate(self, offset: int) -> None:
        """Drop the batches that contain ``offset`` or later offsets, as a node does after it has lost leadership."""
        self._file.close()
        self.next_offset = cut_log(self.directory, offset)
        self._epochs = [start for start in self._epochs if start.offset < self.next_offset]
        write_leader_epochs(self.directory / LEADER_EPOCHS_FILE, self._epochs)
        self._file = self._open(log_segments(self.directory)[-1])

    def close(self) -> None:
        """Flush and close the active segment. Closing again has no effect."""
        if not self._file.closed:
            self.flush()
            self._file.close()
