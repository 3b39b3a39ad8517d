"""Tests the voters during a plan: the majority, their lists, and the conversion of a static quorum."""

import re
import uuid
from dataclasses import replace

import pytest

from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.planner import GoalError, Unknown, check_stop, render_text
from mockcontroller.upgrade.facts import StaticConfig
from tests.unit.upgrade.clusters import (
    AVOIDABLE,
    BLOCKED,
    INCOMPLETE,
    PASSED,
    UNAVOIDABLE,
    VOTERS,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    format_voter_list,
    list_failed_rules,
    list_outages,
    plan,
    stop,
    summarize,
)

OPEN_RANGES = {"metadata.version": (1, 32767), "share.version": (0, 32767), "streams.version": (0, 32767)}


def list_features(assessment):
    return {update.feature for step in assessment.steps for update in step.updates}


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("count", [1, 2])
def test_quorum_below_three_loses_its_leader_in_each_restart(dynamic, count):
    assessment = plan(build_cluster(voters=range(1, count + 1), dynamic=dynamic))
    step, _ = assessment.steps
    expected = {(node_id, "quorum", UNAVOIDABLE) for node_id in range(1, count + 1)}
    assert list_outages(assessment) == expected
    assert step.is_safe
    assert all("--accept-unavoidable" in restart.ok_to_stop for restart in step.restarts)
    assert step.restarts[-1].node_id == 1


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("count", [3, 4, 5])
def test_quorum_of_three_or_more_restarts_without_an_outage(dynamic, count):
    assessment = plan(build_cluster(voters=range(1, count + 1), dynamic=dynamic))
    step, _ = assessment.steps
    assert list_outages(assessment) == set()
    assert step.is_safe
    assert not any("--accept-unavoidable" in restart.ok_to_stop for restart in step.restarts)
    assert step.restarts[-1].node_id == 1


@pytest.mark.parametrize(("voters", "gone"), [((1, 2, 3, 4), {4}), ((1, 2, 3, 4, 5), {4, 5})])
def test_gone_dynamic_voters_are_removed_before_the_restarts(voters, gone):
    assessment = plan(stop(build_cluster(voters=voters), *gone), gone=gone)
    first_steps = ["remove-controller"] * len(gone) + [[2, 3, 1]]
    assert summarize(assessment)[: len(first_steps)] == first_steps
    assert list_outages(assessment) == set()


def test_voter_that_is_down_is_started_before_another_is_stopped():
    assessment = plan(stop(build_cluster(), 3))
    assert summarize(assessment) == [[3, 2, 1], "upgrade"]
    assert [restart.ok_to_stop is None for restart in assessment.steps[0].restarts] == [True, False, False]
    assert list_outages(assessment) == set()


def test_gone_static_voter_makes_the_first_restart_an_avoidable_outage():
    assessment = plan(stop(build_cluster(dynamic=False), 3), gone={3})
    assert list_outages(assessment) == {(2, "quorum", AVOIDABLE), (1, "quorum", UNAVOIDABLE)}
    assert assessment.steps[0].is_safe is False
    assert "start a newly formatted controller with its id" in render_text(assessment)


def test_kafka_3_7_cannot_drop_a_static_voter():
    facts = stop(build_cluster("3.7", voters=(1, 2, 3, 4, 5), dynamic=False), 5)
    assert list_failed_rules(plan(facts, "3.7", gone={5})) == {"voter_list_may_change"}
    assert "Do not take this step" in render_text(plan(facts, "3.7", gone={5}))
    assert all(step.is_safe for step in plan(facts, "3.8", gone={5}).steps)


def test_replaced_disk_is_repaired_before_any_restart():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=uuid.UUID(int=99))
    assessment = plan(facts)
    assert summarize(assessment) == ["repair-voter", [2, 3, 1], "upgrade"]
    assert assessment.steps[0].repair == (3, uuid.UUID(int=3), uuid.UUID(int=99))
    assert list_outages(assessment) == set()


