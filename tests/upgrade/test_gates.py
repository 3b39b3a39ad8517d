"""Tests the verdicts of the gates on constructed facts: voters 1 to 3 of which 1 leads, and brokers 4 to 6."""

from dataclasses import replace

import pytest

from kafkaupgrade import GoalError, Tolerances, check_cluster, check_health, check_stop, render_json, render_text
from kafkaupgrade.facts.members import find_release_ranges
from tests.support.upgrade.clusters import (
    BLOCKED,
    INCOMPLETE,
    PASSED,
    VOTERS,
    build_cluster,
    change_controller,
    configure,
    format_voter_list,
    list_failed_rules,
    stop,
)
from tests.upgrade.situations import (
    UNREADABLE,
    add_stale_controller,
    change_broker,
    convert_to_copy,
    hide_configs,
    with_layout,
)

BROKERS = (4, 5, 6)
HEALTHY = with_layout(build_cluster(brokers=BROKERS), BROKERS)
STATIC = build_cluster(brokers=BROKERS, dynamic=False)

# Each cluster has one defect: the node that has it, and a part of its description.
DEFECTS = [
    (stop(HEALTHY, 3), 3, "Down: node 3"),
    (stop(HEALTHY, 6), 6, "Down: node 6"),
    (change_controller(HEALTHY, 3, caught_up=False), 3, "not caught up with the leader: voter 3"),
    (change_broker(HEALTHY, 6, is_silent=True), 6, "about to be fenced: broker 6"),
    (change_broker(HEALTHY, 6, is_silent=True, running=UNREADABLE), 6, "Down: node 6"),
    (change_broker(HEALTHY, 6, is_lagging=True), 6, "behind on the metadata log: node 6"),
    (change_broker(stop(HEALTHY, 6), 6, is_fetching=True), 6, "still fenced: broker 6"),
    (change_broker(HEALTHY, 6, failed_directories=("/disk2",)), 6, "Broker 6 has a failed log directory: /disk2"),
    (with_layout(HEALTHY, BROKERS, isr={4, 5}), 6, "topic orders on broker 6"),
]
each_defect = pytest.mark.parametrize(("facts", "node_id", "text"), DEFECTS)


def test_healthy_cluster_has_no_finding_despite_a_stale_registration():
    assert check_health(add_stale_controller(HEALTHY), release_version="4.1").findings == ()


@each_defect
def test_defect_fails_the_health_check_unless_it_awaits_repair(facts, node_id, text):
    assert text in check_health(facts).blockers[0].text
    excused = check_health(facts, tolerances=Tolerances(awaiting_repair={node_id}))
    assert render_text(excused).startswith(f"The cluster is healthy, apart from node {node_id}.")
    assert check_health(facts, tolerances=Tolerances(unseen_nodes={node_id}, unseen_topics=True)).exit_code == BLOCKED


@each_defect
def test_defect_of_another_node_blocks_a_stop_only_if_health_is_required(facts, node_id, text):
    plain = check_stop(facts, 4)
    assert plain.exit_code == PASSED
    assert text in plain.warnings[0].text
    assert check_stop(facts, 4, require_healthy=True).exit_code == BLOCKED
    assert check_stop(facts, node_id, require_healthy=True, accept_recovering=True).exit_code == PASSED


def test_gone_broker_and_its_replicas_are_tolerated():
    facts = with_layout(stop(HEALTHY, 6), BROKERS, isr={4, 5})
    assert check_health(facts, tolerances=Tolerances(gone={6, 99})).exit_code == PASSED


def test_replica_on_an_unregistered_broker_is_a_defect():
    report = render_json(check_health(with_layout(HEALTHY, {4, 7}, isr={4})))
    assert report["failures"] == [{"rule": "replicas_are_served", "nodeIds": [7], "topics": ["orders"]}]


def test_replica_that_is_being_added_need_not_be_in_sync():
    assert check_health(with_layout(HEALTHY, BROKERS, isr={4, 5}, adding=frozenset([6]))).exit_code == PASSED


def test_partition_without_a_leader_is_a_defect_although_its_replicas_run():
    assert check_health(with_layout(HEALTHY, {4}, has_leader=False)).exit_code == BLOCKED


@pytest.mark.parametrize(("node_ids", "exit_code"), [([4], PASSED), ([4, 5], BLOCKED), ([], BLOCKED)])
def test_selected_nodes_must_run_the_release_or_a_later_one(node_ids, exit_code):
    facts = change_broker(HEALTHY, 4, ranges=find_release_ranges("4.3"))
    assert check_health(facts, release_version="4.2", node_ids=node_ids).exit_code == exit_code


def test_unknown_node_is_an_error_unless_it_is_expected():
    with pytest.raises(GoalError, match="--node-id 99"):
        check_health(HEALTHY, node_ids=[99])
    assert check_health(HEALTHY, node_ids=[99], expected_ids=[99]).exit_code == BLOCKED


@pytest.mark.parametrize(
    "facts",
    [
        change_broker(HEALTHY, 6, failed_directories=UNREADABLE),
        change_broker(HEALTHY, 6, running=UNREADABLE),
        change_controller(HEALTHY, 3, responds=UNREADABLE),
        replace(HEALTHY, partitions=UNREADABLE),
        with_layout(HEALTHY, BROKERS, is_confirmed=False),
    ],
)
def test_unseen_fact_makes_health_incomplete_unless_it_is_accepted_and_listed(facts):
    assert check_health(facts).exit_code == INCOMPLETE
    accepted = render_json(check_health(facts, tolerances=Tolerances(unseen_nodes={3, 6}, unseen_topics=True)))
    assert accepted["verdict"] == "The cluster is healthy as far as it was seen."
    assert accepted["assumptions"]


