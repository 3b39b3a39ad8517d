"""When a service gets a backlog, and how its runs decide that case."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.cases.points import format_case
from mockcontroller.failure_points.delivery.explain.summary import Summary
from mockcontroller.failure_points.delivery.model.input_log import InputLog
from mockcontroller.failure_points.delivery.model.sources import Outputs
from mockcontroller.failure_points.delivery.selection.service_cases import select_service_cases
from mockcontroller.failure_points.modes import build_settings
from mockcontroller.failure_points.process.placeholders import INPUT_TOPIC, OUTPUT_TOPIC
from mockcontroller.node.plan import Plan
from tests.unit.failure_points.delivery.runs import (
    build_attempt,
    build_baseline,
    build_entries,
    build_run,
    build_write,
)
from tests.unit.failure_points.delivery.verdict.situation_runs import DONE, FAILED, build_stall, run_situation

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
CASE = "backlog@Input#5"
IDS = [f"A{number}" for number in range(7001, 7013)]
ORIGINALS = IDS[:4]


def build_copied(records, count=12, attempt=DONE, **fields):
    """Return a run with the first ``count`` of the ids as its input. Those after the fourth are copies."""
    originals = {(INPUT_TOPIC, 0, offset): (INPUT_TOPIC, 0, offset % 4) for offset in range(4, count)}
    input_log = InputLog(fed_topics=[INPUT_TOPIC], originals=originals)
    return build_run(records, attempt, inputs=IDS[:count], input_log=input_log, **fields)


USUAL = build_copied(ORIGINALS, 4)
ONE_COPY_EACH = build_copied(IDS[:8], 8)
COMPLETE = build_copied(IDS)
LOSSY = build_copied(IDS[:9])


def run_backlog(*ledgers, usual=USUAL):
    return run_situation("backlog", *ledgers, usual=usual)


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
    report = run_backlog(ledger)

    assert ([result.shown for result in report.results], report.risks) == (["not-met"], [])
    assert "do not arrive like their originals" in "".join(report.coverage.not_tried)
    assert "lost" not in "".join(report.warnings)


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
    baseline = build_baseline(usual, service=True, input="orders", **settings)
    selection = select_service_cases(baseline, PLAN, 2)
    not_tried = Summary(baseline).build_report([], selection).coverage.not_tried
    return CASE in map(format_case, selection.cases), "".join(line for line in not_tried if "a backlog (" in line)


def build_paced(*gaps_s):
    attempt = build_attempt("Fetch", *["Produce"] * 4)._replace(stop=DONE.stop)
    for number, request in enumerate(attempt.requests[1:]):
        request.completion.time = sum(gaps_s[:number])
    writes = [build_write([each], nth=nth) for nth, each in enumerate(ORIGINALS, start=1)]
    return build_copied(ORIGINALS, 4, attempt, writes=writes)


SINK = replace(USUAL, outputs=Outputs(has_command=True), lines=build_entries(ORIGINALS))


@pytest.mark.parametrize("usual", [build_paced(0.1, 0.1, 0.1), build_paced(0.01, 30, 0.01)], ids=["quick", "timer"])
def test_service_that_is_quick_enough_gets_a_backlog_by_default(usual):
    assert select(usual)[0]


@pytest.mark.parametrize(("usual", "reason"), [(build_paced(1, 1, 1), "13 minutes"), (SINK, "throwaway")])
def test_backlog_that_is_slow_or_may_reach_a_real_store_must_be_named(usual, reason):
    is_selected, text = select(usual)

    assert (is_selected, reason in text, "--faults backlog" in text) == (False, True, True)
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
