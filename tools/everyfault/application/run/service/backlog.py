"""Reads from the brokers what a running service has not yet fetched or committed.

A position is compared with the last committed record, and not with the end offset. A transaction marker or an aborted
record may follow it, which a consumer need not commit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.kafka.group_offsets import read_committed_offsets
from everyfault.application.kafka.topic_reader import TopicReader
from kafkaproto.records import BatchError, Record

if TYPE_CHECKING:
    from uuid import UUID

    from everyfault.application.kafka.direct_client import DirectClient
    from everyfault.application.model.entries import Partition
    from everyfault.application.observe.traffic import Traffic
    from kafkaproto.kraft.metadata.topics import Topic


class TopicBacklog(NamedTuple):
    """How far a service has fetched and committed the records of one topic."""

    record_count: int
    is_fetched: bool
    """Whether the running process has no record left to fetch."""
    group_count: int
    finished_group_count: int
    """The number of groups that have committed all records of the topic."""
    has_partial_commit: bool = False
    """Whether some group has sent a commit for the topic, but has not committed all of its records."""

    @property
    def is_committed(self) -> bool:
        """Whether at least one group reads the topic, and every such group has committed all of its records."""
        return 0 < self.group_count == self.finished_group_count


@dataclass
class _Cursor:
    """The committed records that the runner has read from one partition so far, and the next offset to read."""

    records: list[Record] = field(default_factory=list)
    offsets: list[int] = field(default_factory=list)
    next_offset: int = 0


class BacklogReader:
    """Measures how many records a service has left to fetch and to commit. Each record is read from Kafka only once.

    ``may_skip`` says that the service may jump to the end of a partition. The runner then does not wait for a commit of
    the skipped records. The methods raise the errors of `DirectClient`.
    """

    def __init__(self, client: DirectClient, traffic: Traffic, *, may_skip: bool = False) -> None:
        self._may_skip = may_skip
        self._client = client
        self._traffic = traffic
        self._reader = TopicReader(client)
        self._cursors: dict[tuple[UUID, int], _Cursor] = defaultdict(_Cursor)

    async def catch_up(self, names: Collection[str]) -> bool:
        """Read the new records of these topics. Returns False if an open transaction hides some of the records."""
        is_stable = True
        topics = {topic.topic_id: topic for topic in self._client.find_topics(names)}
        for (topic_id, index), end_offset in (await self._reader.list_end_offsets(topics.values())).items():
            is_stable &= await self._read_partition(topics[topic_id], index, end_offset)
        return is_stable

    async def measure(self, names: Collection[str]) -> dict[str, TopicBacklog]:
        """Return the backlog of each of these topics that exists, as of the last `catch_up`."""
        groups = {group for name in names for group in self._traffic.positions.groups.get(name, ())}
        offsets = {group: await read_committed_offsets(self._client, [group], waits=False) for group in groups}
        return {topic.name: self._measure_topic(topic, offsets) for topic in self._client.find_topics(names)}

    def list_records(self, name: str) -> list[tuple[Record, int]]:
        """Return the records of a topic with their partitions, as of the last `catch_up`."""
        partitions = [
            (topic.topic_id, index) for topic in self._client.find_topics([name]) for index in topic.partitions
        ]
        return [(record, index) for topic_id, index in partitions for record in self._cursors[topic_id, index].records]

    def _measure_topic(self, topic: Topic, offsets_by_group: Mapping[str, Mapping[Partition, int]]) -> TopicBacklog:
        positions = self._traffic.positions
        records = {(topic.name, index): self._cursors[topic.topic_id, index].offsets for index in topic.partitions}
        unfetched = {
            partition
            for partition, offsets in records.items()
            if offsets and not self._has_passed(partition, offsets[-1])
        }
        if self._may_skip:
            records = {
                partition: records[partition]
                for partition in records.keys() & (unfetched | positions.served_partitions)
            }
        record_count = sum(map(len, records.values()))
        if topic.name in positions.shared_topics:
            # The broker keeps the position of a share group, and delivers whatever is not acknowledged.
            acknowledged = self._traffic.share_acknowledged
            is_finished = all(acknowledged[partition].issuperset(offsets) for partition, offsets in records.items())
            return TopicBacklog(record_count, is_finished, group_count=1, finished_group_count=int(is_finished))

        def is_at_end(next_offsets: Mapping[Partition, int]) -> bool:
            return all(
                next_offsets.get(partition, 0) > offsets[-1] for partition, offsets in records.items() if offsets
            )

        groups = positions.groups.get(topic.name, set())
        finished_groups = {group for group in groups if is_at_end(offsets_by_group.get(group, {}))}
        return TopicBacklog(
            record_count,
            is_fetched=not unfetched,
            group_count=len(groups),
            finished_group_count=len(finished_groups),
            has_partial_commit=not positions.committing_groups.get(topic.name, set()) <= finished_groups,
        )

    def _has_passed(self, partition: Partition, offset: int) -> bool:
        positions = self._traffic.positions
        return positions.fetch_offsets.get(partition, 0) > offset or positions.waits_at_end(partition)

    async def _read_partition(self, topic: Topic, index: int, end_offset: int) -> bool:
        cursor = self._cursors[topic.topic_id, index]
        while cursor.next_offset < end_offset:
            try:
                chunk, _ = await self._reader.read_chunk(topic, index, cursor.next_offset)
            except BatchError:
                # The ledger reports such a topic as not checked.
                cursor.next_offset = end_offset
                break
            if chunk.next_offset == cursor.next_offset:
                return False
            cursor.records += chunk.records
            cursor.offsets.extend(record.offset for record in chunk.records)
            cursor.next_offset = chunk.next_offset
        return True
