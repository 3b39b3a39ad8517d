"""Tests the text that describes the progress of a load."""

from __future__ import annotations

from kafkaproto.kraft.log_reading.progress import progress_text, time_text
from kafkaproto.kraft.log_reading.replay import Progress


def build_progress(seconds: float, percent: int = 40) -> Progress:
    class FrozenProgress(Progress):
        @property
        def seconds(self) -> float:
            return seconds

    return FrozenProgress(total_bytes=100, bytes=percent, records=1_234_567, started=0.0)


def test_line_shows_percentage_rate_and_remaining_time() -> None:
    text = progress_text("loading d", build_progress(seconds=10))
    assert text == "40%, 1,234,567 records, 123,457 a second, 15 s left: loading d"
    # A running node's files may have grown.
    assert progress_text("d", build_progress(seconds=10, percent=200)).startswith("100%, ")


def test_long_times_are_shown_in_minutes() -> None:
    assert time_text(99) == "99 s"
    assert time_text(300) == "5 min"
