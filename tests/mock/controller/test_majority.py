"""Tests which node leads in which epoch, and what happens without a majority of live voters (S4).

The first node of a quorum leads epoch 1, and ``hand_over`` passes the leadership to the next voter. As a sample write,
the tests unregister ``STALE_ID``, which is registered only with ``register=[STALE_4_0]``.

Requirement ids, such as S4, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import Quorum, running_quorum
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID

THREE_NODES = "3000=4.4,3001=4.4,3002=4.4"
FIVE_NODES = f"{THREE_NODES},3003=4.4,3004=4.4"
ABSENT_VOTER = 3009
"""A voter that is not among the nodes. The mock simulates it as alive."""

FAILOVER_WAIT_S = 10
"""Ample time for the default fetch timeout of 2 s and an election."""
ELECTION_WAIT_S = 1
"""Longer than the 0.2 s that the mock's election takes."""
BACKOFF_WAIT_S = 5
"""Longer than the maximum election backoff of 1 s."""
REGISTRATION_WAIT_S = 0.04
"""Just over the 35 ms after which a node renews an outdated registration."""
RESIGNATION_S = 3
"""How long a leader without a majority leads at the default fetch timeout."""
MARGIN_S = 0.01


class LeaderView(NamedTuple):
    leader_id: int
    epoch: int


def get_leader_views(quorum: Quorum) -> dict[int, LeaderView]:
    """Return the leader and epoch that each node reports, by node id."""
    states = {node_id: peer.controller.state for node_id, peer in quorum.peers.items()}
    return {node_id: LeaderView(state.leader_id, state.epoch) for node_id, state in states.items()}


async def test_all_nodes_report_the_next_leader_in_a_new_epoch() -> None:
    async with running_quorum(THREE_NODES) as quorum:
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001, 3002), LeaderView(3000, epoch=1))
        quorum.active.controller.hand_over()
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001, 3002), LeaderView(3001, epoch=2))


async def test_quorum_has_no_active_leader_until_the_majority_returns(autojump_clock) -> None:
    """As in Kafka, the former leader reports itself as leader for a while."""
    async with running_quorum("3000=4.4,3001=4.4,3002=4.4,3003=4.4", voters="3000,3001,3002") as quorum:
        await quorum.kill(3001)
        assert quorum.raft.leader_id == 3000

        await quorum.kill(3002)
        await trio.sleep(RESIGNATION_S + MARGIN_S)
        assert get_leader_views(quorum) == {3000: LeaderView(3000, epoch=1), 3003: LeaderView(NO_LEADER, epoch=1)}
        await trio.sleep(FAILOVER_WAIT_S)
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3003), LeaderView(NO_LEADER, epoch=1))
        assert not quorum[3000].controller.state.is_active
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER
        await quorum[3000].controller.lead()
        assert quorum.raft.leader_id == NO_LEADER, "a requested election needs a majority too"

        await quorum.start(3001)
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001, 3003), LeaderView(3001, epoch=2))
        assert await quorum.active.unregister_controller(STALE_ID) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED


async def test_held_write_is_dropped_when_the_leader_resigns(autojump_clock) -> None:
    committers = {3000: HeldCommitter(holding=False)}
    async with (
        running_quorum(THREE_NODES, committers=committers, register=[STALE_4_0]) as quorum,
        trio.open_nursery() as nursery,
    ):
        codes = []
        leader = quorum.active

        async def unregister() -> None:
            codes.append(await leader.unregister_controller(STALE_ID))

        committers[3000].hold()
        nursery.start_soon(unregister)
        await committers[3000].held()
        await quorum.kill(3001)
        assert codes == []
        await quorum.kill(3002)
        await trio.sleep(RESIGNATION_S + MARGIN_S)
        assert codes == [ErrorCode.NOT_CONTROLLER]
        assert STALE_ID in leader.controller.state.pending.registrations


@pytest.mark.parametrize(("release", "named_id"), [("4.4", 3000), ("3.9", NO_LEADER)])
async def test_one_of_two_voters_cannot_lead(autojump_clock, release, named_id) -> None:
    """With pre-votes, the survivor starts no election, and so goes on naming the dead leader."""
    async with running_quorum(f"3000={release},3001={release}") as quorum:
        await quorum.kill(3000)
        await trio.sleep(FAILOVER_WAIT_S)
        assert get_leader_views(quorum) == {3001: LeaderView(named_id, epoch=1)}


