"""Tests Vote, BeginQuorumEpoch and EndQuorumEpoch against what real controllers return.

This covers N3 in docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from typing import NamedTuple

import pytest
import trio

from kafkaproto.messages import (
    BeginQuorumEpochResponse,
    EndQuorumEpochResponse,
    VoteResponse,
)
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.begin_quorum_epoch_request import LeaderEndpoint
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.state.raft import NO_LEADER
from tests.mock.controller.quorums import get_directory_id
from tests.mock.handlers.election_requests import (
    LOCAL_VOTER_ID,
    SECOND_VOTER_ID,
    THIRD_VOTER_ID,
    build_begin_epoch,
    build_end_epoch,
    build_vote,
)
from tests.support.mocks.controller_harness import HOST, PORT, Peer, running_controller

THREE_VOTERS = {"voters": (LOCAL_VOTER_ID, SECOND_VOTER_ID, THIRD_VOTER_ID)}
FIRST_EPOCH = 1
"""The epoch in which the controller under test, LOCAL_VOTER_ID, leads at the start of each test."""
NEW_LEADER_ENDPOINT = LeaderEndpoint(name="CONTROLLER", host="there", port=9095)
OWN_ENDPOINTS = [(LOCAL_VOTER_ID, HOST, PORT)]

each_election_request = pytest.mark.parametrize(
    ("build_request", "response_class"),
    [
        (build_vote, VoteResponse),
        (build_begin_epoch, BeginQuorumEpochResponse),
        (build_end_epoch, EndQuorumEpochResponse),
    ],
    ids=["vote", "begin", "end"],
)


class VoteResult(NamedTuple):
    """The fields of a Vote response. An endpoint is a node id, a host and a port."""

    error_code: int
    leader_id: int
    epoch: int
    granted: bool
    endpoints: list[tuple[int, str, int]]


class BeginEpochResult(NamedTuple):
    """The fields of a BeginQuorumEpoch response."""

    error_code: int
    leader_id: int
    epoch: int
    hosts: list[str]


DENIED_BY_LEADER = VoteResult(
    ErrorCode.NONE, leader_id=LOCAL_VOTER_ID, epoch=FIRST_EPOCH, granted=False, endpoints=OWN_ENDPOINTS
)
GRANTED_IN_EPOCH_5 = VoteResult(ErrorCode.NONE, leader_id=NO_LEADER, epoch=5, granted=True, endpoints=[])
DENIED_IN_EPOCH_5 = GRANTED_IN_EPOCH_5._replace(granted=False)
REJECTED_BY_LEADER = BeginEpochResult(
    ErrorCode.INVALID_REQUEST, leader_id=LOCAL_VOTER_ID, epoch=FIRST_EPOCH, hosts=[HOST]
)
FOLLOWING_OTHER = BeginEpochResult(ErrorCode.NONE, leader_id=SECOND_VOTER_ID, epoch=2, hosts=[NEW_LEADER_ENDPOINT.host])


async def request_vote(peer: Peer, candidate_id: int, *, epoch: int, **fields: object) -> VoteResult:
    """Send a Vote request of a candidate. ``fields`` are the further arguments of ``build_vote``."""
    response = await peer.send(VoteResponse, build_vote(candidate_id, epoch, **fields), version=2)
    assert response.error_code == ErrorCode.NONE
    (partition,) = response.topics[0].partitions
    endpoints = [(endpoint.node_id, endpoint.host, endpoint.port) for endpoint in response.node_endpoints]
    return VoteResult(
        error_code=partition.error_code,
        leader_id=partition.leader_id,
        epoch=partition.leader_epoch,
        granted=partition.vote_granted,
        endpoints=endpoints,
    )


async def begin_epoch(peer: Peer, leader_id: int, *, epoch: int) -> BeginEpochResult:
    """Announce a newly elected leader with BeginQuorumEpoch."""
    request = build_begin_epoch(leader_id, epoch)
    request.leader_endpoints = [NEW_LEADER_ENDPOINT]
    response = await peer.send(BeginQuorumEpochResponse, request, version=1)
    (partition,) = response.topics[0].partitions
    hosts = [endpoint.host for endpoint in response.node_endpoints]
    return BeginEpochResult(partition.error_code, partition.leader_id, partition.leader_epoch, hosts)


@pytest.mark.parametrize("pre_vote", [False, True])
async def test_leader_denies_votes_in_its_own_and_earlier_epochs(pre_vote: bool) -> None:
    async with running_controller(THREE_VOTERS) as peer:
        in_own_epoch = await request_vote(peer, SECOND_VOTER_ID, epoch=FIRST_EPOCH, pre_vote=pre_vote)
        in_earlier_epoch = await request_vote(peer, SECOND_VOTER_ID, epoch=FIRST_EPOCH - 1, pre_vote=pre_vote)

        assert in_own_epoch == DENIED_BY_LEADER
        assert in_earlier_epoch == DENIED_BY_LEADER._replace(error_code=ErrorCode.FENCED_LEADER_EPOCH)
        assert peer.controller.state.is_active


@pytest.mark.parametrize("build_request", [build_vote, build_begin_epoch], ids=["vote", "begin"])
@pytest.mark.parametrize(
    ("voter_id", "directory", "epoch", "error_code"),
    [
        (LOCAL_VOTER_ID, "own", 5, ErrorCode.NONE),
        (LOCAL_VOTER_ID, "zero", 5, ErrorCode.NONE),
        (-1, "other", 5, ErrorCode.NONE),
        (LOCAL_VOTER_ID, "other", 5, ErrorCode.INVALID_VOTER_KEY),
        (THIRD_VOTER_ID, "own", 5, ErrorCode.INVALID_VOTER_KEY),
        (THIRD_VOTER_ID, "zero", 5, ErrorCode.INVALID_VOTER_KEY),
        (THIRD_VOTER_ID, "other", FIRST_EPOCH - 1, ErrorCode.FENCED_LEADER_EPOCH),
    ],
)
async def test_recipient_is_checked_after_the_epoch_has_taken_effect(
    build_request, voter_id: int, directory: str, epoch: int, error_code: int
) -> None:
    async with running_controller(THREE_VOTERS) as peer:
        directory_ids = {"own": get_directory_id(peer, LOCAL_VOTER_ID), "zero": ZERO_UUID, "other": uuid.UUID(int=7)}
        request = build_request(SECOND_VOTER_ID, epoch)
        request.voter_id = voter_id
        request.topics[0].partitions[0].voter_directory_id = directory_ids[directory]

        reply = await peer.reply(request, version=1)

    (partition,) = reply.body.topics[0].partitions
    assert (partition.error_code, partition.leader_epoch) == (error_code, max(epoch, FIRST_EPOCH))


async def test_only_first_candidate_of_an_epoch_gets_the_vote() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        assert await request_vote(peer, SECOND_VOTER_ID, epoch=5) == GRANTED_IN_EPOCH_5
        assert await request_vote(peer, SECOND_VOTER_ID, epoch=5) == GRANTED_IN_EPOCH_5
        assert await request_vote(peer, THIRD_VOTER_ID, epoch=5) == DENIED_IN_EPOCH_5


async def test_vote_in_later_epoch_ends_the_leadership() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        await request_vote(peer, SECOND_VOTER_ID, epoch=5)

        assert not peer.controller.state.is_active
        assert await peer.unregister_controller(SECOND_VOTER_ID) == ErrorCode.NOT_CONTROLLER


async def test_candidate_with_shorter_log_is_denied_the_vote() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        end_offset = peer.controller.log.end_offset

        assert await request_vote(peer, SECOND_VOTER_ID, epoch=5, last_offset=end_offset - 1) == DENIED_IN_EPOCH_5
        assert await request_vote(peer, THIRD_VOTER_ID, epoch=5, last_offset=end_offset) == GRANTED_IN_EPOCH_5


async def test_pre_vote_for_later_epoch_does_not_end_the_leadership() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        assert await request_vote(peer, SECOND_VOTER_ID, epoch=5, pre_vote=True) == DENIED_BY_LEADER
        assert peer.controller.state.is_active


async def test_resigned_leader_grants_every_pre_vote_and_still_reports_itself_as_leader() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        peer.controller.state.raft.vacate()

        for candidate_id in (SECOND_VOTER_ID, THIRD_VOTER_ID):
            result = await request_vote(peer, candidate_id, epoch=FIRST_EPOCH, pre_vote=True)
            assert result == DENIED_BY_LEADER._replace(granted=True)


async def test_node_follows_newly_elected_leader() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        assert await begin_epoch(peer, SECOND_VOTER_ID, epoch=2) == FOLLOWING_OTHER
        assert not peer.controller.state.is_active
        assert await begin_epoch(peer, SECOND_VOTER_ID, epoch=2) == FOLLOWING_OTHER


@pytest.mark.parametrize(("epoch", "error_code"), [(2, ErrorCode.INVALID_REQUEST), (1, ErrorCode.FENCED_LEADER_EPOCH)])
async def test_follower_rejects_another_leader_of_the_same_or_an_earlier_epoch(epoch: int, error_code: int) -> None:
    async with running_controller(THREE_VOTERS) as peer:
        await begin_epoch(peer, SECOND_VOTER_ID, epoch=2)

        assert await begin_epoch(peer, THIRD_VOTER_ID, epoch=epoch) == FOLLOWING_OTHER._replace(error_code=error_code)


async def test_follower_denies_votes_and_reports_its_leader() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        await begin_epoch(peer, SECOND_VOTER_ID, epoch=2)

        result = await request_vote(peer, THIRD_VOTER_ID, epoch=2)

    leader_endpoints = [(SECOND_VOTER_ID, NEW_LEADER_ENDPOINT.host, NEW_LEADER_ENDPOINT.port)]
    assert result == VoteResult(
        ErrorCode.NONE, leader_id=SECOND_VOTER_ID, epoch=2, granted=False, endpoints=leader_endpoints
    )


async def test_begin_epoch_without_leader_is_rejected() -> None:
    async with running_controller(THREE_VOTERS) as peer:
        assert await begin_epoch(peer, NO_LEADER, epoch=2) == REJECTED_BY_LEADER
        assert peer.controller.state.is_active


async def test_largest_int32_epoch_is_rejected() -> None:
    """The node's next election would need a larger epoch, which no response could encode."""
    largest_epoch = 2**31 - 1
    async with running_controller(THREE_VOTERS) as peer:
        vote_result = await request_vote(peer, SECOND_VOTER_ID, epoch=largest_epoch)
        begin_result = await begin_epoch(peer, SECOND_VOTER_ID, epoch=largest_epoch)

        assert vote_result == DENIED_BY_LEADER._replace(error_code=ErrorCode.INVALID_REQUEST)
        assert begin_result == REJECTED_BY_LEADER
        assert peer.controller.state.is_active


