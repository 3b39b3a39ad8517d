"""Reads the Kafka traffic on one captured TCP connection, whose start, end or one direction may be missing."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.captures.conversations import Conversation, Exchange, describe_skipped, is_request
from kafkaproto.captures.frames import Frame
from kafkaproto.captures.packet_counts import Outcome, PacketCounts
from kafkaproto.captures.preamble import TLS as TLS  # noqa: PLC0414 - a re-export
from kafkaproto.captures.proxy_protocol import SIGNATURES
from kafkaproto.captures.tcp_reassembly import Connection, Stream
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet

_TLS_DATA = b"\x17\x03\x03"


class Flow:
    """``addresses`` are the client's and the server's. ``conversation`` exists once the client is known."""

    def __init__(self, schemas: SchemaSet, connection: Connection) -> None:
        self._schemas = schemas
        self.connection = connection
        self.conversation: Conversation | None = None
        self.addresses = self._with_peer(next(iter(connection.streams)))
        self._has_requests = self._is_tls = self._has_ended = self._is_truncated = False
        self._missing = 0
        self._skipped = 0
        """The number of bytes that were discarded here, apart from those that the conversation skipped."""
        self._last_answered = 0.0, 0

    @property
    def original_client(self) -> Address | None:
        """The client that a PROXY protocol header named."""
        return None if self.conversation is None else self.conversation.preamble.client

    def read(self, request_horizon: float, response_horizon: float) -> list[Exchange]:
        """Read each side up to a packet number. Returns the new exchanges; a later call may add their responses."""
        if self.conversation is None and not self._is_tls:
            self._identify()
        conversation = self.conversation
        if conversation is None:
            return list(self._read_lone_responses(response_horizon))
        client, server = (self.connection.streams[address] for address in self.addresses)
        exchanges: list[Exchange] = []
        for piece in client.take(request_horizon):
            self._missing += piece.missing
            exchanges += conversation.asked(piece)
        if conversation.preamble.is_tls and not self._has_requests:
            self._is_tls, self.conversation = True, None
            return list(self._read_lone_responses(response_horizon))
        self._has_requests |= bool(exchanges)
        answered = None
        for piece in server.take(response_horizon):
            self._missing += piece.missing
            for exchange in conversation.answered(piece):
                if exchange.request is not None:
                    answered = exchange
                elif self._has_requests:
                    exchanges.append(exchange)
                else:
                    self._discard(exchange)
        if answered is not None:
            self._last_answered = answered.begin
        return exchanges

    def end(self) -> list[Exchange]:
        """The exchanges that start with an incomplete frame."""
        self._has_ended = True
        exchanges = [] if self.conversation is None else list(self.conversation.end())
        self._has_requests |= any(exchange.request for exchange in exchanges)
        if self._has_requests:
            return exchanges
        for exchange in exchanges:
            self._discard(exchange)
        return []

    def awaits_response(self, exchange: Exchange) -> bool:
        """Whether the response may still come. Kafka responds in the order of the requests."""
        if exchange.answer is not None or self._has_ended or exchange.begin < self._last_answered:
            return False
        return self.conversation is not None and self.conversation.expects_response(exchange)

    def diagnose(self) -> tuple[Outcome, str]:
        """Why the connection had no exchanges, and its description."""
        first, second = self._with_peer(self.connection.client or self.addresses[0])
        description = f"{first} to {second}"
        if self._is_tls:
            return Outcome.TLS, description
        return Outcome.TRUNCATED_PAYLOAD if self._is_truncated else Outcome.NO_REQUESTS, description

    def notes(self, number: int | None, *, is_whole: bool) -> list[str]:
        """What could not be read. ``number`` is the connection's, or ``None`` if it had no exchanges."""
        if number is None:
            # Programs written for earlier releases pass ``None``. A capture adds up such connections instead.
            counts = PacketCounts()
            counts.add(*self.diagnose(), count=self.connection.payload_packets)
            return list(counts.format_notes())
        conversation, streams = self.conversation, self.connection.streams.values()
        losses = (
            describe_skipped(self._skipped) if conversation is None else conversation.describe_losses(self._skipped)
        )
        conflicting = sum(stream.conflicting for stream in streams)
        other_routes = self._describe_other_routes()
        # On several routes, every packet repeats.
        was_retransmitted = not other_routes and any(stream.repeated for stream in streams)
        notes = {
            "no requests were captured, so the APIs of the responses are unknown": not self._has_requests,
            "begins before the capture": self._has_requests and is_whole and self.connection.client is None,
            f"also captured as {', '.join(other_routes)}": other_routes,
            "some requests may belong to a connection with equal sequence numbers": self.connection.may_include_others,
            f"{self._missing} bytes weren't captured": self._missing,
            **dict.fromkeys(losses, True),
            "some packets were retransmitted": was_retransmitted,
            f"{conflicting} repeated packets differ from their first copies, which were used": conflicting,
        }
        return [f"connection {number}: {note}" for note, applies in notes.items() if applies]

    def _describe_other_routes(self) -> list[str]:
        routes = [route for route, sender in self.connection.routes.items() if sender == self.addresses[0]]
        return [describe_route(*route) for route in routes[1:]]

    def _discard(self, exchange: Exchange) -> None:
        """Count a response that is not listed: without any request, the connection may not be Kafka's."""
        if exchange.answer is not None:
            self._skipped += len(exchange.answer.data)

    def _with_peer(self, address: Address) -> tuple[Address, Address]:
        return address, next((other for other in self.connection.streams if other != address), address)

    def _identify(self) -> None:
        """Find the client, unless the connection uses TLS."""
        sent = {
            address: [segment for _, segment in stream.parts if segment.size]
            for address, stream in self.connection.streams.items()
        }
        self._is_truncated |= any(len(segment.data) < segment.size for side in sent.values() for segment in side)
        client = self.connection.client
        if client is None:
            senders = (
                address for address in sent for segment in sent[address] if is_request(self._schemas, segment.data)
            )
            client = next(senders, None) or self._find_proxy() or self._match_correlation_ids()
        if client is None or self.connection.client is not None:
            self._is_tls = any(_starts_with(stream, (TLS, _TLS_DATA)) for stream in self.connection.streams.values())
        if client is not None and sent[client] and not self._is_tls:
            self.addresses = self._with_peer(client)
            self.conversation = Conversation(self._schemas, from_begin=self.connection.client is not None)

    def _find_proxy(self) -> Address | None:
        """The sender of a PROXY protocol header."""
        streams = self.connection.streams
        return next((address for address in streams if _starts_with(streams[address], SIGNATURES)), None)

    def _match_correlation_ids(self) -> Address | None:
        """The sender of a doubtful request whose correlation id came back later."""
        streams = self.connection.streams
        for client, server in map(self._with_peer, streams):
            returned = {segment.data[4:8]: segment.packet for _, segment in streams[server].parts}
            for _, segment in streams[client].parts:
                came_back = returned.get(segment.data[8:12], 0) > segment.packet
                if came_back and is_request(self._schemas, segment.data, from_client=True):
                    return client
        return None

    def _read_lone_responses(self, horizon: float) -> Iterator[Exchange]:
        """Without requests, only responses that fill exactly one packet can be recognized."""
        server = None
        for address, stream in self.connection.streams.items():
            for packet, time, data, missing in stream.take(horizon):
                is_frame = not missing and len(data) == LENGTH_BYTES + int.from_bytes(data[:LENGTH_BYTES])
                if is_frame and not self._is_tls and server in (None, address):
                    server, client = self._with_peer(address)
                    self.addresses = client, server
                    yield Exchange(None, Frame(packet, time, data, len(data)))
                else:
                    self._skipped += len(data)
                    self._missing += missing


def describe_route(client: Address, server: Address, tunnel: str) -> str:
    return f"{client} to {server} in {tunnel}" if tunnel else f"{client} to {server}"


def _starts_with(stream: Stream, signatures: tuple[bytes, ...]) -> bool:
    """Whether the first unread segment starts with one of the signatures."""
    return bool(stream.parts) and min(stream.parts)[1].data.startswith(signatures)
