"""Calls that create, describe, grow and delete topics (KIP-4, KIP-195, KIP-464)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.configs import ConfigsAdmin, Resource, list_changes, redact_values
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError, ConfigError
from kafkaproto.client.item_calls import find_error
from kafkaproto.client.topic_history import TopicHistoryAdmin
from kafkaproto.client.topic_states import TopicState, judge_creation, judge_deletion, judge_growth
from kafkaproto.client.topic_views import NewTopic, TopicDescription, convert_topic
from kafkaproto.constants import ConfigResourceType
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

_DEFAULT = -1
"""The count that selects the cluster's default."""
_TOPIC_STATES_FIRST_VERSION = 6
"""Earlier versions of DeleteTopics have a list of names."""

_Errors = Mapping[str, AdminError | None]


class TopicsAdmin(TopicHistoryAdmin, ConfigsAdmin):
    """An admin client that also has the calls about topics."""

    @check_arguments
    async def create_topics(
        self, topics: NewTopic | str | Iterable[NewTopic | str], *, validate_only: bool = False
    ) -> Mapping[str, ClientError | None]:
        """Create topics. Returns the error of each name, or ``None`` if the controller has created the topic.

        A name alone takes the cluster's defaults. The errors include TOPIC_ALREADY_EXISTS, INVALID_REPLICATION_FACTOR,
        INVALID_CONFIG and TOPIC_AUTHORIZATION_FAILED.
        """
        api = "CreateTopics"
        by_name = _index_by_name([topics] if isinstance(topics, NewTopic | str) else topics)

        async def send(connection: Connection, names: Sequence[str], deadline: float) -> _Errors:
            request = CreateTopicsRequest(
                topics=[_build_creatable(by_name[name]) for name in names],
                timeout_ms=self._config.request_timeout_ms,
                validate_only=validate_only,
            )
            response = await connection.request(request, CreateTopicsResponse, deadline)
            # An error of the whole request is repeated for each topic, and may quote the config of any.
            configs = [change for name in names for change in list_changes(by_name[name].configs)]
            for result in response.topics:
                if result.error_message:
                    resource = Resource(ConfigResourceType.TOPIC, result.name)
                    result.error_message = redact_values(result.error_message, resource, configs)
            return {result.name: find_error(api, result, connection) for result in response.topics}

        def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
            return judge_creation(by_name[name], before, after)

        if validate_only:
            return (await self._call_for_items(api, by_name, send, writes=False)).by_item
        log_end = self._observe_log_end()
        results = await self._call_for_items(api, by_name, send, writes=True, before=log_end)
        return await self._settle(results, ErrorCode.TOPIC_ALREADY_EXISTS, log_end, judge)

    @check_arguments
    async def describe_topics(self, names: str | Iterable[str]) -> Mapping[str, TopicDescription | ClientError]:
        """The partitions of each topic, or its error, such as UNKNOWN_TOPIC_OR_PARTITION. Needs bootstrap servers.

        A broker may show a change a moment after the call that made it has returned.
        """
        names = [names] if isinstance(names, str) else names
        results = await self._call_for_items("Metadata", names, _read_topics, writes=False, connect=self._for_metadata)
        return results.by_item

    @check_arguments
    async def create_partitions(
        self, counts: Mapping[str, int], *, validate_only: bool = False
    ) -> Mapping[str, ClientError | None]:
        """Increase each topic's partitions to this total. Returns the error of each name, or ``None``.

        The errors include UNKNOWN_TOPIC_OR_PARTITION, and INVALID_PARTITIONS if the topic has that many or more.
        """
        api = "CreatePartitions"

        async def send(connection: Connection, names: Sequence[str], deadline: float) -> _Errors:
            request = CreatePartitionsRequest(
                topics=[CreatePartitionsTopic(name=name, count=counts[name], assignments=None) for name in names],
                timeout_ms=self._config.request_timeout_ms,
                validate_only=validate_only,
            )
            response = await connection.request(request, CreatePartitionsResponse, deadline)
            return {result.name: find_error(api, result, connection) for result in response.results}

        def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
            return judge_growth(counts[name], before, after)

        if validate_only:
            return (await self._call_for_items(api, counts, send, writes=False)).by_item
        log_end = self._observe_log_end()
        results = await self._call_for_items(api, counts, send, writes=True, before=log_end)
        return await self._settle(results, ErrorCode.INVALID_PARTITIONS, log_end, judge)

    @check_arguments
    async def delete_topics(self, names: str | Iterable[str]) -> Mapping[str, ClientError | None]:
        """Delete topics. Returns the error of each name, or ``None`` if the controller has deleted the topic.

        The errors include UNKNOWN_TOPIC_OR_PARTITION, TOPIC_AUTHORIZATION_FAILED and TOPIC_DELETION_DISABLED.
        """
        api = "DeleteTopics"
        names = [names] if isinstance(names, str) else names

        async def send(connection: Connection, pending: Sequence[str], deadline: float) -> _Errors:
            request = DeleteTopicsRequest(timeout_ms=self._config.request_timeout_ms)
            if connection.version_of(DeleteTopicsRequest) >= _TOPIC_STATES_FIRST_VERSION:
                request.topics = [DeleteTopicState(name=name) for name in pending]
            else:
                request.topic_names = list(pending)
            response = await connection.request(request, DeleteTopicsResponse, deadline)
            return {result.name or "": find_error(api, result, connection) for result in response.responses}

        def judge(name: str, before: TopicState | None, after: TopicState | None) -> bool | None:
            return judge_deletion(before, after)

        log_end = self._observe_log_end()
        results = await self._call_for_items(api, names, send, writes=True, before=log_end)
        return await self._settle(results, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, log_end, judge)


async def _read_topics(
    connection: Connection, names: Sequence[str], deadline: float
) -> dict[str, TopicDescription | AdminError]:
    """Send Metadata once. It never creates a topic."""
    topics = [MetadataRequestTopic(name=name) for name in names]
    request = MetadataRequest(topics=topics, allow_auto_topic_creation=False)
    response = await connection.request(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, None, connection)
    results: dict[str, TopicDescription | AdminError] = {}
    for topic in response.topics:
        name = topic.name or ""
        if topic.error_code:
            results[name] = AdminError("Metadata", topic.error_code, None, connection.address)
        else:
            results[name] = convert_topic(name, topic)
    return results


def _index_by_name(topics: Iterable[NewTopic | str]) -> dict[str, NewTopic]:
    by_name: dict[str, NewTopic] = {}
    for given in topics:
        topic = NewTopic(given) if isinstance(given, str) else given
        if by_name.setdefault(topic.name, topic) != topic:
            raise ConfigError("topics", f"{topic.name!r} is given twice, with different settings")
    return by_name


def _build_creatable(topic: NewTopic) -> CreatableTopic:
    return CreatableTopic(
        name=topic.name,
        num_partitions=_DEFAULT if topic.num_partitions is None else topic.num_partitions,
        replication_factor=_DEFAULT if topic.replication_factor is None else topic.replication_factor,
        assignments=[
            CreatableReplicaAssignment(partition_index=index, broker_ids=list(broker_ids))
            for index, broker_ids in enumerate(topic.assignments)
        ],
        configs=[CreatableTopicConfig(name=change.name, value=change.value) for change in list_changes(topic.configs)],
    )
