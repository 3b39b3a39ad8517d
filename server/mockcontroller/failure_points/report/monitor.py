"""How the caller of a trial follows it while it runs."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from mockcontroller.failure_points.report.results import Report, Result


class Progress(NamedTuple):
    """The numbers of finished, of all and of failed cases."""

    done: int
    total: int
    wrong: int


class Monitor:
    """Gets the events of one trial, whose results are not yet redacted. This base class shows none of them."""

    def __init__(self, on_progress: Callable[[Progress], None] = lambda _: None) -> None:
        self.on_progress = on_progress
        """Called before the first case, and after each."""
        self.build_report: Callable[[], Report] | None = None
        """Returns the results so far, also after a cancellation. The trial sets it once it has chosen its cases."""

    def show_stage(self, text: str) -> None:
        """Show what precedes the first case."""

    def show_wrong_run(self, result: Result) -> None:
        """Show the first wrong run of a case, before its repetitions."""

    def show_case(self, result: Result, progress: Progress) -> None:
        """Show a case that has finished."""
