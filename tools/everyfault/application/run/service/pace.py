"""Decides when a service is done or has stalled. The rules need no cluster, so they are tested without brokers.

In the first run, the runner waits a long time, and learns which groups commit and how long the service pauses. Later
runs wait only as long as those observations require.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.attempts import StopReason
from everyfault.cases.limits import DEFAULT_TIMEOUT_S
from kafkaproto.common.wording import format_names

if TYPE_CHECKING:
    from everyfault.application.model.settings import DeliverySettings
    from everyfault.application.run.service.backlog import TopicBacklog

SHUTDOWN_TIMEOUT_S = 15.0
"""How long after SIGTERM a service is killed."""
RETRY_WAIT_S = 10.0
"""How long the runner waits for a possible retry. This is longer than the backoff of common clients."""

_FIRST_QUIET_S = 5.0
_DOUBTFUL_QUIET_S = 15.0
"""How long a first run must be idle before it is stopped, if it commits no offsets or has fewer outputs than inputs."""
_QUIET_S = 1.0
_QUIET_WITHOUT_OFFSETS_S = 3.0
_PAUSE_FACTOR = 2
"""The factor by which a pause of the service may exceed its longest pause in the baseline, as on a busy machine."""
_MAX_BATCH_WAIT_S = 5.0
"""The longest time for which a consumer's poll is assumed to collect records into one batch."""
_MAX_POLL_INTERVAL_S = 300.0
"""The default of max.poll.interval.ms."""
_FIRST_COMMIT_WAIT_S = 65.0
"""How long the first run waits for an idle service to commit.

This is longer than the default commit intervals of the common clients, of which Kafka Connect has the longest.
"""


class Status(NamedTuple):
    """A snapshot of what is known about a running service. The topic names in it contain placeholders."""

    backlog: Mapping[str, TopicBacklog]
    """How far the service has read each input topic, and each topic between two of its stages."""
    idle_s: float
    """The seconds since the service last read, wrote or committed anything."""
    stuck_s: float
    """The seconds since the service last advanced in its input.

    A write counts as an advance only if it carries the result of a new input, so that an endless loop of writes does
    not look like progress.
    """
    output_count: int
    input_count: int = 0
    is_ready: bool = True
    """Whether the service has connected, and its input has been written."""
    has_pending_write: bool = False
    """Whether a write has no response yet, or a transaction is open."""
    has_failed_write: bool = False
    has_fatal_error: bool = False
    """Whether a fault has given the service an error that clients do not retry."""
    may_back_off: bool = False
    """Whether the service was still running at the end of a long outage, so that its next retry may be far off."""
    is_rerun: bool = False
    """Whether the service has been started once more, without faults, to see if it delivers the missing records.

    In a rerun, ``output_count`` can look complete although records are missing, because it counts duplicates too.
    """
    has_lagging_topic: bool = False
    """Whether a topic that the service writes has the results of some inputs, but not yet of all."""
    is_called: bool = False
    """Whether ``--input-command`` is still running."""
    is_staged: bool = False
    """Whether the input of this run arrives in parts."""
    expects_input: bool = False
    """Whether a situation still has steps to take, such as writing more parts of the input."""
    must_catch_up: bool = False
    """Whether the service must finish the copies so far, before the situation takes its next step."""
    is_recovering: bool = False
    """Whether a step of a churn has begun, and the service has not caught up since."""
    may_reject_input: bool = False
    """Whether the input has bad records, or copies of records that the service is not yet known to accept."""
    missing_id_count: int = 0
    """The number of input ids missing from the output that lacks the most. This is 0 unless copies were written."""
    holds_output: bool = False
    """Whether some of the baseline's output was still missing when the copies of the input were written.

    That suggests that the service flushes its output only when it stops.
    """
    has_polled: bool = True
    """Whether the process has sent a Fetch. Before that, the input of a situation cannot be why it is stuck."""

    @property
    def is_fetched(self) -> bool:
        """Whether the service has fetched all its input, has no pending write, and gets no more incoming calls."""
        has_unfetched = any(not backlog.is_fetched for backlog in self.backlog.values())
        return self.is_ready and not self.is_called and not self.has_pending_write and not has_unfetched


