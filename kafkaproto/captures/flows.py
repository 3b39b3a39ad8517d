"""Reads the Kafka traffic on one captured TCP connection, whose start, end or one direction may be missing."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.captures.conversations import Conversation, Exchange, is_request
from kafkaproto.captures.frames import Frame
from kafkaproto.captures.tcp_reassembly import Connection
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet

TLS = b"\x16\x03"
"""The start of a TLS handshake."""

_TLS_DATA = b"\x17\x03\x03"


class Flow:
    """``addresses`` are the client's and the server's. ``conversation`` exists once the client is known."""

    def __init__(self, schemas: SchemaSet, connection: Connection) -> None:
        self._schemas = schemas
        self.connection = connection
        self.conversation: Conversation | None = None
        self.addresses = self._with_peer(next(iter(connection.streams)))
        self._has_data = self._has_requests = self._is_tls = self._has_ended = False
        self._missing = 0
        self._last_answered = 0.0, 0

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
        self._has_requests |= bool(exchanges)
        answered = None
        for piece in server.take(response_horizon):
            self._missing += piece.missing
            for exchange in conversation.answered(piece):
                if exchange.request is not None:
                    answered = exchange
                elif self._has_requests:
                    exchanges.append(exchange)
        if answered is not None:
            self._last_answered = answered.begin
        return exchanges

    def end(self) -> list[Exchange]:
        """The exchanges that start with an incomplete frame."""
        self._has_ended = True
        exchanges = [] if self.conversation is None else list(self.conversation.end())
        self._has_requests |= any(exchange.request for exchange in exchanges)
        return exchanges if self._has_requests else []

    def awaits_response(self, exchange: Exchange) -> bool:
        """Whether the response may still come. Kafka responds in the order of the requests."""
        if exchange.answer is not None or self._has_ended or exchange.begin < self._last_answered:
            return False
        return self.conversation is not None and self.conversation.expects_response(exchange)

    def notes(self, number: int | None, *, is_whole: bool) -> list[str]:
        """What could not be read. ``number`` is the connection's, or ``None`` if it had no exchanges."""
        streams = self.connection.streams
        if number is None:
            reason = "cannot read the TLS traffic" if self._is_tls else "no requests"
            return [f"{reason} between {' and '.join(map(str, streams))}"] if self._has_data else []
        if self.conversation is None:
            return [f"connection {number}: no requests were captured, so the APIs of the responses are unknown"]
        skipped = self.conversation.skipped
        notes = {
            "begins before the capture": is_whole and self.connection.client is None,
            f"{self._missing} bytes weren't captured": self._missing,
            f"{skipped} bytes belong to no recognizable request or response": skipped,
            "some packets were retransmitted": any(stream.repeated for stream in streams.values()),
        }
        return [f"connection {number}: {note}" for note, applies in notes.items() if applies]

    def _with_peer(self, address: Address) -> tuple[Address, Address]:
        return address, next((other for other in self.connection.streams if other != address), address)

    def _identify(self) -> None:
        """Find the client, unless the connection uses TLS."""
        sent = {
            address: [segment for _, segment in stream.parts if segment.size]
            for address, stream in self.connection.streams.items()
        }
        self._has_data |= any(sent.values())
        client = self.connection.client
        if client is None:
            senders = (
                address for address in sent for segment in sent[address] if is_request(self._schemas, segment.data)
            )
            client = next(senders, None) or self._match_correlation_ids()
        if client is None or self.connection.client is not None:
            firsts = (min(stream.parts)[1] for stream in self.connection.streams.values() if stream.parts)
            self._is_tls = any(segment.data.startswith((TLS, _TLS_DATA)) for segment in firsts)
        if client is not None and sent[client] and not self._is_tls:
            self.addresses = self._with_peer(client)
            self.conversation = Conversation(self._schemas, from_begin=self.connection.client is not None)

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
