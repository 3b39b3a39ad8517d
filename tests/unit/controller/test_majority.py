"""S4: who leads, in which epoch, and what happens where no majority of the voters is alive."""

from __future__ import annotations

import pytest
import trio
import trio.testing

from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import STALE, STALE_4_0
from tests.unit.controller.quorums import Quorum, add_voter, list_voter_ids, remove_voter, running_quorum

THREE = "3000=4.4,3001=4.4,3002=4.4"
ABSENT = 3009
NOBODY = -1


def told(quorum: Quorum) -> dict[int, tuple[int, int]]:
    """Leader and epoch as each node names them."""
    states = {node_id: peer.controller.state for node_id, peer in quorum.peers.items()}
    return {node_id: (one.leader_id, one.epoch) for node_id, one in states.items()}


async def test_a_resigned_node_named_the_next_leader_in_its_own_epoch() -> None:
    async with running_quorum(THREE) as quorum:
        assert told(quorum) == dict.fromkeys((3000, 3001, 3002), (3000, 1))
        quorum.active.controller.hand_over()
        assert told(quorum) == dict.fromkeys((3000, 3001, 3002), (3001, 2))


async def test_without_a_majority_the_former_leader_names_itself_and_the_others_nobody() -> None:
    """Until the next epoch begins, as real nodes do; and a node that starts brings the majority back."""
    async with running_quorum("3000=4.4,3001=4.4,3002=4.4,3003=4.4", voters="3000,3001,3002") as quorum:
        await quorum.kill(3001)
        assert quorum.raft.leader_id == 3000
        await quorum.kill(3002)
        assert told(quorum) == {3000: (3000, 1), 3003: (NOBODY, 1)}
        assert not quorum[3000].controller.state.is_active
        assert await quorum[3000].retire_code(STALE) == 41
        await quorum[3000].controller.lead()
        assert quorum.raft.leader_id == NOBODY, "nor does a majority come about by asking for it"
        await quorum.start(3001)
        assert told(quorum) == dict.fromkeys((3000, 3001, 3003), (3001, 2))
        assert await quorum.active.retire_code(STALE) == 136


async def test_a_killed_node_acknowledged() -> None:
    """What waits for a commit when the majority is lost gets 41, and leaves no trace."""
    committers = {3000: HeldCommitter(holding=False)}
    async with (
        running_quorum(THREE, committers=committers, register=[STALE_4_0]) as quorum,
        trio.open_nursery() as nursery,
    ):
        codes = []
        leader = quorum.active

        async def retire() -> None:
            codes.append(await leader.retire_code(STALE))

        committers[3000].hold()
        nursery.start_soon(retire)
        await committers[3000].held()
        await quorum.kill(3001)
        assert codes == []
        await quorum.kill(3002)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == [41]
        assert STALE in leader.controller.state.pending.registrations


