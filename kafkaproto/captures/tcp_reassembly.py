"""Assigns TCP segments to their connections.

A capture may show one connection on several routes: before and after NAT, inside and outside a tunnel, or with another
tunnel per direction. Routes are separate connections unless their sequence numbers show otherwise, and are separated
again when their bytes differ. In doubt they stay apart, because listing a request twice is safer than omitting it.

A stream buffers its segments until the caller *takes* their bytes with `Stream.take`. A route's bytes are *late* if
their positions were already taken from another route, so that they can no longer be compared.

Copies stay apart if a proxy changes their numbers or bytes, or if there are more than 32. So does a copy that starts
after its connection has ended, or lags by more than about 4 MiB of the capture. A packet that is dropped between two
capture points is no lag, since its retransmission is captured at both.

Distinct connections are merged only if they are open at the same time, have equal numbers, and no captured byte
differs. If they differ only after bytes were taken, their earlier requests stay under the first connection.

A SYN or SYN-ACK that repeats an initial sequence number of 2**24 or more is a retransmission, even after a FIN or RST.
With a smaller number, as ``tap --save`` writes, it starts a new connection once the earlier one has ended.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field

from kafkaproto.captures.packets import ACK, FIN, RST, SYN, Segment
from kafkaproto.captures.route_comparison import (
    Part,
    Route,
    RoutePair,
    RouteWindow,
    find_route,
    group_copies,
    reverse_route,
)
from kafkaproto.captures.sequence_index import MIN_RANDOM_SEQUENCE, SequenceIndex
from kafkaproto.captures.tcp_stream import Stream
from kafkaproto.protocol.addresses import Address

_MAX_ROUTES = 64
"""A connection that appears on more routes continues as a new connection, which bounds the memory for each."""


@dataclass(slots=True)
class Connection:
    """A TCP connection, with a stream per sender. ``client`` is ``None`` if the handshake was not captured."""

    streams: dict[Address, Stream]
    client: Address | None = None
    first_packet: int = 0
    """The number of the connection's first packet in the capture."""
    time: float = 0.0
    """The time of the first packet, in seconds."""
    last_packet: int = 0
    """The number of the latest packet."""
    is_closed: bool = False
    """Whether the connection has ended, or has lost its routes to other connections."""
    routes: dict[Route, Address] = field(default_factory=dict)
    """The routes it was captured on, each with the key of its stream. The first has the addresses of the streams."""
    payload_packets: int = 0
    """The number of packets with payload, on all routes."""
    handshakes: dict[Route, Segment] = field(default_factory=dict)
    """The SYN of each route, without its data."""
    endings: dict[Route, int] = field(default_factory=dict)
    """The flags of the FIN and RST segments of each route."""
    compared_up_to: dict[Route, float] = field(default_factory=dict)
    """The position up to which each route's bytes were compared, if there are several routes."""
    may_include_others: bool = False
    """Whether bytes were taken before the routes proved to be distinct connections."""

    @property
    def tunnel(self) -> str:
        """The tunnel of the first route."""
        return next((tunnel for _, _, tunnel in self.routes), "")

    def add_handshake(self, route: Route, syn: Segment) -> None:
        """Record a SYN or SYN-ACK, which shows which side is the client."""
        self.handshakes[route] = syn._replace(data=b"", size=0)
        client_route = reverse_route(route) if syn.flags & ACK else route
        self.client = self.routes[client_route]

    def add_ending(self, route: Route, flags: int) -> None:
        """Record a FIN or RST. The connection is closed by an RST, or when both sides have finished."""
        self.endings[route] = self.endings.get(route, 0) | flags
        sender = self.routes[route]
        self.streams[sender].is_finished = True
        if flags & RST or all(stream.is_finished for stream in self.streams.values()):
            self.is_closed = True

    def keep_routes(self, routes: list[Route]) -> None:
        """Keep only these routes, and drop the segments, handshakes and endings of all other routes."""
        self.routes = {route: self.routes[route] for route in routes}
        self.compared_up_to = {route: self.compared_up_to[route] for route in routes}
        self.handshakes = {route: syn for route, syn in self.handshakes.items() if route in self.routes}
        for stream in self.streams.values():
            stream.parts = [(start, segment) for start, segment in stream.parts if find_route(segment) in self.routes]
            stream.is_finished = False

        # Whether the connection is closed follows from the endings of the remaining routes.
        self.is_closed = not routes
        previous_endings = self.endings
        self.endings = {}
        for route in previous_endings.keys() & self.routes.keys():
            self.add_ending(route, previous_endings[route])


def _iter_route_pairs(connection: Connection) -> Iterator[RoutePair]:
    """Yield the routes in pairs that start with the same direction, and mark their buffered bytes as compared."""
    parts_by_route: dict[Route, list[Part]] = {route: [] for route in connection.routes}
    for stream in connection.streams.values():
        for start, segment in stream.parts:
            parts_by_route[find_route(segment)].append((start, segment))
    late_routes = _advance_comparison(connection, parts_by_route)

    first_sender = next(iter(connection.streams))
    for route, sender in connection.routes.items():
        if sender == first_sender:
            reverse = reverse_route(route)
            parts = {route: parts_by_route[route], reverse: parts_by_route[reverse]}
            yield RoutePair(parts, is_late=route in late_routes or reverse in late_routes)


