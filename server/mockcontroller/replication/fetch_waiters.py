"""Wakes those that wait for the log to go on."""

from __future__ import annotations

import trio


class FetchWaiters:
    """Any number of tasks may wait. One that nobody waits for costs nothing."""

    def __init__(self) -> None:
        self._next: trio.Event | None = None

    def happened(self) -> None:
        """Wake everybody who waits."""
        if self._next is not None:
            self._next.set()
            self._next = None

    async def wait(self, seconds: float) -> None:
        """Return as soon as something happens, or after so many seconds."""
        if self._next is None:
            self._next = trio.Event()
        happened = self._next
        with trio.move_on_after(seconds):
            await happened.wait()