@pytest.mark.parametrize(
    ("epoch", "error_code"),
    [
        pytest.param(FIRST_EPOCH, ErrorCode.NONE, id="current"),
        pytest.param(FIRST_EPOCH - 1, ErrorCode.FENCED_LEADER_EPOCH, id="earlier"),
        pytest.param(FIRST_EPOCH + 1, ErrorCode.UNKNOWN_LEADER_EPOCH, id="later"),
    ],
)
async def test_end_epoch_checks_the_epoch_and_reports_the_leader(epoch: int, error_code: int) -> None:
    async with running_controller(THREE_VOTERS) as peer:
        response = await peer.send(EndQuorumEpochResponse, build_end_epoch(LOCAL_VOTER_ID, epoch), version=1)
        assert peer.controller.state.is_active

    (partition,) = response.topics[0].partitions
    assert partition.error_code == error_code
    assert partition.leader_id == LOCAL_VOTER_ID
    assert partition.leader_epoch == FIRST_EPOCH
    assert [endpoint.host for endpoint in response.node_endpoints] == [HOST]


@each_election_request
async def test_request_for_another_cluster_is_rejected(build_request, response_class) -> None:
    request = build_request(SECOND_VOTER_ID, epoch=FIRST_EPOCH)
    request.cluster_id = "another"

    async with running_controller(THREE_VOTERS) as peer:
        response = await peer.send(response_class, request, version=1)

    assert response.error_code == ErrorCode.INCONSISTENT_CLUSTER_ID


