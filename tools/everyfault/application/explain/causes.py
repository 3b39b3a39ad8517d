"""Names the most common cause of each wrong outcome, with its remedy.

The cause of a loss is derived from the history of the lost input: when it was fetched, written and committed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.explain.changed_texts import COMPARE_IDS_ADVICE, differs_only_beside_ids
from everyfault.application.explain.histories import History, find_common_history
from everyfault.application.faults.table import list_faults, sort_faults
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.sources import ACCEPTED_CALLS, HTTP_OUTPUT
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.accounting.missing_records import Fate
from everyfault.application.verdict.comparison.accepted_calls import is_unaccepted
from everyfault.application.verdict.comparison.replays import is_deletion
from everyfault.application.verdict.rulebook.callers import mask_line
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Point
from everyfault.process.client_output import quote_last_error
from kafkaproto.protocol.error_codes import ErrorCode

if TYPE_CHECKING:
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.findings import Findings
    from everyfault.application.verdict.outcome.judge import Verdict
    from everyfault.cases.points import Case

_GENERAL_CAUSES = {
    Outcome.UNEXPECTED: "the output depends on state that a restart loses or on the size of a batch, or an error "
    "message is among it; derive each record from its input alone, or select a part with --compare-pattern; "
    "counts need --compare last",
    Outcome.FAILED: "every restart fails too; see its last output, and check for state that a failure leaves behind",
    Outcome.HUNG: "it ignores an error after which its client stalls, blocks without a timeout, or waits for a count "
    "of records that a restart cannot reach; exit on errors, set timeouts, and end at the input's end offsets",
}


class Cause(NamedTuple):
    """The most common cause of a wrong outcome."""

    text: str = ""
    """A clause that states the cause, and after a semicolon the advice."""
    key: str = ""
    """A value that is equal for the runs that have this cause, although the details in their texts may differ."""


def find_usual_cause(case: Case, verdict: Verdict, baseline: Baseline) -> Cause:
    """Return the most common cause of the run's wrong outcome."""
    explanation = _explain(case, verdict, baseline)
    if isinstance(explanation, History):
        return Cause(f"{explanation.fact}; {explanation.advice}", explanation.mistake or explanation.advice)
    if verdict.outcome is Outcome.FAILED:
        # The text only refers to the output, so the kind of the error there tells the causes apart.
        error_kind, _, _ = mask_line(quote_last_error(verdict.account.ledger.result.output)).partition(": ")
        return Cause(explanation, f"{explanation} {error_kind}")
    return Cause(explanation, explanation)


def _explain(case: Case, verdict: Verdict, baseline: Baseline) -> History | str:
    outcome, findings = verdict.outcome, verdict.findings
    ledger = verdict.account.ledger.before_rerun or verdict.account.ledger
    if findings.unstored:
        return _explain_unstored(case, ledger)
    if _has_overtaken_first_batch(ledger):
        return (
            "KAFKA-15591: the broker has stored a later batch as this producer's first, and so rejects each retry of "
            "the earlier one; max.in.flight.requests.per.connection=1 avoids that"
        )
    if findings.has_unusual_delivery:
        return (
            "it commits records that it has only buffered, and so loses its last batch in every run, also without "
            "faults; commit only what is written"
        )
    if outcome is Outcome.LOST:
        # Without a certain link, a record whose content has changed counts as both lost and unexpected.
        has_changed_records = findings.difference.unexpected.total() >= findings.difference.lost.total()
        if has_changed_records and not any(record.ids for record in findings.fates.select_covered(None)):
            return _GENERAL_CAUSES[Outcome.UNEXPECTED]
        return _explain_lost_call(findings) or _explain_loss(verdict, baseline)
    requests = verdict.account.list_entries(HTTP_OUTPUT)
    if any(is_deletion(request) and request.text in findings.difference.unexpected for request in requests):
        return "the application sent a DELETE that may undo a stored request; after an error, retry the request instead"
    if outcome is Outcome.UNEXPECTED and differs_only_beside_ids(findings, baseline):
        return COMPARE_IDS_ADVICE
    if outcome is Outcome.DUPLICATED:
        return _explain_duplicates(case, ledger)
    if outcome is Outcome.REORDERED:
        return (
            f"later records are written before a failed send is repeated; {_advise_on_retries(ledger)}, and write no "
            "later record of a key after a send has failed for good"
        )
    if outcome is Outcome.HUNG and ledger.stop is not None:
        return _explain_stall(case, ledger)
    return _GENERAL_CAUSES[outcome]


def _advise_on_retries(ledger: Ledger) -> str:
    return "let the client retry" if ledger.has_idempotent_writes else "enable idempotence and let the client retry"


