"""The processes of the application in a run, and how each of them has ended."""

from __future__ import annotations

import enum
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.process.client_result import ClientResult
    from mockcontroller.exchange.received import ReceivedRequest


class StopReason(enum.Enum):
    """Why the runner has stopped a service. Each value completes a sentence in the timeline."""

    COMMITTED = "its offsets leave nothing unread"
    QUIET = "it has fetched all input and is quiet"
    UNCOMMITTED = "it has fetched all input and does not commit the rest"
    STALLED = "it makes no progress"
    DEPLOYMENT = "of the deployment"


class ServiceStop(NamedTuple):
    """How the runner has stopped a service."""

    reason: StopReason
    unfinished: str = ""
    """What a stalled service has not finished, as a clause."""
    remedy: str = ""
    """Advice for the user on what usually helps against this kind of stall."""
    may_go_on: bool = False
    """Whether the service has fetched all input and still polls, so that further input may make it continue."""
    was_killed: bool = False
    """Whether the service did not exit in time after SIGTERM."""
    has_late_descendants: bool = False
    """Whether child processes of the service still ran long after SIGTERM, and so may not have got that signal."""
    busy_request_count: int | None = None
    """The number of the service's requests until its last read, write or commit."""
    quiet_s: float = 0.0
    """How long the service had been idle when the runner stopped it."""
    has_awaited_retry: bool = False
    """Whether the runner has left the idle service running for long enough that a typical retry would have come."""
    startup_s: float = 0.0
    commit_wait_s: float = 0.0
    """How long the service was idle with input that it had fetched and not committed."""
    shutdown_s: float = 0.0


class Attempt(NamedTuple):
    """One process of the application. The process has no exit code if a fault or the timeout has killed it.

    The exit code of a service after SIGTERM means nothing. So the runner replaces that code by 0 if the service was
    done, and by ``None`` otherwise.
    """

    result: ClientResult
    has_crashed: bool
    requests: Sequence[ReceivedRequest]
    stop: ServiceStop | None = None
    start_time: float = 0.0
    """When the process was started, in seconds since 1970."""
    end_time: float = 0.0
    signal_time: float | None = None
    """When the process got SIGTERM, or none if it got no such signal."""


class SecondInstanceLog(NamedTuple):
    """How the second instance of a service, which runs beside the first with ``--instances 2``, has ended."""

    was_killed: bool = False
    """Whether the process did not exit in time after SIGTERM."""
    failure: str | None = None
    """The output of the process, if it has exited by itself."""
