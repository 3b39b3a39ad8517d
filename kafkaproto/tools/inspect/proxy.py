"""The proxy of ``kafkaproto tap``, which reports each request with its response.

The proxy listens for every node that a response names, and substitutes its own addresses so that clients keep using it.
Traffic that it cannot read, such as TLS, is forwarded unchanged.

A connection is no longer read after TLS, an invalid PROXY protocol header, an invalid length, or more than 100
unrecognized requests in a row. A valid PROXY protocol header is forwarded, and the client that it names is reported.

A reset or an error ends only its own connection, and an error gets one note. The exception is an ``OSError`` of the
tap's own output, such as a closed pipe or a full disk. It ends the tap, which could no longer report the traffic.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import count

import trio

from kafkaproto.captures.capture import CapturedConnection
from kafkaproto.captures.conversations import Conversation, Exchange, describe_newer_exchange, describe_skipped
from kafkaproto.captures.nodes import may_name_nodes, named_nodes
from kafkaproto.captures.pcap_writer import CaptureWriter
from kafkaproto.captures.tcp_stream import Piece
from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.addresses import PORT_MAX, Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.removed_versions import schemas_for
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.output_errors import find_first_error

_RECEIVE_BYTES = 2**21

_MAX_FRAME_BYTES = 2**30
"""No Kafka frame is this long. A longer length prefix means that the bytes belong to another protocol."""

_ANY_PORT = 0

_NO_PACKET = 0
"""The packet number of live traffic, which does not come from a capture."""


class Tap:
    """A proxy that listens in the given nursery until the nursery is cancelled.

    * ``exchanged`` is called with each request's number in the saved capture, its connection and its exchange, once
      the response has arrived or can no longer arrive.
    * ``note`` is called with other messages about a connection.
    * ``save`` records all traffic, with the real addresses of the nodes.
    * ``connect`` opens a stream to a node, or raises ``OSError``.

    An ``OSError`` of ``exchanged``, ``note`` or ``save`` is raised in the nursery.
    """

    def __init__(
        self,
        schemas: SchemaSet,
        nursery: trio.Nursery,
        exchanged: Callable[[int, CapturedConnection, Exchange], None],
        note: Callable[[str], None],
        save: CaptureWriter | None = None,
        connect: Callable[[Address], Awaitable[trio.SocketStream]] | None = None,
    ) -> None:
        self.schemas = schemas
        self.exchanged = exchanged
        self.note = note
        self.save = save
        self.numbers = count(1)
        """Numbers the requests of all connections."""
        self._connect = connect or _open_stream
        self._nursery = nursery
        self._listen_addresses: dict[Address, Address] = {}
        """The tap's own address for each address of a node."""
        self._listen_lock = trio.Lock()
        self._connection_count = 0
        self._output_error: OSError | None = None

    async def listen(self, at: Address, node: Address) -> Address:
        """Listen on ``at`` for connections to this node, and return the bound address. Raises ``OSError``."""
        listeners = await trio.open_tcp_listeners(at.port, host=at.host or None)
        self._nursery.start_soon(trio.serve_listeners, partial(self._serve, node), listeners)
        bound_address = _convert_socket_address(listeners[0].socket.getsockname())
        self._listen_addresses[node] = bound_address
        return bound_address

    async def ensure_listener(self, node: Address) -> Address:
        """Return the address on which the tap listens for this node.

        If there is none yet, the tap starts to listen on the port after its latest one, or else on any free port.
        """
        async with self._listen_lock:
            for alias in (node, *await _resolve_ip_addresses(node)):
                if alias in self._listen_addresses:
                    return self._listen_addresses[alias]

            latest = list(self._listen_addresses.values())[-1]
            next_port = min(latest.port + 1, PORT_MAX)
            try:
                listen_address = await self.listen(Address(latest.host, next_port), node)
            except OSError:
                listen_address = await self.listen(Address(latest.host, _ANY_PORT), node)
            self.note(f"listening on {listen_address} for {node}")
            return listen_address

    @contextmanager
    def writing_output(self) -> Iterator[None]:
        """Mark an ``OSError`` of the block as a failure of the whole tap, and not of one connection."""
        try:
            yield
        except OSError as error:
            self._output_error = error
            raise

    async def _serve(self, node: Address, client: trio.SocketStream) -> None:
        # A connection gets its number only when it is relayed, so that the numbers match those of the saved capture.
        subject = f"a connection to {node}"
        async with client:
            try:
                client_address = _convert_socket_address(client.socket.getpeername())
                try:
                    server = await self._connect(node)
                except OSError as error:
                    self.note(f"{node} can't be reached: {error}")
                    return

                async with server:
                    # A later response may name the same node by its IP address.
                    server_address = _convert_socket_address(server.socket.getpeername())
                    self._listen_addresses.setdefault(server_address, self._listen_addresses[node])

                    self._connection_count += 1
                    connection = CapturedConnection(self._connection_count, client_address, server_address)
                    subject = f"connection {connection.number}"
                    await _Relay(self, connection, client, server).run()
            except* Exception as errors:
                if self._output_error is not None:
                    raise self._output_error from None
                # If the error was that of a note, this note fails too, and ends the tap.
                self.note(f"{subject}: closed after an error: {_describe_error(find_first_error(errors))}")


