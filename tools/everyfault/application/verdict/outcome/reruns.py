"""Decides whether a run needs a *rerun*, and whether the output of that rerun counts.

A rerun starts the application once more, on the same topics and without faults. The runner, and not the application,
has decided when the run ends. So a missing record is lost only if a restart would not deliver it.

1. `needs_rerun` decides whether a run gets a rerun.
2. `list_rewritten_losses` finds the losses that the rerun may have hidden, because the application starts over.
3. `may_skip_records` decides whether a stalled service also needs a run with further input.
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

    Such a rerun is needed if records are missing or changed, or if a service has stalled. It is left out where it
    cannot change the verdict. The first of the conditions below that applies decides.
    """
    findings = compare_with_baseline(baseline.build_account(ledger), baseline)
    fates = findings.fates

    # A risk explains all that is missing, such as a stop at a bad record.
    if findings.interruption and not findings.has_uncovered_record:
        return False
    # The service only looks stalled, and has delivered every real record.
    if only_retries_bad_records(ledger, fates):
        return False

    # After a stall, the rerun shows whether the remaining records are lost or only late. But a stall in a backlog of
    # generated copies is wrong in any case, and a restarted service may stall again after the same number of records.
    if ledger.stop is not None and ledger.stop.reason is StopReason.STALLED:
        has_generated_copies = bool(ledger.originals)
        return not has_generated_copies

    exit_code = ledger.result.exit
    # The application has hung, which is wrong already.
    if exit_code is None:
        return False
    # A non-zero exit code already makes the case wrong, unless the fault is endless.
    if exit_code != 0 and not has_endless_fault(case, ledger):
        return False
    if exit_code == 0 and _has_had_its_restart(ledger, baseline):
        return False

    # The rerun may deliver a record that is lost so far.
    if findings.difference.lost or findings.has_uncovered_record:
        return True
    # It may also complete a total, or replace a provisional record.
    if findings.has_replaced_record or any(record.substitute for record in fates.missing):
        return True
    # A rule excuses each missing record. That is doubtful if more input than usual is left uncommitted.
    return fates.lacks_required_record and baseline.is_backlog_unusual(ledger)


def _has_had_its_restart(ledger: Ledger, baseline: Baseline) -> bool:
    """Return whether a rerun is needless, since the last process was a restart without faults and left no work."""
    # The restart of the first instance says nothing about what a second instance has left.
    if not ledger.faults.has_clean_restart or ledger.second_instance is not None:
        return False

    # A command ends when it is done. A service that has exited by itself, or was stopped early, may not be done.
    has_had_time = ledger.stop.has_awaited_retry if ledger.stop is not None else not baseline.settings.service
    has_unread_topic = not baseline.first.ledger.fetched.keys() <= ledger.logs.keys()
    # The next process may still commit an open transaction.
    has_open_transaction = any(log.has_open_transaction for log in ledger.logs.values())
    has_work_left = ledger.has_unread_records or has_unread_topic or has_open_transaction
    return has_had_time and not has_work_left


def list_rewritten_losses(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return the outputs that lacked records when the application was done, and that the rerun then wrote in full.

    An application that starts over in each process would hide a loss in these outputs.
    """
    earlier = ledger.before_rerun
    if earlier is None or earlier.result.exit != 0:
        return set()

    # An application that was not done has lost nothing yet, so its rerun counts. That is so in two cases.
    # A JVM exits with 0 once an error has ended its last thread, and a service is then restarted in production too.
    if baseline.settings.service and earlier.stop is None:
        return set()
    # A group member was not done if it left input unread, and gave up no write.
    is_group_member = bool(baseline.apis & CONSUMER_APIS)
    if is_group_member and earlier.has_unread_records and not earlier.has_failed_write:
        return set()

    earlier_findings = compare_with_baseline(baseline.build_account(earlier), baseline)
    outputs_with_loss = {record.source for record in earlier_findings.fates.select_missing(Fate.LOST)}
    return outputs_with_loss & list_rewritten_outputs(ledger, baseline)


def list_rewritten_outputs(ledger: Ledger, baseline: Baseline) -> set[str]:
    """Return the outputs to which the rerun alone has written as much as a whole run without faults does."""
    before = baseline.build_account(ledger.before_rerun or ledger)
    after = baseline.build_account(ledger)
    rewritten = set()
    for source in baseline.links:
        added = _count_results(after, source, baseline) - _count_results(before, source, baseline)
        usual = _count_results(baseline.first, source, baseline)
        usual_count = usual.total() if baseline.is_traced(source) else baseline.count_records(source)
        if added.total() < usual_count:
            continue
        # A job that sends the next page in each process adds as many records too, but they are new ones. Only an output
        # that is the same in both runs without faults can show that.
        is_repeatable = usual == _count_results(baseline.second, source, baseline)
        repeats_most_records = (added & usual).total() > usual_count / 2
        if repeats_most_records or not is_repeatable:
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
    if verdict.is_wrong:
        # Further input may turn a hang into a loss. Any other wrong outcome stands.
        return verdict.outcome is Outcome.HUNG
    # The case has passed in spite of a stall, and the restart may have hidden a skip.
    return stop.reason is StopReason.STALLED
