"""Tests what a report contains, both for a fully known cluster and when facts are unknown.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* An `Unknown` fact is ``inherent`` if the planner's input does not show it, as opposed to a failed read.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, Unknown, check_cluster, render_json, render_text
from kafkaupgrade.checks.rule_sets import list_all_rules
from kafkaupgrade.facts.cluster import Gap, StaticConfig
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import (
    BLOCKED,
    CLUSTER_ID,
    PASSED,
    Topic,
    build_cluster,
    configure,
    plan,
    stop,
    with_topics,
)

HEALTHY = with_topics(build_cluster(brokers=(4, 5, 6)), orders=Topic(replicas=(4, 5, 6), min_isr=2))
PLACEHOLDER = Unknown("a placeholder", inherent=True)
SCREEN_LINES = 24


@pytest.mark.parametrize(
    ("version", "exit_code"),
    [
        pytest.param(None, PASSED, id="no target"),
        pytest.param("4.1", PASSED, id="present release"),
        pytest.param("4.2", BLOCKED, id="target needs new binaries"),
    ],
)
def test_healthy_cluster_gets_a_complete_report_on_one_screen(version, exit_code):
    assessment = check_cluster(HEALTHY, Goal(release_version=version))
    assert assessment.is_complete is True
    assert assessment.warnings == []
    assert assessment.exit_code == exit_code
    assert len(render_text(assessment).splitlines()) <= SCREEN_LINES


def test_every_command_pins_the_cluster_id():
    steps = plan(stop(HEALTHY, 3, 6), version="4.2", gone={3, 6}).steps
    commands = [step.command for step in steps if step.command]
    commands += [restart.ok_to_stop for step in steps for restart in step.restarts]
    assert len(commands) == 8, "four changes to the cluster, and a stop check for each of the four remaining nodes"
    assert all(f"--expect-cluster-id {CLUSTER_ID}" in command for command in commands)


def test_every_rule_has_a_reason_and_a_source():
    for rule in list_all_rules():
        assert rule.reason.endswith("."), rule.name
        assert rule.source, rule.name


def test_unknown_fact_has_no_truth_value():
    with pytest.raises(TypeError, match="hidden"):
        bool(Unknown("hidden"))


@pytest.mark.parametrize(
    ("node_id", "name"),
    [
        (4, "num.replica.fetchers"),
        (4, "listener.name.a.oauthbearer.sasl.server.callback.handler.class"),
        (2, "controller.quorum.voters"),
        (2, "listeners"),
    ],
)
def test_placeholder_that_a_rule_needs_makes_the_report_incomplete(node_id, name):
    report = render_json(plan(configure(HEALTHY, node_id, {name: PLACEHOLDER}), version="4.2"))
    assert report["complete"] is False


def test_placeholder_that_no_rule_needs_leaves_the_report_complete():
    facts = configure(HEALTHY, node_id=4, values={"ssl.key.password": PLACEHOLDER})
    assert render_json(plan(facts, version="4.2"))["complete"] is True


def test_configs_that_the_source_cannot_show_are_assumed_until_the_node_restarts():
    unseen = Unknown("not in a copy", inherent=True)
    facts = HEALTHY.with_static_configs({2: StaticConfig(current=unseen, next=unseen)})
    assert "the static configs of node 2" in render_json(check_cluster(facts))["assumptions"][0]
    report = render_json(plan(facts, version="4.2"))
    assert report["notChecked"] == ["The static configs of node 2: not in a copy."]
    assert not any("node 2" in assumption for assumption in report["assumptions"])
    assert report["plan"][0]["safe"] is None


@pytest.mark.parametrize(
    ("dynamic", "has_snapshot", "is_complete"),
    [
        pytest.param(False, True, False, id="static quorum with a snapshot"),
        pytest.param(False, False, True, id="whole log is visible"),
        pytest.param(True, True, True, id="dynamic quorum"),
    ],
)
def test_other_nodes_snapshots_are_not_checked_when_crossing_4_0(dynamic, has_snapshot, is_complete):
    facts = change_log(build_cluster("3.9", dynamic=dynamic), begins_with_snapshot=has_snapshot)
    assert plan(facts, version="4.0").is_complete == is_complete
    assert plan(facts, version="3.9").is_complete


def test_no_step_is_verified_while_something_readable_was_not_read():
    facts = replace(HEALTHY, gaps=(Gap("records from offset 5 on", Unknown("the log is truncated")),))
    assert {step.is_safe for step in plan(facts, version="4.2").steps} == {None}
