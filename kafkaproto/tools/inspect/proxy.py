"""The proxy of ``kafkaproto tap``, which reports each request with its response.

It listens for every node that a response names, and substitutes its own addresses so that clients keep using it.
Traffic that it cannot read, such as TLS, is forwarded unchanged.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from itertools import count

import trio

from kafkaproto.captures.capture import CapturedConnection
from kafkaproto.captures.conversations import Conversation, Exchange, describe_skipped
from kafkaproto.captures.nodes import may_name_nodes, named_nodes
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.addresses import PORT_MAX, Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.removed_versions import schemas_for
from kafkaproto.sets import SchemaSet

_RECEIVE_BYTES = 2**21
_MAX_FRAME = 2**30
"""No frame is as long as this. Other protocols seem to have such."""


class Tap:
    """Listens in the nursery until that is cancelled.

    * ``exchanged`` gets each request once its response has arrived or no longer can, with its number in the saved
      capture.
    * ``note`` gets other messages about a connection.
    * ``asked`` is awaited with each request, which only then goes on to its node.
    * ``save`` writes all that was sent, with the addresses that the nodes really have.
    * ``connect`` opens a stream to a node, or raises ``OSError``.
    """

    def __init__(
        self,
        schemas: SchemaSet,
        nursery: trio.Nursery,
        exchanged: Callable[[int, CapturedConnection, Exchange], None],
        note: Callable[[str], None],
        save: CaptureWriter | None = None,
        asked: Callable[[Exchange], Awaitable[None]] | None = None,
        connect: Callable[[Address], Awaitable[trio.SocketStream]] | None = None,
    ) -> None:
        self._connect = connect or _open_stream
        self.schemas = schemas
        self.exchanged = exchanged
        self.note = note
        self.save = save
        self.asked = asked
        self._nursery = nursery
        self._doors: dict[Address, Address] = {}
        self._opening = trio.Lock()
        self._connections = 0
        self.numbers = count(1)

    async def listen(self, at: Address, node: Address) -> Address:
        """Listen for connections to this node, and return the address. Raises ``OSError``."""
        listeners = await trio.open_tcp_listeners(at.port, host=at.host or None)
        self._nursery.start_soon(partial(trio.serve_listeners, partial(self._serve, node), listeners))
        door = _address(listeners[0].socket.getsockname())
        self._doors[node] = door
        return door

    async def door(self, node: Address) -> Address:
        """Where the tap listens for this node. If it doesn't yet, it does now, on the next port that is free."""
        async with self._opening:
            for name in (node, *await _resolved(node)):
                if name in self._doors:
                    return self._doors[name]
            last = list(self._doors.values())[-1]
            try:
                door = await self.listen(Address(last.host, min(last.port + 1, PORT_MAX)), node)
            except OSError:
                door = await self.listen(Address(last.host, 0), node)
            self.note(f"listening on {door} for {node}")
            return door

    async def _serve(self, node: Address, client: trio.SocketStream) -> None:
        async with client:
            try:
                server = await self._connect(node)
            except OSError as error:
                self.note(f"{node} can't be reached: {error}")
                return
            async with server:
                self._connections += 1
                # The node may be named by its address later.
                real = _address(server.socket.getpeername())
                self._doors.setdefault(real, self._doors[node])
                dialogue = CapturedConnection(self._connections, _address(client.socket.getpeername()), real)
                await _Connection(self, dialogue, client, server).run()


async def _open_stream(node: Address) -> trio.SocketStream:
    return await trio.open_tcp_stream(node.host, node.port)


def _address(name: tuple[str, int]) -> Address:
    return Address(*name[:2])


async def _resolved(node: Address) -> list[Address]:
    """The IP addresses of the node, if its name resolves."""
    try:
        found = await trio.socket.getaddrinfo(node.host, node.port, type=trio.socket.SOCK_STREAM)
    except OSError:
        return []
    return [Address(str(name[0]), node.port) for *_, name in found]


