"""K4: ``kafkaproto tap`` hands on what clients and nodes say, and tells of it."""

from __future__ import annotations

import gc
import io
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import partial

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto import SchemaSet
from kafkaproto.captures.capture import read_input
from kafkaproto.captures.conversations import Conversation
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages import HeartbeatRequest, HeartbeatResponse, MetadataRequest, MetadataResponse, ProduceRequest
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.addresses import Address
from kafkaproto.tools.inspect.proxy import Tap
from tests.unit.captures.builders import PROXY_HEADERS
from tests.unit.captures.conversations import pairs, request
from tests.unit.captures.skipped_packets import PROBE
from tests.unit.tools.inspect.command_runs import Capture, failure

BUNDLED = SchemaSet.bundled()
HOST = "127.0.0.1"

Speak = Callable[[trio.SocketStream], Awaitable[None]]


async def node(nursery: trio.Nursery, speak: Speak) -> Address:
    """A node that does this with each connection."""
    (listener,) = await trio.open_tcp_listeners(0, host=HOST)
    nursery.start_soon(partial(trio.serve_listeners, speak, [listener]))
    return Address(HOST, listener.socket.getsockname()[1])


async def exactly(stream: trio.SocketStream, size: int) -> bytes:
    data = b""
    while len(data) < size:
        data += await stream.receive_some(size - len(data)) or pytest.fail(f"the connection ended after {data!r}")
    return data


async def frame(stream: trio.SocketStream) -> bytes:
    head = await exactly(stream, 4)
    return head + await exactly(stream, int.from_bytes(head, "big"))


