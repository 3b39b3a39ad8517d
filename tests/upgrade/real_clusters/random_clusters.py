"""Randomly drawn clusters of one to five nodes. A seed and a number determine each."""

from __future__ import annotations

import random
from dataclasses import dataclass
from enum import StrEnum
from functools import partial
from typing import NamedTuple

from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since

from .case_table import format_row
from .gone_nodes import declare_gone
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR
from .upgrade import DYNAMIC_QUORUM, upgrade

_FIRST_DYNAMIC_RELEASE = "3.9"
_DYNAMIC_CHANCE = 0.5
_CONVERSION_CHANCE = 0.5
_ALREADY_UPGRADED_CHANCE = 0.25
_DAMAGE_CHANCE = 0.4
_SIZE_WEIGHTS = {1: 1, 2: 1, 3: 3, 4: 4, 5: 5}
"""The weight of each number of nodes. Larger clusters are more likely, since small ones can survive no damage."""
_ROLE_WEIGHTS = {COMBINED: 3, CONTROLLER: 2, BROKER: 1}
_MAX_REPLICAS = 4


class Damage(StrEnum):
    """What happens to a killed node before the upgrade."""

    DEAD = "dead"
    """It keeps its disk, and the plan must start it."""
    GONE = "gone"
    """It never returns."""
    REFORMATTED = "reformatted"
    """It restarts on an empty disk."""


class Topic(NamedTuple):
    """A topic's replicas, and its own min.insync.replicas if it has one."""

    replicas: list[int]
    min_isr: int | None


@dataclass(frozen=True)
class Layout:
    """A cluster and its upgrade goal."""

    roles: dict[int, str]
    """The process.roles by node id."""
    release: str
    target: str
    dynamic: bool
    convert: bool
    """Whether the plan must make a static quorum dynamic."""
    upgraded: tuple[int, ...]
    """The ids of the nodes that already run the target release."""
    damage: dict[int, Damage]
    default_min_isr: int
    topics: dict[str, Topic]

    def list_damaged(self, kind):
        return [node_id for node_id, damage in self.damage.items() if damage == kind]

    def describe(self):
        """Describe the cluster in one line, for the summary table."""
        nodes = []
        for node_id, role in self.roles.items():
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
    dynamic = rng.random() < _DYNAMIC_CHANCE
    release, target = _draw_release_and_target(rng, dynamic=dynamic)
    can_convert = not dynamic and is_since(target, KRAFT_VERSION_UPGRADE)
    convert = can_convert and rng.random() < _CONVERSION_CHANCE
    upgraded = tuple(node_id for node_id in roles if rng.random() < _ALREADY_UPGRADED_CHANCE)
    damage = _draw_damage(rng, roles)
    topic_count = rng.randint(2, 5)
    topics = {f"topic-{number}": _draw_topic(rng, roles, damage) for number in range(topic_count)}
    default_min_isr = rng.choice((1, 1, 2))  # Kafka's default is twice as likely.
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


def _draw_release_and_target(rng, *, dynamic):
    *older_releases, _newest = REGISTERING_RELEASES
    if dynamic:
        older_releases = [release for release in older_releases if is_since(release, _FIRST_DYNAMIC_RELEASE)]
    release = rng.choice(older_releases)
    later_releases = REGISTERING_RELEASES[REGISTERING_RELEASES.index(release) + 1 :]
    return release, rng.choice(later_releases)


def _list_ids(roles, role):
    return [node_id for node_id, node_roles in roles.items() if role in node_roles]


def _draw_weighted(rng, weights):
    (choice,) = rng.choices(list(weights), weights=weights.values())
    return choice


def _draw_roles(rng):
    """Draw the roles by node id, with at least one controller and one broker."""
    size = _draw_weighted(rng, _SIZE_WEIGHTS)
    while True:
        roles = {node_id: _draw_weighted(rng, _ROLE_WEIGHTS) for node_id in range(1, size + 1)}
        if _list_ids(roles, CONTROLLER) and _list_ids(roles, BROKER):
            return roles


