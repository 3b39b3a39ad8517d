"""Shows the progress of a load on a terminal. Nothing is shown for a short load, or without a terminal."""

from __future__ import annotations

import sys
from typing import TextIO

from kafkaproto.kraft.log_reading.replay import Progress

SHOWN_AFTER_S = 1.0
"""How long a load runs before its progress is shown."""
EVERY_S = 0.2
"""The minimum interval between updates of the line."""

_MIN_FRACTION = 1e-9
"""Prevents a division by zero before anything has been read."""
_MINUTES_FROM_S = 100
"""The duration from which times are shown in minutes."""


class ProgressLine:
    """A line on a terminal that is rewritten when it is called with a `Progress`. ``what`` is its label."""

    def __init__(self, what: str, stream: TextIO | None = None) -> None:
        self._label = what
        self._stream = sys.stderr if stream is None else stream
        self._is_terminal = self._stream.isatty()
        self._next_update_s = SHOWN_AFTER_S
        self._width = 0

    def __call__(self, progress: Progress) -> None:
        if not self._is_terminal or progress.seconds < self._next_update_s:
            return
        self._next_update_s = progress.seconds + EVERY_S
        self.show(progress_text(self._label, progress))

    def end(self) -> None:
        """Erase the line, if it was shown."""
        if self._width:
            self.show("")
            self._stream.write("\r")
            self._stream.flush()
            self._width = 0

    def show(self, text: str) -> None:
        """Replace the line by this text."""
        # The padding overwrites the rest of a longer previous line.
        self._stream.write(f"\r{text.ljust(self._width)}")
        self._stream.flush()
        self._width = max(self._width, len(text))


def progress_text(what: str, progress: Progress) -> str:
    """Format a progress line, such as ``loading DIR: 41%, 1,234,567 records, 110,000 a second, 12 s left``."""
    fraction = min(1.0, progress.bytes / max(progress.total_bytes, 1))
    remaining_s = progress.seconds * (1 - fraction) / max(fraction, _MIN_FRACTION)
    return (
        f"{what}: {fraction:.0%}, {progress.records:,} records, {progress.records_per_second:,.0f} a second, "
        f"{time_text(remaining_s)} left"
    )


def time_text(seconds: float) -> str:
    """Format a duration, such as ``59 s`` or ``3 min``."""
    if seconds < _MINUTES_FROM_S:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min"
