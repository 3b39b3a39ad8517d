"""Checks that work grows linearly, by comparing the CPU times for two input sizes (K5 in docs/dev/requirements.md).

Only the ratio counts, so the result depends on neither the machine nor its load.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

SIZE_FACTOR = 8
MAX_TIME_FACTOR = 3 * SIZE_FACTOR
"""Linear growth gives 8, and quadratic growth 64."""


def grows_in_proportion(make: Callable[[int], T], work: Callable[[T], object], size: int) -> bool:
    """Return whether ``work`` is linear in the size of the input that ``make`` builds.

    Choose ``size`` so that ``work`` takes about a millisecond.
    """
    small = _measure_cpu_time(make(size), work)
    large = _measure_cpu_time(make(SIZE_FACTOR * size), work)
    print(f"{1000 * small:.1f} ms for {size}, {1000 * large:.1f} ms for {SIZE_FACTOR * size}")
    return large < MAX_TIME_FACTOR * small


def _measure_cpu_time(data: T, work: Callable[[T], object]) -> float:
    """Return the shortest of three runs, which is the least disturbed."""
    durations = []
    gc.collect()
    gc.disable()
    try:
        for _ in range(3):
            start = time.process_time()
            work(data)
            durations.append(time.process_time() - start)
    finally:
        gc.enable()
    return min(durations)
