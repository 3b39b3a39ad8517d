"""A failure of one connection ends only that connection, whereas a failure of the output ends ``kafkaproto tap``."""

from __future__ import annotations

import errno
import io
import socket
import struct
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

import pytest
import trio

import kafkaproto
from kafkaproto.captures.conversations import Conversation
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.messages import MetadataResponse
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.addresses import Address
from kafkaproto.tools.inspect import proxy
from kafkaproto.tools.inspect.proxy import Tap
from kafkaproto.tools.output_errors import find_first_error
from kafkaproto.tools.runner import NOBODY_READS
from tests.codec.command.taps import (
    BUNDLED,
    EMPTY_METADATA_RESPONSE,
    HOST,
    METADATA_REQUEST,
    Handler,
    list_broker_addresses,
    receive_frame,
    request_metadata,
    start_node,
)

UNENCODABLE_HOST = "empty..label"
"""IDNA rejects this name, so no name server is asked."""


def reset(connection: socket.socket | trio.socket.SocketType) -> None:
    """Close the socket with SO_LINGER 0, which sends a reset."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def fail_with(error: Exception) -> Callable[..., NoReturn]:
    def fail(*_arguments: object) -> NoReturn:
        raise error

    return fail


async def respond(stream: trio.SocketStream) -> None:
    """Respond to each Metadata request. The tests send a request in one piece."""
    async with stream:
        with suppress(trio.BrokenResourceError):
            async for data in stream:
                if data == METADATA_REQUEST:
                    await stream.send_all(EMPTY_METADATA_RESPONSE)


class SharedTap:
    """A tap with a bystander, which is a client that connects first and must outlive the failures of the others."""

    async def start(self, nursery: trio.Nursery) -> None:
        self._nursery = nursery
        self._note_sender, self.notes = trio.open_memory_channel[str](10)
        self.tap = Tap(BUNDLED, nursery, exchanged=lambda *_: None, note=self._note_sender.send_nowait)
        self._bystander = await self.connect(respond)
        await request_metadata(self._bystander)

    async def listen(self, serve: Handler) -> Address:
        """Start a node, and return the tap's address for it."""
        return await self.tap.listen(Address(HOST, 0), await start_node(self._nursery, serve))

    async def connect(self, serve: Handler) -> trio.SocketStream:
        return await trio.open_tcp_stream(*await self.listen(serve))

    async def assert_bystander_is_served_without_a_note(self) -> None:
        async with self._bystander:
            assert await request_metadata(self._bystander) == EMPTY_METADATA_RESPONSE
        assert self.notes.statistics().current_buffer_used == 0


@pytest.fixture
async def shared(nursery: trio.Nursery) -> SharedTap:
    shared = SharedTap()
    await shared.start(nursery)
    return shared


async def test_client_that_resets_before_it_is_accepted_gets_one_note(shared: SharedTap) -> None:
    # These calls block, so the tap cannot accept the connection before the reset.
    reset(socket.create_connection(await shared.listen(respond)))

    assert "closed after an error: " in await shared.notes.receive()
    await shared.assert_bystander_is_served_without_a_note()


@pytest.mark.parametrize(
    "sent", [b"", METADATA_REQUEST[:6], METADATA_REQUEST], ids=["idle", "within a request", "before a response"]
)
async def test_client_that_resets_later_ends_only_its_connection(shared: SharedTap, sent: bytes) -> None:
    has_arrived = trio.Event()
    is_closed = trio.Event()

    async def respond_once(stream: trio.SocketStream) -> None:
        async with stream:
            await receive_frame(stream)
            await stream.send_all(EMPTY_METADATA_RESPONSE)
            if sent:
                await stream.receive_some()
            has_arrived.set()
            assert await stream.receive_some() == b""
            is_closed.set()

    client = await shared.connect(respond_once)
    await request_metadata(client)
    await client.send_all(sent)
    await has_arrived.wait()
    reset(client.socket)

    await is_closed.wait()
    if sent == METADATA_REQUEST[:6]:
        assert "6 bytes" in await shared.notes.receive()
    await shared.assert_bystander_is_served_without_a_note()


@pytest.mark.parametrize("sent", [b"", EMPTY_METADATA_RESPONSE[:6]], ids=["before a response", "within a response"])
async def test_node_that_resets_ends_only_its_client(shared: SharedTap, sent: bytes) -> None:
    async def reset_after_request(stream: trio.SocketStream) -> None:
        await receive_frame(stream)
        await stream.send_all(sent)
        reset(stream.socket)

    async with await shared.connect(reset_after_request) as client:
        await client.send_all(METADATA_REQUEST)
        assert await client.receive_some() == b""

    await shared.assert_bystander_is_served_without_a_note()


async def test_node_that_resets_at_once_ends_its_client_with_one_note(nursery: trio.Nursery) -> None:
    async def connect_and_get_reset(node: Address) -> trio.SocketStream:
        stream = await trio.open_tcp_stream(*node)
        reset(listener.accept()[0])
        await trio.lowlevel.wait_readable(stream.socket)
        return stream

    notes: list[str] = []
    tap = Tap(BUNDLED, nursery, exchanged=lambda *_: None, note=notes.append, connect=connect_and_get_reset)
    with socket.create_server((HOST, 0)) as listener:
        tap_address = await tap.listen(Address(HOST, 0), Address(*listener.getsockname()))
        for _ in range(2):
            async with await trio.open_tcp_stream(*tap_address) as client:
                assert await client.receive_some() == b""

    assert ["closed after an error: " in note for note in notes] == [True, True]


