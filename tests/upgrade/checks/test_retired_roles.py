"""Tests the advice for a combined node that has given up one of its roles."""

import pytest

from kafkaproto.common.constants import AUTO_JOIN
from kafkaupgrade import check_health, check_stop
from kafkaupgrade.checks.rules.node_files import files_keep_roles
from kafkaupgrade.facts.members import find_release_ranges
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    build_static_cluster,
    change_controller,
    configure,
    edit_file,
    plan,
    stop,
    summarize,
)
from tests.upgrade.situations import (
    UNREADABLE,
    apply_rule,
    change_broker,
    change_quorum,
    convert_to_copy,
    hide_configs,
    take_configs_from_file,
)

COMBINED = build_cluster("4.1", brokers=(3,), level="3.9")
FENCED = change_broker(COMBINED, 3, fenced=True, running=False)
LEFT_BEHIND = change_broker(FENCED, 3, ranges=find_release_ranges("3.9"))
CONTROLLER_ONLY = {"process.roles": "controller"}
BROKER_ONLY = {"process.roles": "broker"}


def copy_with_controller_file(facts):
    return convert_to_copy(take_configs_from_file(configure(facts, 3, CONTROLLER_ONLY), 3))


@pytest.mark.parametrize(
    ("facts", "is_certain"),
    [
        pytest.param(configure(LEFT_BEHIND, 3, CONTROLLER_ONLY), True, id="live"),
        pytest.param(copy_with_controller_file(LEFT_BEHIND), True, id="file and registrations"),
        pytest.param(copy_with_controller_file(FENCED), False, id="only the file"),
        pytest.param(convert_to_copy(hide_configs(LEFT_BEHIND, 3)), False, id="only the registrations"),
    ],
)
def test_plan_offers_to_unregister_a_retired_broker(facts, is_certain):
    assessment = plan(facts, "4.1")
    assert summarize(assessment) == ["operator"]
    assert all("remove its registration" in finding.advice.text for finding in assessment.blockers)
    (finding,) = apply_rule(files_keep_roles, facts, "4.1")
    assert ("to keep the broker" not in finding.advice.text) is is_certain


def test_unfenced_broker_is_not_taken_for_retired():
    (finding,) = apply_rule(files_keep_roles, copy_with_controller_file(COMBINED))
    assert finding.advice.commands == ()


@pytest.mark.parametrize("facts", [LEFT_BEHIND, hide_configs(FENCED, 3)])
def test_broker_that_is_only_down_is_not_taken_for_retired(facts):
    assert apply_rule(files_keep_roles, convert_to_copy(facts), "4.1") == ()


def test_voter_that_runs_only_as_a_broker_may_be_declared_gone():
    facts = change_controller(configure(COMBINED, 3, {"process.roles": "broker"}), 3, running=False, caught_up=False)
    (finding,) = apply_rule(files_keep_roles, facts)
    assert "--gone 3" in finding.advice.text
    assert summarize(plan(facts, version=None, gone={3}))[0] == "remove-controller"


def check_order(text, *phrases):
    positions = [text.index(phrase) for phrase in phrases]
    assert positions == sorted(positions), text


def test_decision_on_a_dropped_controller_role_gives_the_cost_and_then_the_order():
    facts = edit_file(configure(COMBINED, 3, {AUTO_JOIN: "true"}), 3, BROKER_ONLY | {AUTO_JOIN: None})
    step = plan(facts, version=None, restart_all=True).steps[0]
    steps = ("stop the node", "remove-controller", f"start the node as a broker without {AUTO_JOIN}", "--gone 3")
    check_order(step.about, "Correct it", "With 2 voters left", *steps, "joins again")
    assert step.instructions == ()


def test_auto_join_is_not_mentioned_if_it_is_disabled():
    facts = edit_file(configure(COMBINED, 3, {AUTO_JOIN: "false"}), 3, BROKER_ONLY)
    (finding,) = apply_rule(files_keep_roles, facts)
    assert AUTO_JOIN not in finding.advice.text


def test_stopped_voter_gets_the_command_for_its_removal():
    (finding,) = apply_rule(files_keep_roles, stop(edit_file(COMBINED, 3, BROKER_ONLY), 3))
    (command,) = finding.advice.commands
    assert "remove-controller --controller-id 3" in command
    assert "stop the node" not in finding.advice.text


def test_voter_that_the_majority_needs_is_not_told_to_give_up_its_role():
    (finding,) = apply_rule(files_keep_roles, stop(edit_file(COMBINED, 3, BROKER_ONLY), 2))
    assert "loses its majority" in finding.advice.text
    assert "stop the node" not in finding.advice.text


def test_static_voter_gives_up_its_role_after_the_followers_have_dropped_it():
    facts = edit_file(build_cluster(voters=(1, 2, 3, 4), brokers=(4,), dynamic=False), 4, BROKER_ONLY)
    (finding,) = apply_rule(files_keep_roles, facts)
    check_order(finding.advice.text, "restart nodes 2, 3 without id 4", f"without its id in {VOTERS}", "--gone 4")
    assert "remove-controller" not in finding.advice.text


def test_leader_may_stop_although_a_broker_has_an_id_that_only_it_lists():
    facts = build_static_cluster({1: {1, 2, 3, 4}, 2: {1, 2, 3}, 3: {1, 2, 3}, 4: {1, 2, 3}}, brokers=(4,))
    facts = change_controller(configure(facts, 4, BROKER_ONLY), 4, running=False, caught_up=False)
    assert check_stop(facts, 1).outcome == "passed"


def test_decision_on_a_dropped_broker_role_gives_the_order():
    (finding,) = apply_rule(files_keep_roles, edit_file(COMBINED, 3, CONTROLLER_ONLY))
    check_order(finding.advice.text, "correct it", "reassign", "restart the node", "unregister")


@pytest.mark.parametrize(
    ("facts", "text"),
    [
        (change_controller(FENCED, 3, responds=True), "Running as a controller, but not as a broker"),
        (change_controller(COMBINED, 3, running=False), "Running as a broker, but not as a controller"),
        (
            change_controller(FENCED, 3, responds=UNREADABLE),
            "Fetching the metadata log, but not seen serving as a controller or a broker",
        ),
        (FENCED, "Fetching the metadata log, but not seen serving as a controller or a broker"),
        (change_quorum(FENCED, leader_id=3), "Running as a controller, but not as a broker"),
    ],
)
def test_health_names_only_a_role_that_it_has_seen(facts, text):
    assert [finding.text for finding in check_health(facts).blockers] == [f"{text}: node 3."]
