"""ListOffsets, key 2, broker listener."""

from __future__ import annotations

from collections import Counter

from kafkaproto.constants import AclOperation
from kafkaproto.messages import ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.list_offsets_request import ListOffsetsTopic
from kafkaproto.messages.list_offsets_response import ListOffsetsPartitionResponse, ListOffsetsTopicResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

_LATEST, _EARLIEST, _MAX_TIMESTAMP, _EARLIEST_LOCAL, _LATEST_TIERED, _PENDING_UPLOAD = range(-1, -7, -1)
_FIRST_VERSIONS = {
    _LATEST: 0,
    _EARLIEST: 0,
    _MAX_TIMESTAMP: 7,
    _EARLIEST_LOCAL: 8,
    _LATEST_TIERED: 9,
    _PENDING_UPLOAD: 11,
}
_LEADER_EPOCH_VERSION = 4
_DEBUGGING_REPLICA_ID = -2
"""A client with this replica id may also query followers."""


@reads(ApiKey.LIST_OFFSETS, listener="broker")
def list_offsets(node: NodeState, context: RequestContext) -> DeferredResult:
    """The earliest and the latest offset are 0, and no timestamp has an offset."""
    request = context.request.body
    assert isinstance(request, ListOffsetsRequest)
    version = context.request.api_version

    def list_topic(topic: ListOffsetsTopic) -> ListOffsetsTopicResponse:
        access = TopicAccess(node, context, topic.name, AclOperation.DESCRIBE)
        counts = Counter(partition.partition_index for partition in topic.partitions)
        results = {}
        for partition in topic.partitions:
            index, timestamp = partition.partition_index, partition.timestamp
            if counts[index] > 1:
                code = int(ErrorCode.INVALID_REQUEST)
            elif timestamp < 0 and version < _FIRST_VERSIONS.get(timestamp, version + 1):
                code = int(ErrorCode.UNSUPPORTED_VERSION)
            else:
                leader_only = request.replica_id != _DEBUGGING_REPLICA_ID
                code = access.check_replica(index, partition.current_leader_epoch, leader_only=leader_only)
            result = ListOffsetsPartitionResponse(partition_index=index, error_code=access.error_code or code)
            if not code and timestamp in (_LATEST, _EARLIEST, _EARLIEST_LOCAL):
                result.offset = 0
                # A follower learns epochs only from records.
                if version >= _LEADER_EPOCH_VERSION and (
                    timestamp == _LATEST or access.partitions[index].leader == node.node_id
                ):
                    result.leader_epoch = access.partitions[index].leader_epoch
            results[index] = result
        return ListOffsetsTopicResponse(name=topic.name, partitions=list(results.values()))

    return respond_paced(map(list_topic, request.topics), lambda topics: ListOffsetsResponse(topics=topics))
