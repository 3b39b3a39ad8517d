"""Measures the peak memory of a call."""

from __future__ import annotations

import gc
import tracemalloc
from collections.abc import Callable


def measure_peak_memory(call: Callable[[], object]) -> int:
    """Return the peak bytes that the call allocates. A warm-up call keeps one-time allocations out of the result."""
    call()
    gc.collect()
    tracemalloc.start()
    try:
        call()
        _, peak = tracemalloc.get_traced_memory()
        return peak
    finally:
        tracemalloc.stop()
