"""What ``every-fault`` shows on stderr while it runs."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, TextColumn, TimeRemainingColumn
from rich.progress import Progress as Bar
from rich.text import Text

from everyfault.application.model.settings import DeliverySettings
from everyfault.cases.outcomes import Outcome
from everyfault.report.monitor import Monitor, Progress
from everyfault.report.results import Result
from everyfault.report.sentences import describe_outcome
from kafkaproto.common.wording import format_count
from kafkaproto.tools.runner import visible

if TYPE_CHECKING:
    from everyfault.modes import AnySettings
    from everyfault.report.redaction import Redactor

_MAX_SILENCE_S = 30.0


@contextmanager
def show_progress(settings: AnySettings, redactor: Redactor) -> Iterator[Monitor]:
    """Yield the monitor of a trial. A terminal gets a progress bar, and a log gets a line after each long silence."""
    columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    bar = Bar(*columns, console=Console(stderr=True), transient=True)
    display = _Display(bar, settings, redactor)
    with bar if sys.stderr.isatty() else display.break_silences():
        yield display


class _Display(Monitor):
    """Prints a line for each case of an application, since each takes seconds.

    A log names a stage only if that takes long, so that the cause of a failed start is usually its first line.
    """

    def __init__(self, bar: Bar, settings: AnySettings, redactor: Redactor) -> None:
        super().__init__()
        self._bar = bar
        self._task = bar.add_task("starting", total=None)
        self._redactor = redactor
        self._repeat = settings.repeat
        self._is_application = isinstance(settings, DeliverySettings)
        self._is_long = self._is_application or settings.repeat > 1 or settings.pairs > 0
        self._start_time = self._line_time = time.monotonic()
        self._stage = "starting"

    @contextmanager
    def break_silences(self) -> Iterator[None]:
        """Within the block, print the current stage whenever no line has been printed for a long time."""
        has_ended = threading.Event()

        def watch() -> None:
            while not has_ended.wait(self._line_time + _MAX_SILENCE_S - time.monotonic()):
                if time.monotonic() - self._line_time >= _MAX_SILENCE_S:
                    self._print(f"still running after {time.monotonic() - self._start_time:.0f} s: {self._stage}")

        thread = threading.Thread(target=watch, daemon=True)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()

    def show_stage(self, text: str) -> None:
        self._stage = text
        self._bar.update(self._task, description=text)

    def show_wrong_run(self, result: Result) -> None:
        if self._is_application:
            findings = [describe_outcome(result), *result.difference[:1]]
            self._print(f"wrong run of {result.name}: {self._redactor.text('; '.join(findings))}", "red")

    def show_case(self, result: Result, progress: Progress) -> None:
        if self._is_application:
            # Any other difference is usually a risk, which only the report can tell.
            tolerated = f"{result.shown} (allowed)" if result.outcome is Outcome.DUPLICATED else "see the report"
            verdict = tolerated if result.is_tolerated else result.shown
            if result.right and result.delivery is not None and result.delivery.diverted:
                verdict = f"{result.shown} (dead letters)"
            self._print(f"[{progress.done}/{progress.total}] {result.name}: {verdict}", "" if result.right else "red")

    def show_progress(self, progress: Progress) -> None:
        if not progress.done and self._is_long and progress.total * self._repeat > 1:
            repetitions = f", each at least {self._repeat:,} times" if self._repeat > 1 else ""
            self._print(f"running {format_count(progress.total, 'case')}{repetitions}")
        self._stage = f"{progress.done} of {format_count(progress.total, 'case')} done"
        text = f"{progress.wrong} wrong" if progress.wrong else "trying"
        self._bar.update(self._task, completed=progress.done, total=progress.total, description=text)

    def _print(self, line: str, style: str = "") -> None:
        self._line_time = time.monotonic()
        self._bar.console.print(Text(visible(line), style), soft_wrap=True)
