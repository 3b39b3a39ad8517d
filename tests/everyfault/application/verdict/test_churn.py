"""When a service gets a churn, and how its runs decide that case."""

from dataclasses import replace

import pytest

from everyfault.application.explain.summary import Summary
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import Step
from everyfault.application.selection.service_cases import select_service_cases
from everyfault.cases.points import format_case
from everyfault.process.placeholders import INPUT_TOPIC
from mockcontroller.node.plan import Plan
from tests.everyfault.application.runs import build_baseline
from tests.everyfault.application.verdict.backlog_runs import IDS, ONE_COPY_EACH, USUAL, build_copied
from tests.everyfault.application.verdict.situation_runs import build_stall, run_situation

CASE = "leader-churn@Input#5"
COMPLETE = build_copied(IDS)


def add_steps(ledger):
    """Return the ledger with two steps of four copies each."""
    return replace(ledger, input_log=ledger.input_log._replace(steps=[Step("one", 0), Step("two", 4)]))


def run_churn(*ledgers):
    return run_situation("leader-churn", ONE_COPY_EACH, *ledgers, usual=USUAL, repeat=1)


@pytest.mark.parametrize(("lost_index", "step"), [(4, "one"), (7, "one"), (8, "two")])
def test_report_names_the_step_of_the_first_lost_copy(lost_index, step):
    lossy = add_steps(build_copied([*IDS[:lost_index], *IDS[lost_index + 1 : -1]]))

    (result,) = run_churn(lossy, COMPLETE, lossy, lossy).results

    assert f"the service first lost records after {step}" in result.difference


def test_loss_counts_although_the_next_tries_pass():
    (result,) = run_churn(add_steps(build_copied(IDS[:-1])), COMPLETE, COMPLETE, COMPLETE).results

    assert result.shown == "lost 1/3"


STALLED = add_steps(build_copied(IDS[:9], attempt=build_stall(), committed_count=9, faults=FaultLog(all_matched=False)))


def test_stall_names_the_last_step_and_does_not_blame_a_queue():
    (result,) = run_churn(STALLED, USUAL, COMPLETE).results

    assert (result.outcome.value, result.right, result.delivery.triggered) == ("hung", False, True)
    assert "the service stopped after two" in result.difference
    assert "leader change" in result.delivery.cause


def test_stall_that_the_copies_alone_cause_is_only_a_risk():
    report = run_churn(STALLED, USUAL, STALLED)

    assert (report.results[0].shown, [risk.code for risk in report.risks]) == ("not-met", ["unconfirmed-loss"])


def select(usual):
    """Return the names of the default cases, and what the report says about a churn that is not tried."""
    baseline = build_baseline(usual, service=True, input="orders", invent_records=True)
    selection = select_service_cases(baseline, Plan.of({"real_brokers": 2, "proxy_brokers": True}), 2)
    not_tried = Summary(baseline).build_report([], selection).coverage.not_tried
    return list(map(format_case, selection.cases)), "".join(line for line in not_tried if "leader changes" in line)


def test_leader_churn_follows_the_backlog():
    names, _ = select(USUAL)

    assert names[names.index("backlog@Input#5") + 1] == CASE


UNREPLICATED = replace(USUAL, logs={**USUAL.logs, INPUT_TOPIC: USUAL.logs[INPUT_TOPIC]._replace(has_replicas=False)})


@pytest.mark.parametrize(
    ("usual", "reason"),
    [(UNREPLICATED, "--real-brokers 2"), (build_copied(["one", "two"], 4), "no id of --input")],
)
def test_report_says_why_leader_churn_was_not_tried(usual, reason):
    names, text = select(usual)

    assert (CASE in names, reason in text) == (False, True)
