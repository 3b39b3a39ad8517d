"""RemoveRaftVoter, key 81, version 0, controller listener. KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
3. NOT_LEADER_OR_FOLLOWER (6) if the node is not the leader.
4. INVALID_REQUEST (42) without a valid voter id and directory id.
5. REQUEST_TIMED_OUT (7) while another voter change is waiting for its new voter.
6. UNSUPPORTED_VERSION (35) at kraft.version 0.
7. REQUEST_TIMED_OUT (7) while another voter change is uncommitted.
8. VOTER_NOT_FOUND (127) if no voter has this id and directory id, or if it is the only voter.
9. REQUEST_TIMED_OUT (7) if no majority of the remaining voters acknowledges the change within the fetch timeout. The
   change stays in the log, so the leader loses its majority.

A successful response has no error message, and is sent after the commit. The leader may remove itself, and then
resigns.
"""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import RemoveRaftVoterRequest, RemoveRaftVoterResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum import voter_changes as changes
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.REMOVE_RAFT_VOTER, operation=AclOperation.ALTER)
def remove_raft_voter(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write the voter set without the requested voter."""
    request = context.request.body
    assert isinstance(request, RemoveRaftVoterRequest)
    rejection = changes.find_first_error(
        changes.check_cluster_id(node, request.cluster_id),
        changes.check_leader(node),
        changes.check_voter_key(request.voter_id, request.voter_directory_id),
        changes.check_no_pending_change(node),
        changes.check_dynamic_quorum(node),
        changes.check_voters_committed(node),
    )
    if rejection is not None:
        return _reject(*rejection)

    voters = node.live_voters()
    removed_key = (request.voter_id, request.voter_directory_id)
    remaining = [voter for voter in voters if (voter.voter_id, voter.directory_id) != removed_key]
    if not remaining:
        return _reject_voter(request.voter_id, "it is the only voter")
    if len(remaining) == len(voters):
        reason = f"the voters are {changes.format_voters(voters)}, and none has these ids"
        return _reject_voter(request.voter_id, reason)

    return ControllerResult(
        RemoveRaftVoterResponse(error_message=None),
        batches=(changes.voters_batch(remaining),),
        lost=_build_error_response(ErrorCode.NOT_LEADER_OR_FOLLOWER, message=""),
        time_limit=changes.build_time_limit(node, remaining, _build_error_response),
    )


def _reject_voter(voter_id: int, reason: str) -> ControllerResult:
    return _reject(ErrorCode.VOTER_NOT_FOUND, f"voter {voter_id} can't be removed: {reason}")


def _reject(code: ErrorCode, message: str) -> ControllerResult:
    return ControllerResult.reject(_build_error_response(code, message))


def _build_error_response(code: ErrorCode, message: str) -> RemoveRaftVoterResponse:
    return RemoveRaftVoterResponse(error_code=int(code), error_message=message)
