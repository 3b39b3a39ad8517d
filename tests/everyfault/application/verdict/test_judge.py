"""The verdicts on an application. docs/reference/delivery.md defines them."""

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.outcome.judge import judge_run
from kafkaproto.protocol.error_codes import ErrorCode
from tests.everyfault.application.runs import (
    CRASHED,
    PRODUCER,
    RELAY,
    UNTRIGGERED,
    build_attempt,
    build_baseline,
    build_case,
    build_request,
    build_run,
    build_write,
)


def judge(run, case="drop=after@Produce#1", *, baseline=RELAY, expected="abc", **settings):
    return report_run(build_case(case), run, build_baseline(build_run(expected, baseline), **settings)).result


@pytest.mark.parametrize(
    ("records", "exit_code", "outcome", "is_right"),
    [
        ("cab", 0, "same", True),
        ("abcc", 0, "duplicated", True),
        ("abccx", 0, "unexpected", False),
        ("aabx", 0, "lost", False),
        ("abc", 1, "failed", False),
        ("a", -9, "failed", False),
        ("abc", None, "hung", False),
    ],
)
def test_gravest_outcome_is_reported(records, exit_code, outcome, is_right):
    result = judge(build_run(records, build_attempt("Produce", exit_code=exit_code)))

    assert (result.outcome.value, result.right) == (outcome, is_right)
    assert bool(result.delivery.cause) != is_right


def test_difference_counts_each_kind_with_examples():
    result = judge(build_run("aaaxy", RELAY), expected="abcdef")

    assert result.difference == ["5 lost: b, c, d, …", "2 unexpected: x, y", "2 duplicated: a"]
    assert result.as_json()["delivery"].items() >= {"lost": 5, "unexpected": 2, "duplicated": 2}.items()


def test_records_after_a_hang_are_missing_and_not_lost():
    assert judge(build_run("ab", build_attempt("Produce", exit_code=None))).difference == ["1 missing: c"]


def test_one_of_two_equal_records_can_be_lost():
    assert judge(build_run("ab", RELAY), expected="aab").difference == ["1 lost: a"]


@pytest.mark.parametrize(
    ("baseline", "records", "attempts", "is_right"),
    [
        pytest.param(PRODUCER, "aabc", [PRODUCER], False, id="a retry"),
        pytest.param(PRODUCER, "ababc", [CRASHED, PRODUCER], True, id="a rerun without input"),
        pytest.param(PRODUCER, "aaabc", [CRASHED, PRODUCER], False, id="more than the rerun explains"),
        pytest.param(RELAY, "ababc", [CRASHED, RELAY], False, id="a rerun with input"),
    ],
)
def test_exactly_once_allows_only_the_duplicates_of_a_rerun_without_input(baseline, records, attempts, is_right):
    result = judge(build_run(records, *attempts), baseline=baseline, exactly_once=True)

    assert (result.outcome.value, result.right) == ("duplicated", is_right)


@pytest.mark.parametrize(("fault", "is_right"), [("drop=before times=always", True), ("error=INVALID_RECORD", False)])
def test_failing_is_right_only_under_a_fault_that_never_ends(fault, is_right):
    run = build_run("", build_attempt("Produce", exit_code=1))

    assert judge(run, f"{fault}@Produce#1").right == is_right


@pytest.mark.parametrize(
    ("faults", "attempts", "outcome"),
    [
        pytest.param(UNTRIGGERED, [RELAY], "not-met", id="the request was not sent"),
        pytest.param(FaultLog(obstacles=["no leader"]), [RELAY], "not-met", id="no effect"),
        pytest.param(FaultLog(crash_count=1), [RELAY], "not-met", id="exit before the crash"),
        pytest.param(FaultLog(crash_count=2), [CRASHED, RELAY], "not-met", id="exit before the second crash"),
        pytest.param(FaultLog(crash_count=1), [CRASHED, RELAY], "same", id="crash"),
    ],
)
def test_right_run_counts_only_if_its_faults_took_effect(faults, attempts, outcome):
    result = judge(build_run("abc", *attempts, faults=faults))

    assert (result.outcome.value, result.is_counted, result.is_unexplained) == (outcome, outcome == "same", False)


@pytest.mark.parametrize(
    ("records", "exit_code", "shown"), [("a", 0, "lost 1/1"), ("abc", None, "hung 1/1"), ("abc", 1, "failed 1/1")]
)
def test_wrong_run_counts_although_its_fault_did_not_trigger(records, exit_code, shown):
    run = build_run(records, build_attempt("Produce", exit_code=exit_code), faults=UNTRIGGERED)

    result = judge(run, "drop=before times=always@Produce#9")

    assert (result.shown, result.is_counted, result.is_unexplained) == (shown, True, True)


