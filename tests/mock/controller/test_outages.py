"""Tests the states of a quorum during a scale-down or an outage, as measured on Kafka (kafka-behaviour, §6 and §8)."""

from contextlib import asynccontextmanager

import pytest
import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import (
    add_voter,
    describe_quorum,
    get_directory_id,
    list_voter_ids,
    remove_voter,
    running_quorum,
)
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID

SETTLING_S = 10
"""Ample time for every timeout of the quorum."""


@asynccontextmanager
async def running_voters(**options):
    """Run the unpatched voters 1, 2 and 3 on trio's clock. The first leads, and a stale controller is registered."""
    nodes = "1=4.4,2=4.4,3=4.4"
    async with running_quorum(nodes, behaviour="vanilla", register=[STALE_4_0], **options) as quorum:
        for peer in quorum.peers.values():
            peer.controller.state.clock = trio.current_time
        yield quorum


async def measure(request):
    """Return the result of a request, and the seconds that it took."""
    start_time = trio.current_time()
    result = await request
    return result, pytest.approx(trio.current_time() - start_time)


async def describe_cluster(peer):
    return await peer.send(DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), 2)


async def list_observer_ids(quorum):
    partition, _ = await describe_quorum(quorum.active)
    return [observer.replica_id for observer in partition.observers]


async def lose_write(quorum):
    """Kill both followers, and let the leader append a record that it cannot commit."""
    await quorum.kill(2)
    await quorum.kill(3)
    assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER


