"""Tests elections in a quorum of the mock and one remote voter, whose vote and fetches it needs in order to lead (N3).

`RemoteVoter` responds to the mock's requests. `fetch` and `catch_up` send that voter's fetches, and `add_voter` adds
it to the voter set.

Requirement ids, such as N3, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio
import trio.testing

from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    EnvelopeResponse,
    FetchRequest,
    FetchResponse,
    FetchSnapshotRequest,
    FetchSnapshotResponse,
    UpdateFeaturesRequest,
    VoteRequest,
    VoteResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_response import FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData
from kafkaproto.messages.fetch_snapshot_request import PartitionSnapshot, TopicSnapshot
from kafkaproto.messages.vote_response import PartitionData as VotePartition
from kafkaproto.messages.vote_response import TopicData as VoteTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER, Raft
from tests.mock.controller.fetching import catch_up, fetch
from tests.mock.controller.quorums import (
    NEW_VOTER,
    NEW_VOTER_ADDRESS,
    NEW_VOTER_DIRECTORY,
    add_voter,
    build_probe,
    list_voter_ids,
    remove_voter,
)
from tests.mock.handlers.election_requests import build_vote
from tests.support.mocks.controller_harness import Peer, build_controller_registration, running_controller

MOCK_ID = 3000
"""The mock's default node id."""
FIRST_EPOCH = 1
CHECK_QUORUM_TIMEOUT_S = 3
"""As in Kafka, a leader resigns if a majority has not fetched for 1.5 times the fetch timeout of 2 s."""
POLL_INTERVAL_S = 0.5
"""How often the mock polls the voters while there is no leader."""
DISCOVERY_WAIT_S = 3
"""Enough for the next poll even while a remote node leads, when the interval is 2 s."""
MARGIN_S = 0.1


class RemoteVoter:
    """Simulates the real voter ``NEW_VOTER``, and records the names of the requests that it receives."""

    def __init__(self) -> None:
        self.is_up = True
        self.leader_id = MOCK_ID
        self.epoch = FIRST_EPOCH
        self.grants_votes = True
        self.requests: list[str] = []

    async def ask(self, host: str, port: int, seconds: float, request: Message, response_class: type[Any], /) -> Any:
        """Respond to a Fetch or Vote from the mock, or return None if the voter is down."""
        assert (host, port) == NEW_VOTER_ADDRESS
        await trio.lowlevel.checkpoint()
        self.requests.append(type(request).__name__)
        if not self.is_up:
            return None
        if isinstance(request, FetchRequest):
            leader = LeaderIdAndEpoch(leader_id=self.leader_id, leader_epoch=self.epoch)
            topic = FetchableTopicResponse(
                partitions=[PartitionData(error_code=ErrorCode.FENCED_LEADER_EPOCH, current_leader=leader)]
            )
            endpoints = [NodeEndpoint(node_id=self.leader_id, host=host, port=port)]
            return FetchResponse(responses=[topic], node_endpoints=endpoints)
        assert isinstance(request, VoteRequest)
        candidate = request.topics[0].partitions[0]
        assert candidate.last_offset_epoch < candidate.replica_epoch, "Kafka rejects such a request"
        self.epoch = candidate.replica_epoch
        self.leader_id = NO_LEADER
        partition = VotePartition(vote_granted=self.grants_votes, leader_epoch=self.epoch, leader_id=NO_LEADER)
        return VoteResponse(topics=[VoteTopic(partitions=[partition])])


@asynccontextmanager
async def running_with_remote_voter() -> AsyncIterator[tuple[Peer, RemoteVoter]]:
    """Run a mock whose second voter is remote and has fetched the whole log."""
    voter = RemoteVoter()
    async with running_controller(dial=build_probe(), ask=voter.ask) as peer:
        await catch_up(peer)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(add_voter, peer)
            await trio.testing.wait_all_tasks_blocked()
            await catch_up(peer)
        assert list_voter_ids(peer) == [MOCK_ID, NEW_VOTER]
        yield peer, voter


async def lose_elections_for_a_minute(peer: Peer, voter: RemoteVoter) -> None:
    voter.grants_votes = False
    peer.controller.hand_over()
    await trio.sleep(60)


