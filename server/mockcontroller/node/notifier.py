"""Notifies waiters of a request, a commit or a leader change."""

from __future__ import annotations

from collections.abc import Callable


class Notifier:
    """A notification without waiters costs almost nothing."""

    def __init__(self) -> None:
        self._waiting: list[Callable[[], None]] = []

    def notify(self) -> None:
        """Call each waiter once."""
        if self._waiting:
            waiting, self._waiting = self._waiting, []
            for waiter in waiting:
                waiter()

    def call_at_next(self, function: Callable[[], None]) -> None:
        """Call a non-blocking function at the next change."""
        self._waiting.append(function)

    # Released names.
    happened = notify
