"""Orders the segments that one side of a TCP connection sent.

Retransmissions count once, and missing segments leave a gap.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import NamedTuple

from kafkaproto.captures.packets import FIN, SYN, Segment
from kafkaproto.captures.pcap_reader import new_tuple
from kafkaproto.captures.route_comparison import (
    Part,
    is_consistent,
)
from kafkaproto.captures.sequence_index import measure_distance

_KEEP_ALIVE_BYTES = 1
"""A keep-alive repeats one position with an arbitrary byte, so it is neither a retransmission nor a conflict."""


class Piece(NamedTuple):
    """Bytes that one side sent, and the number of bytes after them that the capture lacks."""

    packet: int
    time: float
    data: bytes
    missing: int = 0


@dataclass(slots=True)
class Stream:
    """The bytes that one side of a connection sent. Positions are sequence numbers that do not wrap at 4 GiB."""

    parts: list[Part] = field(default_factory=list)
    """The segments not yet taken, with their positions."""
    begin: int | None = None
    """The position of the first byte, if the SYN was captured."""
    repeated: int = 0
    """The number of retransmitted packets."""
    _last: int | None = None
    """The position of the latest segment."""
    is_finished: bool = False
    """Whether the side has sent FIN or RST."""
    _taken: int | None = None
    """The position after the last byte that was taken."""
    _time: float = 0.0
    """The time of the last piece that was taken."""
    conflicting: int = 0
    """The number of retransmitted packets whose bytes differ from the first transmission."""

    @property
    def is_used(self) -> bool:
        """Whether anything followed the handshake."""
        return self._last is not None

    @property
    def taken_up_to(self) -> float:
        """The position up to which the bytes were taken."""
        return -math.inf if self._taken is None else self._taken

    def restore(self, parts: list[Part]) -> None:
        """Continue from segments whose positions another stream has assigned."""
        self.parts = parts
        if not parts:
            return

        first_position, _ = parts[0]
        self._last, _ = parts[-1]
        if self.begin is not None:
            # The other stream's positions may have wrapped around since the handshake.
            self.begin = first_position + measure_distance(first_position, self.begin)

    def add(self, segment: Segment) -> None:
        """Buffer a segment at its position in the stream."""
        sequence = segment.sequence
        flags = segment.flags
        if flags & SYN:
            # The SYN takes one number. With TCP Fast Open, data follows it in the same packet.
            sequence += 1
            self.begin = sequence

        # A FIN is kept because it shows where the last bytes ended.
        if segment.size or flags & FIN:
            reference = self._last or self.begin or sequence
            self._last = reference + measure_distance(reference, sequence)
            self.parts.append((self._last, segment))

    def pieces(self) -> Iterator[Piece]:
        """Yield the remaining bytes in order, without taking them, and set ``repeated`` to their retransmissions."""
        copy = replace(self, repeated=0)
        yield from copy.take()
        self.repeated = copy.repeated

    def take(self, horizon: float = math.inf) -> list[Piece]:
        """Remove and return the bytes of the packets up to number ``horizon``, and all bytes that precede them."""
        pieces: list[Piece] = []
        end = self.begin if self._taken is None else self._taken
        time = self._time
        for start, segment in self._take_parts(horizon):
            data = segment.data
            size = segment.size
            # A negative overlap with the earlier bytes is a gap.
            overlap = 0 if end is None else end - start

            if overlap > 0 and size > _KEEP_ALIVE_BYTES:
                if pieces and _contradicts(pieces[-1], data, overlap):
                    self.conflicting += 1
                if overlap >= size:
                    self.repeated += 1
            if overlap >= size:
                continue

            end = start + size
            if overlap > 0:
                data = data[overlap:]
                size -= overlap
            elif overlap < 0:
                _append_gap(pieces, segment, gap_size=-overlap)

            # The receiver could read these bytes only after the earlier ones had arrived.
            if segment.time > time:
                time = segment.time
            pieces.append(new_tuple(Piece, (segment.packet, time, data, size - len(data))))

        self._taken = end
        self._time = time
        return pieces

    def _take_parts(self, horizon: float) -> list[Part]:
        """Remove and return the parts in stream order, up to the last one whose packet is within ``horizon``."""
        parts = sorted(self.parts, key=itemgetter(0))
        count = len(parts)
        while count:
            _, segment = parts[count - 1]
            if segment.packet <= horizon:
                break
            count -= 1
        self.parts = parts[count:]
        return parts[:count]


def _append_gap(pieces: list[Piece], next_segment: Segment, gap_size: int) -> None:
    """Record missing bytes after the last piece, or in an empty piece if there is none."""
    if not pieces:
        pieces.append(Piece(next_segment.packet, next_segment.time, data=b""))
    last_piece = pieces[-1]
    pieces[-1] = last_piece._replace(missing=last_piece.missing + gap_size)


def _contradicts(piece: Piece, data: bytes, overlap: int) -> bool:
    """Return whether ``data``, which starts ``overlap`` bytes before the end of the piece, differs from the piece."""
    offset = len(piece.data) + piece.missing - overlap
    if offset < 0:
        return not is_consistent(piece.data, data[-offset:])
    return not is_consistent(piece.data[offset:], data)
