"""Turns ledgers into outcomes. Its functions are pure, so they are tested without brokers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.cases.broker_apis import CONSUMER_APIS
from mockcontroller.failure_points.cases.points import NO_FAULT, REJECTED_WRITE, Case, Injection, Point, has_fault
from mockcontroller.failure_points.delivery.explain.causes import find_usual_cause
from mockcontroller.failure_points.delivery.explain.remarks import Remark, list_remarks
from mockcontroller.failure_points.delivery.explain.timeline import describe_timeline, list_nearby_requests
from mockcontroller.failure_points.delivery.model.ledger import StopReason
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account, RecordState
from mockcontroller.failure_points.delivery.verdict.findings import Findings, compare_with_baseline, find_unstored
from mockcontroller.failure_points.report.results import MEANINGS, Delivery, Outcome, Result

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Verdict(NamedTuple):
    """The judgement of one run."""

    result: Result
    remarks: Sequence[Remark]


def judge_run(case: Case, ledger: Ledger, baseline: Baseline) -> Verdict:
    """Judge a run. One without faults has an empty ``case``, and is judged by its own acknowledgements alone."""
    account = Account(ledger)
    findings = compare_with_baseline(account, baseline) if case else find_unstored(account)
    outcome = _classify(ledger, findings)
    before_rerun = ledger.before_rerun
    if before_rerun is not None and before_rerun.result.exit and outcome is not Outcome.LOST:
        # The further run only had to show whether the failure hides a loss.
        verdict = judge_run(case, before_rerun, baseline)
        if ledger.result.exit == 0:
            return verdict
        gap = Remark("the missing records were not checked, since a further run without faults failed or hung too")
        return verdict._replace(remarks=[*verdict.remarks, gap])

    remarks = list(list_remarks(case, account, findings))
    is_wrong = _is_wrong(outcome, case, ledger, findings, exactly_once=baseline.settings.exactly_once)
    if is_wrong and _may_have_told_caller(case, ledger, findings, baseline):
        is_wrong = False
        advice = f"a command without input may have told its caller, so only --faults {REJECTED_WRITE} makes that wrong"
        remarks.append(Remark(f"after a write that failed for good, {MEANINGS[outcome]}", advice))
    if not is_wrong and not ledger.all_triggered:
        outcome = Outcome.NOT_MET
    if is_wrong and case and _may_be_aggregation(account, findings, baseline):
        remarks.append(Remark("the last values of all keys are right", "for an aggregation, use --compare last"))
    if outcome is Outcome.DUPLICATED and baseline.settings.compares_last:
        remarks.append(Remark("input was fetched again and processed twice, so a last value is higher"))
    result = _build_result(case or _locate_loss(account), ledger, findings, outcome, is_wrong=is_wrong)
    return Verdict(result, remarks)


def needs_rerun(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Whether only a further run can show if records are lost: some are missing, or a service has stalled."""
    exit_code = ledger.result.exit
    if ledger.stop is not None:
        if ledger.stop.reason is StopReason.STALLED:
            return True
        # Without complete offsets, a service may keep a position of its own, at which it resumes.
        is_undecided = not ledger.has_committed_all
    elif exit_code == 0 and baseline.settings.service:
        # A JVM exits with 0 once an error has ended its last thread.
        is_undecided = ledger.has_unread_records or not ledger.inputs
    elif exit_code is None or not baseline.apis & CONSUMER_APIS:
        return False
    else:
        # Any other failure is wrong already.
        is_undecided = _has_ended_early(ledger, baseline) if exit_code == 0 else _has_endless_fault(case, ledger)
    return is_undecided and bool(compare_with_baseline(Account(ledger), baseline).difference.lost)


def may_skip_records(ledger: Ledger) -> bool:
    """Whether a service that seemed to stall may only have lacked further input, whose commit would skip records."""
    stop = None if ledger.before_rerun is None else ledger.before_rerun.stop
    return stop is not None and stop.may_go_on


def _has_ended_early(ledger: Ledger, baseline: Baseline) -> bool:
    reference = baseline.first.ledger
    keeps_group = any(group in baseline.second.ledger.groups for group in reference.groups)
    can_resume = keeps_group and any(reference.committed.values())
    if ledger.has_failed_write and not can_resume:
        # Each of its processes starts over, so the offsets do not show that it has left that write to a further run.
        return False
    has_unread_topic = not reference.fetched.keys() <= ledger.logs.keys()
    return ledger.has_unread_records or has_unread_topic


