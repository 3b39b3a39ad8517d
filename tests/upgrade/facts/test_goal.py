"""Tests `Goal`: the updates that it implies, and its validation against the facts of a cluster.

`validate_goal` accepts a goal by returning without an error.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `with_layout` adds the topic "orders", with one partition whose replicas are in sync by default.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
"""

import uuid

import pytest

from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.protocol.releases import (
    KRAFT_VERSION,
)
from kafkaupgrade.checks.rule_sets import validate_goal
from kafkaupgrade.facts.goal import Goal, GoalError
from tests.support.upgrade.clusters import build_cluster, change_controller, stop
from tests.upgrade.situations import build_situation, change_broker, with_layout

CLUSTER = build_cluster(brokers=(4,))


@pytest.mark.parametrize("node_id", [2, 4], ids=["controller", "broker"])
def test_running_node_cannot_be_declared_gone(node_id):
    with pytest.raises(GoalError, match="this node is running"):
        validate_goal(build_situation(CLUSTER, gone={node_id}))


def test_combined_node_cannot_be_declared_gone_while_its_broker_is_unfenced():
    facts = change_broker(stop(build_cluster(brokers=(3,)), 3), node_id=3, fenced=False)
    with pytest.raises(GoalError, match="this node is running or has just been"):
        validate_goal(build_situation(facts, gone={3}))


def test_controller_with_a_new_directory_cannot_be_declared_gone():
    facts = change_controller(CLUSTER, node_id=2, new_directory_id=uuid.UUID(int=7))
    with pytest.raises(GoalError, match="the plan repairs it without --gone"):
        validate_goal(build_situation(facts, gone={2}))


def test_controller_may_be_gone_although_a_broker_has_taken_its_id():
    facts = change_controller(build_cluster(brokers=(3,)), node_id=3, running=False)
    validate_goal(build_situation(facts, gone={3}))


def test_unregistered_broker_may_be_gone_while_it_has_replicas():
    validate_goal(build_situation(with_layout(CLUSTER, replicas={4, 5}), gone={5}))


def test_downgrade_cannot_convert_the_quorum():
    with pytest.raises(GoalError, match="cannot be combined with --dynamic-quorum"):
        validate_goal(build_situation(CLUSTER, target="4.0", downgrade=True, dynamic_quorum=True))


def test_downgrade_may_target_the_present_level():
    validate_goal(build_situation(CLUSTER, target="4.1", downgrade=True))


def test_present_level_is_not_a_downgrade_by_default():
    assert not build_situation(CLUSTER, target="4.1").is_downgrade


def test_dynamic_quorum_alone_raises_only_kraft_version():
    assert Goal(dynamic_quorum=True).updates == (Update(KRAFT_VERSION, level=1),)


def test_goal_keeps_its_own_copy_of_the_gone_ids():
    gone_ids = {3}
    goal = Goal(gone=gone_ids)
    gone_ids.add(4)
    assert goal.gone == {3}
