"""Writes snapshots of the committed metadata in the background.

As in real controllers, a snapshot is due when the log has grown by a byte limit, or by anything after a time limit.
None is written inside a metadata transaction. After each snapshot, old files are removed (``DiskLog.drop_old``).
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import trio

from kafkaproto.records.snapshot import SnapshotId, snapshot_id, snapshots
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.image import Image
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.options.table import default_of
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.errors import os_reason

logger = logging.getLogger("mockcontroller.storage")


@dataclass(frozen=True, slots=True)
class SnapshotLimits:
    """When a snapshot is written, and how much is kept. The defaults are Kafka's.

    * ``bytes_between`` is metadata.log.max.record.bytes.between.snapshots.
    * ``interval_ms`` is metadata.log.max.snapshot.interval.ms; 0 disables it.
    * ``retention_bytes`` is metadata.max.retention.bytes: see `DiskLog.drop_old`.
    """

    bytes_between: int = default_of("metadata_log_max_record_bytes_between_snapshots")
    interval_ms: int = default_of("metadata_log_max_snapshot_interval_ms")
    retention_bytes: int = default_of("metadata_max_retention_bytes")


class _Wanted(NamedTuple):
    """An image to write, and how many bytes of log it contains that the last snapshot doesn't."""

    image: Image
    log_bytes: int


class SnapshotGenerator:
    """Writes the snapshots of one log.

    ``image`` returns the committed state, and ``clock`` the seconds since 1970.
    """

    def __init__(
        self,
        log: DiskLog,
        limits: SnapshotLimits,
        *,
        image: Callable[[], Image],
        clock: Callable[[], float],
        codec: SchemaSet | None = None,
    ) -> None:
        self._log = log
        self._limits = limits
        self._image = image
        self._clock = clock
        self._codec = codec
        self._looks = trio.Event()
        self._one_at_a_time = threading.Lock()
        newest = next(reversed(snapshots(log.partition)), None)
        found = None if newest is None else snapshot_id(newest)
        self._last_end = -1 if found is None else found.end_offset

    def look(self) -> None:
        """Begin a snapshot if it is due. This is to be called after each flush."""
        if self._log.bytes_since_snapshot >= self._limits.bytes_between:
            self._looks.set()

    async def run(self) -> None:
        """Write snapshots when they are due, until cancelled.

        If one can't be written, that is logged, and the next one is tried when it is due.
        """
        interval = self._limits.interval_ms / 1000 or float("inf")
        while True:
            with trio.move_on_after(interval):
                await self._looks.wait()
            self._looks = trio.Event()
            wanted = self._wanted()
            if wanted is not None:
                try:
                    await trio.to_thread.run_sync(self._write, wanted)
                except OSError as error:
                    logger.error("no snapshot: %s", os_reason(error))  # noqa: TRY400 - the place tells nothing
                    self._log.count_from(wanted.log_bytes)

    def take(self) -> Path | None:
        """Write a snapshot now. Returns ``None`` inside a transaction, or if nothing new is committed.

        This blocks until the snapshot is written. Raises ``OSError`` if that fails.
        """
        wanted = self._wanted()
        return None if wanted is None else self._write(wanted)

    def _wanted(self) -> _Wanted | None:
        image = self._image()
        if image.in_transaction or image.end_offset in (0, self._last_end):
            return None
        # These bytes include records that are written and not yet committed. They are too few to matter.
        return _Wanted(image.clone(), self._log.bytes_since_snapshot)

    def _write(self, wanted: _Wanted) -> Path:
        image = wanted.image
        with self._one_at_a_time:
            epoch = self._log.epoch_at(image.end_offset - 1)
            path = self._log.partition / SnapshotId(image.end_offset, epoch).file_name
            if not path.exists():
                now = int(self._clock() * 1000)
                write_snapshot(self._log.partition, image, epoch=epoch, timestamp=now, codec=self._codec)
            self._last_end = image.end_offset
            gone = self._log.drop_old(self._limits.retention_bytes)
            self._log.count_from(wanted.log_bytes)
        logger.info("snapshot %s written%s", path.name, f"; {len(gone)} older files removed" if gone else "")
        return path