class Tapped:
    """A tap in front of a node, what it told, and what it saved."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self.told: list[str] = []
        self.notes: list[str] = []
        self.file = io.BytesIO()
        self.tap = Tap(
            BUNDLED, nursery,
            lambda number, _, one: self.told.append(f"{number} {one.api_key} {'answered' if one.answer else 'silent'}"),
            self.notes.append, CaptureWriter(self.file),
        )  # fmt: skip

    @asynccontextmanager
    async def client(self, server: Address) -> AsyncIterator[trio.SocketStream]:
        """A client that is connected to the server through the tap."""
        door = await self.tap.listen(Address(HOST, 0), server)
        async with await trio.open_tcp_stream(*door) as stream:
            yield stream


async def test_clients_stay_with_the_tap(nursery: trio.Nursery) -> None:
    """An answer names two nodes: that behind ``--to``, whose address is kept, and another one, which gets a port."""

    alone = kafkaproto.encode_response(MetadataResponse(), 12, correlation_id=7)

    async def other(stream: trio.SocketStream) -> None:
        async with stream:
            await frame(stream)
            await stream.send_all(alone)

    async def first(stream: trio.SocketStream) -> None:
        await frame(stream)
        addresses = [Address("localhost", stream.socket.getsockname()[1]), second]
        brokers = [
            MetadataResponseBroker(node_id=number, host=one.host, port=one.port) for number, one in enumerate(addresses)
        ]
        answer = kafkaproto.encode_response(MetadataResponse(brokers=brokers), 12, correlation_id=7)
        for byte in range(len(answer)):
            await stream.send_all(answer[byte : byte + 1])

    second = await node(nursery, other)
    tapped = Tapped(nursery)
    asked = request(MetadataRequest(), 12, 7)
    async with tapped.client(await node(nursery, first)) as client:
        await client.send_all(asked)
        body = kafkaproto.decode_response(await frame(client), 3, 12).body
        assert isinstance(body, MetadataResponse)
        doors = [Address(one.host, one.port) for one in body.brokers]
        assert doors[0] == Address(*client.socket.getpeername())
    assert doors[1] != second
    assert tapped.notes == [f"listening on {doors[1]} for {second}"]
    assert tapped.told == ["1 3 answered"]

    async with await trio.open_tcp_stream(*doors[1]) as client:
        await client.send_all(asked)
        assert await frame(client) == alone
    (saved, answer), later = pairs(read_input(BUNDLED, [tapped.file.getvalue()]))
    assert saved == asked
    assert answer is not None
    assert str(second.port) in str(kafkaproto.decode_response(answer, 3, 12).body)
    assert later == (asked, alone)


async def test_requests_without_an_answer_are_told(nursery: trio.Nursery) -> None:
    """Produce with acks 0 when the next answer comes, and what is open when the node ends the connection."""

    async def speak(stream: trio.SocketStream) -> None:
        for _ in range(2):
            await frame(stream)
        await stream.send_all(kafkaproto.encode_response(MetadataResponse(), 12, correlation_id=2))
        await frame(stream)
        await stream.aclose()

    tapped = Tapped(nursery)
    async with tapped.client(await node(nursery, speak)) as client:
        await client.send_all(request(ProduceRequest(acks=0), 9, 1) + request(MetadataRequest(), 12, 2))
        await frame(client)
        assert tapped.told == ["1 0 silent", "2 3 answered"]
        await client.send_all(request(MetadataRequest(), 12, 3))
        assert await client.receive_some() == b""
    assert tapped.told[2:] == ["3 3 silent"]


async def test_what_waits_when_the_tap_ends_is_told(nursery: trio.Nursery) -> None:
    asked = trio.Event()

    async def speak(stream: trio.SocketStream) -> None:
        await frame(stream)
        asked.set()
        await trio.sleep_forever()

    server = await node(nursery, speak)
    async with trio.open_nursery() as of_tap:
        tapped = Tapped(of_tap)
        async with tapped.client(server) as client:
            await client.send_all(request(MetadataRequest(), 12, 2))
            await asked.wait()
            of_tap.cancel_scope.cancel()
    assert tapped.told == ["1 3 silent"]


@pytest.mark.parametrize(
    ("hello", "note"),
    [
        (bytes.fromhex("16030100050100000100"), "is encrypted by TLS"),
        (b"GET / HTTP/1.1\r\n\r\n", "does not use the Kafka protocol"),
        (b"\xff" * 20, "does not use the Kafka protocol"),
        pytest.param(bytes(1000), "does not use the Kafka protocol", id="zeros"),
        pytest.param(b"PROXY UNKNOWN\r\n" * 1000, "more than 16 headers in a row", id="chain of PROXY headers"),
    ],
)
async def test_what_cannot_be_read_is_handed_on(nursery: trio.Nursery, hello: bytes, note: str) -> None:
    async def speak(stream: trio.SocketStream) -> None:
        await stream.send_all(await exactly(stream, len(hello)))

    tapped = Tapped(nursery)
    async with tapped.client(await node(nursery, speak)) as client:
        await client.send_all(hello)
        assert await exactly(client, len(hello)) == hello
    assert note in tapped.notes[0]
    assert tapped.told == []


async def test_a_node_that_is_not_there_is_told(nursery: trio.Nursery) -> None:
    tapped = Tapped(nursery)
    async with tapped.client(Address(HOST, 1)) as client:
        assert await client.receive_some() == b""
    assert tapped.notes[0].startswith("127.0.0.1:1 can't be reached: ")


@pytest.mark.parametrize(
    ("code", "words", "text"),
    [
        (2, ["--listen", "x", "--to", "127.0.0.1:1"], "--listen: 'x' has no port"),
        (2, ["--listen", ":0", "--to", ":1"], "--to: ':1': an address to connect to needs a host"),
        (1, ["--listen", "192.0.2.1:0", "--to", "127.0.0.1:1"], "--listen 192.0.2.1:0: "),
        (1, ["--listen", ":0", "--to", "127.0.0.1:1", "--save", "/nowhere/x"], "/nowhere/x: No such file"),
    ],
)
def test_wrong_arguments(capsys: Capture, code: int, words: list[str], text: str) -> None:
    assert text in failure(capsys, code, "tap", *words)


async def test_nothing_is_kept_of_finished_requests(nursery):
    async def respond(stream):
        for _ in range(50):
            await frame(stream)
            number = kafkaproto.decode_request(await frame(stream)).correlation_id
            await stream.send_all(kafkaproto.encode_response(HeartbeatResponse(), 4, correlation_id=number))
        await trio.sleep_forever()

    tapped = Tapped(nursery)
    earlier = [found for found in gc.get_objects() if type(found) is Conversation]
    async with tapped.client(await node(nursery, respond)) as client:
        for number in range(0, 100, 2):
            await client.send_all(
                request(ProduceRequest(acks=0), 9, number) + request(HeartbeatRequest(), 4, number + 1)
            )
            await frame(client)
        await trio.testing.wait_all_tasks_blocked()
        (conversation,) = [found for found in gc.get_objects() if type(found) is Conversation and found not in earlier]
        assert len(tapped.told) == 100
        assert conversation._pending == {}


@pytest.mark.parametrize("name", PROXY_HEADERS)
async def test_a_proxy_protocol_header_is_forwarded_and_names_the_client(nursery: trio.Nursery, name: str) -> None:
    header, named = PROXY_HEADERS[name]
    sent = header + request(HeartbeatRequest(), 4, 7)
    response = kafkaproto.encode_response(HeartbeatResponse(), 4, correlation_id=7)

    async def speak(stream: trio.SocketStream) -> None:
        async with stream:
            assert await exactly(stream, len(sent)) == sent
            await stream.send_all(response)

    tapped = Tapped(nursery)
    reported = []
    tapped.tap.exchanged = lambda _, connection, exchange: reported.append((connection.client, exchange.api_key))
    async with tapped.client(await node(nursery, speak)) as client:
        await client.send_all(sent)
        assert await frame(client) == response
        assert await client.receive_some() == b""
        assert reported == [(named or Address(*client.socket.getsockname()), 12)]
    assert tapped.notes == []
    assert pairs(read_input(BUNDLED, [tapped.file.getvalue()])) == [(sent.removeprefix(header), response)]


@pytest.mark.parametrize("size", [1, len(PROBE), 1000], ids=["bytewise", "separate", "pipelined"])
@pytest.mark.parametrize("probes", [1, 3])
async def test_addresses_are_rewritten_after_an_unrecognized_request(nursery, probes, size):
    sent = PROBE * probes + request(MetadataRequest(topics=[]), 1, 2)

    async def respond(stream):
        async with stream:
            assert await exactly(stream, len(sent)) == sent
            broker = MetadataResponseBroker(host=HOST, port=stream.socket.getsockname()[1])
            await stream.send_all(kafkaproto.encode_response(MetadataResponse(brokers=[broker]), 1, correlation_id=2))

    tapped = Tapped(nursery)
    async with tapped.client(await node(nursery, respond)) as client:
        for start in range(0, len(sent), size):
            await client.send_all(sent[start : start + size])
            await trio.testing.wait_all_tasks_blocked()
        (broker,) = kafkaproto.decode_response(await frame(client), 3, 1).body.brokers
        assert broker.port == client.socket.getpeername()[1]
        assert await client.receive_some() == b""
    await trio.testing.wait_all_tasks_blocked()
    assert tapped.told == ["1 3 answered"]
    assert tapped.notes == [f"connection 1: {len(PROBE) * probes} bytes belong to no recognizable request or response"]
