"""Reads node registrations from the metadata log, since no API returns them in full.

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

_RECORD_TYPES: tuple[type[Message], ...] = (
    BrokerRegistrationChangeRecord,
    FeatureLevelRecord,
    FenceBrokerRecord,
    RegisterBrokerRecord,
    RegisterControllerRecord,
    UnfenceBrokerRecord,
    UnregisterBrokerRecord,
    UnregisterControllerRecord,
)
_PREFIXES = tuple(
    bytes([METADATA_FRAME_VERSION, cast("int", record_type.schema().api_key)]) for record_type in _RECORD_TYPES
)
"""The first two bytes of a record of each type, which identify it without decoding."""
_BROKER_PREFIX = _PREFIXES[_RECORD_TYPES.index(RegisterBrokerRecord)]


def get_feature_ranges(registration: RegisterControllerRecord) -> dict[str, tuple[int, int]]:
    """Return the lowest and highest level of each feature that a controller has registered, by feature name."""
    return {
        feature.name: (feature.min_supported_version, feature.max_supported_version)
        for feature in registration.features
    }


@dataclass(slots=True)
class Registrations:
    """The registrations and finalized feature levels that result from the committed records before ``end_offset``.

    ``epoch`` is the leader epoch of the last batch. ``unregistered_brokers`` has the id of each broker that an applied
    record has unregistered, even if the broker has registered again since.
    """

    end_offset: int = 0
    epoch: int = 0
    controllers: dict[int, RegisterControllerRecord] = field(default_factory=dict)
    brokers: dict[int, RegisterBrokerRecord] = field(default_factory=dict)
    unregistered_brokers: set[int] = field(default_factory=set)
    finalized: dict[str, int] = field(default_factory=dict)

    def apply(self, record: Message) -> None:
        """Update the state with one metadata record. Records of other types are ignored."""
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
                # The field is 1 to fence, -1 to unfence, and 0 for no change.
                self.brokers[record.broker_id].fenced = record.fenced > 0
            case FenceBrokerRecord() | UnfenceBrokerRecord() if record.id in self.brokers:
                self.brokers[record.id].fenced = isinstance(record, FenceBrokerRecord)
            case FeatureLevelRecord():
                self.finalized[record.name] = record.feature_level


async def read_registrations(observer: MetadataObserver, state: Registrations) -> Registrations:
    """Advance ``state`` to the high watermark, and return it. That needs CLUSTER_ACTION on the cluster.

    If a snapshot has to be loaded, a new object is returned instead.
    """
    consumer = _RegistrationConsumer(state, observer.router.schema_set)
    try:
        await read_committed(observer, consumer, state.end_offset, state.epoch)
    except DecodeError as error:
        raise ClientError(f"invalid metadata log after offset {consumer.state.end_offset}: {error}") from error
    return consumer.state


@dataclass(slots=True)
class _RegistrationConsumer:
    """A `BatchConsumer` that applies the registration and feature records to ``state``."""

    state: Registrations
    schema_set: SchemaSet

    def reset(self) -> None:
        self.state = Registrations()

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        self.state.end_offset = snapshot.end_offset
        self.state.epoch = snapshot.epoch

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        self._replay(batch)

    def end_snapshot(self) -> None:
        """Do nothing, since `begin_snapshot` has already set the end offset."""

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        self._replay(batch)
        self.state.end_offset = batch.last_offset + 1
        self.state.epoch = batch.leader_epoch

    def _replay(self, batch: RecordBatch) -> None:
        if batch.is_control:
            return
        for record in batch:
            if not record.value or not record.value.startswith(_PREFIXES):
                continue
            try:
                self.state.apply(decode_metadata_record(self.schema_set, record.value).message)
            except DecodeError:
                # Forks of Kafka extend broker registrations, so one that can't be decoded is skipped. That is safe:
                # decommissioning is rejected if a node fetches under the target's id and is not a known broker.
                if not record.value.startswith(_BROKER_PREFIX):
                    raise
