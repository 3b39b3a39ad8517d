"""Limits how many runs of the client are busy at once. A client that only waits for a timeout is not busy."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager

import trio

_QUIET_S = 0.1
"""A client that stops sending requests for this long counts as waiting."""


class Slot:
    """The permission for one run of the client to use a CPU. The slot was taken from the semaphore ``free``.

    If ``shared`` is true, the slot is released as soon as the client is idle, so that another run can start.
    """

    def __init__(self, free: trio.Semaphore, *, shared: bool) -> None:
        self._free_slots = free
        self._allows_overlap = shared
        self._is_held = True

    async def release_when_idle(self, received: Sequence[object]) -> None:
        """Release the slot once the client is idle, which is when its list of requests ``received`` stops growing.

        If runs must not overlap, the method returns at once and keeps the slot.
        """
        previous_count = 0
        while self._allows_overlap and self._is_held:
            await trio.sleep(_QUIET_S)
            # Before its first request, a client is still busy starting.
            if previous_count > 0 and len(received) == previous_count:
                self.release()
            previous_count = len(received)

    def release(self) -> None:
        """Free the slot. Releasing it again has no effect."""
        if self._is_held:
            self._is_held = False
            self._free_slots.release()


class Slots:
    """Allows ``jobs`` busy clients, and ``most_waiting`` idle ones beside them. With one job, clients never overlap."""

    def __init__(self, jobs: int, most_waiting: int) -> None:
        self._allows_overlap = jobs > 1
        self._busy_slots = trio.Semaphore(jobs)
        max_started = jobs + most_waiting if self._allows_overlap else 1
        self._started_slots = trio.Semaphore(max_started)

    @asynccontextmanager
    async def acquire(self) -> AsyncIterator[Slot]:
        """Wait for a slot, and release it at the end of the block at the latest."""
        async with self._started_slots:
            await self._busy_slots.acquire()
            slot = Slot(self._busy_slots, shared=self._allows_overlap)
            try:
                yield slot
            finally:
                slot.release()
