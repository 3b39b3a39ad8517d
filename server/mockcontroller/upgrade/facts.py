"""What is known about a cluster: the result of the inspect stage, and the state after each planned step.

Facts are immutable. One that could not be read is an `Unknown` with the reason, never a default.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from types import MappingProxyType
from typing import NamedTuple

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import Violation
from kafkaproto.constants import ConfigResourceType
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.upgrade.node_settings import parse_min_isr
from mockcontroller.upgrade.partitions import Partitions
from mockcontroller.upgrade.remedies import Connection
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.verdicts import BinaryVerdicts

Ranges = Mapping[str, tuple[int, int]]
"""The lowest and highest supported level of each feature."""
Properties = Mapping[str, str | Unknown]
"""The configs that a node's server.properties sets."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Controller:
    """A controller that is registered, is a voter, or is listed in some ``controller.quorum.voters``."""

    node_id: int
    registered: Ranges | Unknown | None
    """The ranges in its registration, which Kafka validates. ``None`` if it has no registration."""
    ranges: Ranges | Unknown
    """What its binaries support. Decommissioning replaces the registered ranges, but not these."""
    running: bool | Unknown
    caught_up: bool | Unknown
    """Whether it fetches from the leader, and has reached the high watermark."""
    endpoints: tuple[Endpoint, ...] = ()
    decommissioned: bool = False
    patched: bool = False
    """Whether it skips decommissioned registrations when it leads."""
    new_directory_id: uuid.UUID | None = None
    """Set if it runs with another directory than the voter of its id has. It then does not vote."""
    has_reported: bool = True
    """Whether the current leader has its kraft.version range."""
    last_fetch_age_ms: int | None = None
    """Set if it has stopped fetching, and the leader remembers its last fetch."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Broker:
    """A registered broker."""

    node_id: int
    ranges: Ranges | Unknown
    fenced: bool
    running: bool | Unknown
    """Whether it serves its replicas. A killed broker stays unfenced and in each ISR until its session expires."""
    is_silent: bool = False
    """Whether the leader saw no fetch of it during the inspection."""
    hidden_topics: frozenset[str] | Unknown = frozenset()
    """The topics in its log directories that the source does not describe."""
    reported_min_isr: int | Unknown | None = None
    """The min.insync.replicas that it says its topics inherit. With ``None``, that follows from the configs."""
    registered_configs: tuple[tuple[str, str | None], ...] = field(default=(), repr=False)
    """The static configs in its registration, which config validation audits."""
    last_fetch_age_ms: int | None = None


@dataclass(frozen=True, slots=True)
class StaticConfig:
    """What a node runs with, and what it will start with. They differ once its file has been edited."""

    current: Properties | Unknown = field(repr=False)
    next: Properties | Unknown = field(repr=False)
    is_from_file: bool = False
    """Whether ``current`` is only taken from the file, since the node did not describe it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Quorum:
    """The metadata quorum. A voter of a dynamic quorum is an id with a directory id."""

    voters: tuple[Voter, ...] | Unknown
    is_dynamic: bool | Unknown
    has_leader: bool | Unknown
    leader_id: int | None = None
    """The leader, or in a copy the last one."""
    declared_voter_ids: frozenset[int] | None = None
    """The leader's ``controller.quorum.voters``, if the operator gave it."""
    planned_lists: Mapping[int, frozenset[int]] = field(default_factory=dict)
    """The ids in that setting on each node that a plan has restarted."""


class UnreplayableRecord(NamedTuple):
    """A record at which Kafka's replay of the metadata log fails."""

    position: str
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class LogFacts:
    """What a node replays when it starts from the log and snapshot that were read."""

    has_legacy_level: bool = False
    """Whether it has a metadata.version that Kafka 4.0 and later cannot read."""
    highest_level: int = 0
    begins_with_snapshot: bool = False
    """If so, other nodes may still have earlier records."""
    migration_state: int = 0
    unreplayable: tuple[UnreplayableRecord, ...] = ()


class StoredIdentity(NamedTuple):
    """The ids that a file has for the node ``node_id``. It ``is_certain`` unless the file may be another node's."""

    node_id: int
    origin: str
    stored_node_id: int | None
    stored_cluster_id: str | None
    is_certain: bool = True


class DryRun(NamedTuple):
    """Kafka's response to a validate-only update of metadata.version. ``rejection`` is ``None`` for a success."""

    level: int
    rejection: str | None


class Gap(NamedTuple):
    """Something else that could not be read."""

    subject: str
    unknown: Unknown
    concerns_stops: bool = False
    """Whether it casts doubt on the state of the voters or partitions."""


