"""Builds and modifies the facts of a cluster for planner tests, and summarizes the resulting plans.

A `Layout` has a partition's replicas and their state, such as the ISR.
"""

import uuid
from dataclasses import replace
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from kafkaupgrade import Goal, plan_upgrade
from kafkaupgrade.facts.cluster import ClusterFacts, LogFacts, Quorum, StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.facts.partitions import Layout, Partitions
from kafkaupgrade.facts.roles import Broker, Controller

CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"
VOTERS = "controller.quorum.voters"
BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers"
BOOTSTRAP = ("--bootstrap-controller", "c1:9093")

# The exit codes of an assessment.
PASSED = 0
BLOCKED = 1
INCOMPLETE = 3

# Whether an outage would also occur in a healthy cluster.
UNAVOIDABLE = True
AVOIDABLE = False


class Topic(NamedTuple):
    """A topic with one partition."""

    replicas: tuple[int, ...]
    min_isr: int | None
    isr: tuple[int, ...] | None = None
    """By default the replicas that run. If none runs, the last replica stays in the ISR."""


class OutageSummary(NamedTuple):
    """An outage that a plan causes while a node is stopped."""

    stopped_id: int
    kind: str
    unavoidable: bool
    topics: tuple[str, ...] = ()


def format_voter_list(voter_ids):
    return ",".join(f"{voter_id}@c{voter_id}:9093" for voter_id in voter_ids)


def format_addresses(controller_ids):
    return ",".join(f"c{controller_id}:9093" for controller_id in controller_ids)


def build_cluster(release="4.1", *, voters=(1, 2, 3), brokers=(), dynamic=True, level=None, listener="CONTROLLER"):
    """Build a healthy cluster in which node N is on the host cN, and node 1 leads.

    An id in both ``voters`` and ``brokers`` is a combined node. ``level`` is the release whose feature levels are
    finalized, by default ``release``. ``dynamic`` selects a dynamic or a static quorum.
    """
    ranges = find_release_ranges(release)
    levels = upgrade_levels(level or release)
    levels.pop(KRAFT_VERSION, None)
    configs = _build_static_configs(voters, brokers, listener, dynamic=dynamic)
    quorum_voters = tuple(_build_voter(node_id, listener, dynamic=dynamic) for node_id in voters)
    return ClusterFacts(
        cluster_id=CLUSTER_ID,
        levels=levels,
        quorum=Quorum(voters=quorum_voters, is_dynamic=dynamic, has_leader=True, leader_id=1),
        controllers={node_id: build_controller(node_id, release, listener) for node_id in voters},
        brokers={node_id: Broker(node_id=node_id, ranges=ranges, fenced=False, running=True) for node_id in brokers},
        partitions=Partitions({}),
        dynamic_configs=DynamicConfigs({}),
        log=LogFacts(highest_level=levels["metadata.version"]),
        static_configs=configs,
        connection=Connection(options=BOOTSTRAP, controller_options=BOOTSTRAP, planner_options=BOOTSTRAP),
    )


def _build_static_configs(voters, brokers, listener, *, dynamic):
    """Build the configs of each node, which are the same in its file and in its running process."""
    ids_by_role = {"broker": brokers, "controller": voters}
    configs = {}
    for node_id in {*voters, *brokers}:
        roles = [role for role, node_ids in ids_by_role.items() if node_id in node_ids]
        properties = {
            "process.roles": ",".join(roles),
            "controller.listener.names": listener,
            "listeners": f"{listener}://c{node_id}:9093",
        }
        if dynamic:
            properties[BOOTSTRAP_SERVERS] = format_addresses(voters)
        else:
            properties[VOTERS] = format_voter_list(voters)
        configs[node_id] = StaticConfig(current=properties, next=properties)
    return configs


def _build_voter(node_id, listener, *, dynamic):
    """Build a voter. Only a dynamic quorum records its directory id and endpoint."""
    if not dynamic:
        return Voter(node_id)
    directory_id = uuid.UUID(int=node_id)
    endpoints = ((listener, f"c{node_id}", 9093),)
    return Voter(node_id, directory_id, endpoints)


