"""AlterReplicaLogDirs, key 34, broker listener.

A mock broker has a single log directory, so a valid move changes nothing. Errors of one partition, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. LOG_DIR_NOT_FOUND (57) for any other directory.
3. INVALID_REPLICA_ASSIGNMENT (39) if the directory is cordoned.
4. UNKNOWN_TOPIC_OR_PARTITION (3).
5. REPLICA_NOT_AVAILABLE (9) if this broker has no replica of the partition.
"""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse
from kafkaproto.messages.alter_replica_log_dirs_response import (
    AlterReplicaLogDirPartitionResult,
    AlterReplicaLogDirTopicResult,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.cordons import is_cordoned
from mockcontroller.broker_role.replicas import LOG_DIR, TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.ALTER_REPLICA_LOG_DIRS, listener="broker")
def alter_replica_log_dirs(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Validate the requested moves of replicas."""
    request = context.request.body
    assert isinstance(request, AlterReplicaLogDirsRequest)
    is_authorized = node.permits(context, AclOperation.ALTER)
    is_directory_cordoned = is_cordoned(node.committed, node.node_id)

    # The request is grouped by directory, but the response by topic. The last directory named for a partition wins.
    paths_by_topic: dict[str, dict[int, str]] = {}
    for directory in request.dirs:
        for topic in directory.topics:
            paths = paths_by_topic.setdefault(topic.name, {})
            for index in topic.partitions:
                paths[index] = directory.path

    def check_move(access: TopicAccess, index: int, path: str) -> int:
        if not is_authorized:
            return int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        if path != LOG_DIR:
            return int(ErrorCode.LOG_DIR_NOT_FOUND)
        if is_directory_cordoned:
            return int(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
        code = access.check_replica(index, leader_only=False)
        if code == ErrorCode.NOT_LEADER_OR_FOLLOWER:
            return int(ErrorCode.REPLICA_NOT_AVAILABLE)
        return code

    def build_topic_result(name: str) -> AlterReplicaLogDirTopicResult:
        access = TopicAccess(node, context, name, operation=None)
        partitions = [
            AlterReplicaLogDirPartitionResult(partition_index=index, error_code=check_move(access, index, path))
            for index, path in paths_by_topic[name].items()
        ]
        return AlterReplicaLogDirTopicResult(topic_name=name, partitions=partitions)

    # A topic without partitions is listed only in the response to an unauthorized request.
    results = (build_topic_result(name) for name in paths_by_topic if paths_by_topic[name] or not is_authorized)
    return respond_paced(results, lambda topics: AlterReplicaLogDirsResponse(results=topics))
