"""``kafkaproto tap`` forwards traffic to the nodes, and reports each exchange (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import gc
import io
import os
import socket
import stat
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.captures.capture import read_input
from kafkaproto.captures.conversations import Conversation
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages import HeartbeatRequest, HeartbeatResponse, MetadataRequest, MetadataResponse, ProduceRequest
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.tools.inspect.proxy import Tap
from tests.codec.captures.skipped_packets import PROBE
from tests.codec.command.taps import (
    BUNDLED,
    EMPTY_METADATA_RESPONSE,
    HOST,
    METADATA_REQUEST,
    list_broker_addresses,
    receive_exactly,
    receive_frame,
    request_metadata,
    start_node,
)
from tests.support.captures.builders import PROXY_HEADERS
from tests.support.captures.conversations import encode_request, list_frame_pairs
from tests.support.codec.command_runs import Capture, run_failing

# The exit codes of the command.
FAILURE = 1
USAGE_ERROR = 2


class RecordingTap:
    """A tap with the exchanges and notes that it has reported, and the capture that it has saved."""

    def __init__(self, nursery: trio.Nursery) -> None:
        self.exchanges: list[str] = []
        self.notes: list[str] = []
        self.file = io.BytesIO()
        self.tap = Tap(BUNDLED, nursery, self._record_exchange, self.notes.append, CaptureWriter(self.file))

    def _record_exchange(self, number, _connection, exchange) -> None:
        outcome = "with response" if exchange.response else "without response"
        self.exchanges.append(f"{number} {ApiKey(exchange.api_key).name} {outcome}")

    @asynccontextmanager
    async def connect(self, server: Address) -> AsyncIterator[trio.SocketStream]:
        """Connect to the server through the tap."""
        tap_address = await self.tap.listen(Address(HOST, 0), server)
        async with await trio.open_tcp_stream(*tap_address) as stream:
            yield stream


async def start_two_nodes(nursery: trio.Nursery) -> tuple[Address, Address]:
    """Start a node whose Metadata response lists both nodes and arrives bytewise, and one that lists none."""

    async def serve_second(stream: trio.SocketStream) -> None:
        async with stream:
            await receive_frame(stream)
            await stream.send_all(EMPTY_METADATA_RESPONSE)

    async def serve_first(stream: trio.SocketStream) -> None:
        await receive_frame(stream)
        addresses = [Address("localhost", stream.socket.getsockname()[1]), second_address]
        brokers = [
            MetadataResponseBroker(node_id=node_id, host=address.host, port=address.port)
            for node_id, address in enumerate(addresses)
        ]
        response = kafkaproto.encode_response(MetadataResponse(brokers=brokers), version=12, correlation_id=7)
        for position in range(len(response)):
            await stream.send_all(response[position : position + 1])

    second_address = await start_node(nursery, serve_second)
    return await start_node(nursery, serve_first), second_address


async def test_advertised_addresses_are_rewritten_to_the_tap(nursery: trio.Nursery) -> None:
    """The node given by ``--to`` gets the tap's own address, and any other node gets a new port."""
    first_address, second_address = await start_two_nodes(nursery)
    tapped = RecordingTap(nursery)
    async with tapped.connect(first_address) as client:
        first_proxy, second_proxy = list_broker_addresses(await request_metadata(client))
        assert first_proxy == Address(*client.socket.getpeername())
    assert second_proxy != second_address
    assert tapped.notes == [f"listening on {second_proxy} for {second_address}"]
    assert tapped.exchanges == ["1 METADATA with response"]


async def test_capture_has_the_traffic_of_both_nodes_with_the_original_addresses(nursery: trio.Nursery) -> None:
    first_address, second_address = await start_two_nodes(nursery)
    tapped = RecordingTap(nursery)
    async with tapped.connect(first_address) as client:
        _, second_proxy = list_broker_addresses(await request_metadata(client))
    async with await trio.open_tcp_stream(*second_proxy) as client:
        assert await request_metadata(client) == EMPTY_METADATA_RESPONSE

    first_exchange, second_exchange = list_frame_pairs(read_input(BUNDLED, [tapped.file.getvalue()]))
    request, response = first_exchange
    assert request == METADATA_REQUEST
    assert response is not None
    assert second_address in list_broker_addresses(response)
    assert second_exchange == (METADATA_REQUEST, EMPTY_METADATA_RESPONSE)


