"""Tests the reassignments of a plan, and the availability of partitions during its steps.

An outage is unavoidable if it would also occur with all replicas in sync. A `Topic` has one partition, whose running
replicas are in sync by default. With ``min_isr=None``, the leader's default min.insync.replicas applies.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A plan normally restarts the followers, then the leader, then the brokers.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* An "operator" step is one that the operator must resolve manually.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import check_cluster, check_stop, render_json, render_markdown, render_text
from kafkaupgrade.facts.partitions import Layout, Partitions
from kafkaupgrade.planning.steps import Reassignment
from tests.support.upgrade.clusters import (
    BLOCKED,
    PASSED,
    OutageSummary,
    Topic,
    build_cluster,
    configure,
    list_failed_rules,
    list_outages,
    plan,
    stop,
    summarize,
    with_topics,
)
from tests.upgrade.situations import UNREADABLE, with_layout

MIN_ISR = "min.insync.replicas"
JSON_TOPICS_MAX = 100
COMBINED = build_cluster(brokers=(1, 2, 3, 100))
SEPARATE = build_cluster(brokers=(4, 5, 6))


def test_gone_brokers_replicas_are_reassigned_before_the_restarts():
    facts = with_topics(
        stop(COMBINED, 100),
        single=Topic(replicas=(1,), min_isr=1),
        strict=Topic(replicas=(1, 2, 3), min_isr=3),
        triple=Topic(replicas=(1, 2, 100), min_isr=2),
        pair=Topic(replicas=(100, 1), min_isr=1),
        lost=Topic(replicas=(100,), min_isr=1),
        healthy=Topic(replicas=(1, 2, 3), min_isr=2),
    )
    assessment = plan(facts, version="4.2", gone={100})
    decision, reassignment, _, finalization = assessment.steps
    assert summarize(assessment) == ["operator", "reassign", "restart 2, 3, 1", "upgrade"]
    assert "Data loss: the only complete copy of partitions of topic lost is on broker 100" in decision.about
    assert reassignment.reassignment == Reassignment(sources=(100,), targets=(1, 2, 3), topics=("pair", "triple"))
    assert list_outages(assessment) == {
        OutageSummary(stopped_id=1, kind="offline", unavoidable=True, topics=("single",)),
        *(
            OutageSummary(stopped_id=node_id, kind="under-min-isr", unavoidable=True, topics=("strict",))
            for node_id in (1, 2, 3)
        ),
    }
    assert finalization.obstacles[0].node_id == 100
    assert "STILL BLOCKED: broker 100" in render_markdown(assessment)
    assert "Offline now: partitions of topic lost." in render_text(assessment)


def test_broker_without_an_only_copy_is_unregistered_after_the_reassignment():
    facts = with_topics(stop(COMBINED, 100), triple=Topic(replicas=(1, 2, 100), min_isr=2))
    assessment = plan(facts, version="4.2", gone={100})
    assert summarize(assessment) == ["reassign", "restart 2, 3, 1", "unregister", "upgrade"]
    assert all(step.is_safe and not step.obstacles for step in assessment.steps)


def test_gone_broker_stays_registered_if_no_replica_is_known_to_be_complete():
    """The ISR is empty if the last replica became eligible (KIP-966), which a broker's Metadata does not show."""
    facts = with_layout(stop(COMBINED, 100), replicas=(1, 100), isr=(), has_leader=False)
    assessment = plan(facts, version="4.2", gone={100})
    assert "no_only_copy_is_given_up" in list_failed_rules(assessment)
    assert "unregister" not in summarize(assessment)
    assert "--id 100" not in str(render_json(assessment)), "no remedy may unregister the broker"


def test_plan_ends_before_unregistering_a_broker_if_the_partitions_are_unknown():
    facts = replace(stop(COMBINED, 100), partitions=UNREADABLE)
    assessment = plan(facts, version="4.2", gone={100})
    assert "unregister" not in summarize(assessment)
    assert assessment.steps[-1].about.startswith("The plan ends here, since it depends on the partitions.")
    assert "--id 100" not in str(render_json(assessment)), "no remedy may unregister the broker"


def test_last_in_sync_replica_is_an_only_copy_although_others_exist():
    facts = with_topics(stop(COMBINED, 100), stale=Topic(replicas=(1, 2, 100), min_isr=1, isr=(100,)))
    assert "no_only_copy_is_given_up" in list_failed_rules(plan(facts, version="4.2", gone={100}))


def test_eligible_replica_is_started_before_a_gone_brokers_replicas_are_reassigned():
    eligible = Layout(replicas=frozenset({1, 100}), isr=frozenset(), has_leader=False, eligible=frozenset({1, 100}))
    facts = replace(stop(COMBINED, 1, 100), partitions=Partitions({eligible: ["orders"]}))
    assert summarize(plan(facts, version="4.2", gone={100}))[:2] == ["restart 1", "reassign"]


