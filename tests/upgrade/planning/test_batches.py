"""Tests the batches of a plan: voters 1 to 3, and brokers from 10 on, of which each third is in the same rack."""

from dataclasses import replace
from itertools import combinations, pairwise, product

import pytest

from kafkaupgrade import Goal, GoalError, Unknown, check_stop, render_text
from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning.batches import BatchRules
from tests.support.upgrade.clusters import Topic, build_cluster, plan, stop, with_topics


def build_racked_cluster(broker_count=12, *, labels=None, **more_topics):
    """Build a cluster in which any two brokers of different racks share a partition."""
    broker_ids = range(10, 10 + broker_count)
    facts = build_cluster(brokers=broker_ids)
    labels = labels or {node_id: str(node_id % 3) for node_id in broker_ids}
    facts = facts.with_brokers(*(replace(facts.brokers[node_id], rack=labels.get(node_id)) for node_id in broker_ids))
    racks = [broker_ids[number::3] for number in range(3)]
    topics = {f"topic-{number}": Topic(replicas, 2) for number, replicas in enumerate(product(*racks))}
    return with_topics(facts, **topics, **more_topics)


def find_roll(facts, batch_size=10):
    return next(step for step in plan(facts, batch_size=batch_size).steps if len(step.restarts) > 1)


def list_batches(facts, batch_size=10):
    return [list(batch.node_ids) for batch in find_roll(facts, batch_size).batches]


def change_broker(facts, node_id, **changes):
    return facts.with_brokers(replace(facts.brokers[node_id], **changes))


def test_voters_and_the_first_broker_go_alone_and_batches_then_double():
    step = find_roll(build_racked_cluster(30))

    assert [restart.node_id for restart in step.restarts][:4] == [2, 3, 1, 10]
    assert [len(batch.node_ids) for batch in step.batches] == [2, 4, 8, 8, 6]
    assert all(len({node_id % 3 for node_id in batch.node_ids}) == 1 for batch in step.batches)


def test_batch_size_limits_each_batch_and_is_1_by_default():
    facts = build_racked_cluster()

    assert max(map(len, list_batches(facts, batch_size=3))) == 3
    assert list_batches(facts, batch_size=1) == []
    assert [step.as_json()["batches"] for step in plan(facts).steps] == [[], []]


def test_wrong_or_missing_labels_put_no_brokers_of_one_partition_together():
    for labels in (dict.fromkeys(range(10, 22), "a"), {10: "a"}):
        batches = list_batches(build_racked_cluster(labels=labels))

        assert batches
        assert all(first % 3 == second % 3 for batch in batches for first, second in combinations(batch, 2))


def test_brokers_of_one_rack_are_preferred():
    facts = build_racked_cluster()
    facts = with_topics(facts)

    assert list_batches(facts)[0] == [11, 14]


def test_replica_that_is_being_added_counts():
    facts = build_racked_cluster(moving=Topic((11, 10, 12, 14), 2, isr=(11, 10, 12)))
    (layout,) = [layout for layout in facts.partitions.layouts if len(layout.replicas) == 4]
    facts = replace(
        facts, partitions=facts.partitions.replace_layouts({layout: layout._replace(adding=frozenset({14}))})
    )

    assert not any({11, 14} <= set(batch) for batch in list_batches(facts))


@pytest.mark.parametrize(
    "defect", [{"is_lagging": True}, {"is_silent": True}, {"hidden_topics": frozenset({"secret"})}], ids=str
)
def test_broker_with_a_defect_or_hidden_topics_goes_alone(defect):
    batches = list_batches(change_broker(build_racked_cluster(), 14, **defect))

    assert batches
    assert not any(14 in batch for batch in batches)


def test_start_of_a_broker_that_was_down_does_not_count_as_the_first_broker():
    facts = stop(with_topics(build_racked_cluster()), 10)

    assert list_batches(facts)[0] == [12, 15]


def test_batch_leaves_a_broker_running():
    facts = with_topics(build_racked_cluster(4))
    step = plan(facts, batch_size=10, largest_batches={"4.2": 8}).steps[0]

    assert [len(batch.node_ids) for batch in step.batches] == [3]


def test_gate_of_a_batch_accepts_exactly_the_outages_of_its_single_restarts():
    single_topics = {f"single-{node_id}-{number}": Topic((node_id,), 1) for node_id in (11, 14) for number in range(60)}
    facts = build_racked_cluster(**single_topics)
    arguments = find_roll(facts).as_json()["batches"][0]["okToStopArgs"]
    announced = [value for option, value in pairwise(arguments) if option == "--announced"]

    def check(facts):
        return check_stop(facts, [11, 14], accept_unavoidable=True, announced=announced).outcome

    assert arguments[arguments.index("--node-id") + 1] == "11,14"
    assert check(facts) == "passed"
    assert check(build_racked_cluster(**single_topics, later=Topic((14,), 1))) == "blocked"


def test_plan_shows_each_batch_between_its_gates():
    text = " ".join(render_text(plan(build_racked_cluster(6), batch_size=2)).split())

    assert "Restart nodes 2, 3, 1, 10, [11, 14], [12, 15], 13 in this order, those in brackets at once" in text
    assert "--node-id 11,14 --wait 600 --require-healthy # restart nodes 11, 14 at once kafka-upgrade health" in text


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        (build_racked_cluster(3), "Batches usually need as many racks as replicas."),
        (build_cluster(brokers=(1, 2, 3)), "Voters and the first broker go alone"),
        (replace(build_racked_cluster(), partitions=Unknown("denied")), "the partitions could not be read"),
    ],
    ids=["shared partitions", "combined voters", "unknown partitions"],
)
def test_plan_says_why_no_batch_is_possible(facts, reason):
    step = find_roll(facts)

    assert step.batches == ()
    assert reason in step.about
    assert "batch" not in find_roll(facts, batch_size=1).about.lower()


@pytest.mark.parametrize("batch_size", [0, -1, 1.5, "2", True])
def test_invalid_batch_size_is_rejected(batch_size):
    with pytest.raises(GoalError, match="batch_size: expected a positive integer"):
        Goal(batch_size=batch_size)


def select_batch(facts):
    return BatchRules(Situation(facts, Goal())).select(10, [3, 11], limit=3)


def test_combined_node_goes_alone_if_the_voters_are_unknown():
    facts = build_cluster(brokers=(3, 10, 11, 12))
    facts = with_topics(replace(facts, quorum=replace(facts.quorum, voters=Unknown("no permission"))))

    assert select_batch(facts) == [10, 11]


def test_no_batch_forms_if_any_partition_could_not_be_read():
    facts = with_topics(build_cluster(brokers=(10, 11, 12)))
    unread = Unknown("no permission")

    assert select_batch(facts) == [10, 11]
    assert select_batch(replace(facts, partitions=unread)) == [10]
    assert select_batch(replace(facts, gaps=(Gap("some topics", unread, affects_stop_safety=True),))) == [10]
