"""Registrations of controllers, and the one place that reads the decommission marker.

A registration is an id's latest RegisterControllerRecord (27), until an UnregisterControllerRecord (29) removes it. As
in Kafka, unknown tags are dropped.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from operator import attrgetter
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from kafkaproto.kraft.metadata.address_redaction import MoveAddress, leave_address_out
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.messages.base import Struct
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER

if TYPE_CHECKING:
    from kafkaproto.messages import UnregisterControllerRecord


class Endpoint(NamedTuple):
    """A listener of a node and its address.

    ``security_protocol`` is Kafka's id: 0 is PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT and 3 SASL_SSL.
    """

    name: str
    host: str
    port: int
    security_protocol: int = 0

    def moved(self, move: MoveAddress) -> Endpoint:
        """Return this endpoint at another address."""
        host, port = move(self.host, self.port)
        return self._replace(host=host, port=port)


class FeatureRange(NamedTuple):
    """The inclusive range of levels that a node supports for a feature."""

    name: str
    lowest: int
    highest: int


_get_range_fields = attrgetter("name", "min_supported_version", "max_supported_version")


def read_feature_ranges(features: Iterable[Struct]) -> tuple[FeatureRange, ...]:
    """Return the ranges of the features in a controller's or a broker's registration record."""
    return _build_feature_ranges(tuple(map(_get_range_fields, features)))


# Cached, since all nodes of a release have the same ranges, and each node replays the registration of each other.
@lru_cache(maxsize=32)
def _build_feature_ranges(fields: tuple[tuple[str, int, int], ...]) -> tuple[FeatureRange, ...]:
    return tuple(map(FeatureRange._make, fields))


class ControllerRegistration(NamedTuple):
    """The registered state of one controller. ``features`` keeps the order of the record, and any repeated names."""

    controller_id: int
    incarnation_id: uuid.UUID
    zk_migration_ready: bool
    endpoints: tuple[Endpoint, ...]
    features: tuple[FeatureRange, ...]

    @classmethod
    def of(cls, record: RegisterControllerRecord) -> ControllerRegistration:
        """Create a registration from its record."""
        return cls(
            controller_id=record.controller_id,
            incarnation_id=record.incarnation_id,
            zk_migration_ready=record.zk_migration_ready,
            endpoints=tuple(
                Endpoint(endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol)
                for endpoint in record.end_points
            ),
            features=read_feature_ranges(record.features),
        )

    def record(self) -> RegisterControllerRecord:
        """Build the record of this registration, which equals the record that created it."""
        return RegisterControllerRecord(
            controller_id=self.controller_id,
            incarnation_id=self.incarnation_id,
            zk_migration_ready=self.zk_migration_ready,
            end_points=[
                ControllerEndpoint(
                    name=endpoint.name,
                    host=endpoint.host,
                    port=endpoint.port,
                    security_protocol=endpoint.security_protocol,
                )
                for endpoint in self.endpoints
            ],
            features=[
                ControllerFeature(
                    name=feature.name, min_supported_version=feature.lowest, max_supported_version=feature.highest
                )
                for feature in self.features
            ],
        )

    @property
    def decommissioned(self) -> bool:
        """Whether the registration carries the decommission marker, whatever the marker's range."""
        return any(feature.name == DECOMMISSION_MARKER for feature in self.features)

    def endpoint(self, listener: str) -> Endpoint | None:
        """Return the endpoint of the listener with that name, or ``None``."""
        return next((endpoint for endpoint in self.endpoints if endpoint.name == listener), None)


class Registrations(ImageSection, Mapping[int, ControllerRegistration]):
    """Registrations by controller id; iterates in ascending order of the ids."""

    def __init__(self, by_id: Mapping[int, ControllerRegistration] | None = None) -> None:
        self._by_id = dict(by_id or {})

    def __getitem__(self, controller_id: int) -> ControllerRegistration:
        return self._by_id[controller_id]

    def __contains__(self, controller_id: object) -> bool:
        return controller_id in self._by_id

    def __iter__(self) -> Iterator[int]:
        return iter(sorted(self._by_id))

    def __len__(self) -> int:
        return len(self._by_id)

    def counts_for_upgrades(self, controller_id: int) -> bool:
        """Return whether feature decisions must consider this controller: it is registered and not decommissioned.

        All decisions use this method, so they treat a decommissioned controller like an unregistered controller.
        """
        registration = self._by_id.get(controller_id)
        return registration is not None and not registration.decommissioned

    def register(self, record: RegisterControllerRecord) -> None:
        """Register the controller, replacing any earlier registration."""
        self._by_id[record.controller_id] = ControllerRegistration.of(record)

    def unregister(self, record: UnregisterControllerRecord) -> str | None:
        """Remove the controller's registration. Returns a conflict if it is not registered."""
        if self._by_id.pop(record.controller_id, None) is None:
            return f"it unregisters controller {record.controller_id}, which is not registered"
        return None

    def leave_addresses_out(self) -> None:
        """Redact the controllers' addresses: see ``address_redaction``."""
        self.move_addresses(leave_address_out)

    def move_addresses(self, move: MoveAddress) -> None:
        """Replace the address of each controller's endpoints."""
        for registration in self._by_id.values():
            endpoints = tuple(endpoint.moved(move) for endpoint in registration.endpoints)
            self._by_id[registration.controller_id] = registration._replace(endpoints=endpoints)

    def clone(self) -> Registrations:
        return Registrations(self._by_id)

    def records(self, metadata_version: int) -> Iterator[RegisterControllerRecord]:
        return (self[controller_id].record() for controller_id in self)

    REPLAYS: ClassVar = {"RegisterControllerRecord": register, "UnregisterControllerRecord": unregister}
