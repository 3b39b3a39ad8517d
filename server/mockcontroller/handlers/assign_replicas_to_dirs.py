"""AssignReplicasToDirs, key 73, version 0, controller listener. KIP-858.

A broker with several log directories reports where its replicas are. Errors of the whole request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. UNSUPPORTED_VERSION (35) below metadata.version 17.
4. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.

Errors of one partition: UNKNOWN_TOPIC_ID (100), UNKNOWN_TOPIC_OR_PARTITION (3) for a partition that the topic doesn't
have, and NOT_LEADER_OR_FOLLOWER (6) if the broker has no replica of it.

A replica that is assigned to an offline directory leaves the ISR, and another replica takes over its leadership.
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
from mockcontroller.decisions.partitions.events import PartitionChanges, TopicPartitionState, is_directory_online
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.ASSIGN_REPLICAS_TO_DIRS)
def assign_replicas_to_dirs(node: NodeState, context: RequestContext) -> ControllerResult:
    """Record the log directory of each replica of a broker."""
    request = context.request.body
    assert isinstance(request, AssignReplicasToDirsRequest)
    if not node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL):
        return _reject(ErrorCode.UNSUPPORTED_VERSION)
    broker = current_broker(node, request.broker_id, request.broker_epoch)
    if broker is None:
        return _reject(ErrorCode.STALE_BROKER_EPOCH)

    changes = PartitionChanges(node)
    records: list[Message] = []
    offline_partitions: list[TopicPartitionState] = []

    def assign_replica(topic_id: uuid.UUID, index: int, directory_id: uuid.UUID) -> ErrorCode:
        """Add the assignment of one replica to ``records``, and return the partition's error code."""
        if topic_id not in node.pending.topics:
            return ErrorCode.UNKNOWN_TOPIC_ID
        partition = node.pending.topics.partitions(topic_id).get(index)
        if partition is None:
            return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        if broker.broker_id not in partition.replicas:
            return ErrorCode.NOT_LEADER_OR_FOLLOWER

        state = TopicPartitionState(topic_id, partition)
        record = changes.change(state, PartitionChange(directories={broker.broker_id: directory_id}))
        if record is not None:
            records.append(record)
        if not is_directory_online(directory_id, broker.log_dirs):
            offline_partitions.append(state)
        return ErrorCode.NONE

    response = AssignReplicasToDirsResponse()
    for directory in request.directories:
        topic_results = []
        for topic in directory.topics:
            partition_results = []
            for requested in topic.partitions:
                code = assign_replica(topic.topic_id, requested.partition_index, directory.id)
                partition_results.append(PartitionData(partition_index=requested.partition_index, error_code=int(code)))
            topic_results.append(TopicData(topic_id=topic.topic_id, partitions=partition_results))
        response.directories.append(DirectoryData(id=directory.id, topics=topic_results))

    # For the partitions in offline directories, the broker is treated as if it had been fenced.
    records += PartitionChanges(node, gone=broker.broker_id).build_records(offline_partitions)
    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _reject(code: ErrorCode) -> ControllerResult:
    return ControllerResult.reject(AssignReplicasToDirsResponse(error_code=int(code)))
