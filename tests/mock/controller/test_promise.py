"""Tests that a promise keeps its first outcome."""

from __future__ import annotations

import pytest
import trio
import trio.testing

from mockcontroller.controller.promise import Promise


async def test_resolved_promise_ignores_a_later_failure() -> None:
    promise: Promise[int] = Promise()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(promise.wait)
        await trio.testing.wait_all_tasks_blocked()
        assert not promise.settled
        promise.set_result(1)
        promise.fail(ValueError("too late"))
    assert promise.settled is True
    assert promise.result == 1
    assert await promise.wait() == 1


async def test_failed_promise_ignores_a_later_result() -> None:
    promise: Promise[int] = Promise()
    promise.fail(ValueError("no"))
    promise.set_result(2)
    with pytest.raises(ValueError, match="no"):
        await promise.wait()
