"""Runs long work in slices, so that other connections are served in between."""

from __future__ import annotations

from collections.abc import Iterable
from time import perf_counter
from typing import TypeVar

import trio

T = TypeVar("T")

_SLICE_S = 0.002


async def collect_paced(items: Iterable[T]) -> list[T]:
    """Like ``list(items)``. The iterable must tolerate changes that other tasks make meanwhile."""
    collected = []
    deadline = perf_counter() + _SLICE_S
    for item in items:
        collected.append(item)
        if perf_counter() >= deadline:
            await trio.lowlevel.checkpoint()
            deadline = perf_counter() + _SLICE_S
    return collected
