"""Records when the counters of a running service change, to tell how long the service has been idle."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from itertools import pairwise


class ActivityClock:
    """The times at which the counters of one process have changed. A *source* is the key of a counter."""

    def __init__(self, start_time: float) -> None:
        self.start_time = start_time
        self._values: dict[str, object] = {}
        self._change_times: dict[str, list[float]] = {}

    def update(self, values: Mapping[str, object], now: float) -> None:
        """Record the current value of each source, and the time ``now`` for each source whose value has changed.

        A first value that is zero, False or empty does not count as a change.
        """
        changed = [source for source, value in values.items() if (value or None) != self._values.get(source)]
        for source in changed:
            self._values[source] = values[source] or None
            self._change_times.setdefault(source, []).append(now)

    def get_last_change(self, sources: Collection[str]) -> float:
        """Return the latest time at which any of these sources changed, or the start time if none has changed."""
        times = (self._change_times[source][-1] for source in sources if source in self._change_times)
        return max(times, default=self.start_time)

    def count_busy_seconds(self, source: str) -> int:
        """Return in how many different seconds a source has changed."""
        return len(set(map(int, self._change_times.get(source, ()))))

    def list_gaps(self, sources: Collection[str]) -> list[tuple[float, float]]:
        """Return the periods between the changes of these sources. The first begins at the start."""
        times = [time for source in sources for time in self._change_times.get(source, ())]
        return list(pairwise([self.start_time, *sorted(times)]))
