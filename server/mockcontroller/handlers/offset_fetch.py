"""OffsetFetch, key 9, broker listener.

From version 8 on, a request has a list of groups. Before that, the request and the response themselves have the fields
of a single group. The two layouts use different classes with the same field names, and share the code here.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kafkaproto.constants import AclOperation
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
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.broker_state import GroupOffsets
from mockcontroller.state.node import NodeState

_GROUP_ERROR_VERSION = 2
"""Before this version, the error of a group is reported in each of its partitions."""
_BATCH_VERSION = 8
_TOPIC_ID_VERSION = 10

_NO_OFFSET = (-1, NO_EPOCH, "")
"""The offset, leader epoch and metadata of a partition without a committed offset."""

_RequestedGroup = OffsetFetchRequestGroup | OffsetFetchRequest


@reads(ApiKey.OFFSET_FETCH, listener="broker")
def offset_fetch(node: NodeState, context: RequestContext) -> DeferredResult:
    """Return the committed offsets. An unknown group, topic or partition has offset -1 and no error."""
    request = context.request.body
    assert isinstance(request, OffsetFetchRequest)
    version = context.request.api_version

    # A result is an OffsetFetchResponseGroup or the response itself. The version decides, which a union cannot express.
    groups_with_results: list[tuple[_RequestedGroup, Any]]
    if version >= _BATCH_VERSION:
        results = [OffsetFetchResponseGroup(group_id=group.group_id) for group in request.groups]
        response = OffsetFetchResponse(groups=results)
        groups_with_results = list(zip(request.groups, results, strict=True))
    else:
        response = OffsetFetchResponse()
        groups_with_results = [(request, response)]

    def fill_response() -> Iterator[None]:
        """Fill the response in place, and yield after each topic and group so that other clients can be served."""
        for group, result in groups_with_results:
            result.error_code = check_key(node, context, group.group_id, AclOperation.DESCRIBE)
            if not result.error_code or version < _GROUP_ERROR_VERSION:
                for topic in _read_topics(node, context, group, result.error_code):
                    result.topics.append(topic)
                    yield None
            yield None

    return respond_paced(fill_response(), lambda _: response)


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
    node: NodeState, context: RequestContext, group: _RequestedGroup, group_code: int
) -> Iterator[OffsetFetchResponseTopics | OffsetFetchResponseTopic]:
    """Yield the result of each requested topic of a group. A null list requests all topics with committed offsets."""
    version = context.request.api_version
    names_by_id = node.committed.topics
    group_offsets = node.raft.broker_state.group_offsets.get(group.group_id, {})
    # The classes of topics and partitions depend on the version too.
    partition_type: Any = OffsetFetchResponsePartitions if version >= _BATCH_VERSION else OffsetFetchResponsePartition
    topics = _iter_committed_topics(node, context, group_offsets) if group.topics is None else group.topics

    topic: Any
    for topic in topics:
        name = names_by_id.get(topic.topic_id) if version >= _TOPIC_ID_VERSION else topic.name
        access = TopicAccess(node, context, name, AclOperation.DESCRIBE)
        code = group_code or access.error_code
        offsets = {}
        if not code and access.topic is not None:
            offsets = group_offsets.get(access.topic.topic_id, {})

        results = []
        for index in topic.partition_indexes:
            offset, leader_epoch, metadata = offsets.get(index, _NO_OFFSET)
            results.append(
                partition_type(
                    partition_index=index,
                    committed_offset=offset,
                    committed_leader_epoch=leader_epoch,
                    metadata=metadata,
                    error_code=code,
                )
            )

        if version >= _BATCH_VERSION:
            yield OffsetFetchResponseTopics(name=topic.name, topic_id=topic.topic_id, partitions=results)
        else:
            yield OffsetFetchResponseTopic(name=topic.name, partitions=results)
