"""Descriptions of clusters and of the upgrades requested for them, and their random generator."""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import dataclass, replace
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
OBSERVER_ID = 7
LEFTOVER_ID = 9
FIRST_BROKER_ID = 100


@dataclass(frozen=True)
class NodeSpec:
    node_id: int
    release: str
    roles: str
    """``controller``, ``broker`` or ``broker,controller``."""
    condition: Condition = Condition.HEALTHY
    voter_list: tuple[int, ...] = ()
    """Its controller.quorum.voters."""
    min_isr: int | None = None
    """Its dynamic min.insync.replicas."""

    @property
    def is_controller(self) -> bool:
        return "controller" in self.roles

    @property
    def is_broker(self) -> bool:
        return "broker" in self.roles

    def __str__(self) -> str:
        return (
            f"node {self.node_id}: {self.roles}, {self.release}, {self.condition}, "
            f"lists {list(self.voter_list)}, min.insync.replicas {self.min_isr}"
        )


@dataclass(frozen=True)
class TopicSpec:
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
    drops_packets: bool = False
    """Whether a connection to a stopped node hangs. Otherwise it is refused."""

    @property
    def is_healthy(self) -> bool:
        lists = {node.voter_list for node in self.nodes}
        return len(lists) == 1 and all(node.condition is Condition.HEALTHY for node in self.nodes)

    def list_kinds(self) -> Iterator[str]:
        """The labels under which a run counts this cluster."""
        yield f"{len(self.voters)} voters"
        yield "dynamic quorum" if self.is_dynamic else "static quorum"
        yield f"{self.behaviour} binaries"
        yield from {f"a {node.roles} node" for node in self.nodes}
        yield from {f"a node that is {node.condition}" for node in self.nodes} - {"a node that is healthy"}
        traits = {
            "all nodes healthy": self.is_healthy,
            "mixed releases": len({node.release for node in self.nodes if node.condition not in NEVER_RAN}) > 1,
            "different voter lists": len({node.voter_list for node in self.nodes if node.node_id in self.voters}) > 1,
            "a per-broker min.insync.replicas": any(node.min_isr for node in self.nodes),
            "--gone": self.gone,
            "--dynamic-quorum": self.dynamic_quorum,
            "--bootstrap-server": self.through_broker,
        }
        yield from (label for label, applies in traits.items() if applies)

    def __str__(self) -> str:
        settings = {name: value for name, value in vars(self).items() if name not in ("nodes", "topics")}
        return "\n".join(map(str, (settings, *self.nodes, *self.topics)))


def generate_cluster(rng: random.Random) -> ClusterSpec:
    """Draw a cluster. About a fifth are healthy, and most others keep their majority."""
    oldest = rng.choice(RELEASES[:-1])
    spec = _draw_nodes(rng, oldest)
    spec = _draw_topics(rng, spec)
    if rng.random() < 0.85:
        spec = _draw_conditions(rng, spec)
        spec = _draw_leftover(rng, spec)
    stopped = [node.node_id for node in spec.nodes if node.condition in (Condition.DOWN, *NEVER_RAN)]
    target = rng.choice([*RELEASES[RELEASES.index(oldest) :], RELEASES[-1]])
    return replace(
        spec,
        target=target,
        gone=frozenset(node_id for node_id in stopped if rng.random() < 0.6),
        dynamic_quorum=not spec.is_dynamic and is_since(target, "4.1") and rng.random() < 0.4,
        through_broker=any(node.is_broker for node in spec.nodes) and rng.random() < 0.3,
        drops_packets=rng.random() < 0.3,
    )


def _draw_nodes(rng: random.Random, oldest: str) -> ClusterSpec:
    """Draw healthy nodes of the release ``oldest`` or later. Repeating a choice makes it more likely."""
    voters = tuple(range(1, 1 + rng.choice([1, 2, 3, 3, 3, 4, 5, 5])))
    is_dynamic = rng.random() < 0.5
    voter_roles = rng.choice([["controller"], ["broker,controller"], ["controller", "broker,controller"]])
    roles = {voter_id: rng.choice(voter_roles) for voter_id in voters}
    if is_dynamic and rng.random() < 0.25:
        roles[OBSERVER_ID] = rng.choice(voter_roles)
    broker_count = rng.choice([0, 1, 2] if "broker,controller" in roles.values() else [0, 1, 2, 3, 3, 4])
    roles |= dict.fromkeys(range(FIRST_BROKER_ID, FIRST_BROKER_ID + broker_count), "broker")

    releases = [oldest]
    if rng.random() < 0.5:
        releases += rng.sample(RELEASES[RELEASES.index(oldest) :], 2)
    voter_list = () if is_dynamic else voters
    nodes = [NodeSpec(node_id, rng.choice(releases), role, voter_list=voter_list) for node_id, role in roles.items()]
    leader = nodes.pop(rng.randrange(len(voters)))
    nodes.insert(0, leader)

    # A dynamic quorum needs metadata.version 3.9.
    older_versions = ["3.9"] if is_dynamic else ["3.7", "3.8", "3.9"]
    return ClusterSpec(
        nodes=tuple(nodes),
        voters=voters,
        is_dynamic=is_dynamic,
        metadata_version=rng.choice([oldest, oldest, rng.choice(older_versions)]),
        behaviour=rng.choice(["vanilla", "patched"]),
    )