@pytest.mark.parametrize(("fetch_timeout_ms", "wait_s"), [(2000, 3), (100, 0.15)])
async def test_write_without_a_majority_waits_until_the_leader_resigns(autojump_clock, fetch_timeout_ms, wait_s):
    async with running_voters(controller_quorum_fetch_timeout_ms=fetch_timeout_ms) as quorum:
        await quorum.kill(2)
        await quorum.kill(3)
        assert (await describe_quorum(quorum[1]))[0].error_code == ErrorCode.NONE
        assert await measure(quorum[1].unregister_controller(STALE_ID)) == (ErrorCode.NOT_CONTROLLER, wait_s)
        assert (await describe_quorum(quorum[1]))[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert STALE_ID in await quorum[1].list_controller_ids()


async def test_static_voter_with_a_majority_by_its_own_list_succeeds_a_leader_without_one(autojump_clock):
    nodes = "1=4.4/static-voters=1+2+3+4,2=4.4,3=4.4,4=4.4"
    async with running_quorum(nodes, quorum="static", voters="1,2,3") as quorum:
        await quorum.kill(4)
        await quorum.kill(2)
        await trio.sleep(SETTLING_S)
        assert quorum.raft.leader_id == 3


@pytest.mark.parametrize("restarts_leader", [False, True])
async def test_rejected_write_commits_when_a_follower_returns(autojump_clock, restarts_leader):
    async with running_voters() as quorum:
        await lose_write(quorum)
        if restarts_leader:
            await quorum.kill(1)
            await quorum.start(1)
        await quorum.start(2)
        assert quorum.raft.leader_id == 1
        assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert STALE_ID not in await quorum[2].list_controller_ids()


async def test_rejected_write_is_lost_if_the_other_voters_elect_a_leader(autojump_clock):
    async with running_voters() as quorum:
        await lose_write(quorum)
        await quorum.kill(1)
        for node_id in (2, 3, 1):
            await quorum.start(node_id)
        await quorum[1].controller.lead()
        assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_waiting_write_succeeds_if_a_follower_returns_in_time(autojump_clock):
    async with running_voters() as quorum, trio.open_nursery() as nursery:
        await quorum.kill(2)
        await quorum.kill(3)

        async def start_later():
            await trio.sleep(2)
            await quorum.start(2)

        nursery.start_soon(start_later)
        assert await measure(quorum[1].unregister_controller(STALE_ID)) == (ErrorCode.NONE, 2)
        await trio.sleep(SETTLING_S)
        assert (quorum.raft.leader_id, quorum.raft.epoch) == (1, 1)


async def test_removed_leader_serves_no_quorum_request_and_writes_nothing(autojump_clock):
    async with running_voters() as quorum:
        assert await remove_voter(quorum[1], 1) == ErrorCode.NONE
        assert await remove_voter(quorum[1], 2) == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert (await describe_quorum(quorum[1]))[0].error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await quorum[1].unregister_controller(1) == ErrorCode.INVALID_REQUEST
        assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        assert (await describe_cluster(quorum[2])).controller_id == 1

        await trio.sleep(SETTLING_S)
        assert list_voter_ids(quorum.active) == [2, 3]
        assert await quorum.active.unregister_controller(STALE_ID) == ErrorCode.NONE


@pytest.mark.parametrize(("options", "session_s"), [({}, 300), ({"observer_session_timeout_ms": 5000}, 5)])
@pytest.mark.parametrize("is_removed_first", [True, False])
async def test_removed_voter_that_has_stopped_is_an_observer_until_its_session_expires(
    autojump_clock, is_removed_first, options, session_s
):
    async with running_voters(**options) as quorum:
        if is_removed_first:
            await remove_voter(quorum[1], 3)
        await quorum.stop(3)
        if not is_removed_first:
            await remove_voter(quorum[1], 3)
        await trio.sleep(session_s - 1)
        assert await list_observer_ids(quorum) == [3]
        await trio.sleep(2)
        assert await list_observer_ids(quorum) == []


async def test_new_leader_does_not_know_a_stopped_observer(autojump_clock):
    async with running_voters() as quorum:
        await remove_voter(quorum[1], 3)
        await quorum.stop(3)
        quorum[1].controller.hand_over()
        assert await list_observer_ids(quorum) == []


async def test_restarted_node_has_no_metadata_until_there_is_a_leader(autojump_clock):
    async with running_voters() as quorum:
        for node_id in (1, 2, 3):
            await quorum.kill(node_id)
        await quorum.start(2)
        await trio.sleep(SETTLING_S)
        versions = await quorum[2].api_versions()
        assert (versions.finalized_features, versions.finalized_features_epoch) == ([], -1)
        assert (await describe_cluster(quorum[2])).error_code == ErrorCode.UNSUPPORTED_VERSION

        await quorum.start(3)
        assert (await quorum[2].api_versions()).finalized_features
        assert await quorum[2].list_controller_ids() == [1, 2, 3, STALE_ID]


async def test_observer_names_its_dead_leader_until_that_node_restarts(autojump_clock):
    async with running_voters() as quorum:
        await remove_voter(quorum[1], 3)
        await quorum.kill(1)
        await quorum.kill(2)
        await trio.sleep(SETTLING_S)
        assert (await describe_cluster(quorum[3])).controller_id == 1
        await quorum.start(1)
        assert (await describe_cluster(quorum[3])).controller_id == NO_LEADER


async def test_removal_of_a_needed_voter_times_out_and_ends_the_majority(autojump_clock):
    async with running_voters() as quorum:
        await quorum.kill(3)
        await trio.sleep(SETTLING_S)
        assert await measure(remove_voter(quorum[1], 2)) == (ErrorCode.REQUEST_TIMED_OUT, 2)
        assert await list_observer_ids(quorum) == [2]
        await trio.sleep(SETTLING_S)
        assert [(await describe_cluster(quorum[node_id])).controller_id for node_id in (1, 2)] == [NO_LEADER] * 2

        await quorum.start(3)
        assert quorum.raft.leader_id == 1
        assert [voter.voter_id for voter in quorum[3].controller.state.committed.quorum.recorded_voters] == [1, 3]


async def test_removed_voter_withholds_its_vote_from_a_voter_that_lacks_the_removal(autojump_clock):
    async with running_voters() as quorum:
        await quorum.kill(3)
        await remove_voter(quorum[1], 2)
        await quorum.kill(1)
        await quorum.start(3)
        await trio.sleep(SETTLING_S)
        assert quorum.raft.leader_id == NO_LEADER


async def test_leader_that_removes_itself_from_two_voters_waits_for_the_other(autojump_clock):
    async with running_voters() as quorum:
        await remove_voter(quorum[1], 3)
        await quorum.kill(2)
        assert await remove_voter(quorum[1], 1) == ErrorCode.REQUEST_TIMED_OUT
        await trio.sleep(SETTLING_S)
        assert await list_observer_ids(quorum) == [1, 3]

        await quorum.start(2)
        await trio.sleep(SETTLING_S)
        assert quorum.raft.leader_id == 2


@pytest.mark.parametrize("start_order", [(1, 2), (2, 1)])
async def test_stop_of_a_leader_with_its_uncommitted_removal_ends_a_quorum_of_two(autojump_clock, start_order):
    """Node 1 is no voter by its own log, and denies its vote to node 2, whose log is shorter."""
    async with running_voters() as quorum:
        await remove_voter(quorum[1], 3)
        await quorum.kill(2)
        assert await remove_voter(quorum[1], 1) == ErrorCode.REQUEST_TIMED_OUT
        await quorum.stop(1)
        for node_id in start_order:
            await quorum.start(node_id)
        await trio.sleep(SETTLING_S)

        assert quorum.raft.leader_id == NO_LEADER
        for node_id in start_order:
            assert (await describe_cluster(quorum[node_id])).error_code == ErrorCode.UNSUPPORTED_VERSION


async def test_added_voter_can_restore_the_majority(autojump_clock):
    async with running_voters() as quorum:
        directory_id = get_directory_id(quorum[1], 2)
        await remove_voter(quorum[1], 2)
        await quorum.kill(3)
        assert await add_voter(quorum[1], voter_id=2, voter_directory_id=directory_id) == ErrorCode.NONE
        await trio.sleep(SETTLING_S)
        assert (quorum.raft.leader_id, quorum.raft.epoch) == (1, 1)


@pytest.mark.parametrize(("pause_s", "leader_id", "code"), [(1, 1, ErrorCode.NONE), (6, 2, ErrorCode.NOT_CONTROLLER)])
async def test_paused_leader_responds_once_it_is_resumed(autojump_clock, pause_s, leader_id, code):
    async with running_voters() as quorum, trio.open_nursery() as nursery:

        async def resume_later():
            await trio.sleep(pause_s)
            quorum.raft.resume(1)

        quorum.raft.pause(1)
        nursery.start_soon(resume_later)
        assert await measure(quorum[1].unregister_controller(STALE_ID)) == (code, pause_s)
        await trio.sleep(SETTLING_S)
        assert quorum.raft.leader_id == leader_id


@pytest.mark.parametrize(("pause_s", "epoch", "code"), [(2.5, 1, ErrorCode.NONE), (3.5, 2, ErrorCode.NOT_CONTROLLER)])
async def test_leader_without_a_successor_resigns_after_a_long_pause(autojump_clock, pause_s, epoch, code):
    async with running_voters() as quorum:
        await quorum.kill(3)
        quorum.raft.pause(1)
        await trio.sleep(pause_s)
        quorum.raft.resume(1)

        assert await quorum[1].unregister_controller(STALE_ID) == code
        await trio.sleep(SETTLING_S)
        assert (quorum.raft.leader_id, quorum.raft.epoch) == (1, epoch)


async def test_follower_that_restores_the_majority_rejects_the_write_that_waited_for_it(autojump_clock):
    async with running_voters() as quorum, trio.open_nursery() as nursery:

        async def resume_later():
            await trio.sleep(SETTLING_S)
            quorum.raft.resume(2)

        await quorum.kill(3)
        quorum.raft.pause(2)
        nursery.start_soon(resume_later)

        assert await quorum[2].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        assert (await describe_cluster(quorum[2])).controller_id == -1
        await trio.sleep(SETTLING_S)
        assert await quorum[2].unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_paused_follower_responds_to_a_waiting_request_from_its_old_metadata(autojump_clock):
    async with running_voters() as quorum, trio.open_nursery() as nursery:

        async def expect_stale_registration():
            assert STALE_ID in await quorum[3].list_controller_ids()

        quorum.raft.pause(3)
        assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.NONE
        nursery.start_soon(expect_stale_registration)
        await trio.testing.wait_all_tasks_blocked()
        quorum.raft.resume(3)
        assert STALE_ID not in await quorum[3].list_controller_ids()


async def test_paused_followers_do_not_count_for_the_majority(autojump_clock):
    async with running_voters() as quorum:
        quorum.raft.pause(2)
        quorum.raft.pause(3)
        assert await quorum[1].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        quorum.raft.resume(2)
        await trio.sleep(SETTLING_S)
        assert await quorum.active.unregister_controller(STALE_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
