"""The partitions during a plan, and while a node is stopped."""

from dataclasses import replace

import pytest

from mockcontroller.planner import Unknown, check_cluster, check_stop, render_json, render_text
from mockcontroller.upgrade.partitions import Layout, Partitions
from tests.unit.upgrade.clusters import (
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
    ("topic", "outage"),
    [
        (((4,), 1), ("offline", True)),
        (((4, 5, 6), 3), ("under-min-isr", True)),
        (((4, 5), 5), ("under-min-isr", True)),
        (((4, 5, 6), 2, (4, 5)), ("under-min-isr", False)),
        (((4, 5), 1, (4,)), ("offline", False)),
        (((4, 5), 2, (4,)), ("offline", False)),
        (((4, 5, 6), 2), None),
        (((4, 5), 1), None),
        (((4, 5, 6), 2, (5,)), None),
        (((5,), 1), None),
    ],
)
def test_an_outage_is_unavoidable_only_if_it_occurs_with_all_replicas_in_sync(topic, outage):
    facts = with_topics(SEPARATE, orders=topic)
    assert describe_stop(facts, 4) == {outage} - {None}
    assert check_stop(facts, 4).exit_code == int(outage is not None)
    assert check_stop(facts, 4, accept_unavoidable=True).exit_code == int(outage is not None and not outage[1])


def test_a_killed_broker_that_is_still_in_the_isr_does_not_count():
    facts = with_topics(SEPARATE, orders=((4, 5, 6), 2))
    assert check_stop(facts.with_brokers(replace(facts.brokers[5], running=False)), 4).exit_code == 1
    assert check_stop(facts.with_brokers(replace(facts.brokers[5], running=Unknown("hidden"))), 4).exit_code == 3


@pytest.mark.parametrize(("running", "exit_code"), [(True, 0), (False, 1), (Unknown("hidden"), 3)])
def test_a_replica_outside_the_isr_is_needed_once_the_whole_isr_is_killed(running, exit_code):
    facts = with_topics(SEPARATE, orders=((4, 5), 2, (5,)))
    facts = facts.with_brokers(replace(facts.brokers[5], running=running))
    assert [check_stop(facts, node_id).exit_code for node_id in (4, 6)] == [exit_code, 0]


def test_the_default_of_any_possible_leader_applies():
    facts = with_topics(SEPARATE, orders=((4, 5, 6), None))
    strict = configure(facts, 5, {MIN_ISR: "3"})
    assert [describe_stop(strict, node_id) for node_id in (4, 5)] == [{("under-min-isr", True)}, set()]
    hidden = configure(facts, 5, {MIN_ISR: Unknown("a placeholder", inherent=True)})
    assert [check_stop(hidden, node_id).exit_code for node_id in (4, 5, 1)] == [3, 0, 0]


def test_hidden_topics_matter_only_on_the_node_to_stop():
    facts = SEPARATE.with_brokers(replace(SEPARATE.brokers[5], hidden_topics=frozenset({"secret"})))
    assert [check_stop(facts, node_id).exit_code for node_id in (4, 5)] == [0, 3]
    assert check_cluster(facts).exit_code == 3


def test_a_gone_brokers_replicas_are_reassigned_before_the_restarts():
    facts = with_topics(
        stop(COMBINED, 100),
        single=((1,), 1),
        strict=((1, 2, 3), 3),
        thin=((1, 2, 100), 2),
        pair=((100, 1), 1),
        lost=((100,), 1),
        healthy=((1, 2, 3), 2),
    )
    assessment = plan(facts, gone={100})
    decision, reassignment, _, finalization = assessment.steps
    assert summarize(assessment) == ["operator", "reassign", [2, 3, 1], "upgrade"]
    assert "Data loss: the only complete copy of partitions of topic lost is on broker 100" in decision.about
    assert reassignment.reassignment == ((100,), (1, 2, 3), ("pair", "thin"))
    assert list_outages(assessment) == {
        (1, "offline", True, "single"),
        *((node_id, "under-min-isr", True, "strict") for node_id in (1, 2, 3)),
    }
    assert [blocker.node_id for blocker in finalization.obstacles][:1] == [100]
    assert "Offline now: partitions of topic lost." in render_text(assessment)


def test_a_broker_without_an_only_copy_is_unregistered_after_the_reassignment():
    facts = with_topics(stop(COMBINED, 100), thin=((1, 2, 100), 2))
    assessment = plan(facts, gone={100})
    assert summarize(assessment) == ["reassign", [2, 3, 1], "unregister", "upgrade"]
    assert all(step.is_safe and not step.obstacles for step in assessment.steps)


