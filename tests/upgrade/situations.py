"""Applies a single rule to a cluster's facts, and changes or hides individual facts.

A `Situation` is the input of a rule: a cluster's facts together with the operator's goal. A `Layout` has a partition's
replicas and their state, such as the ISR. An `Unknown` fact is ``inherent`` if the planner's input does not show it,
as opposed to a failed read.
"""

from dataclasses import replace

from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.goal import Goal
from kafkaupgrade.facts.partitions import Layout, Partitions
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from tests.support.upgrade.clusters import build_controller, change_controller, stop

UNREADABLE = Unknown("permission denied")
"""A fact that the source should have shown."""
UNOBSERVABLE = Unknown("the source does not show it", inherent=True)
"""A fact that the source does not show."""
STALE_ID = 9


def build_situation(facts, target=None, *, stopped_id=None, **goal):
    return Situation(facts, Goal(release_version=target, **goal)).focus_on(stopped_id=stopped_id)


def apply_rule(rule, facts, target=None, **options):
    """Return the rule's findings. The options are those of `build_situation`."""
    return rule.apply(build_situation(facts, target, **options)).findings


def list_severities(findings):
    return [finding.severity for finding in findings]


def change_broker(facts, node_id, **changes):
    return facts.with_brokers(replace(facts.brokers[node_id], **changes))


def change_quorum(facts, **changes):
    return replace(facts, quorum=replace(facts.quorum, **changes))


def hide_configs(facts, *node_ids):
    return facts.with_static_configs(dict.fromkeys(node_ids, StaticConfig(UNOBSERVABLE, UNOBSERVABLE)))


def take_configs_from_file(facts, node_id):
    """Mark a node's configs as read from its file, rather than described by the running node."""
    return facts.with_static_configs({node_id: replace(facts.static_configs[node_id], is_from_file=True)})


def convert_to_copy(facts):
    """Hide which controllers are running, as a copy of a metadata directory does."""
    for node_id in facts.controllers:
        facts = change_controller(facts, node_id, running=UNOBSERVABLE, caught_up=UNOBSERVABLE)
    return change_quorum(facts, has_leader=UNOBSERVABLE)


def add_stale_controller(facts, release="4.1", **changes):
    """Register the controller `STALE_ID`, which is down and is not a voter, and then apply the changes to it."""
    facts = facts.with_controllers(build_controller(STALE_ID, release))
    return change_controller(stop(facts, STALE_ID), STALE_ID, **changes)


def build_layout(replicas, *, isr=None, **fields):
    """Build a layout whose replicas are all in sync by default."""
    return Layout(frozenset(replicas), frozenset(replicas if isr is None else isr), **fields)


def with_layout(facts, replicas, **fields):
    """Replace the cluster's topics by the topic ``orders``, which has one partition."""
    return replace(facts, partitions=Partitions({build_layout(replicas, **fields): ["orders"]}))
