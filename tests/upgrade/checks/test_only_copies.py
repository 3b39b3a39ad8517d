"""Tests when remedies and steps keep a broker registered, because it may hold the only copy of a partition."""

from dataclasses import replace
from uuid import UUID

import pytest

from kafkaproto.messages import PartitionRecord, TopicRecord
from kafkaupgrade import check_cluster, render_json
from kafkaupgrade.checks.rules.features import kafka_accepts_dry_run
from kafkaupgrade.facts.cluster import DryRun, Gap
from kafkaupgrade.facts.image_facts import build_facts
from kafkaupgrade.facts.partitions import Partitions
from tests.support.kraft import contexts
from tests.support.upgrade.clusters import build_cluster, configure, plan, stop, summarize
from tests.upgrade.situations import UNREADABLE, apply_rule, build_layout, change_broker, with_layout

LEVEL_4_2 = 29
UNLISTED_BROKER = 7
UNDESCRIBED_TOPIC = Gap("the partitions of topic orders", UNREADABLE, affects_stop_safety=True)
# The brokers run Kafka 4.1, so each of them blocks an upgrade to 4.2.
CLUSTER = build_cluster(brokers=(4, 5, 6))


def find_protected_brokers(facts):
    """Return the ids of the brokers that the JSON report has no command to unregister."""
    report = str(render_json(plan(facts, version="4.2")))
    return {broker_id for broker_id in facts.brokers if f"--id {broker_id}" not in report}


@pytest.mark.parametrize(
    ("stopped_ids", "partition_state", "protected_ids"),
    [
        pytest.param((), {"isr": (4, 5)}, set(), id="two running copies"),
        pytest.param((), {"isr": (4,)}, {4}, id="one running copy"),
        pytest.param((4,), {"isr": (4,)}, {4, 5}, id="one stopped copy"),
        pytest.param((4,), {"isr": (4, 5)}, {5}, id="a stopped and a running copy"),
        pytest.param((4, 5), {"isr": (), "eligible": frozenset({4, 5})}, {4, 5}, id="two stopped copies"),
        pytest.param((4,), {"isr": ()}, {4, 5}, id="no known copy"),
        pytest.param((), {"isr": (4, 5), "is_confirmed": False}, {4, 5}, id="unconfirmed ISR"),
    ],
)
def test_broker_is_protected_unless_another_running_broker_has_its_copy(stopped_ids, partition_state, protected_ids):
    facts = with_layout(stop(CLUSTER, *stopped_ids), replicas=(4, 5), **partition_state)
    assert find_protected_brokers(facts) == protected_ids


def test_copy_on_a_broker_in_an_unknown_state_does_not_count():
    facts = with_layout(change_broker(CLUSTER, node_id=5, running=UNREADABLE), replicas=(4, 5))
    assert find_protected_brokers(facts) == {4}


def test_all_brokers_are_protected_if_the_partitions_are_unknown():
    assert find_protected_brokers(replace(CLUSTER, partitions=UNREADABLE)) == {4, 5, 6}


@pytest.mark.parametrize("hidden_topics", [frozenset({"payments"}), UNREADABLE])
def test_all_brokers_are_protected_if_acls_may_hide_topics(hidden_topics):
    facts = change_broker(CLUSTER, node_id=4, hidden_topics=hidden_topics)
    assert find_protected_brokers(facts) == {4, 5, 6}


@pytest.mark.parametrize(("isr", "has_command"), [((UNLISTED_BROKER,), False), ((4,), True)])
def test_rejected_dry_run_offers_to_unregister_only_a_broker_without_an_only_copy(isr, has_command):
    dry_run = DryRun(LEVEL_4_2, rejection=f"Broker {UNLISTED_BROKER} lacks the level")
    facts = with_layout(replace(CLUSTER, dry_run=dry_run), replicas=(4, UNLISTED_BROKER), isr=isr)
    [finding] = apply_rule(kafka_accepts_dry_run, facts, "4.2")
    assert bool(finding.advice.commands) == has_command
    assert "if it is permanently gone, remove its registration" in finding.advice.text


def test_removed_broker_role_with_an_only_copy_is_protected():
    facts = configure(build_cluster(brokers=(2,)), node_id=2, values={"process.roles": "controller"})
    facts = change_broker(facts, node_id=2, fenced=True, running=False)
    assessment = check_cluster(with_layout(facts, replicas=(2,)))
    [finding] = [finding for finding in assessment.findings if finding.rule == "files_keep_roles"]
    assert finding.advice.commands == ()


def test_plan_of_an_image_protects_only_the_broker_with_an_only_copy():
    topic_id = UUID(int=2)
    image = contexts.build_image(
        contexts.build_broker(1, contexts.RANGES_4_0),
        contexts.build_broker(2, contexts.RANGES_4_0),
        TopicRecord(name="orders", topic_id=topic_id),
        PartitionRecord(topic_id=topic_id, partition_id=0, replicas=[1], isr=[1], leader=-1),
    )
    facts = build_facts(image, [contexts.ACTIVE], leader_id=contexts.ACTIVE)

    report = str(render_json(plan(facts, version="4.2")))

    assert "--id 1" not in report
    assert "--id 2" in report


