"""Commits records once they are on the disk."""

from __future__ import annotations

import logging
from collections.abc import Callable

import trio

from kafkaproto.kraft.log_reading.errors import os_reason
from mockcontroller.state.committer import CommitFailedError, Committer
from mockcontroller.storage.disk_log import DiskLog

logger = logging.getLogger("mockcontroller.storage")


class DiskCommitter:
    """Commits records once they are on the disk, and once the committer ``following``, if any, has committed them.

    One flush writes everything that has been appended, and ``flushed`` is called after each successful flush. If the
    disk cannot be written, the commit fails. This is logged at the first failure, and again at the recovery, unless
    ``ends_node`` returns true for the error. That function then cancels the node, and reports the error itself.
    """

    def __init__(
        self,
        log: DiskLog,
        following: Committer | None = None,
        *,
        flushed: Callable[[], None] = lambda: None,
        ends_node: Callable[[OSError], bool] = lambda _: False,
    ) -> None:
        self._log = log
        self._next_committer = following
        self._on_flush = flushed
        self._ends_node = ends_node
        self._is_failing = False

    async def commit(self, end_offset: int) -> None:
        """Return once the records before ``end_offset`` are committed. Raises `CommitFailedError`."""
        try:
            # The thread must not be abandoned on cancellation, or the next flush would run at the same time.
            await trio.to_thread.run_sync(self._log.flush)
        except OSError as error:
            if self._ends_node(error):
                # A failed commit would start an election before the cancellation arrives.
                await trio.sleep_forever()
            if not self._is_failing:
                logger.error(  # noqa: TRY400 - a traceback says nothing about a disk error
                    "the log in %s can't be written, so nothing is committed until it can: %s",
                    self._log.partition,
                    os_reason(error),
                )
            self._is_failing = True
            raise CommitFailedError(f"the log can't be written: {os_reason(error)}") from None
        if self._is_failing:
            self._is_failing = False
            logger.info("the log in %s can be written again", self._log.partition)
        self._on_flush()
        if self._next_committer is not None:
            await self._next_committer.commit(end_offset)