@each_election_request
async def test_request_for_another_topic_is_rejected(build_request, response_class) -> None:
    request = build_request(SECOND_VOTER_ID, epoch=FIRST_EPOCH)
    request.cluster_id = None  # A null cluster id is not checked.
    request.topics[0].topic_name = "another"

    async with running_controller(THREE_VOTERS) as peer:
        response = await peer.send(response_class, request, version=1)

    assert response.error_code == ErrorCode.INVALID_REQUEST


@each_election_request
async def test_authorization_is_checked_before_the_topic(build_request, response_class) -> None:
    request = build_request(SECOND_VOTER_ID, epoch=FIRST_EPOCH)
    request.topics[0].topic_name = "another"

    async with running_controller(THREE_VOTERS, authorizer=lambda principal, operation: False) as peer:
        response = await peer.send(response_class, request, version=1)

    assert response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_node_leads_again_if_no_candidate_wins(autojump_clock: trio.testing.MockClock) -> None:
    stray_candidate_id = 9999
    async with running_controller() as peer:
        assert await request_vote(peer, stray_candidate_id, epoch=7) == GRANTED_IN_EPOCH_5._replace(epoch=7)

        await trio.sleep(2)  # Long enough for the node to start its own election, in the next epoch.

        assert peer.controller.state.is_active is True
        assert peer.controller.state.epoch == 8