async def _open_stream(node: Address) -> trio.SocketStream:
    return await trio.open_tcp_stream(node.host, node.port)


def _describe_error(error: Exception) -> str:
    return str(error) if isinstance(error, OSError) else f"{type(error).__name__}: {error}"


def _convert_socket_address(socket_address: tuple[str, int]) -> Address:
    # An IPv6 socket address has two more items.
    host, port = socket_address[:2]
    return Address(host, port)


async def _resolve_ip_addresses(node: Address) -> list[Address]:
    """Return the IP addresses of the node, or an empty list if its name cannot be resolved or encoded."""
    try:
        address_infos = await trio.socket.getaddrinfo(node.host, node.port, type=trio.socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return []
    return [Address(str(socket_address[0]), node.port) for *_, socket_address in address_infos]


class _Relay:
    """Forwards the traffic of one client connection, and reports its exchanges to the tap."""

    def __init__(
        self, tap: Tap, connection: CapturedConnection, client: trio.SocketStream, server: trio.SocketStream
    ) -> None:
        assert connection.client is not None
        assert connection.server is not None
        self._tap = tap
        self._connection = connection
        self._client = client
        self._server = server
        self._conversation = Conversation(tap.schemas, from_begin=True)
        """Splits both directions into frames, and pairs each request with its response as an ``Exchange``."""
        self._awaiting_response: deque[Exchange] = deque()
        self._is_parsing = True
        """False once the traffic turns out not to be plaintext Kafka. From then on it is forwarded unchanged."""
        self._recorder = None
        if tap.save is not None:
            with tap.writing_output():
                self._recorder = tap.save.connection(connection.client, connection.server, time.time())

    async def run(self) -> None:
        """Forward both directions until the server closes the connection, or either side resets it."""
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._pump_requests)
                await self._pump_responses()
                nursery.cancel_scope.cancel()
        except* trio.BrokenResourceError:
            # This is how a healthy consumer ends, since it closes while its last Fetch awaits a response.
            pass
        except* Exception:
            # The note about the error also explains an incomplete request.
            self._is_parsing = False
            raise
        finally:
            # This must also run if the tap is cancelled before the connection ends.
            try:
                self._report_awaiting(last=None)
                self._report_skipped_bytes()
            finally:
                self._record_end()

    async def _pump_requests(self) -> None:
        while data := await self._client.receive_some(_RECEIVE_BYTES):
            self._record(data, by_client=True)
            self._parse_requests(data)
            await self._server.send_all(data)
        await self._server.send_eof()

    def _parse_requests(self, data: bytes) -> None:
        """Parse the client's next bytes, and start an exchange for each request that they complete."""
        if not self._is_parsing:
            return

        exchanges = list(self._conversation.add_client_piece(Piece(_NO_PACKET, time.time(), data)))
        # The preamble precedes the first request: a TLS handshake, or a PROXY header that names the original client.
        preamble = self._conversation.preamble
        if preamble.is_complete and self._connection.proxy is None:
            self._connection = self._connection.with_original_client(preamble.client)

        for exchange in exchanges:
            exchange.number = next(self._tap.numbers)
            if self._conversation.expects_response(exchange):
                self._awaiting_response.append(exchange)
            else:
                self._report(exchange)

        if preamble.is_tls:
            self._stop_parsing(
                "is encrypted by TLS, so that it can't be read, and neither can other nodes be found in it"
            )
        elif preamble.error:
            self._stop_parsing(preamble.error)
        elif not self._conversation.requests.is_exact:
            # The parser has lost track of the frame boundaries.
            self._stop_parsing("does not use the Kafka protocol")

    def _stop_parsing(self, reason: str) -> None:
        """Report the reason, and forward the rest of this connection unchanged."""
        self._is_parsing = False
        self._note(reason)

    def _note(self, text: str) -> None:
        self._tap.note(f"connection {self._connection.number}: {text}")

    def _report_skipped_bytes(self) -> None:
        """Report all unrecognized bytes in one note, so that a client cannot flood the output."""
        if not self._is_parsing:
            return
        conversation = self._conversation
        incomplete_bytes = conversation.requests.buffered + len(conversation.preamble.held)
        for note in describe_skipped(conversation.skipped + incomplete_bytes):
            self._note(note)

    async def _pump_responses(self) -> None:
        # The chunks of an incomplete frame are joined only when the whole frame has arrived.
        chunks: list[bytes] = []
        missing_bytes = 0
        while data := await self._server.receive_some(_RECEIVE_BYTES):
            self._record(data, by_client=False)
            chunks.append(data)
            missing_bytes -= len(data)
            if missing_bytes <= 0 or not self._is_parsing:
                rest, missing_bytes = await self._forward_frames(b"".join(chunks))
                chunks = [rest] if rest else []

        self._report_awaiting(last=None)
        await self._client.send_all(b"".join(chunks))
        await self._client.send_eof()

    async def _forward_frames(self, data: bytes) -> tuple[bytes, int]:
        """Forward the complete frames, or all of the data once parsing has stopped.

        Returns the bytes that were not forwarded, and the number of bytes that their frame is known to lack.
        """
        start = 0
        while self._is_parsing:
            if len(data) - start < LENGTH_BYTES:
                return data[start:], 0
            end = start + LENGTH_BYTES + int.from_bytes(data[start : start + LENGTH_BYTES])
            if end - start >= _MAX_FRAME_BYTES:
                self._stop_parsing("does not use the Kafka protocol")
            elif end > len(data):
                return data[start:], end - len(data)
            else:
                await self._forward_response(data[start:end])
                start = end
        await self._client.send_all(data[start:])
        return b"", 0

    async def _forward_response(self, frame: bytes) -> None:
        # One complete frame yields exactly one exchange.
        (exchange,) = self._conversation.add_server_piece(Piece(_NO_PACKET, time.time(), frame))
        # The response is sent before it is reported, so that the client can process it meanwhile.
        await self._client.send_all(await self._rewrite_addresses(exchange, frame))
        if exchange.request is None:
            exchange.number = next(self._tap.numbers)
            self._report(exchange)
        else:
            self._report_awaiting(last=exchange)

    def _report(self, exchange: Exchange) -> None:
        self._conversation.forget(exchange)
        with self._tap.writing_output():
            self._tap.exchanged(exchange.number, self._connection, exchange)

    def _report_awaiting(self, last: Exchange | None) -> None:
        """Report the requests that await a response, up to and including ``last``, or all of them without it.

        Responses arrive in order, so the requests before ``last`` will never get one.
        """
        while self._awaiting_response:
            exchange = self._awaiting_response.popleft()
            self._report(exchange)
            if exchange is last:
                return

    async def _rewrite_addresses(self, exchange: Exchange, frame: bytes) -> bytes:
        """Return the response frame with the tap's own addresses in place of the node addresses in it."""
        api_key = exchange.api_key
        version = exchange.answered_version
        if api_key is None or version is None:
            return frame

        schemas = schemas_for(self._tap.schemas, api_key, version)
        try:
            if not may_name_nodes(schemas.response(api_key).schema(), version):
                return frame
            response = schemas.decode_response(frame, api_key, version)
            nodes = list(named_nodes(response.body))
            for node in nodes:
                listen_address = await self._tap.ensure_listener(Address(node.host, node.port))
                # The tap may listen on a wildcard address, so advertise the host that this client has reached.
                node.host = _convert_socket_address(self._client.socket.getsockname()).host
                node.port = listen_address.port
            if nodes:
                return schemas.encode_response(response.body, version, correlation_id=response.correlation_id)
        except (KafkaProtoError, OSError) as error:
            reason = describe_newer_exchange(self._tap.schemas, exchange) or error
            self._note(f"cannot rewrite the addresses in a response: {reason}")
        return frame

    def _record(self, data: bytes, *, by_client: bool) -> None:
        if self._recorder is not None:
            with self._tap.writing_output():
                self._recorder.add(data, time.time(), by_client=by_client)

    def _record_end(self) -> None:
        if self._recorder is not None:
            with self._tap.writing_output():
                self._recorder.end(time.time(), by_client=True)
                self._recorder.end(time.time(), by_client=False)
