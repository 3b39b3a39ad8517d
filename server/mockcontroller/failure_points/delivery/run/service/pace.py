"""Decides when a service is done or has stalled. It needs no cluster, so it is tested without brokers.

The first run waits long, and shows which groups commit and how long the service pauses. Later runs wait only as long
as that makes necessary.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from kafkaupgrade.text.wording import format_names
from mockcontroller.failure_points.cases.limits import DEFAULT_TIMEOUT_S
from mockcontroller.failure_points.delivery.model.ledger import StopReason

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.settings import DeliverySettings
    from mockcontroller.failure_points.delivery.run.service.backlog import TopicBacklog

SHUTDOWN_TIMEOUT_S = 15.0
"""How long after SIGTERM a service is killed."""
RETRY_WAIT_S = 10.0
"""Longer than the usual backoff before a retry."""

_FIRST_QUIET_S = 5.0
_DOUBTFUL_QUIET_S = 15.0
"""For a first run that has no offsets, or fewer outputs than inputs."""
_QUIET_S = 1.0
_QUIET_WITHOUT_OFFSETS_S = 3.0
_PAUSE_FACTOR = 2
"""A pause may be this much longer than in the runs without faults, as on a busy machine."""
_MAX_BATCH_WAIT_S = 5.0
"""The longest usual time for which a poll collects a batch."""
_MAX_POLL_INTERVAL_S = 300.0
"""The default of max.poll.interval.ms."""
_FIRST_COMMIT_WAIT_S = 65.0
"""Longer than the default commit intervals, of which Kafka Connect has the longest."""


class Status(NamedTuple):
    """What is known about a running service. Its topics have placeholders."""

    backlog: Mapping[str, TopicBacklog]
    """That of the input, and of the topics between its stages."""
    idle_s: float
    """The time since it has last read, written or committed anything."""
    stuck_s: float
    """The time since it has last advanced in its input. A write counts only for a new input, as a loop has none."""
    output_count: int
    input_count: int = 0
    is_ready: bool = True
    """Whether it has connected, and its input is there."""
    has_pending_write: bool = False
    """Whether a write has no response yet, or a transaction is open."""
    has_failed_write: bool = False
    has_fatal_error: bool = False
    """Whether it has got an error that clients do not retry."""
    may_back_off: bool = False
    """Whether it has outlasted a long outage, so that it may be silent for long before its next retry."""
    is_rerun: bool = False
    """Whether it runs once more to deliver missing records. Duplicates may hide those in ``output_count``."""
    has_lagging_topic: bool = False
    """Whether a topic has the results of only some inputs."""
    is_called: bool = False
    """Whether ``--input-command`` is still running."""
    is_staged: bool = False
    """Whether its input arrives in parts."""
    expects_input: bool = False
    """Whether more of those are to come."""
    may_reject_input: bool = False
    """Whether its input has bad records, or copies that it is not known to accept."""
    missing_id_count: int = 0
    """The most ids that any output lacks, once the service has got copies of its input."""
    holds_output: bool = False
    """Whether a part of its usual output was still missing then, as if it flushes only at its stop."""
    has_polled: bool = True
    """Whether it has sent a Fetch, before which no situation can have stopped it."""

    @property
    def is_fetched(self) -> bool:
        """Whether it has nothing left to fetch, and no pending write."""
        has_unfetched = any(not backlog.is_fetched for backlog in self.backlog.values())
        return self.is_ready and not self.is_called and not self.has_pending_write and not has_unfetched


class Pace:
    """What the runs without faults have shown about one service, and the rules that depend on it."""

    def __init__(self, settings: DeliverySettings) -> None:
        self._settings = settings
        self.reset()

    def reset(self) -> None:
        """Forget all runs, so that the next one counts as the first."""
        self.group_counts: dict[str, int] = {}
        """By topic, how many groups commit all its records. Their names may differ between runs."""
        self.endless_topics: set[str] = set()
        """The topics that it goes on writing without input. Those writes do not delay its stop."""
        self.written_topics: set[str] = set()
        self.is_known = False
        self.waits_for_batches = False
        """Whether it has left a part of its input uncommitted, although nothing had disturbed it."""
        self._topics_without_offsets: list[str] = []
        """The topics that have no group, or one that does not commit all their records."""
        self._output_count = math.inf
        self._input_count = 0
        self._longest_pause_s = 0.0
        self._longest_idle_s = 0.0
        self._longest_stuck_s = 0.0
        self._longest_output_wait_s = 0.0

    def learn_end(self, status: Status) -> None:
        """Take in the last status of a run without faults."""
        if not self.is_known:
            self.group_counts = {topic: backlog.finished_group_count for topic, backlog in status.backlog.items()}
            self._topics_without_offsets = [
                topic for topic, backlog in status.backlog.items() if not backlog.is_committed
            ]
        self.is_known = True
        self._output_count = min(self._output_count, status.output_count)
        self._input_count = status.input_count

    def learn_times(self, *, longest_pause_s: float, longest_idle_s: float, longest_stuck_s: float = 0.0) -> None:
        """Take in the times of a run without faults. A pause is an idle time in which the service seemed done."""
        self._longest_pause_s = max(self._longest_pause_s, longest_pause_s)
        self._longest_idle_s = max(self._longest_idle_s, longest_idle_s)
        self._longest_stuck_s = max(self._longest_stuck_s, longest_stuck_s)

    def learn_output_wait(self, seconds: float) -> None:
        """Take in a time in which a run without faults had fetched its input, and was silent before an output."""
        self._longest_output_wait_s = max(self._longest_output_wait_s, seconds)

    @property
    def retry_idle_s(self) -> float:
        """The idle time after which neither a timer nor a retry is expected."""
        return max(self._longest_idle_s, self._settings.quiet_time or 0) + RETRY_WAIT_S

    def is_caught_up(self, status: Status) -> bool:
        """Whether only the quiet time separates the service from its stop."""
        return status.is_fetched and not self._list_uncommitted(status)

    def has_taken_input(self, status: Status) -> bool:
        """Whether a service that has got input would put further records into another batch."""
        if self._has_offsets(status) and self.is_caught_up(status):
            return True
        # A fetch does not show when a poll returns its records.
        usual_s = max(self._longest_stuck_s, self._longest_pause_s)
        return status.stuck_s >= min(usual_s, _MAX_BATCH_WAIT_S) + _QUIET_S

    def compute_remaining_quiet_s(self, status: Status) -> float:
        """Return how much longer the service must be idle to count as done. That is infinite while it has work."""
        if not self.is_caught_up(status):
            return math.inf
        return self._choose_quiet_s(status, has_offsets=self._has_offsets(status)) - status.idle_s

    def choose_stop(self, status: Status) -> StopReason | None:
        """Return why the service must be stopped now, if it must."""
        timeout = self._choose_timeout(status)
        if self._owes_copies(status):
            return StopReason.STALLED if status.stuck_s > max(timeout, self._estimate_poll_s(status)) else None
        if self.is_caught_up(status):
            if self.compute_remaining_quiet_s(status) <= 0:
                return StopReason.COMMITTED if self._has_offsets(status) else StopReason.QUIET
            # The quiet time is the runner's, and does not count against the service.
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
        """Whether copies are neither delivered nor committed, and no incomplete batch explains that.

        A client fetches far ahead, so only the ids show that a service which never commits has stopped in a backlog.
        """
        if not status.missing_id_count or status.holds_output or status.expects_input:
            return False
        # The usual input has filled a batch, so a batch is at most as large.
        may_wait_for_batch = self.waits_for_batches or bool(self._topics_without_offsets)
        if may_wait_for_batch and status.missing_id_count < self._input_count:
            return False
        has_committed_topic = any(backlog.is_committed for backlog in status.backlog.values())
        return bool(self._list_uncommitted(status)) or not has_committed_topic

    def _estimate_poll_s(self, status: Status) -> float:
        """Return how long a service may work on the missing copies before it writes, if one poll has them all."""
        # A timer looks the same as work, so a timeout that the user has chosen is not extended.
        if status.may_reject_input or self._settings.timeout != DEFAULT_TIMEOUT_S:
            return 0.0
        seconds = self._longest_output_wait_s * status.missing_id_count / max(self._input_count, 1)
        return min(seconds, _MAX_POLL_INTERVAL_S)

    def _choose_timeout(self, status: Status) -> float:
        if not status.may_reject_input or not status.has_polled:
            return self._settings.timeout
        # A stop there is not wrong. It can be an endless retry, in which the service is never idle.
        return min(self._settings.timeout, max(self.retry_idle_s, self._longest_stuck_s + RETRY_WAIT_S))

    def _explain_idleness(self, status: Status) -> StopReason | None:
        """Return why a service with uncommitted input will do no more, if that needs no wait for the timeout."""
        may_lack_batch = status.expects_input or (status.is_staged and self.waits_for_batches)
        if status.is_fetched and may_lack_batch:
            return StopReason.UNCOMMITTED
        if status.has_fatal_error and not status.may_back_off and (status.has_polled or not status.is_staged):
            # This stall is not wrong.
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
        """Yield a sentence for each way in which the end of a run is less certain than usual."""
        topics = self._topics_without_offsets
        if self.is_known and (topics or not (self.group_counts or self._settings.input_command)):
            subject = format_names("topic", topics) if topics else "its input"
            yield (
                f"no group offsets show when the service has processed {subject}, so it was stopped by its fetch "
                f"positions and a quiet time of {self._get_usual_quiet_s(has_offsets=False):.3g} s; if it can pause "
                "for longer, set --quiet-time"
            )
        if self.endless_topics:
            endless = format_names("topic", sorted(self.endless_topics))
            yield f"the service goes on writing to {endless} without input, so it was stopped regardless of that"

    def _has_usual_output(self, status: Status) -> bool:
        """Whether no output seems to be missing. A fault leaves a service that is called with fewer inputs."""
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
        """Whether missing commits are by design. Commits that end halfway, with little output, look like a stall."""
        has_partial_commit = any(backlog.has_partial_commit for backlog in status.backlog.values())
        has_full_output = status.output_count >= status.input_count
        return not has_partial_commit or has_full_output or self._settings.quiet_time is not None

    def _choose_quiet_s(self, status: Status, *, has_offsets: bool) -> float:
        if not self.is_known:
            return self._choose_first_quiet_s(status)
        seconds = self._get_usual_quiet_s(has_offsets=has_offsets)
        if self._has_usual_output(status):
            # A further run waits even with a complete output, since a late retry can repeat or overwrite a record.
            return seconds + RETRY_WAIT_S if status.is_rerun else seconds
        if status.may_back_off:
            return seconds + self._settings.timeout
        # Output is missing, which a timer may still deliver. Without offsets, nothing else would show that.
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