def test_gone_broker_is_unregistered_only_after_the_other_copy_has_started():
    facts = with_layout(stop(CLUSTER, 4, 5), replicas=(4, 5), isr=(), eligible=frozenset({4, 5}), has_leader=False)

    steps = summarize(plan(facts, version="4.2", gone={4}))

    assert steps.index("restart 5") < steps.index("unregister")


@pytest.mark.parametrize(
    "partition_state",
    [
        pytest.param({"replicas": (4, UNLISTED_BROKER), "isr": (UNLISTED_BROKER,)}, id="other copy is unregistered"),
        pytest.param({"replicas": (4, 5), "isr": (), "eligible": frozenset({4, 5})}, id="other copy does not lead"),
    ],
)
def test_plan_explains_that_it_keeps_a_gone_broker_whose_partition_stays_offline(partition_state):
    facts = with_layout(stop(CLUSTER, 4), has_leader=False, **partition_state)

    assessment = plan(facts, version="4.2", gone={4})

    [decision] = [step for step in assessment.steps if step.needs_decision]
    assert decision.about.startswith("The plan keeps broker 4 registered")
    assert "topic orders" in decision.about
    assert "delete" not in decision.about
    assert "reassign" not in summarize(assessment)
    assert "--id 4" not in str(render_json(assessment))


def test_all_brokers_are_protected_if_one_topic_could_not_be_described():
    assert find_protected_brokers(replace(CLUSTER, gaps=(UNDESCRIBED_TOPIC,))) == {4, 5, 6}


def test_plan_ends_before_unregistering_a_broker_if_one_topic_could_not_be_described():
    facts = replace(stop(CLUSTER, 4), gaps=(UNDESCRIBED_TOPIC,))

    assessment = plan(facts, version="4.2", gone={4})

    assert assessment.steps[-1].about.startswith(
        "The plan ends here, since it depends on the partitions of topic orders."
    )
    assert "--id 4" not in str(render_json(assessment))


def test_undescribed_topic_does_not_end_a_plan_without_gone_brokers():
    assessment = plan(replace(CLUSTER, gaps=(UNDESCRIBED_TOPIC,)), version="4.2")
    assert summarize(assessment)[-1] == "upgrade"


@pytest.mark.parametrize(
    ("partition_state", "is_loss_certain"),
    [
        pytest.param({"replicas": (4, 5), "isr": (4,)}, True, id="confirmed ISR"),
        pytest.param({"replicas": (4,), "isr": ()}, True, id="no other replica"),
        pytest.param({"replicas": (4, 5), "isr": ()}, False, id="empty ISR"),
        pytest.param({"replicas": (4, 5), "isr": (4,), "is_confirmed": False}, False, id="unconfirmed ISR"),
    ],
)
def test_plan_suggests_deleting_a_topic_only_if_the_loss_is_certain(partition_state, is_loss_certain):
    facts = with_layout(stop(CLUSTER, 4), has_leader=False, **partition_state)

    decision = plan(facts, version="4.2", gone={4}).steps[0]

    assert decision.about.startswith("Data loss" if is_loss_certain else "Possible data loss")
    assert ("delete the topic" in decision.about) == is_loss_certain


@pytest.mark.parametrize(("has_leader", "first_action"), [(True, "reassign"), (False, "restore a leader")])
def test_advice_to_reassign_asks_for_a_missing_leader_first(has_leader, first_action):
    facts = with_layout(stop(CLUSTER, 4), replicas=(4, 5), isr=(5,), has_leader=has_leader)
    findings = plan(facts, version="4.2", gone={4}).findings
    [finding] = [finding for finding in findings if finding.rule == "replicas_are_on_remaining_brokers"]
    assert finding.advice.text.startswith(first_action)


@pytest.mark.parametrize(
    ("hidden_topics", "needed_fact"),
    [(frozenset({"payments"}), "the partitions of the hidden topics"), (UNREADABLE, "the log directories of broker 5")],
)
def test_plan_ends_before_unregistering_a_broker_if_acls_may_hide_topics(hidden_topics, needed_fact):
    facts = change_broker(stop(CLUSTER, 4), node_id=5, hidden_topics=hidden_topics)

    assessment = plan(facts, version="4.2", gone={4})

    assert needed_fact in assessment.steps[-1].about
    assert "--id 4" not in str(render_json(assessment))


def test_plan_asks_to_recover_a_partition_before_it_suggests_deleting_the_topic():
    lost = build_layout(replicas=(4,), has_leader=False)
    doubtful = build_layout(replicas=(4, 5), isr=(), has_leader=False)
    facts = replace(stop(CLUSTER, 4), partitions=Partitions({lost: ["orders"], doubtful: ["orders"]}))

    first, second, *_ = plan(facts, version="4.2", gone={4}).steps

    assert first.about.startswith("Possible data loss")
    assert second.about.startswith("Data loss")


def test_advice_for_an_offline_partition_omits_the_reassignment():
    facts = with_layout(stop(CLUSTER, 4), replicas=(4,), has_leader=False)
    [finding] = [finding for finding in check_cluster(facts).findings if finding.text.startswith("Offline now")]
    assert finding.advice.text == "start their replicas"
