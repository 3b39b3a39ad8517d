"""The topics beside the output: dead letters, and second outputs."""

import base64
import json

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.transfers import WriteState
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import (
    CRASHED,
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_log,
    build_run,
    build_write,
)

CASE = build_case("rejected-write@Produce#1")
INPUTS = ["1", '{"id": "ä"}', "3"]
OUTPUTS = ["one", "two", "three"]


def judge_rejection(topics, *, usual_topics=None, attempts=(), outputs=OUTPUTS):
    """The first two records are missing."""
    rejected = build_write(outputs[:2], WriteState.UNACKNOWLEDGED)
    run = build_run(outputs[2:], *attempts, inputs=INPUTS, topics=topics, writes=[rejected])
    return report_run(CASE, run, build_baseline(build_run(outputs, inputs=INPUTS, topics=usual_topics)))


@pytest.mark.parametrize(
    "letters",
    [
        pytest.param(OUTPUTS[:2], id="outputs"),
        pytest.param(INPUTS[:2], id="inputs"),
        pytest.param([json.dumps({"error": 29, "record": value}) for value in INPUTS[:2]], id="JSON"),
        pytest.param([f"data={base64.b64encode(value.encode()).decode()}" for value in OUTPUTS[:2]], id="base64"),
        pytest.param(["one,two"], id="one letter for the batch"),
    ],
)
def test_record_in_another_topic_is_not_lost(letters):
    result, _ = judge_rejection({"dead": letters})

    assert (result.shown, result.delivery.diverted) == ("ok", 2)
    assert "topic dead" in result.difference[0]


@pytest.mark.parametrize(
    ("letters", "options", "lost_count"),
    [
        pytest.param(["failed", "failed"], {}, 2, id="only messages"),
        pytest.param(["gone", "twofold 13"], {}, 2, id="parts of words"),
        pytest.param(["one"], {}, 1, id="one of two"),
        pytest.param(INPUTS[::2], {"outputs": INPUTS}, 1, id="another record"),
        pytest.param([*OUTPUTS, "one", "two"], {"usual_topics": {"dead": OUTPUTS}}, 2, id="a copy of all output"),
        pytest.param(OUTPUTS[:2], {"attempts": [CRASHED, RELAY]}, 2, id="no write failed"),
    ],
)
def test_other_records_in_another_topic_hide_no_loss(letters, options, lost_count):
    result, _ = judge_rejection({"dead": letters}, **options)

    assert (result.shown, result.delivery.lost) == ("lost 1/1", lost_count)


@pytest.mark.parametrize(
    ("output_keys", "letter", "is_right"),
    [
        ("1234", "4", True),
        ("1234", "cannot write 4", False),
        ("1234", '{"attempts": 1}', False),
        ("1234", '{"attempts": "1"}', False),
        ("1234", "3", False),
        ("2468", "4", True),
        ("1111", "4", True),
        ("1111", '{"record": "4"}', True),
        ("1111", '{"attempts": 1}', False),
    ],
)
def test_default_number_is_a_dead_letter_only_as_a_whole_value_or_field(output_keys, letter, is_right):
    def build_keyed_log(values, keys):
        log = build_log(values)
        return log._replace(entries=[entry._replace(key=keys[entry.offset].encode()) for entry in log.entries])

    def build_doubling_run(values, **fields):
        run = build_run(build_keyed_log(values, output_keys), **fields)
        run.logs[INPUT_TOPIC] = build_keyed_log("1234", "1234")
        return run

    run = build_doubling_run("246", topics={"dead": [letter]}, writes=[build_write("8", WriteState.UNACKNOWLEDGED)])

    assert report_run(CASE, run, build_baseline(build_doubling_run("2468"))).result.right == is_right


def test_error_message_with_the_compared_key_is_no_dead_letter():
    run = build_run("b", topics={"dead": "a"}, writes=[build_write("a", WriteState.UNACKNOWLEDGED)])
    for entries in (run.logs["dead"].entries, run.writes[0].entries):
        entries[0] = entries[0]._replace(value=b"rejected")

    assert report_run(CASE, run, build_baseline(build_run("ab"))).result.shown == "lost 1/1"


def judge_second_output(values, *attempts, second="xy"):
    failed = build_write("y", WriteState.UNACKNOWLEDGED, topic="invoices")
    run = build_run("ab", *attempts, topics={"invoices": values}, writes=[failed])
    baseline = build_baseline(*(build_run("ab", topics={"invoices": usual}) for usual in ("xy", second)))
    return report_run(CASE, run, baseline)


@pytest.mark.parametrize("second", ["xy", "vw"], ids=["constant", "varying"])
def test_abandoned_write_to_a_second_output_is_lost(second):
    assert judge_second_output("x", second=second).result.difference == ["1 lost: topic=invoices y"]


def test_repeated_write_to_a_second_output_is_right():
    result, remarks = judge_second_output("xyy")

    assert (result.shown, remarks) == ("ok", [])


@pytest.mark.parametrize(
    ("values", "attempts", "second"),
    [
        pytest.param("x", [CRASHED, RELAY], "xy", id="crash"),
        pytest.param("x", [RELAY], "uvw", id="varying number"),
        pytest.param("x", [build_attempt("EndTxn")], "vw", id="transaction"),
        pytest.param("xx", [RELAY], "vw", id="hidden by a duplicate"),
    ],
)
def test_other_shortfall_of_a_second_output_gets_a_warning(values, attempts, second):
    result, (remark,) = judge_second_output(values, *attempts, second=second)

    assert result.right
    assert "topic invoices is not judged, but lacks records" in remark.text
