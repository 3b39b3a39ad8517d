"""Tests configs that the target rejects, by the planner's own rules and by the verdicts of its binaries."""

from dataclasses import replace

import pytest

from mockcontroller.metadata.configs import ALL_BROKERS
from mockcontroller.metadata.features import MIGRATION
from mockcontroller.planner import Goal, Unknown, check_cluster, render_json
from mockcontroller.upgrade.facts import DynamicConfigs, StaticConfig
from mockcontroller.upgrade.verdicts import BinaryVerdicts, Objection
from tests.unit.upgrade.clusters import (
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
BINARIES = "binaries_accept_their_inputs"


def read_from_file(facts, node_id, values):
    """Make a node's configs known only from its file, with these changes. None removes a line."""
    written = {**facts.static_configs[node_id].next, "node.id": str(node_id), **values}
    written = {name: value for name, value in written.items() if value is not None}
    return facts.with_static_configs({node_id: StaticConfig(written, written, is_from_file=True)})


def with_verdicts(facts, release="4.2", nodes=(), topics=(), log=()):
    return replace(facts, verdicts=BinaryVerdicts(release, dict(nodes), topics, log))


def test_empty_entry_is_removed_only_for_a_target_that_rejects_it():
    facts = configure(build_cluster("4.0"), node_id=2, values={"listeners": "CONTROLLER://c2:9093,"})
    assert "static_configs_are_accepted" not in list_failed_rules(plan(facts, "4.1"))
    assessment = plan(facts, "4.2")
    assert "from 4.2 on, Kafka fails to start" in assessment.blockers[0].text
    assert assessment.steps[0].restarts[0].properties == {"listeners": "CONTROLLER://c2:9093"}
    assert all(step.is_safe for step in assessment.steps)


def test_rejection_that_another_one_hides_is_corrected_too():
    values = {"controller.listener.names": "CONTROLLER,", "inter.broker.listener.name": "CONTROLLER", "node.id": "2"}
    facts = configure(build_cluster("3.9"), node_id=2, values=values)
    corrected = {"controller.listener.names": "CONTROLLER", "inter.broker.listener.name": None}
    assert plan(facts).steps[0].restarts[0].properties == corrected
    assert all(step.is_safe for step in plan(facts).steps)
    assert all(step.is_safe for step in plan(edit_file(facts, node_id=2, values=corrected)).steps)


def test_value_that_only_the_operator_can_correct_ends_the_plan():
    assessment = plan(configure(build_cluster("4.0"), node_id=2, values={"group.streams.session.timeout.ms": "1"}))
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
    assert summarize(plan(read_from_file(CLUSTER, node_id=2, values={name: value}))) == ["operator"]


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
    assessment = plan(replace(CLUSTER, dynamic_configs=DynamicConfigs({ALL_BROKERS: {name: "0"}})))
    assert any(name in warning.text for warning in assessment.warnings)
    assert len(list_commands_with(assessment, name)) == fix_count


@pytest.mark.parametrize(
    ("name", "value"), [("log.segment.bytes", "1000"), ("log.message.timestamp.difference.max.ms", "5")]
)
@pytest.mark.parametrize(("release", "fix_count"), [("3.9", 1), ("4.1", 0)], ids=["in effect", "ignored"])
def test_dynamic_value_that_the_brokers_already_ignore_is_not_put_into_effect(name, value, release, fix_count):
    facts = replace(build_cluster(release, brokers=(4,)), dynamic_configs=DynamicConfigs({ALL_BROKERS: {name: value}}))
    assessment = plan(facts, "4.3")
    assert any(name in warning.text for warning in assessment.warnings)
    assert len(list_commands_with(assessment, "--add-config")) == fix_count


@pytest.mark.parametrize(("node_id", "removal_count"), [(2, 1), (4, 0)], ids=["controller", "broker"])
def test_empty_advertised_listeners_are_removed_only_from_a_controller(node_id, removal_count):
    steps = plan(configure(CLUSTER, node_id, {"advertised.listeners": ""})).steps
    edits = [restart.properties for step in steps for restart in step.restarts]
    assert edits.count({"advertised.listeners": None}) == removal_count


def test_empty_list_that_fails_another_configs_rule_is_not_blamed_on_a_new_release():
    assessment = plan(
        configure(CLUSTER, node_id=4, values={"listeners": "PLAINTEXT://c4:9092", "advertised.listeners": ""})
    )
    assert "; Kafka fails to start" in assessment.blockers[0].text


@pytest.mark.parametrize(
    ("values", "exit_code"),
    [
        ({"num.io.threads": "8"}, PASSED),
        ({"num.io.threads": "many"}, INCOMPLETE),
        ({"log.dirs": ""}, INCOMPLETE),
        ({"broker.id": "7"}, INCOMPLETE),
        ({"controller.listener.names": "OTHER"}, INCOMPLETE),
    ],
)
def test_file_that_the_oldest_measured_release_rejects_is_not_checked_for_an_earlier_one(values, exit_code):
    facts = build_cluster("3.6", brokers=(4,), dynamic=False)
    assert check_cluster(read_from_file(facts, node_id=2, values=values)).exit_code == exit_code


def test_value_of_a_config_that_earlier_releases_lack_is_left_to_the_operator():
    facts = configure(build_cluster("3.9"), node_id=2, values={"group.streams.max.size": "0"})
    assert summarize(plan(facts, "4.4")) == ["operator"]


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
    facts = facts.with_static_configs({4: StaticConfig(running, running)})
    facts = facts.with_brokers(replace(facts.brokers[4], ranges={"metadata.version": (21, 21)}))
    (step,) = plan(replace(facts, log=replace(facts.log, migration_state=MIGRATION))).steps
    assert "move broker 4 to KRaft mode" in step.about


def test_rule_that_a_running_node_violates_counts_only_for_a_file():
    values = {"log.retention.ms": "0"}
    assert check_cluster(configure(CLUSTER, node_id=2, values=values)).exit_code == PASSED
    assert check_cluster(read_from_file(CLUSTER, node_id=2, values=values)).exit_code == BLOCKED


def test_brokers_excerpt_is_not_checked():
    report = render_json(check_cluster(read_from_file(CLUSTER, node_id=4, values={"controller.listener.names": None})))
    assert report["notChecked"] == [
        "The rules across settings of node 4: its file is only an excerpt; pass the whole file."
    ]


def test_file_without_the_node_id_is_not_checked():
    assert check_cluster(read_from_file(CLUSTER, node_id=2, values={})).exit_code == PASSED
    assert check_cluster(read_from_file(CLUSTER, node_id=2, values={"node.id": None})).exit_code == INCOMPLETE


def test_topic_value_below_a_raised_minimum_is_corrected_before_the_restarts():
    assessment = plan(with_topic_configs(CLUSTER, orders={"segment.bytes": "1000"}))
    correction, rolling_restart, *_ = assessment.steps
    assert "topic_configs_are_accepted" in list_failed_rules(assessment)
    assert "--alter" in correction.command
    assert [restart.node_id for restart in rolling_restart.restarts] == [2, 3, 1, 4]


@pytest.mark.parametrize("values", [{"cleanup.policy": "forever"}, {"delete.retention.ms": "-1"}])
def test_rejected_topic_value_of_unclear_intent_is_left_to_the_operator(values):
    assessment = plan(with_topic_configs(CLUSTER, orders=values))
    assert "topic_configs_are_accepted" in list_failed_rules(assessment)
    assert summarize(assessment) == ["operator"]


@pytest.mark.parametrize(("facts", "count"), [(CLUSTER, 1), (with_verdicts(CLUSTER), 0)])
def test_report_suggests_kafka_home_once_unless_it_was_used(facts, count):
    assumptions = render_json(plan(facts))["assumptions"]
    suggestions = [line for line in assumptions if "--kafka-home" in line]
    assert len(suggestions) == count


@pytest.mark.parametrize(
    "verdicts",
    [
        {"nodes": {4: (Objection("acme.limit", "too high"),)}},
        {"topics": (Objection("acme.limit", "too high", ("orders",)),)},
        {"log": (Objection("offset 7", "too high"),)},
    ],
)
def test_rejection_that_no_step_corrects_ends_the_plan(verdicts):
    assessment = plan(with_verdicts(CLUSTER, **verdicts))
    assert BINARIES in list_failed_rules(assessment)
    assert summarize(assessment) == ["operator"]


def test_rejection_that_a_step_corrects_leaves_the_rest_unverified():
    facts = configure(CLUSTER, node_id=4, values={"num.replica.fetchers": "0"})
    assessment = plan(with_verdicts(facts, nodes={4: (Objection("num.replica.fetchers", "too low"),)}))
    assert summarize(assessment) == [[2, 3, 1, 4], "upgrade"]
    assert assessment.steps[0].is_safe is None


def test_older_binaries_that_no_node_gets_only_warn():
    facts = with_verdicts(build_cluster("4.2", level="4.1"), "4.1", log=(Objection("offset 7", "unknown level"),))
    assessment = check_cluster(facts, Goal(release_version="4.1"))
    assert assessment.exit_code == PASSED
    assert "offset 7" in assessment.warnings[0].text


@pytest.mark.parametrize(
    "verdicts", [{"release": "4.2"}, {"release": "4.1", "nodes": {4: (Objection("a", Unknown("b")),)}}]
)
def test_check_is_incomplete_without_a_verdict_of_the_target(verdicts):
    assert check_cluster(with_verdicts(CLUSTER, **verdicts), Goal(release_version="4.1")).exit_code == INCOMPLETE
