"""Broker registrations: RegisterBrokerRecord (0) and later changes.

Changes come as BrokerRegistrationChangeRecord (17) and, in logs of old releases, as FenceBrokerRecord (7) and
UnfenceBrokerRecord (8). UnregisterBrokerRecord (1) takes a registration away. As in Kafka, only those fields are kept
that the records declare.
"""

from __future__ import annotations

import uuid
from collections.abc import ItemsView, Iterator, Mapping, ValuesView
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL, DIRECTORY_ASSIGNMENT_LEVEL
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.registrations import Endpoint, FeatureRange
from mockcontroller.metadata.section import ImageSection

if TYPE_CHECKING:
    from kafkaproto.messages import (
        BrokerRegistrationChangeRecord,
        FenceBrokerRecord,
        RegisterBrokerRecord,
        UnfenceBrokerRecord,
        UnregisterBrokerRecord,
    )


_NAMESPACE_OF_MOCKS = uuid.UUID("9b4ea1b7-6d59-4f0c-8f0a-1c7f3f1d3c52")


@cache
def own_incarnation(broker_id: int) -> uuid.UUID:
    """The incarnation id of a mock node's broker. It is fixed, so that a mock recognizes an earlier one's."""
    return uuid.uuid5(_NAMESPACE_OF_MOCKS, str(broker_id))


class BrokerRegistration(NamedTuple):
    """One registration.

    * ``epoch`` is the offset of the record that began it. If the same incarnation changes it, the epoch stays.
    * ``cordoned_log_dirs`` is ``None`` if the broker did not report them.
    * ``static_configs`` are the reported names and values (draft KIP), with ``None`` for sensitive values.
    """

    broker_id: int
    epoch: int
    incarnation_id: uuid.UUID
    endpoints: tuple[Endpoint, ...] = ()
    features: tuple[FeatureRange, ...] = ()
    rack: str | None = None
    fenced: bool = True
    in_controlled_shutdown: bool = False
    log_dirs: tuple[uuid.UUID, ...] = ()
    cordoned_log_dirs: tuple[uuid.UUID, ...] | None = None
    static_configs: tuple[tuple[str, str | None], ...] = ()

    @property
    def active(self) -> bool:
        """Whether it may lead partitions: it is neither fenced nor about to shut down."""
        return not self.fenced and not self.in_controlled_shutdown

    @property
    def is_copied(self) -> bool:
        """Whether it was copied from another cluster, and so has no address."""
        return all(endpoint.host == LEFT_OUT_HOST for endpoint in self.endpoints)

    @classmethod
    def of(cls, record: RegisterBrokerRecord) -> BrokerRegistration:
        """Convert from the record."""
        cordoned = record.cordoned_log_dirs
        return cls(
            record.broker_id,
            record.broker_epoch,
            record.incarnation_id,
            tuple(Endpoint(point.name, point.host, point.port, point.security_protocol) for point in record.end_points),
            tuple(
                FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
                for feature in record.features
            ),
            record.rack,
            record.fenced,
            record.in_controlled_shutdown,
            tuple(record.log_dirs),
            None if cordoned is None else tuple(cordoned),
            # Only the overlay's record has them.
            tuple((config.name, config.value) for config in getattr(record, "static_configs", ())),
        )

    def record(self, metadata_version: int) -> RegisterBrokerRecord:
        """Convert to a record.

        As in Kafka's snapshots, it has no fields that its version at this metadata.version lacks. With static configs
        it is the overlay's class, which has the same fields and more.
        """
        with_configs = bool(self.static_configs) and metadata_version >= CORDONED_LOG_DIRS_LEVEL
        structs = _structs(with_configs)
        record: RegisterBrokerRecord = structs.RegisterBrokerRecord(
            broker_id=self.broker_id,
            broker_epoch=self.epoch,
            incarnation_id=self.incarnation_id,
            end_points=[
                structs.BrokerEndpoint(
                    name=endpoint.name,
                    host=endpoint.host,
                    port=endpoint.port,
                    security_protocol=endpoint.security_protocol,
                )
                for endpoint in self.endpoints
            ],
            features=[
                structs.BrokerFeature(
                    name=feature.name, min_supported_version=feature.lowest, max_supported_version=feature.highest
                )
                for feature in self.features
            ],
            rack=self.rack,
            fenced=self.fenced,
            in_controlled_shutdown=self.in_controlled_shutdown,
        )
        if metadata_version >= DIRECTORY_ASSIGNMENT_LEVEL:
            record.log_dirs = list(self.log_dirs)
        if metadata_version >= CORDONED_LOG_DIRS_LEVEL and self.cordoned_log_dirs is not None:
            record.cordoned_log_dirs = list(self.cordoned_log_dirs)
        if with_configs:
            reported = [structs.BrokerStaticConfig(name=name, value=value) for name, value in self.static_configs]
            record.static_configs = reported  # type: ignore[attr-defined]
        return record


def _structs(with_static_configs: bool) -> Any:
    """The module that has the record and its parts. The type is ``Any``, since it may be either of two modules."""
    if with_static_configs:
        from kafkaproto.messages.static_configs import register_broker_record as overlay

        return overlay
    from kafkaproto.messages import register_broker_record

    return register_broker_record


