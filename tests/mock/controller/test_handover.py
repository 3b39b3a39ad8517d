"""Tests the time without a leader after a leader was stopped or removed (kafka-behaviour, §6).

Node 1 leads at the start of each test. The clock jumps, so no test waits.
"""

from __future__ import annotations

from contextlib import AbstractAsyncContextManager

import pytest
import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import Quorum, describe_quorum, remove_voter, running_quorum
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID

LONG_S = 10
"""The length of a handover that outlasts the fetch timeout."""
MARGIN_S = 0.001


def running_voters(count: int = 3, **options: object) -> AbstractAsyncContextManager[Quorum]:
    nodes = ",".join(f"{node_id}=4.4/vanilla" for node_id in range(1, count + 1))
    return running_quorum(nodes, register=[STALE_4_0], **options)


async def list_named_leaders(quorum: Quorum) -> list[int]:
    """Return the controller id in the DescribeCluster response of each running node."""
    request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    return [(await peer.send(DescribeClusterResponse, request, 2)).controller_id for peer in quorum.peers.values()]


async def measure_handover(quorum: Quorum) -> float:
    """Return the seconds until the quorum reports a change that ends its handover."""
    start_time = trio.current_time()
    with trio.fail_after(2 * LONG_S):
        while quorum.raft.is_handing_over:
            changed = trio.Event()
            quorum.raft.on_change = changed.set
            await changed.wait()
    return trio.current_time() - start_time


@pytest.mark.parametrize(
    ("options", "seconds"),
    [
        ({}, 0.05),
        ({"controller_quorum_fetch_timeout_ms": 200}, 0.005),
        ({"controller_quorum_fetch_timeout_ms": 200, "leaderless_ms": 7000}, 7),
        ({"leaderless_ms": 0}, 0),
    ],
)
async def test_option_or_fetch_timeout_sets_the_time_until_a_stopped_leader_is_replaced(
    autojump_clock, options, seconds
):
    async with running_voters(**options) as quorum:
        await quorum.stop(1)
        assert await measure_handover(quorum) == pytest.approx(seconds)
        assert await list_named_leaders(quorum) == [2, 2]


async def test_nodes_name_no_leader_and_reject_writes_after_the_leader_has_stopped(autojump_clock):
    async with running_voters() as quorum:
        await quorum.stop(1)
        assert await list_named_leaders(quorum) == [NO_LEADER] * 2
        for peer in quorum.peers.values():
            partition, _ = await describe_quorum(peer)
            assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
            assert await peer.unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER


async def test_removed_leader_is_named_by_all_nodes_then_by_itself_and_then_by_none(autojump_clock):
    async with running_voters(leaderless_ms=LONG_S * 1000) as quorum:
        await remove_voter(quorum[1], 1)
        await trio.sleep(0.5 - MARGIN_S)
        assert quorum.raft.is_handing_over
        assert await list_named_leaders(quorum) == [1, 1, 1]
        await trio.sleep(2 * MARGIN_S)
        assert await list_named_leaders(quorum) == [1, NO_LEADER, NO_LEADER]
        await trio.sleep(2)
        assert await list_named_leaders(quorum) == [NO_LEADER] * 3
        assert await measure_handover(quorum) == pytest.approx(LONG_S - 2 - MARGIN_S)
        assert await list_named_leaders(quorum) == [2, 2, 2]


@pytest.mark.parametrize(("options", "seconds"), [({}, 0), ({"leaderless_ms": 300}, 0.3)])
async def test_requested_elections_take_time_only_with_the_option(autojump_clock, options, seconds):
    async with running_voters(**options) as quorum:
        await quorum[3].controller.lead()
        assert await measure_handover(quorum) == pytest.approx(seconds)
        assert quorum.raft.leader_id == 3

        quorum[3].controller.hand_over()
        assert await measure_handover(quorum) == pytest.approx(seconds)
        assert quorum.raft.leader_id == 1


@pytest.mark.parametrize(("options", "seconds"), [({}, 0), ({"leaderless_ms": 300}, 0.3)])
async def test_election_during_a_handover_chooses_the_successor(autojump_clock, options, seconds):
    async with running_voters(**options) as quorum:
        await quorum.stop(1)
        await quorum[3].controller.lead()
        assert await measure_handover(quorum) == pytest.approx(seconds)
        await trio.sleep(LONG_S)
        assert (quorum.raft.leader_id, quorum.raft.epoch) == (3, 2)


@pytest.mark.parametrize("action", ["kill", "stop", "pause"])
@pytest.mark.parametrize(("lost_id", "leader_id"), [(1, 2), (2, 3)], ids=["former leader", "successor"])
@pytest.mark.parametrize("delay_s", [0.1, 1], ids=["resigned", "leaderless"])
async def test_handover_outlasts_the_loss_of_a_node(autojump_clock, action, lost_id, leader_id, delay_s):
    async with running_voters(4, leaderless_ms=LONG_S * 1000) as quorum:
        await remove_voter(quorum[1], 1)
        await trio.sleep(delay_s)
        if action == "pause":
            quorum.raft.pause(lost_id)
        else:
            await getattr(quorum, action)(lost_id)

        assert LONG_S <= delay_s + await measure_handover(quorum) <= LONG_S + 0.5 + MARGIN_S
        assert quorum.raft.leader_id == leader_id


async def test_handover_keeps_its_length_while_every_node_restarts(autojump_clock):
    async with running_voters(leaderless_ms=LONG_S * 1000) as quorum:
        await quorum.stop(1)
        await quorum.start(1)
        for node_id in (2, 3):
            await trio.sleep(1)
            await quorum.kill(node_id)
            await quorum.start(node_id)

        assert await measure_handover(quorum) == pytest.approx(LONG_S - 2)
        assert await list_named_leaders(quorum) == [2, 2, 2]


async def test_handover_ends_with_the_majority_whose_return_brings_a_leader(autojump_clock):
    async with running_voters(leaderless_ms=LONG_S * 1000) as quorum:
        await quorum.stop(1)
        await quorum.kill(2)
        assert (quorum.raft.is_handing_over, quorum.raft.leader_id) == (False, NO_LEADER)

        await quorum.start(2)
        assert quorum.raft.leader_id == 2


async def test_simulated_voter_leads_at_once_after_the_last_node_has_stopped(autojump_clock):
    async with running_voters(1, voters="1,2,3") as quorum:
        await quorum.stop(1)
        assert (quorum.raft.is_handing_over, quorum.raft.leader_id) == (False, 2)
