"""Creates, fills, reads and deletes the topics of a run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

import trio

from kafkaproto.constants import COORDINATOR_TOPICS, DEBUGGING_REPLICA_ID
from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    FetchRequest,
    FetchResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
    ProduceRequest,
    ProduceResponse,
)
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records import BatchCutShortError, Record, encode_batch, iter_batches
from kafkaproto.records.entries import decode_control_record
from mockcontroller.failure_points.delivery.direct_client import TIMEOUT_S, DirectClient
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.topics import Topic
    from kafkaproto.messages.fetch_response import PartitionData

ACKS_ALL = -1

_TIMEOUT_MS = 30_000
_CLUSTER_DEFAULT = -1
_BATCH_BYTES = 16 * 1024
_FETCH_BYTES = 2**20
_FETCH_WAIT_MS = 50
_READ_COMMITTED = 1
_LATEST_TIMESTAMP = -1


class TopicAccess:
    """The topics of the cluster. Its calls raise as those of `DirectClient` do."""

    def __init__(self, client: DirectClient) -> None:
        self._client = client

    def list_names(self) -> set[str]:
        """Return the names of the topics that are not internal."""
        return set(self._client.image.topics.names()).difference(COORDINATOR_TOPICS)

    async def create(self, names: Collection[str]) -> None:
        """Create topics with the cluster's defaults, and return once every broker knows them."""
        topics = [
            CreatableTopic(name=name, num_partitions=_CLUSTER_DEFAULT, replication_factor=_CLUSTER_DEFAULT)
            for name in names
        ]
        request = CreateTopicsRequest(topics=topics, timeout_ms=_TIMEOUT_MS)
        # An earlier try may have created them.
        await self._client.request(self._find_any, request, CreateTopicsResponse, [ErrorCode.TOPIC_ALREADY_EXISTS])
        await self._client.wait_for_metadata()

    async def delete(self, names: Collection[str]) -> None:
        """Delete topics, unless the brokers do not allow that."""
        request = DeleteTopicsRequest(topics=[DeleteTopicState(name=name) for name in names], timeout_ms=_TIMEOUT_MS)
        accepted = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_DELETION_DISABLED]
        await self._client.request(self._find_any, request, DeleteTopicsResponse, accepted)

    async def fill(self, name: str, records: Sequence[Record]) -> None:
        """Deal the records to the partitions of an empty topic in turn. Raises `OptionError` if one is too large."""
        topic = self._get_topic(name)
        for index in topic.partitions:
            end_offset = 0
            for batch in _split_into_batches(records[index :: len(topic.partitions)]):
                if await self._produce(topic, index, batch) != end_offset:
                    raise ClusterStateError(f"a retry stored the input twice in {name}-{index}")
                end_offset += len(batch)

    async def wait_until_quiet(self, name: str, seconds: float) -> None:
        """Return once the topic has not grown for that long."""
        while True:
            end_offsets = await self._list_end_offsets(name)
            await trio.sleep(seconds)
            if await self._list_end_offsets(name) == end_offsets:
                return

    async def read_committed(self, name: str) -> list[Record]:
        """Return the records that a ``read_committed`` consumer gets, once no transaction in the topic is open."""
        records: list[Record] = []
        topic = self._get_topic(name)
        for index, end_offset in (await self._list_end_offsets(name)).items():
            offset = 0
            deadline = trio.current_time() + TIMEOUT_S
            while offset < end_offset:
                fetched, next_offset = decode_committed(await self._fetch(topic, index, offset), offset)
                if next_offset > offset:
                    deadline = trio.current_time() + TIMEOUT_S
                elif trio.current_time() > deadline:
                    raise TimeoutError(f"{name}-{index} is not committed beyond offset {offset} after {TIMEOUT_S:g} s")
                records += fetched
                offset = next_offset
        return records

    async def _list_end_offsets(self, name: str) -> dict[int, int]:
        """Return the log end offset of each partition. The high watermark may lack records with acks below all."""
        end_offsets = {}
        for index in self._get_topic(name).partitions:
            partition = ListOffsetsPartition(partition_index=index, timestamp=_LATEST_TIMESTAMP)
            topics = [ListOffsetsTopic(name=name, partitions=[partition])]
            request = ListOffsetsRequest(replica_id=DEBUGGING_REPLICA_ID, topics=topics)
            response = await self._client.request(partial(self._find_leader, name, index), request, ListOffsetsResponse)
            end_offsets[index] = response.topics[0].partitions[0].offset
        return end_offsets

    async def _produce(self, topic: Topic, index: int, records: Sequence[Record]) -> int:
        """Append one batch, and return its base offset."""
        partition = PartitionProduceData(index=index, records=encode_batch(records))
        data = TopicProduceData(name=topic.name, topic_id=topic.topic_id, partition_data=[partition])
        request = ProduceRequest(acks=ACKS_ALL, timeout_ms=_TIMEOUT_MS, topic_data=[data])
        find_leader = partial(self._find_leader, topic.name, index)
        response = await self._client.request(find_leader, request, ProduceResponse, [ErrorCode.MESSAGE_TOO_LARGE])
        result = response.responses[0].partition_responses[0]
        if result.error_code:
            line_number = int(records[0].key or 0)
            raise OptionError(f"--input: line {line_number} is too large; raise the brokers' message.max.bytes")
        return result.base_offset

    async def _fetch(self, topic: Topic, index: int, offset: int) -> PartitionData:
        partition = FetchPartition(partition=index, fetch_offset=offset, partition_max_bytes=_FETCH_BYTES)
        request = FetchRequest(
            max_wait_ms=_FETCH_WAIT_MS,
            min_bytes=1,
            isolation_level=_READ_COMMITTED,
            topics=[FetchTopic(topic=topic.name, topic_id=topic.topic_id, partitions=[partition])],
        )
        response = await self._client.request(partial(self._find_leader, topic.name, index), request, FetchResponse)
        return response.responses[0].partitions[0]

    def _get_topic(self, name: str) -> Topic:
        topic = self._client.image.topics.find(name)
        if topic is None:
            raise ClusterStateError(f"the application has deleted the topic {name}")
        return topic

    def _find_leader(self, name: str, index: int) -> int:
        return self._get_topic(name).partitions[index].leader

    def _find_any(self) -> int:
        return min(self._client.cluster.real_brokers)


