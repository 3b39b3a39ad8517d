"""Lists the remarks on a run: facts besides the outcome that the user must know, and that become warnings."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.explain.covered_records import cite_rules
from everyfault.application.explain.progress import describe_rewind
from everyfault.application.faults.table import list_faults
from everyfault.application.model.attempts import StopReason
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.output import shorten
from everyfault.application.verdict.accounting.acknowledgements import Account, RecordState
from everyfault.application.verdict.rulebook import rules
from everyfault.application.verdict.rulebook.stops import only_retries_bad_records
from everyfault.cases.outcomes import Outcome
from everyfault.cases.points import Case, Point
from everyfault.process.client_output import quote_last_error
from kafkaproto.common.wording import format_names

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings
    from everyfault.application.verdict.outcome.findings import Findings
    from everyfault.application.verdict.outcome.judge import Verdict
    from everyfault.process.client_result import ClientResult


class Remark(NamedTuple):
    """One fact about a run that the report shows as a warning.

    Cases whose remarks have the same ``text`` share one warning. The ``detail`` may differ between these cases.
    """

    text: str
    detail: str = ""


def list_remarks(case: Case, verdict: Verdict, settings: DeliverySettings) -> Iterator[Remark]:
    """Yield all remarks on a run."""
    yield from _list_service_remarks(case, verdict.account.ledger)
    yield from _list_run_remarks(case, verdict.account, verdict.findings)
    yield from _list_rule_remarks(verdict.findings)
    yield from _list_outcome_remarks(verdict, settings)


def _list_outcome_remarks(verdict: Verdict, settings: DeliverySettings) -> Iterator[Remark]:
    if verdict.may_be_aggregation:
        yield Remark("the last values of all keys are right", "for an aggregation, use --compare last")
    if verdict.outcome is Outcome.DUPLICATED and settings.compares_last:
        yield Remark("input was fetched again and processed twice, so a last value is higher")
    ledger = verdict.account.ledger
    findings = verdict.findings
    if findings.allowed_changes:
        extent = "they were not checked" if findings.has_unchecked_changes else "only their ids were checked"
        citation = cite_rules(rule for rule in findings.fates.list_rules() if rule is rules.CHANGED_OUTPUT)
        text = f"other offsets or bad records have changed records of the output, so {extent}{citation}"
        yield Remark(text, f"make sure that this one is right: {shorten(findings.allowed_changes[0])}")
    if findings.uncompared and not verdict.is_wrong:
        text = "the inputs were grouped into other records than without faults, so only their ids were checked"
        yield Remark(text, f"make sure that this one is right: {shorten(findings.uncompared[0])}")
    if findings.unchecked_requests and not verdict.is_wrong:
        text = "requests with new texts were taken for replays, or for usual requests with other ids from the API"
        yield Remark(text, f"make sure that this one is right: {shorten(findings.unchecked_requests[0])}")
    if only_retries_bad_records(ledger, findings.fates):
        yield Remark("the service delivered all other records, but did not come to rest, as in an endless retry")
    if ledger.second_instance is not None and ledger.second_instance.failure is not None:
        yield Remark("the second instance exited by itself", quote_last_error(ledger.second_instance.failure))
    if verdict.has_failed_rerun:
        yield Remark("the missing records were not checked, since a further run without faults failed or hung too")


def _list_rule_remarks(findings: Findings) -> Iterator[Remark]:
    """Yield remarks on the missing records that a rule has excused without raising a risk.

    A rule that raises a risk needs no remark, because the message of the risk already names the rule.
    """
    reasons = {
        rules.DEAD_LETTER: f"their values or inputs are in {format_names('topic', findings.grown_topics)}",
        rules.FAILED_CALL: "their calls have failed",
        rules.EXPIRED: "their inputs expired before they were read",
        rules.INCOMPLETE_BATCH: "their inputs are not committed yet",
    }
    for rule in findings.fates.list_rules():
        if rule in reasons:
            yield Remark(f"missing records do not count as lost, since {reasons[rule]}{cite_rules([rule])}")
    for topic in findings.incomplete_topics:
        text = f"topic {topic} is not judged, but lacks records that were sent or that it has without faults"
        yield Remark(text + cite_rules([rules.UNJUDGED_TOPIC]))


def _list_run_remarks(case: Case, account: Account, findings: Findings) -> Iterator[Remark]:
    ledger = account.ledger
    if ledger.before_rerun is not None and ledger.has_ended_early:
        text = "the application ended early, with work left, and ran once more before it was judged"
        yield Remark(text, describe_failure(ledger.before_rerun.result))
    failures = [attempt.result for attempt in ledger.attempts[:-1] if attempt.result.exit]
    if failures:
        texts = dict.fromkeys(fault.exit_remark for fault in list_faults(case) if fault.exit_remark)
        yield from (Remark(text, describe_failure(failures[0])) for text in texts)
    if findings.has_rejected_last_calls:
        text = "the last calls of --input-command failed, so it was not checked that the service recovers"
        yield Remark(text, "let the command pause after a failure, and if it does, check that the service reconnects")
    for topic in sorted({record.write.topic for record in account.select(RecordState.CLEANED, RecordState.DELETED)}):
        yield Remark(f"acknowledged records of topic {topic} were not checked, since they were deleted or compacted")
    if any(log.invalid_count for log in ledger.call_logs):
        yield Remark("requests to --output-http were rejected and not checked, since they are not valid HTTP/1")
    for encoding in sorted({encoding for log in ledger.call_logs for encoding in log.undecoded_encodings}):
        text = f"requests to --output-http with Content-Encoding {encoding!r} cannot be decoded"
        yield Remark(text, "their bodies were compared as bytes, and no id was found in them")
    for topic, reason in ledger.unreadable.items():
        yield Remark(f"records of topic {topic} were not checked, since they cannot be decoded", reason)


def _list_service_remarks(case: Case, ledger: Ledger) -> Iterator[Remark]:
    first_part = ledger.before_rerun or ledger
    was_silent = ledger.has_stalled and ledger.faults.has_fatal_error
    if was_silent:
        error = "a fault at a dependency" if ledger.faults.has_failed_call else "an error that clients do not retry"
        text = f"after {error}, the service made no progress with input left, so every-fault restarted it"
        seconds = 0.0 if first_part.stop is None else first_part.stop.quiet_s
        yield Remark(text, f"it was silent for {seconds:.0f} s; a longer --quiet-time shows whether it goes on later")
    if rewind := describe_rewind(first_part):
        yield Remark("a commit moved an offset backwards, so a restart repeats records", rewind)
    had_seemed_done = ledger.before_rerun is not None and ledger.before_rerun.has_caught_up and not ledger.has_stalled
    if had_seemed_done and ledger.has_delivered_in_rerun:
        progress = "committed all input" if ledger.caller is None else "got all calls"
        text = f"the service had {progress}, and delivered missing records only after a restart"
        yield Remark(text, "if it retries by itself, a longer --quiet-time shows that")
    if ledger.stop is not None and ledger.stop.reason is StopReason.UNCOMMITTED:
        text = "the service wrote its output, but its offsets left input unread"
        yield Remark(text, "whether it would go on with further input was not checked")
    # A service that is waiting for its next retry rarely exits in time after SIGTERM. The remark above on its lack of
    # progress already covers that, so only the attempts after the restart are checked.
    attempts = ledger.attempts[len(first_part.attempts) :] if was_silent else ledger.attempts
    was_killed = any(attempt.stop is not None and attempt.stop.was_killed for attempt in attempts)
    if was_killed or (ledger.second_instance is not None and ledger.second_instance.was_killed):
        yield Remark("the service did not exit in time after SIGTERM, and was killed")
    if any(attempt.stop is not None and attempt.stop.has_late_descendants for attempt in ledger.attempts):
        text = "processes of the command still ran long after SIGTERM, so their shutdown was not checked"
        yield Remark(text, "either they shut down slowly, or a script must pass the signal on or use exec")
    for point in (fault.locate(ledger) for fault in list_faults(case)):
        topics = {write.topic for write in ledger.writes if Point("Produce", write.nth) == point}
        if topics and topics <= set(ledger.endless_topics):
            yield Remark(f"the fault hit a write to {format_names('topic', sorted(topics))}, and none of the output")


def describe_failure(result: ClientResult) -> str:
    """Return a clause with the exit code of a process and the error that the process printed last."""
    line = quote_last_error(result.output)
    return f"it exited with {result.exit}" + (f", and printed: {line}" if line else "")
