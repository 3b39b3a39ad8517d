"""Draws random clusters, and the upgrades to request for them.

A value that is repeated in a list of choices is drawn more often.
"""

from __future__ import annotations

import random
from dataclasses import replace

from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.protocol.releases import RELEASES, is_since
from tests.upgrade.property.specs import NEVER_RAN, ClusterSpec, Condition, NodeSpec, TopicSpec

VOTER_COUNTS = (1, 2, 3, 3, 3, 4, 5, 5)
BROKER_COUNTS = (0, 1, 2, 3, 3, 4)
BROKER_COUNTS_BESIDE_COMBINED_NODES = (0, 1, 2)
IMPAIRED_NODE_COUNTS = (1, 1, 2, 2, 3)
REPLICATION_FACTORS = (1, 2, 2, 3, 3, 3, 4)
MAX_TOPICS = 4
MAX_PARTITIONS = 3
# None leaves min.insync.replicas unset.
TOPIC_MIN_ISRS = (None, None, 1, 2, 2, 3)
CLUSTER_MIN_ISRS = (None, None, 1, 2)
OLD_RELEASES = ("3.7", "3.8", "3.9")

# The voters are numbered from 1, and all other nodes have higher ids.
OBSERVER_ID = 7
LEFTOVER_ID = 9
FIRST_BROKER_ID = 100


class Chance:
    """The probability of each trait, among the clusters or nodes that can have it."""

    DYNAMIC_QUORUM = 0.5
    OBSERVER = 0.25
    MIXED_RELEASES = 0.5
    PER_BROKER_MIN_ISR = 0.2
    IMPAIRED = 0.85
    MAJORITY_IS_SPARED = 0.9
    NO_LEFTOVER = 0.65
    LEFTOVER_IS_UNLISTED = 0.45
    INCOMPLETE_VOTER_LIST = 0.3
    DECLARED_GONE = 0.6
    CONVERSION = 0.4
    THROUGH_BROKER = 0.3
    HIDDEN_CONTROLLERS = 0.3
    DROPS_PACKETS = 0.3


def generate_cluster(rng: random.Random) -> ClusterSpec:
    """Draw a cluster. About a fifth are healthy, and most others keep their majority."""
    oldest = rng.choice(RELEASES[:-1])
    spec = _draw_nodes(rng, oldest)
    spec = _draw_topics(rng, spec)
    if rng.random() < Chance.IMPAIRED:
        spec = _draw_conditions(rng, spec)
        spec = _draw_leftover(rng, spec)
        spec = _draw_incomplete_voter_list(rng, spec)
    return _draw_upgrade(rng, spec, oldest)


def generate_healthy_cluster(rng: random.Random) -> ClusterSpec:
    """Draw a healthy cluster, of which the planner may reach only the brokers."""
    oldest = rng.choice(RELEASES[:-1])
    spec = _draw_nodes(rng, oldest)
    spec = _draw_topics(rng, spec)
    spec = _draw_upgrade(rng, spec, oldest)
    has_broker = any(node.is_broker for node in spec.nodes)
    if has_broker and rng.random() < Chance.HIDDEN_CONTROLLERS:
        return replace(spec, through_broker=True, hides_controllers=True)
    return spec


def _list_releases_since(oldest: str) -> tuple[str, ...]:
    return RELEASES[RELEASES.index(oldest) :]


def _draw_upgrade(rng: random.Random, spec: ClusterSpec, oldest: str) -> ClusterSpec:
    """Draw what the operator requests, and how the planner reaches the cluster."""
    target = rng.choice([*_list_releases_since(oldest), RELEASES[-1]])
    stopped_ids = spec.list_ids_in(Condition.DOWN, *NEVER_RAN)
    can_convert = not spec.is_dynamic and is_since(target, KRAFT_VERSION_UPGRADE)
    has_broker = any(node.is_broker for node in spec.nodes)
    return replace(
        spec,
        target=target,
        gone=frozenset(node_id for node_id in stopped_ids if rng.random() < Chance.DECLARED_GONE),
        dynamic_quorum=can_convert and rng.random() < Chance.CONVERSION,
        through_broker=has_broker and rng.random() < Chance.THROUGH_BROKER,
        drops_packets=rng.random() < Chance.DROPS_PACKETS,
    )


def _draw_roles(rng: random.Random, voters: tuple[int, ...], *, is_dynamic: bool) -> dict[int, str]:
    """Draw the process.roles by node id: first of the voters, then of an optional observer and the brokers."""
    voter_roles = rng.choice([["controller"], ["broker,controller"], ["controller", "broker,controller"]])
    roles = {voter_id: rng.choice(voter_roles) for voter_id in voters}
    if is_dynamic and rng.random() < Chance.OBSERVER:
        roles[OBSERVER_ID] = rng.choice(voter_roles)
    has_combined_node = "broker,controller" in roles.values()
    broker_count = rng.choice(BROKER_COUNTS_BESIDE_COMBINED_NODES if has_combined_node else BROKER_COUNTS)
    return roles | dict.fromkeys(range(FIRST_BROKER_ID, FIRST_BROKER_ID + broker_count), "broker")


