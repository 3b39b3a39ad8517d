"""Tests several nodes over one log: followers, elections, images and registrations.

Ids such as D3 and U1 name requirements in docs/requirements.md.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    LeaderChangeMessage,
    RegisterControllerRecord,
    UnregisterBrokerRequest,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NotLeaderError
from tests.unit.controller.harness import (
    MV_4_4,
    STALE_4_0,
    STALE_ID,
    Peer,
    build_controller_registration,
)
from tests.unit.controller.quorums import (
    add_voter,
    describe_quorum,
    get_directory_id,
    list_voter_ids,
    remove_voter,
    running_quorum,
    update_voter,
)

MIXED = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
VANILLA = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"
# The features epoch is the last offset of the batch that set the features: here, the end of the bootstrap transaction.
BOOTSTRAP_FEATURES_EPOCH = 11


async def _settle() -> None:
    await trio.testing.wait_all_tasks_blocked()


async def _describe_leader_id(peer: Peer) -> int:
    response = await peer.send(
        DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
    )
    return response.controller_id


async def _request_error_code(peer: Peer, request: Message) -> int:
    reply = await peer.reply(request)
    return int(reply.body.error_code)  # type: ignore[attr-defined]


async def test_first_boot_registers_each_node_with_the_ranges_of_its_release() -> None:
    async with running_quorum(MIXED, register=[STALE_4_0]) as quorum:
        names = [record.NAME for record in quorum[3000].records]
        assert names[:3] == ["LeaderChangeMessage", "KRaftVersionRecord", "VotersRecord"]
        assert names[-4:] == ["RegisterControllerRecord"] * 4
        for peer in quorum.peers.values():
            assert await peer.list_controller_ids() == [3000, 3001, 3002, STALE_ID]
            assert await _describe_leader_id(peer) == 3000
            assert list_voter_ids(peer) == [3000, 3001, 3002]
            assert "streams.version" in peer.feature_names(3000)
        ranges = {feature.name: feature.max_supported_version for feature in quorum[3000].registration(3002).features}
        assert ranges["metadata.version"] == MV_4_4


async def test_follower_rejects_writes_and_quorum_requests_but_serves_reads() -> None:
    async with running_quorum(MIXED, register=[STALE_4_0]) as quorum:
        follower = quorum[3002]
        end_offset = quorum[3000].controller.log.end_offset
        code, message = await follower.unregister_with_message(STALE_ID)
        assert code == ErrorCode.NOT_CONTROLLER
        assert "3000" in (message or "")
        assert await _request_error_code(follower, UnregisterBrokerRequest(broker_id=7)) == ErrorCode.NOT_CONTROLLER
        assert await _request_error_code(follower, build_controller_registration(5)) == ErrorCode.NOT_CONTROLLER

        assert await add_voter(follower) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await remove_voter(follower, voter_id=3001) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        response = await update_voter(follower, voter_id=3001)
        assert response.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        partition, _ = await describe_quorum(follower)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER

        assert (await follower.api_versions()).finalized_features_epoch == BOOTSTRAP_FEATURES_EPOCH
        with pytest.raises(NotLeaderError):
            await follower.controller.append(PendingBatch.data(RegisterControllerRecord(controller_id=1)))
        assert quorum[3000].controller.log.end_offset == end_offset


async def test_follower_rejects_at_once_while_the_leader_waits_for_a_commit() -> None:
    """A follower has no commits of its own to wait for."""
    committers = {3000: HeldCommitter(holding=False), 3001: HeldCommitter(holding=False)}
    async with (
        running_quorum(VANILLA, register=[STALE_4_0], committers=committers) as quorum,
        trio.open_nursery() as nursery,
    ):
        for committer in committers.values():
            committer.hold()
        nursery.start_soon(quorum[3000].unregister_controller, STALE_ID)
        await _settle()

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
    """Followers and observers are at the high watermark. A voter that does not run is at -1."""
    committers = {3000: HeldCommitter(holding=False)}
    async with (
        running_quorum(VANILLA, voters="3000,3001,3003", register=["3003=4.4"], committers=committers) as quorum,
        trio.open_nursery() as nursery,
    ):
        committers[3000].hold()
        nursery.start_soon(quorum[3000].unregister_controller, 3003)
        await _settle()

        partition, response = await describe_quorum(quorum[3000])
        high_watermark = partition.high_watermark
        assert [(replica.replica_id, replica.log_end_offset) for replica in partition.current_voters] == [
            (3000, high_watermark + 1),
            (3001, high_watermark),
            (3003, -1),
        ]
        assert [(replica.replica_id, replica.log_end_offset) for replica in partition.observers] == [
            (3002, high_watermark)
        ]
        assert partition.observers[0].last_fetch_timestamp > 0
        assert partition.current_voters[2].last_caught_up_timestamp == -1
        assert [node.node_id for node in response.nodes] == [3000, 3001, 3003]
        committers[3000].release()


async def test_requested_election_fails_waiting_writes_and_starts_a_new_epoch() -> None:
    """U1: the waiting write leaves no trace, and all nodes report the new leader."""
    committers = {node_id: HeldCommitter(holding=False) for node_id in (3000, 3001, 3002)}
    async with running_quorum(VANILLA, register=[STALE_4_0], committers=committers) as quorum:
        codes: list[int] = []

        async def retire() -> None:
            codes.append(await quorum[3000].unregister_controller(STALE_ID))

        async with trio.open_nursery() as nursery:
            end_offset = quorum[3000].controller.log.end_offset
            committers[3000].hold()
            nursery.start_soon(retire)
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
        assert [peer.controller.state.is_active for peer in quorum.peers.values()] == [False, True, False]
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        assert await quorum[3001].unregister_controller(STALE_ID) == ErrorCode.NONE
        assert await quorum[3002].list_controller_ids() == [3000, 3001, 3002]


async def test_handover_rotates_through_the_voters(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum(MIXED) as quorum:
        leader_ids = []
        for _ in range(4):
            leader_ids.append(quorum.raft.leader_id)
            quorum.active.controller.hand_over()
            await _settle()
        assert leader_ids == [3000, 3001, 3002, 3000]


async def test_every_node_reads_the_decommission_marker_of_a_patched_leader() -> None:
    """D16, D19: patched and unpatched nodes have equal images and would write equal snapshots."""
    async with running_quorum(MIXED, register=[STALE_4_0]) as quorum:
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NONE
        await quorum[3001].controller.lead()
        await quorum[3002].controller.lead()
        vanilla_image = quorum[3001].controller.state.committed
        for patched_id in (3000, 3002):
            patched_image = quorum[patched_id].controller.state.committed
            assert patched_image == vanilla_image
            assert list(patched_image.records()) == list(vanilla_image.records())
        assert not vanilla_image.registrations.counts_for_upgrades(STALE_ID)
        assert await quorum[3002].unregister_controller(STALE_ID) == ErrorCode.NONE, "marked already, by another node"


async def test_vanilla_4_2_node_lacks_unregister_controller_among_patched_nodes() -> None:
    async with running_quorum(MIXED) as quorum:
        assert ApiKey.UNREGISTER_CONTROLLER not in quorum[3001].controller.gates["controller"]


async def test_only_the_leaders_static_voter_list_applies() -> None:
    """D9: another node's list does not matter, until that node leads."""
    nodes = "3000=4.2/patched,3001=4.2/patched/static-voters=3001+9990"
    async with running_quorum(nodes, register=[STALE_4_0]) as quorum:
        await quorum[3001].controller.lead()
        code, message = await quorum[3001].unregister_with_message(STALE_ID)
        assert code == ErrorCode.INVALID_REQUEST
        assert "controller.quorum.voters" in (message or "")
        await quorum[3000].controller.lead()
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_running_node_registers_again_after_it_is_unregistered(autojump_clock: trio.testing.MockClock) -> None:
    """U3: an unregistered node registers again after about 35 ms, with the same incarnation id."""
    async with running_quorum(VANILLA) as quorum:
        incarnation = quorum[3000].registration(3001).incarnation_id
        start = trio.current_time()
        assert await quorum[3000].unregister_controller(3001) == ErrorCode.NONE
        assert await quorum[3002].list_controller_ids() == [3000, 3002]
        await trio.sleep(0.03)
        assert await quorum[3002].list_controller_ids() == [3000, 3002]
        await trio.sleep(0.01)
        assert await quorum[3002].list_controller_ids() == [3000, 3001, 3002]
        assert trio.current_time() - start < 0.05
        assert quorum[3000].registration(3001).incarnation_id == incarnation


