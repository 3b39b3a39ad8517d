"""Tests the plans for a static quorum whose voters have different ids in controller.quorum.voters.

``lists`` maps each running voter to the ids in its list. The other listed ids are down, and node 1 leads.
"""

import pytest

from kafkaupgrade.checks.rules.node_files import files_keep_static_voters
from kafkaupgrade.checks.rules.voter_lists import static_voter_lists_agree
from kafkaupgrade.planning.readiness import Readiness
from tests.support.upgrade.clusters import (
    BLOCKED,
    VOTERS,
    build_cluster,
    build_static_cluster,
    configure,
    edit_file,
    format_voter_list,
    plan,
    summarize,
)
from tests.upgrade.situations import apply_rule, hide_configs, take_configs_from_file

SHORT = (1, 2, 3)
LONG = (1, 2, 3, 9)
ONE_MORE = {1: set(SHORT), 2: set(LONG), 3: set(SHORT), 9: set(LONG)}


def read_decision(assessment):
    assert summarize(assessment) == ["operator"]
    assert assessment.exit_code == BLOCKED
    return assessment.steps[0].about


def test_equal_lists_get_no_finding():
    assert not apply_rule(static_voter_lists_agree, build_cluster(dynamic=False))


def test_differing_lists_are_named_with_their_nodes():
    [finding] = apply_rule(static_voter_lists_agree, build_static_cluster({1: {1, 2, 3}, 2: {1, 2}, 3: {1, 2, 3}}))
    assert finding.text == f"{VOTERS} differs: ids 1, 2, 3 on nodes 1, 3; ids 1, 2 on node 2."


def test_voter_that_the_leader_lacks_is_added_to_the_brokers_first_and_to_the_leader_last():
    facts = configure(build_static_cluster(ONE_MORE, brokers=(100,)), 100, {VOTERS: format_voter_list(SHORT)})
    assessment = plan(facts)
    assert summarize(assessment) == ["restart 100", "restart 3, 1", "restart 2, 3, 9, 1, 100", "upgrade"]
    edits = [restart.properties for step in assessment.steps[:2] for restart in step.restarts]
    assert edits == [{VOTERS: format_voter_list(LONG)}] * 3
    assert all(step.is_safe for step in assessment.steps)


def test_operator_must_choose_between_adding_and_removing_the_voter():
    triage = plan(build_static_cluster(ONE_MORE)).triage
    assert triage.readiness is Readiness.NEEDS_DECISION
    [decision] = triage.decisions
    assert "adds voter 9 on nodes 1, 3" in decision.advice.text
    assert "--gone 9" in decision.advice.text


def test_edited_files_are_the_choice_and_only_need_restarts():
    facts = build_static_cluster(ONE_MORE)
    for node_id in (1, 3):
        facts = edit_file(facts, node_id, {VOTERS: format_voter_list(LONG)})
    assessment = plan(facts, version=None)
    assert assessment.is_ready
    assert [(restart.node_id, restart.properties) for restart in assessment.steps[0].restarts] == [(3, {}), (1, {})]


@pytest.mark.parametrize("gone_ids", [{9}, {8, 9}])
def test_ids_that_are_declared_gone_need_no_further_decision(gone_ids):
    lists = {1: set(SHORT), 2: {*SHORT, *gone_ids}, 3: set(SHORT)}
    assessment = plan(build_static_cluster(lists), version=None, gone=gone_ids)
    assert assessment.is_ready
    assert summarize(assessment)[0] == "restart 2"


@pytest.mark.parametrize("version", [None, "4.2"])
@pytest.mark.parametrize(
    "lists",
    [
        pytest.param({1: set(SHORT), 2: {*LONG, 8}, 3: set(SHORT)}, id="two more in one list"),
        pytest.param({1: set(SHORT), 2: set(LONG), 3: {*SHORT, 8}}, id="another one in each list"),
        pytest.param({1: set(SHORT), 2: {1, 2, 9}, 3: set(SHORT)}, id="one replaced"),
    ],
)
def test_difference_of_two_voters_always_needs_a_decision(lists, version):
    assert "no voter in common" in read_decision(plan(build_static_cluster(lists), version))


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        (build_static_cluster(ONE_MORE, "3.7"), "needs Kafka 3.8"),
        (take_configs_from_file(build_static_cluster(ONE_MORE), 3), "cannot confirm"),
        (configure(build_static_cluster(ONE_MORE), 2, {VOTERS: f"{format_voter_list(SHORT)},9@x:1"}), "address"),
        (edit_file(build_static_cluster(ONE_MORE), 2, {VOTERS: format_voter_list(SHORT)}), "file drops"),
        (hide_configs(build_static_cluster(ONE_MORE), 9), "cannot confirm that it votes"),
    ],
)
def test_list_that_the_plan_cannot_complete_needs_a_decision(facts, reason):
    assert reason in read_decision(plan(facts))


def test_lists_are_not_completed_if_the_leader_would_change_meanwhile():
    """Without the gone voter 3, the leader needs each other voter that it lists."""
    lists = {1: {1, 2, 3, 4}, 2: {1, 2, 3, 4, 9}, 4: {1, 2, 3, 4}}
    assert "would not outlast" in read_decision(plan(build_static_cluster(lists), gone={3}))


def test_file_that_drops_a_running_voter_leads_to_the_advice_of_gone():
    facts = edit_file(build_cluster(voters=LONG, dynamic=False), 2, {VOTERS: format_voter_list(SHORT)})
    [finding] = apply_rule(files_keep_static_voters, facts)
    assert "plan with --gone 9 before you stop it" in finding.advice.text
