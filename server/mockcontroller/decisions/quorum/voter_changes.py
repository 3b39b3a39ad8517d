"""The checks that AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter have in common, in their order.

Only one change is made at a time. While it waits for a node or for its commit, others get REQUEST_TIMED_OUT (7).
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Sequence

from kafkaproto.messages.add_raft_voter_request import Listener as AddListener
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.update_raft_voter_request import Listener as UpdateListener
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.bootstrap import voters_record
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.quorum import Voter
from mockcontroller.state.node import NodeState

Rejection = tuple[ErrorCode, str]
"""The error code and message with which a voter change is rejected."""


def check_cluster_id(node: NodeState, cluster_id: str | None) -> Rejection | None:
    """INCONSISTENT_CLUSTER_ID (104) if the client means another cluster. Null means any."""
    if cluster_id is None or cluster_id == node.cluster_id:
        return None
    return ErrorCode.INCONSISTENT_CLUSTER_ID, f"this cluster's id is {node.cluster_id}, not {cluster_id!r}"


def check_leader(node: NodeState) -> Rejection | None:
    """6, with an empty text as on real nodes."""
    return None if node.leads else (ErrorCode.NOT_LEADER_OR_FOLLOWER, "")


def check_voter_key(voter_id: int, directory_id: uuid.UUID) -> Rejection | None:
    """INVALID_REQUEST (42) if no voter can have this id or this directory id."""
    if voter_id >= 0 and directory_id != ZERO_UUID:
        return None
    return ErrorCode.INVALID_REQUEST, "a voter is named by an id from 0 on and by the id of its metadata directory"


def check_endpoint(node: NodeState, listeners: Iterable[AddListener | UpdateListener]) -> Rejection | None:
    """INVALID_REQUEST (42) if the voter can't be reached under the name of the leader's listener."""
    if endpoint_of(node, endpoints(listeners)) is not None:
        return None
    return ErrorCode.INVALID_REQUEST, f"the voter has no endpoint for the listener {node.config.listener_name}"


def check_no_pending_change(node: NodeState) -> Rejection | None:
    """REQUEST_TIMED_OUT (7) while another change waits for its new voter.

    The same if the leader has not committed the start of its epoch.
    """
    if node.voter_change_epoch == node.epoch:
        return ErrorCode.REQUEST_TIMED_OUT, "an earlier change of the voters waits for the new voter to respond"
    if not node.is_active:
        return ErrorCode.REQUEST_TIMED_OUT, "the leader has not committed the start of its epoch yet"
    return None


def check_dynamic_quorum(node: NodeState) -> Rejection | None:
    """UNSUPPORTED_VERSION (35) at kraft.version 0, where the voters are configured and not recorded."""
    if node.pending.quorum.kraft_version > 0:
        return None
    return (
        ErrorCode.UNSUPPORTED_VERSION,
        "kraft.version is 0: the voters are those of controller.quorum.voters, which no request changes",
    )


def check_voters_committed(node: NodeState) -> Rejection | None:
    """REQUEST_TIMED_OUT (7) if the last change isn't committed yet."""
    if node.pending.quorum.recorded_voters == node.committed.quorum.recorded_voters:
        return None
    return ErrorCode.REQUEST_TIMED_OUT, "an earlier change of the voters is not committed yet"


def report_no_majority(node: NodeState, voters: Sequence[Voter]) -> Rejection | None:
    """7: too many of the voters that these would be are dead.  A real leader tries until the client gives up."""
    if node.raft.has_majority([voter.voter_id for voter in voters]):
        return None
    return (
        ErrorCode.REQUEST_TIMED_OUT,
        f"no majority of the voters {format_voters(voters)} would acknowledge the change",
    )


def find_first_error(*refusals: Rejection | None) -> Rejection | None:
    """The first error, in the order of the checks. All checks were made, since they are cheap."""
    return next((rejection for rejection in refusals if rejection is not None), None)


def endpoints(listeners: Iterable[AddListener | UpdateListener]) -> tuple[tuple[str, str, int], ...]:
    """The endpoints as a voter's record has them.

    Names are in capitals. If a name is there twice, the last endpoint counts.
    """
    return tuple(
        {
            listener.name.upper(): (listener.name.upper(), listener.host, listener.port) for listener in listeners
        }.values()
    )


def endpoint_of(node: NodeState, found: Iterable[tuple[str, str, int]]) -> tuple[str, int] | None:
    """Host and port of the endpoint that has the name of the leader's listener."""
    wanted = node.config.listener_name.upper()
    return next(((host, port) for name, host, port in found if name.upper() == wanted), None)


def voters_batch(voters: Iterable[Voter]) -> PendingBatch:
    """The control batch that makes these the voters."""
    return PendingBatch.control_batch(voters_record(voters))


def format_voters(voters: Iterable[Voter]) -> str:
    """The ids of the voters, for messages."""
    return ", ".join(str(voter.voter_id) for voter in voters)
