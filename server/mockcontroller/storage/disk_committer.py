"""Commits records once they are on the disk."""

from __future__ import annotations

import logging
from collections.abc import Callable

import trio

from mockcontroller.state.committer import CommitFailedError, Committer
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.errors import os_reason

logger = logging.getLogger("mockcontroller.storage")


class DiskCommitter:
    """A record is committed once it is on the disk. If there is another committer, that one has to commit it too.

    One flush writes all that was appended until then. If the disk can't be written, the commit fails. This is logged
    once when it begins, and once when it is over.
    """

    def __init__(
        self, log: DiskLog, following: Committer | None = None, *, flushed: Callable[[], None] = lambda: None
    ) -> None:
        """``flushed`` is called after each successful flush."""
        self._log = log
        self._following = following
        self._flushed = flushed
        self._failing = False

    async def commit(self, end_offset: int) -> None:
        try:
            # The thread must not be abandoned on cancellation, or the next flush would run at the same time.
            await trio.to_thread.run_sync(self._log.flush)
        except OSError as error:
            if not self._failing:
                logger.error(  # noqa: TRY400 - where in the code it was says nothing about a disk
                    "the log in %s can't be written, so nothing is committed until it can: %s",
                    self._log.partition,
                    os_reason(error),
                )
            self._failing = True
            raise CommitFailedError(f"the log can't be written: {os_reason(error)}") from None
        if self._failing:
            self._failing = False
            logger.info("the log in %s can be written again", self._log.partition)
        self._flushed()
        if self._following is not None:
            await self._following.commit(end_offset)
