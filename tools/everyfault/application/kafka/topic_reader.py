"""Reads what the topics of a run have stored."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from everyfault.application.kafka.direct_client import TIMEOUT_S, DirectClient
from everyfault.application.model.transfers import LATEST_TIMESTAMP, READ_COMMITTED
from kafkaproto.common.constants import DEBUGGING_REPLICA_ID
from kafkaproto.messages import FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records import BatchCutShortError, Record, iter_batches
from kafkaproto.records.entries import decode_control_record

if TYPE_CHECKING:
    from uuid import UUID

    from everyfault.application.model.entries import Partition
    from kafkaproto.kraft.metadata.topics import Topic
    from kafkaproto.messages.fetch_response import PartitionData

EndOffsets = dict[tuple["UUID", int], int]
"""The log end offsets, by topic id and partition.

The high watermark is not used, because it may not yet cover records that were written with acks=0 or acks=1.
"""

_FETCH_BYTES = 2**20
_FETCH_WAIT_MS = 50
_EARLIEST_TIMESTAMP = -2


class LogChunk(NamedTuple):
    """The result of one Fetch by the topic reader.

    ``records`` are the committed records, ``gaps`` are the offsets that compaction has removed, and ``next_offset`` is
    where the next Fetch starts.
    """

    records: list[Record]
    gaps: set[int]
    next_offset: int


class PartitionLog(NamedTuple):
    """The committed records of a partition, and the offsets that compaction has removed.

    Records before ``start_offset`` may have been deleted before they were read.
    """

    records: list[Record]
    gaps: set[int]
    start_offset: int
    has_open_transaction: bool = False


class TopicReader:
    """Reads topics directly from the brokers, bypassing the proxies. The methods raise the errors of `DirectClient`."""

    def __init__(self, client: DirectClient) -> None:
        self._client = client

    async def list_end_offsets(self, topics: Collection[Topic]) -> EndOffsets:
        """Return the log end offsets of these topics, for each partition that has a replica on a real broker."""
        topic_ids = {topic.name: topic.topic_id for topic in topics}
        end_offsets = {}
        for indexes_by_name in self._group_by_replicas(topics):
            offsets = await self._list_offsets(indexes_by_name, LATEST_TIMESTAMP)
            end_offsets.update({(topic_ids[name], index): offset for (name, index), offset in offsets.items()})
        return end_offsets

    async def wait_until_quiet(self, topics: Collection[Topic], seconds: float) -> None:
        """Return once the topics have not grown for that long."""
        while True:
            end_offsets = await self.list_end_offsets(topics)
            await trio.sleep(seconds)
            if await self.list_end_offsets(topics) == end_offsets:
                return

    async def read_committed(self, topic: Topic, since: EndOffsets, *, waits: bool) -> dict[int, PartitionLog]:
        """Return the committed records of each partition, starting at its offset in ``since`` or else at 0.

        With ``waits``, this waits for the end of any open transaction. Otherwise it reads only up to the first open
        transaction. Raises `BatchError` if a batch cannot be decoded.
        """
        logs = {}
        for (topic_id, index), end_offset in sorted((await self.list_end_offsets([topic])).items()):
            offset = since.get((topic_id, index), 0)
            logs[index] = await self._read_partition(topic, index, offset, end_offset, waits=waits)
        return logs

    async def read_chunk(self, topic: Topic, index: int, offset: int) -> tuple[LogChunk, int]:
        """Fetch once from ``offset``, without waiting for open transactions, and return the chunk and a start offset.

        The start offset is the partition's log start offset if the records at ``offset`` have been deleted, and
        otherwise 0. Raises `BatchError` if a batch cannot be decoded.
        """
        response = await self._fetch(topic, index, offset)
        start_offset = 0
        if response.error_code == ErrorCode.OFFSET_OUT_OF_RANGE:
            start_offset = (await self._list_offsets({topic.name: [index]}, _EARLIEST_TIMESTAMP))[topic.name, index]
        return decode_committed(response, max(offset, start_offset)), start_offset

    async def _read_partition(
        self, topic: Topic, index: int, offset: int, end_offset: int, *, waits: bool
    ) -> PartitionLog:
        records: list[Record] = []
        gaps: set[int] = set()
        start_offset = 0
        deadline = trio.current_time() + TIMEOUT_S
        while offset < end_offset:
            chunk, later_start = await self.read_chunk(topic, index, offset)
            start_offset = max(start_offset, later_start)
            if chunk.next_offset > offset:
                deadline = trio.current_time() + TIMEOUT_S
            elif not waits:
                return PartitionLog(records, gaps, start_offset, has_open_transaction=True)
            elif trio.current_time() > deadline:
                raise TimeoutError(
                    f"{topic.name}-{index} is not committed beyond offset {offset} after {TIMEOUT_S:g} s"
                )
            records += chunk.records
            gaps |= chunk.gaps
            offset = chunk.next_offset
        return PartitionLog(records, gaps, start_offset)

    def _group_by_replicas(self, topics: Iterable[Topic]) -> Iterable[Mapping[str, list[int]]]:
        """Group the partitions by their leader and replica list, so that one request can serve each group.

        Partitions with the same replica list still share a leader after an election of the preferred leaders.
        """
        groups: dict[tuple[int, ...], dict[str, list[int]]] = defaultdict(dict)
        for topic in topics:
            for index, partition in topic.partitions.items():
                if self._client.cluster.real_brokers.keys() & partition.replicas:
                    groups[partition.leader, *partition.replicas].setdefault(topic.name, []).append(index)
        return groups.values()

    async def _list_offsets(self, indexes_by_name: Mapping[str, list[int]], timestamp: int) -> dict[Partition, int]:
        def find_leader() -> int:
            # Each topic is looked up, so that a deleted one ends the retries with its own error.
            leader_ids = [self._client.find_leader(name, indexes[0]) for name, indexes in indexes_by_name.items()]
            return leader_ids[0]

        topics = []
        for name, indexes in indexes_by_name.items():
            partitions = [ListOffsetsPartition(partition_index=index, timestamp=timestamp) for index in indexes]
            topics.append(ListOffsetsTopic(name=name, partitions=partitions))
        request = ListOffsetsRequest(replica_id=DEBUGGING_REPLICA_ID, topics=topics)
        response = await self._client.request(find_leader, request, ListOffsetsResponse)
        return {
            (topic.name, partition.partition_index): partition.offset
            for topic in response.topics
            for partition in topic.partitions
        }

    async def _fetch(self, topic: Topic, index: int, offset: int) -> PartitionData:
        partition = FetchPartition(partition=index, fetch_offset=offset, partition_max_bytes=_FETCH_BYTES)
        request = FetchRequest(
            max_wait_ms=_FETCH_WAIT_MS,
            min_bytes=1,
            isolation_level=READ_COMMITTED,
            topics=[FetchTopic(topic=topic.name, topic_id=topic.topic_id, partitions=[partition])],
        )
        find_leader = partial(self._client.find_leader, topic.name, index)
        response = await self._client.request(find_leader, request, FetchResponse, [ErrorCode.OFFSET_OUT_OF_RANGE])
        return response.responses[0].partitions[0]


def decode_committed(partition: PartitionData, offset: int) -> LogChunk:
    """Return the records of a Fetch response from ``offset`` on that were not aborted.

    A broker returns aborted records too. It lists where each aborted transaction begins, and a marker ends it.
    """
    pending = sorted(partition.aborted_transactions or (), key=lambda aborted: aborted.first_offset, reverse=True)
    aborted_producer_ids: set[int] = set()
    records: list[Record] = []
    gaps: set[int] = set()
    # A response may end in the middle of a batch. The next response then has the whole batch.
    with suppress(BatchCutShortError):
        for batch in iter_batches(partition.records or b""):
            batch_records = batch.records()
            while pending and pending[-1].first_offset <= batch.last_offset:
                aborted_producer_ids.add(pending.pop().producer_id)
            if batch.is_control:
                if any(decode_control_record(marker).kind is ControlRecordType.ABORT for marker in batch_records):
                    aborted_producer_ids.discard(batch.producer_id)
            elif not (batch.is_transactional and batch.producer_id in aborted_producer_ids):
                records += [record for record in batch_records if record.offset >= offset]
            gaps |= set(range(offset, batch.last_offset + 1)).difference(record.offset for record in batch_records)
            offset = max(offset, batch.last_offset + 1)
    return LogChunk(records, gaps, offset)
