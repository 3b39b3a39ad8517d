"""DescribeQuorum, key 55, versions 0–2, controller listener. KIP-595, KIP-836, KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER.
2. UNKNOWN_TOPIC_OR_PARTITION (3) for each partition, unless only partition 0 of __cluster_metadata is asked for.
3. NOT_LEADER_OR_FOLLOWER (6) for the partition, if the node is not the leader.

The response has the voters at the log end, the high watermark and the leader's log end offset. Local followers are
caught up, unless they lag. Other nodes are listed with their last fetch from this leader. Non-voters are observers
until their session expires. A voter's node is an observer too after its metadata directory was replaced, since it has a
new directory id.

A simulated voter acknowledges every record, so it is reported like a local follower, unless it is a static voter
without a registration. Other voters that neither run nor fetch have -1 for offset and times.

The high watermark is -1 until the leader has committed the start of its epoch.

Version 2 adds the voters' addresses.
"""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import METADATA_TOPIC, AclOperation
from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.messages import DescribeQuorumRequest, DescribeQuorumResponse
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.describe_quorum_request import TopicData as RequestedTopic
from kafkaproto.messages.describe_quorum_response import Listener, PartitionData, ReplicaState, TopicData
from kafkaproto.messages.describe_quorum_response import Node as QuorumNode
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

VOTER_IDENTITY_FIRST_VERSION = 2
"""From this version on the response has directory ids and endpoints, which are not ignorable in earlier ones."""

_UNKNOWN = -1
"""An offset or timestamp that the leader has no information about."""


@reads(ApiKey.DESCRIBE_QUORUM, operation=AclOperation.DESCRIBE)
def describe_quorum(node: NodeState, context: RequestContext) -> ReadResult:
    """Return the state of the quorum as its leader sees it."""
    request = context.request.body
    assert isinstance(request, DescribeQuorumRequest)
    if not _is_metadata_partition(request.topics):
        return _reject_partitions(request, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "no such topic and partition here")
    if not node.leads:
        return _reject_partitions(request, ErrorCode.NOT_LEADER_OR_FOLLOWER, "this node does not lead the quorum")

    voters = [_describe_replica(node, voter.voter_id, voter.directory_id) for voter in node.live_voters()]
    observers = [_describe_replica(node, key.replica_id, key.directory_id) for key in _list_observers(node)]
    partition = PartitionData(
        error_message="",
        leader_id=node.leader_id,
        leader_epoch=node.epoch,
        high_watermark=node.committed.end_offset if node.is_active else _UNKNOWN,
        current_voters=voters,
        observers=observers,
    )
    response = DescribeQuorumResponse(
        error_message="", topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[partition])]
    )

    if context.request.api_version >= VOTER_IDENTITY_FIRST_VERSION:
        for voter in node.live_voters():
            listeners = [Listener(name=name, host=host, port=port) for name, host, port in node.endpoints_of(voter)]
            response.nodes.append(QuorumNode(node_id=voter.voter_id, listeners=listeners))
    else:
        for replica in (*voters, *observers):
            replica.replica_directory_id = ZERO_UUID
    return ReadResult(response)


def _is_metadata_partition(topics: list[RequestedTopic]) -> bool:
    """Return whether the request names partition 0 of the metadata topic, and nothing else."""
    if len(topics) != 1:
        return False
    topic = topics[0]
    return topic.topic_name == METADATA_TOPIC and [partition.partition_index for partition in topic.partitions] == [0]


def _list_observers(node: NodeState) -> list[ReplicaKey]:
    """Return the key of each local or fetching node that is not a voter, in sorted order."""
    raft = node.raft
    local_keys = {
        ReplicaKey(member_id, raft.directory_id(member_id, node.random))
        for member_id in raft.members
        if member_id not in raft.dead
    }
    session_ms = node.config.values["observer_session_timeout_ms"]
    fetching_keys = {
        ReplicaKey(follower.replica_id, follower.directory_id)
        for follower in raft.replication.followers.alive(node.now_ms, session_ms)
    }
    replica_keys = local_keys | fetching_keys

    if node.pending.quorum.kraft_version == 0:
        # Voters of a static quorum are known by their ids alone.
        voter_ids = {voter.voter_id for voter in node.live_voters()}
        return sorted(key for key in replica_keys if key.replica_id not in voter_ids)
    voter_keys = {ReplicaKey(voter.voter_id, voter.directory_id) for voter in node.live_voters()}
    return sorted(replica_keys - voter_keys)


def _describe_replica(node: NodeState, replica_id: int, directory_id: uuid.UUID) -> ReplicaState:
    state = ReplicaState(replica_id=replica_id, replica_directory_id=directory_id)
    follower = node.raft.replication.followers.find(replica_id, directory_id)
    is_running = replica_id in node.raft.members and replica_id not in node.raft.dead
    is_local = is_running and not node.raft.is_lost(directory_id)
    if is_local and replica_id in node.raft.lagging:
        lag = node.raft.lagging[replica_id]
        state.log_end_offset = lag.end_offset
        state.last_fetch_timestamp = node.now_ms
        state.last_caught_up_timestamp = lag.caught_up_ms
    elif is_local or (follower is None and _simulates_fetches(node, replica_id)):
        state.log_end_offset = node.pending.end_offset if replica_id == node.node_id else node.raft.acknowledged_end
        state.last_fetch_timestamp = state.last_caught_up_timestamp = node.now_ms
    elif follower is not None:
        state.log_end_offset = follower.end_offset
        state.last_fetch_timestamp = follower.fetch_ms
        state.last_caught_up_timestamp = follower.caught_up_ms
    else:
        state.log_end_offset = _UNKNOWN
    return state


def _simulates_fetches(node: NodeState, voter_id: int) -> bool:
    # A static voter without a registration stands for a retired controller whose id is still listed.
    is_leftover = node.pending.quorum.kraft_version == 0 and voter_id not in node.pending.registrations
    return node.raft.is_simulated(voter_id) and not is_leftover


def _reject_partitions(request: DescribeQuorumRequest, code: ErrorCode, message: str) -> ReadResult:
    topics = []
    for topic in request.topics:
        partitions = [
            PartitionData(partition_index=partition.partition_index, error_code=int(code), error_message=message)
            for partition in topic.partitions
        ]
        topics.append(TopicData(topic_name=topic.topic_name, partitions=partitions))
    return ReadResult(DescribeQuorumResponse(error_message="", topics=topics))
