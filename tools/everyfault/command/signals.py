"""Lets a signal end the trial of ``every-fault`` and its processes, without discarding its results."""

from __future__ import annotations

import signal
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaproto.common.wording import format_count

if TYPE_CHECKING:
    from everyfault.report.monitor import Monitor
    from everyfault.report.results import Report


class Interruption:
    """Runs a trial until it ends, or until SIGINT, SIGTERM or SIGHUP. Call `run` inside `defer`."""

    def __init__(self) -> None:
        self.signal_number: int | None = None
        """The first signal that has arrived."""
        self._scope = trio.CancelScope()

    async def run(self, run_trial: Callable[[], Awaitable[Report]], monitor: Monitor) -> Report | None:
        """Return the report, or ``None`` after a signal that precedes the first case."""
        start_time = trio.current_time()
        receiver = trio.open_signal_receiver(signal.SIGINT, signal.SIGTERM, *list_hangups())
        with receiver as signals, unwrap_exception_group():
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._cancel_on_signal, signals)
                with self._scope:
                    report = await run_trial()
                nursery.cancel_scope.cancel()
        if self.signal_number is None:
            return report
        if monitor.build_report is None:
            return None
        report = monitor.build_report()
        cases = format_count(len(report.results) + len(report.not_run), "case")
        error = f"interrupted: {len(report.not_run)} of {cases} did not run"
        if not report.not_run:
            error = "interrupted after each case had run at least once"
        return report._replace(error=error, seconds=trio.current_time() - start_time)

    @contextmanager
    def defer(self, *numbers: int) -> Iterator[None]:
        """Outside `run`, record these signals without acting on them, since a user or a terminal may repeat one."""
        with ExitStack() as stack:
            for number in numbers:
                previous_handler = signal.signal(number, self._record)
                stack.callback(signal.signal, number, previous_handler)
            yield

    def _record(self, number: int, _frame: object = None) -> None:
        self.signal_number = self.signal_number or number

    async def _cancel_on_signal(self, signals: AsyncIterator[int]) -> None:
        if self.signal_number is None:
            self._record(await anext(signals))
        self._scope.cancel()


def list_hangups() -> list[int]:
    """Return SIGHUP, unless the system lacks it or nohup ignores it."""
    if sys.platform != "win32" and signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        return [signal.SIGHUP]
    return []
