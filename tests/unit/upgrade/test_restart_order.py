"""Tests the order of the restarts in a static quorum, whose voters each count by their own list."""

from dataclasses import replace

import pytest

from mockcontroller.metadata.features import MIGRATION
from mockcontroller.planner import Unknown
from mockcontroller.upgrade.transitions import change_log
from tests.unit.upgrade.clusters import (
    AVOIDABLE,
    Topic,
    build_static_cluster,
    change_controller,
    list_outages,
    plan,
    stop,
    summarize,
    with_topics,
)

ONLY_2_CAN_WIN = {1: {1, 2, 3, 9}, 2: {1, 2, 3}, 3: {1, 2, 3, 9}}
ALL_LIST_9 = {node_id: {1, 2, 3, 9} for node_id in (1, 2, 3)}
EARLY_RESTARTS = [{"has_legacy_level": True}, {"migration_state": MIGRATION}]


def list_drops(step):
    return {restart.node_id: restart.drop_voters for restart in step.restarts}


def fence_broker(facts, node_id):
    return facts.with_brokers(replace(facts.brokers[node_id], running=False, fenced=True))


def hide_activity(facts):
    """Make it unknown which controllers run, as it is in a copy of the files."""
    unseen = Unknown("not in a copy", inherent=True)
    for node_id in facts.controllers:
        facts = change_controller(facts, node_id, running=unseen, caught_up=unseen)
    return replace(facts, quorum=replace(facts.quorum, has_leader=unseen))


def test_only_voter_that_can_win_outlasts_the_first_restart():
    assessment = plan(build_static_cluster(ONLY_2_CAN_WIN), gone={9})
    assert summarize(assessment)[0] == [3, 2, 1]
    assert list_outages(assessment) == set()


def test_voter_that_lists_fewer_gone_ids_can_be_the_only_one_to_win():
    lists = {node_id: {1, 2, 3, 4, 5, 9} for node_id in (3, 4, 5)} | {1: {1, 2, 3, 4, 5}}
    assessment = plan(build_static_cluster(lists, leader_id=4), gone={2, 9})
    assert summarize(assessment)[0] == [3, 1, 5, 4]
    assert list_outages(assessment) == set()


def test_leader_restarts_first_if_only_that_keeps_the_majority():
    lists = {1: {1, 2, 3, 8}, 2: {1, 2, 3, 7}, 3: {1, 3}}
    assessment = plan(build_static_cluster(lists, leader_id=2), gone={7, 8})
    assert summarize(assessment)[0] == [2, 1, 3]
    assert list_outages(assessment) == set()


def test_leader_restarts_last_if_every_order_keeps_the_majority():
    lists = {node_id: {1, 2, 3, 4, 5, 9} for node_id in (2, 3, 4, 5)} | {1: {1, 2, 3, 4, 5, 8, 9}}
    assert summarize(plan(build_static_cluster(lists), gone={8, 9}))[0] == [2, 3, 4, 5, 1]


def test_combined_node_whose_broker_is_down_waits_while_the_majority_needs_it():
    facts = fence_broker(build_static_cluster(ONLY_2_CAN_WIN, brokers=(1, 2, 3)), node_id=2)
    assessment = plan(facts, gone={9})
    assert summarize(assessment)[0] == [3, 2, 1]
    assert list_outages(assessment) == set()


def test_voter_that_restarts_instead_is_one_that_no_partition_needs():
    facts = fence_broker(build_static_cluster(ONLY_2_CAN_WIN, brokers=(1, 2, 3)), node_id=2)
    assessment = plan(with_topics(facts, orders=Topic((2, 3), min_isr=1)), gone={9})
    assert summarize(assessment)[0] == [1, 2, 3]
    assert list_outages(assessment) == set()


def test_doubt_about_a_voter_does_not_postpone_a_broker_that_is_down():
    facts = build_static_cluster({node_id: {1, 2, 3} for node_id in (1, 2, 3)}, brokers=(1, 2, 3))
    facts = change_controller(fence_broker(facts, node_id=2), node_id=3, caught_up=Unknown("hidden"))
    assessment = plan(with_topics(facts, orders=Topic((1, 2, 3), min_isr=2)))
    assert summarize(assessment)[0] == [2, 3, 1]
    assert list_outages(assessment) == set()


def test_copy_does_not_count_on_the_vote_of_a_gone_voter():
    facts = hide_activity(build_static_cluster(ONLY_2_CAN_WIN))
    assert summarize(plan(facts, gone={9}))[0] == [3, 2, 1]

    facts = hide_activity(build_static_cluster(ALL_LIST_9))
    assert list_outages(plan(facts, gone={9})) == {(2, "quorum", AVOIDABLE)}


def test_lists_decide_the_order_if_the_voter_set_is_unknown():
    facts = build_static_cluster(ONLY_2_CAN_WIN)
    facts = replace(facts, quorum=replace(facts.quorum, voters=Unknown("hidden")))
    assert summarize(plan(facts, gone={9}))[0] == [3, 2, 1]


@pytest.mark.parametrize("log", EARLY_RESTARTS)
def test_gone_voters_are_dropped_in_the_first_round_of_restarts(log):
    assessment = plan(change_log(build_static_cluster(ONLY_2_CAN_WIN, "3.9"), **log), gone={9})
    early, rolling, *_ = assessment.steps
    assert list_drops(early) == {1: (9,), 2: (), 3: (9,)}
    assert not any(list_drops(rolling).values())
    assert list_outages(assessment) == set()


@pytest.mark.parametrize("log", EARLY_RESTARTS)
def test_kafka_3_7_keeps_its_list_until_it_gets_new_binaries(log):
    early, rolling, *_ = plan(change_log(build_static_cluster(ALL_LIST_9, "3.7"), **log), gone={9}).steps
    assert not any(list_drops(early).values())
    assert set(list_drops(rolling).values()) == {(9,)}


def test_voter_that_is_started_without_the_gone_ones_can_win_during_later_restarts():
    facts = stop(build_static_cluster({**ALL_LIST_9, 1: {1, 2, 3}}, "3.9"), 3)
    assessment = plan(change_log(facts, has_legacy_level=True), gone={9})
    assert list_drops(assessment.steps[0]) == {3: (9,)}
    assert list_outages(assessment) == set()


def test_downgrade_starts_a_voter_with_its_list_unchanged():
    facts = stop(build_static_cluster({**ALL_LIST_9, 1: {1, 2, 3}}, "4.2"), 3)
    assert list_drops(plan(facts, "4.1", downgrade=True, gone={9}).steps[0]) == {3: ()}