class Brokers(ImageSection, Mapping[int, BrokerRegistration]):
    """Registrations by broker id; iterates in ascending order of the ids."""

    def __init__(
        self, by_id: Mapping[int, BrokerRegistration] | None = None, offsets: Mapping[int, int] | None = None
    ) -> None:
        self._by_id = dict(by_id or {})
        self._offsets = dict(offsets or {})

    def __getitem__(self, broker_id: int) -> BrokerRegistration:
        return self._by_id[broker_id]

    def __iter__(self) -> Iterator[int]:
        return iter(sorted(self._by_id))

    def __len__(self) -> int:
        return len(self._by_id)

    # Every commit and most writes read the brokers. Mapping's own methods would call ``__getitem__`` for each.

    def items(self) -> ItemsView[int, BrokerRegistration]:
        return self._sort().items()

    def values(self) -> ValuesView[BrokerRegistration]:
        return self._sort().values()

    def _sort(self) -> dict[int, BrokerRegistration]:
        return dict(sorted(self._by_id.items()))

    def record_offset(self, broker_id: int) -> int:
        """The offset of the broker's latest RegisterBrokerRecord. A broker that has read that far has caught up.

        After loading a snapshot it is the record's offset in the snapshot. Raises ``KeyError`` for an unknown broker.
        """
        return self._offsets[broker_id]

    def register(self, record: RegisterBrokerRecord, offset: int) -> None:
        """Replay the record, which replaces the whole registration."""
        self._by_id[record.broker_id] = BrokerRegistration.of(record)
        self._offsets[record.broker_id] = offset

    def unregister(self, record: UnregisterBrokerRecord) -> str | None:
        """Replay the record. The registration may be gone already."""
        conflict = self._find_conflict("unregisters", record.broker_id, record.broker_epoch)
        self._by_id.pop(record.broker_id, None)
        self._offsets.pop(record.broker_id, None)
        return conflict

    def change(self, record: BrokerRegistrationChangeRecord) -> str | None:
        """Replay the record. As in Kafka, an empty list of log directories leaves them unchanged."""
        if conflict := self._find_conflict("changes", record.broker_id, record.broker_epoch):
            return conflict
        found = self._by_id[record.broker_id]
        if record.fenced:
            found = found._replace(fenced=record.fenced > 0)
        if record.in_controlled_shutdown:
            found = found._replace(in_controlled_shutdown=record.in_controlled_shutdown > 0)
        if record.log_dirs:
            found = found._replace(log_dirs=tuple(record.log_dirs))
        if record.cordoned_log_dirs is not None:
            found = found._replace(cordoned_log_dirs=tuple(record.cordoned_log_dirs))
        self._by_id[record.broker_id] = found
        if record.fenced not in (-1, 0, 1):
            return f"it changes broker {record.broker_id} with the invalid Fenced value {record.fenced}"
        # Only a new registration ends a controlled shutdown.
        if (shutdown := record.in_controlled_shutdown) not in (0, 1):
            return f"it changes broker {record.broker_id} with the invalid InControlledShutdown value {shutdown}"
        return None

    def fence(self, record: FenceBrokerRecord) -> str | None:
        """Replay the record."""
        return self._set_fenced(record.id, record.epoch, fenced=True)

    def unfence(self, record: UnfenceBrokerRecord) -> str | None:
        """Replay the record."""
        return self._set_fenced(record.id, record.epoch, fenced=False)

    def leave_addresses_out(self) -> None:
        """See ``address_redaction``."""
        for broker in self._by_id.values():
            endpoints = tuple(endpoint.without_address() for endpoint in broker.endpoints)
            self._by_id[broker.broker_id] = broker._replace(endpoints=endpoints)

    def clone(self) -> Brokers:
        return Brokers(self._by_id, self._offsets)

    def records(self, metadata_version: int) -> Iterator[RegisterBrokerRecord]:
        return (self[broker_id].record(metadata_version) for broker_id in self)

    def _set_fenced(self, broker_id: int, epoch: int, *, fenced: bool) -> str | None:
        conflict = self._find_conflict("fences" if fenced else "unfences", broker_id, epoch)
        if conflict is None:
            self._by_id[broker_id] = self._by_id[broker_id]._replace(fenced=fenced)
        return conflict

    def _find_conflict(self, verb: str, broker_id: int, epoch: int) -> str | None:
        """The conflict of a record that is not about the broker's current registration."""
        found = self._by_id.get(broker_id)
        if found is None:
            return f"it {verb} broker {broker_id}, which is not registered"
        if found.epoch != epoch:
            return f"it {verb} broker {broker_id} with epoch {epoch}, but its registration has epoch {found.epoch}"
        return None

    REPLAYS: ClassVar = {
        "UnregisterBrokerRecord": unregister,
        "FenceBrokerRecord": fence,
        "UnfenceBrokerRecord": unfence,
        "BrokerRegistrationChangeRecord": change,
    }
