"""BeginQuorumEpoch, key 53, versions 0–1, controller listener. KIP-595, KIP-853.

A new leader announces itself to the voters that do not fetch from it.

Errors of the whole request:

* CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER.
* INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
* INVALID_REQUEST (42) for anything but partition 0 of __cluster_metadata.

Errors of the partition:

* FENCED_LEADER_EPOCH (74) for an older epoch.
* INVALID_REQUEST (42) if another node is the leader of that epoch, or if the epoch is close to the int32 maximum.
* INVALID_VOTER_KEY (125) for another voter id or directory id than this node's. The node still follows the leader.

After a successful request, this node reports the new leader, at the endpoint that matches this node's listener name.
"""

from __future__ import annotations

from kafkaproto.messages import BeginQuorumEpochRequest, BeginQuorumEpochResponse
from kafkaproto.messages.begin_quorum_epoch_request import PartitionData as Announcement
from kafkaproto.messages.begin_quorum_epoch_response import PartitionData
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum.raft_responses import check_new_epoch, check_recipient, respond_as_voter
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER, LeaderAndEpoch


@decides_itself(ApiKey.BEGIN_QUORUM_EPOCH)
def begin_quorum_epoch(node: NodeState, context: RequestContext) -> ControllerResult:
    """Follow the leader that the request announces."""
    request = context.request.body
    assert isinstance(request, BeginQuorumEpochRequest)

    def follow_leader(announcement: Announcement) -> PartitionData:
        leader_id = announcement.leader_id
        # The request lacks the leader's directory id. Only a voter can lead, so the voter's directory id is used.
        for voter in node.live_voters():
            if voter.voter_id == leader_id:
                node.raft.record_voter_contact(voter.voter_id, voter.directory_id, [voter])

        code = check_new_epoch(node, announcement.leader_epoch)
        if code is not None:
            return PartitionData(error_code=int(code))

        # Only a leader that runs outside this mock has to be adopted.
        if leader_id != NO_LEADER and leader_id not in node.raft.members:
            address = _find_leader_address(request, node.config.listener_name)
            node.raft.adopt_leader(LeaderAndEpoch(announcement.leader_epoch, leader_id, address))
        if leader_id != node.leader_id:
            return PartitionData(error_code=int(ErrorCode.INVALID_REQUEST))
        code = check_recipient(node, request.voter_id, announcement.voter_directory_id) or ErrorCode.NONE
        return PartitionData(error_code=int(code))

    return respond_as_voter(node, context, BeginQuorumEpochResponse, follow_leader)


def _find_leader_address(request: BeginQuorumEpochRequest, listener_name: str) -> tuple[str, int] | None:
    for endpoint in request.leader_endpoints:
        if endpoint.name == listener_name:
            return endpoint.host, endpoint.port
    return None
