"""ListOffsets, key 2, broker listener."""

from __future__ import annotations

from collections import Counter

from kafkaproto.common.constants import DEBUGGING_REPLICA_ID, AclOperation
from kafkaproto.messages import ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.list_offsets_request import ListOffsetsTopic
from kafkaproto.messages.list_offsets_response import ListOffsetsPartitionResponse, ListOffsetsTopicResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.replicas import TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

# The negative timestamps that select a special offset.
_LATEST = -1
_EARLIEST = -2
_MAX_TIMESTAMP = -3
_EARLIEST_LOCAL = -4
_LATEST_TIERED = -5
_PENDING_UPLOAD = -6

_FIRST_VERSIONS = {
    _LATEST: 0,
    _EARLIEST: 0,
    _MAX_TIMESTAMP: 7,
    _EARLIEST_LOCAL: 8,
    _LATEST_TIERED: 9,
    _PENDING_UPLOAD: 11,
}
"""The first request version that supports each special timestamp."""

_LEADER_EPOCH_VERSION = 4


@reads(ApiKey.LIST_OFFSETS, listener="broker")
def list_offsets(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return 0 as the earliest and the latest offset. No other timestamp has an offset, since every log is empty."""
    request = context.request.body
    assert isinstance(request, ListOffsetsRequest)
    leader_only = request.replica_id != DEBUGGING_REPLICA_ID
    results = (_look_up_topic(node, context, topic, leader_only=leader_only) for topic in request.topics)
    return respond_paced(results, lambda topics: ListOffsetsResponse(topics=topics))


def _look_up_topic(
    node: NodeState, context: RequestContext, topic: ListOffsetsTopic, *, leader_only: bool
) -> ListOffsetsTopicResponse:
    version = context.request.api_version
    access = TopicAccess(node, context, topic.name, AclOperation.DESCRIBE)
    counts = Counter(partition.partition_index for partition in topic.partitions)

    # Keyed by index, so that a duplicate partition gets a single result.
    results = {}
    for requested in topic.partitions:
        index = requested.partition_index
        timestamp = requested.timestamp
        is_supported_special = timestamp in _FIRST_VERSIONS and version >= _FIRST_VERSIONS[timestamp]
        if access.error_code:
            code = access.error_code
        elif counts[index] > 1:
            code = int(ErrorCode.INVALID_REQUEST)
        elif timestamp < 0 and not is_supported_special:
            code = int(ErrorCode.UNSUPPORTED_VERSION)
        else:
            code = access.check_replica(index, requested.current_leader_epoch, leader_only=leader_only)

        result = ListOffsetsPartitionResponse(partition_index=index, error_code=code)
        if not code and timestamp in (_LATEST, _EARLIEST, _EARLIEST_LOCAL):
            result.offset = 0
            partition = access.partitions[index]
            # A follower learns past epochs only from records, so it knows no epoch for the earliest offset.
            knows_epoch = timestamp == _LATEST or partition.leader == node.node_id
            if version >= _LEADER_EPOCH_VERSION and knows_epoch:
                result.leader_epoch = partition.leader_epoch
        results[index] = result
    return ListOffsetsTopicResponse(name=topic.name, partitions=list(results.values()))
