"""Lets a situation wait for the service, whose watch does not stop it while more input is to come."""

from __future__ import annotations

import enum

import trio


class Progress(enum.IntEnum):
    """How far a service is with the input so far."""

    TAKEN = enum.auto()
    """Further input would be in another batch."""
    DONE = enum.auto()
    """It would be stopped, if that were all input."""


class Staging:
    """The reports of the watches of one run."""

    def __init__(self) -> None:
        self.is_active = False
        """Whether a situation has steps left."""
        self._progress = Progress.TAKEN
        self._reported = trio.Event()

    def report(self, progress: Progress) -> None:
        """Wake whoever waits."""
        self._progress = progress
        self._reported.set()
        self._reported = trio.Event()

    async def wait_for(self, progress: Progress) -> None:
        """Return at the next report of at least that progress. An earlier one may not know the newest input."""
        await self._reported.wait()
        while self._progress < progress:
            await self._reported.wait()
