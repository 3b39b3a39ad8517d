"""Ends a run at the operator's request, but not in the middle of a node's restart."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager

import trio


class Interruption:
    """The Ctrl-C of one run."""

    def __init__(self) -> None:
        self.scope = trio.CancelScope()
        self.is_requested = False
        self._on_deferred: Callable[[], object] | None = None

    def request(self) -> None:
        """End the run. The first request lets a restart finish. This must be called in the run's trio thread."""
        is_repeated = self.is_requested
        self.is_requested = True
        if self._on_deferred is None or is_repeated:
            self.scope.cancel()
        else:
            self._on_deferred()

    def request_once(self) -> None:
        """Call `request`, unless that would count as a repetition."""
        if not self.is_requested:
            self.request()

    @contextmanager
    def defer(self, on_deferred: Callable[[], object]) -> Iterator[None]:
        """Postpone a first request until the block ends."""
        self._on_deferred = on_deferred
        try:
            yield
        finally:
            self._on_deferred = None
            if self.is_requested:
                self.scope.cancel()
