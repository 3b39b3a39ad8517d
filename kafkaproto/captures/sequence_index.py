"""Recognizes a TCP connection by its sequence numbers, which NAT and tunnels leave unchanged.

Each side starts at a random 32-bit number. A segment matches a known connection if its sequence or acknowledgement
number is exactly a recent position of that connection, and the other number is close to the position of the opposite
direction.

Numbers below 2**24 may be generated rather than random. A segment therefore matches nothing if both of its numbers are
that small, or if one is and the handshake was not captured.
"""

from __future__ import annotations

from typing import Generic, NamedTuple, TypeVar

from kafkaproto.captures.packets import Segment

_SEQUENCE_MODULUS = 2**32
_HALF_MODULUS = _SEQUENCE_MODULUS // 2

_IN_FLIGHT_BYTES = 2**20
"""How far apart two sequence numbers may be to count as close."""

MIN_RANDOM_SEQUENCE = 2**24
"""Smaller numbers are not treated as random: programs that write captures, such as ``tap``, start at small numbers."""

_GENERATION_SIZE = 2**15
"""At least this many positions are remembered, and at most twice as many."""

T = TypeVar("T")

_Entry = tuple[T, int, int, int]
"""A segment's owner, its start and end positions, and its acknowledgement number.

It is a plain tuple, because one is built for every packet.
"""


class Match(NamedTuple, Generic[T]):
    """An earlier segment of the same connection."""

    owner: T
    is_opposite: bool
    """Whether the earlier segment was sent in the opposite direction."""
    is_exact: bool
    """Whether both the sequence and the acknowledgement number are positions of the earlier segment."""


def measure_distance(start: int, end: int) -> int:
    """Return the signed distance between two sequence numbers, which wrap around."""
    return (end - start + _HALF_MODULUS) % _SEQUENCE_MODULUS - _HALF_MODULUS


class SequenceIndex(Generic[T]):
    """Maps the positions of recent segments to their owners.

    To bound the memory, the index keeps two generations, and drops the older one when the recent one is full.
    """

    def __init__(self) -> None:
        self._recent: dict[int, _Entry[T]] = {}
        self._older: dict[int, _Entry[T]] = {}

    def add(self, segment: Segment, owner: T) -> None:
        """Remember the positions of a segment, unless both of its numbers are too small to be random."""
        start = segment.sequence
        acknowledgement = segment.acknowledgement
        if start < MIN_RANDOM_SEQUENCE and acknowledgement < MIN_RANDOM_SEQUENCE:
            return

        end = (start + segment.size) % _SEQUENCE_MODULUS
        entry = (owner, start, end, acknowledgement)
        self._recent[start] = entry
        self._recent[end] = entry
        self._recent[acknowledgement] = entry

        if len(self._recent) >= _GENERATION_SIZE:
            self._older = self._recent
            self._recent = {}

    def find(self, segment: Segment, *, has_handshake: bool) -> Match[T] | None:
        """Return an earlier segment of the same connection, preferably an exact match, or ``None``.

        ``has_handshake`` is true if the SYN of the segment's sender was captured.
        """
        start = segment.sequence
        acknowledgement = segment.acknowledgement
        if min(start, acknowledgement) < MIN_RANDOM_SEQUENCE and not has_handshake:
            # The larger number may have started small too, and grown with the traffic.
            return None
        if max(start, acknowledgement) < MIN_RANDOM_SEQUENCE or _is_close(start, acknowledgement):
            # Such numbers are not random, or do not show the direction.
            return None

        matches = []
        for position in (start, acknowledgement):
            match = self._match_position(position, start, acknowledgement)
            if match is not None:
                matches.append(match)
        return max(matches, key=lambda match: match.is_exact, default=None)

    def _match_position(self, position: int, start: int, acknowledgement: int) -> Match[T] | None:
        """Return the segment at ``position``, if its numbers are close to ``start`` and ``acknowledgement``."""
        entry = self._recent.get(position) or self._older.get(position)
        if entry is None:
            return None

        owner, earlier_start, earlier_end, earlier_acknowledgement = entry
        is_exact = {start, acknowledgement} <= {earlier_start, earlier_end, earlier_acknowledgement}
        if _is_close(start, earlier_start) and _is_close(acknowledgement, earlier_acknowledgement):
            return Match(owner, is_opposite=False, is_exact=is_exact)
        if _is_close(start, earlier_acknowledgement) and _is_close(acknowledgement, earlier_start):
            return Match(owner, is_opposite=True, is_exact=is_exact)
        return None


def _is_close(first: int, second: int) -> bool:
    return abs(measure_distance(first, second)) <= _IN_FLIGHT_BYTES
