"""Tests the fixes for configs that Kafka 4.0 removed.

A fix maps config names to new values, where ``None`` deletes the config. An empty fix changes nothing.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
"""

from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaupgrade.checks import config_hazards
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.planning import transitions
from tests.support.upgrade.clusters import build_cluster, configure, with_topic_configs
from tests.upgrade.situations import build_situation, take_configs_from_file

CLUSTER = build_cluster("3.9", brokers=(4,))
BROKER_4 = Resource(ConfigResourceType.BROKER, "4")
TIMESTAMP_DIFFERENCE = "message.timestamp.difference.max.ms"
LONG_MAX = 2**63 - 1


def find_hazards(facts, target):
    return config_hazards.find_all_hazards(build_situation(facts, target))


def with_broker_configs(facts, owner, values):
    return replace(facts, dynamic_configs=DynamicConfigs({**facts.dynamic_configs, owner: values}))


@pytest.mark.parametrize(("target", "fix"), [("4.2", {"message.format.version": None}), ("4.3", {})])
def test_removed_topic_config_is_deleted_only_for_targets_before_4_3(target, fix):
    [hazard] = find_hazards(with_topic_configs(CLUSTER, orders={"message.format.version": "3.0"}), target)
    assert hazard.fix == fix
    assert not hazard.finding.static


def build_move(value, *, prefix=""):
    """Build the fix that deletes the removed timestamp config and gives its value to both successors."""
    return {
        prefix + TIMESTAMP_DIFFERENCE: None,
        f"{prefix}message.timestamp.before.max.ms": value,
        f"{prefix}message.timestamp.after.max.ms": value,
    }


def test_removed_static_value_moves_to_its_successors():
    [hazard] = find_hazards(configure(CLUSTER, node_id=4, values={f"log.{TIMESTAMP_DIFFERENCE}": "1000"}), target="4.0")
    assert hazard.fix == build_move("1000", prefix="log.")


@pytest.mark.parametrize(("release", "fix"), [("3.5", {}), ("3.6", build_move("1000", prefix="log."))])
def test_removed_dynamic_value_moves_only_if_the_old_binaries_know_its_successors(release, fix):
    facts = with_broker_configs(build_cluster(release, brokers=(4,)), BROKER_4, {f"log.{TIMESTAMP_DIFFERENCE}": "1000"})
    [hazard] = config_hazards.find_dynamic_hazards(build_situation(facts, target="4.0"))
    assert hazard.fix == fix


@pytest.mark.parametrize(
    "facts",
    [
        configure(CLUSTER, node_id=4, values={"log.message.timestamp.after.max.ms": "5"}),
        with_broker_configs(CLUSTER, BROKER_4, {"log.message.timestamp.after.max.ms": "5"}),
    ],
    ids=["static", "dynamic"],
)
def test_topic_value_stays_if_a_broker_sets_its_successor(facts):
    topic = Resource(ConfigResourceType.TOPIC, "orders")
    [hazard] = find_hazards(transitions.alter_configs(facts, {topic: {TIMESTAMP_DIFFERENCE: "1000"}}), target="4.0")
    assert hazard.fix == {}
    assert "unless the inherited values are to apply" in hazard.finding.reason


@pytest.mark.parametrize(("value", "fix"), [(LONG_MAX, build_move(str(LONG_MAX))), (LONG_MAX + 1, {})])
def test_topic_value_moves_only_if_it_is_a_valid_long(value, fix):
    facts = with_topic_configs(take_configs_from_file(CLUSTER, node_id=4), orders={TIMESTAMP_DIFFERENCE: str(value)})
    [hazard] = config_hazards.find_dynamic_hazards(build_situation(facts, target="4.0"))
    assert hazard.fix == fix
