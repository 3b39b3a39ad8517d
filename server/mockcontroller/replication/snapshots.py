"""The snapshots that nodes are sent instead of the beginning of the log.

They are the files of the log directory. A log that began with a copied image in memory has one snapshot, of that image;
it is written to a temporary file when a node first requests it, so that it takes no memory.
"""

from __future__ import annotations

import threading
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, NamedTuple

if TYPE_CHECKING:
    from kafkaproto.records.snapshot import SnapshotId
    from kafkaproto.sets import SchemaSet
    from mockcontroller.metadata.image import Image

_MOST_OPEN = 4


class InitialImage(NamedTuple):
    """The image that a log in memory began with, and the epoch and the time in ms of its last record."""

    image: Image
    epoch: int
    timestamp: int


class SnapshotChunk(NamedTuple):
    """Some bytes of a snapshot, and the size of the whole."""

    data: bytes
    size: int


class Snapshots:
    """``newest`` is quick. ``read`` blocks, and may be called from any thread."""

    def __init__(self, source: Path | InitialImage | None = None) -> None:
        """``source`` is the snapshot directory, or the image to write one from."""
        self._source = source
        self._one_at_a_time = threading.Lock()
        # They stay open, so that a node can read a snapshot to its end which is removed meanwhile.
        self._open: dict[SnapshotId, BinaryIO] = {}

    def newest(self) -> SnapshotId | None:
        """The id of the latest snapshot, if there is one."""
        from kafkaproto.records.snapshot import SnapshotId, snapshot_id, snapshots

        if isinstance(self._source, InitialImage):
            return SnapshotId(self._source.image.end_offset, self._source.epoch)
        if self._source is None:
            return None
        # Some releases write one at offset 0 when they format a directory. Its records are in the log too.
        found = [snapshot_id(path) for path in snapshots(self._source)]
        return next(
            (snapshot for snapshot in reversed(found) if snapshot is not None and snapshot.end_offset > 0), None
        )

    def take(self, image: Image, epoch: int, timestamp: int) -> SnapshotId:
        """Add a snapshot of the image, whose last record has that epoch."""
        from kafkaproto.records.snapshot import SnapshotId

        found = SnapshotId(image.end_offset, epoch)
        if self.newest() != found:
            self._source = InitialImage(image.clone(), epoch, timestamp)
        return found

    def read(self, wanted: SnapshotId, position: int, most_bytes: int, codec: SchemaSet) -> SnapshotChunk | None:
        """The bytes from ``position`` on; ``None`` if there is no such snapshot, or no such position in it."""
        with self._one_at_a_time:
            file = self._open.get(wanted) or self._find(wanted, codec)
            if file is None:
                return None
            self._open[wanted] = file
            if len(self._open) > _MOST_OPEN:
                self._open.pop(next(iter(self._open))).close()
            size = file.seek(0, 2)
            if not 0 <= position < size:
                return None
            file.seek(position)
            return SnapshotChunk(file.read(most_bytes), size)

    def close(self) -> None:
        """Close the files."""
        with self._one_at_a_time:
            while self._open:
                self._open.popitem()[1].close()

    def _find(self, wanted: SnapshotId, codec: SchemaSet) -> BinaryIO | None:
        source = self._source
        if wanted.end_offset <= 0 or wanted.epoch < 0 or source is None:
            return None
        if not isinstance(source, InitialImage):
            try:
                return (source / wanted.file_name).open("rb")
            except FileNotFoundError:
                return None
        if wanted != self.newest():
            return None
        import tempfile

        from mockcontroller.metadata.snapshot import write_snapshot

        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
            path = write_snapshot(
                Path(directory), source.image, epoch=source.epoch, timestamp=source.timestamp, codec=codec
            )
            return path.open("rb")
