"""DescribeTopicPartitions, key 75, version 0, broker listener. KIP-966.

Errors of one topic, in this order:

1. TOPIC_AUTHORIZATION_FAILED (29) without DESCRIBE on the topic. A request for all topics omits such a topic.
2. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
3. UNKNOWN_TOPIC_OR_PARTITION (3) for a topic that doesn't exist.

All requested topics get INVALID_REQUEST (42) if the cursor's topic is not among them or its partition is negative, and
UNKNOWN_SERVER_ERROR (-1) if the response would start with an empty name.

Topics are sorted by name. At the partition limit the response ends with a cursor for the next request. The denied
topics from the request's cursor on follow at the end of every page, whatever the limit, so no new cursor names one.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.common.constants import AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.kraft.metadata.topics import Topic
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
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

MOST_PARTITIONS = 2_000
"""The default of max.request.partition.size.limit."""


@reads(ApiKey.DESCRIBE_TOPIC_PARTITIONS, listener="broker")
def describe_topic_partitions(node: NodeState, context: RequestContext) -> ReadResult:
    """Describe one page of partitions."""
    request = context.request.body
    assert isinstance(request, DescribeTopicPartitionsRequest)
    requested_names = {topic.name for topic in request.topics}

    first_name = ""
    first_index = 0
    if request.cursor is not None:
        first_name = request.cursor.topic_name
        first_index = request.cursor.partition_index
        is_cursor_topic_requested = not requested_names or first_name in requested_names
        if first_index < 0 or not is_cursor_topic_requested:
            return _reject(request, ErrorCode.INVALID_REQUEST)
    # The empty name sorts first, so any cursor with a topic name skips it.
    starts_with_empty_name = "" in requested_names and not first_name
    if starts_with_empty_name:
        return _reject(request, ErrorCode.UNKNOWN_SERVER_ERROR)

    live_brokers = MetadataCache(node, context).live
    response = DescribeTopicPartitionsResponse()
    # A page has room for at least one partition, so that the cursor always advances.
    remaining_count = max(1, min(request.response_partition_limit, MOST_PARTITIONS))
    names, denied_names = _select_names(node, context, requested_names, first_name)
    for name in names:
        start_index = first_index if name == first_name else 0
        if remaining_count == 0:
            response.next_cursor = Cursor(topic_name=name, partition_index=start_index)
            break

        result = _build_topic_result(node, context, name)
        response.topics.append(result)
        topic = node.committed.topics.find(name)
        if result.error_code or topic is None:
            continue

        # ``Topic.derive`` caches the list for all clients, so it must not be modified.
        all_partitions = topic.derive(_describe_partitions, live_brokers)
        partitions = [partition for partition in all_partitions if partition.partition_index >= start_index]
        result.partitions = partitions[:remaining_count]
        if len(partitions) > remaining_count:
            response.next_cursor = Cursor(topic_name=name, partition_index=partitions[remaining_count].partition_index)
            break
        remaining_count -= len(partitions)

    response.topics += _build_errors(denied_names, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return ReadResult(response)


def _select_names(
    node: NodeState, context: RequestContext, requested_names: set[str], first_name: str
) -> tuple[Iterable[str], list[str]]:
    """Return the permitted and the denied topic names from ``first_name`` on, both sorted.

    A request without names selects all topics, and does not reveal the denied ones.
    """
    if not requested_names:
        names = node.committed.topics.names_from(first_name)
        return (name for name in names if may_describe(node, context, name, quietly=True)), []

    permitted_names: list[str] = []
    denied_names: list[str] = []
    for name in sorted(name for name in requested_names if name >= first_name):
        if may_describe(node, context, name):
            permitted_names.append(name)
        else:
            denied_names.append(name)
    return permitted_names, denied_names


def _build_errors(names: Iterable[str], code: ErrorCode) -> list[DescribeTopicPartitionsResponseTopic]:
    return [DescribeTopicPartitionsResponseTopic(name=name, error_code=int(code)) for name in names]


def _reject(request: DescribeTopicPartitionsRequest, code: ErrorCode) -> ReadResult:
    topics = _build_errors((topic.name for topic in request.topics), code)
    return ReadResult(DescribeTopicPartitionsResponse(topics=topics))


def _build_topic_result(node: NodeState, context: RequestContext, name: str) -> DescribeTopicPartitionsResponseTopic:
    """Build the result of a permitted topic with its id or its error, but without partitions."""
    topic = DescribeTopicPartitionsResponseTopic(name=name, is_internal=name in INTERNAL_TOPICS)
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
    results = []
    for index, partition in sorted(topic.partitions.items()):
        leader_id = partition.leader if partition.leader in live else NO_LEADER
        results.append(
            DescribeTopicPartitionsResponsePartition(
                partition_index=index,
                leader_id=leader_id,
                leader_epoch=partition.leader_epoch,
                replica_nodes=partition.replicas,
                isr_nodes=partition.isr,
                eligible_leader_replicas=partition.eligible_leader_replicas or [],
                last_known_elr=partition.last_known_elr or [],
                offline_replicas=live.offline(partition),
            )
        )
    return results
