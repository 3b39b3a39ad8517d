"""Decides whether a run needs a *rerun*, and whether the output of that rerun counts.

A rerun starts the application once more, on the same topics and without faults. The runner, and not the application,
has decided when the run ends. So a missing record is lost only if a restart would not deliver it.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from everyfault.application.model.attempts import StopReason
from everyfault.application.model.entries import count_texts
from everyfault.application.model.ledger import Ledger
from everyfault.application.verdict.accounting.missing_records import Fate
from everyfault.application.verdict.outcome.findings import compare_with_baseline
from everyfault.application.verdict.outcome.judge import Verdict, has_endless_fault
from everyfault.application.verdict.rulebook.stops import only_retries_bad_records
from everyfault.cases.broker_apis import CONSUMER_APIS
from everyfault.cases.outcomes import Outcome

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.acknowledgements import Account
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import Case


def needs_rerun(case: Case, ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether the application must start once more, without faults, to show whether records are lost.

    Such a rerun is needed if records are missing or changed, or if a service has stalled.
    """
    findings = compare_with_baseline(baseline.build_account(ledger), baseline)
    if (findings.interruption and not findings.has_uncovered_record) or only_retries_bad_records(
        ledger, findings.fates
    ):
        return False
    if ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        # A stall in a backlog of generated copies is wrong in any case, and a restarted service may stall again after
        # the same number of records.
        return not ledger.originals
    exit_code = ledger.result.exit
    is_wrong_already = exit_code is None or (exit_code != 0 and not has_endless_fault(case, ledger))
    if is_wrong_already or (exit_code == 0 and _has_had_its_restart(ledger, baseline)):
        return False
    # A restart may also complete a total, or replace a provisional record.
    has_substitute = any(record.substitute for record in findings.fates.missing)
    has_other_texts = findings.has_uncovered_record or findings.has_replaced_record or has_substitute
    has_unusual_backlog = baseline.is_backlog_unusual(ledger) and findings.fates.lacks_required_record
    return bool(findings.difference.lost) or has_other_texts or has_unusual_backlog


def _has_had_its_restart(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether a rerun is needless, since the last process was a restart without faults and left no work."""
    if ledger.second_instance is not None:
        return False
    has_had_time = ledger.stop.has_awaited_retry if ledger.stop is not None else not baseline.settings.service
    has_unread_topic = not baseline.first.ledger.fetched.keys() <= ledger.logs.keys()
    has_open_transaction = any(log.has_open_transaction for log in ledger.logs.values())
    has_work_left = ledger.has_unread_records or has_unread_topic or has_open_transaction
    return ledger.faults.has_clean_restart and has_had_time and not has_work_left


def list_rewritten_losses(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return the outputs that lacked records when the application was done, and that the rerun then wrote in full.

    An application that starts over in each process would hide a loss in these outputs.
    """
    earlier = ledger.before_rerun
    if earlier is None or earlier.result.exit != 0:
        return set()
    # A JVM exits with 0 once an error has ended its last thread, and a service is then restarted in production too.
    has_died = baseline.settings.service and earlier.stop is None
    is_group_member = bool(baseline.apis & CONSUMER_APIS)
    has_left_input = is_group_member and earlier.has_unread_records and not earlier.has_failed_write
    if has_died or has_left_input:
        return set()
    lost = compare_with_baseline(baseline.build_account(earlier), baseline).fates.select_missing(Fate.LOST)
    return list_rewritten_outputs(ledger, baseline) & {record.source for record in lost}


def list_rewritten_outputs(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return the outputs to which the rerun alone has written as much as a whole run without faults does."""
    before = baseline.build_account(ledger.before_rerun or ledger)
    after = baseline.build_account(ledger)
    rewritten = set()
    for source in baseline.links:
        added = _count_results(after, source, baseline) - _count_results(before, source, baseline)
        usual = _count_results(baseline.first, source, baseline)
        is_repeatable = usual == _count_results(baseline.second, source, baseline)
        record_count = usual.total() if baseline.is_traced(source) else baseline.count_records(source)
        # A job that sends the next page in each process adds as many records too. But those are mostly new records, so
        # the job has not started over.
        is_new_work = is_repeatable and 2 * (added & usual).total() <= record_count
        if added.total() >= record_count and not is_new_work:
            rewritten.add(source)
    return rewritten


def _count_results(account: Account, source: str, baseline: Baseline) -> Counter[str]:
    """Count the occurrences of each id in an output, and of the text of each record that has no id."""
    entries = account.list_entries(source)
    index = baseline.traces.indexes[source]
    results = count_texts(entry for entry in entries if not index.list_mentions(entry))
    results.update(mention.id for entry in entries for mention in index.list_mentions(entry))
    return results


def may_skip_records(ledger: Ledger, verdict: Verdict) -> bool:
    """Return whether the service seemed stalled before any rerun, but had fetched all input and was still polling.

    Further input might make such a service continue, and commit offsets past records that it has not delivered.
    """
    stop = (ledger.before_rerun or ledger).stop
    if stop is None or not stop.may_go_on:
        return False
    return verdict.outcome is Outcome.HUNG if verdict.is_wrong else stop.reason is StopReason.STALLED
