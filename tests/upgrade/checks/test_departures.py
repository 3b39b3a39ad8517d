"""Tests that ``--gone`` states what the stop of a running node costs before it advises that stop.

Node 1 leads. ``lists`` maps each running voter to the ids in its controller.quorum.voters.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import GoalError, check_stop
from kafkaupgrade.facts.members import find_release_ranges
from tests.support.upgrade.clusters import (
    VOTERS,
    Topic,
    build_cluster,
    build_static_cluster,
    change_controller,
    configure,
    format_voter_list,
    list_outages,
    plan,
    stop,
    with_topics,
)
from tests.upgrade.situations import UNREADABLE

FOUR = (1, 2, 3, 4)
STATIC_FOUR = build_cluster(voters=FOUR, brokers=FOUR, dynamic=False)
STOP = "and retry after 10 s"
NO_LEADER = "no leader"
ORDER = "first restart nodes 2, 3 without id 4 in controller.quorum.voters"


def read_error(facts, *gone_ids):
    with pytest.raises(GoalError) as raised:
        plan(facts, version=None, gone=set(gone_ids))
    return str(raised.value)


def test_fourth_static_voter_gets_the_cost_and_an_order_before_the_stop():
    error = read_error(STATIC_FOUR, 4)
    assert (
        error.index(NO_LEADER) < error.index(ORDER) < error.index("Node 1 must lead") < error.index("Then stop node 4")
    )
    assert "\n" not in error


def test_order_leads_to_a_plan_without_an_outage():
    facts = build_static_cluster({1: set(FOUR), 2: {1, 2, 3}, 3: {1, 2, 3}, 4: set(FOUR)})
    assert read_error(facts, 4).endswith(f"The stop itself causes no outage. To go on, stop node 4 {STOP}")
    assessment = plan(stop(facts, 4), version=None, gone={4})
    assert [restart.node_id for step in assessment.steps for restart in step.restarts] == [1]
    assert all(step.is_safe for step in assessment.steps)


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("leaving_count", [1, 2])
@pytest.mark.parametrize("voter_count", [3, 4, 5, 6, 7])
def test_error_predicts_whether_the_later_plan_loses_the_leader(voter_count, leaving_count, dynamic):
    voter_ids = range(1, voter_count + 1)
    leaving_ids = voter_ids[-leaving_count:]
    facts = build_cluster(voters=voter_ids, dynamic=dynamic)
    later_plan = plan(stop(facts, *leaving_ids), version=None, gone=set(leaving_ids), restart_all=True)
    error = read_error(facts, *leaving_ids)
    assert (NO_LEADER in error or "loses its majority" in error) == bool(list_outages(later_plan))


def test_leader_is_told_to_hand_over_first():
    error = read_error(STATIC_FOUR, 1)
    assert "first restart node 1 with its controller role" in error
    assert "without id" not in error


def test_voter_that_has_just_stopped_must_run_for_the_order():
    facts = change_controller(stop(STATIC_FOUR, 4), 4, last_fetch_age_ms=5_000)
    assert f"until it has caught up, and {ORDER}" in read_error(facts, 4)


def test_order_is_not_given_before_3_8():
    error = read_error(build_cluster("3.7", voters=FOUR, dynamic=False), 4)
    assert NO_LEADER in error
    assert "before Kafka 3.8 does not start" in error
    assert "without id" not in error


@pytest.mark.parametrize("dynamic", [False, True])
def test_two_remaining_voters_get_the_cost_and_no_order(dynamic):
    error = read_error(build_cluster(dynamic=dynamic), 3)
    assert error.index("With 2 voters left") < error.index(STOP)
    assert "without id" not in error


def test_two_static_voters_are_told_to_leave_separately():
    assert "one voter at a time" in read_error(build_cluster(voters=(*FOUR, 5), dynamic=False), 4, 5)


@pytest.mark.parametrize("facts", [stop(build_cluster(), 3), build_cluster(voters=(1, 2))])
def test_stop_that_loses_the_majority_is_not_advised(facts):
    error = read_error(facts, 2)
    assert "Keep node 2 running" in error
    assert STOP not in error


@pytest.mark.parametrize("node_id", [3, 7])
def test_partitions_that_depend_on_the_node_are_named(node_id):
    facts = with_topics(build_cluster(brokers=(3, 7)), audit=Topic(replicas=(node_id,), min_isr=1))
    error = read_error(facts, node_id)
    assert f"Offline while node {node_id} is stopped: partitions of topic audit." in error
    assert error.index("first reassign") < error.index(STOP)


def test_unknown_cost_is_not_called_harmless():
    error = read_error(replace(STATIC_FOUR, partitions=UNREADABLE), 4)
    assert f"could not be checked: {UNREADABLE.reason}" in error
    assert "no outage" not in error


FIVE = (*FOUR, 5)
WITHOUT_2 = {1, 3, 4, 5}


@pytest.mark.parametrize(
    ("facts", "cost"),
    [
        (stop(build_cluster(voters=FIVE, dynamic=False), 2), "Without the vote of voter 2"),
        (
            build_static_cluster({1: WITHOUT_2, 2: set(FIVE), 3: set(FIVE), 4: WITHOUT_2, 5: WITHOUT_2}),
            "First make the lists equal",
        ),
        (with_topics(build_cluster(voters=FIVE, brokers=(3, 4, 5)), a=Topic((3, 4, 5), 2)), "first add a broker"),
    ],
)
def test_stop_that_costs_something_only_later_is_not_called_harmless(facts, cost):
    error = read_error(facts, 5)
    assert (cost in error, "no outage" in error) == (True, False)


def drop_controller_role(facts, node_id):
    config = facts.static_configs[node_id]
    return facts.with_static_configs({node_id: replace(config, next={**config.next, "process.roles": "broker"})})


def test_voters_whose_files_drop_their_role_count_as_leaving():
    assert "With 2 voters left" in read_error(drop_controller_role(build_cluster(voters=FOUR, brokers=FOUR), 3), 4)


def test_voter_that_is_down_is_named_although_its_file_drops_the_role():
    facts = drop_controller_role(stop(build_cluster(voters=FIVE, brokers=FIVE), 4), 4)
    assert "Without the vote of voter 4" in read_error(facts, 5)


def test_node_that_keeps_its_broker_causes_no_shortage_of_brokers():
    facts = with_topics(build_cluster(voters=FIVE, brokers=(3, 4, 5)), a=Topic((3, 4, 5), 2))
    assert "add a broker" not in read_error(drop_controller_role(facts, 5), 5)


def test_broker_before_3_8_gets_a_caution_beside_the_order():
    facts = build_cluster("3.9", voters=FOUR, brokers=(100,), dynamic=False, level="3.7")
    error = read_error(facts.with_brokers(replace(facts.brokers[100], ranges=find_release_ranges("3.7"))), 4)
    assert (ORDER in error, "before Kafka 3.8" in error) == (True, True)


def test_leader_is_not_stopped_while_a_broker_lacks_a_voter_that_only_the_followers_list():
    longer = {1, 2, 3, 9}
    facts = build_static_cluster({1: {1, 2, 3}, 2: longer, 3: longer, 9: longer}, brokers=(100,))
    (blocker,) = check_stop(configure(facts, 100, {VOTERS: format_voter_list((1, 2, 3))}), 1).blockers
    assert "node 100 lacks voter 9" in blocker.text


def test_list_of_3_7_is_completed_only_with_later_binaries():
    longer = {1, 2, 3, 9}
    assessment = plan(build_static_cluster({1: longer, 2: {1, 2, 3}, 3: {1, 2, 3}, 9: longer}, "3.7"), "3.9")
    assert "restart each with Kafka 3.8 or later" in assessment.steps[-1].about
