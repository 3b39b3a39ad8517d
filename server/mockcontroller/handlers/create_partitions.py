"""CreatePartitions, key 37, versions 0–3, both listeners. KIP-195.

Errors of one topic, in this order:

1. INVALID_REQUEST (42) for a duplicate name.
2. TOPIC_AUTHORIZATION_FAILED (29) without ALTER on the topic.
3. UNKNOWN_TOPIC_OR_PARTITION (3).
4. INVALID_PARTITIONS (37) unless there will be more partitions than now.
5. INVALID_REPLICA_ASSIGNMENT (39) for an assignment that doesn't fit the new partitions, the replicas of the others, or
   the brokers.
6. INVALID_REPLICATION_FACTOR (38) without an assignment, if there are too few brokers for as many replicas as the topic
   has.

If a topic passes the first two checks and the timeout is not positive, all topics get REQUEST_TIMED_OUT (7).
On an inactive node, the remaining topics get NOT_CONTROLLER (41). New partitions are written in one batch.
"""

from __future__ import annotations

from collections import Counter

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.messages import CreatePartitionsRequest, CreatePartitionsResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_partitions_response import CreatePartitionsTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.state.node import NodeState


@writes(ApiKey.CREATE_PARTITIONS, left_out="mutation quotas")
def create_partitions(node: NodeState, context: RequestContext) -> ControllerResult:
    """Add partitions to the topics that can have more."""
    request = context.request.body
    assert isinstance(request, CreatePartitionsRequest)
    counts = Counter(topic.name for topic in request.topics)
    placer = ReplicaPlacer(node)
    results = []
    records: list[Message] = []
    for topic in {topic.name: topic for topic in request.topics}.values():
        result = CreatePartitionsTopicResult(name=topic.name, error_message=None)
        try:
            _check(node, context, topic.name, counts[topic.name])
            if request.timeout_ms <= 0:
                return ControllerResult.reject(_time_out(request))
            records += _added(node, placer, topic)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        results.append(result)
    response = CreatePartitionsResponse(results=results)
    if not records or request.validate_only:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _time_out(request: CreatePartitionsRequest) -> CreatePartitionsResponse:
    code = int(ErrorCode.REQUEST_TIMED_OUT)
    results = [CreatePartitionsTopicResult(name=topic.name, error_code=code) for topic in request.topics]
    return CreatePartitionsResponse(results=results)


def _check(node: NodeState, context: RequestContext, name: str, count: int) -> None:
    if count > 1:
        raise ApiError(ErrorCode.INVALID_REQUEST, "duplicate topic in the request")
    if not node.permits(context, AclOperation.ALTER, AclPattern(AclResourceType.TOPIC, name)):
        raise ApiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not alter this topic")


def _added(node: NodeState, placer: ReplicaPlacer, topic: CreatePartitionsTopic) -> list[Message]:
    topic_id = node.pending.topics.id_of(topic.name)
    if topic_id is None:
        raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    known = node.pending.topics.partitions(topic_id)
    first, added = len(known), topic.count - len(known)
    if added <= 0:
        raise ApiError(ErrorCode.INVALID_PARTITIONS, f"there are {first} partitions already")
    replicas = len(known[0].replicas)
    if topic.assignments is None:
        placed = placer.place(first, added, replicas)
    else:
        placed = [assignment.broker_ids for assignment in topic.assignments]
        if len(placed) != added:
            text = f"{len(placed)} partitions are assigned, and {added} are to be added"
            raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, text)
        for index, brokers in enumerate(placed, first):
            placer.check(index, brokers)
            if len(brokers) != replicas:
                text = f"partition {index}: the others have {replicas} replicas"
                raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, text)
    return list(placer.records(topic_id, first, placed))