class _Connection:
    def __init__(
        self, tap: Tap, dialogue: CapturedConnection, client: trio.SocketStream, server: trio.SocketStream
    ) -> None:
        assert dialogue.client is not None
        assert dialogue.server is not None
        self._tap, self._dialogue, self._client, self._server = tap, dialogue, client, server
        self._conversation = Conversation(tap.schemas, from_begin=True)
        self._waiting: deque[Exchange] = deque()
        self._is_readable = True
        self._saved = None
        if tap.save is not None:
            self._saved = tap.save.connection(dialogue.client, dialogue.server, time.time())

    async def run(self) -> None:
        """Forward both directions until the server closes the connection."""
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._pump_requests)
                with suppress(trio.BrokenResourceError, trio.ClosedResourceError):
                    await self._pump_responses()
                nursery.cancel_scope.cancel()
        finally:
            # Also when the tap ends before the connection does.
            self._report_up_to(None)
            self._report_skipped()
            if self._saved is not None:
                for by_client in (True, False):
                    self._saved.end(time.time(), by_client=by_client)

    async def _pump_requests(self) -> None:
        try:
            while data := await self._client.receive_some(_RECEIVE_BYTES):
                self._sent(data, by_client=True)
                for exchange in self._read(data):
                    if self._tap.asked is not None:
                        await self._tap.asked(exchange)
                await self._server.send_all(data)
            await self._server.send_eof()
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            await self._server.aclose()

    def _read(self, data: bytes) -> list[Exchange]:
        """The requests that this ends."""
        if not self._is_readable:
            return []
        found = list(self._conversation.asked(Piece(0, time.time(), data)))
        preamble = self._conversation.preamble
        if preamble.is_complete and self._dialogue.proxy is None:
            self._dialogue = self._dialogue.with_original_client(preamble.client)
        for exchange in found:
            exchange.number = next(self._tap.numbers)
            if self._conversation.expects_response(exchange):
                self._waiting.append(exchange)
            else:
                self._report(exchange)
        if preamble.is_tls:
            self._give_up("is encrypted by TLS, so that it can't be read, and neither can other nodes be found in it")
        elif preamble.error:
            self._give_up(preamble.error)
        elif not self._conversation.requests.is_exact:
            self._give_up("does not use the Kafka protocol")
        return found

    def _give_up(self, why: str) -> None:
        self._is_readable = False
        self._note(why)

    def _note(self, text: str) -> None:
        self._tap.note(f"connection {self._dialogue.number}: {text}")

    def _report_skipped(self) -> None:
        """One note for all unrecognized bytes, so that a client cannot flood the output."""
        if not self._is_readable:
            return
        conversation = self._conversation
        incomplete = conversation.requests.buffered + len(conversation.preamble.held)
        for note in describe_skipped(conversation.skipped + incomplete):
            self._note(note)

    async def _pump_responses(self) -> None:
        chunks: list[bytes] = []
        missing = 0
        while data := await self._server.receive_some(_RECEIVE_BYTES):
            self._sent(data, by_client=False)
            chunks.append(data)
            missing -= len(data)
            if missing <= 0 or not self._is_readable:
                rest, missing = await self._forward_frames(b"".join(chunks))
                chunks = [rest] if rest else []
        self._report_up_to(None)
        await self._client.send_all(b"".join(chunks))
        await self._client.send_eof()

    async def _forward_frames(self, data: bytes) -> tuple[bytes, int]:
        """Forward the complete frames, or all unreadable data. Returns the rest, and how many bytes its frame lacks."""
        start = 0
        while self._is_readable:
            if len(data) - start < LENGTH_BYTES:
                return data[start:], 0
            end = start + LENGTH_BYTES + int.from_bytes(data[start : start + LENGTH_BYTES])
            if end - start >= _MAX_FRAME:
                self._give_up("does not use the Kafka protocol")
            elif end > len(data):
                return data[start:], end - len(data)
            else:
                await self._forward_response(data[start:end])
                start = end
        await self._client.send_all(data[start:])
        return b"", 0

    async def _forward_response(self, frame: bytes) -> None:
        (exchange,) = self._conversation.answered(Piece(0, time.time(), frame))
        # Sent before it is reported, so that the client works on it meanwhile.
        await self._client.send_all(await self._rewrite_addresses(exchange, frame))
        if exchange.request is None:
            exchange.number = next(self._tap.numbers)
            self._report(exchange)
        else:
            self._report_up_to(exchange)

    def _report(self, exchange: Exchange) -> None:
        self._conversation.forget(exchange)
        self._tap.exchanged(exchange.number, self._dialogue, exchange)

    def _report_up_to(self, last: Exchange | None) -> None:
        """Report this request and the earlier ones, which will get no response, since responses come in order."""
        while self._waiting:
            exchange = self._waiting.popleft()
            self._report(exchange)
            if exchange is last:
                return

    async def _rewrite_addresses(self, exchange: Exchange, frame: bytes) -> bytes:
        """The response with the tap's own addresses for the nodes that it names."""
        key, version = exchange.api_key, exchange.answered_version
        if key is None or version is None:
            return frame
        schemas = schemas_for(self._tap.schemas, key, version)
        try:
            if not may_name_nodes(schemas.response(key).schema(), version):
                return frame
            answer = schemas.decode_response(frame, key, version)
            nodes = list(named_nodes(answer.body))
            for node in nodes:
                door = await self._tap.door(Address(node.host, node.port))
                node.host, node.port = _address(self._client.socket.getsockname()).host, door.port
            if nodes:
                return schemas.encode_response(answer.body, version, correlation_id=answer.correlation_id)
        except (KafkaProtoError, OSError) as error:
            self._note(f"cannot rewrite the addresses in a response: {error}")
        return frame

    def _sent(self, data: bytes, *, by_client: bool) -> None:
        if self._saved is not None:
            self._saved.add(data, time.time(), by_client=by_client)