class DynamicConfigs(Mapping[Resource, Mapping[str, str]]):
    """The configs in the metadata log, by resource."""

    def __init__(self, values: Mapping[Resource, Mapping[str, str]]) -> None:
        self._values = {resource: MappingProxyType(dict(configs)) for resource, configs in values.items()}
        self._invalid: dict[str, list[tuple[Resource, Violation]]] = {}

    def __getitem__(self, resource: Resource) -> Mapping[str, str]:
        return self._values[resource]

    def __iter__(self) -> Iterator[Resource]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def find_owners(self, name: str) -> tuple[Resource, ...]:
        """The resources that set this config. Rules ask at each planned restart, so it does not scan all topics."""
        return self._owners.get(name, ())

    def find_invalid_topic_values(self, release: str) -> Sequence[tuple[Resource, Violation]]:
        """What a release from 3.7 on rejects. All restarts of a plan share the result."""
        if release not in self._invalid:
            topic_configs = definitions("topic", release)
            invalid = self._invalid[release] = []
            for name in sorted(self._owners.keys() & topic_configs.keys.keys()):
                topics = [owner for owner in self._owners[name] if owner.type == ConfigResourceType.TOPIC]
                texts = {self._values[topic][name] for topic in topics}
                rejected = {text: each for text in texts for each in topic_configs.violations(name, text, None)}
                if rejected:
                    values = ((topic, self._values[topic][name]) for topic in topics)
                    invalid += [(topic, rejected[text]) for topic, text in values if text in rejected]
        return self._invalid[release]

    @cached_property
    def broker_min_isrs(self) -> Mapping[str, int | None]:
        """The min.insync.replicas by broker id, with the empty id for all. Each planned restart asks for each one."""
        owners = (owner for owner in self.find_owners(MIN_INSYNC_REPLICAS) if owner.type == ConfigResourceType.BROKER)
        return {owner.name: parse_min_isr(self._values[owner][MIN_INSYNC_REPLICAS]) for owner in owners}

    @cached_property
    def _owners(self) -> Mapping[str, tuple[Resource, ...]]:
        owners: dict[str, list[Resource]] = {}
        for resource, configs in self._values.items():
            for name in configs:
                owners.setdefault(name, []).append(resource)
        return {name: tuple(resources) for name, resources in owners.items()}


_NOT_READ = Unknown("pass --server-properties", inherent=True)


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterFacts:
    """Everything that the check and plan stages may use. A combined node is both a controller and a broker."""

    cluster_id: str | Unknown
    levels: Mapping[str, int] | Unknown
    """The finalized levels other than kraft.version, which `Quorum.is_dynamic` stands for."""
    quorum: Quorum
    controllers: Mapping[int, Controller]
    brokers: Mapping[int, Broker]
    partitions: Partitions | Unknown
    dynamic_configs: DynamicConfigs | Unknown = field(repr=False)
    log: LogFacts | Unknown
    """If it is unknown, further controllers and fenced brokers may be registered."""
    topic_names: tuple[str, ...] = field(default=(), repr=False)
    """Those that the source shows, also without a replica."""
    static_configs: Mapping[int, StaticConfig] = field(default_factory=dict)
    identities: tuple[StoredIdentity, ...] = ()
    dry_run: DryRun | Unknown | None = None
    verdicts: BinaryVerdicts | None = None
    """Set if the target's binaries were asked."""
    gaps: tuple[Gap, ...] = ()
    assumptions: tuple[str, ...] = ()
    connection: Connection = field(default_factory=Connection)

    def __post_init__(self) -> None:
        for name in ("levels", "controllers", "brokers", "static_configs"):
            mapping = getattr(self, name)
            if isinstance(mapping, dict):
                object.__setattr__(self, name, MappingProxyType(dict(sorted(mapping.items()))))

    def get_static_config(self, node_id: int) -> StaticConfig:
        return self.static_configs.get(node_id) or StaticConfig(_NOT_READ, _NOT_READ)

    def with_controllers(self, *controllers: Controller) -> ClusterFacts:
        changed = {controller.node_id: controller for controller in controllers}
        return replace(self, controllers={**self.controllers, **changed})

    def with_brokers(self, *brokers: Broker) -> ClusterFacts:
        changed = {broker.node_id: broker for broker in brokers}
        return replace(self, brokers={**self.brokers, **changed})

    def with_static_configs(self, configs: Mapping[int, StaticConfig]) -> ClusterFacts:
        return replace(self, static_configs={**self.static_configs, **configs})
