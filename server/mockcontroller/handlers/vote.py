"""Vote, key 52, versions 0–2, controller listener. KIP-595, KIP-853; pre-votes are KIP-996.

A real node requests votes when its leader has not responded for 2 s.

Errors of the whole request:

* CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER.
* INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
* INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.

The partition gets FENCED_LEADER_EPOCH (74) for an older epoch, and INVALID_REQUEST (42) for an epoch that is close to
the int32 maximum. After that, it gets INVALID_VOTER_KEY (125) if it names another voter id or directory id than this
node's.

A newer epoch ends the leadership of this node, even with error 125. In an epoch that has had no leader, the vote goes
to the first candidate whose log is at least as recent as this node's. A pre-vote changes nothing.

Unlike a real node, the mock denies its vote to a candidate that would need the mock for a majority. The mock never
fetches, so such a leader could commit nothing.
"""

from __future__ import annotations

from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.messages import VoteRequest, VoteResponse
from kafkaproto.messages.vote_request import PartitionData as Candidate
from kafkaproto.messages.vote_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.decisions.quorum.raft_responses import check_new_epoch, check_recipient, respond_as_voter
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch


@decides_itself(ApiKey.VOTE)
def vote(node: NodeState, context: RequestContext) -> ControllerResult:
    """Grant or deny this node's vote to a candidate."""
    request = context.request.body
    assert isinstance(request, VoteRequest)

    def respond_to_candidate(candidate: Candidate) -> PartitionData:
        node.raft.record_voter_contact(candidate.replica_id, candidate.replica_directory_id, node.live_voters())
        code = check_new_epoch(node, candidate.replica_epoch)
        if code is not None:
            return PartitionData(error_code=int(code))
        if not candidate.pre_vote:
            # The node enters the candidate's epoch, which has no leader yet.
            node.raft.adopt_leader(LeaderAndEpoch(candidate.replica_epoch))

        code = check_recipient(node, request.voter_id, candidate.voter_directory_id)
        if code is not None:
            return PartitionData(error_code=int(code))
        if candidate.pre_vote:
            return PartitionData(vote_granted=_is_electable(node, candidate))
        if not _is_electable(node, candidate):
            return PartitionData(vote_granted=False)
        is_granted = node.raft.vote(ReplicaKey(candidate.replica_id, candidate.replica_directory_id))
        return PartitionData(vote_granted=is_granted)

    return respond_as_voter(node, context, VoteResponse, respond_to_candidate)


def _is_electable(node: NodeState, candidate: Candidate) -> bool:
    """Return whether the candidate may get this node's vote, regardless of votes that the node has already cast."""
    raft = node.raft
    if raft.leader_id != NO_LEADER:
        return False

    # A follower trusts a killed leader until its fetch timeout.
    if node.trusts_leader and node.leader_id not in (NO_LEADER, node.node_id):
        return False

    # An epoch with records has had its leader, and must not get a second one. A pre-vote is for the next epoch.
    last_epoch = raft.log.last_epoch
    if last_epoch == raft.epoch and not candidate.pre_vote:
        return False

    # Logs are compared by their last epoch first, and then by their end offset.
    local_log_end = (last_epoch, raft.log.end_offset)
    candidate_log_end = (candidate.last_offset_epoch, candidate.last_offset)
    if candidate_log_end < local_log_end:
        return False

    is_remote_voter = candidate.replica_id in node.voter_ids and candidate.replica_id in raft.remote_voter_ids
    return not is_remote_voter or raft.remote_voters_have_majority(node.voter_ids)
