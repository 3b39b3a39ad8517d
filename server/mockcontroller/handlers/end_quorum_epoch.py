"""EndQuorumEpoch, key 54, versions 0–1, controller listener. KIP-595, KIP-853.

A leader that resigns asks the voters to elect another one.

Errors of the whole request: CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER;
INCONSISTENT_CLUSTER_ID (104); INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.  Errors of the
partition: FENCED_LEADER_EPOCH (74) and UNKNOWN_LEADER_EPOCH (75) for another epoch than the node's.

It has no effect, since a node with a remote leader polls the voters anyway.
"""

from __future__ import annotations

from kafkaproto.messages import EndQuorumEpochResponse
from kafkaproto.messages.end_quorum_epoch_request import PartitionData as Ended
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
    """Acknowledge the request."""

    def decide(ended: Ended) -> PartitionData:
        return PartitionData(error_code=int(check_epoch(node, ended.leader_epoch) or ErrorCode.NONE))

    return respond_as_voter(node, context, EndQuorumEpochResponse, decide)
