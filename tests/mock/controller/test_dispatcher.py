"""Tests when the dispatcher returns a reply at once, and when it returns an awaitable.

Requirement ids, such as U1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import inspect

import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, UnregisterControllerRequest
from mockcontroller.exchange.requests import Reply
from mockcontroller.state.committer import HeldCommitter
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, running_controller

UNREGISTER = UnregisterControllerRequest(controller_id=STALE_ID)
DESCRIBE = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)


async def test_read_gets_an_immediate_reply() -> None:
    async with running_controller() as peer:
        reply = peer.controller.answer(peer.context(DESCRIBE, version=2))
        assert isinstance(reply, Reply)
        assert reply.outcome == "NONE"


async def test_write_that_commits_at_once_gets_an_immediate_reply() -> None:
    async with running_controller(register=[STALE_4_0]) as peer:
        reply = peer.controller.answer(peer.context(UNREGISTER, version=0))
        assert isinstance(reply, Reply)
        assert reply.outcome == "NONE"


async def test_rejected_duplicate_write_gets_an_immediate_reply() -> None:
    async with running_controller(register=[STALE_4_0]) as peer:
        peer.controller.answer(peer.context(UNREGISTER, version=0))
        reply = peer.controller.answer(peer.context(UNREGISTER, version=0))
        assert isinstance(reply, Reply)
        assert reply.outcome == "CONTROLLER_ID_NOT_REGISTERED"


async def test_reply_to_a_write_waits_for_its_commit() -> None:
    """U1: the record is appended to the log at once."""
    committer = HeldCommitter(holding=False)
    async with running_controller(committer=committer, register=[STALE_4_0]) as peer, trio.open_nursery() as nursery:
        committer.hold()
        await trio.testing.wait_all_tasks_blocked()
        record_count = len(peer.records)
        reply = peer.controller.answer(peer.context(UNREGISTER, version=0))
        assert inspect.isawaitable(reply)
        assert len(peer.records) == record_count + 1

        nursery.start_soon(committer.held)
        await trio.testing.wait_all_tasks_blocked()
        committer.release()
        assert (await reply).outcome == "NONE"


async def test_request_does_not_overtake_a_queued_resignation() -> None:
    async with running_controller(register=[STALE_4_0]) as peer:
        peer.controller.resign()
        reply = peer.controller.answer(peer.context(UNREGISTER, version=0))
        assert inspect.isawaitable(reply)
        assert (await reply).outcome == "NOT_CONTROLLER"


async def test_dispatching_a_request_is_a_checkpoint() -> None:
    async with running_controller() as peer:
        with trio.testing.assert_checkpoints():
            await peer.reply(DESCRIBE, version=2)
