"""AddRaftVoter, key 80, versions 0–1, controller listener. KIP-853; version 1 is KIP-1186.

Errors, in this order: 31 without ALTER on CLUSTER; 104 another cluster's id; 6 where the node does not lead; 42 without
a valid id and directory id, or without an endpoint for the leader's listener; 7 while another change waits; 35 at
kraft.version 0; 7 while another change is uncommitted; 126 the id is a voter already, whatever its directory. Then the
leader sends the new voter ApiVersions: 7 without a response in time, 42 where it can't run the finalized kraft.version;
and 7 where no majority of the larger set is alive. Success carries no message, and is sent after the commit, or
(version 1 with AckWhenCommitted false) before it. A real leader crashes on a listener without a name, or an endpoint to
dial without a host; the mock does not. Left out: whether the new voter has caught up with the log. From its first fetch
on it counts for the majority by what it has; one that never fetches is simulated, and has everything at once.
"""

from __future__ import annotations

from kafkaproto.constants import AclOperation
from kafkaproto.messages import AddRaftVoterRequest, AddRaftVoterResponse, ApiVersionsResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import KRAFT_VERSION
from mockcontroller.decisions.quorum import voter_changes as changes
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.quorum import Voter
from mockcontroller.state.node import NodeState

QUORUM_REQUEST_TIMEOUT_MS = 2_000
"""The default of controller.quorum.request.timeout.ms, which caps the leader's wait for the new voter."""


@decides_itself(ApiKey.ADD_RAFT_VOTER, operation=AclOperation.ALTER)
def add_raft_voter(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Dial the new voter, then write the voters with the new one."""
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
        _known(node, request.voter_id),
    )
    if rejection is not None:
        return _refuses(*rejection)
    epoch, dial = node.epoch, node.dial
    address = changes.endpoint_of(node, changes.endpoints(request.listeners))
    assert address is not None
    seconds = max(0, min(request.timeout_ms, QUORUM_REQUEST_TIMEOUT_MS)) / 1000

    async def step() -> ApiVersionsResponse | None:
        return None if dial is None else await dial(*address, seconds)

    def then(node: NodeState, found: ApiVersionsResponse | None) -> ControllerResult:
        if node.epoch != epoch or not node.leads:
            return _refuses(ErrorCode.NOT_LEADER_OR_FOLLOWER, "")
        return _decide(node, request, found)

    return DeferredResult(step, then, changes_voters=True)


def _decide(node: NodeState, request: AddRaftVoterRequest, found: ApiVersionsResponse | None) -> ControllerResult:
    if found is None or found.error_code:
        return _refuses(ErrorCode.REQUEST_TIMED_OUT, f"controller {request.voter_id} does not respond at that endpoint")
    lowest, highest = next(
        (
            (feature.min_version, feature.max_version)
            for feature in found.supported_features
            if feature.name == KRAFT_VERSION
        ),
        (0, 0),
    )
    level = node.pending.quorum.kraft_version
    if not lowest <= level <= highest:
        return _refuses(
            ErrorCode.INVALID_REQUEST,
            f"controller {request.voter_id} supports kraft.version {lowest} to {highest}, and {level} is finalized",
        )
    voter = Voter(request.voter_id, request.voter_directory_id, changes.endpoints(request.listeners), (lowest, highest))
    voters = [*node.live_voters(), voter]
    rejection = changes.report_no_majority(node, voters)
    if rejection is not None:
        return _refuses(*rejection)
    node.raft.becomes_voter(voter)
    return ControllerResult(
        AddRaftVoterResponse(error_message=None),
        (changes.voters_batch(voters),),
        waits=request.ack_when_committed,
        lost=_response(ErrorCode.NOT_LEADER_OR_FOLLOWER, ""),
    )


def _known(node: NodeState, voter_id: int) -> changes.Rejection | None:
    voters = node.live_voters()
    if all(voter.voter_id != voter_id for voter in voters):
        return None
    return ErrorCode.DUPLICATE_VOTER, f"{voter_id} is a voter already; the voters are {changes.format_voters(voters)}"


def _refuses(code: ErrorCode, text: str) -> ControllerResult:
    return ControllerResult.reject(_response(code, text))


def _response(code: ErrorCode, text: str) -> AddRaftVoterResponse:
    return AddRaftVoterResponse(error_code=int(code), error_message=text)
