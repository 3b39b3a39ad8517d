"""Runs long work in slices, so that other connections are served in between."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from time import perf_counter
from typing import TypeVar

import trio

T = TypeVar("T")

_SLICE_S = 0.002
"""The time in seconds after which other tasks get a turn."""


async def collect_paced(items: Iterable[T]) -> list[T]:
    """Collect the items into a list, and let other tasks run after each time slice.

    The iterable must tolerate the changes that those tasks make.
    """
    collected: list[T] = []
    remaining = iter(items)
    while not collect_slice(remaining, collected):
        await trio.lowlevel.checkpoint()
    return collected


def collect_slice(items: Iterator[T], collected: list[T]) -> bool:
    """Move items to the list for one time slice, and return whether the iterator has ended."""
    deadline = perf_counter() + _SLICE_S
    for item in items:
        collected.append(item)
        if perf_counter() >= deadline:
            return False
    return True
