"""The cause of a loss follows from what happened to its input. Times are seconds, and each process has ten."""

from dataclasses import replace

import pytest

from everyfault.application.explain.histories import HistoryKind, find_common_history
from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.calls import Call, CallLog, Phase
from everyfault.application.model.dependencies import parse_dependencies
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.transfers import Commit, Fetch, WriteState
from everyfault.application.verdict.outcome.judge import judge_run
from everyfault.cases.points import Point
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import (
    CRASHED,
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_request,
    build_run,
    build_write,
)

IDS = ["A7001", "A7002", "A7003"]
USUAL = build_run(IDS, inputs=IDS)
FAILED = build_attempt("Fetch", exit_code=1)
CASE = build_case("drop=before@Produce#1")


def fetch(time, topic=INPUT_TOPIC):
    return Fetch(topic, 0, range(3), int(time // 10), time)


def commit(time, topic=INPUT_TOPIC):
    return Commit(Point("OffsetCommit", 1), topic, 0, range(1), "billing", int(time // 10), time)


def write(start, end, state=WriteState.UNACKNOWLEDGED):
    return build_write(IDS[:1], state, attempt=int(start // 10))._replace(time=start, end_time=end)


def build_loss(attempts, events, **fields):
    """Return a run that lacks the output of its first input."""
    attempts = [attempt._replace(start_time=10 * index) for index, attempt in enumerate(attempts)]
    fetches, commits = ([event for event in events if isinstance(event, kind)] for kind in (Fetch, Commit))
    writes = [event for event in events if event not in [*fetches, *commits]]
    return build_run(IDS[1:], *attempts, inputs=IDS, fetches=fetches, commits=commits, writes=writes, **fields)


def trace(ledger, usual=USUAL):
    baseline = build_baseline(usual)
    return find_common_history(judge_run(CASE, ledger, baseline), baseline)


FAILED_CALL = FaultLog(has_failed_call=True, call_failure_time=2)


@pytest.mark.parametrize(
    ("attempts", "events", "faults", "kind"),
    [
        ([CRASHED, RELAY], [fetch(1), commit(2), write(3, 9)], FaultLog(), HistoryKind.COMMITTED_BEFORE_WRITE),
        ([RELAY], [fetch(1), write(2, 4), commit(3)], FaultLog(), HistoryKind.COMMITTED_BEFORE_WRITE),
        ([CRASHED, RELAY], [fetch(1), commit(2)], FaultLog(), HistoryKind.COMMITTED_BEFORE_WRITE),
        ([RELAY], [fetch(1), commit(1.5)], FAILED_CALL, HistoryKind.COMMITTED_BEFORE_WRITE),
        ([RELAY], [fetch(1), write(2, 3), commit(4)], FaultLog(), HistoryKind.COMMITTED_AFTER_FAILURE),
        ([RELAY], [fetch(1), commit(4)], FAILED_CALL, HistoryKind.COMMITTED_AFTER_FAILURE),
        ([FAILED, RELAY], [fetch(1), fetch(11), commit(12)], FAILED_CALL, HistoryKind.FETCHED_AGAIN_AND_SKIPPED),
        ([CRASHED, RELAY], [fetch(1), write(2, 3), fetch(11)], FaultLog(), HistoryKind.FETCHED_AGAIN_AND_SKIPPED),
        ([FAILED, RELAY], [fetch(1)], FAILED_CALL, HistoryKind.NOT_FETCHED_AGAIN),
        ([CRASHED, RELAY], [fetch(1), commit(12)], FaultLog(), HistoryKind.NOT_FETCHED_AGAIN),
        ([RELAY], [commit(1), fetch(2)], FaultLog(), HistoryKind.NOT_FETCHED_AGAIN),
        ([RELAY], [fetch(1), commit(2)], FaultLog(), HistoryKind.UNKNOWN),
    ],
)
def test_order_of_fetch_write_and_commit_gives_the_history(attempts, events, faults, kind):
    assert trace(build_loss(attempts, events, faults=faults)).kind is kind


def test_cause_does_not_depend_on_the_name_of_the_fault():
    ledger = build_loss([FAILED, RELAY], [fetch(1), fetch(11), commit(12)], faults=FAILED_CALL)
    names = ["outage@Dependency#1", "crash-in-call@Dependency#1", "rejected-write@Produce#1", "resume@Input#2"]

    causes = {report_run(build_case(name), ledger, build_baseline(USUAL)).result.delivery.cause for name in names}

    assert ["fetched again" in cause for cause in causes] == [True]


def test_application_that_has_exited_is_not_told_to_exit():
    history = trace(build_loss([FAILED, RELAY], [fetch(1), write(2, 3), commit(4)]))

    assert (history.kind, "exit with an error before" in history.advice) == (HistoryKind.COMMITTED_AFTER_FAILURE, False)


def test_restart_without_a_position_is_named():
    history = trace(build_loss([FAILED, RELAY], [fetch(1)]), replace(USUAL, latest_remedy="the input was late"))

    assert "no stored position" in history.advice


@pytest.mark.parametrize("writes", [[], [write(2, 3, WriteState.UNCOMMITTED)]], ids=["rejected by the client", "sent"])
def test_commit_after_an_aborted_transaction_needs_a_seek(writes):
    attempt = build_attempt(build_request("EndTxn", committed=False))
    attempt.requests[0].completion.time = 3.5

    assert "seek back" in trace(build_loss([attempt], [fetch(1), *writes, commit(4)])).advice


def test_commit_beside_an_open_transaction_is_not_called_an_abort():
    history = trace(build_loss([CRASHED, RELAY], [fetch(1), write(2, 3, WriteState.UNCOMMITTED), commit(4)]))

    assert (history.kind, "with the transaction" in history.advice) == (HistoryKind.COMMITTED_BEFORE_WRITE, True)


def test_input_with_a_known_history_outweighs_those_without_one():
    commits = [commit(4)._replace(offsets=range(3))]
    ledger = build_run([], inputs=IDS, fetches=[fetch(1)], commits=commits, writes=[write(2, 3)])

    assert trace(ledger).kind is HistoryKind.COMMITTED_AFTER_FAILURE


@pytest.mark.parametrize("has_later_call", [True, False])
def test_commit_past_a_held_call_names_the_later_records_only_if_any_has_finished(has_later_call):
    (api,) = parse_dependencies([], "127.0.0.1:1")
    logs = [CallLog(api, [Call(9, 3, Phase.WORK, has_response=has_later_call, wall_time=3)])]
    faults = FaultLog(has_failed_call=True, call_hold_time=2)

    history = trace(build_loss([CRASHED, RELAY], [fetch(1), commit(4)], faults=faults, call_logs=logs))

    assert ("first unfinished record" in history.advice) == has_later_call


@pytest.mark.parametrize(("offset", "fact"), [(4, "by the commit of a bad record"), (3, "ends its whole batch")])
def test_bad_record_is_blamed_for_a_commit_only_if_the_commit_ends_there(offset, fact):
    events = [fetch(1), commit(2)._replace(offsets=range(offset))]

    history = trace(build_loss([CRASHED, RELAY], events, input_log=InputLog(bad_keys={b"bad"})))

    assert fact in history.fact


def test_loss_in_a_second_stage_has_the_history_of_that_stage():
    stage = {"topics": {"stage": IDS}, "fetched": {**USUAL.fetched, "stage": [(0, 0), (0, 1), (0, 2)]}}
    events = [fetch(1), commit(2), fetch(3, "stage"), write(4, 5), commit(6, "stage")]

    history = trace(build_loss([RELAY], events, **stage), build_run(IDS, inputs=IDS, **stage))

    assert history.kind is HistoryKind.COMMITTED_AFTER_FAILURE


def test_changelog_that_a_restart_fetches_is_no_second_stage():
    state = {"topics": {"changelog": IDS}, "fetched": {**USUAL.fetched, "changelog": [(0, 0), (0, 1), (0, 2)]}}
    events = [fetch(1), commit(2), fetch(11, "changelog")]

    history = trace(build_loss([CRASHED, RELAY], events, **state), build_run(IDS, inputs=IDS, **state))

    assert history.kind is HistoryKind.COMMITTED_BEFORE_WRITE


def test_inputs_with_several_outputs_are_counted_and_named():
    orders = [f'{{"note": "{"x" * 200}", "id": "{each}"}}' for each in IDS]
    records = [f"{'x' * 200} {side} {each}" for each in IDS for side in ("debit", "credit")]
    baseline = build_baseline(build_run(records, inputs=orders))

    first, *others = report_run(CASE, build_run(records[4:], inputs=orders), baseline).result.difference

    assert first.startswith("2 inputs lost, in 4 output records")
    assert [each in line for each, line in zip(IDS, others, strict=False)] == [True, True]
