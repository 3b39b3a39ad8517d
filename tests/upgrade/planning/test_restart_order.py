"""Tests the order of the restarts in a static quorum, whose voters each count a majority by their own list.

`build_static_cluster` takes the ids that each running voter lists in controller.quorum.voters. The other listed ids are
down. By default, the nodes run Kafka 4.1 and node 1 leads. A restart drops the gone ids from that node's list.

* A plan normally restarts the followers, then the leader, then the brokers.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* A "copy" is a copied metadata directory, which cannot show which controllers are running.
* A "legacy level" is a metadata.version that Kafka 4.0 cannot read.
"""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade import Unknown
from kafkaupgrade.planning.restart_steps import plan_rolling_restart
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import (
    OutageSummary,
    Topic,
    build_cluster,
    build_static_cluster,
    change_controller,
    list_outages,
    plan,
    stop,
    summarize,
    with_topics,
)
from tests.upgrade.situations import build_situation, convert_to_copy

ONLY_2_CAN_WIN = {1: {1, 2, 3, 9}, 2: {1, 2, 3}, 3: {1, 2, 3, 9}}
"""While a voter restarts, two votes remain. They elect voter 2, but a voter that also lists 9 needs three."""
ALL_LIST_9 = {node_id: {1, 2, 3, 9} for node_id in (1, 2, 3)}
"""Every voter needs three votes, so none can be elected during the first restart."""
EARLY_RESTARTS = [{"has_legacy_level": True}, {"migration_state": MIGRATION}]
"""The states of the log that require a round of restarts before the new binaries are installed."""


def list_drops(step):
    """Return, for each restarted node, the ids that the step removes from its list."""
    return {restart.node_id: restart.drop_voters for restart in step.restarts}


def fence_broker(facts, node_id):
    return facts.with_brokers(replace(facts.brokers[node_id], running=False, fenced=True))


def list_restart_order(assessment):
    """Return the ids that the first step restarts, in order."""
    return [restart.node_id for restart in assessment.steps[0].restarts]


def test_only_electable_voter_is_not_restarted_first():
    assessment = plan(build_static_cluster(ONLY_2_CAN_WIN), version="4.2", gone={9})
    assert list_restart_order(assessment) == [3, 2, 1]
    assert list_outages(assessment) == set()


def test_voter_that_lists_fewer_gone_ids_can_be_the_only_one_to_win():
    """Three votes remain during a restart: a majority of voter 1's five ids, but not of the others' six."""
    lists = {node_id: {1, 2, 3, 4, 5, 9} for node_id in (3, 4, 5)} | {1: {1, 2, 3, 4, 5}}
    assessment = plan(build_static_cluster(lists, leader_id=4), version="4.2", gone={2, 9})
    assert list_restart_order(assessment) == [3, 1, 5, 4]
    assert list_outages(assessment) == set()


def test_leader_restarts_first_if_only_that_keeps_the_majority():
    """Only voter 3 can be elected with two votes, and it needs that of voter 1."""
    lists = {1: {1, 2, 3, 8}, 2: {1, 2, 3, 7}, 3: {1, 3}}
    situation = build_situation(build_static_cluster(lists, leader_id=2), "4.2", gone={7, 8})
    step = Simulation(situation).restart(plan_rolling_restart(situation, edits={}))
    assert [restart.node_id for restart in step.restarts] == [2, 1, 3]
    assert not step.outages


def test_leader_restarts_last_if_every_order_keeps_the_majority():
    lists = {node_id: {1, 2, 3, 4, 5, 9} for node_id in (2, 3, 4, 5)} | {1: {1, 2, 3, 4, 5, 8, 9}}
    assert list_restart_order(plan(build_static_cluster(lists), version="4.2", gone={8, 9})) == [2, 3, 4, 5, 1]


def test_combined_node_whose_broker_is_down_waits_while_the_majority_needs_it():
    facts = fence_broker(build_static_cluster(ONLY_2_CAN_WIN, brokers=(1, 2, 3)), node_id=2)
    assessment = plan(facts, version="4.2", gone={9})
    assert list_restart_order(assessment) == [3, 2, 1]
    assert list_outages(assessment) == set()