async def test_requests_without_a_response_are_reported(nursery: trio.Nursery) -> None:
    """Produce with acks=0 is reported at the next response, and a pending request when the connection closes."""

    async def serve(stream: trio.SocketStream) -> None:
        for _ in range(2):
            await receive_frame(stream)
        await stream.send_all(kafkaproto.encode_response(MetadataResponse(), version=12, correlation_id=2))
        await receive_frame(stream)
        await stream.aclose()

    tapped = RecordingTap(nursery)
    async with tapped.connect(await start_node(nursery, serve)) as client:
        await client.send_all(
            encode_request(ProduceRequest(acks=0), version=9, correlation_id=1)
            + encode_request(MetadataRequest(), version=12, correlation_id=2)
        )
        await receive_frame(client)
        assert tapped.exchanges == ["1 PRODUCE without response", "2 METADATA with response"]
        await client.send_all(encode_request(MetadataRequest(), version=12, correlation_id=3))
        assert await client.receive_some() == b""
    assert tapped.exchanges[2:] == ["3 METADATA without response"]


async def test_pending_request_is_reported_when_the_tap_stops(nursery: trio.Nursery) -> None:
    request_received = trio.Event()

    async def serve(stream: trio.SocketStream) -> None:
        await receive_frame(stream)
        request_received.set()
        await trio.sleep_forever()

    server = await start_node(nursery, serve)
    async with trio.open_nursery() as tap_nursery:
        tapped = RecordingTap(tap_nursery)
        async with tapped.connect(server) as client:
            await client.send_all(encode_request(MetadataRequest(), version=12, correlation_id=2))
            await request_received.wait()
            tap_nursery.cancel_scope.cancel()
    assert tapped.exchanges == ["1 METADATA without response"]


@pytest.mark.parametrize(
    ("data", "note"),
    [
        pytest.param(bytes.fromhex("16030100050100000100"), "is encrypted by TLS", id="TLS ClientHello"),
        pytest.param(b"GET / HTTP/1.1\r\n\r\n", "does not use the Kafka protocol", id="HTTP"),
        pytest.param(b"\xff" * 20, "does not use the Kafka protocol", id="negative length"),
        pytest.param(bytes(1000), "does not use the Kafka protocol", id="zeros"),
        pytest.param(b"PROXY UNKNOWN\r\n" * 1000, "more than 16 headers in a row", id="chain of PROXY headers"),
    ],
)
async def test_unreadable_traffic_is_forwarded_with_a_note(nursery: trio.Nursery, data: bytes, note: str) -> None:
    async def serve(stream: trio.SocketStream) -> None:
        await stream.send_all(await receive_exactly(stream, len(data)))

    tapped = RecordingTap(nursery)
    async with tapped.connect(await start_node(nursery, serve)) as client:
        await client.send_all(data)
        assert await receive_exactly(client, len(data)) == data
    assert note in tapped.notes[0]
    assert tapped.exchanges == []


async def test_unreachable_node_is_reported(nursery: trio.Nursery) -> None:
    tapped = RecordingTap(nursery)
    async with tapped.connect(Address(HOST, 1)) as client:
        assert await client.receive_some() == b""
    assert tapped.notes[0].startswith("127.0.0.1:1 can't be reached: ")


@pytest.mark.parametrize(
    ("code", "arguments", "text"),
    [
        (USAGE_ERROR, ["--listen", "x", "--to", "127.0.0.1:1"], "--listen: 'x' has no port"),
        (USAGE_ERROR, ["--listen", ":0", "--to", ":1"], "--to: ':1': an address to connect to needs a host"),
        (FAILURE, ["--listen", "192.0.2.1:0", "--to", "127.0.0.1:1"], "--listen 192.0.2.1:0: "),
        (FAILURE, ["--listen", ":0", "--to", "127.0.0.1:1", "--save", "/nowhere/x"], "/nowhere/x: No such file"),
    ],
)
def test_invalid_argument_reports_reason(capsys: Capture, code: int, arguments: list[str], text: str) -> None:
    assert text in run_failing(capsys, code, "tap", *arguments)


def save_without_traffic(capsys: Capture, path) -> None:
    """Run a tap that begins its capture, and then fails because its address is in use."""
    with socket.create_server((HOST, 0)) as server:
        address = f"{HOST}:{server.getsockname()[1]}"
        error = run_failing(capsys, FAILURE, "tap", "--listen", address, "--to", address, "--save", str(path))
    assert error.startswith("--listen ")


@pytest.mark.parametrize("exists", [False, True])
def test_only_its_owner_can_read_a_capture(capsys: Capture, tmp_path, exists: bool) -> None:
    path = tmp_path / "tap.pcap"
    if exists:
        path.write_bytes(b"older capture" * 100)
        path.chmod(0o644)

    save_without_traffic(capsys, path)

    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert b"older" not in path.read_bytes()


def test_capture_can_go_to_a_pipe_which_keeps_its_mode(capsys: Capture, tmp_path) -> None:
    path = tmp_path / "wireshark"
    os.mkfifo(path)
    path.chmod(0o640)

    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        save_without_traffic(capsys, path)
        assert reader.read()

    assert stat.S_IMODE(path.stat().st_mode) == 0o640


def list_live_conversations():
    """Find the conversations through the garbage collector, because a tap does not expose them."""
    return [tracked for tracked in gc.get_objects() if type(tracked) is Conversation]


