"""CreateTopics, key 19, versions 2–7, both listeners. KIP-4, KIP-464, KIP-525.

Errors of one topic, in this order:

1. INVALID_REQUEST (42) for a duplicate name, and for __cluster_metadata.
2. TOPIC_AUTHORIZATION_FAILED (29) without CREATE on CLUSTER or the topic.
3. If any topic remains, the whole request can fail: with REQUEST_TIMED_OUT (7) for a timeout of 0 ms, NOT_CONTROLLER
   (41) on an inactive node, or POLICY_VIOLATION (44) for more than 10,000 partitions.
4. INVALID_TOPIC_EXCEPTION (17) for an invalid name.
5. TOPIC_ALREADY_EXISTS (36).
6. INVALID_TOPIC_EXCEPTION (17) for a name that differs from that of another topic only by dots and underscores.
7. INVALID_CONFIG (40) for a config without a value, or one that no topic can have. With validation on, the rules of the
   finalized metadata.version count too.
8. For an assignment of replicas, INVALID_REQUEST (42) if there are counts too, and INVALID_REPLICA_ASSIGNMENT (39) if
   it does not fit the partitions or the brokers.
9. Without an assignment, INVALID_REPLICATION_FACTOR (38) or INVALID_PARTITIONS (37) for a count below 1. Then 38 again
   for more replicas than brokers, or if all brokers are fenced.

Valid topics are written in one batch: TopicRecord, ConfigRecords, PartitionRecords. A count of -1 selects
num.partitions or default.replication.factor. From version 5 on the response lists the topic's configs by name.
"""

from __future__ import annotations

import uuid
from collections import Counter
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from functools import lru_cache, partial
from typing import NamedTuple

from kafkaproto.constants import METADATA_TOPIC, AclOperation, AclResourceType, ConfigResourceType
from kafkaproto.messages import ConfigRecord, CreateTopicsRequest, CreateTopicsResponse, TopicRecord
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.create_topics_response import CreatableTopicConfigs, CreatableTopicResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.uuids import random_uuid
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.configs.changes import build_clear_elr_records, check_values
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError, Rejection
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.describe_configs import Configured, TopicDefaults, find_topic_defaults
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.metadata.configs import Resource
from mockcontroller.options.configs import PARTITIONS_MAX, check_topic_name
from mockcontroller.state.node import NodeState

DEFAULT = -1
Described = list[CreatableTopicConfigs]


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
    any_topic = node.permits(context, AclOperation.CREATE, quietly=True)
    topics = {topic.name: topic for topic in request.topics}
    duplicates = _find_duplicates(request) if len(topics) < len(request.topics) else ()
    rejections = {name: _rejection_at_once(node, context, name, duplicates, any_topic=any_topic) for name in topics}
    requested = [topic for topic in topics.values() if rejections[topic.name] is None]
    whole = _whole_rejection(node, request.timeout_ms, requested)
    if whole is not None:
        return ControllerResult.reject(_rejected_as_one(request, whole))
    placer = ReplicaPlacer(node)
    described = partial(_described, find_topic_defaults(node, node.pending.configs))
    results = [_rejected(name, *rejection) for name, rejection in rejections.items() if rejection is not None]
    records: list[Message] = []
    for creatable in requested:
        try:
            new = _new_topic(node, creatable, placer)
        except ApiError as error:
            results.append(_rejected(creatable.name, *error.rejection))
            continue
        records += _records(node, placer, creatable.name, new)
        results.append(_created(node, context, creatable.name, new, described))
    batches = (data_batch(node, *records),) if records and not request.validate_only else ()
    waits = any(not result.error_code for result in results)
    lost = _rejected_as_one(request, node.not_controller())
    return ControllerResult(CreateTopicsResponse(topics=results), batches, waits=waits, lost=lost)


def _find_duplicates(request: CreateTopicsRequest) -> set[str]:
    counts = Counter(topic.name for topic in request.topics)
    return {name for name, count in counts.items() if count > 1}


def _whole_rejection(node: NodeState, timeout_ms: int, requested: Sequence[CreatableTopic]) -> Rejection | None:
    """The error for all topics of the request, if there is one that could be created."""
    if not requested:
        return None
    if timeout_ms <= 0:
        return ErrorCode.REQUEST_TIMED_OUT, None
    if not node.is_active:
        return node.not_controller()
    if sum(_partitions(node, creatable) for creatable in requested) > PARTITIONS_MAX:
        return ErrorCode.POLICY_VIOLATION, f"one request may create {PARTITIONS_MAX} partitions"
    return None


def _rejected_as_one(request: CreateTopicsRequest, rejection: Rejection) -> CreateTopicsResponse:
    return CreateTopicsResponse(topics=[_rejected(topic.name, *rejection) for topic in request.topics])


def _partitions(node: NodeState, creatable: CreatableTopic) -> int:
    """The requested partition count."""
    named = len(creatable.assignments) or creatable.num_partitions
    count: int = node.config.values["num_partitions"] if named == DEFAULT else named
    return max(0, count)


