"""Runs the admin client in a thread of its own, for programs that don't use trio.

`kafkaproto.client.blocking` and `kafkaproto.client.asyncio` are two ways to wait for what happens in that thread. Their
calls are written by ``make generate`` from those of the client for trio.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from threading import Lock, Thread
from typing import ParamSpec, Self, TypeVar

import trio

from kafkaproto.client.admin import AdminClient
from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import ClientError
from kafkaproto.protocol.addresses import Address

P = ParamSpec("P")
T = TypeVar("T")


class _Run:
    """A thread in which trio runs, with the client's connections."""

    def __init__(self, admin: AdminClient) -> None:
        self._started: Future[tuple[trio.lowlevel.TrioToken, trio.Nursery]] = Future()
        # A program that forgets to close its client can still exit.
        self.thread = Thread(target=trio.run, args=(self._serve, admin), name="kafkaproto.client", daemon=True)

    async def _serve(self, admin: AdminClient) -> None:
        async with admin, trio.open_nursery() as nursery:
            self._started.set_result((trio.lowlevel.current_trio_token(), nursery))
            await trio.sleep_forever()

    def start_soon(self, function: Callable[[], Awaitable[object]]) -> None:
        token, nursery = self._started.result()
        token.run_sync_soon(nursery.start_soon, function)

    def cancel(self, scope: trio.CancelScope | None = None) -> None:
        """Cancel that scope, or everything."""
        token, nursery = self._started.result()
        with suppress(trio.RunFinishedError):
            token.run_sync_soon((scope or nursery.cancel_scope).cancel)


class ThreadBridge:
    """The thread begins with the first call, and ends when the client is closed. A later call begins a new one."""

    def __init__(
        self,
        *,
        bootstrap_controllers: str | Address | Iterable[str | Address] | None = None,
        bootstrap_servers: str | Address | Iterable[str | Address] | None = None,
        config: ClientConfig | Mapping[str, str | int | float | bool] | None = None,
        on_retry: Callable[[ClientError], None] | None = None,
    ) -> None:
        self._admin = AdminClient(
            bootstrap_controllers=bootstrap_controllers,
            bootstrap_servers=bootstrap_servers,
            config=config,
            on_retry=on_retry,
        )
        self._run: _Run | None = None
        self._turn = Lock()

    def _begin(self, future: Future[T], call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> None:
        """Start a call that resolves the future. Cancelling the future cancels the call."""
        scope = trio.CancelScope()

        async def fulfil() -> None:
            try:
                with scope:
                    result = await call(*args, **kwargs)
                    if future.set_running_or_notify_cancel():
                        future.set_result(result)
            except Exception as error:
                if future.set_running_or_notify_cancel():
                    future.set_exception(error)
            finally:
                # Only has an effect if the client was closed meanwhile.
                future.cancel()

        with self._turn:
            if self._run is None:
                self._run = _Run(self._admin)
                self._run.thread.start()
            run = self._run
            future.add_done_callback(lambda done: run.cancel(scope) if done.cancelled() else None)
            run.start_soon(fulfil)

    def _end(self) -> None:
        with self._turn:
            run, self._run = self._run, None
            if run is not None:
                run.cancel()
        if run is not None:
            run.thread.join()


class Blocking(ThreadBridge):
    """Base class of the blocking client."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close all connections."""
        self._end()

    def _do(self, call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        future: Future[T] = Future()
        try:
            self._begin(future, call, *args, **kwargs)
            return future.result()
        finally:
            # Only has an effect if the wait was interrupted.
            future.cancel()


class Asyncio(ThreadBridge):
    """Base class of the asyncio client."""

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close all connections."""
        await asyncio.to_thread(self._end)

    async def _do(self, call: Callable[P, Awaitable[T]], *args: P.args, **kwargs: P.kwargs) -> T:
        future: Future[T] = Future()
        self._begin(future, call, *args, **kwargs)
        return await asyncio.wrap_future(future)