async def test_finished_requests_do_not_stay_pending(nursery):
    """The client sends pairs of a Produce request without a response and a Heartbeat request with one."""
    pair_count = 50
    request_count = 2 * pair_count

    async def respond(stream):
        for _ in range(pair_count):
            await receive_frame(stream)
            correlation_id = kafkaproto.decode_request(await receive_frame(stream)).correlation_id
            await stream.send_all(
                kafkaproto.encode_response(HeartbeatResponse(), version=4, correlation_id=correlation_id)
            )
        await trio.sleep_forever()

    tapped = RecordingTap(nursery)
    earlier = list_live_conversations()
    async with tapped.connect(await start_node(nursery, respond)) as client:
        for correlation_id in range(0, request_count, 2):
            await client.send_all(
                encode_request(ProduceRequest(acks=0), version=9, correlation_id=correlation_id)
                + encode_request(HeartbeatRequest(), version=4, correlation_id=correlation_id + 1)
            )
            await receive_frame(client)
        await trio.testing.wait_all_tasks_blocked()
        (conversation,) = [live for live in list_live_conversations() if live not in earlier]
        assert len(tapped.exchanges) == request_count
        assert conversation._pending == {}


async def send_after_proxy_header(nursery: trio.Nursery, header: bytes) -> tuple[Address, Address]:
    """Send a PROXY protocol header and a request through a tap, and check that it forwards and captures the exchange.

    Return the client address that the tap reports, and the address of the client's socket.
    """
    sent = header + encode_request(HeartbeatRequest(), version=4, correlation_id=7)
    response = kafkaproto.encode_response(HeartbeatResponse(), version=4, correlation_id=7)

    async def serve(stream: trio.SocketStream) -> None:
        async with stream:
            assert await receive_exactly(stream, len(sent)) == sent
            await stream.send_all(response)

    tapped = RecordingTap(nursery)
    reported = []
    tapped.tap.exchanged = lambda _, connection, exchange: reported.append((connection.client, exchange.api_key))
    async with tapped.connect(await start_node(nursery, serve)) as client:
        await client.send_all(sent)
        assert await receive_frame(client) == response
        assert await client.receive_some() == b""
        socket_address = Address(*client.socket.getsockname())
        ((reported_address, api_key),) = reported
    assert api_key == ApiKey.HEARTBEAT
    assert tapped.notes == []
    assert list_frame_pairs(read_input(BUNDLED, [tapped.file.getvalue()])) == [(sent.removeprefix(header), response)]
    return reported_address, socket_address


@pytest.mark.parametrize(
    ("header", "original_client"),
    [pytest.param(header, client, id=name) for name, (header, client) in PROXY_HEADERS.items() if client is not None],
)
async def test_client_named_by_a_proxy_header_is_reported(nursery, header, original_client):
    reported_address, _ = await send_after_proxy_header(nursery, header)
    assert reported_address == original_client


@pytest.mark.parametrize(
    "header", [pytest.param(header, id=name) for name, (header, client) in PROXY_HEADERS.items() if client is None]
)
async def test_socket_address_is_reported_if_a_proxy_header_names_no_client(nursery, header):
    reported_address, socket_address = await send_after_proxy_header(nursery, header)
    assert reported_address == socket_address


@pytest.mark.parametrize("chunk_size", [1, len(PROBE), 1000], ids=["bytewise", "separate", "pipelined"])
@pytest.mark.parametrize("probe_count", [1, 3])
async def test_addresses_are_rewritten_after_an_unrecognized_request(nursery, probe_count, chunk_size):
    """PROBE is an ApiVersions request of an unknown version, to which this node does not respond."""
    sent = PROBE * probe_count + encode_request(MetadataRequest(topics=[]), version=1, correlation_id=2)

    async def respond(stream):
        async with stream:
            assert await receive_exactly(stream, len(sent)) == sent
            broker = MetadataResponseBroker(host=HOST, port=stream.socket.getsockname()[1])
            await stream.send_all(
                kafkaproto.encode_response(MetadataResponse(brokers=[broker]), version=1, correlation_id=2)
            )

    tapped = RecordingTap(nursery)
    async with tapped.connect(await start_node(nursery, respond)) as client:
        for start in range(0, len(sent), chunk_size):
            await client.send_all(sent[start : start + chunk_size])
            await trio.testing.wait_all_tasks_blocked()
        (broker,) = kafkaproto.decode_response(await receive_frame(client), ApiKey.METADATA, version=1).body.brokers
        assert broker.port == client.socket.getpeername()[1]
        assert await client.receive_some() == b""
    await trio.testing.wait_all_tasks_blocked()
    assert tapped.exchanges == ["1 METADATA with response"]
    assert tapped.notes == [
        f"connection 1: {len(PROBE) * probe_count} bytes belong to no recognizable request or response"
    ]
