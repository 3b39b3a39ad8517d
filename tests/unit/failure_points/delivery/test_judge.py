"""The verdicts on an application. docs/reference/delivery.md defines them."""

import pytest

from mockcontroller.failure_points.case_runs import BaselineFailedError
from mockcontroller.failure_points.delivery.judge import DeliveryJudge

from .runs import build_attempt, build_case, build_request, build_run

RELAY = build_attempt("Fetch", "OffsetCommit", "Produce")
PRODUCER = build_attempt("Produce")
CRASHED = build_attempt("Produce", has_crashed=True)


def build_judge(baseline=RELAY, *, expected="abc", exactly_once=False, has_output_topic=True):
    run = build_run(expected, baseline)
    return DeliveryJudge(run, run, exactly_once=exactly_once, has_output_topic=has_output_topic)


def judge(run, case="drop=after@Produce#1", **options):
    return build_judge(**options).judge(build_case(case), run)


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
    assert "1 of the 3 compared records" in next(build_judge(expected="aab").list_warnings())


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


def test_fault_that_did_not_trigger_is_not_counted():
    result = judge(build_run("abc", RELAY, all_triggered=False))

    assert (result.outcome.value, result.is_counted) == ("not-met", False)


@pytest.mark.parametrize(
    ("records", "exit_code", "is_unexplained"), [("abc", 0, False), ("a", 0, True), ("abc", None, True)]
)
def test_loss_or_hang_without_a_triggered_fault_is_noticed(records, exit_code, is_unexplained):
    run = build_run(records, build_attempt("Produce", exit_code=exit_code), all_triggered=False)

    assert judge(run).is_unexplained == is_unexplained


@pytest.mark.parametrize(
    ("records", "attempts", "cause"),
    [
        ("a", [CRASHED, RELAY], "offsets are committed before the output"),
        ("axy", [CRASHED, RELAY], "state that a restart loses"),
        ("a", [PRODUCER], "neither retried nor checked"),
        ("a", [build_attempt(build_request("Produce", acks=0))], "acks=0"),
        ("a", [build_attempt("Produce", build_request("EndTxn", committed=False))], "aborted transaction"),
        ("abcc", [RELAY], "enable idempotence"),
        ("abcc", [CRASHED, RELAY], "use a transaction"),
    ],
)
def test_usual_cause_follows_from_the_requests(records, attempts, cause):
    assert cause in judge(build_run(records, *attempts), exactly_once=True).delivery.cause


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
        "…",
        "the application exits with 0",
    ]


@pytest.mark.parametrize(("acks", "count"), [(0, 1), (1, 1), (-1, 0)])
def test_report_warns_of_acks_below_all(acks, count):
    warnings = list(build_judge(build_attempt(build_request("Produce", acks=acks))).list_warnings())

    assert [f"acks={acks}" in warning for warning in warnings] == [True] * count


@pytest.mark.parametrize(
    ("first", "second", "has_output_topic", "message"),
    [
        ("", "", True, "no record to {output_topic}; .* auto.offset.reset=earliest"),
        ("", "", False, "prints no line"),
        ("ab", "ac", True, "only the first has b; only the second has c.* --compare key"),
        ("a", "aa", False, "only the first has nothing; only the second has a.* --compare-pattern"),
        ("", "a", True, "different output"),
    ],
)
def test_baseline_without_repeatable_output_is_rejected(first, second, has_output_topic, message):
    with pytest.raises(BaselineFailedError, match=message):
        DeliveryJudge(
            build_run(first, RELAY), build_run(second, RELAY), exactly_once=False, has_output_topic=has_output_topic
        )


@pytest.mark.parametrize(("commit_count", "warning_count"), [(0, 0), (1, 1), (2, 0)])
def test_report_warns_of_a_consumer_that_commits_only_once(commit_count, warning_count):
    consumer = build_attempt("Fetch", *["OffsetCommit"] * commit_count)

    warnings = build_judge(consumer, has_output_topic=False).list_warnings()

    assert ["auto.commit.interval.ms" in warning for warning in warnings] == [True] * warning_count
