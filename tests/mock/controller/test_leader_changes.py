"""Tests how leadership moves between the nodes of a quorum.

The first node, 3000, leads epoch 1. ``lead`` elects a given node, and ``hand_over`` elects the next voter.

Requirement ids, such as U1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    LeaderChangeMessage,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.quorums import (
    add_voter,
    describe_quorum,
    get_directory_id,
    list_voter_ids,
    remove_voter,
    running_quorum,
)
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, Peer

# Patched nodes run the fork of Kafka that can decommission controllers. Vanilla nodes run Apache Kafka.
MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
VANILLA_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
RESIGNATION_WAIT_S = 1
"""A leader resigns half a second after its removal from the voters is committed."""


async def _describe_leader_id(peer: Peer) -> int:
    response = await peer.send(
        DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
    )
    return response.controller_id


async def test_requested_election_fails_waiting_writes_and_starts_a_new_epoch() -> None:
    """U1: the waiting write leaves no trace, and all nodes report the new leader."""
    committers = {node_id: HeldCommitter(holding=False) for node_id in (3000, 3001, 3002)}
    async with running_quorum(VANILLA_NODES, register=[STALE_4_0], committers=committers) as quorum:
        codes: list[int] = []

        async def unregister() -> None:
            codes.append(await quorum[3000].unregister_controller(STALE_ID))

        async with trio.open_nursery() as nursery:
            end_offset = quorum[3000].controller.log.end_offset
            committers[3000].hold()
            nursery.start_soon(unregister)
            await committers[3000].held()
            await quorum[3001].controller.lead()

        assert codes == [ErrorCode.NOT_CONTROLLER]
        last_batch = list(quorum[3001].controller.log)[-1]
        assert last_batch.base_offset == end_offset
        assert last_batch.epoch == 2
        assert last_batch.control is True
        assert isinstance(last_batch.records[0].message, LeaderChangeMessage)

        assert [await _describe_leader_id(peer) for peer in quorum.peers.values()] == [3001] * 3
        assert [peer.controller.state.epoch for peer in quorum.peers.values()] == [2] * 3
        assert [node_id for node_id, peer in quorum.peers.items() if peer.controller.state.is_active] == [3001]
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        assert await quorum[3001].unregister_controller(STALE_ID) == ErrorCode.NONE
        assert await quorum[3002].list_controller_ids() == [3000, 3001, 3002]


async def test_handover_rotates_through_the_voters(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum(MIXED_NODES) as quorum:
        leader_ids = []
        for _ in range(4):
            leader_ids.append(quorum.raft.leader_id)
            quorum.active.controller.hand_over()
            await trio.testing.wait_all_tasks_blocked()
        assert leader_ids == [3000, 3001, 3002, 3000]


async def test_new_leader_has_no_high_watermark_until_the_start_of_its_epoch_is_committed() -> None:
    committer = HeldCommitter(holding=False)
    async with running_quorum(VANILLA_NODES, committers={3001: committer}) as quorum:
        committer.hold()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(quorum[3001].controller.lead)
            await committer.held()
            before_commit, _ = await describe_quorum(quorum[3001])
            committer.release()
        after_commit, _ = await describe_quorum(quorum[3001])

        assert (before_commit.leader_id, before_commit.high_watermark) == (3001, -1)
        assert after_commit.high_watermark == quorum.raft.log.end_offset


async def test_active_controller_removes_itself_and_another_leads(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """A removed leader cannot be unregistered while it still leads. It then becomes a registered observer."""
    async with running_quorum(VANILLA_NODES) as quorum:
        assert await remove_voter(quorum[3000], voter_id=3000) == ErrorCode.NONE
        assert await quorum[3000].unregister_controller(3000) == ErrorCode.INVALID_REQUEST

        await trio.sleep(RESIGNATION_WAIT_S)
        assert [await _describe_leader_id(peer) for peer in quorum.peers.values()] == [3001] * 3
        partition, _ = await describe_quorum(quorum[3001])
        assert [replica.replica_id for replica in partition.current_voters] == [3001, 3002]
        assert [replica.replica_id for replica in partition.observers] == [3000]
        assert await quorum[3001].list_controller_ids() == [3000, 3001, 3002]


async def test_handover_skips_a_leader_that_removed_itself(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum(VANILLA_NODES) as quorum:
        assert await remove_voter(quorum[3000], voter_id=3000) == ErrorCode.NONE
        await trio.sleep(RESIGNATION_WAIT_S)
        quorum.active.controller.hand_over()
        assert quorum.raft.leader_id == 3002
        quorum.active.controller.hand_over()
        assert quorum.raft.leader_id == 3001, "an observer is never elected"


async def test_observer_becomes_a_voter_and_leads() -> None:
    """AddRaftVoter accepts the directory id that DescribeQuorum reports for the observer."""
    async with running_quorum(VANILLA_NODES, voters="3000") as quorum:
        partition, _ = await describe_quorum(quorum[3000])
        observer = partition.observers[0]
        assert observer.replica_id == 3001
        error_code = await add_voter(quorum[3000], voter_id=3001, voter_directory_id=observer.replica_directory_id)
        assert error_code == ErrorCode.NONE
        assert list_voter_ids(quorum[3002]) == [3000, 3001]

        quorum.active.controller.hand_over()
        await trio.testing.wait_all_tasks_blocked()
        assert quorum.raft.leader_id == 3001
        assert get_directory_id(quorum[3002], voter_id=3001) == observer.replica_directory_id


async def test_static_quorum_elects_leaders_without_voter_records() -> None:
    async with running_quorum(VANILLA_NODES, quorum="static") as quorum:
        # A dynamic quorum writes its voters between these two records.
        assert [record.NAME for record in quorum[3000].records][:2] == ["LeaderChangeMessage", "BeginTransactionRecord"]
        quorum.active.controller.hand_over()
        await trio.testing.wait_all_tasks_blocked()
        partition, _ = await describe_quorum(quorum[3001])
        assert [replica.replica_id for replica in partition.current_voters] == [3000, 3001, 3002]


async def test_new_leader_of_a_static_quorum_rejects_voter_changes() -> None:
    async with running_quorum(VANILLA_NODES, quorum="static") as quorum:
        quorum.active.controller.hand_over()
        await trio.testing.wait_all_tasks_blocked()
        partition, _ = await describe_quorum(quorum.active)
        *_, voter = partition.current_voters
        error_code = await remove_voter(quorum.active, voter.replica_id, voter.replica_directory_id)
        # Static voters have the zero directory id, which is rejected before the kind of quorum is checked.
        assert error_code == ErrorCode.INVALID_REQUEST
        assert await add_voter(quorum.active) == ErrorCode.UNSUPPORTED_VERSION