class Pace:
    """The timing and commit behaviour of one service in the baseline, and the rules for when to stop that service."""

    def __init__(self, settings: DeliverySettings) -> None:
        self._settings = settings
        self.reset()

    def reset(self) -> None:
        """Forget all runs, so that the next one counts as the first."""
        self.group_counts: dict[str, int] = {}
        """For each topic, the number of groups that committed all its records in the first run.

        Only the number is kept, because group names may differ between runs.
        """
        self.endless_topics: set[str] = set()
        """The topics that the service keeps writing to without input, such as heartbeats.

        Writes to these topics do not delay the stop of the service.
        """
        self.written_topics: set[str] = set()
        self.is_known = False
        self.waits_for_batches = False
        """Whether the service seems to commit only full batches.

        This is set when the service leaves a part of its input uncommitted, although no fault has disturbed it.
        """
        self._topics_without_offsets: list[str] = []
        """The topics that no group reads, or whose records some group did not all commit in the first run."""
        self._has_partial_commit = False
        """Whether the first run has committed offsets for such a topic, which stayed behind its end."""
        self._output_count = math.inf
        self._input_count = 0
        self._longest_pause_s = 0.0
        self._longest_idle_s = 0.0
        self._longest_stuck_s = 0.0
        self._longest_output_wait_s = 0.0

    def learn_end(self, status: Status) -> None:
        """Learn from the final status of a baseline run which groups commit, and how much output to expect."""
        if not self.is_known:
            self.group_counts = {topic: backlog.finished_group_count for topic, backlog in status.backlog.items()}
            self._topics_without_offsets = [
                topic for topic, backlog in status.backlog.items() if not backlog.is_committed
            ]
            self._has_partial_commit = any(backlog.has_partial_commit for backlog in status.backlog.values())
        self.is_known = True
        self._output_count = min(self._output_count, status.output_count)
        self._input_count = status.input_count

    def learn_times(self, *, longest_pause_s: float, longest_idle_s: float, longest_stuck_s: float = 0.0) -> None:
        """Update the longest times that the service has shown in the baseline.

        A *pause* is an idle period in which the service seemed done, but after which it became active again.
        """
        self._longest_pause_s = max(self._longest_pause_s, longest_pause_s)
        self._longest_idle_s = max(self._longest_idle_s, longest_idle_s)
        self._longest_stuck_s = max(self._longest_stuck_s, longest_stuck_s)

    def learn_output_wait(self, seconds: float) -> None:
        """Record for how long a baseline run was silent, with all its input fetched, before it wrote more output."""
        self._longest_output_wait_s = max(self._longest_output_wait_s, seconds)

    @property
    def retry_idle_s(self) -> float:
        """How long the service must be idle before the runner expects neither a timer nor a retry to wake it."""
        return max(self._longest_idle_s, self._settings.quiet_time or 0) + RETRY_WAIT_S

    def is_caught_up(self, status: Status) -> bool:
        """Whether the service has fetched and committed all that is expected, so that only the quiet time remains."""
        return status.is_fetched and not self._list_uncommitted(status)

    def has_taken_input(self, status: Status) -> bool:
        """Whether the service has picked up the input so far, so that records written now would go into a new batch."""
        if self._has_offsets(status) and self.is_caught_up(status):
            return True
        # A Fetch does not show when the client's poll hands the records to the service, so a waiting time decides.
        usual_s = max(self._longest_stuck_s, self._longest_pause_s)
        return status.stuck_s >= min(usual_s, _MAX_BATCH_WAIT_S) + _QUIET_S

    def compute_remaining_quiet_s(self, status: Status) -> float:
        """Return how many more seconds the service must be idle to count as done, or infinity while it has work."""
        if not self.is_caught_up(status):
            return math.inf
        return self._choose_quiet_s(status, has_offsets=self._has_offsets(status)) - status.idle_s

    def choose_stop(self, status: Status) -> StopReason | None:
        """Return the reason to stop the service now, or ``None`` if the service should keep running."""
        timeout = self._choose_timeout(status)
        if self._owes_copies(status):
            # After each rebalance, a service without commits repeats all its input before it stores a new id.
            repeated_count = status.input_count if status.is_recovering and self._topics_without_offsets else 0
            limit_s = max(timeout, self._estimate_work_s(status, status.missing_id_count))
            limit_s += self._estimate_work_s(status, repeated_count)
            return StopReason.STALLED if status.stuck_s > limit_s else None
        if self.is_caught_up(status):
            if self.compute_remaining_quiet_s(status) <= 0:
                return StopReason.COMMITTED if self._has_offsets(status) else StopReason.QUIET
            # The runner itself imposes the quiet time, so that time does not count against the service's timeout.
            return StopReason.STALLED if status.stuck_s - status.idle_s > timeout else None

        is_overdue = status.stuck_s > timeout
        if not self.is_known:
            needed_idle_s = min(_FIRST_QUIET_S, timeout / 2) if is_overdue else _FIRST_COMMIT_WAIT_S
            if status.idle_s >= needed_idle_s and status.is_fetched and self._may_lack_offsets(status):
                return StopReason.QUIET
        elif status.idle_s >= (_QUIET_S if is_overdue else self.retry_idle_s):
            reason = self._explain_idleness(status)
            if reason is not None:
                return reason
        return StopReason.STALLED if is_overdue else None

    def _owes_copies(self, status: Status) -> bool:
        """Whether the service still has to process copies of its input, and so must not count as done.

        That is true if copies have neither reached the output nor been committed, unless the service may just be
        waiting for a batch to fill. A client fetches far ahead of its work. So for a service that never commits, only
        the missing ids show that it has stopped in the middle of a backlog.
        """
        if not status.missing_id_count or status.holds_output or (status.expects_input and not status.must_catch_up):
            return False
        # The baseline's input was enough to fill a batch, so a batch has at most that many records.
        may_wait_for_batch = self.waits_for_batches or bool(self._topics_without_offsets)
        if may_wait_for_batch and status.missing_id_count < self._input_count:
            return False
        has_committed_topic = any(backlog.is_committed for backlog in status.backlog.values())
        return bool(self._list_uncommitted(status)) or not has_committed_topic

    def _estimate_work_s(self, status: Status, record_count: int) -> float:
        """Return how long the service may work silently on that many records, as when a single poll returns them all.

        The estimate scales the baseline's longest wait for output. It is 0 if the timeout must not be extended.
        """
        # The runner cannot tell a wait for a timer from work, so it does not extend a timeout that the user has chosen.
        if status.may_reject_input or self._settings.timeout != DEFAULT_TIMEOUT_S:
            return 0.0
        seconds = self._longest_output_wait_s * record_count / max(self._input_count, 1)
        return min(seconds, _MAX_POLL_INTERVAL_S)

    def _choose_timeout(self, status: Status) -> float:
        if not status.may_reject_input or not status.has_polled:
            return self._settings.timeout
        # A service may rightly get stuck at input that it rejects, so the timeout is shorter. The runner cannot wait
        # for idleness instead, since a service in an endless retry is never idle.
        return min(self._settings.timeout, max(self.retry_idle_s, self._longest_stuck_s + RETRY_WAIT_S))

    def _explain_idleness(self, status: Status) -> StopReason | None:
        """Return a reason to stop an idle service that is not caught up, without waiting for the whole timeout.

        Returns ``None`` if nothing explains the idleness, so that the service may still continue.
        """
        may_lack_batch = status.expects_input or (status.is_staged and self.waits_for_batches)
        if status.is_fetched and may_lack_batch:
            return StopReason.UNCOMMITTED
        if status.has_fatal_error and not status.may_back_off and (status.has_polled or not status.is_staged):
            # A stall after an error that clients do not retry does not make the case wrong.
            return StopReason.STALLED
        if status.is_fetched and not status.has_failed_write and self._has_usual_output(status):
            # An asynchronous commit is not retried, since the commit of the next record replaces it.
            return StopReason.UNCOMMITTED
        return None

    def describe_unfinished(self, status: Status) -> tuple[str, str]:
        """Return a clause on what a stalled service has not finished, and the usual remedy."""
        if status.is_called:
            return "--input-command neither prints a line nor exits", "check the address in --input-command"
        if unfetched := [topic for topic, backlog in status.backlog.items() if not backlog.is_fetched]:
            return f"it has not read {format_names('topic', unfetched)} to the end", "check --input-topic and --input"
        if uncommitted := self._list_uncommitted(status):
            return (
                f"its offsets leave records of {format_names('topic', uncommitted)} unread",
                "raise --timeout if it is slow, or set --quiet-time if it does not commit its last records",
            )
        if status.has_pending_write:
            return "a write or a transaction is still open", ""
        options = "--output-topic, --output-command or --compare-pattern"
        return "its output keeps changing", f"raise --timeout if it is slow, or else select its results with {options}"

    def describe(self) -> Iterator[str]:
        """Yield a sentence for the report about each reason why the runner is less sure that the service was done."""
        topics = self._topics_without_offsets
        if self.is_known and (topics or not (self.group_counts or self._settings.input_command)):
            subject = format_names("topic", topics) if topics else "its input"
            fact = f"no group offsets show when the service has processed {subject}"
            if self._has_partial_commit:
                fact = f"the offsets that the service commits do not reach the end of {subject}"
            yield (
                f"{fact}, so it was stopped by its fetch positions and a quiet time of "
                f"{self._get_usual_quiet_s(has_offsets=False):.3g} s; if it can pause for longer, set --quiet-time"
            )
        if self.endless_topics:
            endless = format_names("topic", sorted(self.endless_topics))
            yield f"the service goes on writing to {endless} without input, so it was stopped regardless of that"

    def _has_usual_output(self, status: Status) -> bool:
        """Whether the service has written as much output as in the baseline, and no id of a copy is missing.

        If there are fewer inputs than in the baseline, the expected output shrinks in proportion. That happens when a
        fault makes incoming calls fail.
        """
        if status.missing_id_count:
            return False
        share = status.input_count / self._input_count if status.input_count < self._input_count else 1
        return status.output_count >= share * self._output_count

    def _count_groups(self, topic: str, backlog: TopicBacklog) -> int:
        return self.group_counts.get(topic, backlog.group_count)

    def _list_uncommitted(self, status: Status) -> list[str]:
        return [
            topic
            for topic, backlog in status.backlog.items()
            if backlog.record_count and backlog.finished_group_count < self._count_groups(topic, backlog)
        ]

    def _has_offsets(self, status: Status) -> bool:
        if self._topics_without_offsets:
            return False
        return bool(status.backlog) and all(self._count_groups(*item) for item in status.backlog.items())

    def _may_lack_offsets(self, status: Status) -> bool:
        """Whether the service seems to leave records uncommitted by design, and not because it has stalled.

        A stall is assumed if the commits end partway through a topic and there are fewer outputs than inputs, unless
        the user has set ``--quiet-time``.
        """
        has_partial_commit = any(backlog.has_partial_commit for backlog in status.backlog.values())
        has_full_output = status.output_count >= status.input_count
        return not has_partial_commit or has_full_output or self._settings.quiet_time is not None

    def _choose_quiet_s(self, status: Status, *, has_offsets: bool) -> float:
        if not self.is_known:
            return self._choose_first_quiet_s(status)
        seconds = self._get_usual_quiet_s(has_offsets=has_offsets)
        if self._has_usual_output(status):
            # A rerun waits even with a complete output, since a late retry can repeat or overwrite a record.
            return seconds + RETRY_WAIT_S if status.is_rerun else seconds
        if status.may_back_off:
            return seconds + self._settings.timeout
        # Output is missing, and a timer may still deliver it. A service without committed offsets gets longer, since
        # nothing else would show that it has work left.
        if not has_offsets and not status.has_fatal_error:
            return seconds + 2 * RETRY_WAIT_S
        return seconds + RETRY_WAIT_S

    def _choose_first_quiet_s(self, status: Status) -> float:
        has_full_output = status.output_count >= status.input_count and not status.has_lagging_topic
        seems_complete = self._has_offsets(status) and has_full_output
        return self._settings.quiet_time or (_FIRST_QUIET_S if seems_complete else _DOUBTFUL_QUIET_S)

    def _get_usual_quiet_s(self, *, has_offsets: bool) -> float:
        shortest = _QUIET_S if has_offsets else _QUIET_WITHOUT_OFFSETS_S
        return self._settings.quiet_time or max(shortest, _PAUSE_FACTOR * self._longest_pause_s)
