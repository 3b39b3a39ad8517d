"""Tests that eligible leader replicas are not enabled while their effect on min.insync.replicas is unknown.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNREADABLE` fact is one that the planner failed to read.
"""

from dataclasses import replace

from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaupgrade import Goal, plan_upgrade
from kafkaupgrade.checks.rules import min_isr
from kafkaupgrade.rollout.loop.observation import plan_remainder
from kafkaupgrade.rollout.state.records import State
from tests.support.upgrade.clusters import build_cluster, edit_file
from tests.upgrade.situations import UNREADABLE, build_situation


def test_eligible_leader_replicas_are_left_out_while_the_brokers_are_unknown():
    facts = replace(build_cluster("4.0"), partitions=UNREADABLE)
    assert not min_isr.compare_min_isr(build_situation(facts, target="4.1")).safe


def test_eligible_leader_replicas_are_left_out_while_a_file_changes_the_minimum():
    facts = edit_file(build_cluster("4.0", brokers=(4,)), node_id=4, values={"min.insync.replicas": "2"})
    effect = min_isr.compare_min_isr(build_situation(facts, target="4.1"))
    assert not effect.safe
    assert "(unknown on broker 4) with the active controller's static value (1). The plan leaves" in effect.warning
    assert "pass the --server-properties" in effect.warning


def test_unchanged_value_is_set_cluster_wide_only_if_kafka_features_could_not_read_it():
    facts = build_cluster("4.0", brokers=(4,))
    from_file = facts.with_static_configs({4: replace(facts.get_static_config(4), is_from_file=True)})
    separate_settings = replace(facts, connection=Connection(broker_options=("--command-config", "brokers.properties")))
    clusters = (facts, from_file, separate_settings)
    assert [min_isr.compare_min_isr(build_situation(each, target="4.1")).pin for each in clusters] == [None, 1, 1]


def test_apply_does_not_set_an_unchanged_value_for_the_sake_of_kafka_features():
    facts = build_cluster("4.0", brokers=(4,))
    facts = replace(facts, connection=Connection(broker_options=("--command-config", "brokers.properties")))
    goal = Goal(release_version="4.1")
    plans = (plan_upgrade(facts, goal), plan_remainder(facts, goal, State(cluster_id=facts.cluster_id)).plan)
    assert [any("min.insync.replicas=1" in step.command for step in plan.steps) for plan in plans] == [True, False]
