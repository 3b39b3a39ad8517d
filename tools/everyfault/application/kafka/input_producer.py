"""Writes the input of a run."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING

from everyfault.application.kafka.topic_reader import TopicReader
from everyfault.application.model.entries import Partition
from everyfault.application.model.transfers import ACKS_ALL
from kafkaproto.common.command_options import OptionError
from kafkaproto.messages import (
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    EndTxnRequest,
    EndTxnResponse,
    InitProducerIdRequest,
    InitProducerIdResponse,
    ProduceRequest,
    ProduceResponse,
)
from kafkaproto.messages.add_partitions_to_txn_request import AddPartitionsToTxnTopic
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records import Record, encode_batch

if TYPE_CHECKING:
    from everyfault.application.kafka.direct_client import DirectClient
    from everyfault.application.subject.input_records import InputRecord
    from kafkaproto.messages.produce_response import PartitionProduceResponse

_TIMEOUT_MS = 30_000
_BATCH_BYTES = 16 * 1024
"""The size of a batch of input, which is the default batch.size of a producer."""
_LARGE_BATCH_BYTES = 512 * 1024
"""The size of a batch in a backlog, which is half of what a broker and a consumer accept by default."""
_TRANSACTIONAL_ID = "every-fault-input"

# These API versions use the original transaction protocol, so they work with any transaction.version.
_PRODUCE_VERSION = 9
_TRANSACTION_VERSION = 3


class InputProducer:
    """The runner's producer for input records. The producer is idempotent, so that no retry stores an input twice.

    The methods raise the errors of `DirectClient`.
    """

    def __init__(self, client: DirectClient, *, is_transactional: bool = False) -> None:
        self._client = client
        self._transactional_id = _TRANSACTIONAL_ID if is_transactional else None
        self._identity: InitProducerIdResponse | None = None
        self._sequences: Counter[Partition] = Counter()

    async def write(self, name: str, index: int, records: Sequence[InputRecord]) -> int:
        """Append records to a partition, and return the offset after the last record, or 0 if there are no records.

        Raises `OptionError` if a record is too large.
        """
        offsets = await self._write_batches(name, index, records, _BATCH_BYTES)
        return offsets[-1] + 1 if offsets else 0

    async def write_large_batches(self, name: str, index: int, records: Sequence[InputRecord]) -> list[int]:
        """Append records in few batches, and return their offsets. Raises as `write` does."""
        return await self._write_batches(name, index, records, _LARGE_BATCH_BYTES)

    async def _write_batches(self, name: str, index: int, records: Sequence[InputRecord], max_bytes: int) -> list[int]:
        offsets: list[int] = []
        for inputs in _split_into_batches(records, max_bytes):
            batch = [
                Record(record.value, key=record.key, headers=record.headers, offset=offset, timestamp=record.timestamp)
                for offset, record in enumerate(inputs)
            ]
            result = await self._append(name, index, batch)
            if not result.error_code:
                offsets += range(result.base_offset, result.base_offset + len(batch))
            elif len(batch) > 1:
                # The topic or the broker has a low limit for a batch.
                offsets += await self._write_batches(name, index, inputs, max_bytes // 2)
            else:
                line_number = inputs[0].line_number
                raise OptionError(f"--input: line {line_number} is too large; raise the brokers' message.max.bytes")
        return offsets

    async def repeat_first_records(self, name: str) -> None:
        """Append to each partition of a topic a copy of the first record that the partition still has.

        Existing records are repeated because the application is known to accept them.
        """
        topic = self._client.get_topic(name)
        reader = TopicReader(self._client)
        for index in topic.partitions:
            chunk, start_offset = await reader.read_chunk(topic, index, offset=0)
            if start_offset:
                chunk, _ = await reader.read_chunk(topic, index, start_offset)
            for first in chunk.records[:1]:
                first.offset = 0
                await self._append(name, index, [first])

    @asynccontextmanager
    async def open_transaction(self, name: str) -> AsyncIterator[None]:
        """Run the block in a transaction and commit it, which puts a marker into each partition of the topic."""
        identity = await self._initialize()
        coordinator_id = await self._find_coordinator()
        topics = [AddPartitionsToTxnTopic(name=name, partitions=list(self._client.get_topic(name).partitions))]
        addition = AddPartitionsToTxnRequest(
            v3_and_below_transactional_id=_TRANSACTIONAL_ID,
            v3_and_below_producer_id=identity.producer_id,
            v3_and_below_producer_epoch=identity.producer_epoch,
            v3_and_below_topics=topics,
        )
        await self._client.request(coordinator_id, addition, AddPartitionsToTxnResponse, version=_TRANSACTION_VERSION)
        yield
        commit = EndTxnRequest(
            transactional_id=_TRANSACTIONAL_ID,
            producer_id=identity.producer_id,
            producer_epoch=identity.producer_epoch,
            committed=True,
        )
        await self._client.request(coordinator_id, commit, EndTxnResponse, version=_TRANSACTION_VERSION)

    async def _find_coordinator(self) -> int:
        if self._transactional_id is None:
            return min(self._client.cluster.real_brokers)
        return await self._client.cluster.leadership.find_coordinator(transactional_id=self._transactional_id)

    async def _initialize(self) -> InitProducerIdResponse:
        if self._identity is None:
            request = InitProducerIdRequest(transactional_id=self._transactional_id, transaction_timeout_ms=_TIMEOUT_MS)
            self._identity = await self._client.request(await self._find_coordinator(), request, InitProducerIdResponse)
        return self._identity

    async def _append(self, name: str, index: int, batch: list[Record]) -> PartitionProduceResponse:
        identity = await self._initialize()
        records = encode_batch(
            batch,
            transactional=self._transactional_id is not None,
            producer_id=identity.producer_id,
            producer_epoch=identity.producer_epoch,
            base_sequence=self._sequences[name, index],
        )
        data = TopicProduceData(name=name, partition_data=[PartitionProduceData(index=index, records=records)])
        request = ProduceRequest(
            transactional_id=self._transactional_id, acks=ACKS_ALL, timeout_ms=_TIMEOUT_MS, topic_data=[data]
        )
        find_leader = partial(self._client.find_leader, name, index)
        response = await self._client.request(
            find_leader, request, ProduceResponse, [ErrorCode.MESSAGE_TOO_LARGE], version=_PRODUCE_VERSION
        )
        result = response.responses[0].partition_responses[0]
        if not result.error_code:
            self._sequences[name, index] += len(batch)
        return result


def _split_into_batches(records: Sequence[InputRecord], max_bytes: int) -> Iterator[list[InputRecord]]:
    """Yield the records in batches of about ``max_bytes``. A record that is larger gets a batch of its own."""
    batch: list[InputRecord] = []
    size = 0
    for record in records:
        if batch and size + record.size > max_bytes:
            yield batch
            batch = []
            size = 0
        batch.append(record)
        size += record.size
    if batch:
        yield batch
