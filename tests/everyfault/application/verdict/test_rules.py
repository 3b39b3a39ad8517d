"""The table of rules for missing records, and how a report names them."""

from dataclasses import replace

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.model.attempts import ServiceStop, StopReason
from everyfault.application.model.entries import Input
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import ACCEPTED_CALLS, Outputs
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.outcome.judge import judge_run
from everyfault.application.verdict.outcome.reruns import needs_rerun
from everyfault.application.verdict.rulebook.rules import RULES
from everyfault.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from tests.everyfault.application.runs import (
    PRODUCER,
    RELAY,
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_log,
    build_run,
    build_write,
)
from tests.everyfault.application.scripted_trial import run_trial

REJECTION = "rejected-write@Produce#1"
IDS = ["A1", "A2", "A3", "A4"]
DONE = RELAY._replace(stop=ServiceStop(StopReason.COMMITTED))
QUIET = RELAY._replace(stop=ServiceStop(StopReason.QUIET))
FAILED = build_attempt("Fetch", exit_code=1)
FAILED_WRITE = build_write(IDS[-1:], WriteState.UNACKNOWLEDGED)
LAST_PLACE = (INPUT_TOPIC, 0, 3)
BAD_RECORD = InputLog(bad_keys={b"bad"}, has_uncommitted_bad_record=True)
ALL_POSITIONS = [(0, offset) for offset in range(4)]


def build(outputs=IDS, attempt=DONE, **fields):
    return build_run(outputs, attempt, **{"inputs": IDS, **fields})


def build_called(printed, outputs):
    calls = [Input(ACCEPTED_CALLS, entry) for entry in build_entries(printed)]
    return build_run(outputs, PRODUCER, accepted_calls=calls)


def build_with_letter(**fields):
    return build(IDS[:3], topics={"errors": IDS[3:]}, writes=[FAILED_WRITE], **fields)


EXAMPLES = {
    "unjudged-input": (build(topics={"audit": IDS}), build(topics={"audit": IDS[:3]})),
    "unjudged-topic": (build(topics={"state": "xy"}), build(topics={"state": "x"})),
    "changed-output": (build("wxyz"), build("wxyq", input_log=InputLog(has_markers=True))),
    "dead-letter": (build(), build_with_letter()),
    "failed-call": (build_called(IDS, IDS), build_called(IDS[:3], IDS[:3])),
    "expired": (build(), build(IDS[:3], input_log=InputLog(expired={LAST_PLACE}))),
    "stop-at-bad-record": (build(), build(IDS[:3], FAILED, committed_count=3, input_log=BAD_RECORD)),
    "stop-at-expired-offset": (
        build(),
        build(IDS[:3], FAILED, committed_count=3, input_log=InputLog(deleted={(INPUT_TOPIC, 0, 0)})),
    ),
    "incomplete-batch": (build(), build(IDS[:3], committed_count=3, waits_for_batches=True)),
    "skip-to-latest": (build(latest_remedy="any"), build(IDS[:3], input_log=InputLog(skipped={LAST_PLACE}))),
    "pending-retry": (build(), build_with_letter(fetched={INPUT_TOPIC: ALL_POSITIONS, "errors": [(0, 0)]})),
    "unchecked-dead-letter": (build("wxyz"), build("wxy", topics={"errors": IDS[3:]}, writes=[FAILED_WRITE])),
    "unprocessed-share": (build("wxyz"), build("wxy", input_log=InputLog(expired={LAST_PLACE}))),
    "other-form": (build(["A1 A2", "A3 A4"]), build(["A1 A2 A3", "cannot send A4"])),
    "quiet-at-bad-record": (build(), build(IDS[:3], QUIET, committed_count=0, input_log=BAD_RECORD)),
    "wrong-control": (build(), build(IDS[:3])),
    "unfinished": (build(), build(IDS[:3], FAILED)),
    "told-caller": (build_run(IDS, PRODUCER), build_run(IDS[:3], PRODUCER, writes=[FAILED_WRITE])),
    "best-effort-topic": (
        build(topics={"metrics": "xy"}),
        build(topics={"metrics": "x"}, writes=[build_write("y", WriteState.UNACKNOWLEDGED, topic="metrics")]),
    ),
}
"""For each rule, a run without faults, and a run in which that rule covers one record."""


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.name)
def test_rule_covers_its_example(rule):
    usual, run = EXAMPLES[rule.name]
    case = build_case("rejected-batch topic=metrics@Produce#1")

    verdict = judge_run(case, run, build_baseline(usual, service=True), has_wrong_control=rule.name == "wrong-control")

    assert [record.rule for record in verdict.findings.fates.missing] == [rule]
    assert verdict.is_wrong == (rule.name == "unfinished")


