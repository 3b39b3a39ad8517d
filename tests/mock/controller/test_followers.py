"""Tests which requests a follower serves, and how the leader reports its progress. The first node, 3000, leads."""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    RegisterControllerRecord,
    UnregisterBrokerRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NotLeaderError
from tests.mock.controller.quorums import add_voter, describe_quorum, remove_voter, running_quorum, update_voter
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, Peer, build_controller_registration

# Patched nodes run the fork of Kafka that can decommission controllers. Vanilla nodes run Apache Kafka.
MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
VANILLA_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
UNKNOWN = -1
"""The offset or timestamp that DescribeQuorum reports for a replica that has never fetched."""
# The features epoch is the last offset of the batch that set the features: here, the end of the bootstrap transaction.
BOOTSTRAP_FEATURES_EPOCH = 11


async def _request_error_code(peer: Peer, request: Message) -> int:
    reply = await peer.reply(request)
    return int(reply.body.error_code)  # type: ignore[attr-defined]


async def test_follower_rejects_writes_and_names_the_leader() -> None:
    async with running_quorum(MIXED_NODES, register=[STALE_4_0]) as quorum:
        follower = quorum[3002]
        end_offset = quorum[3000].controller.log.end_offset
        code, message = await follower.unregister_with_message(STALE_ID)
        assert code == ErrorCode.NOT_CONTROLLER
        assert "3000" in (message or "")
        assert await _request_error_code(follower, UnregisterBrokerRequest(broker_id=7)) == ErrorCode.NOT_CONTROLLER
        assert await _request_error_code(follower, build_controller_registration(5)) == ErrorCode.NOT_CONTROLLER
        with pytest.raises(NotLeaderError):
            await follower.controller.append(PendingBatch.data(RegisterControllerRecord(controller_id=1)))
        assert quorum[3000].controller.log.end_offset == end_offset


async def test_follower_rejects_quorum_requests() -> None:
    async with running_quorum(MIXED_NODES) as quorum:
        follower = quorum[3002]
        end_offset = quorum[3000].controller.log.end_offset
        assert await add_voter(follower) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await remove_voter(follower, voter_id=3001) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        response = await update_voter(follower, voter_id=3001)
        assert response.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        partition, _ = await describe_quorum(follower)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert quorum[3000].controller.log.end_offset == end_offset


async def test_follower_reports_the_finalized_features_epoch() -> None:
    async with running_quorum(MIXED_NODES, register=[STALE_4_0]) as quorum:
        response = await quorum[3002].api_versions()
        assert response.finalized_features_epoch == BOOTSTRAP_FEATURES_EPOCH


async def test_follower_rejects_at_once_while_the_leader_waits_for_a_commit() -> None:
    """A follower has no commits of its own to wait for."""
    committers = {3000: HeldCommitter(holding=False), 3001: HeldCommitter(holding=False)}
    async with (
        running_quorum(VANILLA_NODES, register=[STALE_4_0], committers=committers) as quorum,
        trio.open_nursery() as nursery,
    ):
        for committer in committers.values():
            committer.hold()
        nursery.start_soon(quorum[3000].unregister_controller, STALE_ID)
        await trio.testing.wait_all_tasks_blocked()

        follower = quorum[3001]
        new_topic = CreatableTopic(name="a", num_partitions=1, replication_factor=1)
        delete_request = DeleteTopicsRequest(topic_names=["a"], timeout_ms=1)
        with trio.fail_after(1):
            created = await follower.send(CreateTopicsResponse, CreateTopicsRequest(topics=[new_topic]), version=5)
            deleted = await follower.send(DeleteTopicsResponse, delete_request, version=5)
        # A follower validates first, and returns NOT_CONTROLLER only if it would write. Topic "a" does not exist.
        assert [result.error_code for result in created.topics] == [ErrorCode.NOT_CONTROLLER]
        assert [result.error_code for result in deleted.responses] == [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
        assert follower.controller.state.committed.end_offset == quorum[3000].controller.state.committed.end_offset
        for committer in committers.values():
            committer.release()


async def test_describe_quorum_reports_the_offsets_of_running_nodes() -> None:
    """Only the leader has the uncommitted record. Node 3002 is an observer, and voter 3003 is down."""
    committers = {3000: HeldCommitter(holding=False)}
    async with (
        running_quorum(VANILLA_NODES, voters="3000,3001,3003", register=["3003=4.4"], committers=committers) as quorum,
        trio.open_nursery() as nursery,
    ):
        quorum.raft.dead.add(3003)
        committers[3000].hold()
        nursery.start_soon(quorum[3000].unregister_controller, 3003)
        await trio.testing.wait_all_tasks_blocked()

        partition, response = await describe_quorum(quorum[3000])
        high_watermark = partition.high_watermark
        assert [(replica.replica_id, replica.log_end_offset) for replica in partition.current_voters] == [
            (3000, high_watermark + 1),
            (3001, high_watermark),
            (3003, UNKNOWN),
        ]
        (observer,) = partition.observers
        assert observer.replica_id == 3002
        assert observer.log_end_offset == high_watermark
        assert observer.last_fetch_timestamp > 0
        voters_by_id = {voter.replica_id: voter for voter in partition.current_voters}
        assert voters_by_id[3003].last_caught_up_timestamp == UNKNOWN
        assert [node.node_id for node in response.nodes] == [3000, 3001, 3003]
        committers[3000].release()
