"""CreatePartitions, key 37, versions 0–3, both listeners. KIP-195.

Errors of one topic, in this order:

1. INVALID_REQUEST (42) for a duplicate name.
2. TOPIC_AUTHORIZATION_FAILED (29) without ALTER on the topic.
3. UNKNOWN_TOPIC_OR_PARTITION (3).
4. INVALID_PARTITIONS (37) unless the partition count increases.
5. INVALID_REPLICA_ASSIGNMENT (39) for an assignment that does not match the number of new partitions or the topic's
   replication factor, or that names unusable brokers.
6. INVALID_REPLICATION_FACTOR (38) without an assignment, if there are fewer brokers than the topic has replicas.

If a topic passes the first two checks, the whole request can fail: with REQUEST_TIMED_OUT (7) if the timeout is not
positive, or else with NOT_CONTROLLER (41) on an inactive node. New partitions are written in one batch.
"""

from __future__ import annotations

from collections import Counter

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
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
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.CREATE_PARTITIONS, left_out="mutation quotas")
def create_partitions(node: NodeState, context: RequestContext) -> ControllerResult:
    """Add partitions to each topic that passes validation."""
    request = context.request.body
    assert isinstance(request, CreatePartitionsRequest)
    name_counts = Counter(topic.name for topic in request.topics)
    topics_by_name = {topic.name: topic for topic in request.topics}
    placer = ReplicaPlacer(node)

    results = []
    records: list[Message] = []
    for topic in topics_by_name.values():
        result = CreatePartitionsTopicResult(name=topic.name, error_message=None)
        try:
            _check_topic(node, context, topic.name, is_duplicate=name_counts[topic.name] > 1)
            if request.timeout_ms <= 0:
                return ControllerResult.reject(_build_error_response(request, ErrorCode.REQUEST_TIMED_OUT))
            if not node.is_active:
                return ControllerResult.reject(_build_error_response(request, *node.not_controller()))
            records += _build_partition_records(node, placer, topic)
        except ApiError as error:
            result.error_code = int(error.code)
            result.error_message = error.text
        results.append(result)

    response = CreatePartitionsResponse(results=results)
    if not records or request.validate_only:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _build_error_response(
    request: CreatePartitionsRequest, code: ErrorCode, message: str | None = None
) -> CreatePartitionsResponse:
    results = [
        CreatePartitionsTopicResult(name=topic.name, error_code=int(code), error_message=message)
        for topic in request.topics
    ]
    return CreatePartitionsResponse(results=results)


def _check_topic(node: NodeState, context: RequestContext, name: str, *, is_duplicate: bool) -> None:
    """Raise ``ApiError`` if the topic is named twice, or if the client may not alter it."""
    if is_duplicate:
        raise ApiError(ErrorCode.INVALID_REQUEST, "duplicate topic in the request")
    if not node.permits(context, AclOperation.ALTER, AclPattern(AclResourceType.TOPIC, name)):
        raise ApiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not alter this topic")


def _build_partition_records(node: NodeState, placer: ReplicaPlacer, topic: CreatePartitionsTopic) -> list[Message]:
    """Build the records of a topic's new partitions, or raise ``ApiError`` if they cannot be added."""
    topic_id = node.pending.topics.id_of(topic.name)
    if topic_id is None:
        raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)

    partitions = node.pending.topics.partitions(topic_id)
    current_count = len(partitions)
    added_count = topic.count - current_count
    if added_count <= 0:
        raise ApiError(ErrorCode.INVALID_PARTITIONS, f"there are {current_count} partitions already")

    replication_factor = len(partitions[0].replicas)
    if topic.assignments is None:
        assignments = placer.place(first=current_count, partitions=added_count, replicas=replication_factor)
    else:
        assignments = [assignment.broker_ids for assignment in topic.assignments]
        if len(assignments) != added_count:
            message = f"{len(assignments)} partitions are assigned, and {added_count} are to be added"
            raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
        for index, broker_ids in enumerate(assignments, start=current_count):
            placer.check(index, broker_ids)
            if len(broker_ids) != replication_factor:
                message = f"partition {index}: the others have {replication_factor} replicas"
                raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
    return list(placer.records(topic_id, current_count, assignments))