@pytest.mark.parametrize("fetch_timeout_ms", [2000, 500])
async def test_killed_leader_is_replaced_after_the_fetch_timeout(
    autojump_clock: trio.testing.MockClock, fetch_timeout_ms: int
) -> None:
    """P1: followers report the dead leader, then no leader, then a new one. Another voter may die meanwhile."""
    async with running_quorum(FIVE_NODES, controller_quorum_fetch_timeout_ms=fetch_timeout_ms) as quorum:
        await quorum.kill(3000)
        await trio.sleep(fetch_timeout_ms / 1000 - MARGIN_S)
        assert get_leader_views(quorum) == dict.fromkeys((3001, 3002, 3003, 3004), LeaderView(3000, epoch=1))
        assert quorum.raft.leader_id == NO_LEADER
        assert await quorum[3001].unregister_controller(STALE_ID) == ErrorCode.NOT_CONTROLLER

        await quorum.kill(3001)
        await trio.sleep(2 * MARGIN_S)
        assert get_leader_views(quorum) == dict.fromkeys((3002, 3003, 3004), LeaderView(NO_LEADER, epoch=1))

        await trio.sleep(ELECTION_WAIT_S)
        assert get_leader_views(quorum) == dict.fromkeys((3002, 3003, 3004), LeaderView(3002, epoch=2))


async def test_leader_that_restarts_within_the_fetch_timeout_leads_again(
    autojump_clock: trio.testing.MockClock,
) -> None:
    async with running_quorum(THREE_NODES) as quorum:
        await quorum.kill(3000)
        await quorum.start(3000)
        await trio.sleep(FAILOVER_WAIT_S)
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001, 3002), LeaderView(3000, epoch=2))


async def test_sole_voter_that_resigns_leads_again() -> None:
    async with running_quorum("3000=4.4,3001=4.4", voters="3000") as quorum:
        quorum.active.controller.hand_over()
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001), LeaderView(3000, epoch=2))


async def test_absent_voter_leads_only_while_no_other_voter_runs() -> None:
    """It leads in a new epoch, and gives way to the next voter that starts."""
    async with running_quorum("3000=4.4,3001=4.4", voters=(3000, ABSENT_VOTER, 3001)) as quorum:
        quorum.active.controller.hand_over()
        # A running voter is preferred.
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001), LeaderView(3001, epoch=2))

        await quorum.kill(3000)
        quorum.active.controller.hand_over()
        assert get_leader_views(quorum) == {3001: LeaderView(ABSENT_VOTER, epoch=3)}

        await quorum.start(3000)
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001), LeaderView(3000, epoch=4))


async def test_node_started_without_a_leader_registers_after_the_election(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """D3, U3: the node starts without waiting for a leader. The third of five voters restores the majority."""
    async with running_quorum(FIVE_NODES) as quorum:
        for node_id in range(3000, 3004):
            await quorum.kill(node_id)
        await quorum.start(3000)
        state = quorum[3000].controller.state
        assert state.committed.registrations[3000].incarnation_id != state.incarnation_id
        await quorum.start(3001)
        await trio.sleep(REGISTRATION_WAIT_S)
        assert state.committed.registrations[3000].incarnation_id == state.incarnation_id


async def test_delayed_election_does_not_depose_a_newer_leader(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """Node 3001 fails to commit in epoch 2 and schedules a retry. Node 3002 wins epoch 3 before that is due."""
    committers = {3001: HeldCommitter()}
    async with running_quorum(THREE_NODES, committers=committers) as quorum, trio.open_nursery() as nursery:
        nursery.start_soon(quorum[3001].controller.lead)
        await committers[3001].held()
        committers[3001].fail()
        await trio.testing.wait_all_tasks_blocked()
        await quorum[3002].controller.lead()
        await trio.sleep(BACKOFF_WAIT_S)
        assert get_leader_views(quorum) == dict.fromkeys((3000, 3001, 3002), LeaderView(3002, epoch=3))
