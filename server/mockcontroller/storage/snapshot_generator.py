"""Writes snapshots of the committed metadata in the background.

As in real controllers, a snapshot is due when the log has grown by a byte limit, or has grown at all after a time
limit. No snapshot is written inside a metadata transaction. `DiskLog.enforce_retention` runs after each one.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import trio

from kafkaproto.kraft.log_reading.errors import os_reason
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records.snapshot import SnapshotId, snapshot_id, snapshots
from kafkaproto.sets import SchemaSet
from mockcontroller.options.table import default_of
from mockcontroller.storage.disk_log import DiskLog

logger = logging.getLogger("mockcontroller.storage")


@dataclass(frozen=True, slots=True)
class SnapshotLimits:
    """The limits that trigger a snapshot and the removal of old files. The defaults are Kafka's.

    * ``bytes_between`` is metadata.log.max.record.bytes.between.snapshots.
    * ``interval_ms`` is metadata.log.max.snapshot.interval.ms; 0 disables it.
    * ``retention_bytes`` is metadata.max.retention.bytes: see `DiskLog.enforce_retention`.
    """

    bytes_between: int = default_of("metadata_log_max_record_bytes_between_snapshots")
    interval_ms: int = default_of("metadata_log_max_snapshot_interval_ms")
    retention_bytes: int = default_of("metadata_max_retention_bytes")


class _PendingSnapshot(NamedTuple):
    """An image to write, and how many bytes of log it contains that the last snapshot doesn't."""

    image: Image
    log_bytes: int


class SnapshotGenerator:
    """Writes the snapshots of one log.

    ``image`` returns the committed state, and ``clock`` the seconds since the Unix epoch.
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
        self._get_image = image
        self._clock = clock
        self._codec = codec
        self._size_limit_reached = trio.Event()
        self._write_lock = threading.Lock()
        self._last_end_offset = _find_last_end_offset(log.partition)

    def wake_if_due(self) -> None:
        """Wake `run` if the log has reached the byte limit. This must be called after each flush."""
        if self._log.bytes_since_snapshot >= self._limits.bytes_between:
            self._size_limit_reached.set()

    async def run(self) -> None:
        """Write snapshots when they are due, until cancelled.

        A failure is logged, and the next attempt is made when the next snapshot is due.
        """
        interval_ms = self._limits.interval_ms
        interval_s = interval_ms / 1000 if interval_ms else float("inf")
        while True:
            with trio.move_on_after(interval_s):
                await self._size_limit_reached.wait()
            self._size_limit_reached = trio.Event()

            pending = self._prepare()
            if pending is None:
                continue
            try:
                await trio.to_thread.run_sync(self._write, pending)
            except OSError as error:
                logger.error("no snapshot: %s", os_reason(error))  # noqa: TRY400 - a traceback would not help
                # Otherwise every following flush would trigger another attempt.
                self._log.subtract_snapshotted_bytes(pending.log_bytes)

    def write_now(self) -> Path | None:
        """Write a snapshot now. Returns ``None`` inside a transaction, or if nothing new is committed.

        This blocks until the snapshot is written. Raises ``OSError`` if that fails.
        """
        pending = self._prepare()
        return None if pending is None else self._write(pending)

    def _prepare(self) -> _PendingSnapshot | None:
        """Clone the committed image for a snapshot. Returns ``None`` inside a transaction, or without new records."""
        image = self._get_image()
        if image.in_transaction or image.end_offset in (0, self._last_end_offset):
            return None
        # These bytes include records that are written and not yet committed. They are too few to matter.
        return _PendingSnapshot(image.clone(), self._log.bytes_since_snapshot)

    def _write(self, pending: _PendingSnapshot) -> Path:
        """Write a snapshot, remove old files, and return the snapshot's path."""
        image = pending.image
        with self._write_lock:
            epoch = self._log.epoch_at(image.end_offset - 1)
            path = self._log.partition / SnapshotId(image.end_offset, epoch).file_name
            if not path.exists():
                now_ms = int(self._clock() * 1000)
                write_snapshot(self._log.partition, image, epoch=epoch, timestamp=now_ms, codec=self._codec)
            self._last_end_offset = image.end_offset
            removed_files = self._log.enforce_retention(self._limits.retention_bytes)
            self._log.subtract_snapshotted_bytes(pending.log_bytes)

        removal_note = f"; {len(removed_files)} older files removed" if removed_files else ""
        logger.info("snapshot %s written%s", path.name, removal_note)
        return path


def _find_last_end_offset(partition: Path) -> int:
    """Return the end offset of the partition's newest snapshot, or -1 if it has none."""
    paths = snapshots(partition)
    newest = snapshot_id(paths[-1]) if paths else None
    return -1 if newest is None else newest.end_offset
