"""Tests that the mock's quorum votes for only one remote candidate in each epoch."""

from uuid import UUID

import trio

from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.messages import VoteResponse
from mockcontroller.state.raft import NO_LEADER, Raft
from tests.mock.controller.quorums import running_quorum
from tests.mock.handlers.election_requests import build_vote
from tests.support.mocks.controller_harness import running_controller

EPOCH = 5
WINNER_ID = 3003
WINNER = ReplicaKey(WINNER_ID, UUID(int=103))
RIVAL = ReplicaKey(3004, UUID(int=104))


def test_vote_lasts_until_the_next_epoch_although_its_leader_becomes_known():
    raft = Raft(epoch=EPOCH)
    assert raft.vote(WINNER)

    raft.begin_epoch(WINNER_ID, EPOCH)
    assert not raft.vote(RIVAL)

    raft.begin_epoch(NO_LEADER, EPOCH + 1)
    assert raft.vote(RIVAL)


async def is_granted(peer, epoch, *, pre_vote=False):
    response = await peer.send(VoteResponse, build_vote(WINNER_ID, epoch, pre_vote=pre_vote), version=2)
    return response.topics[0].partitions[0].vote_granted


async def test_follower_grants_no_vote_in_the_epoch_of_a_killed_leader(autojump_clock):
    async with running_quorum("3001=4.4,3000=4.4") as quorum:
        follower = quorum[3000]
        epoch = quorum.raft.epoch
        await quorum.kill(3001)
        assert not await is_granted(follower, epoch)
        assert not await is_granted(follower, epoch, pre_vote=True)

        await trio.sleep(2 * follower.controller.config.fetch_timeout_s)
        assert not await is_granted(follower, epoch)
        assert await is_granted(follower, epoch, pre_vote=True)
        assert await is_granted(follower, epoch + 1)


async def test_node_with_an_empty_log_grants_its_vote():
    raft = Raft()
    raft.dead.add(3001)
    async with running_controller(raft=raft, quorum="static", voters="3000,3001") as peer:
        assert raft.log.end_offset == 0
        assert await is_granted(peer, EPOCH)