def _advance_comparison(connection: Connection, parts_by_route: dict[Route, list[Part]]) -> set[Route]:
    """Return the routes with late bytes, and advance ``connection.compared_up_to`` past the buffered segments."""
    late_routes = set()
    for sender, stream in connection.streams.items():
        windows = {}
        for route, route_sender in connection.routes.items():
            if route_sender == sender:
                # Only the first pair of routes can lack an entry, and then all taken bytes came from that pair.
                compared_up_to = connection.compared_up_to.get(route, stream.taken_up_to)
                windows[route] = RouteWindow(parts_by_route[route], compared_up_to)

        for route, window in windows.items():
            if window.is_late(stream.taken_up_to, windows.values()):
                late_routes.add(route)
            ends = [end for _, end in window.spans]
            connection.compared_up_to[route] = max([window.compared_up_to, *ends])
    return late_routes


@dataclass(frozen=True, slots=True)
class _Direction:
    """A direction of a connection. ``sender`` and ``receiver`` are keys of the connection's streams."""

    connection: Connection
    stream: Stream
    sender: Address
    receiver: Address

    def reverse(self) -> _Direction:
        stream = self.connection.streams[self.receiver]
        return _Direction(self.connection, stream, sender=self.receiver, receiver=self.sender)


def _starts_new_connection(earlier: _Direction, syn: Segment) -> bool:
    """Return whether a SYN reuses the addresses of an earlier connection, rather than repeating its handshake."""
    connection = earlier.connection
    begin = earlier.stream.begin
    if not any(stream.is_used for stream in connection.streams.values()):
        # A rejected SYN may be retried with the same number, and the connection that follows is open.
        return connection.is_closed

    has_other_number = begin != syn.sequence + 1
    if not has_other_number and syn.sequence >= MIN_RANDOM_SEQUENCE:
        # A large number is random, so it repeats only in a retransmission, which may arrive after the end.
        return False
    if connection.is_closed:
        return True
    if syn.flags & ACK:
        # The server's first SYN may follow data, with TCP Fast Open.
        return begin is not None and has_other_number

    # Earlier releases of the recording proxy, ``kafkaproto tap``, started every connection at sequence number 0. They
    # could write the end of a connection after the start of the next.
    is_from_earlier_tap = syn.sequence == 0 and not syn.size
    return has_other_number or is_from_earlier_tap


