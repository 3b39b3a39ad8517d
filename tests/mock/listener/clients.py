"""Connects test clients to a server, over memory streams or TCP."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import trio
import trio.testing

from kafkaproto.protocol.addresses import Address
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import OpenListener, Server, open_listeners
from mockcontroller.options.listener_config import ListenerConfig
from tests.mock.listener.inputs import iter_pieces
from tests.mock.listener.stand_ins import StandIn
from tests.support.mocks.single_streams import serve_stream

ANY_LOOPBACK_PORT = Address("127.0.0.1", 0)
CONTROLLER = ListenerConfig("CONTROLLER", "controller", ANY_LOOPBACK_PORT)
"""A plaintext controller listener on any free port."""
PEER_NAME = "client:1"
"""The name under which the server logs a client of `open_client`."""


StreamPair = Callable[[], tuple[trio.abc.HalfCloseableStream, trio.abc.HalfCloseableStream]]


class RecordingStream(trio.abc.HalfCloseableStream):
    """Records each send of the server in ``sent``. ``receiving`` is true while the server waits for bytes."""

    def __init__(self, stream: trio.abc.HalfCloseableStream) -> None:
        self._stream = stream
        self.sent: list[bytes] = []
        self.receiving = False

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        self.sent.append(bytes(data))
        await self._stream.send_all(data)

    async def wait_send_all_might_not_block(self) -> None:
        await self._stream.wait_send_all_might_not_block()

    async def send_eof(self) -> None:
        await self._stream.send_eof()

    async def receive_some(self, max_bytes: int | None = None) -> bytes | bytearray:
        self.receiving = True
        try:
            return await self._stream.receive_some(max_bytes)
        finally:
            self.receiving = False

    async def aclose(self) -> None:
        await self._stream.aclose()


class Client:
    """One end of a memory stream whose other end the server serves. ``ended`` is set once the server is done."""

    def __init__(self, stream: trio.abc.HalfCloseableStream, served: RecordingStream) -> None:
        self.stream = stream
        self.served = served
        self.ended = trio.Event()

    async def send(self, data: bytes, *, size: int | None = None) -> None:
        """Send data. With ``size``, send it in pieces that the server receives one by one."""
        if size is None:
            await self.stream.send_all(data)
            return
        for piece in iter_pieces(data, size):
            await self.stream.send_all(piece)
            await trio.testing.wait_all_tasks_blocked()

    async def expect(self, expected: bytes) -> None:
        await expect(self.stream, expected)

    async def receive_rest(self) -> bytes:
        return await receive_rest(self.stream)


@asynccontextmanager
async def open_client(
    controller: StandIn | Server, *, limits: Limits | None = None, pair: StreamPair = trio.testing.memory_stream_pair
) -> AsyncIterator[Client]:
    """Serve one end of a stream pair, and yield the client at the other end."""
    server = controller if isinstance(controller, Server) else Server(controller, limits=limits)
    client_side, server_side = pair()
    client = Client(client_side, RecordingStream(server_side))

    async def serve() -> None:
        await serve_stream(server, client.served, PEER_NAME, CONTROLLER)
        client.ended.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(serve)
        yield client
        nursery.cancel_scope.cancel()


def wrap_listeners(*sockets: trio.abc.Listener[trio.abc.Stream]) -> list[OpenListener]:
    """Return a controller listener that accepts connections on these sockets."""
    return [OpenListener(CONTROLLER, sockets)]


async def start_serving(nursery: trio.Nursery, server: Server) -> int:
    """Serve on any free loopback port, and return the port."""
    listeners, port = await open_listeners(ANY_LOOPBACK_PORT)
    await nursery.start(server.serve, wrap_listeners(*listeners))
    return port


async def connect(port: int) -> trio.SocketStream:
    return await trio.open_tcp_stream("127.0.0.1", port)


async def expect(stream: trio.abc.ReceiveStream, expected: bytes) -> None:
    """Check that the next bytes of a stream are ``expected``."""
    data = b""
    while len(data) < len(expected):
        piece = await stream.receive_some(len(expected) - len(data))
        assert piece, f"the stream ended after {data.hex()}"
        data += piece
    assert data == expected


async def receive_rest(stream: trio.abc.ReceiveStream) -> bytes:
    """Receive until the server closes its side."""
    return b"".join([piece async for piece in stream])
