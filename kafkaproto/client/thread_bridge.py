"""Runs the admin client in a thread of its own, for programs that don't use trio.

`kafkaproto.client.blocking` and `kafkaproto.client.asyncio` differ only in how they wait for a call in that thread.
``make generate`` writes their methods from the methods of the client for trio.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from concurrent.futures import CancelledError
from contextlib import suppress
from functools import partial
from threading import Lock
from typing import ParamSpec, Self, TypeVar

from kafkaproto.client.admin import AdminClient
from kafkaproto.client.config import ClientConfig, Settings
from kafkaproto.client.errors import ClientError
from kafkaproto.protocol.addresses import Address
from kafkaproto.trio_bridge import BridgedTask, TrioBridge, TrioThread

P = ParamSpec("P")
T = TypeVar("T")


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
        self._trio_thread: TrioThread | None = None
        self._lock = Lock()

    def _start_task(self, task: BridgedTask[T]) -> TrioBridge:
        """Start a call, and return the bridge through which it can be cancelled."""
        with self._lock:
            if self._trio_thread is None:
                self._trio_thread = TrioThread("kafkaproto.client", self._admin)
            self._trio_thread.bridge.start(task)
            return self._trio_thread.bridge

    def _stop_thread(self) -> None:
        """Cancel all calls, close the connections, and wait for the thread to end."""
        with self._lock:
            trio_thread, self._trio_thread = self._trio_thread, None
            if trio_thread is not None:
                trio_thread.stop()
                trio_thread.raise_error()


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
        task = BridgedTask(partial(call, *args, **kwargs))
        bridge = self._start_task(task)
        try:
            return task.wait()
        except BaseException:
            # This has an effect only if the wait was interrupted.
            bridge.cancel(task.scope)
            raise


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
        ended: asyncio.Future[None] = loop.create_future()

        def set_ended() -> None:
            if not ended.cancelled():
                ended.set_result(None)

        def wake_loop() -> None:
            # The loop may have been closed during the call.
            with suppress(RuntimeError):
                loop.call_soon_threadsafe(set_ended)

        task = BridgedTask(partial(call, *args, **kwargs), wake_loop)
        bridge = self._start_task(task)
        try:
            await ended
            return task.wait()
        except asyncio.CancelledError:
            bridge.cancel(task.scope)
            raise
        except CancelledError:
            # The client was closed during the call.
            raise asyncio.CancelledError from None
