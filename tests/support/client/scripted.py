"""Nodes with scripted responses: over memory streams for the client's tests, over TCP for those of the tools.

A node handles ApiVersions by itself. The test supplies every other response.
"""

from __future__ import annotations

import errno
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial

import trio

from kafkaproto.client import Address
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    DescribeClusterResponse,
    UnregisterBrokerResponse,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.base import Message
from kafkaproto.messages.describe_cluster_response import DescribeClusterBroker
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import Request
from kafkaproto.sets import SchemaSet

SCHEMAS = SchemaSet.bundled()
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
CONTROLLER_APIS = {
    ApiKey.API_VERSIONS: (0, 5),
    ApiKey.DESCRIBE_CLUSTER: (0, 2),
    ApiKey.UNREGISTER_BROKER: (0, 0),
    ApiKey.UNREGISTER_CONTROLLER: (0, 0),
}
BROKER_APIS = {ApiKey.METADATA: (0, 13), **CONTROLLER_APIS}
LENGTH_PREFIX_BYTES = 4

# The endpoint type with which DescribeCluster lists brokers.


@dataclass(frozen=True)
class RawResponse:
    """Bytes to send instead of an encoded response."""

    data: bytes
    then_close: bool = True


CLOSE = RawResponse(b"")
SILENCE = RawResponse(b"", then_close=False)
HANG = None
"""An endpoint of a ``Network`` that neither accepts nor refuses a connection."""

ScriptedResponse = Message | RawResponse
Handler = Callable[[Request], ScriptedResponse]


@dataclass
class ScriptedNode:
    """A node that records its requests and responds from ``handlers``.

    The handler of an API key is a response, a list of responses whose last one repeats, or a function of the request.
    """

    apis: Mapping[int, tuple[int, int]] = field(default_factory=lambda: dict(CONTROLLER_APIS))
    handlers: dict[int, ScriptedResponse | list[ScriptedResponse] | Handler] = field(default_factory=dict)
    received: list[Request] = field(default_factory=list)
    frames: list[bytes] = field(default_factory=list)
    connections: int = 0

    def keys(self) -> list[int]:
        """Return the API keys of the received requests in order, without ApiVersions."""
        return [request.api_key for request in self.received if request.api_key != ApiKey.API_VERSIONS]

    async def serve(self, stream: trio.abc.Stream) -> None:
        self.connections += 1
        async with stream:
            try:
                while frame := await read_frame(stream):
                    if not await self._respond(stream, frame):
                        return
            except trio.BrokenResourceError:
                return

    async def _respond(self, stream: trio.abc.Stream, frame: bytes) -> bool:
        """Respond to a request, and return whether the connection stays open."""
        request = SCHEMAS.decode_request(frame)
        self.received.append(request)
        self.frames.append(frame)
        response, version = self._choose_response(request)
        if isinstance(response, RawResponse):
            await stream.send_all(response.data)
            return not response.then_close
        await stream.send_all(SCHEMAS.encode_response(response, version, correlation_id=request.correlation_id))
        return True

    def _choose_response(self, request: Request) -> tuple[ScriptedResponse, int]:
        """Return the response and the version to encode it in."""
        handler = self.handlers.get(request.api_key)
        if isinstance(handler, list):
            handler = handler.pop(0) if len(handler) > 1 else handler[0]
        if isinstance(handler, Message | RawResponse):
            return handler, request.api_version
        if handler is not None:
            return handler(request), request.api_version
        assert isinstance(request.body, ApiVersionsRequest), f"no response for {request}"
        return self._negotiate_versions(request)

    def _negotiate_versions(self, request: Request) -> tuple[ApiVersionsResponse, int]:
        """Return the response to ApiVersions and the version to encode it in."""
        lowest, highest = self.apis[ApiKey.API_VERSIONS]
        if lowest <= request.api_version <= highest:
            return ApiVersionsResponse(api_keys=build_api_keys(self.apis)), request.api_version
        rejection = ApiVersionsResponse(
            error_code=ErrorCode.UNSUPPORTED_VERSION,
            api_keys=build_api_keys({ApiKey.API_VERSIONS: (lowest, highest)}),
        )
        # As in Kafka, the rejection has version 0, which every client can decode.
        return rejection, 0


