"""Does the same work for all nodes of a batch at once, and reports their failures as one."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

import trio

from kafkaproto.common.event_loops import unwrap_exception_group
from kafkaupgrade.rollout.errors import StepError, merge_failures

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")

_GRACE_S = 5
"""How long the other checks may go on after a failure. They may find the same, but the operator must act soon."""


async def run_for_each(function: Callable[[_Item], Awaitable[_Result]], items: Sequence[_Item]) -> list[_Result]:
    """Return the results in the order of the items. Raises ``StepError`` with each failure that has occurred."""
    if len(items) == 1:
        return [await function(items[0])]
    results: dict[int, _Result] = {}
    failures: list[Exception] = []

    async def run(index: int) -> None:
        try:
            results[index] = await function(items[index])
        except Exception as error:
            failures.append(error)
            nursery.cancel_scope.deadline = min(nursery.cancel_scope.deadline, trio.current_time() + _GRACE_S)
            # An interruption must not hide the failure.
            nursery.cancel_scope.shield = True

    with unwrap_exception_group():
        async with trio.open_nursery() as nursery:
            for index in range(len(items)):
                nursery.start_soon(run, index)
    if step_failures := [failure for failure in failures if isinstance(failure, StepError)]:
        raise merge_failures(step_failures)
    if failures:
        raise failures[0]
    return [results[index] for index in range(len(items))]
