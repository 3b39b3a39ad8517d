"""DescribeQuorum, key 55, versions 0–2, controller listener. KIP-595, KIP-836, KIP-853.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without DESCRIBE on CLUSTER.
2. UNKNOWN_TOPIC_OR_PARTITION (3) for each partition, unless only partition 0 of __cluster_metadata is asked for.
3. NOT_LEADER_OR_FOLLOWER (6) for the partition, if the node does not lead.

The response has the voters at the log end, the high watermark and the leader's log end offset. Local followers are at
the high watermark, unless they lag. Remote nodes are listed with their last fetch, for five minutes. Non-voters are
observers, and so is a voter's node after its directory was replaced.

Voters that neither run nor fetch have -1 for offset and times. Version 2 adds the voters' addresses.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable

from kafkaproto.constants import METADATA_TOPIC, AclOperation
from kafkaproto.messages import DescribeQuorumRequest, DescribeQuorumResponse
from kafkaproto.messages.base import ZERO_UUID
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


@reads(ApiKey.DESCRIBE_QUORUM, operation=AclOperation.DESCRIBE)
def describe_quorum(node: NodeState, context: RequestContext) -> ReadResult:
    """The state of the quorum as its leader sees it."""
    request = context.request.body
    assert isinstance(request, DescribeQuorumRequest)
    requested = [
        (topic.topic_name, [partition.partition_index for partition in topic.partitions]) for topic in request.topics
    ]
    if requested != [(METADATA_TOPIC, [0])]:
        return _partition_errors(requested, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "no such topic and partition here")
    if not node.leads:
        return _partition_errors(requested, ErrorCode.NOT_LEADER_OR_FOLLOWER, "this node does not lead the quorum")
    partition = PartitionData(
        error_message="",
        leader_id=node.leader_id,
        leader_epoch=node.epoch,
        high_watermark=node.committed.end_offset,
        current_voters=[_replica(node, voter.voter_id, voter.directory_id) for voter in node.live_voters()],
        observers=[_replica(node, *observer) for observer in _observers(node)],
    )
    if context.request.api_version < VOTER_IDENTITY_FIRST_VERSION:
        for replica in (*partition.current_voters, *partition.observers):
            replica.replica_directory_id = ZERO_UUID
    response = DescribeQuorumResponse(
        error_message="", topics=[TopicData(topic_name=METADATA_TOPIC, partitions=[partition])]
    )
    if context.request.api_version >= VOTER_IDENTITY_FIRST_VERSION:
        response.nodes = [
            QuorumNode(
                node_id=voter.voter_id,
                listeners=[Listener(name=name, host=host, port=port) for name, host, port in node.endpoints_of(voter)],
            )
            for voter in node.live_voters()
        ]
    return ReadResult(response)


def _observers(node: NodeState) -> list[tuple[int, uuid.UUID]]:
    raft = node.raft
    here = {(member, raft.directory_id(member, node.random)) for member in raft.members}
    fetching = {
        (follower.replica_id, follower.directory_id) for follower in raft.replication.followers.alive(node.now_ms)
    }
    voters = {(voter.voter_id, voter.directory_id) for voter in node.live_voters()}
    if node.pending.quorum.kraft_version == 0:
        # Voters of a static quorum are known by their ids alone.
        ids = {voter_id for voter_id, _ in voters}
        return sorted(observer for observer in here | fetching if observer[0] not in ids)
    return sorted((here | fetching) - voters)


def _replica(node: NodeState, replica_id: int, directory_id: uuid.UUID) -> ReplicaState:
    found = ReplicaState(replica_id=replica_id, replica_directory_id=directory_id)
    follower = node.raft.replication.followers.find(replica_id, directory_id)
    is_local = replica_id in node.raft.members and not node.raft.is_lost(directory_id)
    if is_local and replica_id in node.raft.lagging:
        found.log_end_offset, found.last_caught_up_timestamp = node.raft.lagging[replica_id]
        found.last_fetch_timestamp = node.now_ms
    elif is_local:
        found.log_end_offset = (node.pending if replica_id == node.node_id else node.committed).end_offset
        found.last_fetch_timestamp = found.last_caught_up_timestamp = node.now_ms
    elif follower is not None:
        found.log_end_offset = follower.end_offset
        found.last_fetch_timestamp, found.last_caught_up_timestamp = follower.fetch_ms, follower.caught_up_ms
    else:
        found.log_end_offset = -1
        if node.pending.quorum.kraft_version == 0:
            # Clients infer from it whether kraft.version can be raised.
            found.last_fetch_timestamp = node.raft.last_fetch_ms.get(replica_id, -1)
    return found


def _partition_errors(requested: Iterable[tuple[str, list[int]]], code: ErrorCode, text: str) -> ReadResult:
    topics = [
        TopicData(
            topic_name=name,
            partitions=[
                PartitionData(partition_index=partition, error_code=int(code), error_message=text)
                for partition in partitions
            ],
        )
        for name, partitions in requested
    ]
    return ReadResult(DescribeQuorumResponse(error_message="", topics=topics))
