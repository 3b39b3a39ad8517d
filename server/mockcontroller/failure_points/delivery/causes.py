"""The usual cause of each wrong outcome, with its remedy. It is a hint from the requests, and not a finding."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.topics import ACKS_ALL
from mockcontroller.failure_points.points import BROKER_CRASH, MOVE
from mockcontroller.failure_points.report import Outcome

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.application import ApplicationRun
    from mockcontroller.failure_points.points import Case

_GENERAL_CAUSES = {
    Outcome.UNEXPECTED: "the output depends on state that a restart loses or on the size of a batch, or an error "
    "message is among it; derive each record from its input alone, or select a part with --compare-pattern",
    Outcome.FAILED: "every restart fails too, as on state that the first failure left behind; see its last output",
    Outcome.HUNG: "it ignores an error after which its client stalls, blocks without a timeout, or waits for a count "
    "of records that a restart cannot reach; exit on errors, set timeouts, and end at the input's end offsets",
}


def find_usual_cause(outcome: Outcome, case: Case, run: ApplicationRun, *, has_output_topic: bool) -> str:
    """Return the usual cause of a wrong outcome."""
    if outcome is Outcome.LOST:
        return _explain_loss(case, run, has_output_topic=has_output_topic)
    if outcome is Outcome.DUPLICATED:
        return _explain_duplicates(case, run, has_output_topic=has_output_topic)
    return _GENERAL_CAUSES[outcome]


def _explain_loss(case: Case, run: ApplicationRun, *, has_output_topic: bool) -> str:
    was_restarted = len(run.attempts) > 1
    has_new_leader = any(injection.fault in (MOVE, BROKER_CRASH) for injection in case)
    if 0 in run.acks:
        return "with acks=0 the producer does not learn that a request failed; set acks=all"
    if was_restarted and not has_output_topic:
        return "offsets are committed before the lines are printed and flushed; flush each line, and commit afterwards"
    if was_restarted and _sent(run, "OffsetCommit"):
        return (
            "offsets are committed before the output is acknowledged, by auto-commit or an early commit; flush the "
            "producer and check its results, and commit afterwards"
        )
    if _aborted(run):
        return "it goes on after an aborted transaction; seek back to the committed offsets first"
    if any(injection.point.api in ("Produce", "InitProducerId") for injection in case):
        remedy = "enable retries and idempotence, and exit with an error if a send fails"
        if has_new_leader and run.acks - {ACKS_ALL}:
            return f"a send failed unnoticed, or the new leader lacks a record with acks=1; set acks=all, {remedy}"
        return f"a send failed, and was neither retried nor checked; {remedy}"
    return "it takes an error or an empty poll for the end of its input; end only at the input's end offsets"


def _explain_duplicates(case: Case, run: ApplicationRun, *, has_output_topic: bool) -> str:
    if not has_output_topic:
        return "a line cannot be printed together with a commit; skip the records that were already processed"
    if _sent(run, "EndTxn"):
        return (
            "a transaction is repeated although it was committed, or its offsets are committed outside it; send the "
            "offsets with the transaction, and retry the commit instead of the records"
        )
    if len(run.attempts) == 1 and any(injection.point.api == "Produce" for injection in case):
        return "a send is repeated although the broker has stored it; enable idempotence, and let the client retry"
    return "records are processed again, since their offsets were not committed with the output; use a transaction"


def _sent(run: ApplicationRun, api: str) -> bool:
    return any(request.api == api for request in run.requests)


def _aborted(run: ApplicationRun) -> bool:
    return any(request.api == "EndTxn" and not getattr(request.body, "committed", True) for request in run.requests)
