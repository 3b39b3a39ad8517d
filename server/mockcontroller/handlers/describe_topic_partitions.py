"""DescribeTopicPartitions, key 75, version 0, broker listener. KIP-966.

Errors of one topic, in this order:

1. TOPIC_AUTHORIZATION_FAILED (29) without DESCRIBE on the topic. A request for all topics omits it.
2. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
3. UNKNOWN_TOPIC_OR_PARTITION (3) for a topic that doesn't exist.

All topics get INVALID_REQUEST (42) if the cursor's topic is not among them or its partition is negative, and
UNKNOWN_SERVER_ERROR (-1) if the response would start with an empty name.

Topics are sorted by name. At the partition limit the response ends with a cursor for the next request.
"""

from __future__ import annotations

from kafkaproto.constants import AclResourceType
from kafkaproto.messages import DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse
from kafkaproto.messages.describe_topic_partitions_response import (
    Cursor,
    DescribeTopicPartitionsResponsePartition,
    DescribeTopicPartitionsResponseTopic,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import (
    INTERNAL_TOPICS,
    LiveBrokers,
    MetadataCache,
    authorized_operations,
    may_describe,
)
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.metadata.topics import Topic
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

MOST_PARTITIONS = 2_000
"""The default of max.request.partition.size.limit."""


@reads(ApiKey.DESCRIBE_TOPIC_PARTITIONS, listener="broker")
def describe_topic_partitions(node: NodeState, context: RequestContext) -> ReadResult:
    """Describe one page of partitions."""
    request = context.request.body
    assert isinstance(request, DescribeTopicPartitionsRequest)
    response = DescribeTopicPartitionsResponse()
    requested = {topic.name for topic in request.topics}
    first = "", 0
    if request.cursor is not None:
        first = request.cursor.topic_name, request.cursor.partition_index
        if first[1] < 0 or (requested and first[0] not in requested):
            return _reject(request, ErrorCode.INVALID_REQUEST)
    if "" in requested and not first[0]:
        return _reject(request, ErrorCode.UNKNOWN_SERVER_ERROR)
    view, topics = MetadataCache(node, context), node.committed.topics
    visible = (name for name in topics.names_from(first[0]) if may_describe(node, context, name, quietly=True))
    room = max(1, min(request.response_partition_limit, MOST_PARTITIONS))
    for name in sorted(name for name in requested if name >= first[0]) if requested else visible:
        start = first[1] if name == first[0] else 0
        if not room:
            response.next_cursor = Cursor(topic_name=name, partition_index=start)
            break
        topic = _topic(node, context, name)
        response.topics.append(topic)
        existing = topics.find(name)
        if topic.error_code or existing is None:
            continue
        described = existing.derive(_describe_partitions, view.live)
        partitions = [partition for partition in described if partition.partition_index >= start]
        topic.partitions = partitions[:room]
        if len(partitions) > room:
            response.next_cursor = Cursor(topic_name=name, partition_index=partitions[room].partition_index)
            break
        room -= len(partitions)
    return ReadResult(response)


def _reject(request: DescribeTopicPartitionsRequest, code: ErrorCode) -> ReadResult:
    topics = [DescribeTopicPartitionsResponseTopic(name=topic.name, error_code=int(code)) for topic in request.topics]
    return ReadResult(DescribeTopicPartitionsResponse(topics=topics))


def _topic(node: NodeState, context: RequestContext, name: str) -> DescribeTopicPartitionsResponseTopic:
    topic = DescribeTopicPartitionsResponseTopic(name=name, is_internal=name in INTERNAL_TOPICS)
    if not may_describe(node, context, name):
        topic.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        return topic
    topic_id = node.committed.topics.id_of(name)
    if topic_id is not None:
        topic.topic_id = topic_id
    elif check_topic_name(name) is not None:
        topic.error_code = int(ErrorCode.INVALID_TOPIC_EXCEPTION)
    else:
        topic.error_code = int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    pattern = AclPattern(AclResourceType.TOPIC, name)
    topic.topic_authorized_operations = authorized_operations(node, context, pattern)
    return topic


def _describe_partitions(topic: Topic, live: LiveBrokers) -> list[DescribeTopicPartitionsResponsePartition]:
    return [
        DescribeTopicPartitionsResponsePartition(
            partition_index=index,
            leader_id=partition.leader if partition.leader in live else NO_LEADER,
            leader_epoch=partition.leader_epoch,
            replica_nodes=partition.replicas,
            isr_nodes=partition.isr,
            eligible_leader_replicas=partition.eligible_leader_replicas or [],
            last_known_elr=partition.last_known_elr or [],
            offline_replicas=live.offline(partition),
        )
        for index, partition in sorted(topic.partitions.items())
    ]