def test_only_the_voter_with_a_replaced_disk_may_be_stopped():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=uuid.UUID(int=99))
    assert check_stop(facts, node_id=1).exit_code == BLOCKED
    assert check_stop(facts, node_id=2).exit_code == BLOCKED
    assert check_stop(facts, node_id=3).exit_code == PASSED


def test_voter_with_a_replaced_disk_cannot_be_declared_gone():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=uuid.UUID(int=99))
    with pytest.raises(GoalError, match="new directory"):
        plan(facts, gone={3})


def test_lagging_voter_does_not_count_until_it_has_caught_up():
    facts = change_controller(build_cluster(), node_id=3, caught_up=False)
    assert check_stop(facts, node_id=1).exit_code == BLOCKED
    assert check_stop(facts, node_id=2).exit_code == BLOCKED
    assert check_stop(facts, node_id=3).exit_code == PASSED
    assert list_outages(plan(facts)) == set()


@pytest.mark.parametrize(
    ("caught_up", "exit_code"), [(True, PASSED), (False, BLOCKED), (Unknown("hidden"), INCOMPLETE)]
)
def test_shorter_static_list_helps_only_if_its_owner_can_lead(caught_up, exit_code):
    facts = build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False).with_controllers(build_controller(9, "4.1"))
    facts = stop(facts, 5, 9)
    for node_id in (1, 2, 3):
        facts = configure(facts, node_id, {VOTERS: format_voter_list((1, 2, 3, 4, 5, 9))})
    facts = configure(facts, node_id=4, values={VOTERS: format_voter_list((1, 2, 4))})
    assert check_stop(change_controller(facts, node_id=4, caught_up=caught_up), node_id=3).exit_code == exit_code


@pytest.mark.parametrize(("voters", "exit_code"), [((1, 2, 3), INCOMPLETE), ((1, 2, 3, 4, 5), PASSED)])
def test_voter_of_unknown_state_makes_a_stop_incomplete_only_if_it_is_needed(voters, exit_code):
    hidden = Unknown("hidden")
    facts = change_controller(build_cluster(voters=voters), node_id=3, running=hidden, caught_up=hidden)
    assert check_stop(facts, node_id=1).exit_code == exit_code


def test_node_that_fetched_a_moment_ago_is_not_gone():
    facts = stop(build_cluster(), 3)
    with pytest.raises(GoalError, match="retry after 10 s"):
        plan(change_controller(facts, node_id=3, last_fetch_age_ms=9_999), gone={3})
    assert plan(change_controller(facts, node_id=3, last_fetch_age_ms=10_000), gone={3}).steps


@pytest.mark.parametrize("dynamic", [False, True])
def test_id_in_a_followers_list_blocks_under_that_leader(dynamic):
    facts = build_cluster("4.2", level="4.1", dynamic=dynamic)
    facts = facts.with_controllers(replace(build_controller(9, "4.2"), registered=None, running=False, caught_up=False))
    for follower in (2, 3):
        facts = configure(facts, follower, {VOTERS: format_voter_list((1, 2, 3, 9))})
    assessment = plan(facts, gone={9})
    assert "every_voter_accepts_target" in list_failed_rules(assessment)
    drops = [(restart.node_id, restart.drop_voters) for restart in assessment.steps[0].restarts]
    assert drops == [(2, (9,)), (3, (9,))]
    assert all(step.is_safe and not step.obstacles for step in assessment.steps)
    assert plan(facts, gone={9}, predicts_kafka=True).exit_code == PASSED


def test_list_that_would_become_empty_is_replaced_by_bootstrap_servers():
    facts = build_cluster("4.2", level="4.1").with_controllers(build_controller(9, "4.2"))
    facts = configure(
        stop(facts, 9), node_id=2, values={VOTERS: "9@c9:9093", "controller.quorum.bootstrap.servers": ""}
    )
    (restart,) = plan(facts).steps[0].restarts
    assert restart.properties == {"controller.quorum.bootstrap.servers": "c1:9093,c2:9093,c3:9093"}


