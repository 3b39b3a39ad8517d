"""Keeps a wait from being silent: it knows what is awaited, and reports that at intervals."""

from __future__ import annotations

import math
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from typing import NamedTuple

import trio

from kafkaproto.common.event_loops import unwrap_exception_group

REMINDER_S = 20
"""The silence after which a log gets a line. It leaves 10 s for a large plan, which keeps the event loop busy."""
_TICK_S = 1


class WaitStatus(NamedTuple):
    """One moment of a wait."""

    reason: str
    node_id: int | None
    elapsed_s: int
    remaining_s: int | None
    """``None`` if the wait has no limit."""
    progress: str = ""
    """How far the whole work has come, if that is known."""

    def format_times(self) -> str:
        """Return the times, as in ``0:20 elapsed, 9:40 left``."""
        elapsed = f"{_format_duration(self.elapsed_s)} elapsed"
        return elapsed if self.remaining_s is None else f"{elapsed}, {_format_duration(self.remaining_s)} left"

    def describe(self) -> str:
        """Return the reason with the times."""
        return f"{self.reason} ({self.format_times()})"

    def format_line(self) -> str:
        """Return the text of a terminal's status line. The reason comes last, since the line may be cut off."""
        node = "" if self.node_id is None else f"[node {self.node_id}] "
        text = f"({self.format_times()}) {node}{self.reason}"
        return f"{self.progress} | {text}" if self.progress else text


def _format_duration(seconds: int) -> str:
    return f"{seconds // 60}:{seconds % 60:02}"


@dataclass(eq=False)
class Wait:
    """What is awaited. Its owner updates the reason and the deadline."""

    reason: str
    node_id: int | None
    start: float
    deadline: float = math.inf


class WaitClock:
    """Reports the innermost wait: to ``on_tick`` each second, and to ``on_reminder`` after `REMINDER_S` of silence.

    ``reason`` describes the work between the waits.
    """

    def __init__(
        self,
        reason: str,
        on_reminder: Callable[[WaitStatus], object] = lambda _: None,
        on_tick: Callable[[WaitStatus], object] | None = None,
    ) -> None:
        self._waits = [Wait(reason, node_id=None, start=trio.current_time())]
        self._on_reminder = on_reminder
        self._on_tick = on_tick
        self._last_output = trio.current_time()
        self._resumption: trio.Event | None = None

    @property
    def status(self) -> WaitStatus:
        """The present moment of the innermost wait."""
        wait = self._waits[-1]
        now = trio.current_time()
        remaining_s = None if wait.deadline == math.inf else round(max(0, wait.deadline - now))
        return WaitStatus(wait.reason, wait.node_id, round(now - wait.start), remaining_s)

    @contextmanager
    def wait(self, reason: str, node_id: int | None = None, *, limit_s: float = math.inf) -> Iterator[Wait]:
        """Report this wait during the block. The block itself must keep to the limit."""
        now = trio.current_time()
        wait = Wait(reason, node_id, start=now, deadline=now + limit_s)
        self._waits.append(wait)
        try:
            yield wait
        finally:
            # The waits of a batch's nodes end in any order.
            self._waits.remove(wait)
            self._waits[0].start = trio.current_time()

    def note_output(self) -> None:
        """Postpone the next reminder, since the log has just got a line."""
        self._last_output = trio.current_time()

    @contextmanager
    def pause(self) -> Iterator[None]:
        """Report nothing during the block, in which the operator is asked a question."""
        self._resumption = resumption = trio.Event()
        try:
            yield
        finally:
            self._resumption = None
            self._waits[0].start = trio.current_time()
            self.note_output()
            resumption.set()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Report in the background during the block."""
        with unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._report_forever)
                yield
                nursery.cancel_scope.cancel()

    async def _report_forever(self) -> None:
        while True:
            next_tick = math.inf if self._on_tick is None else trio.current_time() + _TICK_S
            await trio.sleep_until(min(next_tick, self._last_output + REMINDER_S))
            if self._resumption is not None:
                await self._resumption.wait()
            elif trio.current_time() >= self._last_output + REMINDER_S:
                self.note_output()
                self._on_reminder(self.status)
            elif self._on_tick is not None:
                self._on_tick(self.status)