def test_replica_that_the_operator_places_may_be_on_any_broker():
    facts = with_topics(stop(COMBINED, 100), pair=Topic(replicas=(100, 1), min_isr=2))
    assert {outage.stopped_id for outage in list_outages(plan(facts, version="4.2", gone={100}))} == {1, 2, 3}


def test_replicas_on_an_unregistered_broker_are_reassigned_too():
    facts = with_topics(SEPARATE, triple=Topic(replicas=(4, 5, 100), min_isr=2))
    assert summarize(plan(facts, version="4.2"))[0] == "reassign"


def test_ongoing_reassignment_is_judged_by_its_result():
    shrinking = Layout(replicas=frozenset({4, 5}), isr=frozenset({4}), removing=frozenset({4}))
    assessment = plan(replace(SEPARATE, partitions=Partitions({shrinking: ["moving"]})), version="4.2")
    assert list_outages(assessment) == {
        OutageSummary(stopped_id=5, kind="offline", unavoidable=True, topics=("moving",))
    }


def test_present_outage_blocks_unless_the_verdict_only_predicts_kafka():
    facts = with_topics(
        stop(SEPARATE, 4), single=Topic(replicas=(4,), min_isr=1), strict=Topic(replicas=(4, 5), min_isr=2)
    )
    assessment = plan(facts, version="4.1")
    assert {(str(outage.kind), *outage.topics) for outage in assessment.outages} == {
        ("offline", "single"),
        ("under-min-isr", "strict"),
    }
    assert assessment.exit_code == BLOCKED
    assert summarize(assessment) == ["restart 4"]
    assert plan(facts, version="4.1", predicts_kafka=True).exit_code == PASSED


@pytest.mark.parametrize(("release", "warnings"), [("3.6", 1), ("3.7", 0)])
def test_minimum_above_the_replication_factor_matters_only_before_3_7(release, warnings):
    facts = build_cluster(release, brokers=(4,), dynamic=False)
    assessment = check_cluster(with_topics(facts, single=Topic(replicas=(4,), min_isr=2)))
    assert assessment.exit_code == PASSED
    assert len(assessment.warnings) == warnings


@pytest.mark.extended
def test_many_topics_and_brokers_are_listed_in_bounded_form():
    broker_ids = range(100, 200)
    topics_per_broker = 200
    facts = build_cluster(brokers=broker_ids)
    placements = list(broker_ids) * topics_per_broker
    topics = {f"topic-{number}": Topic(replicas=(broker_id,), min_isr=1) for number, broker_id in enumerate(placements)}
    facts = with_topics(facts, **topics)
    assessment = plan(facts, version="4.2")
    text = render_text(assessment)
    assert text.count("topic-") < topics_per_broker
    assert "100-199" in text
    outage = render_json(assessment)["plan"][0]["outages"][0]
    assert len(outage["topics"]) == JSON_TOPICS_MAX
    assert outage["topicCount"] == topics_per_broker


def test_broker_that_was_not_seen_is_judged_while_it_is_unfenced():
    facts = with_topics(SEPARATE, single=Topic(replicas=(4,), min_isr=1))
    facts = facts.with_brokers(replace(facts.brokers[4], running=False, is_silent=True))
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert plan(facts, version="4.2").steps[0].restarts[0].ok_to_stop is not None


def test_broker_that_is_out_of_sync_is_named_and_restarts_before_the_other_brokers():
    assessment = plan(with_topics(SEPARATE, triple=Topic(replicas=(4, 5, 6), min_isr=2, isr=(4, 5))), version="4.2")
    assert assessment.warnings[0].text == "Out of sync: replicas of topic triple on broker 6."
    assert summarize(assessment)[0] == "restart 2, 3, 1, 6, 4, 5"


def test_stopped_brokers_own_default_does_not_apply_to_a_reassigned_partition():
    """Broker 1's minimum applies only while it leads, when the new replica on broker 2 or 3 is stopped."""
    facts = with_topics(
        configure(stop(COMBINED, 100), node_id=1, values={MIN_ISR: "2"}), pair=Topic(replicas=(100, 1), min_isr=None)
    )
    assert {outage.stopped_id for outage in list_outages(plan(facts, version="4.2", gone={100}))} == {2, 3}


def test_reassigned_replica_is_not_on_two_brokers_at_once():
    """Broker 2's minimum applies only if it gets the new replica, and then broker 3 has none to lose."""
    facts = with_topics(
        configure(stop(COMBINED, 100), node_id=2, values={MIN_ISR: "2"}), pair=Topic(replicas=(100, 1), min_isr=None)
    )
    assert {outage.stopped_id for outage in list_outages(plan(facts, version="4.2", gone={100}))} == {1}
