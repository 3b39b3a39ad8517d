"""Polls for conditions on real nodes."""

from __future__ import annotations

import time

TIMEOUT_S = 120


def poll(condition, timeout_s):
    """Return the first true result, or the last one. Polls slowly, since the nodes need the CPU."""
    deadline = time.monotonic() + timeout_s
    while not (result := condition()) and time.monotonic() < deadline:
        time.sleep(0.2)
    return result


def eventually(condition, description):
    """Return the condition's first true result, or fail after TIMEOUT_S."""
    result = poll(condition, TIMEOUT_S)
    assert result, f"timed out: {description}"
    return result
