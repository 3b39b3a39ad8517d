"""Wakes the fetches that wait for new records."""

from __future__ import annotations

import trio


class FetchWaiters:
    """Any number of tasks may wait. A notification without waiters costs nothing."""

    def __init__(self) -> None:
        self._next: trio.Event | None = None

    def notify(self) -> None:
        """Wake all waiters."""
        if self._next is not None:
            self._next.set()
            self._next = None

    async def wait(self, seconds: float) -> None:
        """Wait for a notification, or until the timeout."""
        if self._next is None:
            self._next = trio.Event()
        happened = self._next
        with trio.move_on_after(seconds):
            await happened.wait()

    # Released names.
    happened = notify
