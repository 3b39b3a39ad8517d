"""Decides whether two routes carry copies of one TCP connection, by comparing their captured bytes.

Equal sequence numbers are not proof, since distinct connections may have them too. The comparison covers the segments
that are still buffered, which are those that `tcp_stream.Stream.take` has not yet taken.
"""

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
    """Return the route on which the segment was captured."""
    return segment.source, segment.target, segment.tunnel


def reverse_route(route: Route) -> Route:
    """Return the route of the opposite direction."""
    source, target, tunnel = route
    return target, source, tunnel


class RoutePair(NamedTuple):
    """A route and its reverse, each with its buffered segments."""

    parts: dict[Route, list[Part]]
    is_late: bool
    """Whether either route has late bytes, as defined by `RouteWindow.is_late`."""

    def may_be_copy_of(self, other: RoutePair) -> bool:
        """Return whether both pairs may belong to the same connection. They must start with the same direction."""
        if self.is_late != other.is_late:
            return False
        for own_parts, other_parts in zip(self.parts.values(), other.parts.values(), strict=False):
            if _have_different_bytes(own_parts, other_parts):
                return False
        return True


class RouteWindow(NamedTuple):
    """The buffered segments of one route."""

    parts: list[Part]
    compared_up_to: float
    """The position up to which earlier windows have compared the route's bytes."""

    @property
    def spans(self) -> list[tuple[int, int]]:
        """The start and end position of each segment."""
        return [(start, start + segment.size) for start, segment in self.parts]

    def is_late(self, taken_up_to: float, same_direction: Iterable[RouteWindow]) -> bool:
        """Return whether the route has new bytes for positions that were already taken from another route.

        Bytes that one of the routes in ``same_direction`` retransmits do not count: a packet that was dropped between
        two capture points is new at the second point when it is retransmitted at the first.
        """
        late_spans = []
        for start, end in self.spans:
            late_start = max(start, self.compared_up_to)
            late_end = min(end, taken_up_to)
            if late_start < late_end:
                late_spans.append((late_start, late_end))
        if not late_spans:
            return False

        range_start = min(start for start, _ in late_spans)
        range_end = max(end for _, end in late_spans)
        for window in same_direction:
            if window.retransmits(range_start, range_end) and not _have_different_bytes(self.parts, window.parts):
                return False
        return True

    def retransmits(self, range_start: float, range_end: float) -> bool:
        """Return whether the route had already passed this range of positions, and has all of its bytes again."""
        covered_up_to = range_start
        for start, end in sorted(self.spans):
            if start <= covered_up_to:
                covered_up_to = max(covered_up_to, end)
        return range_end <= min(covered_up_to, self.compared_up_to)


def group_copies(pairs: Iterable[RoutePair]) -> list[list[RoutePair]]:
    """Group the route pairs, so that each group holds the copies of one distinct connection."""
    groups: list[list[RoutePair]] = []
    for pair in pairs:
        for group in groups:
            if all(pair.may_be_copy_of(member) for member in group):
                group.append(pair)
                break
        else:
            groups.append([pair])
    return groups


def _have_different_bytes(first: Iterable[Part], second: Iterable[Part]) -> bool:
    """Return whether two routes of one direction differ at a position that both captured."""
    transmissions = [(start, True, data) for start, data in _iter_first_transmissions(first)]
    transmissions += [(start, False, data) for start, data in _iter_first_transmissions(second)]
    transmissions.sort(key=itemgetter(0))

    # Transmissions are visited in order, so only the latest one of the other route can still overlap.
    latest_by_route: dict[bool, tuple[int, bytes]] = {}
    for start, is_first_route, data in transmissions:
        other_start, other_data = latest_by_route.get(not is_first_route, (start, b""))
        overlap = other_data[start - other_start :]
        if not is_consistent(overlap, data):
            return True
        latest_by_route[is_first_route] = (start, data)
    return False


def is_consistent(first: bytes, second: bytes) -> bool:
    """Return whether two byte strings from the same position are equal up to the end of the shorter one."""
    return first.startswith(second) or second.startswith(first)


def _iter_first_transmissions(parts: Iterable[Part]) -> Iterator[tuple[int, bytes]]:
    """Yield the position and bytes of each segment that extends the stream.

    Repetitions are omitted, because a keep-alive repeats a position with an arbitrary byte.
    """
    stream_end = -math.inf
    for start, segment in sorted(parts, key=itemgetter(0)):
        end = start + len(segment.data)
        if end > stream_end:
            stream_end = end
            yield start, segment.data
