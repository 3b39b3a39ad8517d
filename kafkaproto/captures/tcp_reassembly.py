"""Orders the segments of TCP connections. Retransmissions count once, and missing segments leave a gap.

A capture may show one connection on several routes: before and after NAT, inside and outside a tunnel, or with another
tunnel per direction. Routes are separate connections unless their sequence numbers show otherwise, and are separated
again when their bytes differ. In doubt they stay apart, because listing a request twice is safer than omitting it.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import NamedTuple

from kafkaproto.captures.packets import ACK, FIN, RST, SYN, Segment
from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.captures.route_comparison import (
    Part,
    Route,
    RoutePair,
    RouteWindow,
    find_route,
    group_copies,
    is_consistent,
    reverse_route,
)
from kafkaproto.captures.sequence_index import COUNTED_BELOW, SequenceIndex, measure_distance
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

    parts: list[Part] = field(default_factory=list)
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

    @property
    def taken(self) -> float:
        """The position up to which the bytes were taken."""
        return -math.inf if self._taken is None else self._taken

    def restore(self, parts: list[Part]) -> None:
        """Continue from segments that another stream has positioned. It may have wrapped around since ``begin``."""
        self.parts = parts
        if parts:
            first, self._last = parts[0][0], parts[-1][0]
            if self.begin is not None:
                self.begin = first + measure_distance(first, self.begin)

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
    return not is_consistent(earlier, later)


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
    handshakes: dict[Route, Segment] = field(default_factory=dict)
    """The SYN of each route, without its data."""
    endings: dict[Route, int] = field(default_factory=dict)
    """Which of FIN and RST each route had."""
    reached: dict[Route, float] = field(default_factory=dict)
    """The position up to which each route's bytes were compared, if there are several routes."""
    may_include_others: bool = False
    """Whether bytes were taken before its routes proved to be distinct connections."""

    @property
    def tunnel(self) -> str:
        """The tunnel of the first route."""
        return next((tunnel for _, _, tunnel in self.routes), "")

    def add_handshake(self, route: Route, syn: Segment) -> None:
        self.handshakes[route] = syn._replace(data=b"", size=0)
        client_route = reverse_route(route) if syn.flags & ACK else route
        self.client = self.routes[client_route]

    def add_ending(self, route: Route, flags: int) -> None:
        self.endings[route] = self.endings.get(route, 0) | flags
        self.streams[self.routes[route]].is_finished = True
        self.is_closed |= bool(flags & RST) or all(side.is_finished for side in self.streams.values())

    def keep_routes(self, routes: list[Route]) -> None:
        """Forget what the other routes added."""
        self.routes = {route: self.routes[route] for route in routes}
        self.reached = {route: self.reached[route] for route in routes}
        self.is_closed = not routes
        for stream in self.streams.values():
            stream.parts = [part for part in stream.parts if find_route(part[1]) in self.routes]
            stream.is_finished = False
        self.handshakes = {route: syn for route, syn in self.handshakes.items() if route in self.routes}
        endings, self.endings = self.endings, {}
        for route in endings.keys() & self.routes.keys():
            self.add_ending(route, endings[route])