@pytest.mark.parametrize("voters", [(1, 2, 3), (1, 2)])
@pytest.mark.parametrize("patched", [False, True])
def test_marked_controller_that_still_runs_must_support_the_level(voters, patched):
    facts = build_cluster("4.2", level="4.1", voters=voters).with_controllers(build_controller(3, "4.1"))
    facts = change_controller(facts, node_id=3, decommissioned=True, registered=OPEN_RANGES)
    facts = facts.with_controllers(*(replace(controller, patched=patched) for controller in facts.controllers.values()))
    assessment = plan(facts, predicts_kafka=True)
    assert "Although marked as decommissioned" in assessment.blockers[0].text
    assert summarize(assessment) == [[3], "upgrade"]


def test_static_quorum_is_converted_only_on_request():
    facts = build_cluster(dynamic=False)
    unrequested = plan(facts)
    assert "kraft.version" not in list_features(unrequested)
    assert "--release-version" not in unrequested.steps[-1].command
    assert "would make this static quorum dynamic" in unrequested.warnings[0].text
    assert "kraft.version" in list_features(plan(facts, dynamic_quorum=True))
    assert list_features(plan(facts, None, dynamic_quorum=True)) == {"kraft.version"}


def test_finalization_after_restarts_waits_for_its_dry_run():
    assessment = plan(build_cluster())
    restart, finalization = (step.as_json() for step in assessment.steps)
    assert restart["dryRun"] is None
    assert finalization["dryRun"] == f"{finalization['command']} --dry-run"
    lines = [line.strip() for line in render_text(assessment).splitlines()]
    assert lines.index(finalization["dryRun"]) + 1 == lines.index(finalization["command"])
    assert "If it keeps failing, make a new plan." in " ".join(lines)


def test_finalization_without_restarts_has_no_dry_run():
    (finalization,) = plan(build_cluster("4.2", level="4.1")).steps
    assert finalization.dry_run is None


def test_restarted_voters_get_time_to_report_only_before_a_conversion():
    facts = build_cluster(dynamic=False)
    assert [step.as_json()["pauseSeconds"] for step in plan(facts, dynamic_quorum=True).steps] == [10, 0]
    assert not any(step.pause_s for step in plan(facts).steps)


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"advertised.listeners": "CONTROLLER://localhost:9093"}, "advertises localhost:9093"),
        ({"listeners": "CONTROLLER://0.0.0.0:9093"}, "listens on 0.0.0.0:9093"),
        ({"listeners": "CONTROLLER://:9093"}, "CONTROLLER://c2:9093 in advertised.listeners"),
        ({"advertised.listeners": Unknown("a placeholder", inherent=True)}, "static despite --dynamic-quorum"),
        ({VOTERS: Unknown("a placeholder", inherent=True)}, "a placeholder"),
    ],
)
def test_unverified_endpoint_prevents_the_conversion(values, message):
    assessment = plan(configure(build_cluster(dynamic=False), node_id=2, values=values), dynamic_quorum=True)
    assert "kraft.version" not in list_features(assessment)
    assert assessment.exit_code == BLOCKED
    assert message in render_text(assessment)


def test_corrected_file_does_not_help_until_the_voter_has_restarted():
    facts = build_cluster("4.2", level="4.1", dynamic=False)
    facts = change_controller(facts, node_id=2, endpoints=(Endpoint("CONTROLLER", "localhost", 9093),))
    assert list_failed_rules(plan(facts, dynamic_quorum=True)) == {"conversion_is_safe"}


def test_kafka_4_0_cannot_convert():
    assessment = plan(build_cluster("4.0", level="3.9", dynamic=False), "4.0", dynamic_quorum=True)
    assert list_failed_rules(assessment) == {"conversion_is_safe"}
    assert "kraft.version" not in list_features(assessment)


