"""OffsetDelete, key 47, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import OffsetDeleteRequest, OffsetDeleteResponse
from kafkaproto.messages.offset_delete_request import OffsetDeleteRequestTopic
from kafkaproto.messages.offset_delete_response import OffsetDeleteResponsePartition, OffsetDeleteResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.coordinator import check_key
from mockcontroller.broker_role.replicas import TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.OFFSET_DELETE, listener="broker")
def offset_delete(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Delete committed offsets of a group. The group remains, even if it has no offsets left."""
    request = context.request.body
    assert isinstance(request, OffsetDeleteRequest)
    if code := check_key(node, context, request.group_id, AclOperation.DELETE, if_empty=ErrorCode.INVALID_GROUP_ID):
        return ReadResult(OffsetDeleteResponse(error_code=code))
    offsets_by_topic = node.raft.broker_state.group_offsets.get(request.group_id)
    if offsets_by_topic is None:
        return ReadResult(OffsetDeleteResponse(error_code=int(ErrorCode.GROUP_ID_NOT_FOUND)))

    def delete_offsets(topic: OffsetDeleteRequestTopic) -> OffsetDeleteResponseTopic:
        access = TopicAccess(node, context, topic.name, AclOperation.READ)
        results = []
        for partition in topic.partitions:
            index = partition.partition_index
            code = access.check_exists(index)
            if not code:
                offsets = offsets_by_topic.get(access.partitions[index].topic_id, {})
                offsets.pop(index, None)
            results.append(OffsetDeleteResponsePartition(partition_index=index, error_code=code))
        return OffsetDeleteResponseTopic(name=topic.name, partitions=results)

    return respond_paced(map(delete_offsets, request.topics), lambda topics: OffsetDeleteResponse(topics=topics))
