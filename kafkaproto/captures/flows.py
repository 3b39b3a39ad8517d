"""Reads the Kafka traffic on one captured TCP connection, whose start, end or one direction may be missing.

An *exchange* is a request with its response. A *horizon* is the packet number up to which one direction is
read. A *route* is a source, a destination and a tunnel. A connection that was captured at several points, as before and
after NAT, has several routes in each direction.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.captures.conversations import (
    Conversation,
    Exchange,
    describe_skipped,
    is_exact_request,
    is_request,
    read_client_id,
)
from kafkaproto.captures.frames import Frame, take_first_frame
from kafkaproto.captures.packet_counts import Outcome
from kafkaproto.captures.preamble import TLS
from kafkaproto.captures.proxy_protocol import SIGNATURES
from kafkaproto.captures.response_detection import is_disguised_response
from kafkaproto.captures.tcp_reassembly import Connection
from kafkaproto.captures.tcp_stream import Stream
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet

_TLS_APPLICATION_DATA = b"\x17\x03\x03"
"""The start of a TLS record after the handshake."""

REQUEST_CORRELATION_ID = slice(8, 12)
RESPONSE_CORRELATION_ID = slice(4, 8)

MIN_RESPONSE_BYTES = 8
"""The length prefix and the correlation id. A shorter frame, such as four zeros, is not a response."""


class Flow:
    """Turns the bytes of one captured connection into exchanges, and records the bytes that it could not read."""

    def __init__(self, schemas: SchemaSet, connection: Connection) -> None:
        self._schemas = schemas
        self.connection = connection
        self.conversation: Conversation | None = None
        """The reader of both sides. It exists once the client is known."""
        first_sender = next(iter(connection.streams))
        self.addresses = self._pair_with_peer(first_sender)
        """The addresses of the client and the server. Their order is a guess until the client is known."""
        self._has_requests = False
        self._has_ended = False
        self._is_tls = False
        self._is_truncated = False
        self._missing_bytes = 0
        self._missing_request_bytes = 0
        self._skipped_bytes = 0
        """The number of bytes that were discarded here, apart from those that the conversation skipped."""
        self._last_completed_begin = (0.0, 0)
        """The `Exchange.begin` of the exchange that most recently got its response."""

    @property
    def original_client(self) -> Address | None:
        """The client that a PROXY protocol header named."""
        return None if self.conversation is None else self.conversation.preamble.client

    @property
    def has_unread_requests(self) -> bool:
        """Whether bytes of the client are missing or unrecognized. Without a handshake, the first ones must be."""
        has_skipped_bytes = self.conversation is not None and self.conversation.requests.skipped > 0
        return self._missing_request_bytes > 0 or (has_skipped_bytes and self.connection.client is not None)

    def read(self, request_horizon: float, response_horizon: float) -> list[Exchange]:
        """Read each side up to a packet number, and return the new exchanges. A later call may add their responses."""
        if self.conversation is None and not self._is_tls:
            self._identify_client()
        conversation = self.conversation
        if conversation is None:
            return list(self._read_lone_responses(response_horizon))

        exchanges = self._read_requests(conversation, request_horizon)
        if conversation.preamble.is_tls and not self._has_requests:
            self._is_tls = True
            self.conversation = None
            # With TLS this yields nothing, but it consumes the buffered bytes and counts them as skipped.
            return list(self._read_lone_responses(response_horizon))

        self._has_requests |= bool(exchanges)
        exchanges += self._read_responses(conversation, response_horizon)
        return exchanges

    def end(self) -> list[Exchange]:
        """End the flow, and return the exchanges that start with an incomplete frame."""
        self._has_ended = True
        if self.conversation is None:
            return []

        exchanges = list(self.conversation.end())
        self._has_requests |= any(exchange.request for exchange in exchanges)
        if self._has_requests:
            return exchanges
        for exchange in exchanges:
            self._discard(exchange)
        return []

    def awaits_response(self, exchange: Exchange) -> bool:
        """Return whether the exchange's response may still come."""
        if exchange.response is not None or self._has_ended:
            return False
        # Kafka responds in the order of the requests, so the response to a later request ends the wait.
        if exchange.begin < self._last_completed_begin:
            return False
        return self.conversation is not None and self.conversation.expects_response(exchange)

    def diagnose(self) -> tuple[Outcome, str]:
        """Return the reason why the connection had no exchanges, and a description of the connection."""
        presumed_client, _ = self.addresses
        client, server = self._pair_with_peer(self.connection.client or presumed_client)
        description = f"{client} to {server}"
        if self._is_tls:
            return Outcome.TLS, description
        if self._is_truncated:
            return Outcome.TRUNCATED_PAYLOAD, description
        return Outcome.NO_REQUESTS, description

    def notes(self, number: int, *, is_whole: bool) -> list[str]:
        """Return notes on the data that could not be read.

        ``number`` is the connection's number. Unless ``is_whole``, the user selected the packets, and a missing
        handshake gets no note.
        """
        return [f"connection {number}: {note}" for note in self._iter_notes(is_whole=is_whole)]

    def _iter_notes(self, *, is_whole: bool) -> Iterator[str]:
        if not self._has_requests:
            yield "no requests were captured, so the APIs of the responses are unknown"
        elif is_whole and self.connection.client is None:
            yield "begins before the capture"

        other_routes = self._describe_other_routes()
        if other_routes:
            yield f"also captured as {', '.join(other_routes)}"
        if self.connection.may_include_others:
            yield "some requests may belong to a connection with equal sequence numbers"

        if self._missing_bytes:
            yield f"{self._missing_bytes} bytes weren't captured"
        if self.conversation is None:
            yield from describe_skipped(self._skipped_bytes)
        else:
            yield from self.conversation.describe_losses(self._skipped_bytes)

        streams = self.connection.streams.values()
        # On several routes, every packet repeats.
        if not other_routes and any(stream.repeated for stream in streams):
            yield "some packets were retransmitted"
        conflicting = sum(stream.conflicting for stream in streams)
        if conflicting:
            yield f"{conflicting} repeated packets differ from their first copies, which were used"

    def _describe_other_routes(self) -> list[str]:
        """Describe the client's routes after the first, which has the addresses of the connection."""
        client, _ = self.addresses
        routes = [route for route, sender in self.connection.routes.items() if sender == client]
        return [describe_route(source, target, tunnel) for source, target, tunnel in routes[1:]]

    def _read_requests(self, conversation: Conversation, horizon: float) -> list[Exchange]:
        client, _ = self.addresses
        exchanges: list[Exchange] = []
        for piece in self.connection.streams[client].take(horizon):
            self._missing_bytes += piece.missing
            self._missing_request_bytes += piece.missing
            exchanges += conversation.add_client_piece(piece)
        return exchanges

    def _read_responses(self, conversation: Conversation, horizon: float) -> list[Exchange]:
        """Add the responses to their exchanges, and return the new exchanges of the responses without a request."""
        _, server = self.addresses
        unmatched = []
        last_completed = None
        for piece in self.connection.streams[server].take(horizon):
            self._missing_bytes += piece.missing
            for exchange in conversation.add_server_piece(piece):
                if exchange.request is not None:
                    last_completed = exchange
                elif self._has_requests:
                    unmatched.append(exchange)
                else:
                    self._discard(exchange)

        if last_completed is not None:
            self._last_completed_begin = last_completed.begin
        return unmatched

    def _discard(self, exchange: Exchange) -> None:
        """Count a response as skipped, because a connection without any request may use another protocol."""
        if exchange.response is not None:
            self._skipped_bytes += len(exchange.response.data)

    def _pair_with_peer(self, address: Address) -> tuple[Address, Address]:
        """Return the address and its peer. A socket that is connected to itself is its own peer."""
        for peer in self.connection.streams:
            if peer != address:
                return address, peer
        return address, address

    def _identify_client(self) -> None:
        """Find the client and start the conversation, unless the connection uses TLS."""
        streams = self.connection.streams
        self._is_truncated |= any(_has_truncated_segment(stream) for stream in streams.values())

        has_handshake = self.connection.client is not None
        client = self.connection.client
        if client is None:
            # Without a TCP handshake, the payload must identify the client. The correlation id is tried last, since it
            # also accepts bytes that only may be a request.
            client = self._find_request_sender() or self._find_proxy() or self._find_client_by_correlation_id()

        # A client that was recognized by its Kafka or PROXY protocol bytes rules out TLS.
        if client is None or has_handshake:
            self._is_tls = any(_starts_with(stream, (TLS, _TLS_APPLICATION_DATA)) for stream in streams.values())
        if client is None or self._is_tls:
            return

        has_payload = any(segment.size for _, segment in streams[client].parts)
        if has_payload:
            self.addresses = self._pair_with_peer(client)
            self.conversation = Conversation(self._schemas, from_begin=has_handshake)

    def _find_request_sender(self) -> Address | None:
        """Return the sender of a segment that starts with a request.

        Only an exact request with a client id is proof. A response can imitate a header, and one that is mostly zeros
        can imitate a whole request without a client id.
        """
        candidates = []
        for address, stream in self.connection.streams.items():
            for _, segment in stream.parts:
                if segment.size and is_request(self._schemas, segment.data):
                    if read_client_id(segment.data) and is_exact_request(self._schemas, segment.data):
                        return address
                    candidates.append((address, segment.data))
        return next((address for address, data in candidates if not self._is_response(address, data)), None)

    def _is_response(self, sender: Address, data: bytes) -> bool:
        """Return whether bytes that start like a request are more likely a response."""
        is_whole = LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES]) <= len(data)
        if is_whole and read_client_id(data):
            return is_disguised_response(self._schemas, take_first_frame(data))
        # The bytes cannot decide. Clients get their ports from a range above those of most listeners.
        _, receiver = self._pair_with_peer(sender)
        return sender.port < receiver.port

    def _find_proxy(self) -> Address | None:
        """Return the sender of a PROXY protocol header."""
        for address, stream in self.connection.streams.items():
            if _starts_with(stream, SIGNATURES):
                return address
        return None

    def _find_client_by_correlation_id(self) -> Address | None:
        """Return the sender of a doubtful request whose correlation id the peer sent back in a later packet."""
        streams = self.connection.streams
        for client, server in map(self._pair_with_peer, streams):
            response_packets = {
                segment.data[RESPONSE_CORRELATION_ID]: segment.packet for _, segment in streams[server].parts
            }
            for _, segment in streams[client].parts:
                correlation_id = segment.data[REQUEST_CORRELATION_ID]
                has_response = response_packets.get(correlation_id, 0) > segment.packet
                if has_response and is_request(self._schemas, segment.data, from_client=True):
                    return client
        return None

    def _read_lone_responses(self, horizon: float) -> Iterator[Exchange]:
        """Yield the responses on a connection whose client is unknown.

        Without requests, only responses that fill exactly one packet can be recognized. The sender of the first such
        packet is taken to be the server.
        """
        server = None
        for address, stream in self.connection.streams.items():
            for packet, time, data, missing in stream.take(horizon):
                frame_size = LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES])
                is_whole_frame = not missing and len(data) == frame_size and frame_size >= MIN_RESPONSE_BYTES
                if is_whole_frame and not self._is_tls and server in (None, address):
                    server, client = self._pair_with_peer(address)
                    self.addresses = (client, server)
                    yield Exchange(request=None, response=Frame(packet, time, data, frame_size))
                else:
                    self._skipped_bytes += len(data)
                    self._missing_bytes += missing


def describe_route(client: Address, server: Address, tunnel: str) -> str:
    """Return a description of a route for a note."""
    if tunnel:
        return f"{client} to {server} in {tunnel}"
    return f"{client} to {server}"


def _has_truncated_segment(stream: Stream) -> bool:
    return any(len(segment.data) < segment.size for _, segment in stream.parts)


def _starts_with(stream: Stream, signatures: tuple[bytes, ...]) -> bool:
    """Return whether the first unread segment starts with one of the signatures."""
    if not stream.parts:
        return False
    _, first_segment = min(stream.parts)
    return first_segment.data.startswith(signatures)
