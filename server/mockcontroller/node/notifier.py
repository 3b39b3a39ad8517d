"""Tells whoever waits for something that it may have come: a request, a commit, another leader."""

from __future__ import annotations

from collections.abc import Callable


class Notifier:
    """What nobody waits for costs next to nothing."""

    def __init__(self) -> None:
        self._waiting: list[Callable[[], None]] = []

    def happened(self) -> None:
        """Call everybody who waits, once."""
        if self._waiting:
            waiting, self._waiting = self._waiting, []
            for waiter in waiting:
                waiter()

    def call_at_next(self, function: Callable[[], None]) -> None:
        """Have a function called when something changes. It must not wait."""
        self._waiting.append(function)
