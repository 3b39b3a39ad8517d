"""A mock never leads beside a real voter: it asks them before, and names the one that leads (N3)."""

from __future__ import annotations

import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import trio
import trio.testing

from kafkaproto.messages import (
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    VoteRequest,
    VoteResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_response import FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, TopicSnapshot
from kafkaproto.messages.vote_response import PartitionData as VotePartition
from kafkaproto.messages.vote_response import TopicData as VoteTopic
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.controller.fetching import catch_up, fetch
from tests.unit.controller.harness import Peer, build_controller_registration, running
from tests.unit.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_ADDRESS,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    list_voter_ids,
    remove_voter,
)


class Elsewhere:
    """The real voter 9991: what it knows, whether it votes for the mock, and what it was asked."""

    def __init__(self) -> None:
        self.up = True
        self.leader_id = 3000
        self.epoch = 1
        self.votes = True
        self.asked: list[str] = []

    async def ask(self, host: str, port: int, seconds: float, request: Message, answer: type[Any], /) -> Any:
        assert (host, port) == NEW_VOTER_ADDRESS
        await trio.lowlevel.checkpoint()
        self.asked.append(type(request).__name__)
        if not self.up:
            return None
        if isinstance(request, FetchRequest):
            leader = LeaderIdAndEpoch(leader_id=self.leader_id, leader_epoch=self.epoch)
            topic = FetchableTopicResponse(partitions=[PartitionData(error_code=74, current_leader=leader)])
            at = [NodeEndpoint(node_id=self.leader_id, host=host, port=port)]
            return FetchResponse(responses=[topic], node_endpoints=at)
        assert isinstance(request, VoteRequest)
        self.epoch = request.topics[0].partitions[0].replica_epoch
        self.leader_id = -1
        found = VotePartition(vote_granted=self.votes, leader_epoch=self.epoch, leader_id=-1)
        return VoteResponse(topics=[VoteTopic(partitions=[found])])


@asynccontextmanager
async def with_real_voter() -> AsyncIterator[tuple[Peer, Elsewhere]]:
    """A mock and a real voter that has everything."""
    elsewhere = Elsewhere()
    async with running(dial=build_probe(), ask=elsewhere.ask) as peer:
        await catch_up(peer)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(add_voter, peer)
            await trio.testing.wait_all_tasks_blocked()
            await catch_up(peer)
        assert list_voter_ids(peer) == [3000, NEW_VOTER]
        yield peer, elsewhere


async def test_it_leads_with_the_votes_of_a_majority(autojump_clock: trio.testing.MockClock) -> None:
    async with with_real_voter() as (peer, elsewhere):
        assert elsewhere.asked == []
        peer.controller.hand_over()
        await trio.sleep(3)
        assert elsewhere.asked == ["FetchRequest", "VoteRequest"]
        assert peer.controller.state.leads
        assert peer.controller.state.epoch == elsewhere.epoch == 2


async def test_without_them_it_does_not_lead(autojump_clock: trio.testing.MockClock) -> None:
    """It tries again, less and less often."""
    async with with_real_voter() as (peer, elsewhere):
        elsewhere.votes = False
        peer.controller.hand_over()
        await trio.sleep(60)
        assert not peer.controller.state.leads
        assert (await fetch(peer, peer.controller.state.epoch)).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        # Nodes ask again without a pause, so they are kept waiting.
        began = trio.current_time()
        assert (
            await fetch(peer, peer.controller.state.epoch, max_wait_ms=500)
        ).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert trio.current_time() == began + 0.5
        assert 5 < elsewhere.asked.count("VoteRequest") < 15
        elsewhere.up = False
        await trio.sleep(60)
        assert not peer.controller.state.leads
        # One that is back is asked at once.
        elsewhere.up = elsewhere.votes = True
        await trio.sleep(1)
        assert peer.controller.state.leads


