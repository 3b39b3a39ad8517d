"""Compares the bytes that were captured on two routes, since distinct connections may have equal sequence numbers."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from operator import itemgetter
from typing import NamedTuple

from kafkaproto.captures.packets import Segment
from kafkaproto.protocol.addresses import Address

Route = tuple[Address, Address, str]
"""The source, target and tunnel of packets."""

Part = tuple[int, Segment]
"""A segment with its position in a stream."""


def find_route(segment: Segment) -> Route:
    return segment.source, segment.target, segment.tunnel


def reverse_route(route: Route) -> Route:
    source, target, tunnel = route
    return target, source, tunnel


class RoutePair(NamedTuple):
    """A route and its reverse, each with its segments that were not yet taken."""

    parts: dict[Route, list[Part]]
    is_late: bool
    """Whether it has new bytes for positions that were already taken, and no retransmission to compare them with."""

    def may_be_copy_of(self, other: RoutePair) -> bool:
        differences = map(_have_different_bytes, self.parts.values(), other.parts.values())
        return self.is_late == other.is_late and not any(differences)


class RouteWindow(NamedTuple):
    """The segments of a route that were not yet taken, and the position up to which its bytes were compared before."""

    parts: list[Part]
    reached: float

    @property
    def spans(self) -> list[tuple[int, int]]:
        """The start and end of each segment."""
        return [(start, start + segment.size) for start, segment in self.parts]

    def is_late(self, taken: float, same_direction: Iterable[RouteWindow]) -> bool:
        """Whether it has new bytes before the position ``taken`` that no other route retransmits.

        A packet that was dropped between two capture points is new at the second when it is retransmitted at the first.
        """
        clipped = ((max(start, self.reached), min(end, taken)) for start, end in self.spans)
        overtaken = [(start, end) for start, end in clipped if start < end]
        if not overtaken:
            return False
        first = min(start for start, _ in overtaken)
        last = max(end for _, end in overtaken)
        retransmitting = (other for other in same_direction if other.retransmits(first, last))
        return all(_have_different_bytes(self.parts, other.parts) for other in retransmitting)

    def retransmits(self, first: float, last: float) -> bool:
        """Whether it had already passed the range between these positions, and has all of it again."""
        covered = first
        for start, end in sorted(self.spans):
            if start <= covered:
                covered = max(covered, end)
        return last <= min(covered, self.reached)


def group_copies(pairs: Iterable[RoutePair]) -> list[list[RoutePair]]:
    """The pairs of each distinct connection."""
    groups: list[list[RoutePair]] = []
    for pair in pairs:
        group = next((group for group in groups if all(map(pair.may_be_copy_of, group))), None)
        if group is None:
            groups.append([pair])
        else:
            group.append(pair)
    return groups


def _have_different_bytes(first: Iterable[Part], second: Iterable[Part]) -> bool:
    """Whether two routes of one direction differ at a position that both captured."""
    spans = [(start, side, data) for side, parts in enumerate((first, second)) for start, data in _list_spans(parts)]
    # Spans are visited in order, so only the latest one of the other side can still overlap.
    latest: dict[int, tuple[int, bytes]] = {}
    for start, side, data in sorted(spans, key=itemgetter(0)):
        other_start, other_data = latest.get(1 - side, (start, b""))
        overlap = other_data[start - other_start :]
        if not is_consistent(overlap, data):
            return True
        latest[side] = start, data
    return False


def is_consistent(first: bytes, second: bytes) -> bool:
    """Whether bytes from the same position are equal as far as both go."""
    return first.startswith(second) or second.startswith(first)


def _list_spans(parts: Iterable[Part]) -> Iterator[tuple[int, bytes]]:
    """The positions and bytes of first transmissions. A keep-alive repeats a position with an arbitrary byte."""
    reached = -math.inf
    for start, segment in sorted(parts, key=itemgetter(0)):
        end = start + len(segment.data)
        if end > reached:
            reached = end
            yield start, segment.data