def build_api_keys(apis: Mapping[int, tuple[int, int]]) -> list[ApiVersion]:
    return [ApiVersion(api_key=key, min_version=low, max_version=high) for key, (low, high) in apis.items()]


async def read_frame(stream: trio.abc.Stream) -> bytes:
    """Read a frame with its length prefix. Return no bytes at the end of the stream."""
    frame = bytearray()
    frame_size = LENGTH_PREFIX_BYTES
    while len(frame) < frame_size:
        chunk = await stream.receive_some(frame_size - len(frame))
        if not chunk:
            return b""
        frame += chunk
        if len(frame) == LENGTH_PREFIX_BYTES:
            frame_size = LENGTH_PREFIX_BYTES + int.from_bytes(frame, "big")
    return bytes(frame)


def build_cluster_response(
    active_id: int, *nodes: tuple[int, Address], endpoint_type: int = CONTROLLER_ENDPOINTS
) -> DescribeClusterResponse:
    """Build a DescribeCluster response that lists the nodes, each given as an id and an address."""
    return DescribeClusterResponse(
        endpoint_type=endpoint_type,
        cluster_id=CLUSTER_ID,
        controller_id=active_id,
        brokers=[
            DescribeClusterBroker(broker_id=node_id, host=address.host, port=address.port) for node_id, address in nodes
        ],
    )


def build_unregister_controller_response(
    code: int = ErrorCode.NONE, message: str | None = ""
) -> UnregisterControllerResponse:
    return UnregisterControllerResponse(error_code=code, error_message=message)


def build_unregister_broker_response(code: int = ErrorCode.NONE, message: str | None = "") -> UnregisterBrokerResponse:
    return UnregisterBrokerResponse(error_code=code, error_message=message)


class Network:
    """An in-memory network. An address leads to a node, an ``OSError`` to raise, or ``HANG``."""

    def __init__(self, nursery: trio.Nursery, endpoints: Mapping[Address, ScriptedNode | OSError | None]) -> None:
        self._nursery = nursery
        self.endpoints = dict(endpoints)
        self.attempts: list[Address] = []

    async def connect(self, address: Address) -> trio.abc.Stream:
        self.attempts.append(address)
        endpoint = self.endpoints.get(address, OSError(errno.ECONNREFUSED, "refused"))
        if isinstance(endpoint, OSError):
            raise endpoint
        if endpoint is HANG:
            await trio.sleep_forever()
            raise AssertionError("unreachable")
        client_stream, node_stream = trio.testing.memory_stream_pair()
        self._nursery.start_soon(endpoint.serve, node_stream)
        return client_stream


@contextmanager
def serve_over_tcp(*nodes: ScriptedNode) -> Iterator[list[Address]]:
    """Serve the nodes on ports of 127.0.0.1 in a thread, and yield their addresses."""
    addresses: list[Address] = []
    stop_function: Future[Callable[[], None]] = Future()

    async def serve_all() -> None:
        async with trio.open_nursery() as nursery:
            for node in nodes:
                (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
                host, port = listener.socket.getsockname()
                addresses.append(Address(host, port))
                nursery.start_soon(partial(trio.serve_listeners, node.serve, [listener]))
            token = trio.lowlevel.current_trio_token()
            stop_function.set_result(partial(token.run_sync_soon, nursery.cancel_scope.cancel))
            await trio.sleep_forever()

    thread = threading.Thread(target=trio.run, args=(serve_all,))
    thread.start()
    # The result is set once all nodes are listening.
    stop = stop_function.result(timeout=30)
    try:
        yield addresses
    finally:
        stop()
        thread.join()
