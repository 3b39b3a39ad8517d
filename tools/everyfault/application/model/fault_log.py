"""What the runner and its faults have done in one run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple


class Intervention(NamedTuple):
    """An action of the runner, as a line for the timeline of a run.

    The action took place after ``request_count`` requests of the attempt with the index ``attempt``. ``text`` completes
    a sentence that begins with "every-fault".
    """

    attempt: int
    request_count: int
    text: str
    is_fault: bool = False
    time: float = 0.0
    """The time of the action, in seconds since 1970."""
    is_marked: bool = False
    """Whether a chart shows this step, even if the step is no fault."""


class FaultLog(NamedTuple):
    """What became of the faults of a run."""

    all_matched: bool = True
    """Whether the application has sent each request at which the case injects a fault."""
    crash_count: int = 0
    """The number of crashes in the case."""
    obstacles: Sequence[str] = ()
    """The reasons why faults had no effect."""
    has_shortened_hold: bool = False
    """Whether a commit of the application has cut short a long outage, or the hold of a request before a crash."""
    has_fatal_error: bool = False
    """Whether the application has got an error that clients do not retry."""
    has_clean_restart: bool = False
    """Whether the application's last process was started as a restart, and no fault has affected that process."""
    has_failed_call: bool = False
    """Whether a fault has interrupted a call to a dependency."""
    call_failure_time: float | None = None
    """When a fault first made a dependency call fail, in seconds since 1970."""
    call_hold_time: float | None = None
    """When a fault began to hold back a dependency call, in seconds since 1970."""
    may_back_off: bool = False
    """Whether the application was still retrying at the end of a long outage, so that its next retry may be far off."""
    has_reached_lines: bool = False
    """Whether the compared lines, such as those of ``--output-command``, seemed to depend on the failed call.

    If they do, the application probably stores those lines through the dependency that got the fault.
    """
