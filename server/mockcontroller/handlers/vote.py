"""Vote, key 52, versions 0–2, controller listener. KIP-595, KIP-853; pre-votes are KIP-996.

A real node requests votes when its leader has not responded for 2 s.

Errors of the whole request: CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER;
INCONSISTENT_CLUSTER_ID (104); INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.  Errors of the
partition: FENCED_LEADER_EPOCH (74) for an epoch that is over; 42 for one close to the last that an int32 can name.

A later epoch ends the leadership of this node. The vote is granted if there is no leader, to the first candidate of an
epoch that has all of this node's log. A pre-vote changes nothing.

Unlike a real node, the mock denies a candidate that needs it for a majority. The mock never fetches, so that leader
could commit nothing.
"""

from __future__ import annotations

from kafkaproto.messages import VoteResponse
from kafkaproto.messages.vote_request import PartitionData as Candidate
from kafkaproto.messages.vote_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.quorum.raft_responses import check_new_epoch, respond_as_voter
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch


@decides_itself(ApiKey.VOTE)
def vote(node: NodeState, context: RequestContext) -> ControllerResult:
    """Whether the candidate has this node's vote."""

    def decide(candidate: Candidate) -> PartitionData:
        node.raft.record_voter_contact(candidate.replica_id, candidate.replica_directory_id, node.live_voters())
        rejection = check_new_epoch(node, candidate.replica_epoch)
        if rejection is not None:
            return PartitionData(error_code=int(rejection))
        if not candidate.pre_vote:
            node.raft.adopt_leader(LeaderAndEpoch(candidate.replica_epoch))
        return PartitionData(vote_granted=_grants(node, candidate))

    return respond_as_voter(node, context, VoteResponse, decide)


def _grants(node: NodeState, candidate: Candidate) -> bool:
    raft = node.raft
    own = raft.log.end_of_epoch(raft.epoch).epoch, raft.log.end_offset
    if raft.leader_id != NO_LEADER or (candidate.last_offset_epoch, candidate.last_offset) < own:
        return False
    real = candidate.replica_id in node.voter_ids and candidate.replica_id in raft.real
    if real and not raft.remote_voters_have_majority(node.voter_ids):
        return False
    return candidate.pre_vote or raft.vote((candidate.replica_id, candidate.replica_directory_id))
