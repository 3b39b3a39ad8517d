"""Tests how a plan handles the configs that its target release rejects.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* A plan normally restarts the followers, then the leader, then the brokers.
* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An "operator" step is one that the operator must resolve manually.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade import check_cluster, render_json
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import (
    BLOCKED,
    INCOMPLETE,
    PASSED,
    build_cluster,
    configure,
    edit_file,
    format_voter_list,
    list_failed_rules,
    plan,
    summarize,
    with_topic_configs,
)

CLUSTER = build_cluster(brokers=(4,))
LEVEL_3_9 = 21


def with_config_file(facts, node_id, values):
    """Make a node's configs known only from its file, with these changes. None removes a line."""
    written = {**facts.static_configs[node_id].next, "node.id": str(node_id), **values}
    written = {name: value for name, value in written.items() if value is not None}
    return facts.with_static_configs({node_id: StaticConfig(current=written, next=written, is_from_file=True)})


def build_cluster_with_empty_listener_entry():
    return configure(build_cluster("4.0"), node_id=2, values={"listeners": "CONTROLLER://c2:9093,"})


def test_empty_list_entry_is_accepted_by_4_1():
    assessment = plan(build_cluster_with_empty_listener_entry(), version="4.1")
    assert "static_configs_are_accepted" not in list_failed_rules(assessment)


def test_empty_list_entry_is_removed_for_4_2():
    assessment = plan(build_cluster_with_empty_listener_entry(), version="4.2")
    assert "from 4.2 on, Kafka fails to start" in assessment.blockers[0].text
    assert assessment.steps[0].restarts[0].properties == {"listeners": "CONTROLLER://c2:9093"}
    assert all(step.is_safe for step in assessment.steps)


def test_rejection_that_another_one_hides_is_corrected_too():
    """The invalid inter-broker listener shows only once the trailing comma has been removed."""
    values = {"controller.listener.names": "CONTROLLER,", "inter.broker.listener.name": "CONTROLLER", "node.id": "2"}
    facts = configure(build_cluster("3.9"), node_id=2, values=values)
    corrected = {"controller.listener.names": "CONTROLLER", "inter.broker.listener.name": None}
    assert plan(facts, version="4.2").steps[0].restarts[0].properties == corrected
    assert all(step.is_safe for step in plan(facts, version="4.2").steps)
    assert all(step.is_safe for step in plan(edit_file(facts, node_id=2, values=corrected), version="4.2").steps)


def test_value_that_only_the_operator_can_correct_ends_the_plan():
    assessment = plan(
        configure(build_cluster("4.0"), node_id=2, values={"group.streams.session.timeout.ms": "1"}), version="4.2"
    )
    assert summarize(assessment) == ["operator"]
    assert "group.streams.min.session.timeout.ms" in assessment.steps[0].about


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("log.dirs", ""),
        ("log.dirs", ","),
        ("log.dir", ""),
        ("listeners", ""),
        ("log.retention.ms", ""),
        ("offsets.retention.minutes", "-1"),
        ("offsets.retention.minutes", "0"),
        ("min.insync.replicas", "-1"),
    ],
)
def test_value_that_no_release_accepts_is_left_to_the_operator(name, value):
    assert summarize(plan(with_config_file(CLUSTER, node_id=2, values={name: value}), version="4.2")) == ["operator"]


def list_commands_with(assessment, text):
    return [step.command for step in assessment.steps if text in step.command]


@pytest.mark.parametrize(
    ("name", "fix_count"),
    [
        pytest.param("num.io.threads", 0, id="never valid"),
        pytest.param("num.replica.fetchers", 1, id="valid before 4.2"),
    ],
)
def test_dynamic_value_is_corrected_only_if_it_has_been_in_effect(name, fix_count):
    assessment = plan(replace(CLUSTER, dynamic_configs=DynamicConfigs({ALL_BROKERS: {name: "0"}})), version="4.2")
    assert any(name in warning.text for warning in assessment.warnings)
    assert len(list_commands_with(assessment, name)) == fix_count


@pytest.mark.parametrize(
    ("name", "value"), [("log.segment.bytes", "1000"), ("log.message.timestamp.difference.max.ms", "5")]
)
@pytest.mark.parametrize(("release", "fix_count"), [("3.9", 1), ("4.1", 0)], ids=["in effect", "ignored"])
def test_dynamic_value_that_the_brokers_already_ignore_is_not_put_into_effect(name, value, release, fix_count):
    facts = replace(build_cluster(release, brokers=(4,)), dynamic_configs=DynamicConfigs({ALL_BROKERS: {name: value}}))
    assessment = plan(facts, version="4.3")
    assert any(name in warning.text for warning in assessment.warnings)
    assert len(list_commands_with(assessment, "--add-config")) == fix_count


