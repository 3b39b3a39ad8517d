"""An acknowledged record must be stored, whatever the other runs have."""

import uuid

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.transfers import WriteState
from everyfault.process.placeholders import OUTPUT_TOPIC
from tests.everyfault.application.runs import (
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_log,
    build_run,
    build_write,
)

CASE = build_case("drop=after@Produce#1")


def judge_against_itself(run):
    return report_run(CASE, run, build_baseline(run))


@pytest.mark.parametrize("exit_code", [0, 1, None])
def test_acknowledged_record_that_is_not_stored_is_lost(exit_code):
    writes = [build_write(value) for value in "abcc"]

    result, _ = judge_against_itself(build_run("a", build_attempt("Produce", exit_code=exit_code), writes=writes))

    assert (result.shown, result.difference) == ("lost 1/1", ["2 lost although acknowledged: b, c"])
    assert "sequence number" in result.delivery.cause


def test_loss_is_found_in_any_topic():
    run = build_run("a", topics={"audit": "x"}, writes=[build_write("y", topic="audit", offset=1)])

    assert judge_against_itself(run).result.difference == ["1 lost although acknowledged: topic=audit y"]


def test_record_that_the_baseline_has_too_is_lost_only_once():
    run = build_run("a", writes=[build_write("ab")])

    assert report_run(CASE, run, build_baseline(build_run("abc"))).result.delivery.lost == 2


@pytest.mark.parametrize(
    "writes",
    [
        pytest.param([build_write("ab")] * 2, id="retried batch"),
        pytest.param([build_write("b"), build_write("ab")], id="truncated and sent again"),
        pytest.param([build_write("x", WriteState.UNCOMMITTED)], id="aborted"),
        pytest.param([build_write("x", WriteState.UNACKNOWLEDGED)], id="failed"),
    ],
)
def test_other_writes_are_no_loss(writes):
    result, remarks = judge_against_itself(build_run("ab", writes=writes))

    assert (result.shown, remarks) == ("ok", [])


@pytest.mark.parametrize(
    ("logs", "attempt", "shown"),
    [
        pytest.param({OUTPUT_TOPIC: build_log("abc", gaps=[1])}, RELAY, "ok", id="compaction"),
        pytest.param({OUTPUT_TOPIC: build_log("abc", start_offset=2)}, RELAY, "ok", id="retention"),
        pytest.param(
            {OUTPUT_TOPIC: build_log("abc", start_offset=2)},
            build_attempt("DeleteRecords"),
            "lost 1/1",
            id="DeleteRecords",
        ),
        pytest.param({OUTPUT_TOPIC: build_log("c", topic_id=uuid.UUID(int=8))}, RELAY, "lost 1/1", id="new topic"),
        pytest.param({}, RELAY, "lost 1/1", id="deleted topic"),
    ],
)
def test_removed_record_is_lost_only_if_the_fault_makes_the_application_remove_it(logs, attempt, shown):
    run = build_run("", attempt, logs=logs, writes=[build_write("abc")])

    result, (remark,) = judge_against_itself(run)

    assert result.right
    assert "not checked" in remark.text
    assert report_run(CASE, run, build_baseline(build_run("abc"))).result.shown == shown


def test_compaction_does_not_excuse_a_record_at_another_offset():
    run = build_run(build_log("abc", gaps=[0]), writes=[build_write("abc"), build_write("x", offset=2)])

    assert judge_against_itself(run).result.difference == ["1 lost although acknowledged: x"]


def test_unreadable_topic_is_reported_as_not_checked():
    run = build_run("a", writes=[build_write("x", topic="audit")], unreadable={"audit": "no zstd"})

    result, remarks = judge_against_itself(run)

    assert (result.right, [remark.detail for remark in remarks]) == (True, ["no zstd"])
