"""The loaded state of a node that starts with ``--data-dir`` or ``--from``."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import trio

from kafkaproto.kraft.log_reading.errors import DirectoryError, os_reason
from kafkaproto.kraft.metadata.image import Image
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.committer import Committer
from mockcontroller.state.raft import Raft
from mockcontroller.storage.disk_committer import DiskCommitter
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.effective_options import EffectiveOptions
from mockcontroller.storage.lock import DirectoryLock
from mockcontroller.storage.snapshot_generator import SnapshotGenerator, SnapshotLimits

logger = logging.getLogger("mockcontroller.storage")


class Store:
    """Holds the config and raft state that a node starts with, and owns its log, snapshots and directory lock.

    ``settled`` has the settings found in the log, and is ``None`` for a new log. Only a data directory is written to.
    """

    def __init__(
        self,
        config: NodeConfig,
        raft: Raft,
        *,
        limits: SnapshotLimits,
        lock: DirectoryLock | None = None,
        settled: EffectiveOptions | None = None,
    ) -> None:
        self.config = config
        self.raft = raft
        self.settled = settled
        self._limits = limits
        self._lock = lock
        self._snapshot_generator: SnapshotGenerator | None = None
        self._start_scope: trio.CancelScope | None = None
        """Exists inside `guard_start`."""
        self._start_error: OSError | None = None

    @property
    def disk_log(self) -> DiskLog | None:
        """The log on the disk, if there is one."""
        return self.raft.log if isinstance(self.raft.log, DiskLog) else None

    def committer(self, following: Committer | None = None) -> Committer | None:
        """Return a committer that flushes records before ``following`` commits them.

        A log in memory needs no flush, so ``following`` itself is returned for it.
        """
        log = self.disk_log
        if log is None:
            return following
        return DiskCommitter(log, following, flushed=self._on_flush, ends_node=self._fail_start)

    @contextmanager
    def guard_start(self) -> Iterator[None]:
        """Cancel the block, in which the nodes start, and raise `DirectoryError` if the log cannot be written.

        After the block, a node outlasts a disk that fails: it commits nothing until the disk works again.
        """
        try:
            with trio.CancelScope() as self._start_scope:
                yield
        finally:
            self._start_scope = None
        if self._start_error is not None:
            assert self.disk_log is not None
            raise DirectoryError(self.disk_log.partition, f"can't be written: {os_reason(self._start_error)}")

    async def run(self, image: Callable[[], Image]) -> None:
        """Write snapshots until cancelled, if there is a log on the disk. ``image`` returns the committed state."""
        log = self.disk_log
        if log is not None:
            self._snapshot_generator = SnapshotGenerator(
                log, self._limits, image=image, clock=time.time, codec=log.codec
            )
            await self._snapshot_generator.run()

    def snapshot(self) -> Path | None:
        """Write a snapshot now. Returns ``None`` if nothing new is committed, or if there is no data directory.

        This blocks until the snapshot is written. Raises ``OSError`` if that fails.
        """
        if self._snapshot_generator is None:
            return None
        return self._snapshot_generator.write_now()

    def close(self) -> None:
        """Close the files and release the lock. This may be called more than once."""
        log = self.disk_log
        self.raft.close()
        if log is not None and self._lock is not None:
            try:
                # Acknowledged records are on the disk already. Truncated ones may still have to be removed there.
                log.flush()
            except OSError as error:
                if self._start_error is None:
                    logger.error("the log could not be written at shutdown: %s", os_reason(error))  # noqa: TRY400
            log.close()
        if self._lock is not None:
            self._lock.release()
            self._lock = None

    def _fail_start(self, error: OSError) -> bool:
        """Cancel the start because of this error, and return whether a start was in progress."""
        if self._start_scope is None:
            return False
        self._start_error = error
        self._start_scope.cancel()
        return True

    def _on_flush(self) -> None:
        if self._snapshot_generator is not None:
            self._snapshot_generator.wake_if_due()
