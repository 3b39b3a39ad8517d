"""Vote, BeginQuorumEpoch and EndQuorumEpoch, keys 52 to 54, as real controllers answered them (N3)."""

from __future__ import annotations

from typing import Any

import pytest
import trio

from kafkaproto.messages import (
    BeginQuorumEpochResponse,
    EndQuorumEpochResponse,
    VoteResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.controller.harness import HOST, PORT, Peer, running
from tests.unit.handlers.election_requests import OTHER, SELF, THIRD, build_begin_epoch, build_end_epoch, build_vote

THREE: dict[str, Any] = {"voters": (SELF, OTHER, THIRD)}

Found = tuple[int, int, int, bool, list[tuple[int, str, int]]]


async def ask(peer: Peer, candidate_id: int, epoch: int, **fields: Any) -> Found:
    """Error, leader, its epoch, whether the vote is granted, and where the leader is."""
    answer = await peer.ask(VoteResponse, build_vote(candidate_id, epoch, **fields), 2)
    assert answer.error_code == ErrorCode.NONE
    (found,) = answer.topics[0].partitions
    at = [(one.node_id, one.host, one.port) for one in answer.node_endpoints]
    return found.error_code, found.leader_id, found.leader_epoch, found.vote_granted, at


async def begin(peer: Peer, leader_id: int, epoch: int) -> tuple[int, int, int, list[str]]:
    answer = await peer.ask(BeginQuorumEpochResponse, build_begin_epoch(leader_id, epoch), 1)
    (found,) = answer.topics[0].partitions
    return found.error_code, found.leader_id, found.leader_epoch, [one.host for one in answer.node_endpoints]


HERE = [(SELF, HOST, PORT)]


@pytest.mark.parametrize("pre_vote", [False, True])
async def test_a_leader_votes_for_nobody_in_its_epoch(pre_vote: bool) -> None:
    async with running(THREE) as peer:
        assert await ask(peer, OTHER, 1, pre_vote=pre_vote) == (0, SELF, 1, False, HERE)
        assert await ask(peer, OTHER, 0, pre_vote=pre_vote) == (74, SELF, 1, False, HERE)
        assert peer.controller.state.is_active


async def test_a_later_epoch_ends_the_leadership() -> None:
    """The first candidate with the whole log has the vote; writes get 41 then."""
    async with running(THREE) as peer:
        assert await ask(peer, OTHER, 5) == (0, -1, 5, True, [])
        assert await ask(peer, OTHER, 5) == (0, -1, 5, True, [])
        assert await ask(peer, THIRD, 5) == (0, -1, 5, False, [])
        assert not peer.controller.state.is_active
        assert await peer.retire_code(OTHER) == 41


async def test_a_candidate_without_the_whole_log_has_no_vote() -> None:
    async with running(THREE) as peer:
        end = peer.controller.log.end_offset
        assert await ask(peer, OTHER, 5, last_offset=end - 1) == (0, -1, 5, False, [])
        assert await ask(peer, THIRD, 5, last_offset=end) == (0, -1, 5, True, [])


async def test_a_pre_vote_changes_nothing() -> None:
    """Also one for a later epoch. Who resigned grants it, and goes on naming itself."""
    async with running(THREE) as peer:
        assert await ask(peer, OTHER, 5, pre_vote=True) == (0, SELF, 1, False, HERE)
        assert peer.controller.state.is_active
        peer.controller.state.raft.vacate()
        for candidate in (OTHER, THIRD):
            assert await ask(peer, candidate, 1, pre_vote=True) == (0, SELF, 1, True, HERE)


async def test_who_was_elected_is_followed() -> None:
    async with running(THREE) as peer:
        assert await begin(peer, OTHER, 2) == (0, OTHER, 2, ["there"])
        assert not peer.controller.state.is_active
        assert await begin(peer, OTHER, 2) == (0, OTHER, 2, ["there"])
        assert await begin(peer, THIRD, 2) == (42, OTHER, 2, ["there"])
        assert await begin(peer, THIRD, 1) == (74, OTHER, 2, ["there"])
        assert await ask(peer, THIRD, 2) == (0, OTHER, 2, False, [(OTHER, "there", 9095)])


async def test_nobody_is_not_followed() -> None:
    async with running(THREE) as peer:
        assert await begin(peer, -1, 2) == (42, SELF, 1, [HOST])
        assert peer.controller.state.is_active


async def test_the_last_epochs_are_left_for_elections_here() -> None:
    """After the last one that an int32 can name, no answer of the node could be written any more."""
    async with running(THREE) as peer:
        last = 2**31 - 1
        assert await ask(peer, OTHER, last) == (42, SELF, 1, False, HERE)
        assert await begin(peer, OTHER, last) == (42, SELF, 1, [HOST])
        assert peer.controller.state.is_active


async def test_the_end_of_an_epoch_is_noted() -> None:
    async with running(THREE) as peer:
        for epoch, code in ((1, 0), (0, 74), (2, 75)):
            answer = await peer.ask(EndQuorumEpochResponse, build_end_epoch(SELF, epoch), 1)
            (found,) = answer.topics[0].partitions
            assert found.error_code == code
            assert found.leader_id == SELF
            assert found.leader_epoch == 1
            assert [one.host for one in answer.node_endpoints] == [HOST]


@pytest.mark.parametrize(
    ("request_", "response"),
    [
        (build_vote(OTHER, 1), VoteResponse),
        (build_begin_epoch(OTHER, 1), BeginQuorumEpochResponse),
        (build_end_epoch(OTHER, 1), EndQuorumEpochResponse),
    ],
    ids=["vote", "begin", "end"],
)
async def test_refusals_of_the_whole_request(request_: Any, response: Any) -> None:
    async with running(THREE) as peer:
        version = 1
        request_.cluster_id = "another"
        assert (await peer.ask(response, request_, version)).error_code == ErrorCode.INCONSISTENT_CLUSTER_ID
        request_.cluster_id = None
        request_.topics[0].topic_name = "another"
        assert (await peer.ask(response, request_, version)).error_code == ErrorCode.INVALID_REQUEST
    async with running(THREE, authorizer=lambda principal, operation: False) as peer:
        assert (await peer.ask(response, request_, version)).error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_where_nobody_wins_the_node_leads_again(autojump_clock: trio.testing.MockClock) -> None:
    """A stray candidate takes the leadership for a moment only."""
    async with running() as peer:
        assert await ask(peer, 9999, 7) == (0, -1, 7, True, [])
        await trio.sleep(2)
        state = peer.controller.state
        assert state.is_active is True
        assert state.epoch == 8
