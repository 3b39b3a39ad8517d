"""Creates, fills and deletes the topics of a run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from kafkaproto.constants import COORDINATOR_TOPICS, ConfigResourceType
from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    ProduceRequest,
    ProduceResponse,
)
from kafkaproto.messages.create_topics_request import CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records import Record, encode_batch
from mockcontroller.failure_points.delivery.kafka.direct_client import DirectClient
from mockcontroller.failure_points.delivery.kafka.topic_reader import TopicReader
from mockcontroller.failure_points.delivery.model.ledger import ACKS_ALL
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.topics import Topic
    from kafkaproto.messages.produce_response import PartitionProduceResponse
    from mockcontroller.failure_points.delivery.subject.input_records import InputRecord

_TIMEOUT_MS = 30_000
_CLUSTER_DEFAULT = -1
_BATCH_BYTES = 16 * 1024


class TopicAccess:
    """The topics of the cluster. Its calls raise as those of `DirectClient` do."""

    def __init__(self, client: DirectClient) -> None:
        self._client = client
        self._definitions: dict[str, CreatableTopic] = {}

    def list_names(self) -> set[str]:
        """Return the names of the topics that are not internal."""
        return set(self._client.image.topics.names()).difference(COORDINATOR_TOPICS)

    def keep_definitions(self) -> set[str]:
        """Let `create` give the current topics their partitions, replicas and configs again. Returns their names."""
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

    async def fill(self, name: str, records: Sequence[InputRecord]) -> None:
        """Write the records to an empty topic. Raises `OptionError` if one is too large."""
        topic = self._client.get_topic(name)
        for index in topic.partitions:
            end_offset = 0
            own_records = [record for record in records if record.slot % len(topic.partitions) == index]
            for batch in _split_into_batches(own_records):
                if await self._produce(topic, index, batch) != end_offset:
                    raise ClusterStateError(f"a retry stored the input twice in {name}-{index}")
                end_offset += len(batch)

    async def repeat_first_records(self, name: str) -> None:
        """Append a copy of its first record to each partition. The application is known to accept those."""
        topic = self._client.get_topic(name)
        for index in topic.partitions:
            part, _ = await TopicReader(self._client).read_part(topic, index, offset=0)
            for first in part.records[:1]:
                first.offset = 0
                await self._append(topic, index, [first])

    async def _produce(self, topic: Topic, index: int, records: Sequence[InputRecord]) -> int:
        """Append one batch of the input, and return its base offset."""
        batch = [
            Record(record.value, key=record.key, headers=record.headers, offset=offset, timestamp=record.timestamp)
            for offset, record in enumerate(records)
        ]
        result = await self._append(topic, index, batch)
        if result.error_code:
            line_number = records[0].line_number
            raise OptionError(f"--input: line {line_number} is too large; raise the brokers' message.max.bytes")
        return result.base_offset

    async def _append(self, topic: Topic, index: int, batch: list[Record]) -> PartitionProduceResponse:
        partition = PartitionProduceData(index=index, records=encode_batch(batch))
        data = TopicProduceData(name=topic.name, topic_id=topic.topic_id, partition_data=[partition])
        request = ProduceRequest(acks=ACKS_ALL, timeout_ms=_TIMEOUT_MS, topic_data=[data])
        find_leader = partial(self._client.find_leader, topic.name, index)
        response = await self._client.request(find_leader, request, ProduceResponse, [ErrorCode.MESSAGE_TOO_LARGE])
        return response.responses[0].partition_responses[0]

    def _find_any(self) -> int:
        return min(self._client.cluster.real_brokers)


def _split_into_batches(records: Sequence[InputRecord]) -> Iterator[list[InputRecord]]:
    """Yield batches of about a producer's default size. A large record stands alone."""
    batch: list[InputRecord] = []
    size = 0
    for record in records:
        if batch and size + record.size > _BATCH_BYTES:
            yield batch
            batch = []
            size = 0
        batch.append(record)
        size += record.size
    if batch:
        yield batch