def _list_pairs(connection: Connection) -> Iterator[RoutePair]:
    """The routes of a connection in pairs, each starting with the same direction. Updates ``connection.reached``."""
    parts: dict[Route, list[Part]] = {route: [] for route in connection.routes}
    for stream in connection.streams.values():
        for part in stream.parts:
            parts[find_route(part[1])].append(part)
    late: set[Route] = set()
    for sender, stream in connection.streams.items():
        routes = [route for route in connection.routes if connection.routes[route] == sender]
        # Only the first pair has no entry, and all that was taken came from it.
        windows = {route: RouteWindow(parts[route], connection.reached.get(route, stream.taken)) for route in routes}
        for route, window in windows.items():
            if window.is_late(stream.taken, windows.values()):
                late.add(route)
            connection.reached[route] = max([window.reached, *(end for _, end in window.spans)])
    first_sender = next(iter(connection.streams))
    for route, sender in connection.routes.items():
        if sender == first_sender:
            both = route, reverse_route(route)
            yield RoutePair({one: parts[one] for one in both}, is_late=not late.isdisjoint(both))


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
    if not any(stream.is_used for stream in connection.streams.values()):
        # A refused SYN may be retried with the same number, and the connection that follows is open.
        return connection.is_closed
    has_other_number = begin != syn.sequence + 1
    if not has_other_number and syn.sequence >= COUNTED_BELOW:
        # A large number is random, so it repeats only in a retransmission, which may arrive after the end.
        return False
    if connection.is_closed:
        return True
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
            direction.connection.add_ending(route, RST)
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
            connection.add_handshake(route, segment)
        elif flags & (FIN | RST):
            connection.add_ending(route, flags)
        stream.add(segment)
        return new if new is connection else None

    def separate(self, connection: Connection) -> list[Connection]:
        """Move the routes whose bytes differ to new connections, and return those. Call it before taking bytes."""
        has_one_pair = len(connection.routes) <= 2
        if has_one_pair or not any(stream.parts for stream in connection.streams.values()):
            return []
        groups = group_copies(_list_pairs(connection))
        if len(groups) == 1:
            return []
        connection.may_include_others = any(stream.taken > -math.inf for stream in connection.streams.values())
        # The first pair has the connection's addresses, but cannot continue it if another one has overtaken it.
        kept = [] if groups[0][0].is_late else groups.pop(0)
        others = [self._move(connection, group) for group in groups]
        connection.keep_routes([route for pair in kept for route in pair.parts])
        return others

    def _move(self, old: Connection, pairs: list[RoutePair]) -> Connection:
        """A new connection with what these routes added to the old one."""
        parts = {route: route_parts for pair in pairs for route, route_parts in pair.parts.items()}
        source, target, _ = next(iter(parts))
        new = Connection({source: Stream(), target: Stream()}, None, old.first_packet, old.time, old.last_packet)
        new_senders = dict(zip(old.streams, new.streams, strict=True))
        new.routes = {route: new_senders[old.routes[route]] for route in parts}
        for route, sender in new.routes.items():
            stream, receiver = new.streams[sender], new.routes[reverse_route(route)]
            stream.parts += parts[route]
            if route in old.handshakes:
                new.add_handshake(route, old.handshakes[route])
                stream.begin = old.handshakes[route].sequence + 1
            if route in old.endings:
                new.add_ending(route, old.endings[route])
            if self._leads_to(route, old):
                self._by_route[route] = _Direction(new, stream, sender, receiver)
        for stream in new.streams.values():
            stream.restore(sorted(stream.parts, key=lambda part: part[1].packet))
            new.payload_packets += sum(segment.size > 0 for _, segment in stream.parts)
        old.payload_packets -= new.payload_packets
        return new

    def _leads_to(self, route: Route, connection: Connection) -> bool:
        """False once a later connection has reused the route."""
        return route in self._by_route and self._by_route[route].connection is connection

    def remove(self, connection: Connection) -> None:
        for route in connection.routes:
            if self._leads_to(route, connection):
                del self._by_route[route]
        connection.routes = {}

    def _assign(self, route: Route, direction: _Direction) -> None:
        for one_route, one_direction in ((route, direction), (reverse_route(route), direction.reverse())):
            self._by_route[one_route] = one_direction
            direction.connection.routes[one_route] = one_direction.sender

    def _merge(self, route: Route, own: _Direction, segment: Segment) -> _Direction:
        """Move a route without payload so far to the connection that the segment continues or repeats, if any."""
        has_handshake = own.stream.begin is not None or bool(segment.flags & SYN)
        match = self._by_sequence.find(segment, has_handshake=has_handshake)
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
        if connection.is_closed:
            # A copy is captured while its connection is open.
            return own
        if own.sender == own.receiver or known.sender == known.receiver:
            # The directions of a socket that is connected to itself cannot be matched with those of another.
            return own
        sides = (own.stream, known.stream), (own.reverse().stream, known.reverse().stream)
        if any(_have_different_starts(*streams) for streams in sides):
            return own
        # The handshake may have been captured only on this route.
        for own_stream, known_stream in sides:
            if not known_stream.is_used and known_stream.begin is None:
                known_stream.begin = own_stream.begin
        own.connection.is_closed = True
        self._assign(route, known)
        connection.handshakes |= own.connection.handshakes
        connection.reached |= dict.fromkeys(own.connection.routes, -math.inf)
        return known


def _have_different_starts(first: Stream, second: Stream) -> bool:
    return first.begin is not None and second.begin is not None and first.begin != second.begin


def reassemble(segments: Iterable[Segment]) -> list[Connection]:
    """All connections, in the order of their first packets."""
    table = ConnectionTable()
    connections = list(filter(None, map(table.add, segments)))
    return [distinct for connection in connections for distinct in (connection, *table.separate(connection))]
