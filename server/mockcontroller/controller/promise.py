"""A result that one trio task produces and another task waits for."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

import trio

V = TypeVar("V")


class Promise(Generic[V]):
    """A future result. It resolves or fails once; later attempts are ignored."""

    __slots__ = ("_done", "_error", "_value", "settled")

    def __init__(self) -> None:
        self.settled = False
        """Whether the promise has resolved or failed."""
        # Most promises resolve before they are awaited, and never need an event.
        self._done: trio.Event | None = None
        self._value: V | None = None
        self._error: Exception | None = None

    @property
    def result(self) -> V:
        """The value of a settled promise. Raises the error that it failed with."""
        if self._error is not None:
            raise self._error
        return self._value  # type: ignore[return-value]

    async def wait(self) -> V:
        """Wait for the value. Raises the error that the promise failed with."""
        if self.settled:
            await trio.lowlevel.checkpoint()
        else:
            if self._done is None:
                self._done = trio.Event()
            await self._done.wait()
        return self.result

    def set_result(self, value: V) -> None:
        """Resolve the promise, unless it is settled."""
        if not self.settled:
            self._value = value
            self._settle()

    def fail(self, error: Exception) -> None:
        """Make the promise fail with ``error``, unless it is settled."""
        if not self.settled:
            self._error = error
            self._settle()

    def run_guarded(self, step: Callable[[], None]) -> None:
        """Run a step towards the result. Its exception goes to the task that waits, and not to the calling task."""
        try:
            step()
        except Exception as error:
            self.fail(error)

    def _settle(self) -> None:
        self.settled = True
        if self._done is not None:
            self._done.set()
