"""Wakes the fetches that wait for new records."""

from __future__ import annotations

import trio


class FetchWaiters:
    """Wakes any number of waiting tasks at once. A notification without waiters costs nothing."""

    def __init__(self) -> None:
        self._next_notification: trio.Event | None = None

    def notify(self) -> None:
        """Wake all waiters."""
        if self._next_notification is not None:
            self._next_notification.set()
            self._next_notification = None

    async def wait(self, seconds: float) -> None:
        """Wait for a notification, or until the timeout."""
        if self._next_notification is None:
            self._next_notification = trio.Event()
        notification = self._next_notification
        with trio.move_on_after(seconds):
            await notification.wait()
