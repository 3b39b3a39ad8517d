"""EndQuorumEpoch, key 54, versions 0–1, controller listener. KIP-595, KIP-853.

A leader that resigns asks the voters to elect a successor.

Errors of the whole request:

* CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER.
* INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
* INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.

The partition gets FENCED_LEADER_EPOCH (74) for an older epoch than the node's, and UNKNOWN_LEADER_EPOCH (75) for a
newer epoch.

The request has no effect, since a node with a remote leader polls the voters anyway.
"""

from __future__ import annotations

from kafkaproto.messages import EndQuorumEpochResponse
from kafkaproto.messages.end_quorum_epoch_request import PartitionData as Resignation
from kafkaproto.messages.end_quorum_epoch_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum.raft_responses import check_epoch, respond_as_voter
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.END_QUORUM_EPOCH)
def end_quorum_epoch(node: NodeState, context: RequestContext) -> ControllerResult:
    """Acknowledge a leader's resignation if it is for the current epoch."""

    def acknowledge(resignation: Resignation) -> PartitionData:
        code = check_epoch(node, resignation.leader_epoch) or ErrorCode.NONE
        return PartitionData(error_code=int(code))

    return respond_as_voter(node, context, EndQuorumEpochResponse, acknowledge)
