"""AssignReplicasToDirs, key 73, version 0, controller listener. KIP-858.

A broker with several log directories reports where its replicas are. Errors of the whole request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. UNSUPPORTED_VERSION (35) below metadata.version 17.
4. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.

Errors of one partition: UNKNOWN_TOPIC_ID (100), UNKNOWN_TOPIC_OR_PARTITION (3) for a partition that the topic doesn't
have, and NOT_LEADER_OR_FOLLOWER (6) if the broker has no replica of it.

If the broker has lost the directory, others lead what is in there.
"""

from __future__ import annotations

import uuid

from kafkaproto.messages import AssignReplicasToDirsRequest, AssignReplicasToDirsResponse
from kafkaproto.messages.assign_replicas_to_dirs_response import DirectoryData, PartitionData, TopicData
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from mockcontroller.decisions.broker_records import current_broker, data_batch
from mockcontroller.decisions.partitions.change_builder import PartitionChange
from mockcontroller.decisions.partitions.events import PartitionChanges, TopicPartitionState
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.ASSIGN_REPLICAS_TO_DIRS)
def assign_replicas_to_dirs(node: NodeState, context: RequestContext) -> ControllerResult:
    """Record where the replicas are."""
    request = context.request.body
    assert isinstance(request, AssignReplicasToDirsRequest)
    if not node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL):
        return _rejected(ErrorCode.UNSUPPORTED_VERSION)
    broker = current_broker(node, request.broker_id, request.broker_epoch)
    if broker is None:
        return _rejected(ErrorCode.STALE_BROKER_EPOCH)
    changes = PartitionChanges(node)
    records: list[Message] = []
    lost: list[TopicPartitionState] = []
    directories = []
    for directory in request.directories:
        topics = []
        for topic in directory.topics:
            partitions = []
            for requested in topic.partitions:
                found = _found(node, broker.broker_id, topic.topic_id, requested.partition_index)
                code = 0 if isinstance(found, TopicPartitionState) else int(found)
                partitions.append(PartitionData(partition_index=requested.partition_index, error_code=code))
                if isinstance(found, TopicPartitionState):
                    record = changes.change(found, PartitionChange(directories={broker.broker_id: directory.id}))
                    records += [] if record is None else [record]
                    lost += [] if directory.id in broker.log_dirs else [found]
            topics.append(TopicData(topic_id=topic.topic_id, partitions=partitions))
        directories.append(DirectoryData(id=directory.id, topics=topics))
    records += PartitionChanges(node, gone=broker.broker_id).of(lost)
    response = AssignReplicasToDirsResponse(directories=directories)
    return (
        ControllerResult.writes(response, data_batch(node, *records))
        if records
        else ControllerResult.nothing_to_write(response)
    )


def _found(node: NodeState, broker_id: int, topic_id: uuid.UUID, index: int) -> TopicPartitionState | ErrorCode:
    if topic_id not in node.pending.topics:
        return ErrorCode.UNKNOWN_TOPIC_ID
    partition = node.pending.topics.partitions(topic_id).get(index)
    if partition is None:
        return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return (
        TopicPartitionState(topic_id, partition)
        if broker_id in partition.replicas
        else ErrorCode.NOT_LEADER_OR_FOLLOWER
    )


def _rejected(code: ErrorCode) -> ControllerResult:
    return ControllerResult.reject(AssignReplicasToDirsResponse(error_code=int(code)))
