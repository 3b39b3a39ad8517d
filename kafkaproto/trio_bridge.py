"""Calls into a trio run from other threads, and a thread that runs trio for such calls.

The blocking and asyncio admin clients run the client for trio in this way, and so does a mock in synchronous code.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from threading import Thread
from typing import TypeVar

import trio

from kafkaproto.common.event_loops import unwrap_exception_group

T = TypeVar("T")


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

    def start(self, function: Callable[[], Awaitable[T]]) -> Future[T]:
        """Start a task in the run. Cancelling the future cancels the task, and the end of the run cancels both."""
        future: Future[T] = Future()
        scope = trio.CancelScope()

        async def run_task() -> None:
            try:
                with scope:
                    result = await function()
                    if future.set_running_or_notify_cancel():
                        future.set_result(result)
            except Exception as error:
                if future.set_running_or_notify_cancel():
                    future.set_exception(error)
            finally:
                future.cancel()

        future.add_done_callback(lambda _: self.cancel(scope) if future.cancelled() else None)
        self._token.run_sync_soon(self.nursery.start_soon, run_task)
        return future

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
