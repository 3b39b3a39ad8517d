"""Tests that the value of a removed config moves to its successors only if that keeps its effect."""

from dataclasses import replace

import pytest

from kafkaproto.constants import ConfigResourceType
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.planner import Unknown
from mockcontroller.upgrade.facts import DynamicConfigs, StaticConfig
from tests.unit.upgrade.clusters import build_cluster, configure, plan

CLUSTER = build_cluster("3.9", brokers=(4,))
TOPIC = Resource(ConfigResourceType.TOPIC, "orders")
BROKER = Resource(ConfigResourceType.BROKER, "4")
FILE = "the broker's file"
REMOVED = "message.timestamp.difference.max.ms"
BEFORE = "message.timestamp.before.max.ms"


def set_configs(facts, levels):
    """Set configs by owner, which is a config resource or ``FILE``."""
    dynamic = {owner: values for owner, values in levels.items() if owner != FILE}
    return replace(configure(facts, node_id=4, values=levels.get(FILE, {})), dynamic_configs=DynamicConfigs(dynamic))


def describe_changes(facts):
    """Return the commands and file edits of a plan to 4.1 as one string. Check that it warns of the removal."""
    assessment = plan(facts, "4.1")
    assert any(REMOVED in warning.text for warning in assessment.warnings)
    commands = [step.command for step in assessment.steps]
    restarts = [restart for step in assessment.steps for restart in step.restarts]
    edits = [f"{name}={value}" for restart in restarts for name, value in restart.properties.items()]
    return "\n".join(commands + edits)


def test_topics_value_moves_if_the_brokers_set_none():
    assert f"{BEFORE}=5000" in describe_changes(set_configs(CLUSTER, {TOPIC: {REMOVED: "5000"}}))


@pytest.mark.parametrize("level", [FILE, ALL_BROKERS, BROKER])
@pytest.mark.parametrize("name", [BEFORE, REMOVED])
def test_topic_is_unchanged_if_an_inherited_value_may_take_precedence(level, name):
    facts = set_configs(CLUSTER, {TOPIC: {REMOVED: "5000"}, level: {f"log.{name}": "9"}})
    assert TOPIC.name not in describe_changes(facts)


@pytest.mark.parametrize(("owner", "successor_level"), [(BROKER, ALL_BROKERS), (BROKER, FILE), (ALL_BROKERS, FILE)])
def test_brokers_value_stays_if_it_inherits_a_successor(owner, successor_level):
    facts = set_configs(CLUSTER, {owner: {f"log.{REMOVED}": "5000"}, successor_level: {f"log.{BEFORE}": "9"}})
    assert BEFORE not in describe_changes(facts)


@pytest.mark.parametrize(("owner", "successor_level"), [(ALL_BROKERS, BROKER), (FILE, ALL_BROKERS)])
def test_brokers_value_moves_if_the_successor_is_set_with_higher_precedence(owner, successor_level):
    facts = set_configs(CLUSTER, {owner: {f"log.{REMOVED}": "5000"}, successor_level: {f"log.{BEFORE}": "9"}})
    assert BEFORE in describe_changes(facts)


@pytest.mark.parametrize("levels", [{TOPIC: {REMOVED: "-5"}}, {ALL_BROKERS: {f"log.{REMOVED}": "-5"}}])
def test_value_that_the_successors_reject_does_not_move(levels):
    assert BEFORE not in describe_changes(set_configs(CLUSTER, levels))


@pytest.mark.parametrize(
    "facts",
    [
        CLUSTER.with_brokers(replace(CLUSTER.brokers[4], ranges=Unknown("hidden"))),
        build_cluster("3.5", brokers=(4,), dynamic=False),
    ],
    ids=["unknown release", "release without the successors"],
)
def test_value_that_may_be_in_effect_but_cannot_move_is_not_deleted(facts):
    assert TOPIC.name not in describe_changes(set_configs(facts, {TOPIC: {REMOVED: "5000"}}))


@pytest.mark.parametrize("static", [Unknown("hidden"), {"num.io.threads": "8"}], ids=["unknown", "excerpt"])
@pytest.mark.parametrize(("owner", "prefix"), [(TOPIC, ""), (ALL_BROKERS, "log."), (BROKER, "log.")])
def test_dynamic_value_does_not_move_unless_the_brokers_static_configs_are_known(static, owner, prefix):
    facts = set_configs(CLUSTER, {owner: {prefix + REMOVED: "5000"}})
    facts = facts.with_static_configs({4: StaticConfig(static, static, is_from_file=True)})
    assert REMOVED not in describe_changes(facts)
