"""Stand-ins for a controller and its clients, so that tests exercise only the server."""

from __future__ import annotations

import io
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager

import trio
import trio.testing

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterResponse,
    UnregisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.scram import ScramKeys
from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import OpenListener, Server
from mockcontroller.logs import formatters
from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
from tests.unit.listener.inputs import GATE, SCHEMA_SET, build_frame, build_unregister, iter_pieces

# Each frame starts with its API key, version, correlation id, the client id "raw", and empty tags.
# Version 2, for the controllers' endpoints.
DESCRIBE_CLUSTER = build_frame("003c 0002 00000008 0003 726177 00  00 02 00 00")
# The unsupported version 99, from the software "x" in version "1".
API_VERSIONS_99 = build_frame("0012 0063 00000009 0003 726177 00 02 78 02 31 00")
HELD_ID = 1
"""The controller id whose requests tests delay through ``StandIn.held``."""


CONTROLLER = ListenerConfig("CONTROLLER", "controller", Address("127.0.0.1", 0))


def wrap_listeners(*sockets: trio.abc.Listener[trio.abc.Stream]) -> list[OpenListener]:
    """Return a controller listener that accepts connections on these sockets."""
    return [OpenListener(CONTROLLER, sockets)]


class StandIn:
    """A controller with fixed replies, which a test can delay or make fail."""

    def __init__(self, *, turns: int = 0) -> None:
        self.turns = turns
        """The turns of the event loop that each reply takes."""
        self.handled: list[int] = []
        """The correlation ids of the requests, in the order of their arrival."""
        self.held: dict[int, trio.Event] = {}
        """The event that a request waits for, by the controller id that it unregisters."""
        self.failing: set[int] = set()
        """The controller ids whose unregistration raises an error."""

    @property
    def schema_set(self) -> SchemaSet:
        return SCHEMA_SET

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        return {"controller": GATE}

    def check_of(self, api_key: int, listener: ListenerKind) -> RequestCheck | None:
        return None

    def scram_keys(self, user: str, mechanism: int) -> ScramKeys | None:
        return None

    async def answer(self, context: RequestContext) -> Reply:
        self.handled.append(context.request.correlation_id)
        for _ in range(self.turns):
            await trio.lowlevel.checkpoint()
        return await self._reply(context)

    async def _reply(self, context: RequestContext) -> Reply:
        request = context.request
        if context.unsupported_version:
            supported = ApiVersion(api_key=ApiKey.API_VERSIONS, min_version=0, max_version=5)
            return Reply(ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION, api_keys=[supported]), version=0)
        if request.api_key == ApiKey.DESCRIBE_CLUSTER:
            return Reply(DescribeClusterResponse(cluster_id="stand-in", controller_id=3000), request.api_version)
        assert isinstance(request.body, UnregisterControllerRequest)
        controller_id = request.body.controller_id
        if controller_id in self.failing:
            raise LookupError("the stand-in fails")
        if controller_id in self.held:
            await self.held[controller_id].wait()
        record = UnregisterControllerRecord(controller_id=controller_id)
        return Reply(UnregisterControllerResponse(), request.api_version, (record,))


class ImmediateStandIn(StandIn):
    """Replies synchronously, without yielding to other tasks."""

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        self.handled.append(context.request.correlation_id)
        try:
            # Run the coroutine without an event loop. If it never waits, its first step returns the reply.
            self._reply(context).send(None)
        except StopIteration as stop:
            reply: Reply = stop.value
            return reply
        raise AssertionError("an immediate reply must not wait")


class SlowStandIn(ImmediateStandIn):
    """Takes a millisecond of the test's clock for each reply, without yielding to other tasks."""

    def __init__(self, clock: trio.testing.MockClock) -> None:
        super().__init__()
        self._clock = clock

    def answer(self, context: RequestContext) -> Reply:  # type: ignore[override]
        self._clock.jump(0.001)
        return super().answer(context)


def log_request(context: RequestContext, reply: Reply) -> None:
    """Log a request as a client session does. The caller must flush the log."""
    log = formatters.request_log()
    assert log is not None
    log(context, reply)


def build_response(correlation_id: int) -> bytes:
    """Build a successful response: correlation id, tags, throttle time, error code, empty message and tags."""
    return build_frame(correlation_id.to_bytes(4, "big", signed=True) + bytes.fromhex("00 00000000 0000 01 00"))


def build_requests(*correlation_ids: int) -> bytes:
    return b"".join(
        build_unregister(controller_id=9990, correlation_id=correlation_id) for correlation_id in correlation_ids
    )


def build_responses(*correlation_ids: int) -> bytes:
    return b"".join(map(build_response, correlation_ids))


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


StreamPair = Callable[[], tuple[trio.abc.HalfCloseableStream, trio.abc.HalfCloseableStream]]


@asynccontextmanager
async def open_client(
    controller: StandIn | Server, *, limits: Limits | None = None, pair: StreamPair = trio.testing.memory_stream_pair
) -> AsyncIterator[Client]:
    """Serve one end of a stream pair, and yield the client at the other end."""
    server = controller if isinstance(controller, Server) else Server(controller, limits=limits)
    client_side, server_side = pair()
    client = Client(client_side, RecordingStream(server_side))

    async def serve() -> None:
        await server.serve_stream(client.served, "client:1", CONTROLLER)
        client.ended.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(serve)
        yield client
        nursery.cancel_scope.cancel()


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


def capture_log() -> io.StringIO:
    """Configure the command's text log as the only handler, and return the stream that it writes to."""
    stream = io.StringIO()
    formatters.configure("text", stream=stream)
    return stream
