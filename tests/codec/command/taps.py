"""Scripted nodes and clients for the tests of ``kafkaproto tap``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial

import trio

import kafkaproto
from kafkaproto import SchemaSet
from kafkaproto.messages import MetadataRequest, MetadataResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.captures.conversations import encode_request

BUNDLED = SchemaSet.bundled()
HOST = "127.0.0.1"
METADATA_REQUEST = encode_request(MetadataRequest(), version=12, correlation_id=7)
EMPTY_METADATA_RESPONSE = kafkaproto.encode_response(MetadataResponse(), version=12, correlation_id=7)

Handler = Callable[[trio.SocketStream], Awaitable[None]]


async def start_node(nursery: trio.Nursery, serve: Handler) -> Address:
    """Start a node that handles each connection with ``serve``, and return its address."""
    (listener,) = await trio.open_tcp_listeners(0, host=HOST)
    nursery.start_soon(partial(trio.serve_listeners, serve, [listener]))
    return Address(HOST, listener.socket.getsockname()[1])


async def receive_exactly(stream: trio.SocketStream, size: int) -> bytes:
    data = b""
    while len(data) < size:
        chunk = await stream.receive_some(size - len(data))
        assert chunk, f"the connection ended after {data!r}"
        data += chunk
    return data


async def receive_frame(stream: trio.SocketStream) -> bytes:
    head = await receive_exactly(stream, size=4)
    return head + await receive_exactly(stream, int.from_bytes(head, "big"))


def list_broker_addresses(metadata_response: bytes) -> list[Address]:
    body = kafkaproto.decode_response(metadata_response, ApiKey.METADATA, version=12).body
    assert isinstance(body, MetadataResponse)
    return [Address(broker.host, broker.port) for broker in body.brokers]


async def request_metadata(client: trio.SocketStream) -> bytes:
    await client.send_all(METADATA_REQUEST)
    return await receive_frame(client)
