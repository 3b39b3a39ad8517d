"""Immutable results of admin calls."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from kafkaproto.messages import ApiVersionsResponse, RegisterControllerRecord
from kafkaproto.protocol.addresses import Address


@dataclass(frozen=True, slots=True)
class Node:
    """A broker or a controller, as the cluster lists it. Only brokers have a ``rack`` and can be fenced."""

    id: int
    host: str
    port: int
    rack: str | None = None
    is_fenced: bool = False

    @property
    def address(self) -> Address:
        """The node's advertised host and port."""
        return Address(self.host, self.port)


@dataclass(frozen=True, slots=True)
class ClusterDescription:
    """The id and the nodes of a cluster.

    ``nodes`` has the brokers if a broker was asked, and otherwise the controllers, ordered by id. ``controller_id`` is
    the active controller, or an arbitrary broker if a broker was asked. It is -1 if there is none.
    """

    cluster_id: str | None
    controller_id: int
    nodes: tuple[Node, ...]

    def node(self, node_id: int) -> Node | None:
        """Return the node with this id, or ``None`` if it is not listed."""
        return next((node for node in self.nodes if node.id == node_id), None)


@dataclass(frozen=True, slots=True)
class ApiRange:
    """The supported versions of an API, from ``min`` to ``max`` inclusive."""

    min: int
    max: int


@dataclass(frozen=True, slots=True)
class NodeApiVersions:
    """A node's supported APIs and features.

    * ``apis`` has the version range of each API, by API key.
    * ``supported_features`` has the lowest and the highest level of each feature, by name.
    * ``finalized_features`` has the level of each feature that is in effect, by name.
    """

    apis: Mapping[int, ApiRange]
    supported_features: Mapping[str, tuple[int, int]]
    finalized_features: Mapping[str, int]
    finalized_features_epoch: int

    @property
    def has_loaded_metadata(self) -> bool:
        """Whether the finalized levels are the cluster's. A starting node reports placeholders with the epoch -1."""
        return self.finalized_features_epoch >= 0

    @classmethod
    def of(cls, response: ApiVersionsResponse) -> NodeApiVersions:
        """Convert a successful ApiVersions response."""
        return cls(
            apis={entry.api_key: ApiRange(entry.min_version, entry.max_version) for entry in response.api_keys},
            supported_features={
                feature.name: (feature.min_version, feature.max_version) for feature in response.supported_features
            },
            finalized_features={feature.name: feature.max_version_level for feature in response.finalized_features},
            finalized_features_epoch=response.finalized_features_epoch,
        )


@dataclass(frozen=True, slots=True)
class Decommission:
    """The result of ``decommission_controller(..., reregister=True)``.

    A dry run returns the API that would be tried first, and the record that ControllerRegistration would write.
    """

    checks: tuple[str, ...]
    """A description of each guard that passed."""
    api: str | None
    """The name of the API that made the change, or ``None`` if no change was needed."""
    record: RegisterControllerRecord | None
    """The stored registration, or ``None`` if it was deleted."""
    not_checked: tuple[str, ...] = ()
    """A description of each check that could not be made, or that ``assume_stopped`` has overridden."""
    cluster_id: str | None = None
