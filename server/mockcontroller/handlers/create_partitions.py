"""CreatePartitions, key 37, versions 0–3, both listeners. KIP-195.

Errors of one topic, in this order:

1. INVALID_REQUEST (42) for a duplicate name.
2. TOPIC_AUTHORIZATION_FAILED (29) without ALTER on the topic.
3. UNKNOWN_TOPIC_OR_PARTITION (3).
4. INVALID_PARTITIONS (37) unless the partition count increases.
5. INVALID_REPLICA_ASSIGNMENT (39) for an assignment that does not match the number of new partitions or the topic's
   replication factor, or that names unusable brokers.
6. INVALID_REPLICATION_FACTOR (38) without an assignment, if there are fewer brokers than the topic has replicas.
7. UNKNOWN_SERVER_ERROR (-1) before release 4.4, if the request adds more than 10,000 partitions up to and including
   this topic. The topic still gets those of its new partitions that are within the limit.

If a topic passes the first two checks, the whole request can fail, in this order:

1. REQUEST_TIMED_OUT (7) if the timeout is not positive.
2. NOT_CONTROLLER (41) on an inactive node.
3. POLICY_VIOLATION (44) for more than 10,000 topics, and from release 4.4 on for more than 10,000 new partitions.

New partitions are written in one batch.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from kafkaproto.common.constants import RECORDS_MAX, AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.messages import CreatePartitionsRequest, CreatePartitionsResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_partitions_response import CreatePartitionsTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.decisions.record_limit import EXCESS_ITEM, log_excess
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.state.node import NodeState

_COUNTS_NEW_PARTITIONS_FIRST = "4.4"
"""From this release on, a request that adds too many partitions fails as a whole. Kafka 4.3.2 has that check too."""


@decides_itself(ApiKey.CREATE_PARTITIONS, left_out="mutation quotas")
def create_partitions(node: NodeState, context: RequestContext) -> ControllerResult:
    """Add partitions to each topic that passes validation."""
    request = context.request.body
    assert isinstance(request, CreatePartitionsRequest)
    name_counts = Counter(topic.name for topic in request.topics)
    topics_by_name = {topic.name: topic for topic in request.topics}
    rejections = {
        name: _precheck_topic(node, context, name, is_duplicate=count > 1) for name, count in name_counts.items()
    }
    candidates = [topic for name, topic in topics_by_name.items() if rejections[name] is None]
    request_rejection = _check_request(node, request.timeout_ms, candidates)
    if request_rejection is not None:
        results = [_build_result(topic.name, request_rejection) for topic in request.topics]
        return ControllerResult.reject(CreatePartitionsResponse(results=results))

    placer = ReplicaPlacer(node)
    records: list[Message] = []
    for topic in candidates:
        room = RECORDS_MAX - len(records)
        try:
            records += _build_partition_records(node, placer, topic, at_most=room)
        except ApiError as error:
            rejections[topic.name] = error.rejection
            continue
        if _count_new_partitions(node, topic) > room:
            rejections[topic.name] = EXCESS_ITEM
    if EXCESS_ITEM in rejections.values():
        log_excess(context)

    results = [_build_result(name, rejection) for name, rejection in rejections.items()]
    response = CreatePartitionsResponse(results=results)
    if not records or request.validate_only:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _build_result(name: str, rejection: Rejection | None) -> CreatePartitionsTopicResult:
    code, message = rejection or (ErrorCode.NONE, None)
    return CreatePartitionsTopicResult(name=name, error_code=int(code), error_message=message)


def _precheck_topic(node: NodeState, context: RequestContext, name: str, *, is_duplicate: bool) -> Rejection | None:
    """Return the error of a topic that is named twice, or that the client may not alter."""
    if is_duplicate:
        return ErrorCode.INVALID_REQUEST, "duplicate topic in the request"
    if not node.permits(context, AclOperation.ALTER, AclPattern(AclResourceType.TOPIC, name)):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not alter this topic"
    return None


def _check_request(node: NodeState, timeout_ms: int, candidates: Sequence[CreatePartitionsTopic]) -> Rejection | None:
    """Return the error that fails every topic of the request. There is none unless a topic has passed the precheck."""
    if not candidates:
        return None
    if timeout_ms <= 0:
        return ErrorCode.REQUEST_TIMED_OUT, None
    if not node.is_active:
        return node.not_controller()
    if len(candidates) > RECORDS_MAX:
        return ErrorCode.POLICY_VIOLATION, f"one request may name at most {RECORDS_MAX} topics"
    new_partition_count = sum(_count_new_partitions(node, topic) for topic in candidates)
    if new_partition_count > RECORDS_MAX and is_since(node.config.release, _COUNTS_NEW_PARTITIONS_FIRST):
        return ErrorCode.POLICY_VIOLATION, f"one request may add at most {RECORDS_MAX} partitions"
    return None


def _count_new_partitions(node: NodeState, topic: CreatePartitionsTopic) -> int:
    """Return the number of partitions that a topic would gain, which is 0 for an unknown topic or too low a count."""
    topic_id = node.pending.topics.id_of(topic.name)
    if topic_id is None:
        return 0
    return max(0, topic.count - len(node.pending.topics.partitions(topic_id)))


def _build_partition_records(
    node: NodeState, placer: ReplicaPlacer, topic: CreatePartitionsTopic, *, at_most: int
) -> list[Message]:
    """Build the records of a topic's first ``at_most`` new partitions, or raise ``ApiError`` if it can get none."""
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
        assignments = placer.place(
            first=current_count, partitions=min(added_count, at_most), replicas=replication_factor
        )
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
    return list(placer.records(topic_id, current_count, assignments[:at_most]))
