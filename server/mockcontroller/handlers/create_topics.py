"""CreateTopics, key 19, versions 2–7, both listeners. KIP-4, KIP-464, KIP-525.

Errors of one topic, in this order:

1. INVALID_REQUEST (42) for a duplicate name, and for __cluster_metadata.
2. TOPIC_AUTHORIZATION_FAILED (29) without CREATE on CLUSTER or the topic.
3. If any topic remains, the whole request can fail: with REQUEST_TIMED_OUT (7) for a timeout of 0 ms, NOT_CONTROLLER
   (41) on an inactive node, or POLICY_VIOLATION (44) for more than 10,000 partitions.
4. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
5. TOPIC_ALREADY_EXISTS (36).
6. INVALID_TOPIC_EXCEPTION (17) for a name that differs from that of another topic only by dots and underscores.
7. INVALID_CONFIG (40) for a config without a value, or an invalid topic config. With validation on, the rules of the
   finalized metadata.version apply too.
8. With a replica assignment, INVALID_REQUEST (42) if a partition count or replication factor is set too, and
   INVALID_REPLICA_ASSIGNMENT (39) if the assignment has invalid partitions or brokers.
9. Without an assignment, INVALID_REPLICATION_FACTOR (38) or INVALID_PARTITIONS (37) for a count below 1. Then
   INVALID_REPLICATION_FACTOR (38) for more replicas than brokers, or if all brokers are fenced.

Valid topics are written in one batch: TopicRecord, ConfigRecords, ClearElrRecord, PartitionRecords. If that batch would
have more than 10,000 records, the whole request gets POLICY_VIOLATION (44), also with ``validate_only``.

A count of -1 selects num.partitions or default.replication.factor. From version 5 on the response lists the topic's
configs by name.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Container, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import (
    METADATA_TOPIC,
    PARTITIONS_MAX,
    RECORDS_MAX,
    AclOperation,
    AclResourceType,
    ConfigResourceType,
)
from kafkaproto.common.uuids import random_uuid
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import ConfigRecord, CreateTopicsRequest, CreateTopicsResponse, TopicRecord
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.create_topics_response import CreatableTopicConfigs, CreatableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.configs.changes import build_clear_elr_records
from mockcontroller.decisions.configs.value_checks import check_values
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.decisions.record_limit import TOO_MANY_RECORDS
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.describe_configs import Configured, TopicDefaults, find_topic_defaults
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.options.configs import check_topic_name
from mockcontroller.state.node import NodeState

DEFAULT = -1
"""The partition count or replication factor that selects the node's default."""
Described = list[CreatableTopicConfigs]
"""The configs of a new topic, as the response lists them."""


class NewTopic(NamedTuple):
    """A topic that can be created. ``replicas`` has the brokers' ids for each partition."""

    topic_id: uuid.UUID
    replicas: list[list[int]]
    configs: Mapping[str, str]


@decides_itself(ApiKey.CREATE_TOPICS, left_out="policies, mutation quotas")
def create_topics(node: NodeState, context: RequestContext) -> ControllerResult:
    """Create the valid topics."""
    request = context.request.body
    assert isinstance(request, CreateTopicsRequest)
    # A denial is not logged, since permission on the topic itself may still allow the creation.
    may_create_any = node.permits(context, AclOperation.CREATE, quietly=True)
    topics = {topic.name: topic for topic in request.topics}
    duplicates = _find_duplicates(request) if len(topics) < len(request.topics) else ()

    results = []
    candidates = []
    for name, topic in topics.items():
        rejection = _precheck_topic(node, context, name, duplicates, may_create_any=may_create_any)
        if rejection is None:
            candidates.append(topic)
        else:
            results.append(_build_error_result(name, *rejection))

    request_rejection = _check_request(node, request.timeout_ms, candidates)
    if request_rejection is not None:
        return ControllerResult.reject(_build_error_response(request, request_rejection))

    placer = ReplicaPlacer(node)
    defaults = find_topic_defaults(node, node.pending.configs)
    records: list[Message] = []
    for topic in candidates:
        try:
            new_topic = _plan_topic(node, topic, placer)
        except ApiError as error:
            results.append(_build_error_result(topic.name, *error.rejection))
            continue
        records += _build_records(node, placer, topic.name, new_topic)
        if len(records) > RECORDS_MAX:
            return ControllerResult.reject(_build_error_response(request, TOO_MANY_RECORDS))
        results.append(_build_success_result(node, context, topic.name, new_topic, defaults))

    batches = (data_batch(node, *records),) if records and not request.validate_only else ()
    # A success depends on records that may be uncommitted, so it waits for the commit. Errors alone are sent at once.
    has_success = any(not result.error_code for result in results)
    not_controller_response = _build_error_response(request, node.not_controller())
    response = CreateTopicsResponse(topics=results)
    return ControllerResult(response, batches, waits=has_success, lost=not_controller_response)