def decode_committed(partition: PartitionData, offset: int) -> tuple[list[Record], int]:
    """Return the records of a Fetch response from ``offset`` on that were not aborted, and the next offset to fetch.

    A broker returns aborted records too. It lists where each aborted transaction begins, and a marker ends it.
    """
    pending = sorted(partition.aborted_transactions or (), key=lambda aborted: aborted.first_offset, reverse=True)
    aborted_producer_ids: set[int] = set()
    records: list[Record] = []
    # A response may end inside a batch, which the next one then has.
    with suppress(BatchCutShortError):
        for batch in iter_batches(partition.records or b""):
            while pending and pending[-1].first_offset <= batch.last_offset:
                aborted_producer_ids.add(pending.pop().producer_id)
            if batch.is_control:
                if any(decode_control_record(marker).kind is ControlRecordType.ABORT for marker in batch):
                    aborted_producer_ids.discard(batch.producer_id)
            elif not (batch.is_transactional and batch.producer_id in aborted_producer_ids):
                records += [record for record in batch if record.offset >= offset]
            offset = max(offset, batch.last_offset + 1)
    return records, offset


def _split_into_batches(records: Sequence[Record]) -> Iterator[list[Record]]:
    """Yield batches of about a producer's default size, each with offsets from 0. A large record stands alone."""
    batch: list[Record] = []
    size = 0
    for record in records:
        record_size = len(record.key or b"") + len(record.value or b"")
        if batch and size + record_size > _BATCH_BYTES:
            yield batch
            batch = []
            size = 0
        batch.append(Record(record.value, key=record.key, offset=len(batch), timestamp=record.timestamp))
        size += record_size
    if batch:
        yield batch