async def test_decommissioned_node_registers_again_only_after_another_incarnation(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """D3: a marked node registers again only when the registration in the log has a different incarnation id."""
    async with running_quorum("3000=4.2,3001=4.2", voters="3000") as quorum:
        assert await quorum[3000].unregister_controller(3001) == ErrorCode.NONE
        await trio.sleep(10)
        assert not quorum[3001].controller.state.committed.registrations.counts_for_upgrades(3001)

        assert await _request_error_code(quorum[3000], build_controller_registration(3001)) == ErrorCode.NONE
        await trio.sleep(1)
        assert quorum[3000].registration(3001).incarnation_id == quorum[3001].controller.state.incarnation_id


async def test_active_controller_removes_itself_and_another_leads(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """A removed leader cannot be unregistered while it still leads. It then becomes a registered observer."""
    async with running_quorum(VANILLA) as quorum:
        assert await remove_voter(quorum[3000], voter_id=3000) == ErrorCode.NONE
        assert await quorum[3000].unregister_controller(3000) == ErrorCode.INVALID_REQUEST

        await trio.sleep(1)
        assert [await _describe_leader_id(peer) for peer in quorum.peers.values()] == [3001] * 3
        partition, _ = await describe_quorum(quorum[3001])
        assert [replica.replica_id for replica in partition.current_voters] == [3001, 3002]
        assert [replica.replica_id for replica in partition.observers] == [3000]
        assert await quorum[3001].list_controller_ids() == [3000, 3001, 3002]


async def test_handover_skips_a_leader_that_removed_itself(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum(VANILLA) as quorum:
        assert await remove_voter(quorum[3000], voter_id=3000) == ErrorCode.NONE
        await trio.sleep(1)
        quorum.active.controller.hand_over()
        assert quorum.raft.leader_id == 3002
        quorum.active.controller.hand_over()
        assert quorum.raft.leader_id == 3001, "an observer is never elected"


async def test_observer_becomes_a_voter_and_leads() -> None:
    """AddRaftVoter accepts the directory id that DescribeQuorum reports for the observer."""
    async with running_quorum(VANILLA, voters="3000") as quorum:
        partition, _ = await describe_quorum(quorum[3000])
        observer = partition.observers[0]
        assert observer.replica_id == 3001
        error_code = await add_voter(quorum[3000], voter_id=3001, voter_directory_id=observer.replica_directory_id)
        assert error_code == ErrorCode.NONE
        assert list_voter_ids(quorum[3002]) == [3000, 3001]

        quorum.active.controller.hand_over()
        await _settle()
        assert quorum.raft.leader_id == 3001
        assert get_directory_id(quorum[3002], voter_id=3001) == observer.replica_directory_id


async def test_static_quorum_elects_leaders_but_rejects_voter_changes() -> None:
    """At kraft.version 0 the log has no voter records."""
    async with running_quorum(VANILLA, quorum="static") as quorum:
        assert [record.NAME for record in quorum[3000].records][:2] == ["LeaderChangeMessage", "BeginTransactionRecord"]
        quorum.active.controller.hand_over()
        await _settle()
        partition, _ = await describe_quorum(quorum[3001])
        assert [replica.replica_id for replica in partition.current_voters] == [3000, 3001, 3002]
        error_code = await remove_voter(
            quorum[3001], voter_id=3002, directory_id=partition.current_voters[2].replica_directory_id
        )
        # Static voters have the zero directory id, which is rejected before the kind of quorum is checked.
        assert error_code == ErrorCode.INVALID_REQUEST
        assert await add_voter(quorum[3001]) == ErrorCode.UNSUPPORTED_VERSION


async def test_nodes_do_not_register_below_metadata_version_15() -> None:
    async with running_quorum("3000=4.2,3001=4.2", metadata_version=14) as quorum:
        assert not quorum[3000].controller.state.committed.registrations
