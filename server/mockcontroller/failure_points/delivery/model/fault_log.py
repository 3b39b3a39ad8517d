"""What the runner and its faults have done in one run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple


class Intervention(NamedTuple):
    """What the runner has done after that many requests of an attempt. ``text`` follows "the runner"."""

    attempt: int
    request_count: int
    text: str
    is_fault: bool = False
    time: float = 0.0
    """In seconds since 1970, as for a request."""
    is_marked: bool = False
    """Whether a chart shows this step, even if the step is no fault."""


class FaultLog(NamedTuple):
    """What became of the faults of a run."""

    all_matched: bool = True
    """Whether the application has sent the request of each fault."""
    crash_count: int = 0
    """The number of crashes in the case."""
    obstacles: Sequence[str] = ()
    """The reasons why faults had no effect."""
    has_shortened_hold: bool = False
    """Whether a commit has ended the hold before a crash, or a long outage."""
    has_fatal_error: bool = False
    """Whether the application has got an error that clients do not retry."""
    has_clean_restart: bool = False
    """Whether the last process was a restart that no fault has reached."""
    has_failed_call: bool = False
    """Whether a fault has interrupted a call to a dependency."""
    call_failure_time: float | None = None
    """When a call first got an error from a fault, in seconds since 1970."""
    call_hold_time: float | None = None
    """When a fault began to hold a call."""
    may_back_off: bool = False
    """Whether the application had not given up by the end of a long outage, so that its next retry may be far off."""
    has_reached_lines: bool = False
    """Whether the compared lines seemed to depend on that call."""
