"""Node registrations, read from the metadata log: no API returns them in full.

Only registration and feature records are decoded, so unknown record types do no harm and memory use does not grow with
the number of topics.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import cast

from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.errors import ClientError
from kafkaproto.client.observer import MetadataObserver, SnapshotGoneError
from kafkaproto.errors import DecodeError
from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
    FeatureLevelRecord,
    FenceBrokerRecord,
    RegisterBrokerRecord,
    RegisterControllerRecord,
    UnfenceBrokerRecord,
    UnregisterBrokerRecord,
    UnregisterControllerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.prefixes import METADATA_FRAME_VERSION, decode_metadata_record
from kafkaproto.records import BatchCutShortError, RecordBatch, iter_batches
from kafkaproto.records.snapshot import SnapshotId

_RECORDS: tuple[type[Message], ...] = (
    BrokerRegistrationChangeRecord, FeatureLevelRecord, FenceBrokerRecord, RegisterBrokerRecord,
    RegisterControllerRecord, UnfenceBrokerRecord, UnregisterBrokerRecord, UnregisterControllerRecord,
)  # fmt: skip
_PREFIXES = tuple(bytes([METADATA_FRAME_VERSION, cast("int", record.schema().api_key)]) for record in _RECORDS)
_BROKER_PREFIX = _PREFIXES[_RECORDS.index(RegisterBrokerRecord)]
_MAX_STALLS = 20


@dataclass(slots=True)
class Registrations:
    """What the committed records before ``end_offset`` contain. ``epoch`` is that of the last batch."""

    end_offset: int = 0
    epoch: int = 0
    controllers: dict[int, RegisterControllerRecord] = field(default_factory=dict)
    brokers: dict[int, RegisterBrokerRecord] = field(default_factory=dict)
    unregistered_brokers: set[int] = field(default_factory=set)
    finalized: dict[str, int] = field(default_factory=dict)

    def apply(self, record: Message) -> None:
        match record:
            case RegisterControllerRecord():
                self.controllers[record.controller_id] = record
            case UnregisterControllerRecord():
                self.controllers.pop(record.controller_id, None)
            case RegisterBrokerRecord():
                self.brokers[record.broker_id] = record
            case UnregisterBrokerRecord():
                self.brokers.pop(record.broker_id, None)
                self.unregistered_brokers.add(record.broker_id)
            case BrokerRegistrationChangeRecord() if record.fenced and record.broker_id in self.brokers:
                self.brokers[record.broker_id].fenced = record.fenced > 0
            case FenceBrokerRecord() | UnfenceBrokerRecord() if record.id in self.brokers:
                self.brokers[record.id].fenced = isinstance(record, FenceBrokerRecord)
            case FeatureLevelRecord():
                self.finalized[record.name] = record.feature_level


class RegistrationReader(MetadataObserver):
    """Follows the registrations in the leader's log. Needs ALTER and CLUSTER_ACTION on the cluster."""

    async def catch_up(self, state: Registrations) -> Registrations:
        """Advance ``state`` to the high watermark. Returns a new object if a snapshot had to be loaded."""
        stalls = 0
        while stalls < _MAX_STALLS:
            start = state.end_offset
            fetched = await self.fetch(start, state.epoch)
            try:
                if fetched.snapshot is not None:
                    stalls += 1
                    with suppress(SnapshotGoneError):
                        state = await self._load_snapshot(fetched.snapshot)
                    continue
                for batch in _complete_batches(fetched.records):
                    if batch.last_offset < fetched.high_watermark:
                        self._replay(batch, state)
                        state.end_offset, state.epoch = batch.last_offset + 1, batch.leader_epoch
            except DecodeError as error:
                raise ClientError(f"invalid metadata log after offset {state.end_offset}: {error}") from error
            if state.end_offset >= fetched.high_watermark:
                return state
            stalls += state.end_offset == start
        raise ClientError(f"reading the metadata log makes no progress at offset {state.end_offset}")

    async def _load_snapshot(self, snapshot: SnapshotId) -> Registrations:
        state = Registrations(snapshot.end_offset, snapshot.epoch)
        position, size, pending = 0, 1, b""
        while position < size:
            chunk, size = await self.fetch_snapshot(snapshot, position)
            position += len(chunk)
            pending += chunk
            consumed = 0
            for batch in _complete_batches(pending) if position < size else iter_batches(pending):
                self._replay(batch, state)
                consumed += batch.size
            pending = pending[consumed:]
        return state

    def _replay(self, batch: RecordBatch, state: Registrations) -> None:
        for record in () if batch.is_control else batch:
            if record.value and record.value.startswith(_PREFIXES):
                try:
                    state.apply(decode_metadata_record(self._set, record.value).message)
                except DecodeError:
                    # Forks extend broker registrations. Overlooking a broker only makes the guards stricter.
                    if not record.value.startswith(_BROKER_PREFIX):
                        raise

    async def _find_active(self, deadline: float) -> Address:
        # Unlike Fetch, DescribeCluster returns the leader's address before Kafka 3.9 too.
        address = await ClusterAdmin._find_active(self, deadline)  # noqa: SLF001
        await self._learn_leader(await self._connected(address, deadline), deadline)
        return address


def _complete_batches(data: bytes) -> Iterator[RecordBatch]:
    with suppress(BatchCutShortError):
        yield from iter_batches(data)
