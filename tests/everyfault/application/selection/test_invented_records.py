"""A service gets invented records only if the user allows it."""

from dataclasses import replace

import pytest

from everyfault.application.explain.run_reports import report_run
from everyfault.application.explain.summary import Summary
from everyfault.application.faults.table import list_faults
from everyfault.application.model.sources import Outputs
from everyfault.application.selection.case_selection import add_pairs
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.risks import Risk, RiskCode
from everyfault.process.placeholders import INPUT_TOPIC
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import build_baseline, build_entries, build_log, build_run
from tests.everyfault.application.verdict.backlog_runs import IDS, USUAL
from tests.everyfault.application.verdict.situation_runs import DONE

PLAN = Plan.of({"real_brokers": 2, "proxy_brokers": True})
INVENTING_FAULTS = ["backlog", "leader-churn", "group-churn"]


def build_service(records=IDS, **fields):
    run = build_run(records, DONE, inputs=IDS, input_log=USUAL.input_log, **fields)
    entries = [*build_entries(IDS[:6]), *build_entries(IDS[6:], partition=1)]
    return replace(run, logs={**run.logs, INPUT_TOPIC: build_log("")._replace(entries=entries)})


RELAY = build_service()
OUTPUTS = {
    "topic": RELAY,
    "store": build_service(outputs=Outputs(has_command=True), lines=build_entries(IDS)),
    "printed lines": build_service(prints=True),
}


def run_trial(usual=RELAY, **settings):
    """Return the faults that invent records among the cases of a trial, and its report."""
    baseline = build_baseline(usual, **{"service": True, "input": "orders", "instances": 2, **settings})
    selection = select_service_cases(baseline, PLAN, 2)
    faults = [fault for case in add_pairs(selection.cases, 1000, seed=1) for fault in list_faults(case)]
    results = [report_run(case, usual, baseline).result._replace(wrong=0) for case in selection.cases]
    report = Summary(baseline).build_report(results, selection)
    return [fault.name for fault in faults if fault.arrival.has_copies], report


@pytest.mark.extended
@pytest.mark.parametrize("faults", [None, "all"])
@pytest.mark.parametrize("output", OUTPUTS)
def test_only_the_option_adds_the_cases_with_invented_records(output, faults):
    assert run_trial(OUTPUTS[output], faults=faults)[0] == []
    assert run_trial(OUTPUTS[output], faults=faults, invent_records=True)[0] == INVENTING_FAULTS


@pytest.mark.parametrize("name", INVENTING_FAULTS)
def test_named_case_invents_records_without_the_option(name):
    assert run_trial(faults=f"resume,{name}")[0] == [name]


@pytest.mark.parametrize(("instances", "condition"), [(2, ""), (None, " (with --instances 2)")])
def test_one_line_of_the_last_screen_names_the_cases_and_the_option(instances, condition):
    _, report = run_trial(instances=instances)
    long_risk = Risk(RiskCode.BAD_RECORD, "it stops; " * 200)

    *earlier_lines, line, _, _, _ = str(report._replace(risks=[long_risk])).splitlines()

    assert line.startswith("not tried: ")
    assert f"backlog, leader-churn, group-churn{condition}; add --invent-records" in line
    assert [each for each in earlier_lines if "backlog" in each or "churn" in each] == []


@pytest.mark.parametrize(
    ("usual", "settings"),
    [(RELAY, {"invent_records": True}), (RELAY, {"faults": "resume"}), (build_service(["one", "two"]), {})],
    ids=["given", "named faults", "no ids"],
)
def test_option_is_not_suggested_where_it_would_add_no_case(usual, settings):
    _, report = run_trial(usual, **settings)

    assert "--invent-records" not in str(report.as_json())


def test_report_on_a_named_case_suggests_no_other_case_with_invented_records_without_saying_so():
    _, report = run_trial(faults="resume,leader-churn")

    (entry,) = (text for text in report.coverage.not_tried if "backlog" in text or "group-churn" in text)

    assert entry.startswith("the cases with invented records: backlog, group-churn; name them in --faults if ")
