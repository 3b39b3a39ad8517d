"""Tests that the value of a removed config moves to its successors only if that keeps its effect.

Kafka 4.0 removed message.timestamp.difference.max.ms in favour of a "before" and an "after" config. The broker configs
have the prefix ``log.``. In descending precedence, a value is set for a topic, for one broker, for all brokers, or in
the broker's file.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
"""

from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaupgrade import Unknown
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import build_cluster, configure, plan

CLUSTER = build_cluster("3.9", brokers=(4,))
REMOVED = "message.timestamp.difference.max.ms"
SUCCESSOR = "message.timestamp.before.max.ms"
TOPIC = Resource(ConfigResourceType.TOPIC, "orders")


def set_dynamic(facts, resource, values):
    return replace(facts, dynamic_configs=DynamicConfigs({**facts.dynamic_configs, resource: values}))


def set_for_topic(facts, values):
    return set_dynamic(facts, TOPIC, values)


def set_for_broker(facts, values):
    return set_dynamic(facts, Resource(ConfigResourceType.BROKER, "4"), values)


def set_for_all_brokers(facts, values):
    return set_dynamic(facts, ALL_BROKERS, values)


def set_in_file(facts, values):
    return configure(facts, node_id=4, values=values)


def plan_changes_expecting_warning(facts):
    """Return the commands and file edits of a plan to 4.1 as one string. Check that it warns of the removal."""
    assessment = plan(facts, version="4.1")
    assert any(REMOVED in warning.text for warning in assessment.warnings)
    commands = [step.command for step in assessment.steps]
    restarts = [restart for step in assessment.steps for restart in step.restarts]
    edits = [f"{name}={value}" for restart in restarts for name, value in restart.properties.items()]
    return "\n".join(commands + edits)


def test_topics_value_moves_if_the_brokers_set_none():
    assert f"{SUCCESSOR}=5000" in plan_changes_expecting_warning(set_for_topic(CLUSTER, {REMOVED: "5000"}))


@pytest.mark.parametrize("set_inherited", [set_in_file, set_for_all_brokers, set_for_broker])
@pytest.mark.parametrize("name", [SUCCESSOR, REMOVED])
def test_topic_is_unchanged_if_an_inherited_value_may_take_precedence(set_inherited, name):
    facts = set_for_topic(CLUSTER, {REMOVED: "5000"})
    facts = set_inherited(facts, {f"log.{name}": "9"})
    assert TOPIC.name not in plan_changes_expecting_warning(facts)


@pytest.mark.parametrize(
    ("set_removed", "set_successor"),
    [(set_for_broker, set_for_all_brokers), (set_for_broker, set_in_file), (set_for_all_brokers, set_in_file)],
)
def test_brokers_value_stays_if_it_inherits_a_successor(set_removed, set_successor):
    facts = set_removed(CLUSTER, {f"log.{REMOVED}": "5000"})
    facts = set_successor(facts, {f"log.{SUCCESSOR}": "9"})
    assert SUCCESSOR not in plan_changes_expecting_warning(facts)


@pytest.mark.parametrize(
    ("set_removed", "set_successor"), [(set_for_all_brokers, set_for_broker), (set_in_file, set_for_all_brokers)]
)
def test_brokers_value_moves_if_the_successor_is_set_with_higher_precedence(set_removed, set_successor):
    facts = set_removed(CLUSTER, {f"log.{REMOVED}": "5000"})
    facts = set_successor(facts, {f"log.{SUCCESSOR}": "9"})
    assert SUCCESSOR in plan_changes_expecting_warning(facts)


@pytest.mark.parametrize(("set_removed", "name"), [(set_for_topic, REMOVED), (set_for_all_brokers, f"log.{REMOVED}")])
def test_value_that_the_successors_reject_does_not_move(set_removed, name):
    assert SUCCESSOR not in plan_changes_expecting_warning(set_removed(CLUSTER, {name: "-5"}))


@pytest.mark.parametrize(
    "facts",
    [
        CLUSTER.with_brokers(replace(CLUSTER.brokers[4], ranges=Unknown("hidden"))),
        build_cluster("3.5", brokers=(4,), dynamic=False),
    ],
    ids=["unknown release", "release without the successors"],
)
def test_value_that_may_be_in_effect_but_cannot_move_is_not_deleted(facts):
    assert TOPIC.name not in plan_changes_expecting_warning(set_for_topic(facts, {REMOVED: "5000"}))


@pytest.mark.parametrize("static", [Unknown("hidden"), {"num.io.threads": "8"}], ids=["unknown", "excerpt"])
@pytest.mark.parametrize(
    ("set_removed", "prefix"), [(set_for_topic, ""), (set_for_all_brokers, "log."), (set_for_broker, "log.")]
)
def test_dynamic_value_does_not_move_unless_the_brokers_static_configs_are_known(static, set_removed, prefix):
    facts = set_removed(CLUSTER, {prefix + REMOVED: "5000"})
    facts = facts.with_static_configs({4: StaticConfig(current=static, next=static, is_from_file=True)})
    assert REMOVED not in plan_changes_expecting_warning(facts)
