"""Gives a run its outcome, and decides whether that is wrong."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.cases.outcomes import Outcome
from mockcontroller.failure_points.cases.points import Case
from mockcontroller.failure_points.cases.risks import RiskCode
from mockcontroller.failure_points.delivery.model.parts import KEY
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.callers import may_have_told_caller
from mockcontroller.failure_points.delivery.verdict.fates import Fate
from mockcontroller.failure_points.delivery.verdict.findings import (
    Findings,
    check_acknowledgements,
    compare_with_baseline,
)
from mockcontroller.failure_points.delivery.verdict.situation_risks import (
    find_situation_risk,
    has_loss_before_stop,
    only_retries_bad_records,
)
from mockcontroller.failure_points.delivery.verdict.stops import is_stuck_at_gap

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
    """An outcome that is only a risk, since it follows a failed write that results from no input."""
    may_be_aggregation: bool = False
    """Whether it is wrong, although the last values of all keys are right."""
    has_failed_rerun: bool = False
    """Whether a further run was to show if records are lost, and has failed too."""
    risk: RiskCode | None = None
    """The risk that accounts for the outcome of a situation."""


def judge_run(case: Case, ledger: Ledger, baseline: Baseline) -> Verdict:
    """Judge a run. One without faults has an empty ``case``, and is judged by its own acknowledgements alone."""
    account = Account(ledger)
    findings = compare_with_baseline(account, baseline) if case else check_acknowledgements(account, baseline)
    if risk := find_situation_risk(ledger, findings, baseline):
        return Verdict(_classify_risk(risk, ledger), is_wrong=False, account=account, findings=findings, risk=risk)
    outcome = Outcome.LOST if has_loss_before_stop(ledger, findings, baseline) else _classify(ledger, findings)
    before_rerun = ledger.before_rerun
    if before_rerun is not None and before_rerun.result.exit and outcome is not Outcome.LOST:
        # The further run only had to show whether the failure hides a loss.
        return judge_run(case, before_rerun, baseline)._replace(has_failed_rerun=ledger.result.exit != 0)

    is_wrong = _is_wrong(outcome, case, ledger, findings, exactly_once=baseline.settings.exactly_once)
    excused_outcome = None
    is_left_to_caller = _is_left_to_caller(outcome, case, ledger, findings, baseline)
    if is_wrong and (is_left_to_caller or _may_be_best_effort(outcome, case, findings, baseline)):
        is_wrong = False
        excused_outcome = outcome
    if not is_wrong and (not ledger.all_triggered or findings.has_unchecked_changes):
        outcome = Outcome.NOT_MET
    may_be_aggregation = is_wrong and bool(case) and _may_be_aggregation(account, findings, baseline)
    return Verdict(outcome, is_wrong, account, findings, excused_outcome, may_be_aggregation)


def _classify_risk(risk: RiskCode, ledger: Ledger) -> Outcome:
    if risk is RiskCode.LATEST:
        return Outcome.LOST
    return Outcome.FAILED if ledger.stop is None else Outcome.HUNG


def _classify(ledger: Ledger, findings: Findings) -> Outcome:
    """Return the gravest outcome. After a failure or a timeout, only acknowledged records are already lost."""
    earlier = ledger.before_rerun
    # An application that had finished may well fail or wait when it runs again with nothing to do.
    had_finished = earlier is not None and earlier.result.exit == 0 and not earlier.has_unread_records
    if findings.unstored or (had_finished and findings.difference.lost):
        return Outcome.LOST
    if ledger.result.exit is None and not only_retries_bad_records(ledger, findings):
        return Outcome.HUNG
    if ledger.result.exit:
        return Outcome.FAILED
    if findings.difference.lost:
        return Outcome.LOST
    if (ledger.has_stalled and not ledger.faults.has_fatal_error) or is_stuck_at_gap(ledger):
        return Outcome.HUNG
    if findings.difference.unexpected:
        return Outcome.UNEXPECTED
    if findings.order_changes:
        return Outcome.REORDERED
    return Outcome.DUPLICATED if findings.difference.duplicated else Outcome.SAME


def _is_wrong(outcome: Outcome, case: Case, ledger: Ledger, findings: Findings, *, exactly_once: bool) -> bool:
    if ledger.situation.arrival.has_bad_records:
        return outcome is Outcome.LOST
    if outcome is Outcome.DUPLICATED:
        return exactly_once and findings.has_avoidable_duplicates
    if outcome is Outcome.FAILED:
        return not has_endless_fault(case, ledger)
    return outcome is not Outcome.SAME


def has_endless_fault(case: Case, ledger: Ledger) -> bool:
    """Whether no restart can overcome a fault, so that the application is right to report it.

    Such a fault may keep the application from the request of the case's other fault.
    """
    may_have_triggered = ledger.all_triggered or len(case) > 1
    return may_have_triggered and any(injection.never_ends for injection in case)


def _is_left_to_caller(outcome: Outcome, case: Case, ledger: Ledger, findings: Findings, baseline: Baseline) -> bool:
    """Whether a default case has rejected a write of an application without input, whose caller may handle that.

    Naming the case in ``--faults`` is the released way to make it wrong.
    """
    rejects_write = any(injection.is_fatal_error and injection.point.api == "Produce" for injection in case)
    is_default_rejection = baseline.settings.named_faults is None and rejects_write and ledger.has_failed_write
    if not is_default_rejection or baseline.has_input or findings.unstored:
        return False
    return outcome is not Outcome.LOST or may_have_told_caller(ledger, baseline)


def _may_be_best_effort(outcome: Outcome, case: Case, findings: Findings, baseline: Baseline) -> bool:
    """Whether a case has hit only a topic that shows no input, as metrics, and that the user has left out."""
    has_duplicates = baseline.settings.exactly_once and findings.has_avoidable_duplicates
    has_other_finding = findings.unstored or findings.difference.unexpected or findings.order_changes or has_duplicates
    if outcome is not Outcome.LOST or has_other_finding or not baseline.has_input or not baseline.has_named_topics:
        return False
    hit_topics = {injection.topic for injection in case}.difference(baseline.outputs.topics)
    sources = {record.source for record in findings.fates.select_missing(Fate.LOST)}
    links = [baseline.links[source] for source in sources]
    # A running count matches the line numbers that serve as keys.
    shows_input = any(link.is_certain or link.input_path != KEY for link in links if link is not None)
    return sources <= hit_topics and not shows_input and sources.isdisjoint(baseline.call_links)


def _may_be_aggregation(account: Account, findings: Findings, baseline: Baseline) -> bool:
    """Whether to suggest ``--compare last``, which would hide the duplicates and most losses of a relay.

    A relay writes a record for each input, and a fault only repeats or removes some of them.
    """
    has_record_per_input = baseline.record_count >= len(baseline.first.ledger.fetched_inputs)
    resembles_relay = has_record_per_input and not findings.difference.unexpected
    return not resembles_relay and baseline.differs_only_in_earlier_values(account)
