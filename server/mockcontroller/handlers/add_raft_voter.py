"""AddRaftVoter, key 80, versions 0–1, controller listener. KIP-853; version 1 is KIP-1186.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
3. NOT_LEADER_OR_FOLLOWER (6) if the node is not the leader.
4. INVALID_REQUEST (42) without a valid voter id and directory id, or without an endpoint for the leader's listener.
5. REQUEST_TIMED_OUT (7) while another voter change is waiting for its new voter.
6. UNSUPPORTED_VERSION (35) at kraft.version 0.
7. REQUEST_TIMED_OUT (7) while another voter change is uncommitted.
8. DUPLICATE_VOTER (126) if the id belongs to a voter, whatever its directory id is.

The leader then sends ApiVersions to the new voter, which can lead to further errors:

9. REQUEST_TIMED_OUT (7) if the new voter does not respond within 2 s. As in Kafka, TimeoutMs is ignored.
10. INVALID_REQUEST (42) if the new voter does not support the finalized kraft.version.
11. REQUEST_TIMED_OUT (7) unless an observer with this id and this directory id has caught up with the leader.
12. INVALID_REQUEST (42) for a mock node with only the broker role, which on Kafka would exit as a voter.
13. REQUEST_TIMED_OUT (7) if no majority of the enlarged voter set acknowledges the change within the fetch timeout. The
    change stays in the log.

A successful response has no error message. It is sent after the commit, or before the commit if a version 1 request
sets AckWhenCommitted to false.

An observer has caught up if it has reached the end of this leader's log at any time. That includes the former directory
of a node whose disk was replaced, which then becomes a voter that never acknowledges. A remote voter counts towards the
majority with the offset that it has reached.
"""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import AclOperation
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages import AddRaftVoterRequest, AddRaftVoterResponse, ApiVersionsResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION
from mockcontroller.decisions.quorum import voter_changes as changes
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState

QUORUM_REQUEST_TIMEOUT_S = 2.0
"""The default of controller.quorum.request.timeout.ms, which is the leader's wait for the new voter."""


@decides_itself(ApiKey.ADD_RAFT_VOTER, operation=AclOperation.ALTER)
def add_raft_voter(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Probe the new voter with ApiVersions, and then write the enlarged voter set."""
    request = context.request.body
    assert isinstance(request, AddRaftVoterRequest)
    rejection = changes.find_first_error(
        changes.check_cluster_id(node, request.cluster_id),
        changes.check_leader(node),
        changes.check_voter_key(request.voter_id, request.voter_directory_id),
        changes.check_endpoint(node, request.listeners),
        changes.check_no_pending_change(node),
        changes.check_dynamic_quorum(node),
        changes.check_voters_committed(node),
        _check_not_voter(node, request.voter_id),
    )
    if rejection is not None:
        return _reject(*rejection)

    epoch = node.epoch
    dial = node.dial
    address = changes.endpoint_of(node, changes.endpoints(request.listeners))
    assert address is not None
    timeout_s = QUORUM_REQUEST_TIMEOUT_S
    if request.voter_id in node.raft.pauses:
        # A lower fetch timeout shortens this wait, but must not fail the probe of a node that is merely slow.
        timeout_s = min(timeout_s, node.config.fetch_timeout_s)

    async def probe_voter() -> ApiVersionsResponse | None:
        if dial is None:
            return None
        return await dial(*address, timeout_s)

    def finish(node: NodeState, api_versions: ApiVersionsResponse | None) -> ControllerResult:
        # The node may have lost its leadership while it waited for the new voter.
        if node.epoch != epoch or not node.leads:
            return _reject(ErrorCode.NOT_LEADER_OR_FOLLOWER, message="")
        return _add_voter(node, request, api_versions)

    return DeferredResult(probe_voter, finish, changes_voters=True)


def _add_voter(
    node: NodeState, request: AddRaftVoterRequest, api_versions: ApiVersionsResponse | None
) -> ControllerResult:
    """Check the new voter's ApiVersions response, which is ``None`` if it sent none, and write the voter set."""
    if api_versions is None or api_versions.error_code:
        return _reject(ErrorCode.REQUEST_TIMED_OUT, f"controller {request.voter_id} does not respond at that endpoint")

    lowest, highest = _find_kraft_versions(api_versions)
    level = node.pending.quorum.kraft_version
    if not lowest <= level <= highest:
        return _reject(
            ErrorCode.INVALID_REQUEST,
            f"controller {request.voter_id} supports kraft.version {lowest} to {highest}, and {level} is finalized",
        )

    if not _has_caught_up(node, request.voter_id, request.voter_directory_id):
        return _reject(
            ErrorCode.REQUEST_TIMED_OUT,
            f"no observer with the id {request.voter_id} and the directory id "
            f"{uuid_to_text(request.voter_directory_id)} has caught up with the leader",
        )

    if request.voter_id in node.raft.members and request.voter_id in node.raft.broker_state.broker_only_ids:
        return _reject(ErrorCode.INVALID_REQUEST, f"node {request.voter_id} has only the broker role")

    endpoints = changes.endpoints(request.listeners)
    voter = Voter(request.voter_id, request.voter_directory_id, endpoints, kraft_versions=(lowest, highest))
    voters = [*node.live_voters(), voter]
    # A remote voter is marked as such at once, because it may stop before its first fetch as a voter.
    node.raft.record_voter_contact(voter.voter_id, voter.directory_id, [voter])
    return ControllerResult(
        AddRaftVoterResponse(error_message=None),
        batches=(changes.voters_batch(voters),),
        waits=request.ack_when_committed,
        lost=_build_error_response(ErrorCode.NOT_LEADER_OR_FOLLOWER, message=""),
        time_limit=changes.build_time_limit(node, voters, _build_error_response),
    )


def _has_caught_up(node: NodeState, replica_id: int, directory_id: uuid.UUID) -> bool:
    raft = node.raft
    if replica_id in raft.members and raft.members[replica_id].directory_id == directory_id:
        return raft.is_replicating(replica_id)
    follower = raft.replication.followers.find(replica_id, directory_id)
    return follower is not None and follower.caught_up_ms >= 0


def _find_kraft_versions(api_versions: ApiVersionsResponse) -> tuple[int, int]:
    """Return the lowest and highest kraft.version that a node supports. Both are 0 if it does not list the feature."""
    for feature in api_versions.supported_features:
        if feature.name == KRAFT_VERSION:
            return feature.min_version, feature.max_version
    return 0, 0


def _check_not_voter(node: NodeState, voter_id: int) -> changes.Rejection | None:
    voters = node.live_voters()
    if all(voter.voter_id != voter_id for voter in voters):
        return None
    return ErrorCode.DUPLICATE_VOTER, f"{voter_id} is a voter already; the voters are {changes.format_voters(voters)}"


def _reject(code: ErrorCode, message: str) -> ControllerResult:
    return ControllerResult.reject(_build_error_response(code, message))


def _build_error_response(code: ErrorCode, message: str) -> AddRaftVoterResponse:
    return AddRaftVoterResponse(error_code=int(code), error_message=message)
