"""Tests how dead, lagging and reformatted voters count towards a majority and appear in DescribeQuorum."""

import pytest
import trio

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import NoOpRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import add_voter, describe_quorum, get_directory_id, remove_voter, running_quorum

THREE_NODES = "1=4.4,2=4.4,3=4.4"
"""All three are voters, and the first leads at the start."""
LAGGING_SINCE_MS = 0
"""An arbitrary timestamp, for the tests that do not read it back."""
FAILOVER_WAIT_S = 10
"""Ample time for the fetch timeout of 2 s and an election."""
NEVER_FETCHED = -1


async def describe_voters_by_id(quorum):
    partition, _ = await describe_quorum(quorum.active)
    return {voter.replica_id: voter for voter in partition.current_voters}


async def append_no_op(quorum):
    await quorum.active.controller.append(PendingBatch.data(NoOpRecord()))


async def reformat(quorum, node_id):
    """Restart a node with a new directory id, as after the replacement of its disk."""
    await quorum.kill(node_id)
    quorum.raft.replace_directory(node_id)
    await quorum.start(node_id)


@pytest.mark.parametrize("quorum_type", ["static", "dynamic"])
async def test_only_a_running_nodes_last_fetch_advances(autojump_clock, quorum_type):
    async with running_quorum(THREE_NODES, quorum=quorum_type) as quorum:
        quorum.active.controller.state.clock = trio.current_time
        await append_no_op(quorum)
        await quorum.kill(3)
        before = await describe_voters_by_id(quorum)
        await trio.sleep(2)
        await append_no_op(quorum)
        after = await describe_voters_by_id(quorum)
        assert after[2].last_fetch_timestamp == before[2].last_fetch_timestamp + 2000
        assert after[3].last_fetch_timestamp == before[3].last_fetch_timestamp


async def test_lagging_voter_fetches_without_progress(autojump_clock):
    async with running_quorum(THREE_NODES) as quorum:
        leader = quorum.active.controller.state
        leader.clock = trio.current_time
        end_offset = leader.committed.end_offset
        since_ms = leader.now_ms
        quorum.raft.start_lagging(3, since_ms)
        await trio.sleep(2)
        await append_no_op(quorum)
        voter = (await describe_voters_by_id(quorum))[3]
        assert voter.log_end_offset == end_offset
        assert voter.last_caught_up_timestamp == since_ms
        assert voter.last_fetch_timestamp == leader.now_ms
        assert quorum[3].controller.state.committed.end_offset == end_offset

        quorum.raft.stop_lagging(3)
        assert (await describe_voters_by_id(quorum))[3].log_end_offset == end_offset + 1
        assert quorum[3].controller.state.committed.end_offset == end_offset + 1


async def test_lagging_voter_counts_once_it_has_caught_up(autojump_clock):
    async with running_quorum(THREE_NODES) as quorum:
        quorum.raft.start_lagging(2, LAGGING_SINCE_MS)
        await quorum.kill(1)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.raft.leader_id == NO_LEADER
        quorum.raft.stop_lagging(2)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.active.controller.state.is_active


async def test_lagging_voters_are_neither_elected_nor_counted_for_the_majority(autojump_clock):
    async with running_quorum(THREE_NODES) as quorum:
        quorum.raft.start_lagging(2, LAGGING_SINCE_MS)
        quorum.active.controller.hand_over()
        assert quorum.raft.leader_id == 3
        quorum.raft.start_lagging(1, LAGGING_SINCE_MS)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.raft.leader_id == NO_LEADER


async def test_reformatted_voter_is_a_dead_voter_and_a_live_observer():
    async with running_quorum(THREE_NODES) as quorum:
        old_directory = get_directory_id(quorum.active, voter_id=3)
        await reformat(quorum, node_id=3)
        quorum.active.controller.hand_over()
        partition, _ = await describe_quorum(quorum.active)
        (observer,) = partition.observers
        *_, voter = partition.current_voters
        assert voter.replica_id == 3
        assert voter.replica_directory_id == old_directory
        assert voter.last_fetch_timestamp == NEVER_FETCHED
        assert observer.replica_id == 3
        assert observer.log_end_offset == partition.high_watermark
        assert observer.replica_directory_id != old_directory


async def test_reformatted_voter_does_not_count_for_the_majority(autojump_clock):
    async with running_quorum(THREE_NODES) as quorum:
        await reformat(quorum, node_id=3)
        await quorum.kill(2)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.raft.leader_id == NO_LEADER


async def test_reformatted_voter_counts_after_it_is_removed_and_added(autojump_clock):
    async with running_quorum(THREE_NODES) as quorum:
        await reformat(quorum, node_id=3)
        partition, _ = await describe_quorum(quorum.active)
        new_directory = partition.observers[0].replica_directory_id
        assert await remove_voter(quorum.active, voter_id=3) == ErrorCode.NONE
        assert await add_voter(quorum.active, voter_id=3, voter_directory_id=new_directory) == ErrorCode.NONE
        await quorum.kill(2)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.raft.leader_id == 1


async def test_reformatted_voter_of_a_static_quorum_still_counts(autojump_clock):
    """A static quorum identifies its voters by node id alone."""
    async with running_quorum(THREE_NODES, quorum="static") as quorum:
        await reformat(quorum, node_id=3)
        await quorum.kill(2)
        await trio.sleep(FAILOVER_WAIT_S)
        assert quorum.raft.leader_id == 1
