"""Orders the segments of TCP connections. Retransmissions count once, and missing segments leave a gap."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import NamedTuple

from kafkaproto.captures.packets import ACK, FIN, RST, SYN, Segment
from kafkaproto.captures.pcap_reader import new_tuple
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

    @property
    def is_used(self) -> bool:
        """Whether anything followed the handshake."""
        return self._last is not None

    def add(self, segment: Segment) -> None:
        if segment.flags & SYN:
            self.begin = segment.sequence + 1
        elif segment.size or segment.flags & FIN:  # a FIN shows where the last bytes ended
            last = self._last or self.begin or segment.sequence
            self._last = last + (segment.sequence - last + 2**31) % 2**32 - 2**31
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
        for start, (packet, sent, _, _, _, _, data, size) in parts[:count]:
            overlap = 0 if end is None else end - start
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


@dataclass(slots=True)
class Connection:
    """A TCP connection, with a stream per sender. ``client`` is ``None`` if the handshake was not captured."""

    streams: dict[Address, Stream]
    client: Address | None = None
    first_packet: int = 0
    time: float = 0.0
    last_packet: int = 0
    is_closed: bool = False


class ConnectionTable:
    """Assigns segments to their connections."""

    def __init__(self) -> None:
        self._by_direction: dict[tuple[Address, Address], tuple[Connection, Stream]] = {}

    def add(self, segment: Segment) -> Connection | None:
        """Add a segment. Returns its connection if that is new."""
        packet, time, source, target, sequence, flags, _, _ = segment
        entry, new = self._by_direction.get((source, target)), None
        if entry is not None and flags & (SYN | ACK) == SYN and entry[1].begin != sequence + 1:
            # The addresses are reused for another connection.
            entry[0].is_closed |= any(stream.is_used for stream in entry[0].streams.values())
            entry = None if entry[0].is_closed else entry
        if entry is None:
            new = Connection({source: Stream(), target: Stream()}, None, packet, time)
            self._by_direction[target, source] = new, new.streams[target]
            entry = self._by_direction[source, target] = new, new.streams[source]
        connection, stream = entry
        connection.last_packet = packet
        if flags & SYN:
            connection.client = target if flags & ACK else source
        elif flags & (FIN | RST):
            stream.is_finished = True
            connection.is_closed |= bool(flags & RST) or connection.streams[target].is_finished
        stream.add(segment)
        return new

    def remove(self, connection: Connection) -> None:
        for direction in zip(connection.streams, reversed(connection.streams), strict=True):
            if direction in self._by_direction and self._by_direction[direction][0] is connection:
                del self._by_direction[direction]


def reassemble(segments: Iterable[Segment]) -> list[Connection]:
    """All connections, in the order of their first packets."""
    return list(filter(None, map(ConnectionTable().add, segments)))
