"""Gives a run its outcome, and decides whether that outcome is wrong.

The table in `rulebook.rules` decides whether a missing record is wrong. This module adds how the application has ended,
and the records that are unexpected, reordered or duplicated.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.verdict.accounting.acknowledgements import Account
from everyfault.application.verdict.outcome.findings import Findings, check_acknowledgements, compare_with_baseline
from everyfault.application.verdict.rulebook.callers import is_default_rejection
from everyfault.application.verdict.rulebook.stops import is_stuck_at_gap, only_retries_bad_records
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Case
from everyfault.cases.risks import RiskCode

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import Baseline


class Verdict(NamedTuple):
    """The judgement of one run.

    ``account`` belongs to the ledger that has decided the outcome, which may be the ledger from before a rerun.
    """

    outcome: Outcome
    is_wrong: bool
    account: Account
    findings: Findings
    excused_outcome: Outcome | None = None
    """An outcome that is reported only as a risk, since it follows a failed write that results from no input."""
    may_be_aggregation: bool = False
    """Whether the run is wrong although the last value of each key is right, so ``--compare last`` may be needed."""
    has_failed_rerun: bool = False
    """Whether the application failed again in the rerun, which was meant to show whether records are lost."""
    risk: RiskCode | None = None
    """The risk that explains the outcome, if the service has stopped or has skipped input.

    A service may stop at a bad record or at an expired offset, or skip to the latest offset.
    """


def judge_run(case: Case, ledger: Ledger, baseline: Baseline, *, has_wrong_control: bool = False) -> Verdict:
    """Return the verdict of a run.

    A run without faults has an empty ``case``, and is only checked for acknowledged records that are not stored.
    ``has_wrong_control`` means that the *control* has differed from the baseline too. The control is a run that gets
    the input in the same parts, without any fault.
    """
    account = baseline.build_account(ledger)
    if case:
        findings = compare_with_baseline(account, baseline, case, has_wrong_control=has_wrong_control)
    else:
        findings = check_acknowledgements(account, baseline)
    if _has_futile_rerun(ledger, findings, baseline):
        account = baseline.build_account(replace(ledger, has_futile_rerun=True))
    verdict = _decide(case, account, findings, baseline, has_wrong_control=has_wrong_control)
    may_be_aggregation = verdict.is_wrong and bool(case) and _may_be_aggregation(verdict, baseline)
    return verdict._replace(may_be_aggregation=may_be_aggregation)


def _has_futile_rerun(ledger: Ledger, findings: Findings, baseline: Baseline) -> bool:
    """Return whether records are lost or changed, and the rerun has restored none."""
    if ledger.before_rerun is None or not (findings.has_uncovered_record or findings.has_replaced_record):
        return False
    earlier = compare_with_baseline(baseline.build_account(ledger.before_rerun), baseline)
    # A restored record may have another serial number, and so count as replaced.
    if _count_missing_without_summaries(findings) < _count_missing_without_summaries(earlier):
        return False
    return _count_missing_or_replaced(findings) >= _count_missing_or_replaced(earlier)


def _count_missing_without_summaries(findings: Findings) -> int:
    return sum(not record.is_summary for record in findings.fates.missing)


def _count_missing_or_replaced(findings: Findings) -> int:
    return len(findings.fates.missing) + sum(change.is_replacement for change in findings.changes)


def _decide(
    case: Case, account: Account, findings: Findings, baseline: Baseline, *, has_wrong_control: bool
) -> Verdict:
    ledger = account.ledger
    if findings.has_uncovered_record:
        outcome = Outcome.LOST if findings.has_loss else Outcome.UNEXPECTED
        if findings.has_stopped_short:
            outcome = Outcome.HUNG
        return Verdict(outcome, is_wrong=True, account=account, findings=findings)
    if has_wrong_control:
        return Verdict(Outcome.NOT_MET, is_wrong=False, account=account, findings=findings)
    if risk := findings.interruption:
        return Verdict(_classify_interruption(risk, ledger), False, account, findings, risk=risk)
    has_failed_write = any(rule.risk is RiskCode.FAILED_WRITE for rule in findings.fates.list_rules())
    before_rerun = ledger.before_rerun
    has_found_damage = has_failed_write or (findings.has_replaced_record and ledger.result.exit == 0)
    if before_rerun is not None and before_rerun.result.exit and not has_found_damage:
        # The application had already failed before the rerun. The rerun only had to show whether that failure hides a
        # lost or changed record. It does not, so judge the run as it was before the rerun.
        return judge_run(case, before_rerun, baseline)._replace(has_failed_rerun=ledger.result.exit != 0)

    outcome = _classify(ledger, findings)
    is_wrong = _is_wrong(outcome, case, ledger, findings, exactly_once=baseline.settings.exactly_once)
    if is_wrong and not is_default_rejection(case, ledger, baseline):
        return Verdict(outcome, is_wrong=True, account=account, findings=findings)
    if has_failed_write:
        outcome = Outcome.LOST
    excused_outcome = outcome if is_wrong or has_failed_write else None
    if not ledger.all_triggered or findings.has_unchecked_changes:
        outcome = Outcome.NOT_MET
    return Verdict(outcome, is_wrong=False, account=account, findings=findings, excused_outcome=excused_outcome)


def _classify_interruption(risk: RiskCode, ledger: Ledger) -> Outcome:
    if risk is RiskCode.LATEST:
        return Outcome.LOST
    return Outcome.FAILED if ledger.stop is None else Outcome.HUNG


def _classify(ledger: Ledger, findings: Findings) -> Outcome:
    """Return the gravest outcome of a run that has lost no record."""
    if ledger.result.exit is None and not only_retries_bad_records(ledger, findings.fates):
        return Outcome.HUNG
    if ledger.result.exit:
        return Outcome.FAILED
    if (ledger.has_stalled and not ledger.faults.has_fatal_error) or is_stuck_at_gap(ledger):
        return Outcome.HUNG
    if findings.difference.unexpected:
        return Outcome.UNEXPECTED
    if findings.order_changes:
        return Outcome.REORDERED
    return Outcome.DUPLICATED if findings.difference.duplicated else Outcome.SAME


def _is_wrong(outcome: Outcome, case: Case, ledger: Ledger, findings: Findings, *, exactly_once: bool) -> bool:
    if ledger.input_log.bad_keys:
        # A service may repeat or reorder a batch to isolate a bad record, but must not change a balance.
        return findings.has_replaced_record
    if outcome is Outcome.DUPLICATED:
        return exactly_once and findings.has_avoidable_duplicates
    if outcome is Outcome.FAILED:
        return not has_endless_fault(case, ledger)
    return outcome is not Outcome.SAME


def has_endless_fault(case: Case, ledger: Ledger) -> bool:
    """Return whether the case has a fault that no restart can overcome, so that the application is right to fail.

    In a case with two faults, not both need to have triggered. The endless fault may keep the application from ever
    sending the request of the other fault.
    """
    may_have_triggered = ledger.all_triggered or len(case) > 1
    return may_have_triggered and any(injection.never_ends for injection in case)


def _may_be_aggregation(verdict: Verdict, baseline: Baseline) -> bool:
    """Return whether the application may be an aggregation, so that the report should suggest ``--compare last``.

    That option would hide the duplicates and most losses of a relay, so it is not suggested for an application that
    resembles one. A relay writes a record for each input, and a fault only repeats or removes some of those records.
    """
    has_record_per_input = baseline.record_count >= len(baseline.first.ledger.fetched_inputs)
    resembles_relay = has_record_per_input and not verdict.findings.difference.unexpected
    return not resembles_relay and baseline.differs_only_in_earlier_values(verdict.account)