async def test_one_of_two_led(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum("3000=4.4,3001=4.4") as quorum:
        await quorum.kill(3000)
        await trio.sleep(10)
        assert told(quorum) == {3001: (NOBODY, 1)}


@pytest.mark.parametrize("fetch_timeout_ms", [2000, 500])
async def test_a_killed_leader_was_missed_at_once(
    autojump_clock: trio.testing.MockClock, fetch_timeout_ms: int
) -> None:
    """P1: clients are sent to it for a while, then nobody leads, then another. One more may die meanwhile."""
    async with running_quorum(
        "3000=4.4,3001=4.4,3002=4.4,3003=4.4,3004=4.4", controller_quorum_fetch_timeout_ms=fetch_timeout_ms
    ) as quorum:
        await quorum.kill(3000)
        await trio.sleep(fetch_timeout_ms / 1000 - 0.01)
        assert told(quorum) == dict.fromkeys((3001, 3002, 3003, 3004), (3000, 1))
        assert quorum.raft.leader_id == NOBODY
        assert await quorum[3001].retire_code(STALE) == 41
        await quorum.kill(3001)
        await trio.sleep(0.02)
        assert told(quorum) == dict.fromkeys((3002, 3003, 3004), (NOBODY, 1))
        await trio.sleep(1)
        assert told(quorum) == dict.fromkeys((3002, 3003, 3004), (3002, 2))


async def test_who_starts_again_before_it_is_missed_leads(autojump_clock: trio.testing.MockClock) -> None:
    async with running_quorum(THREE) as quorum:
        await quorum.kill(3000)
        await quorum.start(3000)
        await trio.sleep(10)
        assert told(quorum) == dict.fromkeys((3000, 3001, 3002), (3000, 2))


async def test_an_only_voter_that_resigns_leads_again() -> None:
    async with running_quorum("3000=4.4,3001=4.4", voters="3000") as quorum:
        quorum.active.controller.hand_over()
        assert told(quorum) == dict.fromkeys((3000, 3001), (3000, 2))


async def test_a_voter_that_was_never_started_led_in_the_epoch_of_another() -> None:
    """It is named only where no other voter runs, in a new epoch, and gives way to the next that starts."""
    async with running_quorum("3000=4.4,3001=4.4", voters=(3000, ABSENT, 3001)) as quorum:
        quorum.active.controller.hand_over()
        assert told(quorum) == dict.fromkeys((3000, 3001), (3001, 2)), "one that runs goes first"
        await quorum.kill(3000)
        quorum.active.controller.hand_over()
        assert told(quorum) == {3001: (ABSENT, 3)}
        await quorum.start(3000)
        assert told(quorum) == dict.fromkeys((3000, 3001), (3000, 4))


async def test_a_node_that_starts_while_nobody_leads_registers_once_somebody_does(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """D3, U3: starting it doesn't wait for that."""
    async with running_quorum(",".join(f"{one}=4.4" for one in range(3000, 3005))) as quorum:
        for node_id in range(3000, 3004):
            await quorum.kill(node_id)
        await quorum.start(3000)
        state = quorum[3000].controller.state
        assert state.committed.registrations[3000].incarnation_id != state.incarnation_id
        await quorum.start(3001)
        await trio.sleep(0.04)
        assert state.committed.registrations[3000].incarnation_id == state.incarnation_id


async def test_voters_that_could_never_commit_were_agreed_on() -> None:
    """7, where a majority of those that there would be is dead; a dead one may go."""
    async with running_quorum(THREE) as quorum:
        await quorum.kill(3002)
        assert await remove_voter(quorum.active, 3001) == 7
        assert await remove_voter(quorum.active, 3002) == 0
        await quorum.start(3002)
        assert await remove_voter(quorum.active, 3001) == 0
        await quorum.kill(3002)
        assert list_voter_ids(quorum.active) == [3000]
        assert await add_voter(quorum.active, voter_id=3002) == 7
        assert await add_voter(quorum.active, voter_id=3001) == 0


async def test_a_removed_leader_whose_commit_failed_led_on(autojump_clock: trio.testing.MockClock) -> None:
    """It would have resigned a moment later."""
    committers = {3000: HeldCommitter(holding=False)}
    async with (
        running_quorum(THREE, committers=committers, register=[STALE_4_0]) as quorum,
        trio.open_nursery() as nursery,
    ):
        leader = quorum.active
        assert await remove_voter(leader, 3000) == 0
        committers[3000].hold()
        nursery.start_soon(leader.retire_code, STALE)
        await committers[3000].held()
        committers[3000].fail()
        await trio.testing.wait_all_tasks_blocked()
        assert told(quorum) == dict.fromkeys((3000, 3001, 3002), (3001, 2))


async def test_an_election_that_was_held_back_took_leadership_from_another(
    autojump_clock: trio.testing.MockClock,
) -> None:
    committers = {3001: HeldCommitter()}
    async with running_quorum(THREE, committers=committers) as quorum, trio.open_nursery() as nursery:
        nursery.start_soon(quorum[3001].controller.lead)
        await committers[3001].held()
        committers[3001].fail()
        await trio.testing.wait_all_tasks_blocked()
        await quorum[3002].controller.lead()
        await trio.sleep(5)
        assert told(quorum) == dict.fromkeys((3000, 3001, 3002), (3002, 3))
