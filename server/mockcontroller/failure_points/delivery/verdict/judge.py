"""Gives a run its outcome, and decides whether that is wrong."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.cases.broker_apis import CONSUMER_APIS
from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.cases.points import Case
from mockcontroller.failure_points.delivery.model.ledger import StopReason
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.findings import Findings, compare_with_baseline, find_unstored

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Ledger
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


class Verdict(NamedTuple):
    """The judgement of one run. ``account`` is that of the ledger which has decided it."""

    outcome: Outcome
    is_wrong: bool
    account: Account
    findings: Findings
    excused_outcome: Outcome | None = None
    """An outcome that is not wrong only because the command may have told its caller of a failed write."""
    may_be_aggregation: bool = False
    """Whether it is wrong, although the last values of all keys are right."""
    has_failed_rerun: bool = False
    """Whether a further run was to show if records are lost, and has failed too."""


def judge_run(case: Case, ledger: Ledger, baseline: Baseline) -> Verdict:
    """Judge a run. One without faults has an empty ``case``, and is judged by its own acknowledgements alone."""
    account = Account(ledger)
    findings = compare_with_baseline(account, baseline) if case else find_unstored(account)
    outcome = _classify(ledger, findings)
    before_rerun = ledger.before_rerun
    if before_rerun is not None and before_rerun.result.exit and outcome is not Outcome.LOST:
        # The further run only had to show whether the failure hides a loss.
        return judge_run(case, before_rerun, baseline)._replace(has_failed_rerun=ledger.result.exit != 0)

    is_wrong = _is_wrong(outcome, case, ledger, findings, exactly_once=baseline.settings.exactly_once)
    excused_outcome = None
    if is_wrong and _may_have_told_caller(case, ledger, findings, baseline):
        is_wrong = False
        excused_outcome = outcome
    if not is_wrong and not ledger.all_triggered:
        outcome = Outcome.NOT_MET
    may_be_aggregation = is_wrong and bool(case) and _may_be_aggregation(account, findings, baseline)
    return Verdict(outcome, is_wrong, account, findings, excused_outcome, may_be_aggregation)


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
    rejects_write = any(injection.is_fatal_error and injection.point.api == "Produce" for injection in case)
    is_default_rejection = baseline.settings.named_faults is None and rejects_write
    return is_default_rejection and ledger.has_failed_write and not baseline.reads_input and not findings.unstored


def _may_be_aggregation(account: Account, findings: Findings, baseline: Baseline) -> bool:
    """Whether to suggest ``--compare last``, which would hide the duplicates and most losses of a relay.

    A relay writes a record for each input, and a fault only repeats or removes some of them.
    """
    has_record_per_input = baseline.record_count >= len(baseline.first.ledger.fetched_inputs)
    resembles_relay = has_record_per_input and not findings.difference.unexpected
    return not resembles_relay and baseline.differs_only_in_earlier_values(account)
