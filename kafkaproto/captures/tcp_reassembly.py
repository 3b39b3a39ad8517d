"""Puts the segments of TCP connections into their order, whatever order they were captured in.

What was sent twice counts once. What is missing leaves a hole, whose size the sequence numbers tell.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from operator import attrgetter
from typing import NamedTuple

from kafkaproto.captures.packets import ACK, FIN, SYN, Segment
from kafkaproto.protocol.addresses import Address

_SEQUENCES = 2**32


class Piece(NamedTuple):
    """Bytes that one side sent, and how many behind them are missing in the capture."""

    packet: int
    time: float
    data: bytes
    missing: int = 0


class _Part(NamedTuple):
    """A segment with its place in the stream, which doesn't begin again at 0 after 4 GiB."""

    start: int
    segment: Segment


@dataclass(slots=True)
class Stream:
    """What one side of a connection sent. ``begin`` is the place of its first byte, if that was captured."""

    parts: list[_Part] = field(default_factory=list)
    begin: int | None = None
    repeated: int = 0
    """How many packets had only bytes that had been sent before."""
    _last: int = 0

    def add(self, segment: Segment) -> None:
        if segment.flags & SYN:
            # A SYN takes one number itself.
            self._last = self.begin = segment.sequence + 1
        elif segment.size or segment.flags & FIN:
            # A FIN has no bytes, but tells where the last ones ended.
            if self.begin is None and not self.parts:
                self._last = segment.sequence
            ahead = (segment.sequence - self._last + _SEQUENCES // 2) % _SEQUENCES - _SEQUENCES // 2
            self._last += ahead
            self.parts.append(_Part(self._last, segment))

    def pieces(self) -> Iterator[Piece]:
        """The bytes in their order, each once."""
        self.repeated = 0
        end, time = self.begin, 0.0
        held: Piece | None = None
        for start, segment in sorted(self.parts, key=attrgetter("start")):
            end = start if end is None else end
            again = end - start
            if again >= segment.size:
                # A single byte that was sent before only asks whether the other side is still there.
                self.repeated += segment.size > 1
                continue
            if held is not None:
                yield held._replace(missing=held.missing + max(0, -again))
            elif again < 0:
                yield Piece(segment.packet, segment.time, b"", -again)
            # The other side could read these bytes only when those before them had come.
            time = max(time, segment.time)
            data = segment.data[max(0, again) :]
            end = start + segment.size
            held = Piece(segment.packet, time, data, segment.size - max(0, again) - len(data))
        if held is not None:
            yield held


@dataclass(slots=True)
class Connection:
    """A TCP connection. ``streams`` has what was sent from each of its addresses.

    ``client`` is ``None`` if the capture doesn't have the connection's begin, which tells who made it.
    """

    streams: dict[Address, Stream]
    client: Address | None = None
    first_packet: int = 0
    time: float = 0.0


def reassemble(segments: Iterable[Segment]) -> list[Connection]:
    """All connections, in the order of their first packets."""
    found: list[Connection] = []
    by_addresses: dict[frozenset[Address], Connection] = {}
    for segment in segments:
        addresses = frozenset((segment.source, segment.target))
        connection = by_addresses.get(addresses)
        if connection is None or _begins_anew(connection, segment):
            streams = {segment.source: Stream(), segment.target: Stream()}
            connection = by_addresses[addresses] = Connection(streams, None, segment.packet, segment.time)
            found.append(connection)
        if segment.flags & SYN:
            connection.client = segment.target if segment.flags & ACK else segment.source
        connection.streams[segment.source].add(segment)
    return found


def _begins_anew(connection: Connection, segment: Segment) -> bool:
    """Whether the same addresses are used for another connection from here on."""
    if not segment.flags & SYN or segment.flags & ACK:
        return False
    begin = connection.streams[segment.source].begin
    return begin != segment.sequence + 1 and any(stream.parts for stream in connection.streams.values())