def _classify(ledger: Ledger, findings: Findings) -> Outcome:
    """Return the gravest outcome. After a failure or a timeout, only acknowledged records are already lost."""
    if findings.unstored:
        return Outcome.LOST
    if ledger.result.exit is None:
        return Outcome.HUNG
    if ledger.result.exit != 0:
        return Outcome.FAILED
    if findings.difference.lost:
        return Outcome.LOST
    if ledger.has_stalled and not ledger.faults.has_fatal_error:
        return Outcome.HUNG
    if findings.difference.unexpected:
        return Outcome.UNEXPECTED
    if findings.order_changes:
        return Outcome.REORDERED
    return Outcome.DUPLICATED if findings.difference.duplicated else Outcome.SAME


def _is_wrong(outcome: Outcome, case: Case, ledger: Ledger, findings: Findings, *, exactly_once: bool) -> bool:
    if outcome is Outcome.DUPLICATED:
        return exactly_once and findings.has_avoidable_duplicates
    if outcome is Outcome.FAILED:
        return not _has_endless_fault(case, ledger)
    return outcome is not Outcome.SAME


def _has_endless_fault(case: Case, ledger: Ledger) -> bool:
    """Whether no restart can overcome a fault, so that the application is right to report it.

    Such a fault may keep the application from the request of the case's other fault.
    """
    may_have_triggered = ledger.all_triggered or len(case) > 1
    return may_have_triggered and any(injection.never_ends for injection in case)


def _may_have_told_caller(case: Case, ledger: Ledger, findings: Findings, baseline: Baseline) -> bool:
    """Whether a default case has rejected a write of a command without input, whose caller still has the record."""
    is_default_rejection = baseline.settings.named_faults is None and has_fault(case, REJECTED_WRITE)
    return is_default_rejection and ledger.has_failed_write and not baseline.reads_input and not findings.unstored


def _may_be_aggregation(account: Account, findings: Findings, baseline: Baseline) -> bool:
    """Whether to suggest ``--compare last``, which would hide the duplicates and most losses of a relay.

    A relay writes a record for each input, and a fault only repeats or removes some of them.
    """
    has_record_per_input = baseline.record_count >= len(baseline.first.ledger.fetched_inputs)
    resembles_relay = has_record_per_input and not findings.difference.unexpected
    return not resembles_relay and baseline.differs_only_in_earlier_values(account)


def _locate_loss(account: Account) -> Case:
    """Return the case under which a run without faults is reported, at its first lost write."""
    nth = min((record.write.nth for record in account.select(RecordState.LOST)), default=1)
    return (Injection(NO_FAULT, Point("Produce", nth), words={}),)


def _build_result(case: Case, ledger: Ledger, findings: Findings, outcome: Outcome, *, is_wrong: bool) -> Result:
    difference = findings.difference
    delivery = Delivery(
        lost=difference.lost.total(),
        duplicated=difference.duplicated.total(),
        unexpected=difference.unexpected.total(),
        restarts=len(ledger.attempts) - 1,
        seconds=round(ledger.seconds, 3),
        timeline=describe_timeline(case, ledger),
        cause=find_usual_cause(outcome, case, ledger.before_rerun or ledger, findings) if is_wrong else "",
        reordered=len(findings.order_changes),
        diverted=findings.diverted_count,
        triggered=ledger.all_triggered,
        ended_early=ledger.before_rerun is not None and not ledger.has_stalled,
        stalled=ledger.has_stalled,
    )
    # The restart of a stalled service does not show why it has stalled.
    described = (ledger.before_rerun or ledger) if ledger.has_stalled and outcome is Outcome.HUNG else ledger
    return Result(
        case,
        outcome,
        wrong=int(is_wrong),
        tries=1,
        exit=None if outcome is Outcome.HUNG else ledger.result.exit,
        output=described.result.output,
        requests=list_nearby_requests(case, ledger),
        difference=[*findings.describe(is_complete=ledger.result.exit == 0), *ledger.faults.obstacles],
        delivery=delivery,
    )