@pytest.mark.parametrize(
    "rule",
    [rule for rule in RULES if rule.name not in ("wrong-control", "unfinished", "told-caller", "best-effort-topic")],
    ids=lambda rule: rule.name,
)
def test_report_names_the_rule_in_its_risk_or_else_in_a_warning(rule):
    usual, run = EXAMPLES[rule.name]
    run_count = 3 if rule.name == "changed-output" else 1

    report, _ = run_trial(REJECTION, *[run] * run_count, baseline=[usual] * 2, service=True, input="orders.txt")

    messages = [risk.message for risk in report.risks if risk.code is rule.risk] if rule.risk else report.warnings
    assert any(f"(rule {rule.name})" in message for message in messages), report
    assert report.results[0].as_json()["delivery"]["rules"] == {rule.name: 1}


def test_pending_retry_names_its_input_and_the_option_that_waits():
    usual, run = EXAMPLES["pending-retry"]

    report, _ = run_trial(REJECTION, run, baseline=[usual] * 2, service=True, input="orders.txt")

    (risk,) = report.risks
    assert ([record.offset for record in risk.inputs], "--quiet-time" in risk.message) == ([3], True)
    assert "dead-letter" not in report.results[0].delivery.fates


def test_final_dead_letter_after_a_retry_needs_no_risk():
    topics = {"retries": IDS[3:], "errors": IDS[3:]}
    positions = {INPUT_TOPIC: ALL_POSITIONS, "retries": [(0, 0)]}
    run = build(IDS[:3], topics=topics, writes=[FAILED_WRITE], fetched=positions, committed=positions)

    assert report_run(build_case(REJECTION), run, build_baseline(build())).result.delivery.rules == {"dead-letter": 1}


def test_wrong_control_does_not_excuse_an_acknowledged_record():
    run = build(IDS[:3], writes=[build_write(IDS[3:], offset=3)])

    assert judge_run(build_case(REJECTION), run, build_baseline(build()), has_wrong_control=True).is_wrong


def test_record_of_a_join_needs_the_dead_letter_of_only_one_topic():
    def build_join(outputs, **fields):
        run = build(outputs, **fields)
        run.logs["payments"] = build_log(["P1", "P2", "P3", "P4"])
        positions = dict.fromkeys((INPUT_TOPIC, "payments"), ALL_POSITIONS)
        return replace(run, fetched=positions, committed=positions)

    joined = [f'["A{number}", "P{number}"]' for number in range(1, 5)]
    run = build_join(joined[:3], topics={"errors": ["P4"]}, writes=[build_write(joined[3:], WriteState.UNACKNOWLEDGED)])

    result, _ = report_run(build_case(REJECTION), run, build_baseline(build_join(joined)))

    assert result.delivery.rules == {"unchecked-dead-letter": 1}


def test_failed_call_does_not_excuse_a_record_without_an_id():
    def build_with_lines(ids, lines):
        outputs = Outputs([OUTPUT_TOPIC], has_command=True)
        return replace(build_called(ids, ids), lines=build_entries(lines), outputs=outputs)

    baseline = build_baseline(build_with_lines(IDS, "wxyz"))

    assert judge_run(build_case(REJECTION), build_with_lines(IDS[:3], "wxy"), baseline).is_wrong


@pytest.mark.parametrize(("committed_count", "shown"), [(4, "lost 1/1"), (3, "failed 1/1")])
def test_failed_further_run_proves_a_loss_only_if_no_input_was_unread(committed_count, shown):
    earlier = build(IDS[:3], RELAY, committed_count=committed_count)
    run = replace(earlier, attempts=[RELAY, FAILED], before_rerun=earlier)

    assert report_run(build_case(REJECTION), run, build_baseline(build())).result.shown == shown


@pytest.mark.parametrize("has_open_transaction", [False, True])
def test_open_transaction_gets_a_restart_that_may_commit_it(has_open_transaction):
    run = build(IDS[:3], RELAY, faults=FaultLog(has_clean_restart=True))
    run.logs[OUTPUT_TOPIC] = run.logs[OUTPUT_TOPIC]._replace(has_open_transaction=has_open_transaction)

    assert needs_rerun(build_case(REJECTION), run, build_baseline(build())) == has_open_transaction


def test_quiet_service_has_lost_a_committed_input_at_a_bad_record():
    run = build(IDS[:3], QUIET, input_log=BAD_RECORD)

    assert report_run(build_case(REJECTION), run, build_baseline(build(), service=True)).result.shown == "lost 1/1"