async def test_a_leader_without_a_majority_resigns(autojump_clock: trio.testing.MockClock) -> None:
    """As a real one, 3 s after it last heard of the voter that it needs. It leads again when that is back."""
    async with with_real_voter() as (peer, elsewhere), trio.open_nursery() as nursery:
        elsewhere.up = False
        codes: list[str] = []

        async def write() -> None:
            codes.append((await peer.reply(build_controller_registration(1))).outcome)

        nursery.start_soon(write)
        await trio.sleep(2.9)
        assert peer.controller.state.is_active is True
        assert codes == []
        await trio.sleep(0.2)
        assert peer.controller.state.is_active is False
        assert codes == ["NOT_CONTROLLER"]
        elsewhere.up = True
        await trio.sleep(1.5)
        assert peer.controller.state.leads
        # A voter that fetches keeps it in office.
        epoch = peer.controller.state.epoch
        for _ in range(20):
            await catch_up(peer)
            await trio.sleep(0.5)
        assert peer.controller.state.is_active is True
        assert peer.controller.state.epoch == epoch


async def test_a_voter_that_reads_a_snapshot_keeps_the_leader_in_office(mock_clock: trio.testing.MockClock) -> None:
    """A large one takes longer than the leader waits for a fetch."""
    partition = PartitionSnapshot(current_leader_epoch=1, replica_directory_id=NEW_VOTER_DIRECTORY)
    topic = TopicSnapshot(name="__cluster_metadata", partitions=[partition])
    async with with_real_voter() as (peer, _):
        for _ in range(5):
            mock_clock.jump(1)
            await peer.ask(FetchSnapshotResponse, FetchSnapshotRequest(replica_id=NEW_VOTER, topics=[topic]), 1)
        assert peer.controller.state.is_active is True
        assert peer.controller.state.epoch == 1


async def test_a_voter_that_lost_its_directory_is_gone(autojump_clock: trio.testing.MockClock) -> None:
    """The node that runs under its id instead acknowledges nothing."""
    async with with_real_voter() as (peer, elsewhere):
        elsewhere.up = False
        for _ in range(5):
            await trio.sleep(1)
            await fetch(peer, 1, 1, 1, directory_id=uuid.UUID(int=7))
        assert not peer.controller.state.is_active


async def test_a_voter_that_never_fetched_as_one_is_real_too(autojump_clock: trio.testing.MockClock) -> None:
    """It fetched as an observer, and ended as soon as it was to be a voter. So it never becomes one."""
    async with running(dial=build_probe(), ask=Elsewhere().ask) as peer, trio.open_nursery() as nursery:
        await catch_up(peer)
        nursery.start_soon(add_voter, peer)
        await trio.sleep(2.9)
        assert list_voter_ids(peer) == [3000, NEW_VOTER]
        assert peer.controller.state.epoch == 1
        assert peer.controller.state.committed.end_offset < peer.controller.log.end_offset
        await trio.sleep(0.2)
        assert list_voter_ids(peer) == [3000]
        assert peer.controller.state.epoch == 2
        assert peer.controller.state.is_active


async def test_a_leader_elsewhere_is_named(autojump_clock: trio.testing.MockClock) -> None:
    """Also one that nobody told this node of: after its own removal it asks."""
    async with with_real_voter() as (peer, elsewhere):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(remove_voter, peer, 3000)
            await trio.testing.wait_all_tasks_blocked()
            await catch_up(peer)
        await trio.sleep(1)
        # Nobody has been elected yet, so it goes on naming itself.
        found = await fetch(peer, 1, 1, 1)
        assert found.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert found.current_leader.leader_id == 3000
        assert found.current_leader.leader_epoch == 1
        elsewhere.leader_id = NEW_VOTER
        elsewhere.epoch = 2
        await trio.sleep(3)
        found = await fetch(peer, 1, 1, 1)
        assert found.error_code == ErrorCode.FENCED_LEADER_EPOCH
        assert found.current_leader.leader_id == NEW_VOTER
        assert found.current_leader.leader_epoch == 2
        assert peer.controller.state.leader_address == NEW_VOTER_ADDRESS
        assert "VoteRequest" not in elsewhere.asked
        # It goes on asking, since leaders change.
        elsewhere.epoch = 4
        await trio.sleep(3)
        assert peer.controller.state.epoch == 4
