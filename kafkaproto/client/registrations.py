"""Node registrations, read from the metadata log: no API returns them in full.

Only registration and feature records are decoded, so unknown record types do no harm and memory use does not grow with
the number of topics.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import cast

from kafkaproto.client.committed_batches import read_committed
from kafkaproto.client.errors import ClientError
from kafkaproto.client.observer import MetadataObserver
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
from kafkaproto.protocol.prefixes import METADATA_FRAME_VERSION, decode_metadata_record
from kafkaproto.records import RecordBatch
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.sets import SchemaSet

_RECORDS: tuple[type[Message], ...] = (
    BrokerRegistrationChangeRecord, FeatureLevelRecord, FenceBrokerRecord, RegisterBrokerRecord,
    RegisterControllerRecord, UnfenceBrokerRecord, UnregisterBrokerRecord, UnregisterControllerRecord,
)  # fmt: skip
_PREFIXES = tuple(bytes([METADATA_FRAME_VERSION, cast("int", record.schema().api_key)]) for record in _RECORDS)
_BROKER_PREFIX = _PREFIXES[_RECORDS.index(RegisterBrokerRecord)]


def get_feature_ranges(registration: RegisterControllerRecord) -> dict[str, tuple[int, int]]:
    """The lowest and highest level of each feature that a controller has registered."""
    return {
        feature.name: (feature.min_supported_version, feature.max_supported_version)
        for feature in registration.features
    }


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
    """Follows the registrations in the leader's log. Needs CLUSTER_ACTION on the cluster."""

    async def catch_up(self, state: Registrations) -> Registrations:
        """Advance ``state`` to the high watermark. Returns a new object if a snapshot had to be loaded."""
        consumer = _RegistrationConsumer(state, self._set)
        try:
            await read_committed(self, consumer, state.end_offset, state.epoch)
        except DecodeError as error:
            raise ClientError(f"invalid metadata log after offset {consumer.state.end_offset}: {error}") from error
        return consumer.state


@dataclass(slots=True)
class _RegistrationConsumer:
    state: Registrations
    schema_set: SchemaSet

    def reset(self) -> None:
        self.state = Registrations()

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        self.state.end_offset, self.state.epoch = snapshot

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        self._replay(batch)

    def end_snapshot(self) -> None:
        """The state already has the snapshot's end offset."""

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        self._replay(batch)
        self.state.end_offset = batch.last_offset + 1
        self.state.epoch = batch.leader_epoch

    def _replay(self, batch: RecordBatch) -> None:
        if batch.is_control:
            return
        for record in batch:
            if record.value and record.value.startswith(_PREFIXES):
                try:
                    self.state.apply(decode_metadata_record(self.schema_set, record.value).message)
                except DecodeError:
                    # Forks extend broker registrations. Overlooking a broker only makes the guards stricter.
                    if not record.value.startswith(_BROKER_PREFIX):
                        raise
