"""Tests whether each node can start after a step, downgrades, and how unknown facts are reported."""

from dataclasses import replace

import pytest

from mockcontroller.planner import Goal, GoalError, Unknown, check_cluster, render_json, render_text
from mockcontroller.upgrade.check import list_all_rules
from mockcontroller.upgrade.facts import Gap, StaticConfig
from mockcontroller.upgrade.members import find_release_ranges
from tests.unit.upgrade.clusters import (
    BLOCKED,
    CLUSTER_ID,
    PASSED,
    Topic,
    build_cluster,
    change_controller,
    configure,
    list_failed_rules,
    plan,
    stop,
    summarize,
    with_topic_configs,
    with_topics,
)

HEALTHY = with_topics(build_cluster(brokers=(4, 5, 6)), orders=Topic((4, 5, 6), min_isr=2))
PLACEHOLDER = Unknown("a placeholder", inherent=True)


def change_log(facts, **changes):
    return replace(facts, log=replace(facts.log, **changes))


@pytest.mark.parametrize(("version", "exit_code"), [(None, PASSED), ("4.1", PASSED), ("4.2", BLOCKED)])
def test_healthy_cluster_gets_a_complete_report_on_one_screen(version, exit_code):
    assessment = check_cluster(HEALTHY, Goal(release_version=version))
    assert assessment.is_complete is True
    assert assessment.warnings == []
    assert assessment.exit_code == exit_code
    assert len(render_text(assessment).splitlines()) <= 24


def test_every_command_pins_the_cluster_id():
    steps = plan(stop(HEALTHY, 3, 6), gone={3, 6}).steps
    commands = [step.command for step in steps if step.command]
    commands += [restart.ok_to_stop for step in steps for restart in step.restarts]
    assert len(commands) == 8
    assert all(f"--expect-cluster-id {CLUSTER_ID}" in command for command in commands)


def test_every_rule_has_a_reason_and_a_source():
    for rule in list_all_rules():
        assert rule.reason.endswith("."), rule.name
        assert rule.source, rule.name


def test_unknown_fact_has_no_truth_value():
    with pytest.raises(TypeError, match="hidden"):
        bool(Unknown("hidden"))


def test_config_at_its_minimum_is_accepted():
    assessment = plan(configure(HEALTHY, node_id=4, values={"num.replica.fetchers": "1"}))
    assert "static_configs_are_accepted" not in list_failed_rules(assessment)
    assert all(step.is_safe for step in assessment.steps)


def test_config_below_its_minimum_is_a_blocker_that_the_plan_corrects():
    assessment = plan(configure(HEALTHY, node_id=4, values={"num.replica.fetchers": "0"}))
    assert "static_configs_are_accepted" in list_failed_rules(assessment)
    assert all(step.is_safe for step in assessment.steps)


def test_invalid_file_of_a_running_node_blocks_its_next_start():
    facts = configure(HEALTHY, node_id=4, values={"log.segment.bytes": "1000"}, only_in_file=True)
    assessment = plan(facts, version=None)
    assert list_failed_rules(assessment) == {"static_configs_are_accepted"}
    assert assessment.steps[0].restarts[0].properties == {"log.segment.bytes": "1048576"}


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
    report = render_json(plan(configure(HEALTHY, node_id, {name: PLACEHOLDER})))
    assert report["complete"] is False


def test_placeholder_that_no_rule_needs_leaves_the_report_complete():
    facts = configure(HEALTHY, node_id=4, values={"ssl.key.password": PLACEHOLDER})
    assert render_json(plan(facts))["complete"] is True


def test_configs_that_the_source_cannot_show_are_assumed_until_the_node_restarts():
    unseen = Unknown("not in a copy", inherent=True)
    facts = HEALTHY.with_static_configs({2: StaticConfig(unseen, unseen)})
    assert "the static configs of node 2" in render_json(check_cluster(facts))["assumptions"][0]
    report = render_json(plan(facts))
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
    assert plan(facts, "4.0").is_complete == is_complete
    assert plan(facts, "3.9").is_complete


