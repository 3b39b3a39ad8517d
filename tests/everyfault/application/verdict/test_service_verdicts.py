"""The cases of a service, and the verdicts on its stalls."""

import pytest

from everyfault.application.explain.baseline_checks import check_baseline
from everyfault.application.explain.baseline_warnings import list_baseline_warnings
from everyfault.application.explain.run_reports import report_run
from everyfault.application.explain.slow_settings import name_slow_settings
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.sources import Outputs
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.application.verdict.outcome.reruns import needs_rerun
from everyfault.application.verdict.reference.output_choice import list_side_topics
from everyfault.cases.errors import BaselineFailedError
from everyfault.cases.points import format_case
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import (
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_log,
    build_run,
    build_write,
)

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
DROP = build_case("drop=before@Produce#1")
DONE = RELAY._replace(stop=ServiceStop(StopReason.COMMITTED))
STALLED = build_attempt("Produce", exit_code=None)._replace(stop=ServiceStop(StopReason.STALLED, "it is stuck"))
BASELINE = build_baseline(build_run("abc", DONE, inputs="abc"), service=True, exactly_once=True)


def list_cases(*apis, **settings):
    run = build_run("a", build_attempt("JoinGroup", "OffsetFetch", "Fetch", *apis * 20))
    selection = select_service_cases(build_baseline(run, service=True, **settings), PLAN, replica_count=2)
    return set(map(format_case, selection.cases)), selection.omitted_count


@pytest.mark.parametrize("apis", [("Produce", "OffsetCommit"), ("OffsetCommit",), ("Fetch",), ("ShareFetch",)])
def test_all_adds_the_omitted_cases(apis):
    names, omitted_count = list_cases(*apis)
    all_names, _ = list_cases(*apis, faults="all")

    assert names < all_names
    assert len(all_names) == len(names) + omitted_count
    assert any(name.startswith(f"sigterm@{apis[0]}") for name in names)


@pytest.mark.parametrize(
    ("records", "last", "has_fatal_error", "shown"),
    [
        ("abc", DONE, False, "hung 1/1"),
        ("abc", DONE, True, "ok"),
        ("ac", DONE, False, "lost 1/1"),
        ("ac", DONE, True, "lost 1/1"),
        ("aabc", DONE, True, "duplicated 1/1"),
        ("a", STALLED, True, "hung 1/1"),
    ],
)
def test_stall_is_wrong_unless_the_error_was_fatal(records, last, has_fatal_error, shown):
    faults = FaultLog(has_fatal_error=has_fatal_error)
    run = build_run(records, STALLED, last, before_rerun=build_run("a", STALLED), faults=faults)

    result, remarks = report_run(DROP, run, BASELINE)

    assert (result.shown, result.delivery.stalled) == (shown, True)
    assert any("every-fault restarted it" in remark.text for remark in remarks) == has_fatal_error


@pytest.mark.parametrize(
    ("reason", "records", "is_restarted"),
    [
        (StopReason.STALLED, "abc", True),
        (StopReason.QUIET, "ab", True),
        (StopReason.QUIET, "abc", False),
        (StopReason.COMMITTED, "ab", True),
    ],
)
def test_service_is_restarted_if_it_may_not_have_finished(reason, records, is_restarted):
    assert needs_rerun(DROP, build_run(records, RELAY._replace(stop=ServiceStop(reason))), BASELINE) == is_restarted


@pytest.mark.parametrize(("commit_wait_s", "is_named"), [(29, True), (5, False)])
def test_commit_interval_is_named_if_it_dominates(commit_wait_s, is_named):
    attempt = RELAY._replace(stop=ServiceStop(StopReason.COMMITTED, commit_wait_s=commit_wait_s))

    assert ("commit interval speeds up" in "".join(name_slow_settings(build_run("a", attempt, seconds=35)))) == is_named


