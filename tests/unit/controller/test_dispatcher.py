"""Tests when the dispatcher replies without waiting, and the event queue and promise that order its work."""

from __future__ import annotations

import inspect
from collections.abc import Callable

import pytest
import trio
import trio.testing

from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, UnregisterControllerRequest
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.controller.promise import Promise
from mockcontroller.exchange.requests import Reply
from mockcontroller.state.committer import HeldCommitter

from .harness import STALE_4_0, STALE_ID, running_controller

RETIRE = UnregisterControllerRequest(controller_id=STALE_ID)
DESCRIBE = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)


async def test_request_that_needs_no_waiting_gets_an_immediate_reply() -> None:
    """This holds for a read, a write whose commit takes no time, and an error."""
    async with running_controller(register=[STALE_4_0]) as peer:
        for body, version, outcome in [
            (DESCRIBE, 2, "NONE"),
            (RETIRE, 0, "NONE"),
            (RETIRE, 0, "CONTROLLER_ID_NOT_REGISTERED"),
        ]:
            reply = peer.controller.answer(peer.context(body, version))
            assert isinstance(reply, Reply)
            assert reply.outcome == outcome


async def test_reply_to_a_write_waits_for_its_commit() -> None:
    """U1: the record is appended to the log at once."""
    committer = HeldCommitter(holding=False)
    async with running_controller(committer=committer, register=[STALE_4_0]) as peer, trio.open_nursery() as nursery:
        committer.hold()
        await trio.testing.wait_all_tasks_blocked()
        record_count = len(peer.records)
        reply = peer.controller.answer(peer.context(RETIRE, version=0))
        assert inspect.isawaitable(reply)
        assert len(peer.records) == record_count + 1

        nursery.start_soon(committer.held)
        await trio.testing.wait_all_tasks_blocked()
        committer.release()
        assert (await reply).outcome == "NONE"


async def test_request_does_not_overtake_a_queued_resignation() -> None:
    async with running_controller(register=[STALE_4_0]) as peer:
        peer.controller.resign()
        reply = peer.controller.answer(peer.context(RETIRE, version=0))
        assert inspect.isawaitable(reply)
        assert (await reply).outcome == "NOT_CONTROLLER"


async def test_dispatching_a_request_is_a_checkpoint() -> None:
    async with running_controller() as peer:
        with trio.testing.assert_checkpoints():
            await peer.reply(DESCRIBE, version=2)


async def test_event_queue_is_idle_only_while_it_waits_for_work() -> None:
    executed: list[int] = []
    queue = EventQueue()

    def build_event(number: int) -> Callable[[], None]:
        return lambda: executed.append(number)

    assert not queue.idle
    queue.put(build_event(1))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(queue.run, lambda: None)
        await trio.testing.wait_all_tasks_blocked()
        assert queue.idle is True
        assert executed == [1]

        queue.put(build_event(2))
        queue.put(build_event(3))
        assert queue.idle is False
        assert executed == [1]
        await trio.testing.wait_all_tasks_blocked()
        assert queue.idle is True
        assert executed == [1, 2, 3]
        nursery.cancel_scope.cancel()

    assert not queue.idle
    with pytest.raises(trio.ClosedResourceError):
        queue.put(build_event(4))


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
