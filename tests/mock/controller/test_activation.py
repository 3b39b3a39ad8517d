"""Tests a single controller that is not active, because it has resigned or its first commits fail (U1).

Requirement ids, such as U1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NO_LEADER
from tests.support.mocks.controller_harness import HOST, PORT, STALE_4_0, STALE_ID, running_controller

NODE_ID = 3000
"""The default id of the controller under test."""
FIRST_EPOCH = 1


async def test_describe_cluster_reports_no_controller_without_a_leader() -> None:
    async with running_controller() as peer:
        peer.controller.resign()
        response = await peer.send(
            DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
        )
        assert response.error_code == ErrorCode.NONE
        assert response.controller_id == NO_LEADER


async def test_node_backs_off_between_failed_elections_and_registers_once_one_succeeds(autojump_clock) -> None:
    failed_elections = 20
    committer = HeldCommitter()
    async with running_controller(committer=committer, registered=False) as peer, trio.open_nursery() as nursery:
        nursery.start_soon(peer.controller.register_self, Endpoint("CONTROLLER", HOST, PORT))
        for _ in range(failed_elections):
            await committer.held()
            assert await peer.unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
            committer.fail(keep_holding=True)
            await trio.testing.wait_all_tasks_blocked()
        # The backoff doubles until it reaches one second, which takes only a few elections.
        mean_backoff_s = trio.current_time() / failed_elections
        assert 0.5 < mean_backoff_s < 1.25

        await committer.held()
        committer.release()
        await trio.testing.wait_all_tasks_blocked()
        assert peer.controller.state.epoch == FIRST_EPOCH + failed_elections
        assert await peer.list_controller_ids() == [NODE_ID]


async def test_bootstrap_is_repeated_after_a_failed_commit() -> None:
    """Each lost batch is written once more, in the next epoch."""
    committer = HeldCommitter()
    async with running_controller(committer=committer, registered=False, register=[STALE_4_0]) as peer:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(peer.controller.register_self, Endpoint("CONTROLLER", HOST, PORT))
            # Commit the leader change, and fail the bootstrap records after it.
            await committer.held()
            committer.release(keep_holding=True)
            await trio.testing.wait_all_tasks_blocked()
            await committer.held()
            committer.fail()
        names = [record.NAME for record in peer.records]
        assert names.count("LeaderChangeMessage") == 2, "one for each epoch"
        assert names.count("EndTransactionRecord") == 1
        assert names.count("RegisterControllerRecord") == 2, "this node and the stale controller"
        assert await peer.list_controller_ids() == [NODE_ID, STALE_ID]
