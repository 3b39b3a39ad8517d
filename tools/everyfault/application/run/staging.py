"""Lets a situation wait until the service has processed the input so far.

While the situation has steps left, the service's watch reports progress here instead of stopping the service.
"""

from __future__ import annotations

import enum

import trio


class Progress(enum.IntEnum):
    """How far a service has processed the input that has been written so far."""

    TAKEN = enum.auto()
    """The service has picked up the input, so that records written now would go into another batch."""
    DONE = enum.auto()
    """The service has finished the input, and the runner would stop it if no more input were to come."""
    COMMITTED = enum.auto()
    """The service is done, and its commits cover the whole input."""


class Staging:
    """Passes reports of progress from the watch of a service to the situation that waits for them, in one run."""

    def __init__(self) -> None:
        self.is_active = False
        """Whether a situation has steps left."""
        self._progress = Progress.TAKEN
        self._reported = trio.Event()

    def report(self, progress: Progress) -> None:
        """Report the service's progress, and wake the tasks that are in `wait_for`."""
        self._progress = progress
        self._reported.set()
        self._reported = trio.Event()

    async def wait_for(self, progress: Progress) -> Progress:
        """Wait for the next report that the service has reached at least ``progress``, and return that report.

        Earlier reports are ignored, because they may predate the newest input.
        """
        await self._reported.wait()
        while self._progress < progress:
            await self._reported.wait()
        return self._progress
