"""OffsetFetch, key 9, broker listener.

From version 8 on, a request has a list of groups. Before that, the request and the response themselves have the fields
of a single group. The two layouts use different classes with the same field names.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeVar

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import OffsetFetchRequest, OffsetFetchResponse
from kafkaproto.messages.offset_fetch_request import OffsetFetchRequestGroup, OffsetFetchRequestTopics
from kafkaproto.messages.offset_fetch_response import (
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
)
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.broker_role.metadata_cache import may_describe
from mockcontroller.broker_role.replicas import NO_EPOCH, TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import reads
from mockcontroller.state.broker_state import GroupOffsets
from mockcontroller.state.node import NodeState

_GROUP_ERROR_VERSION = 2
"""Before this version, the error of a group is reported in each of its partitions."""
_BATCH_VERSION = 8
"""From this version on, a request has a list of groups."""
_TOPIC_ID_VERSION = 10
"""From this version on, topics are identified by id instead of name."""

_NO_OFFSET = (-1, NO_EPOCH, "")
"""The offset, leader epoch and metadata of a partition without a committed offset."""

_PartitionT = TypeVar("_PartitionT", OffsetFetchResponsePartition, OffsetFetchResponsePartitions)


@reads(ApiKey.OFFSET_FETCH, listener="broker")
def offset_fetch(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return the committed offsets. An unknown group, topic or partition has offset -1 and no error."""
    request = context.request.body
    assert isinstance(request, OffsetFetchRequest)
    response = OffsetFetchResponse()
    # The response is filled in steps, between which other clients are served.
    if context.request.api_version >= _BATCH_VERSION:
        steps = _fill_groups(node, context, request, response)
    else:
        steps = _fill_single_group(node, context, request, response)
    return respond_paced(steps, lambda _: response)


def _fill_groups(
    node: NodeState, context: RequestContext, request: OffsetFetchRequest, response: OffsetFetchResponse
) -> Iterator[None]:
    """Fill a response of version 8 or later, and yield after each topic and group."""
    budget = ResponseBudget(node.schema_set, context)
    all_topics_by_group: dict[str, list[OffsetFetchResponseTopics]] = {}
    for group in request.groups:
        code = check_key(node, context, group.group_id, AclOperation.DESCRIBE)
        result = OffsetFetchResponseGroup(group_id=group.group_id, error_code=code)
        response.groups.append(result)
        if not code and group.topics is None and group.group_id in all_topics_by_group:
            # A repeated group shares its result, since the objects take several times the memory of their bytes.
            result.topics = all_topics_by_group[group.group_id]
            budget.add_shared(result.topics)
        elif not code:
            for topic in _read_topics(node, context, group):
                result.topics.append(topic)
                budget.add(topic.partitions)
                yield None
            if group.topics is None:
                all_topics_by_group[group.group_id] = result.topics
        yield None


def _fill_single_group(
    node: NodeState, context: RequestContext, request: OffsetFetchRequest, response: OffsetFetchResponse
) -> Iterator[None]:
    """Fill a response before version 8, and yield after each topic and at the end."""
    code = check_key(node, context, request.group_id, AclOperation.DESCRIBE)
    response.error_code = code
    budget = ResponseBudget(node.schema_set, context)
    reports_error_per_partition = context.request.api_version < _GROUP_ERROR_VERSION
    if not code or reports_error_per_partition:
        group_offsets = node.raft.broker_state.group_offsets.get(request.group_id, {})
        topics = _iter_committed_topics(node, context, group_offsets) if request.topics is None else request.topics
        for topic in topics:
            access = TopicAccess(node, context, topic.name, AclOperation.DESCRIBE)
            partitions = _read_partitions(
                OffsetFetchResponsePartition, access, topic.partition_indexes, group_offsets, group_code=code
            )
            response.topics.append(OffsetFetchResponseTopic(name=topic.name, partitions=partitions))
            budget.add(partitions)
            yield None
    yield None


def _iter_committed_topics(
    node: NodeState, context: RequestContext, group_offsets: GroupOffsets
) -> Iterator[OffsetFetchRequestTopics]:
    """Yield a request entry for each existing topic that has committed offsets and that the client may describe."""
    names_by_id = node.committed.topics
    # The items are copied, since other clients may commit offsets between two topics.
    for topic_id, offsets in list(group_offsets.items()):
        if not offsets or topic_id not in names_by_id:
            continue
        name = names_by_id[topic_id]
        if may_describe(node, context, name, quietly=True):
            yield OffsetFetchRequestTopics(name=name, topic_id=topic_id, partition_indexes=sorted(offsets))


def _read_topics(
    node: NodeState, context: RequestContext, group: OffsetFetchRequestGroup
) -> Iterator[OffsetFetchResponseTopics]:
    """Yield the result of each requested topic of a group. A null list requests all topics with committed offsets."""
    version = context.request.api_version
    names_by_id = node.committed.topics
    group_offsets = node.raft.broker_state.group_offsets.get(group.group_id, {})
    topics = _iter_committed_topics(node, context, group_offsets) if group.topics is None else group.topics
    for topic in topics:
        name = names_by_id.get(topic.topic_id) if version >= _TOPIC_ID_VERSION else topic.name
        access = TopicAccess(node, context, name, AclOperation.DESCRIBE)
        partitions = _read_partitions(OffsetFetchResponsePartitions, access, topic.partition_indexes, group_offsets)
        yield OffsetFetchResponseTopics(name=topic.name, topic_id=topic.topic_id, partitions=partitions)


def _read_partitions(
    result_class: type[_PartitionT],
    access: TopicAccess,
    indexes: list[int],
    group_offsets: GroupOffsets,
    *,
    group_code: int = 0,
) -> list[_PartitionT]:
    """Return the results for a topic's partitions. The group's error code takes precedence over the topic's."""
    code = group_code or access.error_code
    offsets = {}
    if not code and access.topic is not None:
        offsets = group_offsets.get(access.topic.topic_id, {})

    results = []
    for index in indexes:
        offset, leader_epoch, metadata = offsets.get(index, _NO_OFFSET)
        results.append(
            result_class(
                partition_index=index,
                committed_offset=offset,
                committed_leader_epoch=leader_epoch,
                metadata=metadata,
                error_code=code,
            )
        )
    return results