def _rejection_at_once(
    node: NodeState, context: RequestContext, name: str, duplicates: Container[str], *, any_topic: bool
) -> Rejection | None:
    """The checks that precede the leadership check."""
    if name in duplicates:
        return ErrorCode.INVALID_REQUEST, "duplicate topic in the request"
    if name == METADATA_TOPIC:
        return ErrorCode.INVALID_REQUEST, f"{name} is reserved for the metadata log"
    if not any_topic and not node.permits(context, AclOperation.CREATE, AclPattern(AclResourceType.TOPIC, name)):
        return ErrorCode.TOPIC_AUTHORIZATION_FAILED, "the principal may not create this topic"
    return None


def _new_topic(node: NodeState, creatable: CreatableTopic, placer: ReplicaPlacer) -> NewTopic:
    fault = check_topic_name(creatable.name)
    if fault is not None:
        raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, fault)
    if node.pending.topics.id_of(creatable.name) is not None:
        raise ApiError(ErrorCode.TOPIC_ALREADY_EXISTS, f"a topic named {creatable.name} already exists")
    other = node.pending.topics.find_collision(creatable.name)
    if other is not None:
        text = f"{creatable.name} would have the same metric name as the existing topic {other}"
        raise ApiError(ErrorCode.INVALID_TOPIC_EXCEPTION, text)
    configs: dict[str, str] = {}
    for config in creatable.configs:
        if config.value is None:
            raise ApiError(ErrorCode.INVALID_CONFIG, f"no value for {config.name}")
        configs[config.name] = config.value
    check_values(node, Resource(ConfigResourceType.TOPIC, creatable.name), configs, configs)
    replicas = _assigned(placer, creatable) if creatable.assignments else _placed(node, placer, creatable)
    return NewTopic(random_uuid(node.random), replicas, configs)


def _assigned(placer: ReplicaPlacer, creatable: CreatableTopic) -> list[list[int]]:
    if creatable.replication_factor != DEFAULT or creatable.num_partitions != DEFAULT:
        raise ApiError(
            ErrorCode.INVALID_REQUEST,
            "with a replica assignment, the partition count and replication factor must be -1",
        )
    found = {}
    for assignment in creatable.assignments:
        placer.check(assignment.partition_index, assignment.broker_ids)
        found[assignment.partition_index] = list(assignment.broker_ids)
    if sorted(found) != list(range(len(creatable.assignments))):
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "partitions must be numbered consecutively from 0")
    if len({len(replicas) for replicas in found.values()}) > 1:
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "all partitions must have the same number of replicas")
    return [found[index] for index in range(len(found))]


def _placed(node: NodeState, placer: ReplicaPlacer, creatable: CreatableTopic) -> list[list[int]]:
    if creatable.replication_factor < DEFAULT or creatable.replication_factor == 0:
        raise ApiError(
            ErrorCode.INVALID_REPLICATION_FACTOR, "expected a replication factor of at least 1, or -1 for the default"
        )
    if creatable.num_partitions < DEFAULT or creatable.num_partitions == 0:
        raise ApiError(ErrorCode.INVALID_PARTITIONS, "expected a partition count of at least 1, or -1 for the default")
    replicas = creatable.replication_factor
    if replicas == DEFAULT:
        replicas = node.config.values["default_replication_factor"]
    return placer.place(0, _partitions(node, creatable), replicas)


def _records(node: NodeState, placer: ReplicaPlacer, name: str, new: NewTopic) -> Iterable[Message]:
    yield TopicRecord(name=name, topic_id=new.topic_id)
    topic = int(ConfigResourceType.TOPIC)
    configs = [
        ConfigRecord(resource_type=topic, resource_name=name, name=config, value=value)
        for config, value in new.configs.items()
    ]
    yield from configs
    yield from build_clear_elr_records(node, configs)
    yield from placer.records(new.topic_id, 0, new.replicas)


def _rejected(name: str, code: ErrorCode, text: str | None) -> CreatableTopicResult:
    return CreatableTopicResult(name=name, topic_id=ZERO_UUID, error_code=int(code), error_message=text, configs=[])


def _created(
    node: NodeState, context: RequestContext, name: str, new: NewTopic, described: Callable[[Configured], Described]
) -> CreatableTopicResult:
    result = CreatableTopicResult(name=name, topic_id=new.topic_id, error_message=None)
    if not node.permits(context, AclOperation.DESCRIBE_CONFIGS, AclPattern(AclResourceType.TOPIC, name), quietly=True):
        result.topic_config_error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        result.configs = None
        return result
    result.num_partitions, result.replication_factor = len(new.replicas), len(new.replicas[0])
    result.configs = described(tuple(new.configs.items()))
    return result


@lru_cache(maxsize=256)
def _described(defaults: TopicDefaults, given: Configured) -> Described:

    return [
        CreatableTopicConfigs(
            name=entry.name,
            value=None if entry.sensitive else entry.value,
            read_only=False,
            config_source=int(entry.source),
            is_sensitive=entry.sensitive,
        )
        for entry in defaults.node.new_topic_entries(defaults.definitions, dict(given))
    ]
