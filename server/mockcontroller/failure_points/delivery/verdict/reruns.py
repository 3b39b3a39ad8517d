"""Decides when an application runs once more without faults, and whether that run counts.

A record is lost only if a restart would not deliver it, since the runner and not the application has ended the run.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.broker_apis import CONSUMER_APIS
from mockcontroller.failure_points.delivery.model.ledger import Ledger, StopReason
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.findings import compare_with_baseline
from mockcontroller.failure_points.delivery.verdict.judge import has_endless_fault

if TYPE_CHECKING:
    from mockcontroller.failure_points.cases.points import Case
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline


def needs_rerun(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Whether only a further run can show if records are lost: some are missing, or a service has stalled."""
    if ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        return True
    exit_code = ledger.result.exit
    is_wrong_already = exit_code is None or (exit_code != 0 and not has_endless_fault(case, ledger))
    if is_wrong_already or (exit_code == 0 and _has_had_its_restart(ledger, baseline)):
        return False
    findings = compare_with_baseline(Account(ledger), baseline)
    leaves_more = len(ledger.uncommitted_inputs) > len(baseline.first.ledger.uncommitted_inputs)
    return bool(findings.difference.lost) or (leaves_more and bool(findings.fates.missing))


def _has_had_its_restart(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether its last process was such a restart already, and has left nothing to another."""
    has_had_time = ledger.stop.has_awaited_retry if ledger.stop is not None else not baseline.settings.service
    has_unread_topic = not baseline.first.ledger.fetched.keys() <= ledger.logs.keys()
    has_open_transaction = any(log.has_open_transaction for log in ledger.logs.values())
    has_work_left = ledger.has_unread_records or has_unread_topic or has_open_transaction
    return ledger.faults.has_clean_restart and has_had_time and not has_work_left


def may_hide_loss(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether the further run may have started over, after the application had taken its work for done."""
    earlier = ledger.before_rerun
    if earlier is None or earlier.result.exit != 0:
        return False
    # A JVM exits with 0 once an error has ended its last thread, and a service is then restarted in production too.
    has_died = baseline.settings.service and earlier.stop is None
    has_left_input = earlier.has_unread_records and bool(baseline.apis & CONSUMER_APIS) and not earlier.has_failed_write
    return not has_died and not has_left_input and has_repeated_output(ledger, baseline)


def has_repeated_output(ledger: Ledger, baseline: Baseline) -> bool:
    """Whether the further run has written as much as a whole run. After a complete one, it has started over."""
    if ledger.before_rerun is None:
        return False
    added_count = len(Account(ledger).output) - len(Account(ledger.before_rerun).output)
    return added_count >= baseline.record_count


def may_skip_records(ledger: Ledger) -> bool:
    """Whether a service that seemed to stall may only have lacked further input, whose commit would skip records."""
    stop = None if ledger.before_rerun is None else ledger.before_rerun.stop
    return stop is not None and stop.may_go_on
