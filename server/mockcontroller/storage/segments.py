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


class Segments:
    """Opens the last segment, or makes the first one if there is none.

    ``next_offset`` is where the log ends. A broken end of the log must have been removed before.
    """

    def __init__(self, folder: Path, next_offset: int, *, segment_bytes: int) -> None:
        self.folder = folder
        self.segment_bytes = segment_bytes
        self.next_offset = next_offset
        self._file = -1
        self._size = 0
        segments = log_segments(folder)
        path = segments[-1] if segments else folder / segment_name(next_offset)
        self._path = path
        self._open(path)

    def append(self, batches: Sequence[tuple[int, bytes]]) -> None:
        """Write batches, each given as its end offset and its bytes. They are safely on the disk after ``sync``."""
        waiting: list[bytes] = []
        length = 0
        for end_offset, data in batches:
            if self._size + length and self._size + length + len(data) > self.segment_bytes:
                self._write(b"".join(waiting))
                waiting, length = [], 0
                self.roll()
            waiting.append(data)
            length += len(data)
            self.next_offset = end_offset
            if length >= MOST_AT_ONCE:
                self._write(b"".join(waiting))
                waiting, length = [], 0
        self._write(b"".join(waiting))

    def roll(self) -> None:
        """Begin a new segment, unless the last one is empty."""
        if self._size:
            self.sync()
            self._open(self.folder / segment_name(self.next_offset))

    def sync(self) -> None:
        """Wait until everything written is on the disk."""
        os.fsync(self._file)

    def truncate(self, offset: int) -> None:
        """Remove everything from ``offset`` on, including incomplete batches."""
        self.close()
        try:
            self.next_offset = cut_log(self.folder, offset)
        except LogError as error:
            raise OSError(str(error)) from None
        self._open(log_segments(self.folder)[-1])

    def remove_before(self, offset: int) -> list[Path]:
        """Remove the segments that only have records before ``offset``, but never the last segment.

        Returns the removed files.
        """
        segments = log_segments(self.folder)
        gone = []
        for path, following in pairwise(segments):
            if (segment_base_offset(following) or 0) > offset:
                break
            remove_segment(path)
            gone.append(path)
        return gone

    def close(self) -> None:
        if self._file >= 0:
            os.close(self._file)
            self._file = -1

    @property
    def path(self) -> Path:
        """The segment that is appended to."""
        return self._path

    def _open(self, path: Path) -> None:
        path.touch(0o600)
        # This is needed for an existing file too: the process that made it may have crashed before it did this.
        sync_directory(self.folder)
        self.close()
        self._file, self._path = open_private(path, os.O_WRONLY | os.O_APPEND), path
        self._size = os.fstat(self._file).st_size

    def _write(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            written = os.write(self._file, rest)
            self._size += written
            rest = rest[written:]
