"""Calls into a trio run from other threads, and a thread that runs trio for such calls.

The blocking and asyncio admin clients run the client for trio in this way, and so does a mock in synchronous code.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from concurrent.futures import CancelledError, Future
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from threading import Lock, Thread
from typing import Generic, TypeVar

import trio

from kafkaproto.common.event_loops import unwrap_exception_group

T = TypeVar("T")


class BridgedTask(Generic[T]):
    """An async function that runs in trio, and whose result another thread waits for.

    ``on_end`` is called in trio's thread, also if the task is cancelled. A ``concurrent.futures.Future`` would do the
    same work, but is a large part of the time of a small admin call.
    """

    def __init__(self, function: Callable[[], Awaitable[T]], on_end: Callable[[], object] | None = None) -> None:
        self.scope = trio.CancelScope()
        self._function = function
        self._on_end = on_end
        self._results: list[T] = []
        self._error: Exception | None = None
        self._running = Lock()
        self._running.acquire()

    async def run(self) -> None:
        """Call the function, and keep its result or error."""
        try:
            with self.scope:
                self._results.append(await self._function())
        except Exception as error:
            self._error = error
        finally:
            self._running.release()
            if self._on_end is not None:
                self._on_end()

    def wait(self) -> T:
        """Block until the task has ended, and return its result. Raises ``CancelledError`` if it was cancelled."""
        with self._running:
            if self._error is not None:
                raise self._error
            if not self._results:
                raise CancelledError
            return self._results[0]


class TrioBridge:
    """Calls into a trio run from other threads. The bridge is created in that run, and starts tasks in ``nursery``."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self.nursery = nursery
        self._token = trio.lowlevel.current_trio_token()

    def call(self, function: Callable[[], T], /) -> T:
        """Call a synchronous function in the run, and return its result."""
        result: Future[T] = Future()

        def call_and_set_result() -> None:
            try:
                result.set_result(function())
            except BaseException as error:
                result.set_exception(error)

        try:
            self._token.run_sync_soon(call_and_set_result)
        except trio.RunFinishedError:
            # The run has ended, so there is no concurrent access.
            return function()
        return result.result()

    def start(self, task: BridgedTask[T]) -> None:
        """Start a task in the nursery, which must still be open."""
        self._token.run_sync_soon(self.nursery.start_soon, task.run)

    def cancel(self, scope: trio.CancelScope) -> None:
        """Cancel a scope of the run, without waiting for its tasks."""
        # If trio has already finished, there is nothing left to cancel.
        with suppress(trio.RunFinishedError):
            self._token.run_sync_soon(scope.cancel)


class TrioThread:
    """A thread that runs trio until `stop` is called, or until a task of its ``bridge``'s nursery fails.

    The thread enters ``context`` before its first task, and leaves it after its last.
    """

    def __init__(self, name: str, context: AbstractAsyncContextManager[object] | None = None) -> None:
        self._error: BaseException | None = None
        started: Future[TrioBridge] = Future()

        async def serve() -> None:
            with unwrap_exception_group():
                async with context or nullcontext(), trio.open_nursery() as nursery:
                    started.set_result(TrioBridge(nursery))
                    await trio.sleep_forever()

        def run_trio() -> None:
            try:
                trio.run(serve)
            except BaseException as error:
                self._error = error
                if not started.done():
                    started.set_exception(error)

        # A daemon, so that a program that forgets to stop the thread can still exit.
        self._thread = Thread(target=run_trio, name=name, daemon=True)
        self._thread.start()
        self.bridge = started.result()

    def stop(self) -> None:
        """Cancel all tasks, and wait for the thread to end."""
        self.bridge.cancel(self.bridge.nursery.cancel_scope)
        self._thread.join()

    def raise_error(self) -> None:
        """Raise the error that has ended the run, if any. Call this after `stop`."""
        if self._error is not None:
            raise self._error