@pytest.mark.parametrize(("node_id", "removal_count"), [(2, 1), (4, 0)], ids=["controller", "broker"])
def test_empty_advertised_listeners_are_removed_only_from_a_controller(node_id, removal_count):
    steps = plan(configure(CLUSTER, node_id, {"advertised.listeners": ""}), version="4.2").steps
    edits = [restart.properties for step in steps for restart in step.restarts]
    assert edits.count({"advertised.listeners": None}) == removal_count


def test_empty_list_that_fails_another_configs_rule_is_not_blamed_on_a_new_release():
    assessment = plan(
        configure(CLUSTER, node_id=4, values={"listeners": "PLAINTEXT://c4:9092", "advertised.listeners": ""}),
        version="4.2",
    )
    assert "; Kafka fails to start" in assessment.blockers[0].text


@pytest.mark.parametrize(
    ("values", "exit_code"),
    [
        pytest.param({"num.io.threads": "8"}, PASSED, id="valid"),
        pytest.param({"num.io.threads": "many"}, INCOMPLETE, id="not a number"),
        pytest.param({"log.dirs": ""}, INCOMPLETE, id="no directory"),
        pytest.param({"broker.id": "7"}, INCOMPLETE, id="broker.id differs from node.id"),
        pytest.param({"controller.listener.names": "OTHER"}, INCOMPLETE, id="undefined controller listener"),
    ],
)
def test_file_that_kafka_3_7_rejects_makes_the_check_of_3_6_incomplete(values, exit_code):
    """The planner knows Kafka's config validation only from 3.7 on."""
    facts = build_cluster("3.6", brokers=(4,), dynamic=False)
    assert check_cluster(with_config_file(facts, node_id=2, values=values)).exit_code == exit_code


def test_value_of_a_config_that_earlier_releases_lack_is_left_to_the_operator():
    facts = configure(build_cluster("3.9"), node_id=2, values={"group.streams.max.size": "0"})
    assert summarize(plan(facts, version="4.4")) == ["operator"]


def test_broker_in_zookeeper_mode_is_migrated_before_its_config_is_judged():
    facts = build_cluster("3.9", brokers=(4,), dynamic=False)
    running = {
        "broker.id": "4",
        "listeners": "PLAINTEXT://c4:9092",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": format_voter_list((1, 2, 3)),
        "zookeeper.connect": "z:2181",
        "zookeeper.metadata.migration.enable": "true",
    }
    facts = facts.with_static_configs({4: StaticConfig(current=running, next=running)})
    facts = facts.with_brokers(replace(facts.brokers[4], ranges={"metadata.version": (LEVEL_3_9, LEVEL_3_9)}))
    (step,) = plan(replace(facts, log=replace(facts.log, migration_state=MIGRATION)), version="4.2").steps
    assert "move broker 4 to KRaft mode" in step.about


def test_invalid_value_blocks_only_if_the_node_is_not_known_to_run_with_it():
    values = {"log.retention.ms": "0"}
    assert check_cluster(configure(CLUSTER, node_id=2, values=values)).exit_code == PASSED
    assert check_cluster(with_config_file(CLUSTER, node_id=2, values=values)).exit_code == BLOCKED


def test_brokers_excerpt_is_not_checked():
    report = render_json(
        check_cluster(with_config_file(CLUSTER, node_id=4, values={"controller.listener.names": None}))
    )
    assert report["notChecked"] == [
        "The rules across settings of node 4: its file is only an excerpt; pass the whole file."
    ]


def test_file_without_the_node_id_is_not_checked():
    assert check_cluster(with_config_file(CLUSTER, node_id=2, values={})).exit_code == PASSED
    assert check_cluster(with_config_file(CLUSTER, node_id=2, values={"node.id": None})).exit_code == INCOMPLETE


def test_topic_value_below_a_raised_minimum_is_corrected_before_the_restarts():
    assessment = plan(with_topic_configs(CLUSTER, orders={"segment.bytes": "1000"}), version="4.2")
    correction, rolling_restart, *_ = assessment.steps
    assert "topic_configs_are_accepted" in list_failed_rules(assessment)
    assert "--alter" in correction.command
    assert [restart.node_id for restart in rolling_restart.restarts] == [2, 3, 1, 4]


@pytest.mark.parametrize("values", [{"cleanup.policy": "forever"}, {"delete.retention.ms": "-1"}])
def test_rejected_topic_value_of_unclear_intent_is_left_to_the_operator(values):
    assessment = plan(with_topic_configs(CLUSTER, orders=values), version="4.2")
    assert "topic_configs_are_accepted" in list_failed_rules(assessment)
    assert summarize(assessment) == ["operator"]
