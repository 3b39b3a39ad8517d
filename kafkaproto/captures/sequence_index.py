"""Recognizes a TCP connection by its sequence numbers, which NAT and tunnels leave unchanged.

Each side starts at a random 32-bit number. A segment matches a known connection if one of its two numbers is exactly
a recent position of that connection, and the other is close to the position of the opposite direction.
"""

from __future__ import annotations

from typing import Generic, NamedTuple, TypeVar

from kafkaproto.captures.packets import Segment

_IN_FLIGHT_BYTES = 2**20
"""How far apart two numbers may be to count as close."""

COUNTED_BELOW = 2**24
"""Programs that write captures, such as ``tap``, start all connections at small numbers."""

_GENERATION_SIZE = 2**15
"""At least this many positions are remembered, and at most twice as many."""

T = TypeVar("T")


class Match(NamedTuple, Generic[T]):
    """The owner of an earlier segment of the same connection, and whether that went in the opposite direction."""

    owner: T
    is_opposite: bool
    is_exact: bool
    """Whether both numbers are positions of that segment."""


def measure_distance(start: int, end: int) -> int:
    """The signed distance between two sequence numbers, which wrap around."""
    return (end - start + 2**31) % 2**32 - 2**31


class SequenceIndex(Generic[T]):
    """The positions of recent segments, each with an owner."""

    def __init__(self) -> None:
        self._recent: dict[int, tuple[T, int, int, int]] = {}
        self._older: dict[int, tuple[T, int, int, int]] = {}

    def add(self, segment: Segment, owner: T) -> None:
        start, acknowledgement = segment.sequence, segment.acknowledgement
        if start < COUNTED_BELOW and acknowledgement < COUNTED_BELOW:
            return
        end = (start + segment.size) % 2**32
        recent = self._recent
        recent[start] = recent[end] = recent[acknowledgement] = owner, start, end, acknowledgement
        if len(recent) >= _GENERATION_SIZE:
            self._older, self._recent = recent, {}

    def find(self, segment: Segment, *, has_handshake: bool) -> Match[T] | None:
        start, acknowledgement = segment.sequence, segment.acknowledgement
        if min(start, acknowledgement) < COUNTED_BELOW and not has_handshake:
            # The larger number may have started small too, and grown with the traffic.
            return None
        if max(start, acknowledgement) < COUNTED_BELOW or _is_close(start, acknowledgement):
            # Such numbers are not random, or do not show the direction.
            return None
        matches = (self._match(position, start, acknowledgement) for position in (start, acknowledgement))
        return max(filter(None, matches), key=lambda match: match.is_exact, default=None)

    def _match(self, position: int, start: int, acknowledgement: int) -> Match[T] | None:
        """The segment at a position, if its numbers are close to these."""
        entry = self._recent.get(position) or self._older.get(position)
        if entry is None:
            return None
        owner, known_start, known_end, known_acknowledgement = entry
        is_exact = {start, acknowledgement} <= {known_start, known_end, known_acknowledgement}
        if _is_close(start, known_start) and _is_close(acknowledgement, known_acknowledgement):
            return Match(owner, is_opposite=False, is_exact=is_exact)
        if _is_close(start, known_acknowledgement) and _is_close(acknowledgement, known_start):
            return Match(owner, is_opposite=True, is_exact=is_exact)
        return None


def _is_close(first: int, second: int) -> bool:
    return abs(measure_distance(first, second)) <= _IN_FLIGHT_BYTES