def test_strimzi_stays_static_and_gets_its_own_fields():
    facts = build_cluster("4.0", dynamic=False, listener="CONTROLPLANE-9090")
    facts = stop(facts.with_controllers(build_controller(9, "3.9")), 9)
    assessment = plan(facts, "4.1", dynamic_quorum=True)
    restart, decommission, finalization = assessment.steps
    assert "kraft.version" not in list_features(assessment)
    assert "spec.kafka.version to 4.1.0" in restart.about
    assert "Strimzi may finalize" in decommission.about
    assert "spec.kafka.metadataVersion to 4.1-IV1" in finalization.about


def test_nothing_is_planned_while_no_leader_is_reached():
    facts = build_cluster(brokers=(4,))
    facts = replace(facts, quorum=replace(facts.quorum, has_leader=Unknown("no response")))
    assessment = plan(facts, gone={4})
    assert summarize(assessment) == ["operator"]
    assert assessment.steps[0].needs_decision is True


def test_voter_whose_list_is_unknown_drops_what_the_others_do():
    unread = Unknown("it is down", inherent=True)
    facts = stop(build_cluster("4.2", level="4.1").with_controllers(build_controller(9, "4.2")), 3, 9)
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list((1, 2, 3, 9))})
    facts = facts.with_static_configs({3: StaticConfig(unread, unread)})
    drops = [(restart.node_id, restart.drop_voters) for restart in plan(facts).steps[0].restarts]
    assert drops == [(3, (9,)), (2, (9,))]
    assert plan(facts).steps[-1].is_safe is None


@pytest.mark.parametrize(("roles", "decommission_count"), [("broker,controller", 0), ("broker", 1)])
def test_stopped_observer_is_decommissioned_only_if_it_has_lost_the_controller_role(roles, decommission_count):
    facts = stop(build_cluster(brokers=(7,)).with_controllers(build_controller(7, "4.1")), 7)
    assessment = plan(configure(facts, node_id=7, values={"process.roles": roles}))
    assert summarize(assessment).count("decommission-controller") == decommission_count
    assert not assessment.steps[-1].obstacles


def test_leader_of_a_growing_static_quorum_can_restart_last():
    facts = build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False)
    facts = configure(facts, node_id=1, values={VOTERS: format_voter_list((1, 2, 3))})
    facts = replace(facts, quorum=replace(facts.quorum, voters=facts.quorum.voters[:3]))
    assert check_stop(facts, node_id=1).exit_code == PASSED


def build_copy(voters, *, dynamic):
    """Combined nodes whose brokers are fenced, in files that cannot show which controllers run."""
    unseen = Unknown("not in a copy", inherent=True)
    facts = stop(build_cluster(voters=voters, brokers=voters, dynamic=dynamic), *voters)
    for node_id in voters:
        facts = change_controller(facts, node_id, running=unseen, caught_up=unseen)
    return replace(facts, quorum=replace(facts.quorum, has_leader=unseen))


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("voters", [(1,), (1, 2)])
def test_copy_does_not_suggest_gone_for_voters_that_the_majority_needs(voters, dynamic):
    facts = build_copy(voters, dynamic=dynamic)
    assert "--gone" not in render_text(plan(facts))
    with pytest.raises(GoalError, match="not a majority"):
        plan(facts, gone=frozenset({1}))


@pytest.mark.parametrize("dynamic", [False, True])
def test_copy_does_not_suggest_all_voters_as_gone_at_once(dynamic):
    report = render_text(plan(build_copy((1, 2, 3), dynamic=dynamic)))
    assert set(re.findall(r"--gone (\w[\w,]*)", report)) == {"ID"}


def test_copy_does_not_suggest_gone_for_the_only_voter_whose_file_lists_others():
    facts = configure(build_copy((1,), dynamic=False), node_id=1, values={VOTERS: format_voter_list((1, 2, 3))})
    assert "--gone 1" not in render_text(plan(facts))
    with pytest.raises(GoalError, match="not a majority"):
        plan(facts, gone=frozenset({1}))
