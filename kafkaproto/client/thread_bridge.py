"""Runs the admin client in a thread of its own, for programs that don't use trio.

`kafkaproto.client.blocking` and `kafkaproto.client.asyncio` differ only in how they wait for a call in that thread.
``make generate`` writes their methods from the methods of the client for trio.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from concurrent.futures import Future
from contextlib import suppress
from threading import Lock, Thread
from typing import ParamSpec, Self, TypeVar

import trio

from kafkaproto.client.admin import AdminClient
from kafkaproto.client.config import ClientConfig, Settings
from kafkaproto.client.errors import ClientError
from kafkaproto.protocol.addresses import Address

P = ParamSpec("P")
T = TypeVar("T")


class _TrioThread:
    """A thread that runs trio, and that keeps the client's connections open until it is cancelled."""

    def __init__(self, admin: AdminClient) -> None:
        self._started: Future[tuple[trio.lowlevel.TrioToken, trio.Nursery]] = Future()
        # A program that forgets to close its client can still exit.
        self.thread = Thread(target=trio.run, args=(self._serve, admin), name="kafkaproto.client", daemon=True)

    async def _serve(self, admin: AdminClient) -> None:
        async with admin, trio.open_nursery() as nursery:
            self._started.set_result((trio.lowlevel.current_trio_token(), nursery))
            await trio.sleep_forever()

    def start_soon(self, function: Callable[[], Awaitable[object]]) -> None:
        """Start a task in the thread, once the thread is ready. May be called from any other thread."""
        token, nursery = self._started.result()
        token.run_sync_soon(nursery.start_soon, function)

    def cancel(self, scope: trio.CancelScope | None = None) -> None:
        """Cancel the task with this scope. Without a scope, cancel all tasks and end the thread."""
        token, nursery = self._started.result()
        if scope is None:
            scope = nursery.cancel_scope
        # If trio has already finished, there is nothing left to cancel.
        with suppress(trio.RunFinishedError):
            token.run_sync_soon(scope.cancel)


class ThreadBridge:
    """Runs the calls of an `AdminClient` in a background thread.

    The thread starts with the first call, and ends when the client is closed. A later call starts a new thread.
    """

    def __init__(
        self,
        *,
        bootstrap_controllers: str | Address | Iterable[str | Address] | None = None,
        bootstrap_servers: str | Address | Iterable[str | Address] | None = None,
        config: ClientConfig | Settings | None = None,
        on_retry: Callable[[ClientError], None] | None = None,
    ) -> None:
        self._admin = AdminClient(
            bootstrap_controllers=bootstrap_controllers,
            bootstrap_servers=bootstrap_servers,
            config=config,
            on_retry=on_retry,
        )
        self._trio_thread: _TrioThread | None = None
        self._lock = Lock()

    def _start_call(
        self, future: Future[T], call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs
    ) -> None:
        """Start a call that resolves the future. Cancelling the future cancels the call."""
        scope = trio.CancelScope()

        async def run_call() -> None:
            try:
                with scope:
                    result = await call(*args, **kwargs)
                    if future.set_running_or_notify_cancel():
                        future.set_result(result)
            except Exception as error:
                if future.set_running_or_notify_cancel():
                    future.set_exception(error)
            finally:
                # This has an effect only if the client was closed during the call.
                future.cancel()

        with self._lock:
            if self._trio_thread is None:
                self._trio_thread = _TrioThread(self._admin)
                self._trio_thread.thread.start()
            trio_thread = self._trio_thread

            def propagate_cancellation(_future: Future[T]) -> None:
                if future.cancelled():
                    trio_thread.cancel(scope)

            future.add_done_callback(propagate_cancellation)
            trio_thread.start_soon(run_call)

    def _stop_thread(self) -> None:
        """Cancel all calls, close the connections, and wait for the thread to end."""
        with self._lock:
            trio_thread = self._trio_thread
            if trio_thread is None:
                return
            self._trio_thread = None
            trio_thread.cancel()
        trio_thread.thread.join()


class Blocking(ThreadBridge):
    """Base class of the blocking client."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close all connections."""
        self._stop_thread()

    def _do(self, call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run a call in the background thread, and block until it returns."""
        future: Future[T] = Future()
        try:
            self._start_call(future, call, *args, **kwargs)
            return future.result()
        finally:
            # This has an effect only if the wait was interrupted.
            future.cancel()


class Asyncio(ThreadBridge):
    """Base class of the asyncio client."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close all connections."""
        await asyncio.to_thread(self._stop_thread)

    async def _do(self, call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        """Run a call in the background thread, and await its result."""
        # Without a loop this must fail first, since nothing could await or cancel the call.
        loop = asyncio.get_running_loop()
        future: Future[T] = Future()
        self._start_call(future, call, *args, **kwargs)
        return await asyncio.wrap_future(future, loop=loop)
