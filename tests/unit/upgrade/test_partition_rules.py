"""Tests the availability of partitions during a plan, and while a node is stopped."""

from dataclasses import replace

import pytest

from mockcontroller.planner import Unknown, check_cluster, check_stop, render_json, render_text
from mockcontroller.upgrade.partitions import Layout, Partitions
from tests.unit.upgrade.clusters import (
    AVOIDABLE,
    BLOCKED,
    INCOMPLETE,
    PASSED,
    UNAVOIDABLE,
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

MIN_ISR = "min.insync.replicas"
COMBINED = build_cluster(brokers=(1, 2, 3, 100))
SEPARATE = build_cluster(brokers=(4, 5, 6))


def describe_stop(facts, node_id):
    return {(str(outage.kind), outage.unavoidable) for outage in check_stop(facts, node_id).outages}


@pytest.mark.parametrize(
    ("topic", "kind"),
    [
        (Topic((4,), min_isr=1), "offline"),
        (Topic((4, 5, 6), min_isr=3), "under-min-isr"),
        (Topic((4, 5), min_isr=5), "under-min-isr"),
    ],
)
def test_outage_with_all_replicas_in_sync_is_unavoidable(topic, kind):
    facts = with_topics(SEPARATE, orders=topic)
    assert describe_stop(facts, node_id=4) == {(kind, UNAVOIDABLE)}
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == PASSED


@pytest.mark.parametrize(
    ("topic", "kind"),
    [
        (Topic((4, 5, 6), min_isr=2, isr=(4, 5)), "under-min-isr"),
        (Topic((4, 5), min_isr=1, isr=(4,)), "offline"),
        (Topic((4, 5), min_isr=2, isr=(4,)), "offline"),
    ],
)
def test_outage_due_to_a_lagging_replica_is_avoidable(topic, kind):
    facts = with_topics(SEPARATE, orders=topic)
    assert describe_stop(facts, node_id=4) == {(kind, AVOIDABLE)}
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == BLOCKED


@pytest.mark.parametrize(
    "topic",
    [
        Topic((4, 5, 6), min_isr=2),
        Topic((4, 5), min_isr=1),
        Topic((4, 5, 6), min_isr=2, isr=(5,)),
        Topic((5,), min_isr=1),
    ],
)
def test_stop_that_makes_no_partition_worse_passes(topic):
    facts = with_topics(SEPARATE, orders=topic)
    assert describe_stop(facts, node_id=4) == set()
    assert check_stop(facts, node_id=4).exit_code == PASSED
    assert check_stop(facts, node_id=4, accept_unavoidable=True).exit_code == PASSED


def test_killed_broker_that_is_still_in_the_isr_does_not_count():
    facts = with_topics(SEPARATE, orders=Topic((4, 5, 6), min_isr=2))
    killed = replace(facts.brokers[5], running=False)
    assert check_stop(facts.with_brokers(killed), node_id=4).exit_code == BLOCKED
    maybe_killed = replace(facts.brokers[5], running=Unknown("hidden"))
    assert check_stop(facts.with_brokers(maybe_killed), node_id=4).exit_code == INCOMPLETE


@pytest.mark.parametrize(("running", "exit_code"), [(True, PASSED), (False, BLOCKED), (Unknown("hidden"), INCOMPLETE)])
def test_replica_outside_the_isr_is_needed_once_the_whole_isr_is_killed(running, exit_code):
    facts = with_topics(SEPARATE, orders=Topic((4, 5), min_isr=2, isr=(5,)))
    facts = facts.with_brokers(replace(facts.brokers[5], running=running))
    assert check_stop(facts, node_id=4).exit_code == exit_code
    assert check_stop(facts, node_id=6).exit_code == PASSED


def test_default_of_any_possible_leader_applies():
    facts = with_topics(SEPARATE, orders=Topic((4, 5, 6), min_isr=None))
    strict = configure(facts, node_id=5, values={MIN_ISR: "3"})
    assert describe_stop(strict, node_id=4) == {("under-min-isr", UNAVOIDABLE)}
    assert describe_stop(strict, node_id=5) == set()


def test_unknown_default_affects_only_the_stop_of_another_replica():
    facts = with_topics(SEPARATE, orders=Topic((4, 5, 6), min_isr=None))
    hidden = configure(facts, node_id=5, values={MIN_ISR: Unknown("a placeholder", inherent=True)})
    assert check_stop(hidden, node_id=4).exit_code == INCOMPLETE
    assert check_stop(hidden, node_id=5).exit_code == PASSED
    assert check_stop(hidden, node_id=1).exit_code == PASSED


def test_hidden_topics_matter_only_on_the_node_to_stop():
    facts = SEPARATE.with_brokers(replace(SEPARATE.brokers[5], hidden_topics=frozenset({"secret"})))
    assert check_stop(facts, node_id=4).exit_code == PASSED
    assert check_stop(facts, node_id=5).exit_code == INCOMPLETE
    assert check_cluster(facts).exit_code == INCOMPLETE


def test_gone_brokers_replicas_are_reassigned_before_the_restarts():
    facts = with_topics(
        stop(COMBINED, 100),
        single=Topic((1,), min_isr=1),
        strict=Topic((1, 2, 3), min_isr=3),
        thin=Topic((1, 2, 100), min_isr=2),
        pair=Topic((100, 1), min_isr=1),
        lost=Topic((100,), min_isr=1),
        healthy=Topic((1, 2, 3), min_isr=2),
    )
    assessment = plan(facts, gone={100})
    decision, reassignment, _, finalization = assessment.steps
    assert summarize(assessment) == ["operator", "reassign", [2, 3, 1], "upgrade"]
    assert "Data loss: the only complete copy of partitions of topic lost is on broker 100" in decision.about
    assert reassignment.reassignment == ((100,), (1, 2, 3), ("pair", "thin"))
    assert list_outages(assessment) == {
        (1, "offline", UNAVOIDABLE, "single"),
        *((node_id, "under-min-isr", UNAVOIDABLE, "strict") for node_id in (1, 2, 3)),
    }
    assert finalization.obstacles[0].node_id == 100
    assert "Offline now: partitions of topic lost." in render_text(assessment)


def test_broker_without_an_only_copy_is_unregistered_after_the_reassignment():
    facts = with_topics(stop(COMBINED, 100), thin=Topic((1, 2, 100), min_isr=2))
    assessment = plan(facts, gone={100})
    assert summarize(assessment) == ["reassign", [2, 3, 1], "unregister", "upgrade"]
    assert all(step.is_safe and not step.obstacles for step in assessment.steps)


def test_last_in_sync_replica_is_an_only_copy_although_others_exist():
    facts = with_topics(stop(COMBINED, 100), stale=Topic((1, 2, 100), min_isr=1, isr=(100,)))
    assert "no_only_copy_is_given_up" in list_failed_rules(plan(facts, gone={100}))


def test_eligible_replica_is_started_before_a_gone_brokers_replicas_are_reassigned():
    eligible = Layout(frozenset({1, 100}), frozenset(), has_leader=False, eligible=frozenset({1, 100}))
    facts = replace(stop(COMBINED, 1, 100), partitions=Partitions({eligible: ["orders"]}))
    assert summarize(plan(facts, gone={100}))[:2] == [[1], "reassign"]


def test_replica_that_the_operator_places_may_be_on_any_broker():
    facts = with_topics(stop(COMBINED, 100), pair=Topic((100, 1), min_isr=2))
    assert {node_id for node_id, *_ in list_outages(plan(facts, gone={100}))} == {1, 2, 3}


def test_replicas_on_an_unregistered_broker_are_reassigned_too():
    facts = with_topics(SEPARATE, thin=Topic((4, 5, 100), min_isr=2))
    assert summarize(plan(facts))[0] == "reassign"


def test_ongoing_reassignment_is_judged_by_its_result():
    shrinking = Layout(frozenset({4, 5}), frozenset({4}), removing=frozenset({4}))
    assessment = plan(replace(SEPARATE, partitions=Partitions({shrinking: ["moving"]})))
    assert list_outages(assessment) == {(5, "offline", UNAVOIDABLE, "moving")}


def test_present_outage_blocks_unless_the_verdict_only_predicts_kafka():
    facts = with_topics(stop(SEPARATE, 4), single=Topic((4,), min_isr=1), strict=Topic((4, 5), min_isr=2))
    assessment = plan(facts, "4.1")
    assert {(str(outage.kind), *outage.topics) for outage in assessment.outages} == {
        ("offline", "single"),
        ("under-min-isr", "strict"),
    }
    assert assessment.exit_code == BLOCKED
    assert summarize(assessment) == [[4]]
    assert plan(facts, "4.1", predicts_kafka=True).exit_code == PASSED


@pytest.mark.parametrize(("release", "warnings"), [("3.6", 1), ("3.7", 0)])
def test_minimum_above_the_replication_factor_matters_only_before_3_7(release, warnings):
    facts = build_cluster(release, brokers=(4,), dynamic=False)
    assessment = check_cluster(with_topics(facts, single=Topic((4,), min_isr=2)))
    assert assessment.exit_code == PASSED
    assert len(assessment.warnings) == warnings


def test_many_topics_and_brokers_are_listed_in_bounded_form():
    facts = build_cluster(brokers=range(100, 200))
    topics = {f"topic-{number}": Topic((100 + number % 100,), min_isr=1) for number in range(20_000)}
    facts = with_topics(facts, **topics)
    assessment = plan(facts)
    text = render_text(assessment)
    assert text.count("topic-") < 200
    assert "100-199" in text
    outage = render_json(assessment)["plan"][0]["outages"][0]
    assert len(outage["topics"]) == 100
    assert outage["topicCount"] == 200


def test_broker_that_was_not_seen_is_judged_while_it_is_unfenced():
    facts = with_topics(SEPARATE, single=Topic((4,), min_isr=1))
    facts = facts.with_brokers(replace(facts.brokers[4], running=False, is_silent=True))
    assert check_stop(facts, node_id=4).exit_code == BLOCKED
    assert plan(facts).steps[0].restarts[0].ok_to_stop is not None


def test_broker_that_is_out_of_sync_is_named_and_restarts_before_the_other_brokers():
    assessment = plan(with_topics(SEPARATE, thin=Topic((4, 5, 6), min_isr=2, isr=(4, 5))))
    assert assessment.warnings[0].text == "Out of sync: replicas of topic thin on broker 6."
    assert summarize(assessment)[0] == [2, 3, 1, 6, 4, 5]


def test_stopped_brokers_own_default_does_not_apply_to_a_reassigned_partition():
    facts = with_topics(
        configure(stop(COMBINED, 100), node_id=1, values={MIN_ISR: "2"}), pair=Topic((100, 1), min_isr=None)
    )
    assert {node_id for node_id, *_ in list_outages(plan(facts, gone={100}))} == {2, 3}


def test_reassigned_replica_is_not_on_two_brokers_at_once():
    facts = with_topics(
        configure(stop(COMBINED, 100), node_id=2, values={MIN_ISR: "2"}), pair=Topic((100, 1), min_isr=None)
    )
    assert {node_id for node_id, *_ in list_outages(plan(facts, gone={100}))} == {1}
