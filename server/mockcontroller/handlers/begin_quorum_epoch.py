"""BeginQuorumEpoch, key 53, versions 0–1, controller listener. KIP-595, KIP-853.

A new leader announces itself to the voters that do not fetch from it.

Errors of the whole request: CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER;
INCONSISTENT_CLUSTER_ID (104); INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.  Errors of the
partition: FENCED_LEADER_EPOCH (74) for an epoch that is over; 42 where another node leads in that epoch, and for one
close to the last that an int32 can name.

From then on this node names that leader, with the address that the request has for its own listener.
"""

from __future__ import annotations

from kafkaproto.messages import BeginQuorumEpochRequest, BeginQuorumEpochResponse
from kafkaproto.messages.begin_quorum_epoch_request import PartitionData as Leader
from kafkaproto.messages.begin_quorum_epoch_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum.raft_responses import check_new_epoch, respond_as_voter
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch


@decides_itself(ApiKey.BEGIN_QUORUM_EPOCH)
def begin_quorum_epoch(node: NodeState, context: RequestContext) -> ControllerResult:
    """Follow the leader that sent this."""
    request = context.request.body
    assert isinstance(request, BeginQuorumEpochRequest)
    listener = node.config.listener_name
    address = next(
        ((endpoint.host, endpoint.port) for endpoint in request.leader_endpoints if endpoint.name == listener), None
    )

    def decide(leader: Leader) -> PartitionData:
        # The request doesn't have the leader's directory; none but a voter's can lead.
        for voter in node.live_voters():
            if voter.voter_id == leader.leader_id:
                node.raft.record_voter_contact(voter.voter_id, voter.directory_id, [voter])
        rejection = check_new_epoch(node, leader.leader_epoch)
        if rejection is None and leader.leader_id not in (NO_LEADER, *node.raft.members):
            node.raft.adopt_leader(LeaderAndEpoch(leader.leader_epoch, leader.leader_id, address))
        if rejection is None and leader.leader_id != node.leader_id:
            rejection = ErrorCode.INVALID_REQUEST
        return PartitionData(error_code=int(rejection or ErrorCode.NONE))

    return respond_as_voter(node, context, BeginQuorumEpochResponse, decide)
