"""Explains how an input was lost, from the order of its fetches, its writes and its commit.

The explanation does not depend on which fault was injected, because the same fault exposes different mistakes in
different applications.
"""

from __future__ import annotations

import enum
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.attempts import StopReason
from everyfault.application.model.entries import Input
from everyfault.application.model.transfers import WriteState
from everyfault.application.verdict.accounting.missing_records import Fate
from everyfault.application.verdict.comparison.compared_runs import ComparedRun

if TYPE_CHECKING:
    from everyfault.application.model.attempts import Attempt
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.transfers import Commit, Fetch, Write
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.application.verdict.outcome.judge import Verdict

_SAMPLE_SIZE = 50
"""The maximum number of lost inputs whose histories are traced, since each one needs a search through the whole run."""
_MIN_RETRY_S = 2.0
_EARLY_COMMIT = "early commit"


class HistoryKind(enum.Enum):
    """How an input has come to be lost."""

    COMMITTED_BEFORE_WRITE = enum.auto()
    COMMITTED_AFTER_FAILURE = enum.auto()
    FETCHED_AGAIN_AND_SKIPPED = enum.auto()
    NOT_FETCHED_AGAIN = enum.auto()
    UNKNOWN = enum.auto()


class History(NamedTuple):
    """How one input was lost: the ``fact`` that the run shows, and the ``advice`` that follows from this fact."""

    kind: HistoryKind
    fact: str
    advice: str
    mistake: str | None = None
    """A name that is equal for all histories of one mistake, if their advice differs. Otherwise the advice names it."""


def find_common_history(verdict: Verdict, baseline: Baseline) -> History | None:
    """Return the most frequent history among the lost inputs, or ``None`` if no lost record has a known input."""
    fates = verdict.findings.fates
    lost = [record for record in fates.select_missing(Fate.LOST) if len(record.origins) == 1]
    if not lost or not verdict.account.ledger.fetches:
        return None
    tracer = _Tracer(ComparedRun(verdict.account, baseline))
    histories = [tracer.trace(record.origins[0], record.source) for record in lost[:_SAMPLE_SIZE]]
    # Prefer the histories that have an explanation. After one failed write, a Kafka client may reject further writes
    # without sending them, so the runner cannot see why their inputs were lost.
    histories = [history for history in histories if history.kind is not HistoryKind.UNKNOWN] or histories
    ((kind, _),) = Counter(history.kind for history in histories).most_common(1)
    return next(history for history in histories if history.kind is kind)


