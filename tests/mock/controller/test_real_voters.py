"""Tests how the leader tracks the nodes that fetch its log, and counts them towards a commit (N3).

A real voter is one that has fetched: it acknowledges records by fetching past them. The mock simulates any other voter,
which acknowledges at once. `fetch` and `catch_up` act as the node ``FOLLOWER``.

Requirement ids, such as N3, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto.messages.describe_quorum_response import ReplicaState
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.committer import HeldCommitter
from tests.mock.controller.fetching import FOLLOWER, FOLLOWER_DIRECTORY, catch_up, decode_batches, fetch
from tests.mock.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    describe_quorum,
    list_voter_ids,
    remove_voter,
)
from tests.support.mocks.controller_harness import NOW_S, Peer, build_controller_registration, running_controller

LEADER_ID = 3000
"""The mock's default node id."""
FIRST_EPOCH = 1
NO_REPLICA_ID = -1
NEVER = -1
"""The timestamp in DescribeQuorum of an event that has not happened."""
NOW_MS = int(NOW_S * 1000)
OTHER_DIRECTORY = uuid.UUID(int=7)

# add_voter() must add the node that fetch() simulates.
assert FOLLOWER == NEW_VOTER
assert FOLLOWER_DIRECTORY == NEW_VOTER_DIRECTORY


class Progress(NamedTuple):
    replica_id: int
    end_offset: int
    fetched_ms: int
    caught_up_ms: int


def get_progress(replica: ReplicaState) -> Progress:
    return Progress(
        replica.replica_id, replica.log_end_offset, replica.last_fetch_timestamp, replica.last_caught_up_timestamp
    )


async def assert_write_succeeds(peer: Peer, controller_id: int) -> None:
    reply = await peer.reply(build_controller_registration(controller_id))
    assert reply.outcome == "NONE"


def start_write(nursery: trio.Nursery, peer: Peer) -> trio.Event:
    """Write one record in the background. Return an event that is set once it is committed."""
    committed = trio.Event()

    async def write() -> None:
        await assert_write_succeeds(peer, controller_id=1)
        committed.set()

    nursery.start_soon(write)
    return committed


async def add_real_voter(peer: Peer) -> int:
    """Let a node catch up and become a voter. Return its log end offset."""
    await catch_up(peer)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(add_voter, peer)
        await trio.testing.wait_all_tasks_blocked()
        # The record that adds the voter already needs that voter's acknowledgement.
        end_offset = await catch_up(peer)
    assert list_voter_ids(peer) == [LEADER_ID, NEW_VOTER]
    return end_offset


async def test_only_a_fetcher_with_a_replica_id_is_listed_as_observer() -> None:
    async with running_controller() as peer:
        await fetch(peer, epoch=FIRST_EPOCH, offset=3, last_epoch=FIRST_EPOCH)
        await fetch(peer, epoch=FIRST_EPOCH, offset=5, last_epoch=FIRST_EPOCH, replica_id=NO_REPLICA_ID)
        partition, _ = await describe_quorum(peer)
        (observer,) = partition.observers
        assert get_progress(observer) == Progress(FOLLOWER, end_offset=3, fetched_ms=NOW_MS, caught_up_ms=NEVER)
        assert observer.replica_directory_id == FOLLOWER_DIRECTORY


async def test_lagging_observer_is_reported_as_caught_up_at_the_end_of_the_log() -> None:
    async with running_controller() as peer:
        await fetch(peer, epoch=FIRST_EPOCH, offset=3, last_epoch=FIRST_EPOCH)
        end_offset = await catch_up(peer)
        partition, _ = await describe_quorum(peer)
        (observer,) = partition.observers
        assert get_progress(observer) == Progress(FOLLOWER, end_offset, fetched_ms=NOW_MS, caught_up_ms=NOW_MS)
        assert [replica.replica_id for replica in partition.current_voters] == [LEADER_ID]


async def test_new_leader_knows_no_observers() -> None:
    async with running_controller() as peer:
        await catch_up(peer)
        peer.controller.resign()
        await peer.controller.lead()
        partition, _ = await describe_quorum(peer)
        assert partition.observers == []


