"""Calls that create, describe, grow and delete topics (KIP-4, KIP-195, KIP-464)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial

from kafkaproto.client.config import format_value
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError, ConfigError
from kafkaproto.client.item_calls import call_for_items, find_error, order_by_name
from kafkaproto.client.listings import connect_for_metadata
from kafkaproto.client.redaction import redact_messages, select_secret_names
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.topic_history import observe_log_end, resolve_rejected_retries
from kafkaproto.client.topic_states import TopicState, judge_creation, judge_deletion, judge_growth
from kafkaproto.client.topic_views import NewTopic, TopicDescription, convert_topic
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    CreatePartitionsRequest,
    CreatePartitionsResponse,
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.create_partitions_request import CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.protocol.error_codes import ErrorCode

_DEFAULT_COUNT = -1
"""The partition count or replication factor that selects the cluster's default."""
_TOPIC_STATES_FIRST_VERSION = 6
"""Earlier versions of DeleteTopics have ``topic_names`` instead of ``topics``."""

_TopicErrors = Sequence[ClientError | None]


async def create_topics(
    router: RequestRouter, topics: NewTopic | str | Iterable[NewTopic | str], *, validate_only: bool = False
) -> Mapping[str, ClientError | None]:
    """Create topics, and return the error of each topic by name."""
    api = "CreateTopics"
    if isinstance(topics, NewTopic | str):
        topics = [topics]
    by_name = _index_by_name(topics)

    async def send(connection: Connection, names: Sequence[str], deadline: float) -> _TopicErrors:
        request = CreateTopicsRequest(
            topics=[_build_creatable_topic(by_name[name]) for name in names],
            timeout_ms=router.config.request_timeout_ms,
            validate_only=validate_only,
        )
        response = await connection.request(request, CreateTopicsResponse, deadline)
        _redact_error_messages(response, by_name)
        errors = {result.name: find_error(api, result, connection) for result in response.topics}
        return order_by_name(api, names, errors, connection)

    def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
        return judge_creation(by_name[name], before, after)

    if validate_only:
        results = await call_for_items(router, api, by_name, send, writes=False)
        return results.by_item

    log_end = observe_log_end(router)
    results = await call_for_items(router, api, by_name, send, writes=True, observation=log_end)
    return await resolve_rejected_retries(router, results, ErrorCode.TOPIC_ALREADY_EXISTS, log_end, judge)


async def describe_topics(
    router: RequestRouter, names: str | Iterable[str]
) -> Mapping[str, TopicDescription | ClientError]:
    """Return the description of each topic, or its error, such as UNKNOWN_TOPIC_OR_PARTITION."""
    names = [names] if isinstance(names, str) else names
    results = await call_for_items(
        router, "Metadata", names, _read_topics, writes=False, connect=partial(connect_for_metadata, router)
    )
    return results.by_item


async def create_partitions(
    router: RequestRouter, counts: Mapping[str, int], *, validate_only: bool = False
) -> Mapping[str, ClientError | None]:
    """Increase each topic's partition count to the given total, and return the error of each topic by name."""
    api = "CreatePartitions"

    async def send(connection: Connection, names: Sequence[str], deadline: float) -> _TopicErrors:
        request = CreatePartitionsRequest(
            topics=[CreatePartitionsTopic(name=name, count=counts[name], assignments=None) for name in names],
            timeout_ms=router.config.request_timeout_ms,
            validate_only=validate_only,
        )
        response = await connection.request(request, CreatePartitionsResponse, deadline)
        errors = {result.name: find_error(api, result, connection) for result in response.results}
        return order_by_name(api, names, errors, connection)

    def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
        return judge_growth(counts[name], before, after)

    if validate_only:
        results = await call_for_items(router, api, counts, send, writes=False)
        return results.by_item

    log_end = observe_log_end(router)
    results = await call_for_items(router, api, counts, send, writes=True, observation=log_end)
    return await resolve_rejected_retries(router, results, ErrorCode.INVALID_PARTITIONS, log_end, judge)


async def delete_topics(router: RequestRouter, names: str | Iterable[str]) -> Mapping[str, ClientError | None]:
    """Delete topics, and return the error of each topic by name."""
    api = "DeleteTopics"
    names = [names] if isinstance(names, str) else names

    async def send(connection: Connection, pending: Sequence[str], deadline: float) -> _TopicErrors:
        request = DeleteTopicsRequest(timeout_ms=router.config.request_timeout_ms)
        if connection.version_of(DeleteTopicsRequest) >= _TOPIC_STATES_FIRST_VERSION:
            request.topics = [DeleteTopicState(name=name) for name in pending]
        else:
            request.topic_names = list(pending)
        response = await connection.request(request, DeleteTopicsResponse, deadline)
        errors = {result.name or "": find_error(api, result, connection) for result in response.responses}
        return order_by_name(api, pending, errors, connection)

    def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
        return judge_deletion(before, after)

    log_end = observe_log_end(router)
    results = await call_for_items(router, api, names, send, writes=True, observation=log_end)
    return await resolve_rejected_retries(router, results, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, log_end, judge)


async def _read_topics(
    connection: Connection, names: Sequence[str], deadline: float
) -> Sequence[TopicDescription | ClientError]:
    """Send Metadata once, without automatic topic creation, and return the description or error of each topic."""
    topics = [MetadataRequestTopic(name=name) for name in names]
    request = MetadataRequest(topics=topics, allow_auto_topic_creation=False)
    response = await connection.read(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, message=None, connection=connection)

    results: dict[str, TopicDescription | AdminError] = {}
    for topic in response.topics:
        name = topic.name or ""
        if topic.error_code:
            results[name] = AdminError("Metadata", topic.error_code, None, connection.address)
        else:
            results[name] = convert_topic(name, topic)
    return order_by_name("Metadata", names, results, connection)


def _redact_error_messages(response: CreateTopicsResponse, topics: Mapping[str, NewTopic]) -> None:
    """Hide the topics' secret config values in the error messages of the response, in place."""
    failures = [result for result in response.topics if result.error_message and result.name in topics]
    config_names = {name for result in failures for name in topics[result.name].configs}
    secret_names = select_secret_names(config_names, ConfigResourceType.TOPIC)
    secrets = (
        [format_value(value) for name, value in topics[result.name].configs.items() if name in secret_names]
        for result in failures
    )
    redact_messages(failures, secrets)


def _index_by_name(topics: Iterable[NewTopic | str]) -> dict[str, NewTopic]:
    """Return the topics by name. A topic may be repeated, but only with the same settings."""
    by_name: dict[str, NewTopic] = {}
    for entry in topics:
        topic = NewTopic(entry) if isinstance(entry, str) else entry
        if topic.name not in by_name:
            by_name[topic.name] = topic
        elif by_name[topic.name] != topic:
            raise ConfigError("topics", f"{topic.name!r} is given twice, with different settings")
    return by_name


def _build_creatable_topic(topic: NewTopic) -> CreatableTopic:
    num_partitions = _DEFAULT_COUNT if topic.num_partitions is None else topic.num_partitions
    replication_factor = _DEFAULT_COUNT if topic.replication_factor is None else topic.replication_factor
    return CreatableTopic(
        name=topic.name,
        num_partitions=num_partitions,
        replication_factor=replication_factor,
        assignments=[
            CreatableReplicaAssignment(partition_index=index, broker_ids=list(broker_ids))
            for index, broker_ids in enumerate(topic.assignments)
        ],
        configs=[CreatableTopicConfig(name=name, value=format_value(value)) for name, value in topic.configs.items()],
    )
