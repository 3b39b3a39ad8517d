"""Runs the reads of several nodes or items at the same time."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar, cast

import trio

from kafkaproto.client.errors import ClientError, ConnectionClosedError
from kafkaproto.common.event_loops import unwrap_exception_group

K = TypeVar("K")
T = TypeVar("T")


async def gather_outcomes(function: Callable[[K], Awaitable[T]], items: Iterable[K]) -> list[T | ClientError]:
    """Call ``function`` with all items at once, and return the result or ``ClientError`` of each in order."""
    outcomes: dict[int, T | ClientError] = {}

    async def call(index: int, item: K) -> None:
        try:
            outcomes[index] = await function(item)
        except ClientError as error:
            outcomes[index] = error

    with unwrap_exception_group():
        async with trio.open_nursery() as nursery:
            for index, item in enumerate(items):
                nursery.start_soon(call, index, item)
    return [outcomes[index] for index in range(len(outcomes))]


async def gather(function: Callable[[K], Awaitable[T]], items: Iterable[K]) -> list[T]:
    """Call ``function`` with all items at once, and return the results in order.

    All calls run to their end. Then the ``ClientError`` of the first item that has one is raised. A
    ``ConnectionClosedError`` comes last, since it may only be the effect of another item's error.
    """
    outcomes = await gather_outcomes(function, items)
    errors = [outcome for outcome in outcomes if isinstance(outcome, ClientError)]
    if errors:
        raise min(errors, key=lambda error: isinstance(error, ConnectionClosedError))
    return cast("list[T]", outcomes)
