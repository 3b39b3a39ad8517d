"""The callbacks through which the code that starts a trial follows its progress."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.report.results import Report, Result


class Progress(NamedTuple):
    """The progress of a trial: how many cases are ``done``, their ``total`` number, and how many were ``wrong``."""

    done: int
    total: int
    wrong: int


class Monitor:
    """Receives notifications while a trial runs. This base class shows nothing, and a subclass may display them.

    The results that a monitor receives have not passed `Redactor.report`, so their findings may contain secrets.
    """

    def __init__(self) -> None:
        self.build_report: Callable[[], Report] | None = None
        """A function that builds a report of the results so far, and that also works after the trial was cancelled.

        The attribute is ``None`` until the trial has chosen its cases.
        """

    def show_stage(self, text: str) -> None:
        """Show a stage of the trial that comes before the first case, such as "starting Kafka"."""

    def show_progress(self, progress: Progress) -> None:
        """Show the progress before the first case, and after each."""

    def show_wrong_run(self, result: Result) -> None:
        """Show the first wrong run of a case, before its repetitions."""

    def show_case(self, result: Result, progress: Progress) -> None:
        """Show a case that has finished."""