async def remove_mock_from_the_voters(peer: Peer) -> None:
    """Commit the removal, and wait for the mock's resignation, which follows half a second later."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(remove_voter, peer, MOCK_ID)
        await trio.testing.wait_all_tasks_blocked()
        await catch_up(peer)
    await trio.sleep(1)


async def elect_remote_voter(voter: RemoteVoter, *, epoch: int) -> None:
    """Make the voter report itself as leader, and wait until the mock has polled it."""
    voter.leader_id = NEW_VOTER
    voter.epoch = epoch
    await trio.sleep(DISCOVERY_WAIT_S)


async def test_mock_leads_with_the_votes_of_a_majority(autojump_clock: trio.testing.MockClock) -> None:
    async with running_with_remote_voter() as (peer, voter):
        assert voter.requests == []
        peer.controller.hand_over()
        await trio.sleep(DISCOVERY_WAIT_S)
        assert voter.requests == ["FetchRequest", "VoteRequest"]
        assert peer.controller.state.leads
        assert peer.controller.state.epoch == voter.epoch == FIRST_EPOCH + 1


async def test_mock_without_a_majority_of_votes_retries_with_a_backoff(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, voter):
        await lose_elections_for_a_minute(peer, voter)
        assert not peer.controller.state.leads
        # The pause doubles up to 8 s, which allows about ten elections in a minute.
        assert 5 < voter.requests.count("VoteRequest") < 15


@pytest.mark.parametrize("max_wait_ms", [0, 500])
async def test_fetch_without_a_leader_fails_after_its_maximum_wait(autojump_clock, max_wait_ms) -> None:
    """Nodes fetch again without a pause, so the error is delayed."""
    async with running_with_remote_voter() as (peer, voter):
        await lose_elections_for_a_minute(peer, voter)
        start = trio.current_time()
        partition = await fetch(peer, peer.controller.state.epoch, max_wait_ms=max_wait_ms)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert trio.current_time() == start + max_wait_ms / 1000


async def test_returning_voter_is_asked_for_its_vote_despite_the_backoff(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, voter):
        await lose_elections_for_a_minute(peer, voter)
        voter.is_up = False
        await trio.sleep(60)
        assert not peer.controller.state.leads

        voter.is_up = True
        voter.grants_votes = True
        await trio.sleep(2 * POLL_INTERVAL_S)
        assert peer.controller.state.leads


async def test_leader_resigns_and_fails_a_waiting_write_when_the_voter_stops_fetching(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, voter), trio.open_nursery() as nursery:
        voter.is_up = False
        outcomes: list[str] = []

        async def write() -> None:
            reply = await peer.reply(build_controller_registration(controller_id=1))
            outcomes.append(reply.outcome)

        nursery.start_soon(write)
        await trio.sleep(CHECK_QUORUM_TIMEOUT_S - MARGIN_S)
        assert peer.controller.state.is_active is True
        assert outcomes == []
        await trio.sleep(2 * MARGIN_S)
        assert peer.controller.state.is_active is False
        assert outcomes == ["NOT_CONTROLLER"]


async def test_resigned_leader_leads_steadily_once_the_voter_returns(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, voter):
        voter.is_up = False
        # This write waits until the leader resigns.
        reply = await peer.reply(build_controller_registration(controller_id=1))
        assert reply.outcome == "NOT_CONTROLLER"
        await trio.sleep(MARGIN_S)

        voter.is_up = True
        await trio.sleep(3 * POLL_INTERVAL_S)
        assert peer.controller.state.leads

        # A voter that fetches keeps the leader active.
        epoch = peer.controller.state.epoch
        for _ in range(20):
            await catch_up(peer)
            await trio.sleep(0.5)
        assert peer.controller.state.is_active is True
        assert peer.controller.state.epoch == epoch


async def test_snapshot_fetches_keep_the_leader_active(mock_clock: trio.testing.MockClock) -> None:
    """A large snapshot takes longer than the fetch timeout."""
    partition = PartitionSnapshot(current_leader_epoch=FIRST_EPOCH, replica_directory_id=NEW_VOTER_DIRECTORY)
    topic = TopicSnapshot(name="__cluster_metadata", partitions=[partition])
    async with running_with_remote_voter() as (peer, _):
        for _second in range(CHECK_QUORUM_TIMEOUT_S + 2):
            mock_clock.jump(1)
            await peer.send(
                FetchSnapshotResponse, FetchSnapshotRequest(replica_id=NEW_VOTER, topics=[topic]), version=1
            )
        assert peer.controller.state.is_active is True
        assert peer.controller.state.epoch == FIRST_EPOCH


async def test_fetches_from_another_directory_do_not_keep_the_leader_active(
    autojump_clock: trio.testing.MockClock,
) -> None:
    async with running_with_remote_voter() as (peer, voter):
        voter.is_up = False
        for _second in range(CHECK_QUORUM_TIMEOUT_S + 2):
            await trio.sleep(1)
            await fetch(peer, epoch=FIRST_EPOCH, offset=1, last_epoch=FIRST_EPOCH, directory_id=uuid.UUID(int=7))
        assert not peer.controller.state.is_active


async def test_new_voter_that_stops_fetching_ends_the_majority(autojump_clock: trio.testing.MockClock) -> None:
    """It fetched only as an observer, so the record that adds it is never committed."""
    async with running_controller(dial=build_probe(), ask=RemoteVoter().ask) as peer, trio.open_nursery() as nursery:
        await catch_up(peer)
        nursery.start_soon(add_voter, peer)
        await trio.sleep(CHECK_QUORUM_TIMEOUT_S - MARGIN_S)
        assert list_voter_ids(peer) == [MOCK_ID, NEW_VOTER]
        assert peer.controller.state.epoch == FIRST_EPOCH
        assert peer.controller.state.committed.end_offset < peer.controller.log.end_offset

        await trio.sleep(2 * MARGIN_S)
        assert list_voter_ids(peer) == [MOCK_ID, NEW_VOTER]
        assert not peer.controller.state.is_active


async def test_removed_leader_reports_itself_until_another_is_elected(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, _):
        await remove_mock_from_the_voters(peer)
        partition = await fetch(peer, epoch=FIRST_EPOCH, offset=1, last_epoch=FIRST_EPOCH)
        assert partition.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert partition.current_leader.leader_id == MOCK_ID
        assert partition.current_leader.leader_epoch == FIRST_EPOCH


async def test_removed_leader_discovers_the_remote_leader(autojump_clock) -> None:
    """No leader announces itself to a removed node, so the node polls the voters."""
    async with running_with_remote_voter() as (peer, voter):
        await remove_mock_from_the_voters(peer)
        await elect_remote_voter(voter, epoch=FIRST_EPOCH + 1)

        partition = await fetch(peer, epoch=FIRST_EPOCH, offset=1, last_epoch=FIRST_EPOCH)
        assert partition.error_code == ErrorCode.FENCED_LEADER_EPOCH
        assert partition.current_leader.leader_id == NEW_VOTER
        assert partition.current_leader.leader_epoch == FIRST_EPOCH + 1
        assert peer.controller.state.leader_address == NEW_VOTER_ADDRESS
        assert "VoteRequest" not in voter.requests


async def test_removed_leader_keeps_polling_for_later_epochs(autojump_clock) -> None:
    async with running_with_remote_voter() as (peer, voter):
        await remove_mock_from_the_voters(peer)
        await elect_remote_voter(voter, epoch=2)
        await elect_remote_voter(voter, epoch=4)
        assert peer.controller.state.epoch == 4


async def test_absent_voter_that_starts_completes_the_majority(autojump_clock) -> None:
    raft = Raft()
    raft.dead.add(NEW_VOTER)
    raft.addresses[NEW_VOTER] = NEW_VOTER_ADDRESS
    voters = f"{MOCK_ID},{NEW_VOTER}"
    async with running_controller(raft=raft, ask=RemoteVoter().ask, quorum="static", voters=voters) as peer:
        assert raft.leader_id == NO_LEADER

        await peer.send(VoteResponse, build_vote(NEW_VOTER, raft.epoch, pre_vote=True), version=2)
        await trio.sleep(DISCOVERY_WAIT_S)
        await catch_up(peer)

        assert peer.controller.state.is_active


async def test_voter_without_an_address_is_reported_and_never_dialled(autojump_clock, caplog):
    raft = Raft()
    raft.dead.add(NEW_VOTER)
    voter = RemoteVoter()
    async with running_controller(raft=raft, ask=voter.ask, quorum="static", voters=f"{MOCK_ID},{NEW_VOTER}") as peer:
        await peer.send(VoteResponse, build_vote(NEW_VOTER, raft.epoch, pre_vote=True), version=2)
        await trio.sleep(DISCOVERY_WAIT_S)

    assert raft.leader_id == NO_LEADER
    assert voter.requests == []
    assert f"--register {NEW_VOTER}=RELEASE@HOST:PORT" in caplog.text


async def test_broker_advertises_the_versions_of_a_remote_leader(autojump_clock):
    async def dial(*_):
        return ApiVersionsResponse(api_keys=[ApiVersion(api_key=ApiKey.UPDATE_FEATURES, max_version=1)])

    async with running_with_remote_voter() as (peer, voter):
        node = peer.controller.state
        node.dial = dial
        node.raft.broker_state.endpoints[node.node_id] = ()
        await remove_mock_from_the_voters(peer)
        await elect_remote_voter(voter, epoch=2)
        response = await peer.send(ApiVersionsResponse, ApiVersionsRequest(), kind="broker")

    assert ApiVersion(api_key=ApiKey.UPDATE_FEATURES, max_version=1) in response.api_keys


async def test_version_that_a_remote_leader_lacks_closes_the_connection(autojump_clock):
    async def ask(host, port, seconds, request, response_class):
        if response_class is EnvelopeResponse:
            return EnvelopeResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
        return await voter.ask(host, port, seconds, request, response_class)

    async with running_with_remote_voter() as (peer, voter):
        peer.controller.state.ask = ask
        await remove_mock_from_the_voters(peer)
        await elect_remote_voter(voter, epoch=2)
        reply = await peer.reply(UpdateFeaturesRequest(), version=2, kind="broker")

    assert reply.reason == "the active controller does not serve version 2 of UpdateFeatures"
    assert reply.spoil(b"the response") == b""
