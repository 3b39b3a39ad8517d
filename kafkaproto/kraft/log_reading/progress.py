"""Describes the progress of a load."""

from __future__ import annotations

from kafkaproto.kraft.log_reading.replay import Progress

_MIN_FRACTION = 1e-9
"""Prevents a division by zero before anything has been read."""
_MINUTES_FROM_S = 100
"""The duration from which times are shown in minutes."""


def progress_text(what: str, progress: Progress) -> str:
    """Format a progress line, such as ``41%, 1,234,567 records, 110,000 a second, 12 s left: loading DIR``.

    ``what`` comes last, since it may be long and the line may be cut off.
    """
    fraction = min(1.0, progress.bytes / max(progress.total_bytes, 1))
    remaining_s = progress.seconds * (1 - fraction) / max(fraction, _MIN_FRACTION)
    return (
        f"{fraction:.0%}, {progress.records:,} records, {progress.records_per_second:,.0f} a second, "
        f"{time_text(remaining_s)} left: {what}"
    )


def time_text(seconds: float) -> str:
    """Format a duration, such as ``59 s`` or ``3 min``."""
    if seconds < _MINUTES_FROM_S:
        return f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min"