def _draw_topics(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    brokers = [node.node_id for node in spec.nodes if node.is_broker]
    if not brokers:
        return spec
    topics = []
    for number in range(rng.randint(0, 4)):
        factor = min(rng.choice([1, 2, 2, 3, 3, 3, 4]), len(brokers))
        assignments = tuple(tuple(rng.sample(brokers, factor)) for _ in range(rng.randint(1, 3)))
        topics.append(TopicSpec(f"topic-{number}", assignments, rng.choice([None, None, 1, 2, 2, 3])))

    nodes = spec.nodes
    # From metadata.version 4.1 on, a cluster is formatted with eligible leader replicas, which forbid these values.
    if spec.metadata_version in ("3.7", "3.8", "3.9", "4.0") and rng.random() < 0.2:
        chosen = rng.sample(brokers, rng.choice([1, len(brokers)]))
        nodes = tuple(replace(node, min_isr=2) if node.node_id in chosen else node for node in nodes)
    return replace(spec, nodes=nodes, topics=tuple(topics), min_isr=rng.choice([None, None, 1, 2]))


def _list_weighted_conditions(node: NodeSpec, behaviour: str) -> list[Condition]:
    """The unhealthy conditions that a node can have. DOWN is repeated to make it the most likely."""
    conditions = [Condition.DOWN, Condition.DOWN, Condition.DOWN, Condition.JUST_KILLED, Condition.LAGGING]
    if node.is_broker:
        conditions.append(Condition.OUT_OF_SYNC)
    if node.is_controller:
        conditions.append(Condition.REFORMATTED)
    if node.is_controller and behaviour == "patched":
        conditions.append(Condition.MARKED)
    return conditions


def _draw_conditions(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    """Impair up to three nodes. Nine times in ten, a voter is spared if the majority depends on it."""
    nodes = {node.node_id: node for node in spec.nodes}
    spare_voters = (len(spec.voters) - 1) // 2
    impaired_count = min(rng.choice([1, 1, 2, 2, 3]), len(nodes))
    for node in rng.sample(spec.nodes, impaired_count):
        condition = rng.choice(_list_weighted_conditions(node, spec.behaviour))
        loses_vote = node.node_id in spec.voters and condition not in (Condition.MARKED, Condition.OUT_OF_SYNC)
        if loses_vote:
            if spare_voters <= 0 and rng.random() < 0.9:
                continue
            spare_voters -= 1
        nodes[node.node_id] = replace(node, condition=condition)
    # A cluster in which nothing runs cannot be inspected.
    if all(node.condition in (Condition.DOWN, Condition.JUST_KILLED) for node in nodes.values()):
        return spec
    return replace(spec, nodes=tuple(nodes.values()))


def _draw_leftover(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    """Add a controller that was scaled down incompletely: it is still registered, still listed, or both."""
    if rng.random() < 0.65:
        return spec
    leftover = NodeSpec(LEFTOVER_ID, spec.nodes[0].release, "controller", Condition.STALE, spec.nodes[0].voter_list)
    if rng.random() < 0.45:
        outdated = replace(leftover, release=rng.choice(["3.7", "3.8", "3.9"]))
        return replace(spec, nodes=(*spec.nodes, outdated))

    longer_list = (*spec.voters, leftover.node_id)
    listing = rng.sample(spec.voters, rng.randint(1, len(spec.voters)))
    nodes = [replace(node, voter_list=longer_list) if node.node_id in listing else node for node in spec.nodes]
    listed = replace(leftover, condition=rng.choice(NEVER_RAN), voter_list=longer_list)
    return replace(spec, nodes=(*nodes, listed))
