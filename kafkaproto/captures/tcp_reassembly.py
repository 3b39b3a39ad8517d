"""Orders the segments of TCP connections. Retransmissions count once, and missing segments leave a gap.

A capture may show one connection on several routes: before and after NAT, inside and outside a tunnel, or with another
tunnel per direction. Routes are separate connections unless their sequence numbers show otherwise.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import NamedTuple

from kafkaproto.captures.packets import ACK, FIN, RST, SYN, Segment
from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.captures.sequence_index import SequenceIndex, measure_distance
from kafkaproto.protocol.addresses import Address


class Piece(NamedTuple):
    """Bytes that one side sent, and the number of bytes after them that the capture lacks."""

    packet: int
    time: float
    data: bytes
    missing: int = 0


@dataclass(slots=True)
class Stream:
    """What one side of a connection sent. Positions are sequence numbers that do not wrap at 4 GiB."""

    parts: list[tuple[int, Segment]] = field(default_factory=list)
    """The segments not yet taken, with their positions."""
    begin: int | None = None
    """The position of the first byte, if the SYN was captured."""
    repeated: int = 0
    """The number of retransmitted packets."""
    _last: int | None = None
    """The position of the latest segment."""
    is_finished: bool = False
    _taken: int | None = None
    _time: float = 0.0
    conflicting: int = 0
    """The number of retransmitted packets whose bytes differ from the first transmission."""

    @property
    def is_used(self) -> bool:
        """Whether anything followed the handshake."""
        return self._last is not None

    def add(self, segment: Segment) -> None:
        sequence, flags = segment.sequence, segment.flags
        if flags & SYN:
            # The SYN takes one number. With TCP Fast Open, data follows it in the same packet.
            sequence += 1
            self.begin = sequence
        if segment.size or flags & FIN:  # a FIN shows where the last bytes ended
            last = self._last or self.begin or sequence
            self._last = last + measure_distance(last, sequence)
            self.parts.append((self._last, segment))

    def pieces(self) -> Iterator[Piece]:
        """The remaining bytes in order, without taking them."""
        copy = replace(self, repeated=0)
        yield from copy.take()
        self.repeated = copy.repeated

    def take(self, horizon: float = math.inf) -> list[Piece]:
        """Remove and return the bytes of the packets up to number ``horizon``, and all bytes that precede them."""
        parts = sorted(self.parts, key=itemgetter(0))
        count = len(parts)
        while count and parts[count - 1][1].packet > horizon:
            count -= 1
        self.parts = parts[count:]
        pieces: list[Piece] = []
        end, time = self.begin if self._taken is None else self._taken, self._time
        for start, segment in parts[:count]:
            packet, sent, data, size = segment.packet, segment.time, segment.data, segment.size
            overlap = 0 if end is None else end - start
            if overlap > 0 and size > 1 and pieces:
                self.conflicting += _contradicts(pieces[-1], data, overlap)
            if overlap >= size:
                self.repeated += size > 1  # a single repeated byte is a keep-alive
                continue
            end = start + size
            if overlap > 0:
                data, size = data[overlap:], size - overlap
            elif overlap < 0:
                before = pieces.pop() if pieces else Piece(packet, sent, b"")
                pieces.append(before._replace(missing=before.missing - overlap))
            # The receiver could read these bytes only after the earlier ones had arrived.
            time = sent if sent > time else time  # noqa: FURB136 - faster than max
            pieces.append(new_tuple(Piece, (packet, time, data, size - len(data))))
        self._taken, self._time = end, time
        return pieces


def _contradicts(last: Piece, data: bytes, overlap: int) -> bool:
    """Whether bytes that start ``overlap`` bytes before the end of a piece differ from it, where both were captured."""
    offset = len(last.data) + last.missing - overlap
    earlier, later = last.data[max(offset, 0) :], data[max(-offset, 0) :]
    return not (earlier.startswith(later) or later.startswith(earlier))


Route = tuple[Address, Address, str]
"""The source, target and tunnel of packets."""

_MAX_ROUTES = 64
"""A connection that appears on more routes continues as another one, which bounds the memory for each."""


@dataclass(slots=True)
class Connection:
    """A TCP connection, with a stream per sender. ``client`` is ``None`` if the handshake was not captured."""

    streams: dict[Address, Stream]
    client: Address | None = None
    first_packet: int = 0
    time: float = 0.0
    last_packet: int = 0
    is_closed: bool = False
    routes: dict[Route, Address] = field(default_factory=dict)
    """Where it was captured, each with the key of its stream. The first route has the addresses of the streams."""
    payload_packets: int = 0

    @property
    def tunnel(self) -> str:
        """The tunnel of the first route."""
        return next((tunnel for _, _, tunnel in self.routes), "")


@dataclass(frozen=True, slots=True)
class _Direction:
    """One direction of a connection, by the addresses of its streams."""

    connection: Connection
    stream: Stream
    sender: Address
    receiver: Address

    def reverse(self) -> _Direction:
        return _Direction(self.connection, self.connection.streams[self.receiver], self.receiver, self.sender)


def _starts_new_connection(earlier: _Direction, syn: Segment) -> bool:
    """Whether a SYN reuses the addresses of an earlier connection, rather than repeating its handshake."""
    connection, begin = earlier.connection, earlier.stream.begin
    if connection.is_closed:
        return True
    if not any(stream.is_used for stream in connection.streams.values()):
        return False
    has_other_number = begin != syn.sequence + 1
    if syn.flags & ACK:
        # The server's first SYN may follow data, with TCP Fast Open.
        return begin is not None and has_other_number
    # Earlier releases of tap started every connection at 0, and could save its end after the next one's start.
    is_from_earlier_tap = syn.sequence == 0 and not syn.size
    return has_other_number or is_from_earlier_tap


class ConnectionTable:
    """Assigns segments to their connections."""

    def __init__(self) -> None:
        self._by_route: dict[Route, _Direction] = {}
        self._by_sequence = SequenceIndex[_Direction]()

    def add(self, segment: Segment) -> Connection | None:
        """Add a segment. Returns its connection if that is new."""
        route, flags = (segment.source, segment.target, segment.tunnel), segment.flags
        direction, new = self._by_route.get(route), None
        if flags & SYN and direction is not None and _starts_new_connection(direction, segment):
            direction.connection.is_closed = True
            direction = None
        if direction is None:
            source, target, _ = route
            new = Connection({source: Stream(), target: Stream()}, None, segment.packet, segment.time, segment.packet)
            direction = _Direction(new, new.streams[source], source, target)
            self._assign(route, direction)
        if segment.size:
            # Only the first payload is compared: a SYN has just one random number, which may be equal by chance.
            if not direction.connection.payload_packets:
                direction = self._merge(route, direction, segment)
            direction.connection.payload_packets += 1
            self._by_sequence.add(segment, direction)
        connection, stream = direction.connection, direction.stream
        connection.last_packet = segment.packet
        if flags & SYN:
            connection.client = direction.receiver if flags & ACK else direction.sender
        elif flags & (FIN | RST):
            stream.is_finished = True
            connection.is_closed |= bool(flags & RST) or connection.streams[direction.receiver].is_finished
        stream.add(segment)
        return new if new is connection else None

    def remove(self, connection: Connection) -> None:
        for route in connection.routes:
            if route in self._by_route and self._by_route[route].connection is connection:
                del self._by_route[route]
        connection.routes = {}

    def _assign(self, route: Route, direction: _Direction) -> None:
        source, target, tunnel = route
        for one_route, one_direction in ((route, direction), ((target, source, tunnel), direction.reverse())):
            self._by_route[one_route] = one_direction
            direction.connection.routes[one_route] = one_direction.sender

    def _merge(self, route: Route, own: _Direction, segment: Segment) -> _Direction:
        """Move a route without payload so far to the connection that the segment continues or repeats, if any."""
        match = self._by_sequence.find(segment)
        if match is None:
            return own
        known = match.owner.reverse() if match.is_opposite else match.owner
        has_same_addresses = (segment.source, segment.target) == (known.sender, known.receiver)
        if not (match.is_exact or has_same_addresses):
            # Some hosts start every connection at the same number, so one equal number is too little evidence.
            return own
        connection = known.connection
        was_removed = not connection.routes
        if was_removed or route in connection.routes or len(connection.routes) >= _MAX_ROUTES:
            return own
        # The handshake may have been captured only on this route.
        for own_side, known_side in ((own, known), (own.reverse(), known.reverse())):
            if not known_side.stream.is_used and known_side.stream.begin is None:
                known_side.stream.begin = own_side.stream.begin
        own.connection.is_closed = True
        self._assign(route, known)
        return known


def reassemble(segments: Iterable[Segment]) -> list[Connection]:
    """All connections, in the order of their first packets."""
    return list(filter(None, map(ConnectionTable().add, segments)))
