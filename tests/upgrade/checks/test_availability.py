"""Tests the findings of each rule about partitions: outages, unknown states, and only copies.

An "unplaced" replica is one that a planned reassignment puts on a broker of the operator's choice. A broker is "silent"
if the leader saw no fetch from it.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `with_layout` adds the topic "orders", with one partition whose replicas are in sync by default.
* An `UNREADABLE` fact is one that the planner failed to read.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import check_stop
from kafkaupgrade.checks.findings import OutageKind, Severity
from kafkaupgrade.checks.rules import partitions
from kafkaupgrade.checks.rules.replicas import replicas_are_in_sync
from tests.support.upgrade.clusters import Topic, build_cluster, plan, stop, with_topics
from tests.upgrade.situations import UNREADABLE, apply_rule, change_broker, hide_configs, list_severities, with_layout

CLUSTER = build_cluster(brokers=(4, 5, 6))


def check_availability(facts, stopped_id=None):
    return apply_rule(partitions.partitions_are_available, facts, stopped_id=stopped_id)


def test_partition_without_a_leader_is_an_avoidable_outage():
    [finding] = check_availability(with_layout(CLUSTER, replicas={4}, has_leader=False))
    assert finding.text == "Offline now: partitions of topic orders."
    assert not finding.outage.unavoidable


def test_unfenced_broker_may_serve_partitions_although_it_was_not_seen():
    facts = change_broker(with_layout(CLUSTER, replicas={4}), node_id=4, running=False)
    [finding] = check_availability(facts, stopped_id=4)
    assert finding.outage.kind is OutageKind.OFFLINE


def test_unplaced_replica_counts_as_in_sync():
    facts = with_layout(CLUSTER, replicas={4, 5}, unplaced=1, min_isr=2)
    assert not check_availability(facts, stopped_id=4)


def test_unplaced_replica_may_be_on_the_stopped_broker():
    facts = with_layout(CLUSTER, replicas={4}, unplaced=1, min_isr=2)
    [finding] = check_availability(facts, stopped_id=6)
    assert finding.outage.kind is OutageKind.UNDER_MIN_ISR


@pytest.mark.parametrize(
    ("replicas", "unplaced"),
    [
        pytest.param({4, 5, 6}, 0, id="broker 6 has a replica"),
        pytest.param({4, 5}, 1, id="broker 6 may get the unplaced replica"),
    ],
)
def test_unknown_default_min_isr_of_a_possible_leader_is_not_checked(replicas, unplaced):
    facts = with_layout(hide_configs(CLUSTER, 6), replicas, unplaced=unplaced)
    [finding] = check_availability(facts, stopped_id=4)
    assert finding.severity is Severity.NOT_CHECKED
    assert finding.node_ids == (6,)


def test_unknown_default_is_irrelevant_to_a_topic_with_its_own_minimum():
    facts = with_layout(hide_configs(CLUSTER, 6), replicas={4, 5, 6}, min_isr=2)
    assert not check_availability(facts, stopped_id=4)


@pytest.mark.parametrize(
    ("fields", "subject"), [({"is_confirmed": False}, "the ISRs"), ({"min_isr": UNREADABLE}, "the min.insync.replicas")]
)
def test_uncertain_partition_is_not_checked(fields, subject):
    [finding] = check_availability(with_layout(CLUSTER, replicas={4, 5, 6}, **fields), stopped_id=4)
    assert finding.severity is Severity.NOT_CHECKED
    assert finding.text == f"{subject} of topic orders"


def test_replica_outside_the_isr_cannot_be_stopped_if_the_whole_isr_is_down():
    facts = change_broker(with_layout(CLUSTER, replicas={4, 5}, isr={5}, min_isr=UNREADABLE), node_id=5, running=False)
    assert list_severities(check_availability(facts, stopped_id=4)) == [Severity.HAZARD, Severity.NOT_CHECKED]


@pytest.mark.parametrize("running", [True, UNREADABLE])
def test_stop_does_not_rely_on_a_broker_that_has_stopped_fetching(running):
    facts = change_broker(with_layout(CLUSTER, replicas={4, 5}), node_id=5, is_silent=True, running=running)
    assert check_stop(facts, node_id=4).outcome == "blocked"


def test_stop_of_an_unlisted_node_is_incomplete_while_the_partitions_are_unknown():
    assert check_stop(replace(CLUSTER, partitions=UNREADABLE), node_id=7).outcome == "incomplete"


@pytest.mark.parametrize(("stopped_id", "severities"), [(4, [Severity.NOT_CHECKED]), (5, [])])
def test_hidden_topic_affects_only_the_stop_of_its_broker(stopped_id, severities):
    facts = change_broker(CLUSTER, node_id=4, hidden_topics=frozenset({"payroll"}))
    assert list_severities(apply_rule(partitions.topics_are_visible, facts, stopped_id=stopped_id)) == severities


@pytest.mark.parametrize(
    ("isr", "holder_ids"),
    [
        pytest.param({4}, (4,), id="one broker in sync"),
        pytest.param({4, 5}, (4, 5), id="both in sync"),
        pytest.param(set(), (4, 5), id="empty ISR, so either may have it"),
    ],
)
def test_data_loss_names_the_gone_brokers_that_may_have_the_best_copy(isr, holder_ids):
    facts = with_layout(stop(CLUSTER, 4, 5), replicas={4, 5, 6}, isr=isr, has_leader=False)
    [finding] = apply_rule(partitions.no_only_copy_is_given_up, facts, gone={4, 5})
    assert finding.node_ids == holder_ids


def test_gone_broker_loses_no_data_if_another_replica_is_in_sync():
    facts = with_layout(stop(CLUSTER, 4), replicas={4, 5}, isr={5})
    assert not apply_rule(partitions.no_only_copy_is_given_up, facts, gone={4})


def test_data_loss_is_not_checked_while_the_partitions_are_unknown():
    facts = replace(stop(CLUSTER, 4), partitions=UNREADABLE)
    [finding] = apply_rule(partitions.no_only_copy_is_given_up, facts, gone={4})
    assert finding.severity is Severity.NOT_CHECKED


def test_only_copy_is_not_suggested_for_reassignment():
    facts = with_layout(stop(CLUSTER, 4), replicas={4}, has_leader=False)
    assert not apply_rule(partitions.replicas_are_on_remaining_brokers, facts, gone={4})


def test_only_running_brokers_are_reported_as_out_of_sync():
    facts = with_layout(stop(CLUSTER, 6), replicas={4, 5, 6}, isr={4})
    [finding] = apply_rule(replicas_are_in_sync, facts)
    assert finding.node_ids == (5,)


def test_minimum_above_the_replica_count_is_an_unavoidable_outage_before_3_7():
    facts = with_topics(
        build_cluster("3.6", brokers=(4, 5)),
        small=Topic(replicas=(4,), min_isr=2),
        exact=Topic(replicas=(4, 5), min_isr=2),
    )
    [finding] = apply_rule(partitions.min_isr_can_be_met, facts)
    assert finding.outage.topics == ("small",)
    assert finding.outage.unavoidable


def test_minimum_above_the_replica_count_is_capped_from_3_7():
    facts = with_layout(build_cluster("3.7", brokers=(4,)), replicas={4}, min_isr=2)
    assert not apply_rule(partitions.min_isr_can_be_met, facts)


def test_outages_of_several_restarts_share_one_warning():
    facts = with_topics(CLUSTER, orders=Topic(replicas=(4,), min_isr=1), payments=Topic(replicas=(5,), min_isr=1))
    [warning] = plan(facts, version="4.2").warnings
    assert warning.node_ids == (4, 5)
    assert warning.outage.topics == ("orders", "payments")
    assert warning.text.endswith("They have too few replicas for any restart.")


def test_unplaced_replica_keeps_a_partition_online():
    [finding] = check_availability(with_layout(CLUSTER, replicas={4, 5}, unplaced=1, min_isr=3), stopped_id=4)
    assert finding.outage.kind is OutageKind.UNDER_MIN_ISR
