"""A trio run in its own thread, and calls into it from synchronous code."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from typing import Protocol, TypeVar

import trio

from kafkaproto.common.event_loops import unwrap_exception_group

T = TypeVar("T")


class Portal(Protocol):
    """Calls a function in the trio run that a mock belongs to, and returns what it returns."""

    def __call__(self, function: Callable[[], T], /) -> T: ...


@contextmanager
def run_in_thread(start: Callable[[trio.Nursery, trio.lowlevel.TrioToken], Awaitable[T]]) -> Iterator[T]:
    """Run trio in its own thread for the duration of the block.

    ``start`` gets a nursery of that run, and starts there what the block uses.
    """
    started: Future[T] = Future()
    ended: Future[None] = Future()
    canceller: Future[Callable[[], None]] = Future()

    async def run() -> None:
        token = trio.lowlevel.current_trio_token()
        with unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                canceller.set_result(lambda: token.run_sync_soon(nursery.cancel_scope.cancel))
                started.set_result(await start(nursery, token))
                await trio.sleep_forever()

    def run_trio() -> None:
        try:
            trio.run(run)
        except BaseException as error:
            if started.done():
                ended.set_exception(error)
            else:
                started.set_exception(error)
        else:
            ended.set_result(None)

    # A daemon, so that a test run that is killed in the middle of a block does end.
    worker = threading.Thread(target=run_trio, name="mock-controller", daemon=True)
    worker.start()
    try:
        # A start of real nodes takes seconds, in which Ctrl-C must end it too.
        yield started.result()
    finally:
        if canceller.done():
            with contextlib.suppress(trio.RunFinishedError):
                canceller.result()()
            worker.join()
    # Only after the block: an error of the mock must not hide one of the code that uses it.
    ended.result()


def call_directly(function: Callable[[], T]) -> T:
    """Call the function. This is the `Portal` for code that is already in the mock's trio run."""
    return function()


def open_portal(token: trio.lowlevel.TrioToken) -> Portal:
    """Return the `Portal` from any other thread into the trio run of that token."""

    def call(function: Callable[[], T]) -> T:
        result: Future[T] = Future()

        def call_and_set_result() -> None:
            try:
                result.set_result(function())
            except BaseException as error:
                result.set_exception(error)

        try:
            token.run_sync_soon(call_and_set_result)
        except trio.RunFinishedError:
            # The run has ended, so there is no concurrent access.
            return function()
        return result.result()

    return call