def _has_overtaken_first_batch(ledger: Ledger) -> bool:
    """Whether a broker rejected a batch because a later batch of the same producer had overtaken it (KAFKA-15591).

    In that situation, the producer's first stored batch in the partition has a higher sequence number than the rejected
    batch, which gets OUT_OF_ORDER_SEQUENCE_NUMBER.
    """
    first_sequences: dict[object, int] = {}
    for write in ledger.writes:
        if write.producer is None or not write.entries:
            continue
        stream = (write.producer, write.topic, write.entries[0].partition)
        if write.state is not WriteState.UNACKNOWLEDGED:
            first_sequences.setdefault(stream, write.sequence)
        is_overtaken = write.sequence < first_sequences.get(stream, 0)
        if is_overtaken and write.error_code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER:
            return True
    return False


def _explain_stall(case: Case, ledger: Ledger) -> str:
    for fault in sort_faults(case):
        if cause := fault.explain_stall():
            return cause
    if _has_stopped_writing(case, ledger):
        return (
            "the service sent no further write after the fault, so its producer is stuck, or an error has ended its "
            "work but not its process; update the client, limit the wait for each write, and exit on errors"
        )
    return "an error has ended its consumer but not its process, or it blocks without a timeout; exit on errors"


def _has_stopped_writing(case: Case, ledger: Ledger) -> bool:
    """Whether a fault has hit a Produce request, and no other has followed the end of that request."""
    points = {fault.locate(ledger) for fault in list_faults(case)}
    hit = [write for write in ledger.writes if Point("Produce", write.nth) in points]
    end_time = max((write.end_time or write.time for write in hit), default=0.0)
    last_number = max((write.nth for write in hit), default=0)
    return bool(hit) and not any(write.nth > last_number and write.time >= end_time for write in ledger.writes)


def _explain_unstored(case: Case, ledger: Ledger) -> str:
    for fault in sort_faults(case):
        if cause := fault.explain_unstored(ledger):
            return cause
    return (
        "the client gives different batches the same sequence number, so the broker takes them for retries; update "
        "the client, or send one batch at a time"
    )


def _explain_lost_call(findings: Findings) -> str | None:
    calls = [record for record in findings.fates.select_inputs(Fate.LOST) if record.topic == ACCEPTED_CALLS]
    if not calls:
        return None
    if all(map(is_unaccepted, calls)):
        return "the outputs of a call are stored one by one; store the event with the row, and send it from an outbox"
    return (
        "it responds to a call, or clears its outbox, before the write is acknowledged; wait for the result of each "
        "write, and check it"
    )


def _explain_loss(verdict: Verdict, baseline: Baseline) -> History | str:
    ledger = verdict.account.ledger.before_rerun or verdict.account.ledger
    if 0 in ledger.acks:
        return "with acks=0 the producer does not learn that a request failed; set acks=all"
    if history := find_common_history(verdict, baseline):
        return history
    if ledger.has_aborted:
        return "a transaction was aborted, and its records were not sent again; seek back, or repeat them"
    has_crashed = any(attempt.has_crashed for attempt in ledger.attempts)
    if ledger.faults.call_failure_time is not None and not has_crashed:
        return "a call failed, and its records did not arrive later; check the result of each call before the commit"
    if ledger.has_failed_write and not has_crashed:
        return (
            f"a write failed, and its records were not sent again; {_advise_on_retries(ledger)}, check each result, "
            "and exit with an error if a write fails for good"
        )
    if not baseline.reads_input:
        return "the records were never stored, and the application has no input that would show why"
    restart = "the application was restarted, but " if len(ledger.attempts) > 1 else ""
    return (
        f"{restart}the missing records cannot be traced to single inputs, so their history is not known; that needs "
        "the id of one input in each output record"
    )


def _explain_duplicates(case: Case, ledger: Ledger) -> str:
    if ledger.outputs.is_external and not ledger.has_output_topic:
        return "a stored write is repeated after a lost response or a restart; make it idempotent, as with an upsert"
    if ledger.accepted_calls:
        return "an event is sent again after a lost response or a restart; let its readers skip the ids that they know"
    if not ledger.has_output_topic:
        return "a line cannot be printed together with a commit; skip the records that were already processed"
    if "EndTxn" in ledger.apis:
        return (
            "a transaction is repeated although it was committed, or its offsets are committed outside it; send the "
            "offsets with the transaction, and retry the commit instead of the records"
        )
    has_disturbed_write = any(fault.point.api == "Produce" and fault.disturbs_request for fault in list_faults(case))
    if len(ledger.attempts) == 1 and has_disturbed_write:
        return f"a send is repeated although the broker has stored it; {_advise_on_retries(ledger)}"
    return "records are processed again, since their offsets were not committed with the output; use a transaction"