class _Tracer:
    def __init__(self, run: ComparedRun) -> None:
        self._ledger = run.ledger
        self._baseline = run.baseline
        self._indexes = run.traces.likely_indexes
        self._abort_times = [
            request.completion.time
            for request in run.ledger.requests
            if request.api == "EndTxn" and not getattr(request.body, "committed", True) and request.completion
        ]
        self._writes: dict[tuple[str, Input], list[tuple[Write, Entry]]] = defaultdict(list)
        """By topic and input, each record that was sent for that input."""
        for write in run.ledger.writes:
            for entry in write.entries if write.topic in self._indexes else ():
                for origin in self._indexes[write.topic].find_origins(entry):
                    self._writes[write.topic, origin].append((write, entry))

    def trace(self, origin: Input, source: str) -> History:
        """Return the history of the input ``origin``, whose record is missing from the output ``source``."""
        record = self._find_last_stage(origin, source)
        commit = self._ledger.find_commit_request(record)
        fetches = [
            fetch
            for fetch in self._ledger.fetches
            if (fetch.topic, fetch.partition) == (record.topic, record.entry.partition)
            if record.entry.offset in fetch.offsets and (commit is None or fetch.time <= commit.time)
        ]
        if not fetches:
            return self._explain_never_fetched(commit)
        last_attempt = len(self._ledger.attempts) - 1 if commit is None else commit.attempt
        writes = [write for write, _ in self._writes[source, origin] if write.state is not WriteState.ACKNOWLEDGED]
        writes = [write for write in writes if write.time >= fetches[-1].time]
        if fetches[-1].attempt != last_attempt:
            return self._explain_not_fetched_again(fetches[-1], has_failed_write=bool(writes))
        if commit is not None and self._has_aborted(fetches[-1].time, commit.time):
            fact = "the input was committed after a transaction had been aborted, and was not fetched again in between"
            return History(HistoryKind.COMMITTED_AFTER_FAILURE, fact, "after an abort, seek back to the last commit")
        if commit is not None and (history := self._explain_commit(commit, source, writes)):
            return history
        if len(fetches) > 1:
            return History(
                HistoryKind.FETCHED_AGAIN_AND_SKIPPED,
                f"the input was fetched again, and then {'committed without an' if commit else 'had no'} output",
                "the application may skip it as a duplicate, because of a marker or a row from its first try; store "
                "such a marker only after the output, or in the same transaction",
            )
        return self._describe_unexplained(commit, source)

    def _describe_unexplained(self, commit: Commit | None, source: str) -> History:
        """Return what is known about an input that was fetched once, and whose loss no failure explains."""
        has_visible_writes = source in self._ledger.logs and self._indexes[source].has_link
        fact = "the input was fetched" + ("" if commit is None else " and committed")
        fact += ", but no write was sent for it" if has_visible_writes else ", but its output is not stored"
        if self._ledger.input_log.bad_keys:
            advice = "check whether a bad record ends its whole batch, and handle the error of each record by itself"
        elif self._ledger.input_log.steps:
            advice = "check whether the application or its client discards fetched records at that step without a seek"
        elif self._ledger.originals:
            advice = "check whether a full queue or a large poll makes the application drop records"
        else:
            advice = "look for an error in its output, and for where the application discards a fetched record"
        return History(HistoryKind.UNKNOWN, fact, advice)

    def _find_last_stage(self, origin: Input, source: str) -> Input:
        """Return the record that the last stage of the application had to process for the input ``origin``.

        An application with several stages writes to an intermediate topic, and consumes that topic again. If such a
        write for the input was acknowledged, the earlier stage has not lost the input, so the latest such record is
        returned. Otherwise the input itself is returned.
        """
        # Only a topic with commits counts as an intermediate topic. A restarted application also fetches its changelog
        # topic, but commits nothing there.
        consumed_topics = {commit.topic for commit in self._ledger.commits}
        stages = [
            (write.time, Input(topic, entry))
            for topic in consumed_topics - {source, origin.topic}
            for write, entry in self._writes[topic, origin]
            if write.state is WriteState.ACKNOWLEDGED
        ]
        _, record = max(stages, key=lambda stage: stage[0], default=(0.0, origin))
        return record

    def _explain_never_fetched(self, commit: Commit | None) -> History:
        if self._ledger.input_log.deleted:
            advice = "after OFFSET_OUT_OF_RANGE, resume at the log start offset"
        elif self._lacks_position():
            advice = "store a position by committing offsets for a group, and set auto.offset.reset=earliest"
        else:
            advice = "commit the offset that follows the last stored record, and resume exactly there"
        fact = "the application passed over the input without fetching it"
        return History(HistoryKind.NOT_FETCHED_AGAIN, fact + ("" if commit is None else ", and committed it"), advice)

    def _explain_not_fetched_again(self, fetch: Fetch, *, has_failed_write: bool) -> History:
        fact = "the input was not committed when its process ended, but the next process never fetched it again"
        has_failure = has_failed_write or self._ledger.faults.call_failure_time is not None
        if self._lacks_position():
            advice = (
                "the application has no stored position, so a restart begins at the latest offset; commit offsets for "
                "a group, and set auto.offset.reset=earliest"
            )
        elif has_failure and not self._was_interrupted(fetch.attempt):
            fact = f"a write failed, and the application went on; {fact}"
            advice = "check the result of each write before the application stores its position"
        else:
            advice = "store the position only after the output, and resume exactly at that position"
        return History(HistoryKind.NOT_FETCHED_AGAIN, fact, advice)

    def _explain_commit(self, commit: Commit, source: str, writes: list[Write]) -> History | None:
        """Return the history of a committed input, if a failure or an interruption explains its missing output."""
        faults = self._ledger.faults
        if any(write.state is WriteState.UNCOMMITTED for write in writes) and commit.point.api == "OffsetCommit":
            fact = "offsets are committed outside the transaction, which was never committed"
            return History(HistoryKind.COMMITTED_BEFORE_WRITE, fact, "send the offsets with the transaction")
        if failed := [write for write in writes if 0 < write.end_time <= commit.time]:
            return self._explain_commit_after_failure(commit, "its write", failed[0].end_time)
        attempt = self._find_attempt(commit.attempt)
        failure_time = faults.call_failure_time
        if not writes and failure_time is not None and attempt and attempt.start_time <= failure_time <= commit.time:
            return self._explain_commit_after_failure(commit, "a call", failure_time)
        has_later_failure = failure_time is not None and failure_time > commit.time
        if writes or has_later_failure or self._was_interrupted(commit.attempt):
            return self._explain_commit_before_write(commit, source, writes)
        return None

    def _explain_commit_after_failure(self, commit: Commit, subject: str, failure_time: float) -> History:
        attempt = self._find_attempt(commit.attempt)
        seconds = commit.time - failure_time
        delay = f"{seconds:.0f} s " if seconds >= _MIN_RETRY_S else ""
        fact = f"the input was committed {delay}after {subject} had failed"
        if attempt is not None and attempt.result.exit:
            fact += ", and the process exited only then"
            advice = "check the result of each write before its commit, also before a commit at the close"
        else:
            advice = (
                "check each result; after a failure, write the whole record to another topic, exit with an error "
                "before the commit, or retry until the write succeeds"
            )
        return History(HistoryKind.COMMITTED_AFTER_FAILURE, fact, advice, f"commit after {subject} has failed")

    def _explain_commit_before_write(self, commit: Commit, source: str, writes: list[Write]) -> History:
        state = "acknowledged" if source in self._ledger.logs else "stored"
        fact = f"offsets are committed before the output is {state}"
        attempt = self._find_attempt(commit.attempt)
        hold_time = self._ledger.faults.call_hold_time
        calls = [call for log in self._ledger.call_logs for call in log.calls if call.has_response]
        mistake = None
        if self._ends_at_bad_record(commit):
            fact += ", by the commit of a bad record"
            advice = "commit a skipped record only together with its batch, once the records before it are written"
        elif hold_time is not None and any(hold_time < call.wall_time < commit.time for call in calls):
            fact += ", once the calls for later records have finished"
            advice = "commit each partition only up to its first unfinished record"
        elif attempt is not None and attempt.signal_time is not None and attempt.signal_time <= commit.time:
            fact += ", during the shutdown"
            advice = "commit only what is stored, also when a flush times out or the consumer closes"
        elif any(write.time <= commit.time for write in writes):
            fact += ", while the write is still pending"
            advice = "wait for the result of each write, and commit only afterwards, never on a timer"
            mistake = _EARLY_COMMIT
        elif self._ledger.input_log.bad_keys:
            # The service was killed at this commit, so the run does not show whether it would still have written.
            fact += ", by an early commit or because a bad record ends its whole batch"
            advice = "handle the error of each record by itself, and commit only after the other records are written"
            mistake = _EARLY_COMMIT
        else:
            fact += ", by auto-commit or an early commit"
            advice = "write first, check the result, and then commit the offset that follows the written record"
            mistake = _EARLY_COMMIT
        return History(HistoryKind.COMMITTED_BEFORE_WRITE, fact, advice, mistake)

    def _ends_at_bad_record(self, commit: Commit) -> bool:
        """Whether the request of this commit has moved the offset of an input partition to just behind a bad record."""
        if not self._ledger.input_log.bad_keys:
            return False
        ends = {
            (each.topic, each.partition, each.offsets[-1])
            for each in self._ledger.commits
            if each.point == commit.point and each.offsets and each.topic in self._ledger.input_topics
        }
        # The inputs of a ledger leave out the bad records.
        return bool(ends.difference(record.place for record in self._ledger.input_records))

    def _has_aborted(self, start_time: float, end_time: float) -> bool:
        return any(start_time <= time <= end_time for time in self._abort_times)

    def _lacks_position(self) -> bool:
        return self._baseline.starts_at_latest and not self._ledger.commits

    def _find_attempt(self, index: int | None) -> Attempt | None:
        return None if index is None else self._ledger.attempts[index]

    def _was_interrupted(self, index: int | None) -> bool:
        """Return whether the attempt with this index was killed, was stopped by a deployment, or exited with an error.

        The index ``None`` stands for the second instance of a service, which always counts as interrupted.
        """
        attempt = self._find_attempt(index)
        if attempt is None:
            return True
        was_deployed = attempt.stop is not None and attempt.stop.reason is StopReason.DEPLOYMENT
        return attempt.has_crashed or was_deployed or bool(attempt.result.exit)
