"""The fate of each input, and what a report says about it."""

import json

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.transfers import Commit, WriteState
from everyfault.cases.points import Point
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import (
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_log,
    build_run,
    build_write,
)

CASE = build_case("rejected-write@Produce#1")
ORDERS = [f'{{"order":"A{number}","amount":1.50}}' for number in range(4)]
INVOICES = [f"invoice for A{number}" for number in range(4)]


def judge(run, usual, **settings):
    return report_run(CASE, run, build_baseline(usual, **settings)).result


def judge_dead_letter(letter, outputs=INVOICES):
    """The write for the first order has failed."""
    failed = build_write(outputs[:1], WriteState.UNACKNOWLEDGED)
    run = build_run(outputs[1:], inputs=ORDERS, topics={"errors": [letter]}, writes=[failed])
    return judge(run, build_run(outputs, inputs=ORDERS), input="orders.txt")


def test_loss_names_its_input_and_the_first_commit_that_has_passed_it():
    commits = [Commit(Point("OffsetCommit", nth), INPUT_TOPIC, 0, range(nth)) for nth in (1, 2, 3)]
    attempt = build_attempt(*["OffsetCommit"] * 9, "Produce")
    result = judge(build_run("ac", attempt, inputs="abc", commits=commits), build_run("abc", inputs="abc"))

    assert result.difference == [
        "1 lost: b",
        "lost input: {input_topic}-0 offset 1, key null, committed by OffsetCommit#2",
    ]
    assert result.delivery.timeline[0] == "OffsetCommit#2 at broker 1: ok"
    assert result.as_json()["delivery"]["lost_inputs"] == [
        {"topic": INPUT_TOPIC, "partition": 0, "offset": 1, "key": None, "commit": "OffsetCommit#2"}
    ]


@pytest.mark.parametrize(
    ("letter", "fate"),
    [
        pytest.param({"input": {"amount": 1.5, "order": "A0"}}, "dead-letter", id="nested"),
        pytest.param({"input": json.dumps(json.loads(ORDERS[0]))}, "dead-letter", id="JSON in a string"),
        pytest.param({**json.loads(ORDERS[0]), "error": 29}, "dead-letter", id="further field"),
        pytest.param({"order": "A0"}, "lost", id="only its id"),
        pytest.param({"input": json.loads(ORDERS[1])}, "lost", id="another record"),
    ],
)
def test_dead_letter_restores_only_the_record_whose_content_it_has(letter, fate):
    result = judge_dead_letter(json.dumps(letter))

    assert (result.delivery.fates, result.right) == ({"delivered": 3, fate: 1}, fate != "lost")
    assert "--input" not in "".join(result.difference)


def test_dead_letter_of_an_untraceable_input_is_not_said_to_have_the_record():
    result = judge_dead_letter(ORDERS[1], outputs="wxyz")

    assert (result.right, result.delivery.fates) == (True, {"not-traceable": 4})
    assert result.difference == ["1 missing, and the dead letters in topic errors were not checked"]


def test_one_dead_letter_restores_only_one_of_two_equal_records():
    run = build_run("b", inputs="aab", topics={"errors": "a"}, writes=[build_write("aa", WriteState.UNACKNOWLEDGED)])
    assert judge(run, build_run("aab", inputs="aab")).delivery.lost == 1


@pytest.mark.parametrize(
    ("records", "committed", "shown"),
    [
        pytest.param("abce", "abce", "ok", id="another input waits"),
        pytest.param("abe", "abce", "lost 1/1", id="a committed one is missing too"),
        pytest.param("abcex", "abce", "unexpected 1/1", id="a record of no input"),
        pytest.param("a", "a", "lost 1/1", id="a whole batch waits"),
    ],
)
def test_uncommitted_input_may_wait_for_a_full_batch(records, committed, shown):
    positions = [(0, "abcde".index(value)) for value in committed]
    run = build_run(records, inputs="abcde", committed={INPUT_TOPIC: positions})
    assert judge(run, build_run("abcd", inputs="abcde", committed_count=4)).shown == shown


@pytest.mark.parametrize("usual_count", [0, 4, 5])
def test_offsets_excuse_nothing_if_no_input_waits_without_faults(usual_count):
    run = build_run("abcd", inputs="abcde", committed_count=min(usual_count, 4))
    assert judge(run, build_run("abcde", inputs="abcde", committed_count=usual_count)).shown == "lost 1/1"


@pytest.mark.parametrize(
    ("first_fetched", "attempt", "fate"),
    [(1, RELAY, "expired"), (0, RELAY, "lost"), (1, build_attempt("DeleteRecords"), "lost")],
)
def test_removed_input_has_expired_only_if_it_could_not_be_read(first_fetched, attempt, fate):
    run = build_run("bc", attempt, fetched={INPUT_TOPIC: [(0, offset) for offset in range(first_fetched, 3)]})
    run.logs[INPUT_TOPIC] = build_log("abc", start_offset=1)

    result = judge(run, build_run("abc", inputs="abc"))

    assert (result.delivery.fates, result.right) == ({"delivered": 2, fate: 1}, fate == "expired")


