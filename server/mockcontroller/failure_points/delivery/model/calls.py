"""The calls to a dependency, and which of them are the work on a record.

A *call* is what a connection sends until it gets a response. Nothing is parsed, and the data may be encrypted. So only
its size tells a pool's check or a poll from the work: the application also sends those while it has nothing to do.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from time import time as read_wall_clock
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.dependencies import Dependency

_MAX_UNUSUAL_CALLS = 3
_BATCH_CALLS = 3
"""A batch usually takes a begin, a write and a commit."""


class Phase(enum.Enum):
    """When a call was made."""

    STARTUP = enum.auto()
    """Before the application has got any input."""
    WORK = enum.auto()
    IDLE = enum.auto()
    """After the application's last read, write or commit."""
    SHUTDOWN = enum.auto()
    """After the stop of an application that had nothing left to flush. With TLS, even a close gets a response."""


@dataclass(eq=False)
class Call:
    """One call. ``size`` is that of its first data, which is all that is known when a fault must decide."""

    size: int
    time: float
    phase: Phase
    has_response: bool = False
    previous_size: int | None = None
    """The size of the previous call on its connection."""
    route: str | None = None
    """The kind of a request to ``--output-http``."""
    peer: str = ""
    """The client's address, as for a request to Kafka."""
    wall_time: float = field(default_factory=read_wall_clock)
    """The time of the call on the clock of the requests to Kafka. ``time`` is on the clock of the event loop."""


class CallLog(NamedTuple):
    """The calls of one run to one dependency."""

    dependency: Dependency
    calls: Sequence[Call]
    invalid_count: int = 0
    """The requests to ``--output-http`` that were not plain HTTP/1."""
    undecoded_encodings: Sequence[str] = ()
    """The values of ``Content-Encoding`` with which a request to ``--output-http`` could not be decoded."""
    statuses: Mapping[tuple[str, int | None], int] = MappingProxyType({})
    """The number of responses of ``--output-http`` for each route and status. A target may also send no response."""


class CallProfile(NamedTuple):
    """What the runs without faults show about the calls to one dependency."""

    routine_sizes: Collection[int] = ()
    """The sizes of the calls that the application also makes without input."""
    closing_sizes: Collection[int] = ()
    """The sizes of the calls that never get a response."""
    work_count: int = 0
    later_record: range = range(0)
    """The numbers of the calls that process a record in the middle of the input, or else the last batch."""
    unusual_calls: Sequence[int] = ()
    """The numbers of later calls whose size differs much from those calls, as with the commit of many inserts."""
    routes: Sequence[str] = ()
    longest_pause_s: float = 0.0
    """A fault lasts this much longer, so that it meets the work even if an unknown check has triggered it."""

    def is_work(self, call: Call) -> bool:
        """Whether a call has a number, by which a fault can select it."""
        if call.phase is not Phase.WORK or call.size in self.closing_sizes:
            return False
        # A commit looks the same after a check and after a write.
        return any(size is not None and size not in self.routine_sizes for size in (call.size, call.previous_size))


def build_profile(logs: Sequence[CallLog], record_count: int, *, is_called: bool = False) -> CallProfile:
    """Return the profile of runs that have each processed that many records.

    If a service ``is_called``, its first record is a part of its start, since only the response shows that input.
    """
    profile = CallProfile()
    # The requests to --output-http are the output itself.
    if not logs[0].dependency.is_http:
        calls = [call for log in logs for call in log.calls]
        startup_sizes = set() if is_called else _collect_startup_sizes(calls, record_count * len(logs))
        idle_sizes = {call.size for call in calls if call.phase is Phase.IDLE}
        profile = CallProfile(startup_sizes | idle_sizes, _collect_closing_sizes(calls))
    work = min((list(filter(profile.is_work, log.calls)) for log in logs), key=len)
    while len(work) > 1 and work[0].has_response and not work[-1].has_response:
        # The last call has only closed a statement or a connection.
        work.pop()
    later_record = _locate_later_record(len(work), record_count)
    return profile._replace(
        work_count=len(work),
        later_record=later_record,
        unusual_calls=_list_unusual_calls(work, later_record),
        routes=sorted({call.route for call in work if call.route is not None}),
        longest_pause_s=max(_measure_pause(log.calls, profile) for log in logs),
    )


def _collect_startup_sizes(calls: Sequence[Call], record_count: int) -> set[int]:
    """A pool opens further connections at any time. But what the start shares with most records is work."""
    work_counts = Counter(call.size for call in calls if call.phase is Phase.WORK)
    return {call.size for call in calls if call.phase is Phase.STARTUP and 2 * work_counts[call.size] <= record_count}


def _collect_closing_sizes(calls: Sequence[Call]) -> set[int]:
    responded_sizes = {call.size for call in calls if call.has_response}
    return {call.size for call in calls} - responded_sizes if responded_sizes else set()


def _list_unusual_calls(work: Sequence[Call], later_record: range) -> list[int]:
    first_numbers: dict[object, int] = {}
    for number in range(later_record.start, len(work) + 1):
        call = work[number - 1]
        # A begin is as small as a commit, but does not follow a write.
        magnitudes = (call.size.bit_length(), (call.previous_size or 0).bit_length())
        first_numbers.setdefault(magnitudes, number)
    return [number for number in first_numbers.values() if number not in later_record][:_MAX_UNUSUAL_CALLS]


def _locate_later_record(work_count: int, record_count: int) -> range:
    """Count from the end, since the first records take further calls to connect and to prepare statements."""
    end = work_count + 1
    calls_per_record = round(work_count / max(record_count, 1))
    if not calls_per_record:
        return range(max(end - _BATCH_CALLS, 1), end)
    start = max(end - calls_per_record * max(record_count // 2, 1), 1)
    return range(start, start + calls_per_record)


def _measure_pause(calls: Sequence[Call], profile: CallProfile) -> float:
    start = [call.time for call in calls if call.phase is Phase.WORK][:1]
    times = [*start, *(call.time for call in calls if profile.is_work(call))]
    return max((later - earlier for earlier, later in pairwise(times)), default=0.0)
