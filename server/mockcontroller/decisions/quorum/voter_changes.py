"""The checks that AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter share, in the order in which they apply.

Only one change is made at a time. While a change waits for a node or for its commit, other changes get
REQUEST_TIMED_OUT (7).
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterable, Sequence

from kafkaproto.kraft.metadata.bootstrap import voters_record
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.messages.add_raft_voter_request import Listener as AddListener
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import TimeLimit
from mockcontroller.state.node import NodeState

Rejection = tuple[ErrorCode, str]
"""The error code and message with which a voter change is rejected."""


def check_cluster_id(node: NodeState, cluster_id: str | None) -> Rejection | None:
    """Reject a request for another cluster. A null cluster id matches any cluster."""
    if cluster_id is None or cluster_id == node.cluster_id:
        return None
    return ErrorCode.INCONSISTENT_CLUSTER_ID, f"this cluster's id is {node.cluster_id}, not {cluster_id!r}"


def check_leader(node: NodeState) -> Rejection | None:
    """Reject the request if this node is not the leader. As on real nodes, the error message is empty."""
    if node.leads:
        return None
    return ErrorCode.NOT_LEADER_OR_FOLLOWER, ""


def check_voter_key(voter_id: int, directory_id: uuid.UUID) -> Rejection | None:
    """Reject a negative voter id, and a directory id that is zero."""
    if voter_id >= 0 and directory_id != ZERO_UUID:
        return None
    return ErrorCode.INVALID_REQUEST, "a voter is named by an id from 0 on and by the id of its metadata directory"


def check_endpoint(node: NodeState, listeners: Iterable[AddListener | UpdateListener]) -> Rejection | None:
    """Reject a voter that has no endpoint with the name of the leader's listener."""
    if endpoint_of(node, endpoints(listeners)) is not None:
        return None
    return ErrorCode.INVALID_REQUEST, f"the voter has no endpoint for the listener {node.config.listener_name}"


def check_no_pending_change(node: NodeState) -> Rejection | None:
    """Reject the request while another change waits for its voter, or the leader's epoch start is uncommitted."""
    if node.voter_change_epoch == node.epoch:
        return ErrorCode.REQUEST_TIMED_OUT, "an earlier change of the voters waits for the new voter to respond"
    if not node.is_active:
        return ErrorCode.REQUEST_TIMED_OUT, "the leader has not committed the start of its epoch yet"
    return None


def check_dynamic_quorum(node: NodeState) -> Rejection | None:
    """Reject the request at kraft.version 0, where the voters are configured and not recorded in the log."""
    if node.pending.quorum.kraft_version > 0:
        return None
    return (
        ErrorCode.UNSUPPORTED_VERSION,
        "kraft.version is 0: the voters are those of controller.quorum.voters, which no request changes",
    )


def check_voters_committed(node: NodeState) -> Rejection | None:
    """Reject the request while the previous change of the voters is uncommitted."""
    if node.pending.quorum.recorded_voters == node.committed.quorum.recorded_voters:
        return None
    return ErrorCode.REQUEST_TIMED_OUT, "an earlier change of the voters is not committed yet"


def build_time_limit(
    node: NodeState, voters: Sequence[Voter], build_response: Callable[[ErrorCode, str], Message]
) -> TimeLimit:
    """Return the limit for the commit of a change to this voter set.

    Kafka waits for controller.quorum.request.timeout.ms, which has the same default as the fetch timeout.
    """
    message = f"no majority of the voters {format_voters(voters)} has acknowledged the change, which may still commit"
    return TimeLimit(node.config.fetch_timeout_s, build_response(ErrorCode.REQUEST_TIMED_OUT, message))


def find_first_error(*refusals: Rejection | None) -> Rejection | None:
    """Return the first of these check results that is an error, or ``None`` if all checks passed."""
    return next((rejection for rejection in refusals if rejection is not None), None)


def endpoints(listeners: Iterable[AddListener | UpdateListener]) -> tuple[tuple[str, str, int], ...]:
    """Return the name, host and port of each listener, as a VotersRecord stores them.

    Names are in upper case. If a name appears twice, the last endpoint counts.
    """
    endpoints_by_name = {}
    for listener in listeners:
        name = listener.name.upper()
        endpoints_by_name[name] = (name, listener.host, listener.port)
    return tuple(endpoints_by_name.values())


def endpoint_of(node: NodeState, found: Iterable[tuple[str, str, int]]) -> tuple[str, int] | None:
    """Return the host and port of the endpoint that has the name of the leader's listener, or ``None``."""
    listener_name = node.config.listener_name.upper()
    for name, host, port in found:
        if name.upper() == listener_name:
            return host, port
    return None


def voters_batch(voters: Iterable[Voter]) -> PendingBatch:
    """Build the control batch that records this voter set."""
    return PendingBatch.control_batch(voters_record(voters))


def format_voters(voters: Iterable[Voter]) -> str:
    """Format the ids of the voters for an error message."""
    return ", ".join(str(voter.voter_id) for voter in voters)
