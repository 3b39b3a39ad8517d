"""DescribeLogDirs, key 35, broker listener."""

from __future__ import annotations

from functools import lru_cache, partial

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.metadata.topics import Topic
from kafkaproto.messages import DescribeLogDirsRequest, DescribeLogDirsResponse
from kafkaproto.messages.describe_log_dirs_response import (
    DescribeLogDirsPartition,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.cordons import is_cordoned
from mockcontroller.broker_role.replicas import LOG_DIR, is_broker, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.broker_state import VOLUME_BYTES
from mockcontroller.state.node import NodeState


@reads(
    ApiKey.DESCRIBE_LOG_DIRS,
    listener="broker",
    left_out="several directories, and the size of a real volume",
)
def describe_log_dirs(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Describe the broker's single log directory, in which every replica has size 0."""
    request = context.request.body
    assert isinstance(request, DescribeLogDirsRequest)
    if not node.permits(context, AclOperation.DESCRIBE):
        return ReadResult(DescribeLogDirsResponse(error_code=int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)))

    requested_indexes: dict[str, set[int]] = {}
    for entry in request.topics or ():
        requested_indexes.setdefault(entry.topic, set()).update(entry.partitions)

    topics: list[Topic]
    if not is_broker(node):
        topics = []
    elif request.topics is None:
        topics = list(node.committed.topics.all())
    else:
        lookups = (node.committed.topics.find(name) for name in requested_indexes)
        topics = [topic for topic in lookups if topic is not None]

    def describe_topic(topic: Topic) -> DescribeLogDirsTopic:
        indexes = sorted(requested_indexes.get(topic.name, topic.partitions))
        local_replicas = [
            _describe_partition(index)
            for index in indexes
            if index in topic.partitions and node.node_id in topic.partitions[index].replicas
        ]
        return DescribeLogDirsTopic(name=topic.name, partitions=local_replicas)

    free_bytes = node.raft.broker_state.get_directory(node.node_id).free_bytes
    build_response = partial(_build_response, free_bytes=free_bytes, cordoned=is_cordoned(node.committed, node.node_id))
    return respond_paced(map(describe_topic, topics), build_response)


def _build_response(topics: list[DescribeLogDirsTopic], *, free_bytes: int, cordoned: bool) -> DescribeLogDirsResponse:
    result = DescribeLogDirsResult(
        log_dir=LOG_DIR,
        topics=[topic for topic in topics if topic.partitions],
        total_bytes=VOLUME_BYTES,
        usable_bytes=free_bytes,
        is_cordoned=cordoned,
    )
    return DescribeLogDirsResponse(results=[result])


# The result depends only on the partition index, so all topics share the same objects.
@lru_cache(maxsize=4096)
def _describe_partition(index: int) -> DescribeLogDirsPartition:
    return DescribeLogDirsPartition(partition_index=index)
