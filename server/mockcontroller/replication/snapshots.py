"""Provides the snapshots that followers fetch in place of the beginning of the log.

For a log on disk they are the files of its directory. A log in memory that began with a copied image has one snapshot,
of that image. It is written to a temporary file when a node first requests it, so that it takes no memory.
"""

from __future__ import annotations

import os
import threading
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, NamedTuple

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.records.snapshot import SnapshotId
    from kafkaproto.sets import SchemaSet

_MAX_OPEN_FILES = 4
"""Followers do not report when they have finished a snapshot, so beyond this limit the oldest file is closed."""


class InitialImage(NamedTuple):
    """The image that a log in memory began with, and the epoch and the time in ms of its last record."""

    image: Image
    epoch: int
    timestamp: int


class SnapshotChunk(NamedTuple):
    """Some bytes of a snapshot, and the size of the whole snapshot."""

    data: bytes
    size: int


class Snapshots:
    """Finds and reads the snapshots of one log.

    ``source`` is the snapshot directory, or the image to write a snapshot from.
    """

    def __init__(self, source: Path | InitialImage | None = None) -> None:
        self._source = source
        self._lock = threading.Lock()
        # Files stay open, so that a node can finish reading a snapshot that is removed in the meantime.
        self._open_files: dict[SnapshotId, BinaryIO] = {}

    def newest(self) -> SnapshotId | None:
        """Return the id of the latest snapshot, or ``None`` if there is none. No snapshot is read or written."""
        from kafkaproto.records.snapshot import SnapshotId, snapshot_id, snapshots

        if isinstance(self._source, InitialImage):
            return SnapshotId(self._source.image.end_offset, self._source.epoch)
        if self._source is None:
            return None
        for path in reversed(snapshots(self._source)):
            snapshot = snapshot_id(path)
            # Some releases write a snapshot at offset 0 when they format a directory. Its records are in the log too.
            if snapshot is not None and snapshot.end_offset > 0:
                return snapshot
        return None

    def set_latest(self, image: Image, epoch: int, timestamp: int) -> SnapshotId:
        """Make the image the latest snapshot, and return its id. ``epoch`` and ``timestamp`` are of its last record."""
        from kafkaproto.records.snapshot import SnapshotId

        snapshot = SnapshotId(image.end_offset, epoch)
        if self.newest() != snapshot:
            self._source = InitialImage(image.clone(), epoch, timestamp)
        return snapshot

    def read(self, wanted: SnapshotId, position: int, most_bytes: int, codec: SchemaSet) -> SnapshotChunk | None:
        """Read up to ``most_bytes`` of a snapshot. Returns ``None`` if the snapshot or the position does not exist.

        This blocks, and may be called from any thread.
        """
        with self._lock:
            file = self._open_files.get(wanted) or self._open_snapshot(wanted, codec)
            if file is None:
                return None
            self._open_files[wanted] = file
            if len(self._open_files) > _MAX_OPEN_FILES:
                first_opened = next(iter(self._open_files))
                self._open_files.pop(first_opened).close()

            size = file.seek(0, os.SEEK_END)
            if not 0 <= position < size:
                return None
            file.seek(position)
            return SnapshotChunk(file.read(most_bytes), size)

    def close(self) -> None:
        """Close the open snapshot files."""
        with self._lock:
            while self._open_files:
                _, file = self._open_files.popitem()
                file.close()

    def _open_snapshot(self, snapshot: SnapshotId, codec: SchemaSet) -> BinaryIO | None:
        """Open the snapshot that a follower requests, or return ``None`` if it is not available."""
        source = self._source
        # As in `newest`, a snapshot at offset 0 is not served.
        is_valid_id = snapshot.end_offset > 0 and snapshot.epoch >= 0
        if not is_valid_id or source is None:
            return None
        if isinstance(source, InitialImage):
            if snapshot != self.newest():
                return None
            return _write_temporary_snapshot(source, codec)
        try:
            return (source / snapshot.file_name).open("rb")
        except FileNotFoundError:
            return None


def _write_temporary_snapshot(source: InitialImage, codec: SchemaSet) -> BinaryIO:
    """Write an image as a snapshot, and return the open file, which stays readable after its directory is removed."""
    import tempfile

    from kafkaproto.kraft.metadata.snapshot import write_snapshot

    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        path = write_snapshot(
            Path(directory), source.image, epoch=source.epoch, timestamp=source.timestamp, codec=codec
        )
        return path.open("rb")
