"""Nodes that fetch the log over the network: how they are described, and what voters among them count for (N3)."""

from __future__ import annotations

import uuid
from typing import Any

import pytest
import trio
import trio.testing

from kafkaproto.messages.describe_quorum_response import ReplicaState
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.fetching import FOLLOWER, FOLLOWER_DIRECTORY, catch_up, decode_batches, fetch
from tests.unit.controller.harness import NOW_S, Peer, build_controller_registration, running
from tests.unit.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    describe_quorum,
    list_voter_ids,
    remove_voter,
)

NOW_MS = int(NOW_S * 1000)

assert FOLLOWER == NEW_VOTER, "add() adds the node that fetch() plays"
assert FOLLOWER_DIRECTORY == NEW_VOTER_DIRECTORY, "add() adds the node that fetch() plays"


def seen(replica: ReplicaState) -> tuple[int, int, int, int]:
    return (
        replica.replica_id, replica.log_end_offset, replica.last_fetch_timestamp, replica.last_caught_up_timestamp
    )  # fmt: skip


async def test_who_fetches_is_an_observer() -> None:
    """With its real offset, and the time when it last had everything; a reader without an id isn't listed."""
    async with running() as peer:
        await fetch(peer, 1, 3, 1)
        await fetch(peer, 1, 5, 1, replica_id=-1)
        partition, _ = await describe_quorum(peer)
        (observer,) = partition.observers
        assert seen(observer) == (FOLLOWER, 3, NOW_MS, -1)
        assert observer.replica_directory_id == FOLLOWER_DIRECTORY
        end = await catch_up(peer)
        partition, _ = await describe_quorum(peer)
        assert [seen(one) for one in partition.observers] == [(FOLLOWER, end, NOW_MS, NOW_MS)]
        assert [one.replica_id for one in partition.current_voters] == [3000]
        # A new leader knows nobody yet.
        peer.controller.resign()
        await peer.controller.lead()
        assert (await describe_quorum(peer))[0].observers == []


class Write:
    """A registration that waits for its commit."""

    def __init__(self, nursery: trio.Nursery, peer: Peer, node_id: int) -> None:
        self._done = False

        async def run() -> None:
            await peer.reply(build_controller_registration(node_id))
            self._done = True

        nursery.start_soon(run)

    def done(self) -> bool:
        return self._done


async def with_real_voter(peer: Peer) -> int:
    """Let a node catch up and become a voter. Returns the end of its log."""
    await catch_up(peer)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(add_voter, peer)
        await trio.testing.wait_all_tasks_blocked()
        # The larger set of voters commits its own record.
        end = await catch_up(peer)
    assert list_voter_ids(peer) == [3000, NEW_VOTER]
    return end


@pytest.mark.parametrize("committer", [None, HeldCommitter(holding=False)], ids=["at once", "later"])
async def test_a_real_voter_counts_by_what_it_fetched(committer: HeldCommitter | None) -> None:
    """Two voters: nothing is committed before both have it."""
    async with running(dial=build_probe(), committer=committer) as peer, trio.open_nursery() as nursery:
        end = await with_real_voter(peer)
        write = Write(nursery, peer, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert not write.done()
        found = await fetch(peer, 1, end, 1)
        assert found.high_watermark == end
        assert [one.base_offset for one in decode_batches(found)] == [end]
        assert not write.done()
        await fetch(peer, 1, end + 1, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert write.done()
        partition, _ = await describe_quorum(peer)
        assert partition.high_watermark == end + 1
        assert [seen(one)[:2] for one in partition.current_voters] == [(3000, end + 1), (NEW_VOTER, end + 1)]


async def test_the_voter_hears_of_the_commit_at_once(autojump_clock: trio.testing.MockClock) -> None:
    """The fetch by which it acknowledges a record is answered with the new high watermark."""
    async with running(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end = await with_real_voter(peer)
        Write(nursery, peer, 1)
        await trio.testing.wait_all_tasks_blocked()
        began = trio.current_time()
        found = await fetch(peer, 1, end + 1, 1, high_watermark=end, max_wait_ms=500)
        assert found.high_watermark == end + 1
        assert trio.current_time() == began


async def test_another_directory_of_the_same_id_is_no_voter() -> None:
    async with running(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end = await with_real_voter(peer)
        write = Write(nursery, peer, 1)
        await trio.testing.wait_all_tasks_blocked()
        await fetch(peer, 1, end + 1, 1, directory_id=uuid.UUID(int=7))
        await trio.testing.wait_all_tasks_blocked()
        assert not write.done()
        partition, _ = await describe_quorum(peer)
        assert [one.replica_directory_id for one in partition.observers] == [uuid.UUID(int=7)]
        await fetch(peer, 1, end + 1, 1)


async def test_a_played_voter_is_not_real_because_another_directory_has_its_id() -> None:
    async with running(voters=(3000, NEW_VOTER), register=[f"{NEW_VOTER}=4.4"]) as peer:
        await catch_up(peer, directory_id=uuid.UUID(int=7))
        assert (await peer.reply(build_controller_registration(1))).outcome == "NONE"


async def test_voters_that_are_only_played_acknowledge_at_once() -> None:
    """As ever, and beside a real one."""
    options: dict[str, Any] = {"voters": (3000, 3001), "register": ["3001=4.4"]}
    async with running(options, dial=build_probe()) as peer:
        assert (await peer.reply(build_controller_registration(1))).outcome == "NONE"
        await with_real_voter_beside(peer)
        # Two of three are played.
        assert (await peer.reply(build_controller_registration(2))).outcome == "NONE"


async def with_real_voter_beside(peer: Peer) -> None:
    await catch_up(peer)
    assert await add_voter(peer) == 0


async def test_a_real_voter_is_followed_by_one_that_is_played() -> None:
    """Under the same id, but on another directory: it acknowledges at once, as any that never fetches."""
    async with running(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        await with_real_voter(peer)
        nursery.start_soon(remove_voter, peer, NEW_VOTER)
        await trio.testing.wait_all_tasks_blocked()
        assert list_voter_ids(peer) == [3000]
        with trio.fail_after(1):
            assert await add_voter(peer, voter_directory_id=uuid.UUID(int=7)) == 0
            assert (await peer.reply(build_controller_registration(1))).outcome == "NONE"


async def test_the_leader_removes_itself() -> None:
    """What the last real voter has is committed then, without the leader."""
    async with running(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end = await with_real_voter(peer)
        codes: list[int] = []

        async def remove_self() -> None:
            codes.append(await remove_voter(peer, 3000))

        nursery.start_soon(remove_self)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == []
        await fetch(peer, 1, end + 1, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == [0]
