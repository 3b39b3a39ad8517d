"""Creates and deletes the topics of a run."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from everyfault.application.kafka.direct_client import DirectClient
from kafkaproto.common.constants import COORDINATOR_TOPICS, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteRecordsRequest,
    DeleteRecordsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
)
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.delete_records_request import DeleteRecordsPartition, DeleteRecordsTopic
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.protocol.error_codes import ErrorCode

_TIMEOUT_MS = 30_000
_CLUSTER_DEFAULT = -1


class TopicAccess:
    """Lists, creates and deletes the cluster's topics. The methods raise the errors of `DirectClient`."""

    def __init__(self, client: DirectClient) -> None:
        self._client = client
        self._definitions: dict[str, CreatableTopic] = {}

    def list_names(self) -> set[str]:
        """Return the names of the topics that are not internal."""
        return set(self._client.image.topics.names()).difference(COORDINATOR_TOPICS)

    def keep_definitions(self) -> set[str]:
        """Remember the partition count, replication factor and configs of each existing topic, and return the names.

        If one of these topics is deleted, `create` recreates it with the same settings.
        """
        for name in self.list_names():
            partitions = self._client.get_topic(name).partitions
            configs = self._client.image.configs.get(Resource(ConfigResourceType.TOPIC, name), {})
            self._definitions[name] = CreatableTopic(
                name=name,
                num_partitions=len(partitions),
                replication_factor=min(len(partitions[0].replicas), len(self._client.cluster.real_brokers)),
                configs=[CreatableTopicConfig(name=key, value=value) for key, value in configs.items()],
            )
        return set(self._definitions)

    async def create(self, names: Collection[str]) -> None:
        """Create topics, by default with the cluster's settings, and return once every broker knows them."""
        default = partial(CreatableTopic, num_partitions=_CLUSTER_DEFAULT, replication_factor=_CLUSTER_DEFAULT)
        topics = [self._definitions.get(name) or default(name=name) for name in sorted(names)]
        request = CreateTopicsRequest(topics=topics, timeout_ms=_TIMEOUT_MS)
        # An earlier try may have created them.
        await self._client.request(self._find_any, request, CreateTopicsResponse, [ErrorCode.TOPIC_ALREADY_EXISTS])
        await self._client.wait_for_metadata()

    async def delete(self, names: Collection[str]) -> None:
        """Delete topics, unless the brokers do not allow that."""
        request = DeleteTopicsRequest(topics=[DeleteTopicState(name=name) for name in names], timeout_ms=_TIMEOUT_MS)
        accepted = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_DELETION_DISABLED]
        await self._client.request(self._find_any, request, DeleteTopicsResponse, accepted)

    async def delete_records(self, name: str, index: int, offset: int) -> bool:
        """Delete a partition's records before ``offset``, as retention does.

        Returns False if the topic's cleanup.policy forbids the deletion.
        """
        partitions = [DeleteRecordsPartition(partition_index=index, offset=offset)]
        request = DeleteRecordsRequest(
            topics=[DeleteRecordsTopic(name=name, partitions=partitions)], timeout_ms=_TIMEOUT_MS
        )
        find_leader = partial(self._client.find_leader, name, index)
        response = await self._client.request(find_leader, request, DeleteRecordsResponse, [ErrorCode.POLICY_VIOLATION])
        return not response.topics[0].partitions[0].error_code

    def _find_any(self) -> int:
        return min(self._client.cluster.real_brokers)