def _draw_nodes(rng: random.Random, oldest: str) -> ClusterSpec:
    """Draw healthy nodes of the release ``oldest`` or later."""
    voters = tuple(range(1, 1 + rng.choice(VOTER_COUNTS)))
    is_dynamic = rng.random() < Chance.DYNAMIC_QUORUM
    roles = _draw_roles(rng, voters, is_dynamic=is_dynamic)

    releases = [oldest]
    if rng.random() < Chance.MIXED_RELEASES:
        releases += rng.sample(_list_releases_since(oldest), k=2)
    voter_list = () if is_dynamic else voters
    nodes = [NodeSpec(node_id, rng.choice(releases), role, voter_list=voter_list) for node_id, role in roles.items()]
    # The first node of a spec leads.
    leader = nodes.pop(rng.randrange(len(voters)))
    nodes.insert(0, leader)

    # A dynamic quorum needs metadata.version 3.9.
    older_versions = ("3.9",) if is_dynamic else OLD_RELEASES
    return ClusterSpec(
        nodes=tuple(nodes),
        voters=voters,
        is_dynamic=is_dynamic,
        metadata_version=rng.choice([oldest, oldest, rng.choice(older_versions)]),
        behaviour=rng.choice(["vanilla", "patched"]),
    )


def _draw_topics(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    """Add topics, and min.insync.replicas for topics, brokers and the cluster."""
    brokers = [node.node_id for node in spec.nodes if node.is_broker]
    if not brokers:
        return spec
    topics = []
    for number in range(rng.randint(0, MAX_TOPICS)):
        factor = min(rng.choice(REPLICATION_FACTORS), len(brokers))
        partition_count = rng.randint(1, MAX_PARTITIONS)
        assignments = tuple(tuple(rng.sample(brokers, factor)) for _ in range(partition_count))
        topics.append(TopicSpec(f"topic-{number}", assignments, min_isr=rng.choice(TOPIC_MIN_ISRS)))

    nodes = spec.nodes
    # A cluster formatted at 4.1 or later has eligible leader replicas, which forbid per-broker values.
    if not is_since(spec.metadata_version, "4.1") and rng.random() < Chance.PER_BROKER_MIN_ISR:
        chosen = rng.sample(brokers, rng.choice([1, len(brokers)]))
        nodes = tuple(replace(node, min_isr=2) if node.node_id in chosen else node for node in nodes)
    return replace(spec, nodes=nodes, topics=tuple(topics), min_isr=rng.choice(CLUSTER_MIN_ISRS))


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
    """Impair some nodes. A voter is usually spared if the majority depends on it."""
    nodes = {node.node_id: node for node in spec.nodes}
    spare_voters = (len(spec.voters) - 1) // 2
    impaired_count = min(rng.choice(IMPAIRED_NODE_COUNTS), len(nodes))
    for node in rng.sample(spec.nodes, impaired_count):
        condition = rng.choice(_list_weighted_conditions(node, spec.behaviour))
        loses_vote = node.node_id in spec.voters and condition not in (Condition.MARKED, Condition.OUT_OF_SYNC)
        if loses_vote:
            if spare_voters <= 0 and rng.random() < Chance.MAJORITY_IS_SPARED:
                continue
            spare_voters -= 1
        nodes[node.node_id] = replace(node, condition=condition)
    # A cluster in which nothing runs cannot be inspected.
    if all(node.condition in (Condition.DOWN, Condition.JUST_KILLED) for node in nodes.values()):
        return spec
    return replace(spec, nodes=tuple(nodes.values()))


def _draw_incomplete_voter_list(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    """Sometimes remove a follower from the controller.quorum.voters of a broker."""
    brokers = [node for node in spec.nodes if not node.is_controller and len(node.voter_list) > 1]
    if not brokers or rng.random() >= Chance.INCOMPLETE_VOTER_LIST:
        return spec
    broker = rng.choice(brokers)
    leader_id = spec.nodes[0].node_id
    omitted_id = rng.choice([voter_id for voter_id in spec.voters if voter_id != leader_id])
    changed = replace(broker, voter_list=tuple(voter_id for voter_id in spec.voters if voter_id != omitted_id))
    return replace(spec, nodes=tuple(changed if node is broker else node for node in spec.nodes))


def _draw_leftover(rng: random.Random, spec: ClusterSpec) -> ClusterSpec:
    """Sometimes add a controller that was scaled down incompletely: it is still registered, still listed, or both."""
    if rng.random() < Chance.NO_LEFTOVER:
        return spec
    leader = spec.nodes[0]
    leftover = NodeSpec(
        node_id=LEFTOVER_ID,
        release=leader.release,
        roles="controller",
        condition=Condition.STALE,
        voter_list=leader.voter_list,
    )
    if rng.random() < Chance.LEFTOVER_IS_UNLISTED:
        outdated = replace(leftover, release=rng.choice(OLD_RELEASES))
        return replace(spec, nodes=(*spec.nodes, outdated))

    longer_list = (*spec.voters, leftover.node_id)
    listing = rng.sample(spec.voters, rng.randint(1, len(spec.voters)))
    nodes = [replace(node, voter_list=longer_list) if node.node_id in listing else node for node in spec.nodes]
    listed = replace(leftover, condition=rng.choice(NEVER_RAN), voter_list=longer_list)
    return replace(spec, nodes=(*nodes, listed))
