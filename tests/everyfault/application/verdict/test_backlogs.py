"""When a service gets a backlog, and how its runs decide that case."""

import json
import re
from dataclasses import replace

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.explain.summary import Summary
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import Outputs
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.points import format_case
from everyfault.modes import build_settings
from everyfault.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from kafkaproto.common.command_options import OptionError
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import (
    build_attempt,
    build_baseline,
    build_case,
    build_entries,
    build_run,
    build_write,
)
from tests.everyfault.application.verdict.backlog_runs import IDS, ONE_COPY_EACH, ORIGINALS, USUAL, build_copied
from tests.everyfault.application.verdict.situation_runs import DONE, FAILED, UNCOMMITTED, build_stall, run_situation

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
CASE = "backlog@Input#5"
COMPLETE = build_copied(IDS)
LOSSY = build_copied(IDS[:9])


def run_backlog(*ledgers, usual=USUAL):
    return run_situation("backlog", *ledgers, usual=usual)


def test_stall_before_the_first_copy_is_fetched_is_no_rejection_of_the_copies():
    def build_unread(count):
        return build_copied(ORIGINALS, count, build_stall(), committed_count=4, fetched=USUAL.fetched)

    hung = run_backlog(build_unread(8), USUAL, build_unread(12))
    passed = run_backlog(build_unread(8), USUAL, COMPLETE)

    assert [(result.outcome.value, result.right) for result in hung.results] == [("hung", False)]
    assert [(risk.code, "stopped without any fault" in risk.message) for risk in passed.risks] == [
        ("unconfirmed-loss", True)
    ]


def test_backlog_that_arrives_needs_no_control():
    report = run_backlog(ONE_COPY_EACH, COMPLETE)

    assert ([result.shown for result in report.results], report.risks) == (["ok"], [])


@pytest.mark.parametrize(
    "ledger",
    [
        pytest.param(build_copied(ORIGINALS, 8), id="deduplicated"),
        pytest.param(build_copied(IDS[4:8], 8), id="overwritten"),
        pytest.param(build_copied(ORIGINALS, 8, FAILED, committed_count=4), id="rejected"),
        pytest.param(build_copied(ORIGINALS, 8, build_stall(), committed_count=4), id="retried"),
    ],
)
def test_service_that_treats_a_copy_differently_gets_no_backlog_and_no_risk(ledger):
    in_parts = [USUAL] if ledger.has_unread_records else []

    report = run_backlog(ledger, *in_parts)

    assert ([result.shown for result in report.results], report.risks) == (["not-met"], [])
    assert "do not arrive like their originals" in "".join(report.coverage.not_tried)
    assert "lost" not in "".join(report.warnings)


@pytest.mark.parametrize(
    "in_parts",
    [
        pytest.param(build_copied(IDS[:2], 4, build_stall(), committed_count=2), id="it never fetches again"),
        pytest.param(
            build_copied(IDS[:2], 4, UNCOMMITTED, committed_count=2, waits_for_batches=True),
            id="its client fetches ahead",
        ),
    ],
)
def test_service_that_stops_without_any_fault_fails_by_a_risk(in_parts):
    report = run_backlog(build_copied(ORIGINALS, 8, build_stall(), committed_count=4), in_parts)

    (risk,) = report.failing_risks
    assert (risk.code, [record.offset for record in risk.inputs]) == ("unconfirmed-loss", [2, 3])
    assert "the service has stopped without any fault" in risk.message


def test_number_that_equals_the_id_of_a_copy_is_no_copy():
    """Each record has a random UUID and an amount, in which the ids of the copies occur."""

    def build_events(ids, count, run_number):
        events = [{"event_id": f"0b9c6f1{run_number}-beef-4005-8a17-3c2f5e7d9a01", "amount": 4006} for _ in ids]
        records = [json.dumps({**event, "order_id": each}) for event, each in zip(events, ids, strict=True)]
        originals = {(INPUT_TOPIC, 0, offset): (INPUT_TOPIC, 0, offset % 4) for offset in range(4, count)}
        inputs = [json.dumps({"order_id": each}) for each in numbers[:count]]
        return build_run(records, DONE, inputs=inputs, input_log=InputLog([INPUT_TOPIC], originals=originals))

    numbers = [*range(1001, 1005), *range(4001, 4009)]
    baseline = build_baseline(build_events(numbers[:4], 4, 1), build_events(numbers[:4], 4, 2), compare="id")

    complete, lossy = (
        report_run(build_case(CASE), build_events(ids, 12, 3), baseline).result for ids in (numbers, numbers[:6])
    )

    assert (complete.shown, complete.delivery.rules) == ("ok", {})
    assert (lossy.shown, lossy.delivery.lost) == ("lost 1/1", 6)


