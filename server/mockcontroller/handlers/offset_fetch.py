"""OffsetFetch, key 9, broker listener."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kafkaproto.constants import AclOperation
from kafkaproto.messages import OffsetFetchRequest, OffsetFetchResponse
from kafkaproto.messages.offset_fetch_request import OffsetFetchRequestTopics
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
from mockcontroller.state.node import NodeState

_GROUP_ERROR_VERSION, _BATCH_VERSION, _TOPIC_ID_VERSION = 2, 8, 10
_NO_OFFSET = -1, NO_EPOCH, ""


@reads(ApiKey.OFFSET_FETCH, listener="broker")
def offset_fetch(node: NodeState, context: RequestContext) -> DeferredResult:
    """The committed offsets. An unknown group, topic or partition has offset -1 and no error."""
    request = context.request.body
    assert isinstance(request, OffsetFetchRequest)
    version = context.request.api_version
    if version >= _BATCH_VERSION:
        groups = [OffsetFetchResponseGroup(group_id=group.group_id) for group in request.groups]
        response, pairs = OffsetFetchResponse(groups=groups), list[Any](zip(request.groups, groups, strict=True))
    else:
        # The messages themselves have the fields of one group.
        response = OffsetFetchResponse()
        pairs = [(request, response)]

    def fill() -> Iterator[None]:
        for group, result in pairs:
            result.error_code = check_key(node, context, group.group_id, AclOperation.DESCRIBE)
            if not result.error_code or version < _GROUP_ERROR_VERSION:
                for topic in _read_topics(node, context, group, result.error_code):
                    result.topics.append(topic)
                    yield None
            yield None

    return respond_paced(fill(), lambda _: response)


def _read_topics(node: NodeState, context: RequestContext, group: Any, group_code: int) -> Iterator[object]:
    version, names = context.request.api_version, node.committed.topics
    stored = node.raft.broker_state.group_offsets.get(group.group_id, {})
    partition_type: Any = OffsetFetchResponsePartitions if version >= _BATCH_VERSION else OffsetFetchResponsePartition
    visible = (
        OffsetFetchRequestTopics(name=names[topic_id], topic_id=topic_id, partition_indexes=sorted(offsets))
        for topic_id, offsets in list(stored.items() if group.topics is None else ())
        if offsets and topic_id in names and may_describe(node, context, names[topic_id], quietly=True)
    )
    for topic in group.topics or visible:
        name = names.get(topic.topic_id) if version >= _TOPIC_ID_VERSION else topic.name
        access = TopicAccess(node, context, name, AclOperation.DESCRIBE)
        code = group_code or access.error_code
        offsets = {} if code or access.topic is None else stored.get(access.topic.topic_id, {})
        results = []
        for index in topic.partition_indexes:
            offset, epoch, metadata = offsets.get(index, _NO_OFFSET)
            results.append(
                partition_type(
                    partition_index=index,
                    committed_offset=offset,
                    committed_leader_epoch=epoch,
                    metadata=metadata,
                    error_code=code,
                )
            )
        if version >= _BATCH_VERSION:
            yield OffsetFetchResponseTopics(name=topic.name, topic_id=topic.topic_id, partitions=results)
        else:
            yield OffsetFetchResponseTopic(name=topic.name, partitions=results)