def test_copy_of_a_directory_is_never_healthy():
    assert check_health(convert_to_copy(HEALTHY), tolerances=Tolerances(unseen_nodes={1, 2, 3})).exit_code == INCOMPLETE


@pytest.mark.parametrize("facts", [change_broker(STATIC, 6, failed_directories=UNREADABLE), hide_configs(STATIC, 6)])
def test_unreadable_directories_or_voter_list_of_a_broker_only_warn_of_a_plain_stop(facts):
    assessment = check_stop(facts, 1)
    assert assessment.exit_code == PASSED
    assert assessment.warnings[0].text.startswith("Could not read")


@pytest.mark.parametrize(("node_ids", "exit_code"), [([2, 4, 5], PASSED), ([2, 3], BLOCKED), (BROKERS, BLOCKED)])
def test_outage_of_nodes_that_stop_together_is_not_unavoidable(node_ids, exit_code):
    assert check_stop(HEALTHY, node_ids, accept_unavoidable=True).exit_code == exit_code


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(with_layout(stop(HEALTHY, 6), BROKERS, isr={5}, min_isr=2), id="catching up"),
        pytest.param(
            with_layout(change_broker(stop(HEALTHY, 4), 4, is_fetching=True), {4}, has_leader=False), id="log recovery"
        ),
    ],
)
def test_replica_that_is_ending_an_outage_stops_only_if_that_is_accepted(facts):
    assert list_failed_rules(check_stop(facts, 4, accept_unavoidable=True)) == {"no_recovery_is_interrupted"}
    assert check_stop(facts, 4, accept_recovering=True).exit_code == PASSED


@pytest.mark.parametrize("voters", [(1, 2, 3), (1, 2, 4)], ids=["broker", "combined node"])
def test_starting_broker_on_which_no_partition_depends_stops_only_if_that_is_accepted(voters):
    facts = with_layout(build_cluster(voters=voters, brokers=BROKERS), BROKERS, isr={5, 6})
    fenced = change_broker(facts, 4, fenced=True, running=False)
    starting = change_broker(fenced, 4, is_fetching=True)

    assert list_failed_rules(check_stop(starting, 4, require_healthy=True)) == {"no_recovery_is_interrupted"}
    assert check_stop(starting, 4, accept_recovering=True).exit_code == PASSED
    assert check_stop(fenced, 4).exit_code == PASSED
    assert "may be recovering" in " ".join(render_text(check_cluster(starting)).split())


def test_failed_start_does_not_accept_stopping_a_replica_that_is_ending_an_outage():
    starting = change_broker(stop(HEALTHY, 4), 4, is_fetching=True)

    assert check_stop(with_layout(starting, BROKERS, isr={5, 6}), 4, has_failed_start=True).exit_code == PASSED
    assert check_stop(with_layout(starting, {4}, has_leader=False), 4, has_failed_start=True).exit_code == BLOCKED


def test_accepting_a_recovery_accepts_no_outage():
    assert check_stop(with_layout(HEALTHY, BROKERS, isr={4}), 4, accept_recovering=True).exit_code == BLOCKED


@pytest.mark.parametrize("node_id", [2, 4])
def test_leader_cannot_stop_while_a_list_lacks_a_successor(node_id):
    facts = configure(STATIC, node_id, {VOTERS: format_voter_list([1, 2])})
    assert list_failed_rules(check_stop(facts, 1)) == {"successors_are_listed"}
    assert check_stop(facts, 3).exit_code == PASSED


def test_unreadable_list_is_an_assumption_with_a_warning_that_names_the_successors():
    facts = hide_configs(STATIC, 6)
    report = render_json(check_stop(facts, 1))
    assert "has voters 2, 3" in report["warnings"][0]
    assert f"{VOTERS} of node 6" in report["assumptions"][0]
    assert render_json(check_stop(facts, 2))["assumptions"] == []


def test_leader_cannot_stop_in_a_roll_until_a_broker_out_of_reach_is_accepted():
    facts = hide_configs(change_broker(STATIC, 6, running=UNREADABLE), 6)
    assert check_stop(facts, 1, require_healthy=True).exit_code == INCOMPLETE
    assert check_stop(facts, 1, require_healthy=True, tolerances=Tolerances(unseen_nodes={6})).exit_code == PASSED


def test_other_address_of_a_successor_is_a_warning():
    facts = configure(STATIC, 4, {VOTERS: format_voter_list([1, 2]) + ",3@old:9093"})
    assert "old:9093 for voter 3" in check_stop(facts, 1).warnings[0].text


def test_stop_without_a_controlled_shutdown_reports_its_outage():
    facts = configure(HEALTHY, 4, {"controlled.shutdown.enable": "False"})
    assert "are offline" in check_stop(facts, 4).warnings[0].text
    assert "are offline" in check_cluster(facts).warnings[0].text
    assert check_stop(facts, 5).warnings == []


def test_rule_with_a_warning_has_passed_and_counts_it():
    rules = render_json(check_cluster(with_layout(HEALTHY, BROKERS, isr={4, 5})))["rules"]
    warned = [(rule["name"], rule["status"], rule["warningCount"]) for rule in rules if rule["warningCount"]]
    assert warned == [("replicas_are_in_sync", "passed", 1)]