def _find_duplicates(request: CreateTopicsRequest) -> set[str]:
    counts = Counter(topic.name for topic in request.topics)
    return {name for name, count in counts.items() if count > 1}


def _precheck_topic(
    node: NodeState, context: RequestContext, name: str, duplicates: Container[str], *, may_create_any: bool
) -> Rejection | None:
    """Return the error of a topic that fails one of the checks that precede the leadership check."""
    if name in duplicates:
        return ErrorCode.INVALID_REQUEST, "duplicate topic in the request"
    if name == METADATA_TOPIC:
        return ErrorCode.INVALID_REQUEST, f"{name} is reserved for the metadata log"
    if not may_create_any and not node.permits(context, AclOperation.CREATE, AclPattern(AclResourceType.TOPIC, name)):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not create this topic"
    return None


def _check_request(node: NodeState, timeout_ms: int, candidates: Sequence[CreatableTopic]) -> Rejection | None:
    """Return the error that fails every topic of the request. There is none unless a topic has passed the precheck."""
    if not candidates:
        return None
    if timeout_ms <= 0:
        return ErrorCode.REQUEST_TIMED_OUT, None
    if not node.is_active:
        return node.not_controller()
    if sum(_count_partitions(node, topic) for topic in candidates) > PARTITIONS_MAX:
        return ErrorCode.POLICY_VIOLATION, f"one request may not ask for more than {PARTITIONS_MAX} partitions"
    return None


def _count_partitions(node: NodeState, topic: CreatableTopic) -> int:
    """Return the number of partitions that a topic would get, or 0 if the requested count is invalid."""
    count = len(topic.assignments) or topic.num_partitions
    if count == DEFAULT:
        count = node.config.values["num_partitions"]
    return max(0, count)


def _plan_topic(node: NodeState, topic: CreatableTopic, placer: ReplicaPlacer) -> NewTopic:
    """Choose the id and replicas of a topic, or raise ``ApiError`` if it cannot be created."""
    name_error = check_topic_name(topic.name)
    if name_error is not None:
        raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, name_error)
    if node.pending.topics.id_of(topic.name) is not None:
        raise ApiError(ErrorCode.TOPIC_ALREADY_EXISTS, f"a topic named {topic.name} already exists")
    colliding_name = node.pending.topics.find_collision(topic.name)
    if colliding_name is not None:
        message = f"{topic.name} would have the same metric name as the existing topic {colliding_name}"
        raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, message)

    configs: dict[str, str] = {}
    for config in topic.configs:
        if config.value is None:
            raise ApiError(ErrorCode.INVALID_CONFIG, f"no value for {config.name}")
        configs[config.name] = config.value
    check_values(node, Resource(ConfigResourceType.TOPIC, topic.name), result=configs, changed=configs)

    replicas = _read_assignment(placer, topic) if topic.assignments else _place_replicas(node, placer, topic)
    return NewTopic(random_uuid(node.random), replicas, configs)