def test_the_last_in_sync_replica_is_an_only_copy_although_others_exist():
    facts = with_topics(stop(COMBINED, 100), stale=((1, 2, 100), 1, (100,)))
    assert "no_only_copy_is_given_up" in list_failed_rules(plan(facts, gone={100}))
    eligible = Layout(frozenset({1, 100}), frozenset(), has_leader=False, eligible=frozenset({1, 100}))
    facts = replace(stop(COMBINED, 1, 100), partitions=Partitions({eligible: ["orders"]}))
    assert summarize(plan(facts, gone={100}))[:2] == [[1], "reassign"]


def test_a_replica_that_the_operator_places_may_be_on_any_broker():
    facts = with_topics(stop(COMBINED, 100), pair=((100, 1), 2))
    assert {outage[0] for outage in list_outages(plan(facts, gone={100}))} == {1, 2, 3}


def test_replicas_on_an_unregistered_broker_are_reassigned_too():
    assert summarize(plan(with_topics(SEPARATE, thin=((4, 5, 100), 2))))[0] == "reassign"


def test_an_ongoing_reassignment_is_judged_by_its_result():
    shrinking = Layout(frozenset({4, 5}), frozenset({4}), removing=frozenset({4}))
    assessment = plan(replace(SEPARATE, partitions=Partitions({shrinking: ["moving"]})))
    assert list_outages(assessment) == {(5, "offline", True, "moving")}


def test_a_present_outage_blocks_unless_the_verdict_only_predicts_kafka():
    facts = with_topics(stop(SEPARATE, 4), single=((4,), 1), strict=((4, 5), 2))
    assessment = plan(facts, "4.1")
    assert {(str(outage.kind), *outage.topics) for outage in assessment.outages} == {
        ("offline", "single"),
        ("under-min-isr", "strict"),
    }
    assert assessment.exit_code == 1
    assert summarize(assessment) == [[4]]
    assert plan(facts, "4.1", predicts_kafka=True).exit_code == 0


@pytest.mark.parametrize(("release", "warnings"), [("3.6", 1), ("3.7", 0)])
def test_a_minimum_above_the_replication_factor_matters_only_before_3_7(release, warnings):
    assessment = check_cluster(with_topics(build_cluster(release, brokers=(4,), dynamic=False), single=((4,), 2)))
    assert assessment.exit_code == 0
    assert len(assessment.warnings) == warnings


def test_many_topics_and_brokers_are_listed_in_bounded_form():
    facts = build_cluster(brokers=range(100, 200))
    facts = with_topics(facts, **{f"topic-{number}": ((100 + number % 100,), 1) for number in range(20_000)})
    assessment = plan(facts)
    text = render_text(assessment)
    assert text.count("topic-") < 200
    assert "100-199" in text
    outage = render_json(assessment)["plan"][0]["outages"][0]
    assert len(outage["topics"]) == 100
    assert outage["topicCount"] == 200


def test_a_broker_that_was_not_seen_is_judged_while_it_is_unfenced():
    facts = with_topics(SEPARATE, single=((4,), 1))
    facts = facts.with_brokers(replace(facts.brokers[4], running=False, is_silent=True))
    assert check_stop(facts, 4).exit_code == 1
    assert plan(facts).steps[0].restarts[0].ok_to_stop is not None


def test_a_broker_that_is_out_of_sync_is_named_and_restarts_before_the_other_brokers():
    assessment = plan(with_topics(SEPARATE, thin=((4, 5, 6), 2, (4, 5))))
    assert assessment.warnings[0].text == "Out of sync: replicas of topic thin on broker 6."
    assert summarize(assessment)[0] == [2, 3, 1, 6, 4, 5]


def test_the_stopped_brokers_own_default_does_not_apply_to_a_reassigned_partition():
    facts = with_topics(configure(stop(COMBINED, 100), 1, {MIN_ISR: "2"}), pair=((100, 1), None))
    assert {outage[0] for outage in list_outages(plan(facts, gone={100}))} == {2, 3}


def test_a_reassigned_replica_is_not_on_two_brokers_at_once():
    facts = with_topics(configure(stop(COMBINED, 100), 2, {MIN_ISR: "2"}), pair=((100, 1), None))
    assert {outage[0] for outage in list_outages(plan(facts, gone={100}))} == {1}
