"""The facts about a cluster, as the inspect stage returns them and as each planned step changes them.

Facts are never changed in place. A fact that could not be read is an `Unknown` with the reason. Some details keep their
defaults instead, so a rule must check the fact that they belong to:

* A controller's ``endpoints`` and ``decommissioned`` belong to ``registered``.
* A broker's ``registered_configs``, ``directory_ids`` and ``endpoints`` belong to ``log``.
* ``topic_names`` belong to ``partitions``.
* A broker's ``failed_directories`` and ``volumes`` are empty unless it was asked, so they belong to ``running``.
* ``has_reported_kraft_version`` is assumed unless the leader shows otherwise.
* ``patched`` is inferred by ``inspection.patch_detection`` where it cannot be observed.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import NamedTuple

from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaproto.kraft.metadata.acls import Acl
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.config_files import ConfigFile
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.partitions import Partitions
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.scram_users import ScramUsers
from kafkaupgrade.facts.timestamps import FutureTimestamps
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.facts.verdicts import BinaryVerdicts

Properties = Mapping[str, str | Unknown]
"""The configs that a node's server.properties sets."""

_NOT_READ = Unknown("pass --server-properties", inherent=True)
_NOT_LISTED = Unknown("no running broker was asked for them", inherent=True)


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
    cluster_acls: tuple[Acl, ...] = field(default=(), repr=False)
    """The ACLs that cover the cluster resource. No other ACL applies to the requests that nodes replicate with."""
    scram_users: ScramUsers = field(default_factory=ScramUsers, repr=False)
    acl_count: int = 0
    token_count: int = 0
    """The number of delegation tokens."""


class StoredIdentity(NamedTuple):
    """The node id and cluster id that the file ``origin`` stores for the node ``node_id``.

    ``is_certain`` is false if the file may belong to another node.
    """

    node_id: int
    origin: str
    stored_node_id: int | None
    stored_cluster_id: str | None
    is_certain: bool = True


class StoredState(NamedTuple):
    """What a node's metadata directory records about its place in the quorum. ``None`` is a value that was not read."""

    origin: str
    """The path of its ``meta.properties``."""
    directory_id: uuid.UUID | None
    voter_ids: frozenset[int] | None
    """The static voters in its ``quorum-state``."""
    is_certain: bool = True
    """False if the file may belong to another of the node's log directories, each of which has its own id."""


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


class BootstrapGroup(NamedTuple):
    """The bootstrap addresses that lead to one cluster or quorum. ``None`` is a value that they did not show."""

    addresses: tuple[Address, ...]
    cluster_id: str | None
    leader_id: int | None
    voter_ids: tuple[int, ...]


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
    config_files: Mapping[int, ConfigFile] = field(default_factory=dict)
    """The files that the operator passed, by node id."""
    identities: tuple[StoredIdentity, ...] = ()
    """The node ids and cluster ids that were found in the nodes' files."""
    stored_states: Mapping[int, StoredState] = field(default_factory=dict)
    """The states of the metadata directories that were read, by node id."""
    dry_run: DryRun | Unknown | None = None
    """Kafka's own validation of the target, or ``None`` if it was not requested."""
    verdicts: BinaryVerdicts | None = None
    """The verdicts of the target's own binaries, or ``None`` if those were not run."""
    future_timestamps: FutureTimestamps | None = None
    """The topics with records from the future, or ``None`` if the brokers were not asked."""
    group_types: Mapping[str, str] | Unknown = field(default=_NOT_LISTED, repr=False)
    """The type of each group that is not classic. Brokers are asked only if a restart may turn off such a type."""
    restarted_ids: frozenset[int] = frozenset()
    """The nodes that have registered again since the previous inspection, while the cluster had to be stable."""
    bootstrap_groups: tuple[BootstrapGroup, ...] = ()
    """The clusters or quorums of the bootstrap addresses, if there are several. The other facts are those of one."""
    gaps: tuple[Gap, ...] = ()
    assumptions: tuple[str, ...] = ()
    """Sentences for the report that state what the inspection assumed."""
    connection: Connection = field(default_factory=Connection)
    """The options by which the suggested commands reach the cluster."""

    def __post_init__(self) -> None:
        # Store read-only copies in key order, so that the facts stay immutable and reports list nodes by id.
        for name in ("levels", "controllers", "brokers", "static_configs", "config_files", "stored_states"):
            mapping = getattr(self, name)
            if isinstance(mapping, dict):
                object.__setattr__(self, name, MappingProxyType(dict(sorted(mapping.items()))))

    @classmethod
    def build_unknown(cls, reason: Unknown) -> ClusterFacts:
        """Return facts without any node, in which everything else is unknown for this reason."""
        return cls(
            cluster_id=reason,
            levels=reason,
            quorum=Quorum(voters=reason, is_dynamic=reason, has_leader=reason),
            controllers={},
            brokers={},
            partitions=reason,
            dynamic_configs=reason,
            log=reason,
        )

    def get_static_config(self, node_id: int) -> StaticConfig:
        """Return a node's static configs, which are unknown if they were not read."""
        return self.static_configs.get(node_id) or StaticConfig(_NOT_READ, _NOT_READ)

    def get_config_file(self, node_id: int) -> ConfigFile:
        """Return the file that configures a node, which is a server.properties unless the operator passed another."""
        return self.config_files.get(node_id, ConfigFile())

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