def test_service_that_exits_with_0_is_restarted_and_its_duplicates_count():
    ended = build_run("a", inputs="abc", committed_count=0)

    assert needs_rerun(DROP, ended, BASELINE)
    assert (
        report_run(DROP, build_run("aabc", RELAY, DONE, before_rerun=ended), BASELINE).result.shown == "duplicated 1/1"
    )


def test_faults_skip_a_write_that_only_announces_the_start():
    writes = [build_write("a", nth=2), build_write("b", nth=3, offset=1)]
    run = build_run(
        "ab", build_attempt("Produce", "Fetch", "Produce", "Produce"), topics={"status": "s"}, writes=writes
    )

    cases, *_ = select_service_cases(build_baseline(run, service=True, faults="sigterm"), PLAN, replica_count=2)

    assert list(map(format_case, cases)) == ["sigterm@Produce#2", "sigterm@Produce#3"]


def test_each_judged_topic_gets_a_rejected_batch_and_a_crash():
    topics = ["invoices", "payments", "audit"]
    writes = [build_write("a", topic=topic, nth=nth) for nth, topic in enumerate(topics * 4, start=1)]
    run = build_run("", build_attempt("Fetch", *["Produce"] * 12), writes=writes, outputs=Outputs(topics))

    cases, *_ = select_service_cases(build_baseline(run, service=True), PLAN, replica_count=2)

    expected = {f"crash=before@Produce#{nth}" for nth in (1, 2, 12)}
    expected.update(f"rejected-batch topic={topic}@Produce#1" for topic in topics)
    assert expected <= set(map(format_case, cases))


def test_service_without_input_does_not_pass_on_its_log():
    with pytest.raises(BaselineFailedError, match="add --input-topic"):
        check_baseline(build_baseline(build_run(["started"], prints=True), service=True))


def test_pass_names_the_topics_that_gave_no_input():
    run = build_run("abc", DONE, inputs="abc", missing_topics=["returns"])
    for topic in ("refunds", "app-counts-changelog"):
        run.fetched[topic] = []
        run.logs[topic] = build_log("")

    (warning,) = list_baseline_warnings(build_baseline(run, service=True))

    assert "empty or missing topics refunds, returns" in warning


@pytest.mark.parametrize("has_awaited_retry", [False, True])
def test_restart_after_a_crash_suffices_only_if_it_has_had_the_time_to_deliver(has_awaited_retry):
    restart = RELAY._replace(stop=ServiceStop(StopReason.COMMITTED, has_awaited_retry=has_awaited_retry))
    run = build_run("aab", RELAY, restart, inputs="abc", faults=FaultLog(has_clean_restart=True))
    assert needs_rerun(DROP, run, BASELINE) != has_awaited_retry


@pytest.mark.parametrize(
    ("outputs", "judged"), [(Outputs(is_undecided=True), ["invoices"]), (Outputs(["status"]), ["status"])]
)
def test_notice_at_the_start_is_judged_only_if_it_is_named(outputs, judged):
    run = build_run(
        "",
        build_attempt("Produce", "Fetch", "Produce"),
        inputs="a",
        topics={"status": "s", "invoices": "a"},
        outputs=outputs,
    )
    run.writes[1] = run.writes[1]._replace(nth=2)
    assert build_baseline(run, service=True).outputs.topics == judged


@pytest.mark.parametrize(("numbers", "side_topics"), [((1, 3), {"status"}), ((1, 2), set()), ((3,), set())])
def test_write_at_the_stop_is_a_notice_only_if_the_start_has_one_too(numbers, side_topics):
    stop = ServiceStop(StopReason.COMMITTED, busy_request_count=3)
    attempt = build_attempt("Produce", "Fetch", "Produce", "Produce")._replace(stop=stop)
    writes = [build_write("s", topic="status", nth=nth) for nth in numbers]
    assert list_side_topics(build_run("a", attempt, inputs="a", writes=writes)) == side_topics
