"""Randomly drawn clusters of one to five nodes. A seed and a number determine each."""

from __future__ import annotations

import random
from dataclasses import dataclass
from enum import StrEnum
from functools import partial

from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since

from .case_table import format_row
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR
from .upgrade import DYNAMIC_QUORUM, upgrade


class Damage(StrEnum):
    """What happens to a killed node before the upgrade."""

    DEAD = "dead"
    """It keeps its disk, and the plan must start it."""
    GONE = "gone"
    """It never returns."""
    REFORMATTED = "reformatted"
    """It restarts on an empty disk."""


@dataclass(frozen=True)
class Layout:
    """A cluster and its upgrade goal."""

    roles: tuple[str, ...]
    """The roles of nodes 1, 2 and so on."""
    release: str
    target: str
    dynamic: bool
    convert: bool
    """Whether the plan must make a static quorum dynamic."""
    upgraded: tuple[int, ...]
    """The ids of the nodes that already run the target release."""
    damage: dict[int, Damage]
    default_min_isr: int
    topics: dict[str, tuple[list[int], int | None]]
    """For each topic, its replicas and its own min.insync.replicas."""

    def list_damaged(self, kind):
        return [node_id for node_id, damage in self.damage.items() if damage == kind]

    def describe(self):
        nodes = []
        for node_id, role in enumerate(self.roles, 1):
            parts = ["combined" if role == COMBINED else role, str(node_id)]
            if node_id in self.upgraded:
                parts.append(f"on {self.target}")
            if node_id in self.damage:
                parts.append(f"({self.damage[node_id]})")
            nodes.append(" ".join(parts))
        topics = [f"{replicas}/{min_isr or self.default_min_isr}" for replicas, min_isr in self.topics.values()]
        quorum = "dynamic" if self.dynamic else "static"
        return f"{self.release}, {quorum}: {', '.join(nodes)}; replicas/minimum {', '.join(topics)}"


def draw_layout(rng):
    """Draw a cluster that can be upgraded, and a later release as its target."""
    roles = _draw_roles(rng)
    dynamic = rng.random() < 0.5
    sources = [release for release in REGISTERING_RELEASES[:-1] if not dynamic or is_since(release, "3.9")]
    release = rng.choice(sources)
    target = rng.choice(REGISTERING_RELEASES[REGISTERING_RELEASES.index(release) + 1 :])
    convert = not dynamic and is_since(target, "4.1") and rng.random() < 0.5
    upgraded = tuple(node_id for node_id in range(1, len(roles) + 1) if rng.random() < 0.25)
    damage = _draw_damage(rng, roles)
    topics = {f"topic-{number}": _draw_topic(rng, roles, damage) for number in range(rng.randint(2, 5))}
    default_min_isr = rng.choice((1, 1, 2))
    return Layout(
        roles=roles,
        release=release,
        target=target,
        dynamic=dynamic,
        convert=convert,
        upgraded=upgraded,
        damage=damage,
        default_min_isr=default_min_isr,
        topics=topics,
    )


def _list_ids(roles, role):
    return [node_id for node_id, node_roles in enumerate(roles, 1) if role in node_roles]


def _draw_roles(rng):
    """Draw each node's roles. Larger clusters are more likely, since small ones can survive no damage."""
    size = rng.choices(range(1, 6), weights=(1, 1, 3, 4, 5))[0]
    while True:
        roles = tuple(rng.choices((COMBINED, CONTROLLER, BROKER), weights=(3, 2, 1), k=size))
        if _list_ids(roles, CONTROLLER) and _list_ids(roles, BROKER):
            return roles


def _draw_damage(rng, roles):
    """Draw the damage by node id. A majority of the voters and one broker stay intact, so an upgrade is possible."""
    voters = set(_list_ids(roles, CONTROLLER))
    brokers = set(_list_ids(roles, BROKER))
    damage = {}
    for node_id in rng.sample(range(1, len(roles) + 1), len(roles)):
        damaged = {node_id, *damage}
        has_majority = len(voters - damaged) > len(voters) // 2
        has_broker = bool(brokers - damaged)
        if has_majority and has_broker and rng.random() < 0.4:
            damage[node_id] = rng.choice(list(Damage))
    return damage


def _draw_topic(rng, roles, damage):
    """Draw a topic's replicas and min.insync.replicas. Its data always survives, or the plan would be blocked."""
    brokers = _list_ids(roles, BROKER)
    while True:
        replicas = rng.sample(brokers, rng.randint(1, min(len(brokers), 4)))
        has_intact_replica = any(node_id not in damage for node_id in replicas)
        all_are_dead = all(damage.get(node_id) is Damage.DEAD for node_id in replicas)
        if has_intact_replica or all_are_dead:
            return replicas, rng.choice([None, *range(1, len(replicas) + 1)])


def build_cluster(cluster, layout):
    """Start the layout's nodes, create its topics, apply its damage, and set the planner's options."""
    cluster.settings[MIN_ISR] = str(layout.default_min_isr)
    cluster.boot(layout.release, layout.roles, dynamic=layout.dynamic, level=layout.release)
    for topic, (replicas, min_isr) in layout.topics.items():
        cluster.topics.create(topic, {MIN_ISR: str(min_isr)} if min_isr else {}, replicas)
    for node_id in layout.upgraded:
        cluster.restart(node_id, layout.target)
        cluster.wait_until_in_sync()
    for node_id in layout.damage:
        cluster.nodes[node_id].kill()
    cluster.wait_until_down(*layout.damage)
    for node_id in layout.list_damaged(Damage.REFORMATTED):
        cluster.replace_disk(node_id)
    if gone := layout.list_damaged(Damage.GONE):
        for node_id in gone:
            cluster.destroy(node_id)
        cluster.options += ["--gone", ",".join(map(str, gone))]
    if dead := layout.list_damaged(Damage.DEAD):
        cluster.options += ["--server-properties", *(str(cluster.nodes[node_id].properties_file) for node_id in dead)]
    if layout.convert:
        cluster.options.append(DYNAMIC_QUORUM)
    cluster.wait_until_caught_up()
    cluster.wait_until_in_sync()


def _run(name, layout, cluster):
    goal = f"{layout.target}, dynamic" if layout.convert else layout.target
    cluster.log(f"{layout.describe()}; target {goal}")
    build_cluster(cluster, layout)
    # A static quorum counts a gone voter until the others have restarted without it.
    gone_voters = set(layout.list_damaged(Damage.GONE)).intersection(_list_ids(layout.roles, CONTROLLER))
    report, observer = upgrade(cluster, layout.target, avoidable_outage=bool(gone_voters) and not layout.dynamic)
    return format_row(name, layout.describe(), goal, report, observer)


def make_random_cases(seed, count):
    names = [f"random-{number:02}" for number in range(1, count + 1)]
    return {name: partial(_run, name, draw_layout(random.Random(f"{seed} {name}"))) for name in names}
