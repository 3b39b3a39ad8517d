"""Runs a mock in a thread of its own, and calls into its trio run from synchronous code."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import CancelledError
from contextlib import contextmanager
from functools import partial
from typing import Protocol, TypeVar

from kafkaproto.trio_bridge import BridgedTask, TrioBridge, TrioThread

T = TypeVar("T")


class Portal(Protocol):
    """Calls a function in the trio run that a mock belongs to, and returns what it returns."""

    def __call__(self, function: Callable[[], T], /) -> T: ...


@contextmanager
def run_in_thread(start: Callable[[TrioBridge], Awaitable[T]]) -> Iterator[T]:
    """Run trio in its own thread for the duration of the block.

    ``start`` runs in that thread, and starts in the bridge's nursery what the block uses.
    """
    thread = TrioThread("mock-controller")
    try:
        starting = BridgedTask(partial(start, thread.bridge))
        thread.bridge.start(starting)
        # A start of real nodes takes seconds, in which Ctrl-C must end it too.
        yield starting.wait()
    except CancelledError:
        # A task that fails during the start cancels it.
        thread.stop()
        thread.raise_error()
        raise
    finally:
        thread.stop()
    # Only after the block: an error of the mock must not hide one of the code that uses it.
    thread.raise_error()


def call_directly(function: Callable[[], T]) -> T:
    """Call the function. This is the `Portal` for code that is already in the mock's trio run."""
    return function()