def test_first_restart_avoids_both_the_only_electable_voter_and_the_last_in_sync_replica():
    facts = fence_broker(build_static_cluster(ONLY_2_CAN_WIN, brokers=(1, 2, 3)), node_id=2)
    assessment = plan(with_topics(facts, orders=Topic(replicas=(2, 3), min_isr=1)), version="4.2", gone={9})
    assert list_restart_order(assessment) == [1, 2, 3]
    assert list_outages(assessment) == set()


def test_doubt_about_a_voter_does_not_postpone_a_broker_that_is_down():
    facts = build_static_cluster({node_id: {1, 2, 3} for node_id in (1, 2, 3)}, brokers=(1, 2, 3))
    facts = change_controller(fence_broker(facts, node_id=2), node_id=3, caught_up=Unknown("hidden"))
    assessment = plan(with_topics(facts, orders=Topic(replicas=(1, 2, 3), min_isr=2)), version="4.2")
    assert list_restart_order(assessment) == [2, 3, 1]
    assert list_outages(assessment) == set()


def test_copy_does_not_count_on_the_vote_of_a_gone_voter():
    facts = convert_to_copy(build_static_cluster(ONLY_2_CAN_WIN))
    assert list_restart_order(plan(facts, version="4.2", gone={9})) == [3, 2, 1]


def test_copy_reports_an_outage_if_every_majority_needs_the_gone_voter():
    facts = convert_to_copy(build_static_cluster(ALL_LIST_9))
    assert list_outages(plan(facts, version="4.2", gone={9})) == {
        OutageSummary(stopped_id=2, kind="quorum", unavoidable=False)
    }


def test_lists_decide_the_order_if_the_voter_set_is_unknown():
    facts = build_static_cluster(ONLY_2_CAN_WIN)
    facts = replace(facts, quorum=replace(facts.quorum, voters=Unknown("hidden")))
    assert list_restart_order(plan(facts, version="4.2", gone={9})) == [3, 2, 1]


@pytest.mark.parametrize("log", EARLY_RESTARTS)
def test_gone_voters_are_dropped_in_the_first_round_of_restarts(log):
    assessment = plan(change_log(build_static_cluster(ONLY_2_CAN_WIN, release="3.9"), **log), version="4.2", gone={9})
    early, rolling, *_ = assessment.steps
    assert list_drops(early) == {1: (9,), 2: (), 3: (9,)}
    assert not any(list_drops(rolling).values())
    assert list_outages(assessment) == set()


@pytest.mark.parametrize("log", EARLY_RESTARTS)
def test_kafka_3_7_keeps_its_list_until_it_gets_new_binaries(log):
    early, rolling, *_ = plan(
        change_log(build_static_cluster(ALL_LIST_9, release="3.7"), **log), version="4.2", gone={9}
    ).steps
    assert not any(list_drops(early).values())
    assert set(list_drops(rolling).values()) == {(9,)}


def test_voter_that_is_started_without_the_gone_ones_can_win_during_later_restarts():
    facts = stop(build_static_cluster({**ALL_LIST_9, 1: {1, 2, 3}}, release="3.9"), 3)
    assessment = plan(change_log(facts, has_legacy_level=True), version="4.2", gone={9})
    assert list_drops(assessment.steps[0]) == {3: (9,)}
    assert list_outages(assessment) == set()


def test_downgrade_starts_a_voter_with_its_list_unchanged():
    facts = stop(build_static_cluster({**ALL_LIST_9, 1: {1, 2, 3}}, release="4.2"), 3)
    assert list_drops(plan(facts, version="4.1", downgrade=True, gone={9}).steps[0]) == {3: ()}


@pytest.mark.parametrize(("restarted_ids", "second_restarts"), [((), ["restart 2"]), ((1, 3), [])])
def test_combined_node_needs_no_second_restart_once_the_unseen_voters_are_done(restarted_ids, second_restarts):
    facts = replace(build_cluster("4.2", level="3.8", brokers=(2,)), static_configs={})
    for node_id in (1, 3):
        facts = change_controller(facts, node_id, registered=Unknown("unreachable"), ranges=Unknown("unreachable"))

    labels = summarize(plan(facts, "4.3", restarted=restarted_ids))

    assert [label for label in labels if label.startswith("restart")] == ["restart 2, 3, 1", *second_restarts]
