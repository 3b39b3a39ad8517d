"""Writes the segment files of a log.

After an ``OSError`` the end of the log may be half written. Once ``truncate`` has removed that, writing can continue.
Nothing is buffered here, so a failed write can't reach the disk later. Only one thread at a time may use the segments.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path

from kafkaproto.records.errors import LogError
from kafkaproto.records.files import open_private, sync_directory
from kafkaproto.records.log import cut_log, log_segments
from kafkaproto.records.segment import remove_segment, segment_base_offset, segment_name

MOST_AT_ONCE = 8 * 1024 * 1024
"""Batches are gathered up to about this many bytes, and written in one call."""

_CLOSED = -1
"""The descriptor while no segment is open."""


class Segments:
    """Appends to the last segment in ``directory``, and creates the first segment if there is none.

    ``next_offset`` is the log end offset. An incomplete tail of the log must already have been removed.
    """

    def __init__(self, directory: Path, next_offset: int, *, segment_bytes: int) -> None:
        self.directory = directory
        self.segment_bytes = segment_bytes
        self.next_offset = next_offset
        self._descriptor = _CLOSED
        self._size = 0
        segments = log_segments(directory)
        self._path = segments[-1] if segments else directory / segment_name(next_offset)
        self._open(self._path)

    def append(self, batches: Sequence[tuple[int, bytes]]) -> None:
        """Write batches, each given as its end offset and its bytes. They are safely on the disk after ``sync``."""
        pending: list[bytes] = []
        pending_size = 0
        for end_offset, data in batches:
            # An empty segment accepts a batch of any size.
            segment_size = self._size + pending_size
            if segment_size > 0 and segment_size + len(data) > self.segment_bytes:
                self._write(b"".join(pending))
                pending = []
                pending_size = 0
                self.roll()

            pending.append(data)
            pending_size += len(data)
            self.next_offset = end_offset
            if pending_size >= MOST_AT_ONCE:
                self._write(b"".join(pending))
                pending = []
                pending_size = 0
        self._write(b"".join(pending))

    def roll(self) -> None:
        """Begin a new segment, unless the last one is empty."""
        if self._size:
            self.sync()
            self._open(self.directory / segment_name(self.next_offset))

    def sync(self) -> None:
        """Wait until everything written is on the disk."""
        os.fsync(self._descriptor)

    def truncate(self, offset: int) -> None:
        """Remove everything from ``offset`` on, including incomplete batches."""
        self.close()
        try:
            self.next_offset = cut_log(self.directory, offset)
        except LogError as error:
            # Callers handle every failure of the files as an OSError.
            raise OSError(str(error)) from None
        self._open(log_segments(self.directory)[-1])

    def remove_before(self, offset: int) -> list[Path]:
        """Remove the segments that only have records before ``offset``, but never the last segment.

        Returns the removed files.
        """
        segments = log_segments(self.directory)
        removed_files = []
        for segment, next_segment in pairwise(segments):
            if (segment_base_offset(next_segment) or 0) > offset:
                break
            remove_segment(segment)
            removed_files.append(segment)
        return removed_files

    def close(self) -> None:
        """Close the open segment. This may be called more than once."""
        if self._descriptor != _CLOSED:
            os.close(self._descriptor)
            self._descriptor = _CLOSED

    @property
    def path(self) -> Path:
        """The segment that is appended to."""
        return self._path

    def _open(self, path: Path) -> None:
        path.touch(mode=0o600)
        # An existing file needs this too: the process that created it may have crashed before syncing the directory.
        sync_directory(self.directory)
        self.close()
        self._descriptor = open_private(path, os.O_WRONLY | os.O_APPEND)
        self._path = path
        self._size = os.fstat(self._descriptor).st_size

    def _write(self, data: bytes) -> None:
        remaining = memoryview(data)
        while remaining:
            written = os.write(self._descriptor, remaining)
            self._size += written
            remaining = remaining[written:]
