"""OffsetForLeaderEpoch, key 23, broker listener."""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse
from kafkaproto.messages.offset_for_leader_epoch_request import OffsetForLeaderTopic
from kafkaproto.messages.offset_for_leader_epoch_response import EpochEndOffset, OffsetForLeaderTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.broker_role.replicas import NO_EPOCH, TopicAccess, respond_paced
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState


@reads(ApiKey.OFFSET_FOR_LEADER_EPOCH, listener="broker")
def offset_for_leader_epoch(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Return 0 as the end offset of every epoch up to the current leader epoch, since every log is empty."""
    request = context.request.body
    assert isinstance(request, OffsetForLeaderEpochRequest)
    # A client with CLUSTER_ACTION, such as a follower, needs no permission on the topics.
    operation = None if node.permits(context, AclOperation.CLUSTER_ACTION, quietly=True) else AclOperation.DESCRIBE

    def find_end_offsets(topic: OffsetForLeaderTopic) -> OffsetForLeaderTopicResult:
        access = TopicAccess(node, context, topic.topic, operation)
        results = []
        for requested in topic.partitions:
            index = requested.partition
            queried_epoch = requested.leader_epoch
            code = access.check_replica(index, requested.current_leader_epoch)
            result = EpochEndOffset(partition=index, error_code=code)
            if not code and queried_epoch != NO_EPOCH and queried_epoch <= access.partitions[index].leader_epoch:
                result.leader_epoch = queried_epoch
                result.end_offset = 0
            results.append(result)
        return OffsetForLeaderTopicResult(topic=topic.topic, partitions=results)

    return respond_paced(
        map(find_end_offsets, request.topics), lambda topics: OffsetForLeaderEpochResponse(topics=topics)
    )
