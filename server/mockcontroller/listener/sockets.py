"""Lets one task wait for the bytes of many sockets.

Waking a task per connection would take several times as long as handling the request. So all sockets share one epoll,
which the event loop waits for. Ready sockets are read in turn, and then their responses are sent.

This works on Linux only. On other systems there is no `SocketWatch`, and every connection's task reads by itself.
"""

from __future__ import annotations

import contextlib
import math
import select
import sys
from typing import Any, Protocol, Self

import trio

from mockcontroller.logs.formatters import flush_requests

TURN_S = 0.002
"""The length of one client's turn. A request is never interrupted."""


class WatchedSocket(Protocol):
    """Reads from a socket and writes to it while the connection's own task sleeps.

    The methods are called only while the socket is watched.
    """

    def read(self, now: float) -> None:
        """Read and handle the available data. ``now`` is trio's time."""
        ...

    def write(self) -> None:
        """Send the responses."""
        ...

    def fail(self, error: Exception) -> None:
        """Hand an exception of `read` or `write` to the connection's own task. This must not raise."""
        ...


class SocketWatch:
    """Serves many sockets from one task, identifying them by their file descriptors."""

    def __init__(self) -> None:
        if sys.platform != "linux":
            raise NotImplementedError("SocketWatch needs epoll, which only Linux has")
        # The type is Any because ``select.epoll`` is not defined when mypy checks other platforms.
        self._epoll: Any = select.epoll()
        self._watched: dict[int, WatchedSocket] = {}

    @classmethod
    def create_if_supported(cls) -> Self | None:
        """Create a watch, or return ``None`` if the system has no epoll."""
        return cls() if sys.platform == "linux" else None

    def watch(self, descriptor: int, watched: WatchedSocket) -> None:
        """Call ``watched.read`` and then ``watched.write`` whenever the socket has data."""
        # The platform check lets mypy accept ``select.EPOLLIN`` on other platforms.
        if sys.platform != "linux":
            raise NotImplementedError("SocketWatch needs epoll, which only Linux has")
        self._epoll.register(descriptor, select.EPOLLIN)
        self._watched[descriptor] = watched

    def unwatch(self, descriptor: int) -> None:
        """Stop watching the socket. Nothing happens if it isn't watched."""
        if self._watched.pop(descriptor, None) is not None:
            # The system removes a closed socket from the epoll by itself.
            with contextlib.suppress(OSError):
                self._epoll.unregister(descriptor)

    async def run(self) -> None:
        """Read from the sockets until cancelled."""
        current_time = trio.lowlevel.current_clock().current_time
        with self._epoll as epoll:
            while True:
                await trio.lowlevel.wait_readable(epoll)

                # Each ready socket gets one turn. In a long round, early responses are sent before the last sockets are
                # read.
                unflushed: list[WatchedSocket] = []
                flush_deadline = math.inf
                for descriptor, _ in epoll.poll(0):
                    now = current_time()
                    if now >= flush_deadline:
                        _send_responses(unflushed)
                        unflushed.clear()
                    if not unflushed:
                        flush_deadline = now + TURN_S
                    watched = self._watched[descriptor]
                    try:
                        watched.read(now)
                        unflushed.append(watched)
                    except Exception as error:
                        watched.fail(error)
                _send_responses(unflushed)


def _send_responses(sockets: list[WatchedSocket]) -> None:
    # Flush the log first, so that a client with a response finds its request there.
    flush_requests()
    for watched in sockets:
        try:
            watched.write()
        except Exception as error:
            watched.fail(error)
