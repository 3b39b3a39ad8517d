"""The facts about a cluster, as the inspect stage returns them and as each planned step changes them.

Facts are never changed in place. A fact that could not be read is an `Unknown` with the reason. Some details keep their
defaults instead, so a rule must check the fact that they belong to:

* A controller's ``endpoints`` and ``decommissioned`` belong to ``registered``.
* A broker's ``registered_configs`` belong to ``log``, and ``topic_names`` belong to ``partitions``.
* A broker's ``failed_directories`` are empty unless it was asked, so they belong to ``running``.
* ``has_reported_kraft_version`` is assumed unless the leader shows otherwise.
* ``patched`` is inferred by ``planner.patch_detection`` where it cannot be observed.

``mockcontroller.upgrade`` defines the term *inherent*.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import Literal, NamedTuple

from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.upgrade.facts.dynamic_configs import DynamicConfigs
from mockcontroller.upgrade.facts.partitions import Partitions
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.facts.verdicts import BinaryVerdicts
from mockcontroller.upgrade.text.remedies import Connection

Ranges = Mapping[str, tuple[int, int]]
"""The lowest and highest supported level of each feature."""
Properties = Mapping[str, str | Unknown]
"""The configs that a node's server.properties sets."""

DIRECTORIES_DENIED = Unknown("DescribeLogDirs needs DESCRIBE permission on the cluster")
"""The directories of a broker that works, unlike one that fails to describe them."""
_NOT_READ = Unknown("pass --server-properties", inherent=True)


@dataclass(frozen=True, slots=True, kw_only=True)
class Controller:
    """A controller that is registered, is a voter, or is listed in some ``controller.quorum.voters``."""

    node_id: int
    registered: Ranges | Unknown | None
    """The ranges in its registration, which Kafka validates. ``None`` if it has no registration."""
    ranges: Ranges | Unknown
    """The ranges that its binaries support. Decommissioning replaces the registered ranges, but not these."""
    running: bool | Unknown
    caught_up: bool | Unknown
    """Whether it fetches from the leader, and has reached the high watermark."""
    endpoints: tuple[Endpoint, ...] = ()
    decommissioned: bool = False
    """Whether its registration is marked as belonging to a controller that has been retired."""
    patched: bool = False
    """Whether it skips decommissioned registrations when it leads."""
    new_directory_id: uuid.UUID | None = None
    """The id of its directory, if that differs from the id in the voter set. Such a controller does not vote."""
    has_reported_kraft_version: bool = True
    """Whether it has reported its kraft.version range to the current leader."""
    last_fetch_age_ms: int | None = None
    """The time since its last fetch, if it has stopped fetching and the leader remembers that fetch."""
    incarnation_id: uuid.UUID | None = None
    """The id of the process that wrote its registration."""
    responds: Literal[True] | Unknown | None = None
    """Whether it responded at its listener, or why it did not. ``None`` if it was not asked."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Broker:
    """A registered broker."""

    node_id: int
    ranges: Ranges | Unknown
    """The feature ranges in its registration."""
    fenced: bool
    running: bool | Unknown
    """Whether it serves its replicas. A killed broker stays unfenced and in each ISR until its session expires."""
    is_silent: bool = False
    """Whether the leader saw no fetch from this broker during the inspection."""
    epoch: int | None = None
    """The epoch of its registration, which each start changes."""
    is_fetching: bool = False
    """Whether the leader saw a fetch with this id. It is false, like ``is_silent``, if the leader was not asked."""
    is_lagging: bool = False
    """Whether it fetches the metadata log, but has not reached the high watermark."""
    failed_directories: tuple[str, ...] | Unknown = ()
    """The paths of the log directories that it reports as failed."""
    hidden_topics: frozenset[str] | Unknown = frozenset()
    """The topics in its log directories that the source does not describe."""
    reported_min_isr: int | Unknown | None = None
    """The default min.insync.replicas that the broker reports. If ``None``, the default follows from the configs."""
    registered_configs: tuple[tuple[str, str | None], ...] = field(default=(), repr=False)
    """The static configs in its registration, which config validation audits."""
    last_fetch_age_ms: int | None = None
    """The time since its last fetch, if it has stopped fetching and the leader remembers that fetch."""


@dataclass(frozen=True, slots=True)
class StaticConfig:
    """The static configs that a node runs with (``current``) and that it will start with (``next``).

    The two differ once the node's file has been edited.
    """

    current: Properties | Unknown = field(repr=False)
    next: Properties | Unknown = field(repr=False)
    is_from_file: bool = False
    """Whether ``current`` was only taken from the file, because the node did not describe its configs."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Quorum:
    """The state of the metadata quorum."""

    voters: tuple[Voter, ...] | Unknown
    """The leader's voter set. A dynamic quorum identifies each voter by its node id and its directory id."""
    is_dynamic: bool | Unknown
    has_leader: bool | Unknown
    leader_id: int | None = None
    """The id of the leader or, in a copy of a metadata directory, of the last leader."""
    declared_voter_ids: frozenset[int] | None = None
    """The ids in the leader's ``controller.quorum.voters``, if the operator supplied them."""
    planned_voter_ids: Mapping[int, frozenset[int]] = field(default_factory=dict)
    """The ids in ``controller.quorum.voters`` of each node that a plan has restarted, by node id."""


