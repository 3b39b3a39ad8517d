"""Broker registrations: RegisterBrokerRecord (0) and later changes.

Changes come as BrokerRegistrationChangeRecord (17) and, in logs of old releases, as FenceBrokerRecord (7) and
UnfenceBrokerRecord (8). UnregisterBrokerRecord (1) removes a registration. As in Kafka, unknown tagged fields are
dropped.

A method that replays a record may return a conflict: a text that says why Kafka's replay would fail on that record.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from functools import cache
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST, MoveAddress, leave_address_out, redact_config
from kafkaproto.kraft.metadata.registrations import Endpoint, FeatureRange, read_feature_ranges
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL, DIRECTORY_ASSIGNMENT_LEVEL

if TYPE_CHECKING:
    from kafkaproto.messages import (
        BrokerRegistrationChangeRecord,
        FenceBrokerRecord,
        RegisterBrokerRecord,
        UnfenceBrokerRecord,
        UnregisterBrokerRecord,
    )


_INCARNATION_NAMESPACE = uuid.UUID("9b4ea1b7-6d59-4f0c-8f0a-1c7f3f1d3c52")

_STATIC_CONFIGS_LEVEL = CORDONED_LOG_DIRS_LEVEL
"""4.3-IV0, the first metadata.version at which the draft KIP's schema overlay stores a broker's static configs."""

# The valid values of a BrokerRegistrationChangeRecord's fields, in which 1 sets the state, -1 clears it and 0 leaves it
# unchanged. Only a new registration ends a controlled shutdown.
_FENCED_CHANGES = (-1, 0, 1)
_CONTROLLED_SHUTDOWN_CHANGES = (0, 1)


@cache
def own_incarnation(broker_id: int) -> uuid.UUID:
    """Return the incarnation id of a mock node's broker.

    The id depends only on the broker id, so that a mock recognizes the registration of an earlier mock.
    """
    return uuid.uuid5(_INCARNATION_NAMESPACE, str(broker_id))


class BrokerRegistration(NamedTuple):
    """The registered state of one broker.

    * ``epoch`` is the offset of the record that created the registration. Changes by the same incarnation keep it.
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
        """Whether the broker may lead partitions: it is neither fenced nor about to shut down."""
        return not self.fenced and not self.in_controlled_shutdown

    @property
    def is_copied(self) -> bool:
        """Whether the registration was copied from another cluster, and so has no address."""
        return all(endpoint.host == LEFT_OUT_HOST for endpoint in self.endpoints)

    @classmethod
    def of(cls, record: RegisterBrokerRecord) -> BrokerRegistration:
        """Create a registration from its record."""
        endpoints = tuple(
            Endpoint(endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol)
            for endpoint in record.end_points
        )
        features = read_feature_ranges(record.features)
        cordoned_log_dirs = None if record.cordoned_log_dirs is None else tuple(record.cordoned_log_dirs)
        # Only the record class of the static configs overlay has this field.
        static_configs = tuple((config.name, config.value) for config in getattr(record, "static_configs", ()))

        return cls(
            broker_id=record.broker_id,
            epoch=record.broker_epoch,
            incarnation_id=record.incarnation_id,
            endpoints=endpoints,
            features=features,
            rack=record.rack,
            fenced=record.fenced,
            in_controlled_shutdown=record.in_controlled_shutdown,
            log_dirs=tuple(record.log_dirs),
            cordoned_log_dirs=cordoned_log_dirs,
            static_configs=static_configs,
        )

    def record(self, metadata_version: int) -> RegisterBrokerRecord:
        """Build the record of this registration.

        As in Kafka's snapshots, the record omits the fields that its version at this metadata.version lacks. With
        static configs, the record has the overlay's class, which extends the standard fields.
        """
        has_static_configs = bool(self.static_configs) and metadata_version >= _STATIC_CONFIGS_LEVEL
        record_module = _import_record_module(has_static_configs)
        record: RegisterBrokerRecord = record_module.RegisterBrokerRecord(
            broker_id=self.broker_id,
            broker_epoch=self.epoch,
            incarnation_id=self.incarnation_id,
            end_points=[
                record_module.BrokerEndpoint(
                    name=endpoint.name,
                    host=endpoint.host,
                    port=endpoint.port,
                    security_protocol=endpoint.security_protocol,
                )
                for endpoint in self.endpoints
            ],
            features=[
                record_module.BrokerFeature(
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
        if has_static_configs:
            static_configs = [
                record_module.BrokerStaticConfig(name=name, value=value) for name, value in self.static_configs
            ]
            record.static_configs = static_configs  # type: ignore[attr-defined]
        return record


def _import_record_module(with_static_configs: bool) -> Any:
    """Return the module that defines RegisterBrokerRecord and its structs.

    The type is ``Any``, since the result is either the standard module or the overlay's.
    """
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
        """The offset of each broker's latest RegisterBrokerRecord."""

    def __getitem__(self, broker_id: int) -> BrokerRegistration:
        return self._by_id[broker_id]

    def __iter__(self) -> Iterator[int]:
        return iter(sorted(self._by_id))

    def __len__(self) -> int:
        return len(self._by_id)

    # Every commit and most writes read the brokers. Mapping's own methods would call ``__getitem__`` for each.

    def items(self) -> ItemsView[int, BrokerRegistration]:
        return self._build_sorted_dict().items()

    def values(self) -> ValuesView[BrokerRegistration]:
        return self._build_sorted_dict().values()

    def _build_sorted_dict(self) -> dict[int, BrokerRegistration]:
        return dict(sorted(self._by_id.items()))

    def record_offset(self, broker_id: int) -> int:
        """Return the offset of the broker's latest RegisterBrokerRecord, which the broker must read to be caught up.

        After loading a snapshot it is the record's offset in the snapshot. Raises ``KeyError`` for an unknown broker.
        """
        return self._offsets[broker_id]

    def register(self, record: RegisterBrokerRecord, offset: int) -> None:
        """Register the broker, replacing any earlier registration."""
        self._by_id[record.broker_id] = BrokerRegistration.of(record)
        self._offsets[record.broker_id] = offset

    def unregister(self, record: UnregisterBrokerRecord) -> str | None:
        """Remove the broker's registration. Returns a conflict if it is missing or has another epoch."""
        conflict = self._find_conflict("unregisters", record.broker_id, record.broker_epoch)
        self._by_id.pop(record.broker_id, None)
        self._offsets.pop(record.broker_id, None)
        return conflict

    def change(self, record: BrokerRegistrationChangeRecord) -> str | None:
        """Apply a change to the broker's registration, and return any conflict.

        As in Kafka, an empty list of log directories leaves them unchanged. A record with an invalid value is applied
        before the conflict is reported, so that a damaged log can be examined.
        """
        conflict = self._find_conflict("changes", record.broker_id, record.broker_epoch)
        if conflict is not None:
            return conflict

        registration = self._by_id[record.broker_id]
        if record.fenced:
            registration = registration._replace(fenced=record.fenced > 0)
        if record.in_controlled_shutdown:
            registration = registration._replace(in_controlled_shutdown=record.in_controlled_shutdown > 0)
        if record.log_dirs:
            registration = registration._replace(log_dirs=tuple(record.log_dirs))
        if record.cordoned_log_dirs is not None:
            registration = registration._replace(cordoned_log_dirs=tuple(record.cordoned_log_dirs))
        self._by_id[record.broker_id] = registration

        if record.fenced not in _FENCED_CHANGES:
            return f"it changes broker {record.broker_id} with the invalid Fenced value {record.fenced}"
        shutdown_change = record.in_controlled_shutdown
        if shutdown_change not in _CONTROLLED_SHUTDOWN_CHANGES:
            return f"it changes broker {record.broker_id} with the invalid InControlledShutdown value {shutdown_change}"
        return None

    def fence(self, record: FenceBrokerRecord) -> str | None:
        """Fence the broker, and return any conflict."""
        return self._set_fenced(record.id, record.epoch, fenced=True)

    def unfence(self, record: UnfenceBrokerRecord) -> str | None:
        """Unfence the broker, and return any conflict."""
        return self._set_fenced(record.id, record.epoch, fenced=False)

    def leave_addresses_out(self) -> None:
        """Redact the brokers' addresses: see ``address_redaction``."""
        self.move_addresses(leave_address_out)
        self.edit_static_configs(redact_config)

    def move_addresses(self, move: MoveAddress) -> None:
        """Replace the address of each broker's endpoints."""
        for broker in self._by_id.values():
            endpoints = tuple(endpoint.moved(move) for endpoint in broker.endpoints)
            self._by_id[broker.broker_id] = broker._replace(endpoints=endpoints)

    def edit_static_configs(self, edit: Callable[[str, str], str | None]) -> None:
        """Replace each reported value by the result of ``edit``, which gets the name and the value."""
        for broker in self._by_id.values():
            configs = tuple(
                (name, None if value is None else edit(name, value)) for name, value in broker.static_configs
            )
            self._by_id[broker.broker_id] = broker._replace(static_configs=configs)

    def clone(self) -> Brokers:
        return Brokers(self._by_id, self._offsets)

    def records(self, metadata_version: int) -> Iterator[RegisterBrokerRecord]:
        return (self[broker_id].record(metadata_version) for broker_id in self)

    def _set_fenced(self, broker_id: int, epoch: int, *, fenced: bool) -> str | None:
        verb = "fences" if fenced else "unfences"
        conflict = self._find_conflict(verb, broker_id, epoch)
        if conflict is None:
            self._by_id[broker_id] = self._by_id[broker_id]._replace(fenced=fenced)
        return conflict

    def _find_conflict(self, verb: str, broker_id: int, epoch: int) -> str | None:
        """Return a conflict unless the broker is registered with this epoch. ``verb`` says what the record does."""
        registration = self._by_id.get(broker_id)
        if registration is None:
            return f"it {verb} broker {broker_id}, which is not registered"
        if registration.epoch != epoch:
            return (
                f"it {verb} broker {broker_id} with epoch {epoch}, but its registration has epoch {registration.epoch}"
            )
        return None

    REPLAYS: ClassVar = {
        "UnregisterBrokerRecord": unregister,
        "FenceBrokerRecord": fence,
        "UnfenceBrokerRecord": unfence,
        "BrokerRegistrationChangeRecord": change,
    }
