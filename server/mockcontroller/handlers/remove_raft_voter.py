"""RemoveRaftVoter, key 81, version 0, controller listener. KIP-853.

Errors, in this order: 31 without ALTER on CLUSTER; 104 another cluster's id; 6 where the node does not lead; 42 without
a valid id and directory id; 7 while another change waits; 35 at kraft.version 0; 7 while another change is uncommitted;
127 where no voter has this id and directory, or it is the only one; 7 where no majority of those left is alive. Success
carries no message, and is sent after the commit. The leader may be removed: it resigns a moment later.
"""

from __future__ import annotations

from kafkaproto.constants import AclOperation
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
    """Write the voters without that one."""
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
        return ControllerResult.reject(_response(*rejection))
    voters, key = node.live_voters(), (request.voter_id, request.voter_directory_id)
    left = [voter for voter in voters if (voter.voter_id, voter.directory_id) != key]
    if not left or len(left) == len(voters):
        why = (
            "it is the only voter"
            if not left
            else f"the voters are {changes.format_voters(voters)}, and none has these ids"
        )
        return ControllerResult.reject(
            _response(ErrorCode.VOTER_NOT_FOUND, f"voter {request.voter_id} can't be removed: {why}")
        )
    rejection = changes.report_no_majority(node, left)
    if rejection is not None:
        return ControllerResult.reject(_response(*rejection))
    return ControllerResult(
        RemoveRaftVoterResponse(error_message=None),
        (changes.voters_batch(left),),
        lost=_response(ErrorCode.NOT_LEADER_OR_FOLLOWER, ""),
    )


def _response(code: ErrorCode, text: str) -> RemoveRaftVoterResponse:
    return RemoveRaftVoterResponse(error_code=int(code), error_message=text)