@pytest.mark.parametrize("stage", ["parsing a request", "parsing a response", "rewriting", "formatting"])
async def test_unexpected_error_ends_its_connection_with_one_note(shared: SharedTap, stage: str) -> None:
    owner, name = {
        "parsing a request": (Conversation, "add_client_piece"),
        "parsing a response": (Conversation, "add_server_piece"),
        "rewriting": (proxy, "named_nodes"),
        "formatting": (shared.tap, "exchanged"),
    }[stage]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, fail_with(ValueError("a bug")))
        async with await shared.connect(respond) as client:
            await client.send_all(METADATA_REQUEST)
            # The tap must close the connection. Formatting fails only after the response has been forwarded.
            assert b"".join([data async for data in client]) in (b"", EMPTY_METADATA_RESPONSE)

    assert await shared.notes.receive() == "connection 2: closed after an error: ValueError: a bug"
    await shared.assert_bystander_is_served_without_a_note()


async def test_host_that_cannot_be_encoded_fails_only_the_connections_to_it(shared: SharedTap) -> None:
    async def advertise(stream: trio.SocketStream) -> None:
        async with stream:
            await receive_frame(stream)
            response = MetadataResponse(brokers=[MetadataResponseBroker(host=UNENCODABLE_HOST, port=9092)])
            await stream.send_all(kafkaproto.encode_response(response, version=12, correlation_id=7))

    async with await shared.connect(advertise) as client:
        (tap_address,) = list_broker_addresses(await request_metadata(client))
    assert await shared.notes.receive() == f"listening on {tap_address} for {UNENCODABLE_HOST}:9092"
    async with await trio.open_tcp_stream(*tap_address) as client:
        assert await client.receive_some() == b""

    assert (await shared.notes.receive()).startswith(f"a connection to {UNENCODABLE_HOST}:9092: closed after an error")
    await shared.assert_bystander_is_served_without_a_note()


class SmallDisk(io.BytesIO):
    """A file that rejects one write, since another program may free space at any time."""

    def __init__(self, accepted_writes: int) -> None:
        super().__init__()
        self._writes_left = accepted_writes

    def write(self, data):
        self._writes_left -= 1
        if self._writes_left == -1:
            raise OSError(errno.ENOSPC, "No space left on device")
        return super().write(data)


async def run_until_tap_fails(request: bytes, **outputs) -> OSError:
    """Send the request through a tap that has these outputs, and return the error that ends the tap."""
    defaults = {"exchanged": lambda *_: None, "note": lambda _: None}

    with pytest.raises(ExceptionGroup) as raised:  # noqa: PT012
        async with trio.open_nursery() as nursery:
            tap = Tap(BUNDLED, nursery, **(defaults | outputs))
            tap_address = await tap.listen(Address(HOST, 0), await start_node(nursery, respond))
            async with await trio.open_tcp_stream(*tap_address) as client:
                with suppress(trio.BrokenResourceError):
                    await client.send_all(request)
                    await client.send_eof()
                await trio.sleep_forever()
    return find_first_error(raised.value)


@pytest.mark.parametrize("accepted_writes", [1, 4, 5, 6], ids=["handshake", "request", "response", "end"])
async def test_full_disk_for_the_capture_ends_the_tap(accepted_writes: int) -> None:
    error = await run_until_tap_fails(METADATA_REQUEST, save=CaptureWriter(SmallDisk(accepted_writes)))

    assert error.errno == errno.ENOSPC


@pytest.mark.parametrize(
    ("output", "sent"), [("exchanged", METADATA_REQUEST), ("note", b"GET / HTTP/1.1\r\n\r\n")], ids=["stdout", "stderr"]
)
async def test_closed_pipe_ends_the_tap(output: str, sent: bytes) -> None:
    error = await run_until_tap_fails(sent, **{output: fail_with(BrokenPipeError())})

    assert isinstance(error, BrokenPipeError)


@pytest.mark.extended
async def test_command_outlives_a_reset_but_not_its_stdout(nursery: trio.Nursery) -> None:
    node = await start_node(nursery, respond)
    command = [Path(sys.executable).with_name("kafkaproto"), "tap", "--listen", f"{HOST}:0", "--to", str(node)]

    def use_tap() -> None:
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tap:
            try:
                address = Address.parse(tap.stdout.readline().split()[-1])
                reset(socket.create_connection(address))
                assert "closed after an error: " in tap.stderr.readline()
                with socket.create_connection(address) as client:
                    client.sendall(METADATA_REQUEST)
                    assert "Metadata 12" in tap.stdout.readline()

                    tap.stdout.close()
                    client.sendall(METADATA_REQUEST)
                    assert tap.wait(timeout=60) == NOBODY_READS
                    assert "Traceback" not in tap.stderr.read()
            finally:
                tap.kill()

    await trio.to_thread.run_sync(use_tap)
