"""Tests the rules that compare a node's directory id and quorum-state with the cluster and with its file."""

import uuid
from dataclasses import replace

import pytest

from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.addresses import stored_ids_match
from kafkaupgrade.checks.rules.configs import voter_list_may_change
from kafkaupgrade.checks.rules.quorum import majority_is_caught_up, quorum_has_leader
from kafkaupgrade.facts.cluster import StoredState
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    change_controller,
    configure,
    format_voter_list,
    plan,
    stop,
    summarize,
)
from tests.upgrade.situations import (
    UNOBSERVABLE,
    apply_rule,
    change_quorum,
    convert_to_copy,
    list_severities,
    take_configs_from_file,
)

NEW_DISK = StoredState("meta.properties", uuid.UUID(int=99), voter_ids=None)
THREE_VOTERS = StoredState("meta.properties", directory_id=None, voter_ids=frozenset({1, 2, 3}))


def build_down_node(listed_ids, state=None, node_id=2):
    """Build a static 3.7 cluster with a node that is down, and whose file lists these voters."""
    facts = stop(build_cluster("3.7", brokers=(4,), dynamic=False), node_id)
    facts = configure(facts, 4, {"listeners": "PLAINTEXT://c4:9092"})
    facts = configure(facts, node_id, {VOTERS: format_voter_list(listed_ids)})
    return replace(take_configs_from_file(facts, node_id), stored_states={node_id: state} if state else {})


@pytest.mark.parametrize(
    ("listed_ids", "state", "target", "severities"),
    [
        ((1, 2, 3, 5), THREE_VOTERS, None, [Severity.HAZARD]),
        ((1, 2), THREE_VOTERS, None, [Severity.HAZARD]),
        ((1, 2, 3), THREE_VOTERS, None, []),
        ((1, 2, 3, 5), THREE_VOTERS, "3.9", []),
        ((1, 2, 3, 5), None, None, [Severity.NOT_CHECKED]),
        ((1, 2, 3), None, None, [Severity.ASSUMPTION]),
    ],
)
def test_file_is_compared_with_quorum_state_before_3_8(listed_ids, state, target, severities):
    assert list_severities(apply_rule(voter_list_may_change, build_down_node(listed_ids, state), target)) == severities


def test_changed_list_of_an_unknown_release_is_not_checked():
    facts = change_controller(build_down_node((1, 2), THREE_VOTERS), 2, ranges=UNOBSERVABLE)
    assert list_severities(apply_rule(voter_list_may_change, facts)) == [Severity.NOT_CHECKED]


def test_start_of_an_old_broker_is_not_verified_without_its_quorum_state():
    (start,) = plan(build_down_node((1, 2, 3), node_id=4), version=None).steps
    findings = [finding for finding in start.findings if finding.rule == voter_list_may_change.name]
    assert list_severities(findings) == [Severity.NOT_CHECKED]


@pytest.mark.parametrize(
    ("node_ids", "remedy"), [((3,), "2 of voters 1, 2: start them"), ((2, 3), "restore the original directories")]
)
def test_plan_from_files_ends_at_voters_with_new_directories(node_ids, remedy):
    assessment = plan(replace(convert_to_copy(build_cluster()), stored_states=dict.fromkeys(node_ids, NEW_DISK)))
    (finding,) = [finding for finding in assessment.blockers if finding.rule == stored_ids_match.name]
    assert finding.node_ids == node_ids
    assert remedy in finding.advice.text
    assert summarize(assessment) == ["operator"]


def test_id_that_may_belong_to_a_data_directory_is_not_checked():
    facts = replace(stop(build_cluster(), 3), stored_states={3: NEW_DISK._replace(is_certain=False)})
    assert list_severities(apply_rule(stored_ids_match, facts)) == [Severity.NOT_CHECKED]


def test_view_of_the_leader_takes_precedence_over_a_file():
    assert apply_rule(stored_ids_match, replace(build_cluster(), stored_states={3: NEW_DISK})) == ()


def test_leaderless_majority_is_advised_to_start_the_missing_voter():
    (finding,) = apply_rule(quorum_has_leader, change_quorum(stop(build_cluster(), 1), has_leader=False))
    assert finding.advice.text.startswith("start node 1")


@pytest.mark.parametrize("changes", [{"new_directory_id": NEW_DISK.directory_id}, {"caught_up": False}])
def test_stop_does_not_advise_starting_a_running_voter(changes):
    (finding,) = apply_rule(majority_is_caught_up, change_controller(build_cluster(), 3, **changes), stopped_id=1)
    assert "start" not in finding.advice.text
