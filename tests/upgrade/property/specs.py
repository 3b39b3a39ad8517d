"""Descriptions of clusters, and of the upgrades requested for them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from kafkaproto.protocol.releases import RELEASES, is_since


class Condition(StrEnum):
    """The state of a node when the planner first inspects the cluster."""

    HEALTHY = "healthy"
    LAGGING = "lagging"
    """It fetches the metadata log without progress."""
    OUT_OF_SYNC = "out-of-sync"
    """An unfenced broker whose replicas do not rejoin their ISRs."""
    REFORMATTED = "reformatted"
    """A controller that runs on a new disk, and so has another directory id."""
    MARKED = "marked"
    """It was decommissioned, but still runs."""
    DOWN = "down"
    JUST_KILLED = "just-killed"
    """It is still unfenced and in its ISRs."""
    UNREGISTERED = "unregistered"
    """It is listed in controller.quorum.voters, but never started."""
    STALE = "stale"
    """Only its registration is left."""


NEVER_RAN = (Condition.UNREGISTERED, Condition.STALE)


@dataclass(frozen=True)
class NodeSpec:
    """A node's release, configuration and initial condition."""

    node_id: int
    release: str
    roles: str
    """``controller``, ``broker`` or ``broker,controller``."""
    condition: Condition = Condition.HEALTHY
    voter_list: tuple[int, ...] = ()
    """Its controller.quorum.voters."""
    min_isr: int | None = None
    """Its dynamic min.insync.replicas."""
    rack: str | None = None

    @property
    def is_controller(self) -> bool:
        return "controller" in self.roles

    @property
    def is_broker(self) -> bool:
        return "broker" in self.roles

    def __str__(self) -> str:
        return (
            f"node {self.node_id}: {self.roles}, {self.release}, {self.condition}, "
            f"lists {list(self.voter_list)}, min.insync.replicas {self.min_isr}, rack {self.rack}"
        )


@dataclass(frozen=True)
class TopicSpec:
    """A topic. ``assignments`` has the replicas of each partition."""

    name: str
    assignments: tuple[tuple[int, ...], ...]
    min_isr: int | None = None

    def __str__(self) -> str:
        return f"topic {self.name}: replicas {self.assignments}, min.insync.replicas {self.min_isr}"


@dataclass(frozen=True, kw_only=True)
class ClusterSpec:
    """A cluster and its requested upgrade. The first node is a voter, and leads until a fault ends that."""

    nodes: tuple[NodeSpec, ...]
    voters: tuple[int, ...]
    is_dynamic: bool
    metadata_version: str
    behaviour: str = "vanilla"
    """``vanilla`` for Apache Kafka, or ``patched`` for the fork that can decommission controllers."""
    topics: tuple[TopicSpec, ...] = ()
    min_isr: int | None = None
    """The cluster-wide min.insync.replicas."""
    target: str = RELEASES[-1]
    """The release to upgrade to."""
    gone: frozenset[int] = frozenset()
    """The nodes that the operator declares permanently lost, with ``--gone``."""
    dynamic_quorum: bool = False
    """Whether the operator asks to convert a static quorum. ``is_dynamic`` is the state before the upgrade."""
    through_broker: bool = False
    """Whether the bootstrap addresses are those of brokers."""
    hides_controllers: bool = False
    """Whether the controllers, and so the metadata log, are unreachable for clients."""
    drops_packets: bool = False
    """Whether a connection to a stopped node hangs. Otherwise it is refused."""

    @property
    def is_healthy(self) -> bool:
        """Whether all nodes are healthy and agree on controller.quorum.voters."""
        voter_lists = {node.voter_list for node in self.nodes}
        return len(voter_lists) == 1 and all(node.condition is Condition.HEALTHY for node in self.nodes)

    def list_ids_in(self, *conditions: Condition) -> list[int]:
        """Return the ids of the nodes that are in one of these conditions."""
        return [node.node_id for node in self.nodes if node.condition in conditions]

    def list_outdated_ids(self) -> list[int]:
        """Return the ids of the nodes whose release is older than the target."""
        return [node.node_id for node in self.nodes if not is_since(node.release, self.target)]

    def list_kinds(self) -> Iterator[str]:
        """The labels under which a run counts this cluster."""
        yield f"{len(self.voters)} voters"
        yield "dynamic quorum" if self.is_dynamic else "static quorum"
        yield f"{self.behaviour} binaries"
        yield from {f"a {node.roles} node" for node in self.nodes}
        yield from {f"a node that is {node.condition}" for node in self.nodes if node.condition != Condition.HEALTHY}
        traits = {
            "all nodes healthy": self.is_healthy,
            "mixed releases": len({node.release for node in self.nodes if node.condition not in NEVER_RAN}) > 1,
            "different voter lists": len({node.voter_list for node in self.nodes if node.node_id in self.voters}) > 1,
            "an incomplete voter list": any(0 < len(node.voter_list) < len(self.voters) for node in self.nodes),
            "a per-broker min.insync.replicas": any(node.min_isr for node in self.nodes),
            "--gone": bool(self.gone),
            "--dynamic-quorum": self.dynamic_quorum,
            "--bootstrap-server": self.through_broker,
            "no access to the metadata log": self.hides_controllers,
        }
        yield from (label for label, applies in traits.items() if applies)

    def __str__(self) -> str:
        settings = {name: value for name, value in vars(self).items() if name not in ("nodes", "topics")}
        return "\n".join(map(str, (settings, *self.nodes, *self.topics)))