def test_output_of_a_usually_dropped_input_shows_a_buffer():
    result = judge(build_run("abce", inputs="abcde"), build_run("abcd", inputs="abcde"))
    assert "loses its last batch in every run" in result.delivery.cause


@pytest.mark.parametrize(("commit_offsets", "shown"), [([4], "ok"), ([1, 2, 3, 4], "lost 1/1")])
def test_more_inputs_than_usual_may_wait_only_for_a_batch_of_that_size(commit_offsets, shown):
    commits = [Commit(Point("OffsetCommit", offset), INPUT_TOPIC, 0, range(offset)) for offset in commit_offsets]
    usual = build_run("abcd", inputs="abcde", committed_count=4, commits=commits)
    assert judge(build_run("abc", inputs="abcde", committed_count=3), usual).shown == shown


@pytest.mark.parametrize(("letters", "shown"), [([], "lost 1/1"), (ORDERS[:1], "ok")])
def test_lookup_table_neither_waits_for_a_commit_nor_is_lost(letters, shown):
    def build_enriching_run(customers, **fields):
        run = build_run(customers, inputs=ORDERS, **fields)
        run.logs["customers"] = build_log("vwxyz")
        run.fetched["customers"] = [(0, offset) for offset in range(5)]
        return run

    run = build_enriching_run("xyz", topics={"errors": letters}, writes=[build_write("w", WriteState.UNACKNOWLEDGED)])
    assert judge(run, build_enriching_run("wxyz")).shown == shown


@pytest.mark.parametrize(
    ("outputs", "missing_count", "shown"),
    [
        pytest.param("stuvwxyz", 2, "ok", id="its share of a fan-out"),
        pytest.param("stuvwxyz", 3, "lost 1/1", id="more than that"),
        pytest.param(["A0 A1", "A2 A3"], 1, "lost 1/1", id="input of a stored batch"),
    ],
)
def test_unchecked_dead_letter_excuses_only_what_may_be_its_own(outputs, missing_count, shown):
    failed = build_write(outputs[:missing_count], WriteState.UNACKNOWLEDGED)
    run = build_run(outputs[missing_count:], inputs=ORDERS, topics={"errors": ORDERS[3:]}, writes=[failed])
    assert judge(run, build_run(outputs, inputs=ORDERS)).shown == shown


def test_input_in_the_output_is_unexpected_if_no_record_is_missing():
    run = build_run([*INVOICES, ORDERS[0]], inputs=ORDERS, writes=[build_write(INVOICES, WriteState.UNACKNOWLEDGED)])
    assert judge(run, build_run(INVOICES, inputs=ORDERS)).shown == "unexpected 1/1"


@pytest.mark.parametrize(("letters", "lost_offsets"), [(ORDERS[:2], []), (ORDERS[1:2], [0])])
def test_each_input_of_a_batch_needs_a_dead_letter(letters, lost_offsets):
    failed = build_write(["A0 A1"], WriteState.UNACKNOWLEDGED)
    run = build_run(["A2 A3"], inputs=ORDERS, topics={"errors": letters}, writes=[failed])

    result = judge(run, build_run(["A0 A1", "A2 A3"], inputs=ORDERS))

    assert (result.right, [lost.offset for lost in result.delivery.lost_inputs]) == (not lost_offsets, lost_offsets)


def test_output_that_mentions_another_input_needs_only_the_dead_letter_of_its_own():
    inputs = ['{"id":"P1"}', '{"id":"R1","of":"P1"}', '{"id":"P2"}', '{"id":"R2","of":"P2"}']
    outputs = ["refund R1 of P1", "refund R2 of P2"]
    failed = build_write(outputs[:1], WriteState.UNACKNOWLEDGED)
    run = build_run(outputs[1:], inputs=inputs, topics={"errors": inputs[1:2]}, writes=[failed])
    assert judge(run, build_run(outputs, inputs=inputs)).right


def test_unjudged_topic_with_a_numeric_id_is_not_taken_for_metrics():
    ids = ["1000", "1001", "1002"]
    failed = build_write(ids[:1], WriteState.UNACKNOWLEDGED, topic="side")
    run = build_run("abc", inputs=ids, topics={"side": ids[1:]}, writes=[failed])
    baseline = build_baseline(build_run("abc", inputs=ids, topics={"side": ids}))
    assert not report_run(build_case("rejected-batch topic=side@Produce#1"), run, baseline).result.right


def test_dead_letter_that_a_link_by_chance_finds_is_not_checked():
    run = build_run("345", inputs="1234", topics={"errors": "2"}, writes=[build_write("2", WriteState.UNACKNOWLEDGED)])
    assert "not checked" in judge(run, build_run("2345", inputs="1234")).difference[0]