def build_static_cluster(voter_lists, release="4.1", *, leader_id=1, brokers=()):
    """Build a static quorum from the ids that each running voter lists. The other listed ids are down."""
    listed_ids = set().union(*voter_lists.values())
    facts = build_cluster(release, voters=sorted(listed_ids), brokers=brokers, dynamic=False)
    voters = tuple(map(Voter, sorted(voter_lists[leader_id])))
    facts = replace(facts, quorum=replace(facts.quorum, leader_id=leader_id, voters=voters))
    for node_id, voter_ids in voter_lists.items():
        facts = configure(facts, node_id, {VOTERS: format_voter_list(sorted(voter_ids))})
    return stop(facts, *(listed_ids - voter_lists.keys()))


def build_controller(node_id, release, listener="CONTROLLER"):
    ranges = find_release_ranges(release)
    endpoints = (Endpoint(listener, f"c{node_id}", 9093),)
    return Controller(
        node_id=node_id, registered=ranges, ranges=ranges, running=True, caught_up=True, endpoints=endpoints
    )


def change_controller(facts, node_id, **changes):
    return facts.with_controllers(replace(facts.controllers[node_id], **changes))


def stop(facts, *node_ids):
    """Mark the nodes as having been down for a while. Their partitions are left as they are."""
    for node_id in node_ids:
        if node_id in facts.controllers:
            facts = change_controller(facts, node_id, running=False, caught_up=False)
        if node_id in facts.brokers:
            facts = facts.with_brokers(replace(facts.brokers[node_id], running=False, fenced=True))
    return facts


def configure(facts, node_id, values, *, only_in_file=False):
    """Set static configs of a node, in its file and by default in its running process too."""
    config = facts.static_configs[node_id]
    edited = {**config.next, **values}
    current = config.current if only_in_file else edited
    return facts.with_static_configs({node_id: StaticConfig(current=current, next=edited)})


def edit_file(facts, node_id, values):
    """Change a node's file, but not its running configs. A value of ``None`` removes the line."""
    running = facts.static_configs[node_id].current
    written = {name: value for name, value in {**running, **values}.items() if value is not None}
    return facts.with_static_configs({node_id: StaticConfig(running, written)})


def with_topics(facts, **topics):
    """Replace the cluster's topics. Each keyword is a name with its `Topic`."""
    running = {node_id for node_id, broker in facts.brokers.items() if not broker.fenced}
    layouts = {}
    for name, topic in topics.items():
        default_isr = running.intersection(topic.replicas) or topic.replicas[-1:]
        isr = frozenset(default_isr if topic.isr is None else topic.isr)
        layout = Layout(frozenset(topic.replicas), isr, topic.min_isr, has_leader=not isr.isdisjoint(running))
        layouts.setdefault(layout, []).append(name)
    return replace(facts, partitions=Partitions(layouts))


def with_topic_configs(facts, **topics):
    """Replace the cluster's dynamic configs. Each keyword is a topic name with its configs."""
    configs = {Resource(ConfigResourceType.TOPIC, name): values for name, values in topics.items()}
    return replace(facts, dynamic_configs=DynamicConfigs(configs))


def plan(facts, version="4.2", **goal):
    """Plan an upgrade to ``version``. The keywords are further fields of `Goal`."""
    return plan_upgrade(facts, Goal(release_version=version, **goal))


def summarize(assessment):
    """Return a label for each step: its subcommand, a restart order such as "restart 2, 3, 1", or its kind."""
    return [_label_step(step) for step in assessment.steps]


def _label_step(step):
    if step.command:
        _tool, *arguments = step.command.split()
        return next(filter(_is_subcommand, arguments))
    if step.restarts:
        return "restart " + ", ".join(str(restart.node_id) for restart in step.restarts)
    return step.kind


def _is_subcommand(argument):
    """Whether the argument is a hyphenated word, unlike the options and addresses that may precede a subcommand."""
    return argument[0].islower() and argument.replace("-", "").isalpha()


def list_outages(assessment):
    """Return an `OutageSummary` for each outage of a plan."""
    return {
        OutageSummary(outage.node_id, str(outage.kind), outage.unavoidable, tuple(outage.topics))
        for step in assessment.steps
        for outage in step.outages
    }


def list_failed_rules(assessment):
    return {finding.rule for finding in assessment.blockers}
