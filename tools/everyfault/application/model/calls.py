"""Describes the application's calls to a dependency, and tells which of these calls process a record.

A *dependency call* is one round trip: the data that a connection sends until it gets a response. The runner does not
parse that data, which may be encrypted. So only the size of a call distinguishes the *work* on a record from a
connection pool's health check or a poll. Checks and polls are recognized because the application also sends calls of
their sizes while it has nothing to do.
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
    from everyfault.application.model.dependencies import Dependency

_MAX_UNUSUAL_CALLS = 3
_BATCH_CALLS = 3
"""The number of dependency calls that one batch usually takes: a begin, a write and a commit."""


class Phase(enum.Enum):
    """The stage of the application's life in which a dependency call was made."""

    STARTUP = enum.auto()
    """Before the application has got any input."""
    WORK = enum.auto()
    IDLE = enum.auto()
    """After the application's last read, write or commit."""
    SHUTDOWN = enum.auto()
    """After the runner has stopped an application that had nothing left to flush.

    With TLS, even closing a connection gets a response, and so looks like a call.
    """


@dataclass(eq=False)
class Call:
    """One round trip from the application to a dependency.

    ``size`` counts only the first data that arrives, since nothing more is known when the runner must decide whether to
    inject a fault.
    """

    size: int
    time: float
    phase: Phase
    has_response: bool = False
    previous_size: int | None = None
    """The size of the previous call on the same connection."""
    route: str | None = None
    """For a request to ``--output-http``, the method and the path without ids, as in ``PUT:/orders/*``."""
    peer: str = ""
    """The address of the application's end of the connection, in the same form as for a request to Kafka."""
    wall_time: float = field(default_factory=read_wall_clock)
    """The time of the call in seconds since 1970, as for Kafka requests. ``time`` uses the event loop's clock."""


class CallLog(NamedTuple):
    """The calls of one run to one dependency."""

    dependency: Dependency
    calls: Sequence[Call]
    invalid_count: int = 0
    """The number of requests to ``--output-http`` that were not plain HTTP/1."""
    undecoded_encodings: Sequence[str] = ()
    """The values of ``Content-Encoding`` with which a request to ``--output-http`` could not be decoded."""
    statuses: Mapping[tuple[str, int | None], int] = MappingProxyType({})
    """The number of responses of ``--output-http`` for each route and status.

    The status is ``None`` if the server to which the request was forwarded sent no response.
    """


class CallProfile(NamedTuple):
    """What the runs without faults show about the calls to one dependency."""

    routine_sizes: Collection[int] = ()
    """The sizes of the calls that the application also makes without input."""
    closing_sizes: Collection[int] = ()
    """The sizes of the calls that never get a response, such as the message that closes a connection."""
    work_count: int = 0
    later_record: range = range(0)
    """The numbers of the calls that process one record in the middle of the input.

    If the application makes far fewer calls than it has records, these are the numbers of the calls for the last batch.
    """
    unusual_calls: Sequence[int] = ()
    """The numbers of the calls after ``later_record`` whose sizes differ much from those in ``later_record``.

    An example is the single commit that follows many inserts.
    """
    routes: Sequence[str] = ()
    longest_pause_s: float = 0.0
    """The longest time between two calls that process records, in seconds.

    An outage is extended by this time. So the outage still hits the processing of a record, even if a health check that
    was mistaken for such work has triggered the outage.
    """

    def is_work(self, call: Call) -> bool:
        """Return whether a call processes a record. Only these calls are numbered, so that a fault can select one."""
        if call.phase is not Phase.WORK or call.size in self.closing_sizes:
            return False
        # A database commit looks the same after a health check and after a write, so the previous call counts too.
        return any(size is not None and size not in self.routine_sizes for size in (call.size, call.previous_size))


def build_profile(logs: Sequence[CallLog], record_count: int, *, is_called: bool = False) -> CallProfile:
    """Return the profile of one dependency, from the logs of runs that have each processed ``record_count`` records.

    ``is_called`` means that the service gets its input as incoming calls of ``--input-command``. The runner learns of
    such an input only from the response, so the work on the first input is logged as startup. The sizes of the startup
    calls are then not treated as routine.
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
    """Return the sizes of the startup calls, which count as routine since a pool may open connections at any time.

    A size is left out if it also occurs for most records, because calls of that size process records.
    """
    work_counts = Counter(call.size for call in calls if call.phase is Phase.WORK)
    return {call.size for call in calls if call.phase is Phase.STARTUP and 2 * work_counts[call.size] <= record_count}


def _collect_closing_sizes(calls: Sequence[Call]) -> set[int]:
    responded_sizes = {call.size for call in calls if call.has_response}
    return {call.size for call in calls} - responded_sizes if responded_sizes else set()


def _list_unusual_calls(work: Sequence[Call], later_record: range) -> list[int]:
    first_numbers: dict[object, int] = {}
    for number in range(later_record.start, len(work) + 1):
        call = work[number - 1]
        # A transaction's begin is as small as its commit. The size of the previous call tells them apart, since only
        # the commit follows a write.
        magnitudes = (call.size.bit_length(), (call.previous_size or 0).bit_length())
        first_numbers.setdefault(magnitudes, number)
    return [number for number in first_numbers.values() if number not in later_record][:_MAX_UNUSUAL_CALLS]


def _locate_later_record(work_count: int, record_count: int) -> range:
    """Return the numbers of the calls that process a record in the middle of the input, or else the last batch.

    The position is counted from the end, since the first records take further calls to connect and to prepare
    statements.
    """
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