def _draw_damage(rng, roles):
    """Draw the damage by node id. A majority of the voters and one broker stay intact, so an upgrade is possible."""
    voters = set(_list_ids(roles, CONTROLLER))
    brokers = set(_list_ids(roles, BROKER))
    damage = {}
    for node_id in rng.sample(list(roles), k=len(roles)):
        damaged = {node_id, *damage}
        has_majority = len(voters - damaged) > len(voters) // 2
        has_broker = bool(brokers - damaged)
        if has_majority and has_broker and rng.random() < _DAMAGE_CHANCE:
            damage[node_id] = rng.choice(list(Damage))
    return damage


def _draw_topic(rng, roles, damage):
    """Draw a topic's replicas and min.insync.replicas. Its data always survives, or the plan would be blocked."""
    brokers = _list_ids(roles, BROKER)
    while True:
        replication_factor = rng.randint(1, min(len(brokers), _MAX_REPLICAS))
        replicas = rng.sample(brokers, replication_factor)
        has_intact_replica = any(node_id not in damage for node_id in replicas)
        all_are_dead = all(damage.get(node_id) is Damage.DEAD for node_id in replicas)
        if has_intact_replica or all_are_dead:
            return Topic(replicas, min_isr=rng.choice([None, *range(1, replication_factor + 1)]))


def build_cluster(cluster, layout):
    """Bring an empty cluster into the state that the layout describes."""
    _start_healthy_cluster(cluster, layout)
    _apply_damage(cluster, layout)
    _set_plan_options(cluster, layout)
    cluster.probe.wait_until_caught_up()
    cluster.probe.wait_until_in_sync()


def _start_healthy_cluster(cluster, layout):
    cluster.settings[MIN_ISR] = str(layout.default_min_isr)
    cluster.boot(layout.release, layout.roles, dynamic=layout.dynamic, metadata_version=layout.release)
    for topic, (replicas, min_isr) in layout.topics.items():
        config = {} if min_isr is None else {MIN_ISR: str(min_isr)}
        cluster.topics.create(topic, config, replicas)
    for node_id in layout.upgraded:
        cluster.restart(node_id, layout.target)
        cluster.probe.wait_until_in_sync()


def _apply_damage(cluster, layout):
    for node_id in layout.damage:
        cluster.nodes[node_id].kill()
    cluster.probe.wait_until_down(*layout.damage)
    for node_id in layout.list_damaged(Damage.REFORMATTED):
        cluster.replace_disk(node_id)
    for node_id in layout.list_damaged(Damage.GONE):
        cluster.destroy(node_id)


def _set_plan_options(cluster, layout):
    if gone := layout.list_damaged(Damage.GONE):
        declare_gone(cluster, *gone)
    if dead := layout.list_damaged(Damage.DEAD):
        # The planner cannot ask a dead node for its configs.
        cluster.plan_options += [
            "--server-properties",
            *(str(cluster.nodes[node_id].properties_file) for node_id in dead),
        ]
    if layout.convert:
        cluster.plan_options.append(DYNAMIC_QUORUM)


def _run(name, layout, cluster):
    goal = f"{layout.target}, dynamic" if layout.convert else layout.target
    cluster.log(f"{layout.describe()}; target {goal}")
    build_cluster(cluster, layout)
    # A static quorum counts a gone voter until the others have restarted without it.
    gone_voters = set(layout.list_damaged(Damage.GONE)).intersection(_list_ids(layout.roles, CONTROLLER))
    report, observer = upgrade(cluster, layout.target, avoidable_outage=bool(gone_voters) and not layout.dynamic)
    return format_row(name, layout.describe(), goal, report, observer)


def make_random_cases(seed, count):
    """Return the cases by name. Each takes an empty cluster, upgrades it, and returns its row of the summary table."""
    names = [f"random-{number:02}" for number in range(1, count + 1)]
    return {name: partial(_run, name, draw_layout(random.Random(f"{seed} {name}"))) for name in names}
