"""Tests what the quorum rules report about the leader, the majority, and the voter lists.

A node's "list" is its controller.quorum.voters. ``voter_lists`` maps each running voter to the ids in its list.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
"""

import uuid

import pytest

from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import quorum
from kafkaupgrade.checks.rules.nodes import nodes_are_running
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    build_controller,
    build_static_cluster,
    change_controller,
    configure,
    format_voter_list,
    stop,
)
from tests.upgrade.situations import (
    apply_rule,
    build_situation,
    change_broker,
    change_quorum,
    convert_to_copy,
    hide_configs,
    list_severities,
    take_configs_from_file,
)

DYNAMIC = build_cluster()
STATIC = build_cluster(dynamic=False)


@pytest.mark.parametrize(
    ("down_ids", "conclusion", "advice"),
    [
        ((3,), "Not responding: voter 3. A majority (2 of 3) responds.", "start node 3"),
        ((2, 3), "Not responding: voters 2, 3. The majority (2 of 3) is lost.", "start the voters"),
    ],
)
def test_quorum_without_a_leader_reports_whether_a_majority_responds(down_ids, conclusion, advice):
    facts = change_quorum(stop(DYNAMIC, *down_ids), has_leader=False)
    [finding] = apply_rule(quorum.quorum_has_leader, facts)
    assert finding.text.endswith(conclusion)
    assert finding.advice.text.startswith(advice)
    assert not finding.outage.unavoidable


def test_copy_is_assumed_to_have_a_leader():
    [finding] = apply_rule(quorum.quorum_has_leader, convert_to_copy(DYNAMIC))
    assert finding.severity is Severity.ASSUMPTION


@pytest.mark.parametrize("state", [{"running": False}, {"caught_up": False}, {"new_directory_id": uuid.UUID(int=7)}])
def test_stop_loses_the_majority_if_another_voter_cannot_vote(state):
    [finding] = apply_rule(quorum.majority_is_caught_up, change_controller(DYNAMIC, node_id=3, **state), stopped_id=2)
    assert finding.severity is Severity.HAZARD
    assert finding.text.endswith("while node 2 is stopped: it needs 2 of 3, and lacks voter 3.")


@pytest.mark.parametrize(
    ("gone", "advice"), [({3}, "a gone voter of a static quorum counts"), (set(), "start voter 3")]
)
def test_advice_on_a_missing_static_voter_depends_on_whether_it_is_gone(gone, advice):
    [finding] = apply_rule(quorum.majority_is_caught_up, stop(STATIC, 3), stopped_id=2, gone=gone)
    assert finding.advice.text.startswith(advice)


def test_vote_of_a_node_that_does_not_list_itself_is_not_relied_on():
    facts = build_static_cluster(voter_lists={1: {1, 2}, 2: {1, 2, 3}, 3: {1, 2}})
    [finding] = apply_rule(quorum.majority_is_caught_up, facts, stopped_id=1)
    assert finding.severity is Severity.NOT_CHECKED
    assert finding.node_ids == (3,)


def test_lost_majority_is_explained_by_the_list_of_a_caught_up_voter():
    facts = build_static_cluster(voter_lists={1: {1, 2, 3}, 2: {1, 2, 3, 4, 5}, 3: {1, 2, 3}})
    facts = change_controller(facts, node_id=2, caught_up=False)
    [finding] = apply_rule(quorum.majority_is_caught_up, facts, stopped_id=1)
    assert "it needs 2 of 3" in finding.text


def test_each_kind_of_impaired_node_gets_its_own_warning():
    facts = stop(build_cluster(brokers=(1,)), 3)
    facts = change_broker(facts, node_id=1, running=False)
    facts = change_controller(facts, node_id=2, caught_up=False)
    assert [finding.text for finding in apply_rule(nodes_are_running, facts)] == [
        "Down: node 3.",
        "Running as a controller, but not as a broker: node 1.",
        "Running, but not caught up with the leader: voter 2.",
    ]


@pytest.mark.parametrize(
    ("level", "target", "severity"),
    [
        pytest.param("3.7-IV0", "4.1", Severity.NOT_CHECKED, id="upgrade with controller registrations"),
        pytest.param("3.7-IV0", None, Severity.ASSUMPTION, id="no upgrade"),
        pytest.param("3.6", "4.1", Severity.ASSUMPTION, id="upgrade before controller registrations"),
    ],
)
def test_unknown_voter_list_matters_to_an_upgrade_once_controllers_register(level, target, severity):
    facts = hide_configs(build_cluster(level=level, dynamic=False), 2)
    findings = apply_rule(quorum.voter_lists_are_known, facts, target)
    assert set(list_severities(findings)) == {severity}


def test_declared_voters_replace_only_the_leaders_unknown_list():
    facts = change_quorum(hide_configs(STATIC, 1, 2), declared_voter_ids=frozenset({1, 2, 3}))
    assert {finding.node_ids for finding in apply_rule(quorum.voter_lists_are_known, facts)} == {(2,)}


@pytest.mark.parametrize(("facts", "voter_ids"), [(STATIC, {1, 2, 3}), (DYNAMIC, set())])
def test_leaders_unknown_list_is_the_voter_set_only_in_a_static_quorum(facts, voter_ids):
    assert build_situation(hide_configs(facts, 1)).list_configured_voters(1) == voter_ids


def test_static_voter_may_still_count_a_voter_that_its_file_has_dropped():
    facts = take_configs_from_file(configure(STATIC, node_id=2, values={VOTERS: format_voter_list([1, 2])}), node_id=2)
    assert build_situation(facts).list_configured_voters(2) == {1, 2, 3}


@pytest.mark.parametrize(("facts", "voter_ids"), [(STATIC, {1, 2, 3, 4}), (DYNAMIC, {1, 2, 3})])
def test_followers_list_adds_voters_only_to_a_static_quorum(facts, voter_ids):
    facts = configure(facts, node_id=2, values={VOTERS: format_voter_list([1, 2, 3, 4])})
    assert build_situation(facts).voter_ids == voter_ids


def test_running_observer_is_not_a_voter():
    facts = DYNAMIC.with_controllers(build_controller(4, "4.1"))
    assert not build_situation(facts).members[4].is_voter
