"""UpdateRaftVoter, key 82, version 0, controller listener. KIP-853; at kraft.version 0 from 4.1 on (KAFKA-16538).

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
3. FENCED_LEADER_EPOCH (74) for an earlier epoch than the leader's, and UNKNOWN_LEADER_EPOCH (75) for a later one.
4. NOT_LEADER_OR_FOLLOWER (6) if the node is not the leader.
5. INVALID_REQUEST (42) without a valid id and directory id, without an endpoint for the leader's listener, or with an
   invalid range of kraft.version.
6. REQUEST_TIMED_OUT (7) while another change waits for its new voter.
7. UNSUPPORTED_VERSION (35) before release 4.1 at kraft.version 0.
8. REQUEST_TIMED_OUT (7) while another change is not committed.
9. INVALID_REQUEST (42) if the range lacks the finalized kraft.version.
10. VOTER_NOT_FOUND (127) if no voter has this id and directory. At kraft.version 0 only the id counts.

Every response names the leader, except for CLUSTER_AUTHORIZATION_FAILED (31).

Success is sent before the commit. A record is written even if nothing changes, except at kraft.version 0, where a real
leader keeps the update in memory for a later upgrade and the mock does not.
"""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import UpdateRaftVoterRequest, UpdateRaftVoterResponse
from kafkaproto.messages.update_raft_voter_response import CurrentLeader
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.quorum import voter_changes as changes
from mockcontroller.decisions.quorum.raft_responses import check_epoch
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.UPDATE_RAFT_VOTER, operation=AclOperation.CLUSTER_ACTION)
def update_raft_voter(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write the voter set with the new endpoints and kraft.version range of the requested voter."""
    request = context.request.body
    assert isinstance(request, UpdateRaftVoterRequest)
    rejection = changes.find_first_error(
        changes.check_cluster_id(node, request.cluster_id),
        _check_leader_epoch(node, request.current_leader_epoch),
        changes.check_leader(node),
        changes.check_voter_key(request.voter_id, request.voter_directory_id),
        changes.check_endpoint(node, request.listeners),
        _check_range_is_valid(request),
        changes.check_no_pending_change(node),
        _check_quorum_allows_updates(node),
        changes.check_voters_committed(node),
        _check_range_has_finalized_level(node, request),
    )
    if rejection is not None:
        # The response has no field for an error message.
        code, _ = rejection
        return ControllerResult.reject(_build_response(node, code))

    is_static = node.pending.quorum.kraft_version == 0
    voters = []
    is_voter = False
    for voter in node.live_voters():
        # Voters of a static quorum are known by their ids alone.
        matches_directory = is_static or voter.directory_id == request.voter_directory_id
        if voter.voter_id == request.voter_id and matches_directory:
            is_voter = True
            voter = _apply_update(voter, request)
        voters.append(voter)
    if not is_voter:
        return ControllerResult.reject(_build_response(node, ErrorCode.VOTER_NOT_FOUND))

    batches = () if is_static else (changes.voters_batch(voters),)
    return ControllerResult(_build_response(node, ErrorCode.NONE), batches, waits=False)


def _apply_update(voter: Voter, request: UpdateRaftVoterRequest) -> Voter:
    feature = request.kraft_version_feature
    return voter._replace(
        endpoints=changes.endpoints(request.listeners),
        kraft_versions=(feature.min_supported_version, feature.max_supported_version),
    )


def _check_leader_epoch(node: NodeState, epoch: int) -> changes.Rejection | None:
    code = check_epoch(node, epoch)
    return None if code is None else (code, "")


def _check_range_is_valid(request: UpdateRaftVoterRequest) -> changes.Rejection | None:
    feature = request.kraft_version_feature
    if 0 <= feature.min_supported_version <= feature.max_supported_version:
        return None
    return ErrorCode.INVALID_REQUEST, ""


def _check_quorum_allows_updates(node: NodeState) -> changes.Rejection | None:
    """Reject an update in a static quorum, unless the release can upgrade such a quorum."""
    if is_since(node.config.release, KRAFT_VERSION_UPGRADE):
        return None
    return changes.check_dynamic_quorum(node)


def _check_range_has_finalized_level(node: NodeState, request: UpdateRaftVoterRequest) -> changes.Rejection | None:
    feature = request.kraft_version_feature
    if feature.min_supported_version <= node.pending.quorum.kraft_version <= feature.max_supported_version:
        return None
    return ErrorCode.INVALID_REQUEST, ""


def _build_response(node: NodeState, code: ErrorCode) -> UpdateRaftVoterResponse:
    leader = CurrentLeader(leader_id=node.leader_id, leader_epoch=node.epoch)
    if node.leader_address is not None:
        leader.host, leader.port = node.leader_address
    return UpdateRaftVoterResponse(error_code=int(code), current_leader=leader)
