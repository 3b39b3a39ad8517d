"""A port on loopback that can reset and refuse its connections."""

from __future__ import annotations

import socket
import struct
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

import trio

from everyfault.application.model.dependencies import list_aliases
from everyfault.cases.errors import UnjudgedRunError
from mockcontroller.node.ports import MISSING_ADDRESS_ERRORS

if TYPE_CHECKING:
    from everyfault.application.model.dependencies import Dependency
    from kafkaproto.protocol.addresses import Address

Handler = Callable[[trio.SocketStream], Awaitable[None]]

_NO_LINGER = struct.pack("hh" if sys.platform == "win32" else "ii", 1, 0)


class Port:
    """The local address at which the application reaches a dependency.

    The address stays bound even while the port refuses connections, so that no outgoing connection can take the port
    number. The constructor raises `UnjudgedRunError` if another server uses the address.
    """

    def __init__(self, dependency: Dependency) -> None:
        self.dependency = dependency
        self.connections: set[trio.CancelScope] = set()
        self.accepted_count = 0
        self._sockets: list[trio.socket.SocketType] = []
        self._accepting = trio.CancelScope()
        self._bind()

    def accept(self, handler: Handler, nursery: trio.Nursery) -> None:
        """Serve each new connection in a task of its own."""
        self._accepting = trio.CancelScope()
        for bound in self._sockets:
            try:
                bound.listen(socket.SOMAXCONN)
            except OSError as error:
                raise self._explain(error) from None
        listeners = list(map(trio.SocketListener, self._sockets))
        nursery.start_soon(self._serve, handler, listeners, self._accepting, nursery)

    def refuse(self) -> None:
        """Reset the connections, and refuse new ones until `accept`."""
        self.close()
        self._bind()

    def reset_connections(self) -> None:
        """Reset all open connections, and discard the data that is in transit on them."""
        for connection in self.connections:
            connection.cancel()

    def close(self) -> None:
        """Reset the connections, and release the address."""
        self._accepting.cancel()
        self.reset_connections()
        while self._sockets:
            self._sockets.pop().close()

    def _bind(self) -> None:
        for address in list_aliases(self.dependency.listen):
            try:
                self._sockets.append(_bind_socket(address))
            except OSError as error:
                # A missing alias, such as ::1 on a machine without IPv6, is ignored: no other server can listen there
                # either.
                if error.errno not in MISSING_ADDRESS_ERRORS or not self._sockets:
                    self.close()
                    raise self._explain(error) from None

    def _explain(self, error: OSError) -> UnjudgedRunError:
        return UnjudgedRunError(f"{self.dependency}: cannot listen on {self.dependency.listen}: {error.strerror}")

    async def _serve(
        self, handler: Handler, listeners: list[trio.SocketListener], scope: trio.CancelScope, nursery: trio.Nursery
    ) -> None:
        async def handle(stream: trio.SocketStream) -> None:
            with self._track(stream) as connection:
                if scope.cancel_called:
                    connection.cancel()
                await handler(stream)

        with scope:
            try:
                await trio.serve_listeners(handle, listeners, handler_nursery=nursery)
            except* trio.ClosedResourceError:
                # A connection has arrived just before the port was closed.
                pass

    @contextmanager
    def _track(self, stream: trio.SocketStream) -> Iterator[trio.CancelScope]:
        connection = trio.CancelScope()
        self.connections.add(connection)
        self.accepted_count += 1
        try:
            with connection:
                yield connection
        except* trio.BrokenResourceError:
            # The connection is closed normally. A reset could discard the last response, which may say why the server
            # has closed the connection.
            pass
        finally:
            self.connections.remove(connection)
            if connection.cancel_called:
                with suppress(OSError):
                    stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _NO_LINGER)


def _bind_socket(address: Address) -> trio.socket.SocketType:
    bound = socket.socket(socket.AF_INET6 if ":" in address.host else socket.AF_INET)
    try:
        if sys.platform != "win32":
            bound.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        bound.bind(address)
    except OSError:
        bound.close()
        raise
    return trio.socket.from_stdlib_socket(bound)
