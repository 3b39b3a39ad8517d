"""Notifies waiters of a request, a commit or a leader change."""

from __future__ import annotations

from collections.abc import Callable


class Notifier:
    """Calls one-shot callbacks at the next change. A notification without waiters costs almost nothing."""

    def __init__(self) -> None:
        self._waiters: list[Callable[[], None]] = []

    def notify(self) -> None:
        """Call each waiter once, and remove it."""
        if self._waiters:
            # A waiter may register again, for the change after this one.
            waiters = self._waiters
            self._waiters = []
            for waiter in waiters:
                waiter()

    def call_at_next(self, function: Callable[[], None]) -> None:
        """Call a non-blocking function at the next change."""
        self._waiters.append(function)
