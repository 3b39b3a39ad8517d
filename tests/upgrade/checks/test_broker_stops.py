"""Tests whether the partitions allow a broker to be stopped.

An outage is unavoidable if it would also occur with all replicas in sync. A `Topic` has one partition, whose running
replicas are in sync by default. With ``min_isr=None``, the leader's default min.insync.replicas applies.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

An `Unknown` fact is ``inherent`` if the planner's input does not show it, as opposed to a failed read.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import Unknown, check_cluster, check_stop
from tests.support.upgrade.clusters import (
    AVOIDABLE,
    BLOCKED,
    INCOMPLETE,
    PASSED,
    UNAVOIDABLE,
    Topic,
    build_cluster,
    configure,
    with_topics,
)

MIN_ISR = "min.insync.replicas"
SEPARATE = build_cluster(brokers=(4, 5, 6))


def list_stop_outages(facts, node_id):
    """Return the kind of each outage that stopping the node causes, and whether it is unavoidable."""
    return {(str(outage.kind), outage.unavoidable) for outage in check_stop(facts, node_id).outages}


@pytest.mark.parametrize(
    ("topic", "kind"),
    [
        pytest.param(Topic(replicas=(4,), min_isr=1), "offline", id="single replica"),
        pytest.param(Topic(replicas=(4, 5, 6), min_isr=3), "under-min-isr", id="minimum equals the replica count"),
        pytest.param(Topic(replicas=(4, 5), min_isr=5), "under-min-isr", id="minimum exceeds the replica count"),
    ],
)
def test_outage_with_all_replicas_in_sync_is_unavoidable(topic, kind):
    facts = with_topics(SEPARATE, orders=topic)
    assert list_stop_outages(facts, node_id=4) == {(kind, UNAVOIDABLE)}
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == PASSED


@pytest.mark.parametrize(
    ("topic", "kind"),
    [
        pytest.param(Topic(replicas=(4, 5, 6), min_isr=2, isr=(4, 5)), "under-min-isr", id="ISR at its minimum"),
        pytest.param(Topic(replicas=(4, 5), min_isr=1, isr=(4,)), "offline", id="last in-sync replica"),
        pytest.param(
            Topic(replicas=(4, 5), min_isr=2, isr=(4,)), "offline", id="last in-sync replica, already below the minimum"
        ),
    ],
)
def test_outage_due_to_a_lagging_replica_is_avoidable(topic, kind):
    facts = with_topics(SEPARATE, orders=topic)
    assert list_stop_outages(facts, node_id=4) == {(kind, AVOIDABLE)}
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == BLOCKED


@pytest.mark.parametrize(
    "topic",
    [
        pytest.param(Topic(replicas=(4, 5, 6), min_isr=2), id="two of three remain"),
        pytest.param(Topic(replicas=(4, 5), min_isr=1), id="one of two remains"),
        pytest.param(Topic(replicas=(4, 5, 6), min_isr=2, isr=(5, 6)), id="stopped replica is out of sync"),
        pytest.param(Topic(replicas=(5,), min_isr=1), id="no replica on the broker"),
    ],
)
def test_stop_that_makes_no_partition_worse_passes(topic):
    facts = with_topics(SEPARATE, orders=topic)
    assert list_stop_outages(facts, node_id=4) == set()
    assert check_stop(facts, node_id=4).exit_code == PASSED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == PASSED


@pytest.mark.parametrize(("running", "exit_code"), [(False, BLOCKED), (Unknown("hidden"), INCOMPLETE)])
def test_broker_in_the_isr_does_not_count_unless_it_is_known_to_run(running, exit_code):
    facts = with_topics(SEPARATE, orders=Topic(replicas=(4, 5, 6), min_isr=2))
    facts = facts.with_brokers(replace(facts.brokers[5], running=running))
    assert check_stop(facts, node_id=4).exit_code == exit_code


@pytest.mark.parametrize(("running", "exit_code"), [(True, PASSED), (False, BLOCKED), (Unknown("hidden"), INCOMPLETE)])
def test_replica_outside_the_isr_is_needed_once_the_whole_isr_is_killed(running, exit_code):
    facts = with_topics(SEPARATE, orders=Topic(replicas=(4, 5), min_isr=1, isr=(5,)))
    facts = facts.with_brokers(replace(facts.brokers[5], running=running))
    assert check_stop(facts, node_id=4).exit_code == exit_code
    assert check_stop(facts, node_id=6).exit_code == PASSED


def test_default_of_any_possible_leader_applies():
    facts = with_topics(SEPARATE, orders=Topic(replicas=(4, 5, 6), min_isr=None))
    strict = configure(facts, node_id=5, values={MIN_ISR: "3"})
    assert list_stop_outages(strict, node_id=4) == {("under-min-isr", UNAVOIDABLE)}
    assert list_stop_outages(strict, node_id=5) == set()


def test_unknown_default_affects_only_the_stop_of_another_replica():
    facts = with_topics(SEPARATE, orders=Topic(replicas=(4, 5, 6), min_isr=None))
    hidden = configure(facts, node_id=5, values={MIN_ISR: Unknown("a placeholder", inherent=True)})
    assert check_stop(hidden, node_id=4).exit_code == INCOMPLETE
    assert check_stop(hidden, node_id=5).exit_code == PASSED
    assert check_stop(hidden, node_id=1).exit_code == PASSED


def test_hidden_topics_matter_only_on_the_node_to_stop():
    facts = SEPARATE.with_brokers(replace(SEPARATE.brokers[5], hidden_topics=frozenset({"secret"})))
    assert check_stop(facts, node_id=4).exit_code == PASSED
    assert check_stop(facts, node_id=5).exit_code == INCOMPLETE
    assert check_cluster(facts).exit_code == INCOMPLETE