class ConnectionTable:
    """Assigns segments to their connections."""

    def __init__(self) -> None:
        self._by_route: dict[Route, _Direction] = {}
        self._by_sequence = SequenceIndex[_Direction]()

    def add(self, segment: Segment) -> Connection | None:
        """Add a segment, and return its connection if that connection is new."""
        route = (segment.source, segment.target, segment.tunnel)
        flags = segment.flags
        direction = self._by_route.get(route)
        if flags & SYN and direction is not None and _starts_new_connection(direction, segment):
            # The addresses are reused, so the earlier connection is closed as if it had been reset.
            direction.connection.add_ending(route, RST)
            direction = None

        new_connection = None
        if direction is None:
            direction = self._open_connection(route, segment)
            new_connection = direction.connection

        if segment.size:
            # Only the first payload is compared: a SYN has just one random number, which may be equal by chance.
            if not direction.connection.payload_packets:
                direction = self._merge_route(route, direction, segment)
            direction.connection.payload_packets += 1
            self._by_sequence.add(segment, direction)

        connection = direction.connection
        connection.last_packet = segment.packet
        if flags & SYN:
            connection.add_handshake(route, segment)
        elif flags & (FIN | RST):
            connection.add_ending(route, flags)
        direction.stream.add(segment)

        # A new connection that was merged into an existing one is not reported.
        return connection if connection is new_connection else None

    def separate(self, connection: Connection) -> list[Connection]:
        """Move the routes whose bytes differ to new connections, and return those. Call it before taking bytes."""
        has_one_pair = len(connection.routes) <= 2
        if has_one_pair or not any(stream.parts for stream in connection.streams.values()):
            return []
        groups = group_copies(_iter_route_pairs(connection))
        if len(groups) == 1:
            return []

        connection.may_include_others = any(stream.taken_up_to > -math.inf for stream in connection.streams.values())
        # The first pair has the connection's addresses, but cannot continue it if another pair has overtaken it.
        first_pair = groups[0][0]
        kept_routes: list[Route] = []
        if not first_pair.is_late:
            first_group = groups.pop(0)
            for pair in first_group:
                kept_routes += pair.parts.keys()

        new_connections = [self._split_off(connection, group) for group in groups]
        connection.keep_routes(kept_routes)
        return new_connections

    def remove(self, connection: Connection) -> None:
        """Remove a connection, so that later segments on its routes start a new one."""
        for route in connection.routes:
            if self._is_current_connection(route, connection):
                del self._by_route[route]
        connection.routes = {}

    def _open_connection(self, route: Route, segment: Segment) -> _Direction:
        """Create a connection for its first segment, and return the direction of that segment."""
        source, target, _ = route
        connection = Connection(
            {source: Stream(), target: Stream()},
            first_packet=segment.packet,
            time=segment.time,
            last_packet=segment.packet,
        )
        direction = _Direction(connection, connection.streams[source], sender=source, receiver=target)
        self._assign_route(route, direction)
        return direction

    def _split_off(self, old: Connection, pairs: list[RoutePair]) -> Connection:
        """Return a new connection with the segments, handshakes and endings of these routes of the old connection."""
        parts_by_route: dict[Route, list[Part]] = {}
        for pair in pairs:
            parts_by_route.update(pair.parts)

        source, target, _ = next(iter(parts_by_route))
        new = Connection(
            {source: Stream(), target: Stream()},
            first_packet=old.first_packet,
            time=old.time,
            last_packet=old.last_packet,
        )
        new_senders = dict(zip(old.streams, new.streams, strict=True))
        new.routes = {route: new_senders[old.routes[route]] for route in parts_by_route}

        for route, sender in new.routes.items():
            stream = new.streams[sender]
            stream.parts += parts_by_route[route]
            if route in old.handshakes:
                new.add_handshake(route, old.handshakes[route])
                stream.begin = old.handshakes[route].sequence + 1
            if route in old.endings:
                new.add_ending(route, old.endings[route])
            if self._is_current_connection(route, old):
                receiver = new.routes[reverse_route(route)]
                self._by_route[route] = _Direction(new, stream, sender, receiver)

        for stream in new.streams.values():
            stream.restore(sorted(stream.parts, key=_get_packet_number))
            new.payload_packets += sum(1 for _, segment in stream.parts if segment.size)
        old.payload_packets -= new.payload_packets
        return new

    def _is_current_connection(self, route: Route, connection: Connection) -> bool:
        """Return whether the route still belongs to the connection, rather than to a later one that reused it."""
        return route in self._by_route and self._by_route[route].connection is connection

    def _assign_route(self, route: Route, direction: _Direction) -> None:
        """Assign a route to a direction, and the reverse route to the opposite direction."""
        self._by_route[route] = direction
        direction.connection.routes[route] = direction.sender

        reverse = reverse_route(route)
        self._by_route[reverse] = direction.reverse()
        direction.connection.routes[reverse] = direction.receiver

    def _merge_route(self, route: Route, current: _Direction, segment: Segment) -> _Direction:
        """Move a route to the connection that its first payload continues or repeats, if there is one.

        Return the direction that the segment belongs to afterwards.
        """
        original = self._find_original(current, segment)
        if original is None or not _can_merge(route, current, original):
            return current

        stream_pairs = (
            (current.stream, original.stream),
            (current.reverse().stream, original.reverse().stream),
        )
        if any(_have_different_starts(stream, original_stream) for stream, original_stream in stream_pairs):
            return current

        # The handshake may have been captured only on this route.
        for stream, original_stream in stream_pairs:
            if not original_stream.is_used and original_stream.begin is None:
                original_stream.begin = stream.begin

        current.connection.is_closed = True
        self._assign_route(route, original)
        original.connection.handshakes |= current.connection.handshakes
        # No bytes of the added routes have been compared yet.
        original.connection.compared_up_to |= dict.fromkeys(current.connection.routes, -math.inf)
        return original

    def _find_original(self, current: _Direction, segment: Segment) -> _Direction | None:
        """Return the direction of an earlier connection whose sequence numbers match those of the segment."""
        has_handshake = current.stream.begin is not None or bool(segment.flags & SYN)
        match = self._by_sequence.find(segment, has_handshake=has_handshake)
        if match is None:
            return None

        original = match.owner.reverse() if match.is_opposite else match.owner
        has_same_addresses = segment.source == original.sender and segment.target == original.receiver
        if not (match.is_exact or has_same_addresses):
            # Some hosts start every connection at the same number, so one equal number is too little evidence.
            return None
        return original


def _can_merge(route: Route, current: _Direction, original: _Direction) -> bool:
    """Return whether the original connection can take another route."""
    connection = original.connection
    was_removed = not connection.routes
    if was_removed or route in connection.routes or len(connection.routes) >= _MAX_ROUTES:
        return False
    if connection.is_closed:
        # A copy is captured while its connection is open.
        return False
    # The directions of a socket that is connected to itself cannot be matched with those of another.
    return current.sender != current.receiver and original.sender != original.receiver


def _have_different_starts(first: Stream, second: Stream) -> bool:
    return first.begin is not None and second.begin is not None and first.begin != second.begin


def _get_packet_number(part: Part) -> int:
    _, segment = part
    return segment.packet
