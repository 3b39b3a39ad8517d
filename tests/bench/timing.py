"""Measures CPU time. Compared calls take turns, so that a change in machine speed affects all of them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from time import process_time

Call = Callable[[], object]

_ROUND_S = 0.004
"""The approximate duration of one round of one call."""
_MIN_CALL_S = 1e-7


def time_calls(calls: Mapping[str, Call], rounds: int) -> dict[str, float]:
    """Return each call's CPU time in µs, from its best round."""
    counts = {name: _calibrate(call) for name, call in calls.items()}
    best = dict.fromkeys(calls, float("inf"))
    for _ in range(rounds):
        for name, call in calls.items():
            best[name] = min(best[name], _time_round(call, counts[name]))
    return best


def _calibrate(call: Call) -> int:
    """Warm a call up, and return how many repetitions fill a round."""
    call()
    call_s = max(_time_round(call, count=3) / 1e6, _MIN_CALL_S)
    return max(1, int(_ROUND_S / call_s))


def _time_round(call: Call, count: int) -> float:
    start = process_time()
    for _ in range(count):
        call()
    return (process_time() - start) / count * 1e6
