"""Tests that the mock's quorum votes for only one remote candidate in each epoch."""

from uuid import UUID

from mockcontroller.metadata.quorum import ReplicaKey
from mockcontroller.state.raft import NO_LEADER, Raft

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
