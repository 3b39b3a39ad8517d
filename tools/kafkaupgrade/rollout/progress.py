"""What one run has restarted so far, and how long that took. No later run needs it, so it is not stored."""

from __future__ import annotations

import math
from collections.abc import Sequence
from statistics import mean
from typing import NamedTuple

import trio


class Round(NamedTuple):
    """The restart of one node, or of the nodes that restart together."""

    node_count: int
    has_broker: bool


class RunProgress:
    """The counts and times of one run."""

    def __init__(self) -> None:
        self.verified_count = 0
        """How many restarts this run has verified."""
        self._start = trio.current_time()
        self._done_count = 0
        self._remaining: Sequence[Round] = ()
        self._round_start = self._start
        self._is_in_round = False
        self._durations: dict[bool, list[float]] = {True: [], False: []}
        """The seconds of each round, by whether it had a broker. Those take longer, since replicas must catch up."""

    @property
    def elapsed_s(self) -> float:
        """The time since the run began."""
        return trio.current_time() - self._start

    def begin_round(self, done_count: int, remaining: Sequence[Round]) -> None:
        """Note that the first of the remaining rounds begins, after this many nodes of the rollout."""
        now = trio.current_time()
        if self._is_in_round:
            # A round lasts until the next, and so includes the plan between them.
            self._durations[self._remaining[0].has_broker].append(now - self._round_start)
        self._done_count = done_count
        self._remaining = remaining
        self._round_start = now
        self._is_in_round = True

    def end_rounds(self) -> None:
        """Note that something other than a restart follows."""
        self._is_in_round = False

    def describe(self) -> str:
        """Return the nodes done and the time that the others will take, or nothing outside the restarts.

        It is terse, since it shares one line of the terminal with the present wait.
        """
        if not self._is_in_round:
            return ""
        total_count = self._done_count + sum(remaining.node_count for remaining in self._remaining)
        done = f"{self._done_count}/{total_count} done"
        all_durations = [*self._durations[True], *self._durations[False]]
        if not all_durations:
            return done
        present_s, *later_s = (mean(self._durations[part.has_broker] or all_durations) for part in self._remaining)
        present_left_s = max(0, present_s - (trio.current_time() - self._round_start))
        return f"{done}, ~{_format_estimate(present_left_s + sum(later_s))} to go"


def _format_estimate(seconds: float) -> str:
    hours, minutes = divmod(max(1, math.ceil(seconds / 60)), 60)
    return f"{hours}h{minutes:02}m" if hours else f"{minutes}m"
