"""A record is lost only if a further run would not deliver it."""

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.sources import Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.outcome.reruns import list_rewritten_losses, needs_rerun
from everyfault.process.placeholders import OUTPUT_TOPIC
from tests.everyfault.application.runs import RELAY, build_attempt, build_baseline, build_case, build_run, build_write

CASE = build_case("delay=10@Fetch#1")
BASELINE = build_baseline(build_run("abc", inputs="abc"), exactly_once=True)
FAILED = build_attempt("Produce", exit_code=1, output="UNKNOWN_MEMBER_ID\n")


@pytest.mark.parametrize(
    ("records", "committed_count", "attempt", "expected"),
    [
        pytest.param("a", 1, RELAY, True, id="missing and unread"),
        pytest.param("", 0, build_attempt("Metadata"), True, id="ended before it joined"),
        pytest.param("a", 3, RELAY, True, id="all committed"),
        pytest.param("abc", 1, RELAY, False, id="nothing missing"),
        pytest.param("a", 1, FAILED, False, id="no restart left"),
        pytest.param("a", 1, build_attempt("Fetch", exit_code=None), False, id="hung"),
    ],
)
def test_application_runs_again_if_records_are_missing(records, committed_count, attempt, expected):
    run = build_run(records, attempt, inputs="abc", committed_count=committed_count)

    assert needs_rerun(CASE, run, BASELINE) == expected


@pytest.mark.parametrize(
    ("apis", "has_failed_write", "expected"),
    [(["Fetch"], False, True), (["JoinGroup", "Fetch"], False, False), (["JoinGroup", "Fetch"], True, True)],
)
def test_new_start_may_hide_a_loss_unless_a_group_member_has_only_ended_early(apis, has_failed_write, expected):
    options = {"inputs": "abc", "committed_count": 0}
    writes = [build_write("b", WriteState.UNACKNOWLEDGED)] * has_failed_write
    baseline = build_baseline(build_run("abc", build_attempt(*apis), **options))

    earlier = build_run("a", build_attempt(*apis), writes=writes, **options)
    assert bool(list_rewritten_losses(build_run("aabc", before_rerun=earlier), baseline)) == expected
    assert not list_rewritten_losses(build_run("abc", before_rerun=earlier), baseline)


@pytest.mark.parametrize(
    ("before", "after", "shown"), [("a", "aabc", "ok"), ("aa", "aabc", "duplicated 1/1"), ("a", "ac", "lost 1/1")]
)
def test_further_run_completes_the_output_and_adds_no_duplicate(before, after, shown):
    idle = build_attempt("Fetch", output="no input for 6 s\n")
    run = build_run(after, idle, RELAY, before_rerun=build_run(before, idle))

    result, (remark,) = report_run(CASE, run, BASELINE)

    assert (result.shown, result.delivery.ended_early) == (shown, True)
    assert remark.detail == "it exited with 0, and printed: no input for 6 s"


@pytest.mark.parametrize(("after", "shown"), [("abc", "failed"), ("bc", "lost 1/1")])
def test_failure_under_an_endless_fault_does_not_hide_a_loss(after, shown):
    case = build_case("drop=before times=always@Produce#1")
    failure = build_run("", FAILED, inputs="abc", committed_count=1)

    assert needs_rerun(case, failure, BASELINE)
    assert report_run(case, build_run(after, FAILED, RELAY, before_rerun=failure), BASELINE).result.shown == shown


def test_failure_under_an_endless_fault_does_not_hide_a_commit_of_all_input():
    case = build_case("drop=before times=always@Produce#1")

    assert needs_rerun(case, build_run("", FAILED, inputs="abc"), BASELINE)


def test_exit_at_a_rebalance_is_mentioned():
    result, (remark,) = report_run(build_case("rebalance@Produce#1"), build_run("abc", FAILED, RELAY), BASELINE)

    assert result.right
    assert remark.detail == "it exited with 1, and printed: UNKNOWN_MEMBER_ID"


@pytest.mark.parametrize("exit_code", [1, None])
def test_loss_of_a_finished_application_stands_if_it_cannot_run_again(exit_code):
    further = build_attempt("Fetch", exit_code=exit_code)
    run = build_run("ab", RELAY, further, inputs="abc", before_rerun=build_run("ab", inputs="abc"))
    assert report_run(CASE, run, BASELINE).result.shown == "lost 1/1"


@pytest.mark.parametrize("exit_code", [1, None])
def test_further_run_that_fails_too_leaves_the_missing_records_unchecked(exit_code):
    run = build_run("", FAILED, build_attempt("Fetch", exit_code=exit_code), before_rerun=build_run("", FAILED))

    _, (remark,) = report_run(build_case("drop=before times=always@Produce#1"), run, BASELINE)

    assert "missing records were not checked" in remark.text


@pytest.mark.parametrize("is_service", [False, True])
def test_new_start_hides_no_loss_of_a_service_that_has_exited_by_itself(is_service):
    baseline = build_baseline(build_run("abc"), service=is_service)

    rewritten = list_rewritten_losses(build_run("aabc", before_rerun=build_run("a")), baseline)

    assert bool(rewritten) != is_service


def test_new_start_is_noticed_although_another_output_is_idempotent():
    def build_upserting_run(records, **fields):
        return build_run(records, topics={"table": "abc"}, outputs=Outputs([OUTPUT_TOPIC, "table"]), **fields)

    run = build_upserting_run("bcabc", before_rerun=build_upserting_run("bc"))
    assert list_rewritten_losses(run, build_baseline(build_upserting_run("abc"))) == {OUTPUT_TOPIC}