class UnreplayableRecord(NamedTuple):
    """A record at which Kafka's replay of the metadata log fails."""

    position: str
    reason: str


@dataclass(frozen=True, slots=True, kw_only=True)
class LogFacts:
    """The facts about the metadata log and snapshot that were read, which a node replays when it starts."""

    has_legacy_level: bool = False
    """Whether the log has a metadata.version that Kafka 4.0 and later cannot read."""
    highest_level: int = 0
    """The highest metadata.version in the log."""
    begins_with_snapshot: bool = False
    """Whether the replay starts from a snapshot. If so, other nodes may still have earlier records."""
    migration_state: int = 0
    """The state of the ZooKeeper migration, or 0 if there is no migration."""
    unreplayable: tuple[UnreplayableRecord, ...] = ()


class StoredIdentity(NamedTuple):
    """The node id and cluster id that the file ``origin`` stores for the node ``node_id``.

    ``is_certain`` is false if the file may belong to another node.
    """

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
    """A failure to read something that has no field of its own in `ClusterFacts`."""

    subject: str
    """The phrase by which a report names what could not be read."""
    unknown: Unknown
    affects_stop_safety: bool = False
    """Whether the gap casts doubt on the voters or partitions, and so on whether a node can be stopped safely."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterFacts:
    """All facts that the check and plan stages may use.

    A combined node appears both among the controllers and among the brokers.
    """

    cluster_id: str | Unknown
    levels: Mapping[str, int] | Unknown
    """The finalized feature levels except kraft.version, which `Quorum.is_dynamic` represents."""
    quorum: Quorum
    controllers: Mapping[int, Controller]
    brokers: Mapping[int, Broker]
    partitions: Partitions | Unknown
    dynamic_configs: DynamicConfigs | Unknown = field(repr=False)
    log: LogFacts | Unknown
    """The facts about the metadata log. If they are unknown, more controllers and fenced brokers may be registered."""
    topic_names: tuple[str, ...] = field(default=(), repr=False)
    """The names of all topics that the source shows, including topics without a replica."""
    static_configs: Mapping[int, StaticConfig] = field(default_factory=dict)
    """The static configs that were read, by node id."""
    identities: tuple[StoredIdentity, ...] = ()
    """The node ids and cluster ids that were found in the nodes' files."""
    dry_run: DryRun | Unknown | None = None
    """Kafka's own validation of the target, or ``None`` if it was not requested."""
    verdicts: BinaryVerdicts | None = None
    """The verdicts of the target's own binaries, or ``None`` if those were not run."""
    restarted_ids: frozenset[int] = frozenset()
    """The nodes that have registered again since the previous inspection, while the cluster had to be stable."""
    gaps: tuple[Gap, ...] = ()
    assumptions: tuple[str, ...] = ()
    """Sentences for the report that state what the inspection assumed."""
    connection: Connection = field(default_factory=Connection)
    """The options by which the suggested commands reach the cluster."""

    def __post_init__(self) -> None:
        # Store read-only copies in key order, so that the facts stay immutable and reports list nodes by id.
        for name in ("levels", "controllers", "brokers", "static_configs"):
            mapping = getattr(self, name)
            if isinstance(mapping, dict):
                object.__setattr__(self, name, MappingProxyType(dict(sorted(mapping.items()))))

    def get_static_config(self, node_id: int) -> StaticConfig:
        """Return a node's static configs, which are unknown if they were not read."""
        return self.static_configs.get(node_id) or StaticConfig(_NOT_READ, _NOT_READ)

    def with_controllers(self, *controllers: Controller) -> ClusterFacts:
        """Return a copy in which these controllers are added or replaced."""
        changed = {controller.node_id: controller for controller in controllers}
        return replace(self, controllers={**self.controllers, **changed})

    def with_brokers(self, *brokers: Broker) -> ClusterFacts:
        """Return a copy in which these brokers are added or replaced."""
        changed = {broker.node_id: broker for broker in brokers}
        return replace(self, brokers={**self.brokers, **changed})

    def with_static_configs(self, configs: Mapping[int, StaticConfig]) -> ClusterFacts:
        """Return a copy in which the static configs of these nodes are added or replaced."""
        return replace(self, static_configs={**self.static_configs, **configs})
