"""The calls to a dependency, and which of them are the work on a record.

A *call* is what a connection sends until it gets a response. Nothing is parsed, and the data may be encrypted. So only
its size tells a pool's check or a poll from the work: the application also sends those while it has nothing to do.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.dependencies import Dependency

_BATCH_CALLS = 3
"""A batch usually takes a begin, a write and a commit."""


class Phase(enum.Enum):
    """When a call was made."""

    STARTUP = enum.auto()
    """Before the application has got any input."""
    WORK = enum.auto()
    IDLE = enum.auto()
    """After its last read, write or commit."""


@dataclass(eq=False)
class Call:
    """One call. ``size`` is that of its first data, which is all that is known when a fault must decide."""

    size: int
    time: float
    phase: Phase
    has_response: bool = False


class CallLog(NamedTuple):
    """The calls of one run to one dependency."""

    dependency: Dependency
    calls: Sequence[Call]
    invalid_count: int = 0
    """The requests to ``--output-http`` that were no plain HTTP/1."""


class CallProfile(NamedTuple):
    """What the runs without faults show about the calls to one dependency."""

    routine_sizes: Collection[int] = ()
    """The sizes of the calls that are no work."""
    work_count: int = 0
    later_record: range = range(0)
    """Among the calls that are work, the numbers of those for a record in the middle, or for the last batch."""
    longest_pause_s: float = 0.0
    """A fault lasts this much longer, so that it meets the work even if an unknown check has triggered it."""

    def is_work(self, call: Call) -> bool:
        """Whether a call has a number, by which a fault can select it."""
        return call.phase is Phase.WORK and call.size not in self.routine_sizes


def build_profile(logs: Sequence[CallLog], record_count: int) -> CallProfile:
    """Return the profile of runs that have each processed that many records."""
    profile = CallProfile({size for log in logs for size in _list_routine_sizes(log, record_count)})
    work_count = min(sum(map(profile.is_work, log.calls)) for log in logs)
    return profile._replace(
        work_count=work_count,
        later_record=_locate_later_record(work_count, record_count),
        longest_pause_s=max(_measure_pause(log.calls, profile) for log in logs),
    )


def _list_routine_sizes(log: CallLog, record_count: int) -> set[int]:
    if log.dependency.target is None:
        # Those calls are the output itself.
        return set()
    counts = {phase: Counter(call.size for call in log.calls if call.phase is phase) for phase in Phase}
    # A pool opens further connections at any time. But what the start shares with most records, as a commit, is work.
    startup_sizes = {size for size in counts[Phase.STARTUP] if 2 * counts[Phase.WORK][size] <= record_count}
    responded_sizes = {call.size for call in log.calls if call.has_response}
    closing_sizes = counts[Phase.WORK].keys() - responded_sizes if responded_sizes else set()
    return {*counts[Phase.IDLE], *startup_sizes, *closing_sizes}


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