def _read_assignment(placer: ReplicaPlacer, topic: CreatableTopic) -> list[list[int]]:
    """Return the replicas that the request assigns to each partition, or raise ``ApiError`` if they are invalid."""
    if topic.replication_factor != DEFAULT or topic.num_partitions != DEFAULT:
        raise ApiError(
            ErrorCode.INVALID_REQUEST,
            "with a replica assignment, the partition count and replication factor must be -1",
        )

    replicas_by_index = {}
    for assignment in topic.assignments:
        placer.check(assignment.partition_index, assignment.broker_ids)
        replicas_by_index[assignment.partition_index] = list(assignment.broker_ids)

    if sorted(replicas_by_index) != list(range(len(topic.assignments))):
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "partitions must be numbered consecutively from 0")
    if len({len(replicas) for replicas in replicas_by_index.values()}) > 1:
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "all partitions must have the same number of replicas")
    return [replicas_by_index[index] for index in range(len(replicas_by_index))]


def _place_replicas(node: NodeState, placer: ReplicaPlacer, topic: CreatableTopic) -> list[list[int]]:
    """Choose the replicas of each partition of a topic without an assignment, or raise ``ApiError``."""
    if topic.replication_factor < 1 and topic.replication_factor != DEFAULT:
        raise ApiError(
            ErrorCode.INVALID_REPLICATION_FACTOR, "expected a replication factor of at least 1, or -1 for the default"
        )
    if topic.num_partitions < 1 and topic.num_partitions != DEFAULT:
        raise ApiError(ErrorCode.INVALID_PARTITIONS, "expected a partition count of at least 1, or -1 for the default")

    replication_factor = topic.replication_factor
    if replication_factor == DEFAULT:
        replication_factor = node.config.values["default_replication_factor"]
    return placer.place(first=0, partitions=_count_partitions(node, topic), replicas=replication_factor)


def _build_records(node: NodeState, placer: ReplicaPlacer, name: str, new_topic: NewTopic) -> Iterable[Message]:
    yield TopicRecord(name=name, topic_id=new_topic.topic_id)
    resource_type = int(ConfigResourceType.TOPIC)
    config_records = [
        ConfigRecord(resource_type=resource_type, resource_name=name, name=config_name, value=value)
        for config_name, value in new_topic.configs.items()
    ]
    yield from config_records
    yield from build_clear_elr_records(node, config_records)
    yield from placer.records(new_topic.topic_id, first=0, placed=new_topic.replicas)


def _build_error_response(request: CreateTopicsRequest, rejection: Rejection) -> CreateTopicsResponse:
    return CreateTopicsResponse(topics=[_build_error_result(topic.name, *rejection) for topic in request.topics])


def _build_error_result(name: str, code: ErrorCode, message: str | None) -> CreatableTopicResult:
    return CreatableTopicResult(name=name, topic_id=ZERO_UUID, error_code=int(code), error_message=message, configs=[])


def _build_success_result(
    node: NodeState, context: RequestContext, name: str, new_topic: NewTopic, defaults: TopicDefaults
) -> CreatableTopicResult:
    """Build the result of a created topic. Its counts and configs require the DESCRIBE_CONFIGS permission."""
    result = CreatableTopicResult(name=name, topic_id=new_topic.topic_id, error_message=None)
    if not node.permits(context, AclOperation.DESCRIBE_CONFIGS, AclPattern(AclResourceType.TOPIC, name), quietly=True):
        result.topic_config_error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        result.configs = None
        return result

    result.num_partitions = len(new_topic.replicas)
    result.replication_factor = len(new_topic.replicas[0])
    result.configs = _describe_new_configs(defaults, tuple(new_topic.configs.items()))
    return result


@lru_cache(maxsize=256)
def _describe_new_configs(defaults: TopicDefaults, overrides: Configured) -> Described:
    """Return all configs of a new topic. Topics with equal overrides share the list, so it must not be modified."""
    described = []
    for entry in defaults.node.iter_new_topic_entries(defaults.definitions, dict(overrides)):
        value = None if entry.sensitive else entry.value
        described.append(
            CreatableTopicConfigs(
                name=entry.name,
                value=value,
                read_only=False,
                config_source=int(entry.source),
                is_sensitive=entry.sensitive,
            )
        )
    return described