@pytest.mark.parametrize(
    "committer", [None, HeldCommitter(holding=False)], ids=["synchronous local commit", "asynchronous local commit"]
)
async def test_write_is_committed_once_the_real_voter_has_fetched_it(committer: HeldCommitter | None) -> None:
    async with running_controller(dial=build_probe(), committer=committer) as peer, trio.open_nursery() as nursery:
        end_offset = await add_real_voter(peer)
        committed = start_write(nursery, peer)
        await trio.testing.wait_all_tasks_blocked()
        assert not committed.is_set()

        result = await fetch(peer, epoch=FIRST_EPOCH, offset=end_offset, last_epoch=FIRST_EPOCH)
        assert result.high_watermark == end_offset
        assert [batch.base_offset for batch in decode_batches(result)] == [end_offset]
        assert not committed.is_set()

        await fetch(peer, epoch=FIRST_EPOCH, offset=end_offset + 1, last_epoch=FIRST_EPOCH)
        await trio.testing.wait_all_tasks_blocked()
        assert committed.is_set()
        partition, _ = await describe_quorum(peer)
        assert partition.high_watermark == end_offset + 1
        offsets = [(voter.replica_id, voter.log_end_offset) for voter in partition.current_voters]
        assert offsets == [(LEADER_ID, end_offset + 1), (NEW_VOTER, end_offset + 1)]


async def test_acknowledging_fetch_returns_the_new_high_watermark_at_once(
    autojump_clock: trio.testing.MockClock,
) -> None:
    async with running_controller(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end_offset = await add_real_voter(peer)
        start_write(nursery, peer)
        await trio.testing.wait_all_tasks_blocked()
        start = trio.current_time()
        result = await fetch(
            peer,
            epoch=FIRST_EPOCH,
            offset=end_offset + 1,
            last_epoch=FIRST_EPOCH,
            high_watermark=end_offset,
            max_wait_ms=500,
        )
        assert result.high_watermark == end_offset + 1
        assert trio.current_time() == start


async def test_voter_id_with_another_directory_is_an_observer() -> None:
    async with running_controller(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end_offset = await add_real_voter(peer)
        committed = start_write(nursery, peer)
        await trio.testing.wait_all_tasks_blocked()
        await fetch(
            peer, epoch=FIRST_EPOCH, offset=end_offset + 1, last_epoch=FIRST_EPOCH, directory_id=OTHER_DIRECTORY
        )
        await trio.testing.wait_all_tasks_blocked()
        assert not committed.is_set()
        partition, _ = await describe_quorum(peer)
        assert [replica.replica_directory_id for replica in partition.observers] == [OTHER_DIRECTORY]
        # Commit the background write, so that the nursery can exit.
        await fetch(peer, epoch=FIRST_EPOCH, offset=end_offset + 1, last_epoch=FIRST_EPOCH)


async def test_simulated_voter_still_acknowledges_when_another_directory_fetches_with_its_id() -> None:
    async with running_controller(voters=(LEADER_ID, NEW_VOTER), register=[f"{NEW_VOTER}=4.4"]) as peer:
        await catch_up(peer, directory_id=OTHER_DIRECTORY)
        await assert_write_succeeds(peer, controller_id=1)


async def test_simulated_voters_acknowledge_at_once() -> None:
    async with running_controller(voters=(LEADER_ID, 3001), register=["3001=4.4"], dial=build_probe()) as peer:
        await assert_write_succeeds(peer, controller_id=1)

        await catch_up(peer)
        assert await add_voter(peer) == ErrorCode.NONE
        # Two of three voters are simulated.
        await assert_write_succeeds(peer, controller_id=2)


async def test_removal_of_the_leader_is_committed_by_the_remaining_real_voter() -> None:
    async with running_controller(dial=build_probe()) as peer, trio.open_nursery() as nursery:
        end_offset = await add_real_voter(peer)
        codes: list[int] = []

        async def remove_self() -> None:
            codes.append(await remove_voter(peer, voter_id=LEADER_ID))

        nursery.start_soon(remove_self)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == []
        await fetch(peer, epoch=FIRST_EPOCH, offset=end_offset + 1, last_epoch=FIRST_EPOCH)
        await trio.testing.wait_all_tasks_blocked()
        assert codes == [ErrorCode.NONE]
