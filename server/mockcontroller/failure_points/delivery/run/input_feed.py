"""Writes the input of a run, at once or in parts, and keeps what the ledger must know about that."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.kafka.input_producer import InputProducer
from mockcontroller.failure_points.delivery.kafka.topic_reader import PartitionLog, TopicReader
from mockcontroller.failure_points.delivery.kafka.topics import TopicAccess
from mockcontroller.failure_points.delivery.model.arrival import PART_COUNT, Arrival
from mockcontroller.failure_points.delivery.subject.input_parts import Parts, add_bad_records, divide_input
from mockcontroller.failure_points.delivery.subject.input_records import InputRecord, choose_slot

if TYPE_CHECKING:
    from kafkaproto.records import Record
    from mockcontroller.failure_points.delivery.kafka.direct_client import DirectClient
    from mockcontroller.failure_points.delivery.model.copies import Copy
    from mockcontroller.failure_points.delivery.model.input_log import Place
    from mockcontroller.failure_points.delivery.model.ledger import Partition
    from mockcontroller.failure_points.delivery.model.settings import DeliverySettings


class InputFeed:
    """The ``records`` of each topic, by its real name. Its calls need the cluster's lock, and raise as the client's do.

    Only the ``staged_topics`` follow the ``arrival``. A lookup table is written whole.
    """

    def __init__(
        self,
        client: DirectClient,
        records: Mapping[str, list[InputRecord]],
        arrival: Arrival,
        staged_topics: Collection[str],
    ) -> None:
        self.part_count = 0
        """The number of parts that are written."""
        self.bad_keys: set[bytes] = set()
        self.offsets_at_expiry: Mapping[Partition, int] | None = None
        """The committed offsets when records were deleted, if the service commits any."""
        self.deleted: dict[Partition, list[Record]] = {}
        self.written_counts: Counter[str] = Counter()
        """By topic, the records that are written, without the bad ones."""
        self.originals: dict[Place, Place] = {}
        """For each written copy, the place of its original. The topics have placeholders."""
        self._client = client
        self._records = records
        self._arrival = arrival
        self._staged_topics = sorted(records.keys() & staged_topics)
        self._producer = InputProducer(client)
        self._transactional_producer = InputProducer(client, is_transactional=True)

    @cached_property
    def _partitions(self) -> dict[str, list[Parts]]:
        partitions = {
            name: divide_input(records, len(self._client.get_topic(name).partitions), self._arrival.nth)
            for name, records in self._records.items()
        }
        if self._arrival.has_bad_records:
            all_records = [record for records in self._records.values() for record in records]
            for name in self._staged_topics:
                self.bad_keys.update(add_bad_records(partitions[name], all_records))
        return partitions

    async def write_whole_topics(self) -> None:
        """Write the topics that are not staged, unless that is done. Raises as `write_until` does."""
        for name in sorted(self._records.keys() - self._staged_topics):
            if name not in self.written_counts:
                await self._write(self._producer, name, range(PART_COUNT))

    async def write_until(self, part_count: int) -> None:
        """Write the parts that are missing from that many. Raises ``OptionError`` if a record is too large."""
        await self.write_whole_topics()
        if part_count <= self.part_count:
            return
        for name in self._staged_topics:
            if self._arrival.has_gaps:
                await self._write_in_transactions(name, range(self.part_count, part_count))
            else:
                await self._write(self._producer, name, range(self.part_count, part_count))
        self.part_count = part_count

    async def write_copies(self, name: str, copies: Sequence[Copy], settings: DeliverySettings) -> None:
        """Append copies to a topic. Raises as `write_until` does."""
        partition_count = len(self._partitions[name])
        copies_by_partition = defaultdict(list)
        for copy in copies:
            slot = choose_slot(copy.record.entry.key, copy.original.entry.partition, settings)
            copies_by_partition[slot % partition_count].append(copy)
        for index, own_copies in copies_by_partition.items():
            records = [self._build_copy(name, copy) for copy in own_copies]
            offsets = await self._producer.write_large_batches(name, index, records)
            self.written_counts[name] += len(records)
            for offset, (record, original) in zip(offsets, own_copies, strict=True):
                self.originals[record.topic, index, offset] = original.place

    def _build_copy(self, name: str, copy: Copy) -> InputRecord:
        """Return the record of a copy, with the timestamp that the whole input shares."""
        entry = copy.record.entry
        return self._records[name][0]._replace(key=entry.key, value=entry.value, headers=entry.headers)

    async def expire(self, committed_offsets: Mapping[Partition, int] | None) -> bool:
        """Delete what is written, and one further record. Returns False if compaction rules that out for all topics.

        That record is a copy and no input. So each input is still due, and even a count can be compared.
        """
        self.offsets_at_expiry = committed_offsets
        access = TopicAccess(self._client)
        for name in self._staged_topics:
            if not await access.delete_records(name, index=0, offset=0):
                continue
            logs = await TopicReader(self._client).read_committed(self._client.get_topic(name), {}, waits=False)
            for index, parts in enumerate(self._partitions[name]):
                if parts[-1]:
                    self.deleted[name, index] = logs[index].records
                    end_offset = await self._producer.write(name, index, parts[0][:1])
                    await access.delete_records(name, index, end_offset)
        return bool(self.deleted)

    def restore(self, partition: Partition, log: PartitionLog) -> PartitionLog:
        """Return a partition with the records that `expire` has deleted."""
        if partition not in self.deleted:
            return log
        return log._replace(records=[*self.deleted[partition], *log.records], start_offset=0)

    async def _write_in_transactions(self, name: str, part_indexes: range) -> None:
        producer = self._transactional_producer
        for part_index in part_indexes:
            async with producer.open_transaction(name):
                await self._write(producer, name, [part_index])
            if part_index == 1:
                # A second marker makes a gap of two offsets, for code that allows for one.
                async with producer.open_transaction(name):
                    pass

    async def _write(self, producer: InputProducer, name: str, part_indexes: Collection[int]) -> None:
        for index, parts in enumerate(self._partitions[name]):
            records = [record for part_index in part_indexes for record in parts[part_index]]
            await producer.write(name, index, records)
            self.written_counts[name] += sum(record.key not in self.bad_keys for record in records)