def test_node_that_is_down_keeps_its_binaries_until_it_has_a_snapshot():
    facts = change_log(stop(build_cluster("3.9", dynamic=False), 3), has_legacy_level=True)
    start, snapshots, rolling, _ = plan(facts, "4.0").steps
    assert [restart.release for restart in start.restarts] == [None]
    assert [restart.release for restart in snapshots.restarts] == [None, None, None]
    assert [restart.release for restart in rolling.restarts] == ["4.0", "4.0", "4.0"]
    assert all(step.is_safe and not step.outages for step in (start, snapshots, rolling))
    assert {restart["waitForSnapshot"] for restart in snapshots.as_json()["restarts"]} == {True}
    assert {restart["waitForSnapshot"] for restart in rolling.as_json()["restarts"]} == {False}


def test_node_below_the_finalized_level_cannot_start():
    facts = change_controller(stop(HEALTHY, 3), node_id=3, ranges=find_release_ranges("4.0"))
    assert list_failed_rules(check_cluster(facts)) == {"nodes_support_finalized_levels"}
    assert plan(facts, version=None).steps[0].is_safe is False
    assert plan(facts, "4.1").steps[0].is_safe


@pytest.mark.parametrize(("target", "lowest"), [("3.9", "3.9.1"), ("4.1", "4.1.0"), ("4.2", "4.2.1")])
def test_plan_names_the_lowest_suitable_patch_release(target, lowest):
    step = plan(build_cluster("3.8", dynamic=False), target).steps[0]
    assert {(restart.release, restart.minimum_version) for restart in step.restarts} == {(target, lowest)}
    assert f"Kafka {lowest} or a later" in step.about


def test_removed_topic_config_is_deleted_only_for_targets_before_4_3():
    facts = with_topic_configs(build_cluster("3.9"), legacy={"message.format.version": "2.8"})
    deletion = "--delete-config message.format.version"
    assert deletion in plan(facts, "4.2").steps[0].command
    assert deletion not in plan(facts, "4.3").steps[0].command


def test_downgrade_gets_its_command_only_on_request():
    facts = build_cluster("3.9", dynamic=False)
    unrequested = plan(facts, "3.8")
    assert unrequested.exit_code == BLOCKED
    assert summarize(unrequested) == ["operator"]
    assert "is a downgrade, which Kafka allows" in unrequested.blockers[0].text

    requested = plan(facts, "3.8", downgrade=True)
    assert requested.exit_code == PASSED
    assert summarize(requested) == ["downgrade"]
    assert requested.steps[0].command.endswith("downgrade --feature metadata.version=20")
    assert "Kafka 3.8 cannot start until each node has its own snapshot" in requested.warnings[0].text


def test_downgrade_that_loses_metadata_gets_no_command():
    assessment = plan(HEALTHY, "3.9", downgrade=True)
    assert assessment.exit_code == BLOCKED
    assert summarize(assessment) == ["operator"]
    assert "which Kafka does not allow" in assessment.blockers[0].text


@pytest.mark.parametrize("version", [None, "4.2"])
def test_downgrade_needs_a_target_that_is_not_higher(version):
    with pytest.raises(GoalError, match="--downgrade"):
        plan(HEALTHY, version, downgrade=True)


def test_downgrade_raises_nothing_once_the_level_is_reached():
    lacking = replace(HEALTHY, levels={"metadata.version": 27})
    assert plan(lacking, "4.1", downgrade=True).steps == ()
    halfway = replace(HEALTHY, levels={**HEALTHY.levels, "share.version": 1})
    assert plan(halfway, "4.1", downgrade=True).steps[0].command.endswith("downgrade --feature share.version=0")


def test_no_step_is_verified_while_something_readable_was_not_read():
    facts = replace(HEALTHY, gaps=(Gap("records from offset 5 on", Unknown("the log is truncated")),))
    assert {step.is_safe for step in plan(facts).steps} == {None}
