"""Limits how many clients of ``every-fault`` run at once. One that only waits for a timeout does not count as busy."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

import trio

_QUIET_S = 0.1
"""A client that stops sending requests for this long counts as waiting."""


class Slot:
    """One client's permission to use a CPU."""

    def __init__(self, free: trio.Semaphore, *, shared: bool) -> None:
        self._free = free
        self._shared = shared
        self._held = True

    async def release_when_idle(self, received: Sequence[object]) -> None:
        """Release the slot once ``received`` stops growing, unless clients must not overlap."""
        previous_count = 0
        while self._shared and self._held:
            await trio.sleep(_QUIET_S)
            # Before its first request, a client is still busy starting.
            if previous_count > 0 and len(received) == previous_count:
                self.release()
            previous_count = len(received)

    def release(self) -> None:
        """Free the slot. Further calls do nothing."""
        if self._held:
            self._held = False
            self._free.release()


class Slots:
    """Limits the number of busy clients. With one slot, clients never overlap."""

    def __init__(self, jobs: int, most_waiting: int) -> None:
        self._shared = jobs > 1
        self._busy = trio.Semaphore(jobs)
        self._started = trio.Semaphore(jobs + most_waiting if self._shared else 1)

    @asynccontextmanager
    async def acquire(self) -> AsyncIterator[Slot]:
        """Wait for a slot, and release it at the end of the block at the latest."""
        async with self._started:
            await self._busy.acquire()
            slot = Slot(self._busy, shared=self._shared)
            try:
                yield slot
            finally:
                slot.release()