def test_copy_in_one_output_is_no_dead_letter_for_another_output():
    def build(invoices, count, **fields):
        topics = {"invoices": invoices, "audit": IDS[:count]}
        return build_copied("", count, topics=topics, outputs=Outputs(list(topics)), **fields)

    baseline = build_baseline(build(ORIGINALS, 4), compare="id", input="orders")
    run = build(IDS[:9], 12, faults=FaultLog(has_failed_call=True))

    assert report_run(build_case(CASE), run, baseline).result.shown == "lost 1/1"


def test_missing_copies_are_lost_if_they_arrive_in_portions():
    (result,) = run_backlog(ONE_COPY_EACH, LOSSY, COMPLETE, LOSSY, LOSSY).results

    assert (result.shown, [record.offset for record in result.delivery.lost_inputs]) == ("lost 3/3", [9, 10, 11])


def test_copies_that_are_missing_in_portions_too_are_a_risk():
    report = run_backlog(ONE_COPY_EACH, LOSSY, LOSSY)

    (risk,) = report.risks
    assert (report.results[0].shown, risk.code, len(risk.inputs)) == ("not-met", "unconfirmed-loss", 3)
    assert "deliberate limit" in risk.message


def test_stall_is_wrong_without_a_control_in_portions():
    stalled = build_copied(IDS[:9], attempt=build_stall(), committed_count=9)

    (result,) = run_backlog(ONE_COPY_EACH, stalled, USUAL).results

    assert result.shown == "hung 1/1"


def test_output_without_a_link_is_reported_as_not_tried():
    def add_total(ledger, total):
        return replace(ledger, outputs=Outputs([OUTPUT_TOPIC], has_command=True), lines=build_entries([total]))

    report = run_backlog(
        add_total(ONE_COPY_EACH, "eight"), add_total(COMPLETE, "twelve"), usual=add_total(USUAL, "four")
    )

    assert report.results[0].shown == "ok"
    assert any("backlog" in line and "the lines" in line for line in report.coverage.not_tried)


def select(usual=USUAL, **settings):
    """Return whether the service gets a backlog, and what the report says about a backlog that is not tried."""
    baseline = build_baseline(usual, service=True, input="orders", invent_records=True, **settings)
    selection = select_service_cases(baseline, PLAN, 2)
    not_tried = Summary(baseline).build_report([], selection).coverage.not_tried
    return CASE in map(format_case, selection.cases), "".join(
        line for line in not_tried if re.search(r"a backlog[^(]* \(", line)
    )


def build_paced(*gaps_s):
    attempt = build_attempt("Fetch", *["Produce"] * 4)._replace(stop=DONE.stop)
    for number, request in enumerate(attempt.requests[1:]):
        request.completion.time = sum(gaps_s[:number])
    writes = [build_write([each], nth=nth) for nth, each in enumerate(ORIGINALS, start=1)]
    return build_copied(ORIGINALS, 4, attempt, writes=writes)


@pytest.mark.parametrize("usual", [build_paced(0.1, 0.1, 0.1), build_paced(0.01, 30, 0.01)], ids=["quick", "timer"])
def test_service_that_is_quick_enough_gets_a_backlog(usual):
    assert select(usual)[0]


def test_slow_backlog_must_be_named():
    usual = build_paced(1, 1, 1)

    assert select(usual) == (False, "a backlog (it would take about 13 minutes; --faults backlog tries it)")
    assert not select(usual, faults="all")[0]
    assert select(usual, faults="backlog")[0]


def test_backlog_needs_a_certain_link():
    counts = build_copied(["one", "two"], 4)

    assert "no id of --input" in select(counts)[1]
    with pytest.raises(OptionError, match="--faults backlog: cannot apply, since no id"):
        select(counts, faults="backlog")


def test_size_for_which_the_ids_do_not_suffice_is_reported():
    values = [f"\n{each}" for each in ORIGINALS]
    usual = build_run(values, DONE, inputs=values, input_log=USUAL.input_log)
    baseline = build_baseline(usual, service=True, faults="resume,backlog records=20000")

    (warning,) = select_service_cases(baseline, PLAN, 2).warnings

    assert "too few unused ids" in warning


@pytest.mark.parametrize(
    ("faults", "message"),
    [
        *(
            (f"backlog records={text}", "records: expected a number from 1 to 50000")
            for text in ("0", "", "1e3", 50001)
        ),
        ("backlog delay=5", "expected backlog or backlog records=N"),
        ("backlog@Produce", "applies only to Input"),
    ],
)
def test_invalid_backlog_is_rejected(faults, message):
    with pytest.raises(OptionError, match=message):
        build_settings({"service": True, "faults": faults}, {"real_brokers": 1})
