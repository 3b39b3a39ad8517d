"""AlterReplicaLogDirs, key 34, broker listener."""

from __future__ import annotations

from kafkaproto.constants import AclOperation
from kafkaproto.messages import AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse
from kafkaproto.messages.alter_replica_log_dirs_response import (
    AlterReplicaLogDirPartitionResult,
    AlterReplicaLogDirTopicResult,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import LOG_DIR, TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.ALTER_REPLICA_LOG_DIRS, listener="broker")
def alter_replica_log_dirs(node: NodeState, context: RequestContext) -> DeferredResult:
    """A broker has one directory, so a valid move changes nothing."""
    request = context.request.body
    assert isinstance(request, AlterReplicaLogDirsRequest)
    authorized = node.permits(context, AclOperation.ALTER)
    paths: dict[str, dict[int, str]] = {}
    for directory in request.dirs:
        for topic in directory.topics:
            paths.setdefault(topic.name, {}).update(dict.fromkeys(topic.partitions, directory.path))

    def check(access: TopicAccess, index: int, path: str) -> int:
        if not authorized:
            return int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        if path != LOG_DIR:
            return int(ErrorCode.LOG_DIR_NOT_FOUND)
        code = access.check_replica(index, leader_only=False)
        return int(ErrorCode.REPLICA_NOT_AVAILABLE) if code == ErrorCode.NOT_LEADER_OR_FOLLOWER else code

    def move(name: str) -> AlterReplicaLogDirTopicResult:
        access = TopicAccess(node, context, name, None)
        results = [
            AlterReplicaLogDirPartitionResult(partition_index=index, error_code=check(access, index, path))
            for index, path in paths[name].items()
        ]
        return AlterReplicaLogDirTopicResult(topic_name=name, partitions=results)

    results = (move(name) for name in paths if paths[name] or not authorized)
    return respond_paced(results, lambda topics: AlterReplicaLogDirsResponse(results=topics))
