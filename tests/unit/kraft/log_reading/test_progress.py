"""Tests the progress line that a long load shows on a terminal."""

from __future__ import annotations

import io

from kafkaproto.kraft.log_reading.progress import ProgressLine, progress_text, time_text
from kafkaproto.kraft.log_reading.replay import Progress


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def build_progress(seconds: float, percent: int = 40) -> Progress:
    class FrozenProgress(Progress):
        @property
        def seconds(self) -> float:
            return seconds

    return FrozenProgress(total_bytes=100, bytes=percent, records=1_234_567, started=0.0)


def test_line_shows_percentage_rate_and_remaining_time() -> None:
    text = progress_text("loading d", build_progress(seconds=10))
    assert text == "loading d: 40%, 1,234,567 records, 123,457 a second, 15 s left"
    # A running node's files may have grown.
    assert progress_text("d", build_progress(seconds=10, percent=200)).startswith("d: 100%, ")


def test_long_times_are_shown_in_minutes() -> None:
    assert time_text(99) == "99 s"
    assert time_text(300) == "5 min"


def test_short_load_shows_nothing() -> None:
    """The line appears after one second."""
    terminal = Terminal()
    line = ProgressLine("d", terminal)
    line(build_progress(seconds=0.9))
    line.end()
    assert terminal.getvalue() == ""


def test_long_load_updates_the_line_periodically_and_erases_it() -> None:
    terminal = Terminal()
    line = ProgressLine("d", terminal)
    for seconds in (1.0, 1.1, 1.2, 1.3):
        line(build_progress(seconds))
    # Updates are rate-limited, so only two of the four reports are drawn.
    assert terminal.getvalue().count("\r") == 2
    line.end()
    *_, blank, last = terminal.getvalue().split("\r")
    assert blank.strip() == ""
    assert last == ""


def test_without_a_terminal_nothing_is_shown() -> None:
    stream = io.StringIO()
    line = ProgressLine("d", stream)
    line(build_progress(seconds=5))
    line.end()
    assert stream.getvalue() == ""
