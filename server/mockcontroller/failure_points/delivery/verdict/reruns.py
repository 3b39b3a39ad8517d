"""Decides when an application runs once more without faults, and whether that run counts.

A record is lost only if a restart would not deliver it, since the runner and not the application has ended the run.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.broker_apis import CONSUMER_APIS
from mockcontroller.failure_points.delivery.model.ledger import Ledger, StopReason, count_texts
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.fates import Fate
from mockcontroller.failure_points.delivery.verdict.findings import compare_with_baseline
from mockcontroller.failure_points.delivery.verdict.judge import has_endless_fault
from mockcontroller.failure_points.delivery.verdict.situation_risks import find_situation_risk, only_retries_bad_records

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


def needs_rerun(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Whether only a further run can show if records are lost: some are missing, or a service has stalled."""
    if ledger.situation.arrival.is_staged:
        findings = compare_with_baseline(Account(ledger), baseline)
        if find_situation_risk(ledger, findings, baseline) or only_retries_bad_records(ledger, findings):
            return False
    if ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        return True
    exit_code = ledger.result.exit
    is_wrong_already = exit_code is None or (exit_code != 0 and not has_endless_fault(case, ledger))
    if is_wrong_already or (exit_code == 0 and _has_had_its_restart(ledger, baseline)):
        return False
    findings = compare_with_baseline(Account(ledger), baseline)
    return bool(findings.difference.lost) or (baseline.is_backlog_unusual(ledger) and bool(findings.fates.missing))


def _has_had_its_restart(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether its last process was such a restart already, and has left nothing to another."""
    if ledger.situation.has_second_instance:
        return False
    has_had_time = ledger.stop.has_awaited_retry if ledger.stop is not None else not baseline.settings.service
    has_unread_topic = not baseline.first.ledger.fetched.keys() <= ledger.logs.keys()
    has_open_transaction = any(log.has_open_transaction for log in ledger.logs.values())
    has_work_left = ledger.has_unread_records or has_unread_topic or has_open_transaction
    return ledger.faults.has_clean_restart and has_had_time and not has_work_left


def list_rewritten_losses(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return the outputs that lacked records when the application was done, and that a further run wrote in full."""
    earlier = ledger.before_rerun
    if earlier is None or earlier.result.exit != 0:
        return set()
    # A JVM exits with 0 once an error has ended its last thread, and a service is then restarted in production too.
    has_died = baseline.settings.service and earlier.stop is None
    is_group_member = bool(baseline.apis & CONSUMER_APIS)
    has_left_input = is_group_member and earlier.has_unread_records and not earlier.has_failed_write
    if has_died or has_left_input:
        return set()
    lost = compare_with_baseline(Account(earlier), baseline).fates.select_missing(Fate.LOST)
    return list_rewritten_outputs(ledger, baseline) & {record.source for record in lost}


def list_rewritten_outputs(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return those to which the further run has written what a whole run does."""
    before = Account(ledger.before_rerun or ledger)
    after = Account(ledger)
    rewritten = set()
    for source in baseline.links:
        added = count_texts(after.list_entries(source)) - count_texts(before.list_entries(source))
        usual = count_texts(baseline.first.list_entries(source))
        is_repeatable = usual == count_texts(baseline.second.list_entries(source))
        record_count = baseline.count_records(source)
        # A job that sends one page in each run adds as many records, but mostly other ones.
        is_new_work = is_repeatable and 2 * (added & usual).total() <= record_count
        if added.total() >= record_count and not is_new_work:
            rewritten.add(source)
    return rewritten


def may_skip_records(ledger: Ledger) -> bool:
    """Whether a service that seemed to stall may only have lacked further input, whose commit would skip records."""
    stop = None if ledger.before_rerun is None else ledger.before_rerun.stop
    return stop is not None and stop.may_go_on