@pytest.mark.parametrize(
    ("api", "output", "has_setup", "settings", "is_risk"),
    [
        pytest.param("Produce", "12:00:09 sent=3,job=e9", False, {}, False, id="only the time differs"),
        pytest.param("Produce", "12:00:09 sent=2,job=e9", True, {}, True, id="another count"),
        pytest.param("Produce", "failed", False, {"faults": "rejected-write"}, False, id="named"),
        pytest.param("Produce", "%3|17.5|TOPICERROR|rdkafka| denied", False, {}, False, id="log of the client"),
        pytest.param("Fetch", "failed", False, {}, False, id="with input"),
        pytest.param("Produce", "", False, {"service": True}, True, id="service"),
        pytest.param("Produce", "failed", True, {"service": True}, False, id="outbox"),
    ],
)
def test_rejected_write_is_only_a_risk_if_a_caller_may_know(api, output, has_setup, settings, is_risk):
    failed = build_write("a", WriteState.UNACKNOWLEDGED)
    run = build_run("bc", build_attempt(api, output=output), writes=[failed], has_setup=has_setup)
    usual = [build_run("abc", build_attempt(api, output=f"11:59:0{second} sent=3,job={second}f")) for second in (1, 5)]

    verdict = judge_run(build_case("rejected-write@Produce#1"), run, build_baseline(*usual, **settings))

    assert (verdict.outcome.value, verdict.is_wrong, bool(verdict.excused_outcome)) == ("lost", not is_risk, is_risk)


@pytest.mark.parametrize(("stored_sequence", "is_named"), [(2, True), (0, False)])
def test_overtaken_first_batch_is_named_as_the_defect_of_kafka(stored_sequence, is_named):
    stored = build_write("b")._replace(producer=(1, 0), sequence=stored_sequence)
    error = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    rejected = build_write("a", WriteState.UNACKNOWLEDGED)._replace(producer=(1, 0), sequence=1, error_code=error)
    attempt = build_attempt(*["Produce"] * 9, build_request("Produce", error.name), exit_code=None)

    delivery = judge(build_run("b", attempt, writes=[stored, rejected])).delivery

    assert ("KAFKA-15591" in delivery.cause) == is_named
    assert f"Produce#10 at broker 1: {error.name}" in delivery.timeline


def test_rejected_write_does_not_excuse_the_loss_of_an_acknowledged_record():
    run = build_run("c", PRODUCER, writes=[build_write("a", WriteState.UNACKNOWLEDGED), build_write("b")])

    assert not judge(run, "rejected-write@Produce#1", baseline=PRODUCER).right


@pytest.mark.parametrize(
    ("records", "attempts", "cause"),
    [
        ("a", [CRASHED, RELAY], "their history is not known"),
        ("axy", [CRASHED, RELAY], "state that a restart loses"),
        ("a", [build_attempt(build_request("Produce", acks=0))], "acks=0"),
        ("a", [build_attempt("Produce", build_request("EndTxn", committed=False))], "transaction was aborted"),
        ("abcc", [RELAY], "enable idempotence"),
        ("abcc", [CRASHED, RELAY], "use a transaction"),
    ],
)
def test_usual_cause_follows_from_the_requests(records, attempts, cause):
    assert cause in judge(build_run(records, *attempts), exactly_once=True).delivery.cause


def test_idempotent_producer_is_not_advised_to_enable_idempotence():
    run = build_run("abcc", writes=[build_write("abcc")._replace(producer=(1, 0))])

    assert judge(run, exactly_once=True).delivery.cause.endswith("has stored it; let the client retry")


def test_failed_write_without_an_input_is_named_as_the_cause():
    run = build_run("a", PRODUCER, writes=[build_write("bc", WriteState.UNACKNOWLEDGED)])

    assert "not sent again" in judge(run).delivery.cause


def test_timeline_has_the_requests_around_the_fault_and_each_exit():
    lost_request = build_request("Produce", outcome=None)
    first = build_attempt(*["Produce"] * 5, "Fetch", "Metadata", "OffsetCommit", lost_request, has_crashed=True)
    second = build_attempt(build_request("JoinGroup", outcome="NOT_COORDINATOR"), *["Produce"] * 5)

    result = judge(build_run("abc", first, second), "crash=before@Produce#6")

    assert result.delivery.timeline == [
        "Produce#5 at broker 1: ok",
        "OffsetCommit#1 at broker 1: ok",
        "Produce#6 at broker 1: no response  <- crash=before",
        "the application is killed",
        "JoinGroup#1 at broker 1: NOT_COORDINATOR",
        "Produce#7 at broker 1: ok",
        "Produce#8 at broker 1: ok",
        "Produce#9 at broker 1: ok",
        "…",
        "the application exits with 0",
    ]
