"""Writes the input of a run, at once or in parts, and records for the ledger what was written and deleted."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from everyfault.application.kafka.input_producer import InputProducer
from everyfault.application.kafka.topic_reader import PartitionLog, TopicReader
from everyfault.application.kafka.topics import TopicAccess
from everyfault.application.model.arrival import PART_COUNT, Arrival
from everyfault.application.subject.input_parts import Parts, add_bad_records, divide_input, locate_bad_records
from everyfault.application.subject.input_records import InputRecord

if TYPE_CHECKING:
    from everyfault.application.kafka.direct_client import DirectClient
    from everyfault.application.model.copies import Copy
    from everyfault.application.model.entries import Partition, Place
    from kafkaproto.records import Record


class InputFeed:
    """Writes the input records of one run to their topics.

    ``records`` has the records by the real name of their topic. Only the ``staged_topics`` are written in parts, as
    ``arrival`` plans. Any other topic is a lookup table, and is written all at once.

    The caller of each method must hold the cluster lock of `RunState`. The methods raise the errors of `DirectClient`.
    """

    def __init__(
        self,
        client: DirectClient,
        records: Mapping[str, list[InputRecord]],
        arrival: Arrival,
        staged_topics: Collection[str],
    ) -> None:
        self.part_count = 0
        """The number of parts of the input that have been written so far."""
        self.bad_keys: set[bytes] = set()
        self.offsets_at_expiry: Mapping[Partition, int] | None = None
        """The committed offsets at the time when `expire` deleted records.

        ``None`` if `expire` has not run, or if the service does not commit offsets to Kafka.
        """
        self.deleted: dict[Partition, list[Record]] = {}
        self.written_counts: Counter[str] = Counter()
        """The number of records written to each topic, not counting those that the situation ``bad-record`` adds."""
        self.originals: dict[Place, Place] = {}
        """Maps the topic, partition and offset of each written copy to those of the input that it was copied from.

        The topic names contain placeholders, and are not the real names of this run.
        """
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

    @cached_property
    def bad_offsets(self) -> dict[Partition, range]:
        """The offsets of the bad records in each partition that gets any, known before the input is written."""
        return {
            (name, index): offsets
            for name in self._staged_topics
            for index, parts in enumerate(self._partitions[name])
            if (offsets := locate_bad_records(parts, self.bad_keys))
        }

    async def write_whole_topics(self) -> None:
        """Write all records of the lookup tables, unless they are already written. Raises as `write_until` does."""
        for name in sorted(self._records.keys() - self._staged_topics):
            if name not in self.written_counts:
                await self._write(self._producer, name, range(PART_COUNT))

    async def write_until(self, part_count: int) -> None:
        """Write further parts of the input, until the first ``part_count`` parts are in their topics.

        Raises ``OptionError`` if a record is too large.
        """
        await self.write_whole_topics()
        if part_count <= self.part_count:
            return
        for name in self._staged_topics:
            if self._arrival.has_gaps:
                await self._write_in_transactions(name, range(self.part_count, part_count))
            else:
                await self._write(self._producer, name, range(self.part_count, part_count))
        self.part_count = part_count

    async def write_copies(self, name: str, copies: Sequence[Copy]) -> None:
        """Append copies of input records to their partitions of the topic ``name``. Raises as `write_until` does."""
        copies_by_partition = defaultdict(list)
        for copy in copies:
            copies_by_partition[copy.record.entry.partition].append(copy)
        for index, own_copies in copies_by_partition.items():
            records = [self._build_copy(name, copy) for copy in own_copies]
            offsets = await self._producer.write_large_batches(name, index, records)
            self.written_counts[name] += len(records)
            for offset, (record, original) in zip(offsets, own_copies, strict=True):
                self.originals[record.topic, index, offset] = original.place

    def _build_copy(self, name: str, copy: Copy) -> InputRecord:
        """Return the record to write for a copy. The record has the same timestamp as all other input records."""
        entry = copy.record.entry
        return self._records[name][0]._replace(key=entry.key, value=entry.value, headers=entry.headers)

    async def expire(self, committed_offsets: Mapping[Partition, int] | None) -> bool:
        """Simulate retention: move the log start offset of the input partitions past any offset that is committed.

        For each partition that has input still to come, this writes one extra record, and then deletes all records up
        to and including the extra one. The extra record only repeats an earlier one, and does not count as input. So
        every real input is still expected in the output, and even an output that is a count can be compared.

        Returns False if nothing was deleted, as when all topics are compacted and forbid the deletion.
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
        """Return the log of a partition with the records put back that `expire` has deleted."""
        if partition not in self.deleted:
            return log
        return log._replace(records=[*self.deleted[partition], *log.records], start_offset=0)

    async def _write_in_transactions(self, name: str, part_indexes: range) -> None:
        producer = self._transactional_producer
        for part_index in part_indexes:
            async with producer.open_transaction(name):
                await self._write(producer, name, [part_index])
            if part_index == 1:
                # An empty transaction adds a second marker. The gap of two offsets exposes code that tolerates a gap of
                # only one.
                async with producer.open_transaction(name):
                    pass

    async def _write(self, producer: InputProducer, name: str, part_indexes: Collection[int]) -> None:
        for index, parts in enumerate(self._partitions[name]):
            records = [record for part_index in part_indexes for record in parts[part_index]]
            await producer.write(name, index, records)
            self.written_counts[name] += sum(record.key not in self.bad_keys for record in records)
