"""The ledger of a run: its input, and what was fetched, sent, acknowledged, committed and stored.

A ledger is plain data, so that verdicts need no cluster. The names of the topics and of the group differ between runs.
So a ledger has placeholders such as ``{input_topic}`` in place of those names, also inside keys and values.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING

from everyfault.application.model.attempts import Attempt, SecondInstanceLog, ServiceStop, StopReason
from everyfault.application.model.entries import Entry, Input, Position
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.sources import ACCEPTED_CALLS, LINES, Outputs
from everyfault.application.model.transfers import (
    LATEST_TIMESTAMP,
    Commit,
    Fetch,
    TopicLog,
    Write,
    WriteState,
    collect_acks,
)
from everyfault.cases.broker_apis import READ_APIS
from kafkaproto.messages import ListOffsetsRequest
from kafkaproto.protocol.releases import RELEASES

if TYPE_CHECKING:
    from everyfault.application.model.calls import CallLog
    from everyfault.application.model.fault_log import FaultLog, Intervention
    from everyfault.cases.points import Point
    from everyfault.process.client_result import ClientResult
    from mockcontroller.exchange.received import ReceivedRequest


@dataclass(frozen=True)
class Ledger:
    """All observations of one run."""

    attempts: Sequence[Attempt]
    faults: FaultLog
    seconds: float
    fetched: Mapping[str, Collection[Position]]
    """By topic, the records in the responses that the application got."""
    writes: Sequence[Write]
    groups: Collection[str]
    """The groups for which the application has committed offsets."""
    committed: Mapping[str, Collection[Position]]
    """By topic, the records that the application's groups would not get again."""
    logs: Mapping[str, TopicLog]
    """The log of each topic that the options name, or that the application has read or written.

    Topics that are deleted or unreadable are left out.
    """
    unreadable: Mapping[str, str]
    """For each unreadable topic, the reason why its records could not be decoded."""
    lines: Sequence[Entry]
    """The lines that ``--output-command`` has printed.

    Without that option, these are the lines that the application has printed, if they may be its output.
    """
    input_topics: Collection[str]
    outputs: Outputs
    has_refetched: bool = False
    """Whether the application has fetched any record twice, from an input topic or a topic between two stages."""
    endless_topics: Collection[str] = ()
    """The topics that a service goes on writing without input, as for a heartbeat."""
    missing_topics: Collection[str] = ()
    """The topics that the application has asked for, and that do not exist."""
    awaited_topics: Collection[str] = ()
    """The missing topics that the application has asked for together with a topic that it reads, as a consumer does."""
    notes: Sequence[str] = ()
    """Sentences about how the runner has adapted to the application."""
    before_rerun: Ledger | None = None
    """If the run ended with a rerun, the ledger as it was before that rerun.

    A *rerun* starts the application once more, without faults, to show whether a restart delivers the missing records.
    """
    has_futile_rerun: bool = False
    """Whether the rerun has restored none of the lost or changed records, although it may have added a footer.

    `judge_run` sets this field, since only a comparison with the baseline shows that.
    """
    commits: Sequence[Commit] = ()
    """The commits that took effect, in their order."""
    fetches: Sequence[Fetch] = ()
    """The ranges of records that Fetch responses have delivered to the application, in their order."""
    deliveries: Collection[Point] = ()
    """The Fetch requests whose responses contained records."""
    interventions: Sequence[Intervention] = ()
    has_setup: bool = False
    broker_release: str = RELEASES[-1]
    latest_remedy: str | None = None
    """How the runner has made a consumer that starts at the latest offset read the input, as a clause for the report.

    The value is ``None`` if the application does not start at the latest offset.
    """
    call_logs: Sequence[CallLog] = ()
    """The application's calls to each dependency."""
    http_output: Sequence[Entry] = ()
    """The pieces of the stored requests to ``--output-http``. The offset of a piece is the number of its request."""
    caller: ClientResult | None = None
    """The result of ``--input-command``. The result has no exit code if that command was still running."""
    accepted_calls: Sequence[Input] = ()
    input_log: InputLog = field(default_factory=InputLog)
    late_output: Mapping[str, Sequence[Entry]] = field(default_factory=dict)
    """By output, what the service has written after the runner gave it further input, if the runner did."""
    second_instance: SecondInstanceLog | None = None
    waits_for_batches: bool = False
    """Whether the service is known to leave an incomplete batch uncommitted until more input arrives."""

    @cached_property
    def requests(self) -> list[ReceivedRequest]:
        """The requests of all attempts."""
        return [request for attempt in self.attempts for request in attempt.requests]

    @cached_property
    def apis(self) -> set[str]:
        """The APIs of the application's requests."""
        return {request.api for request in self.requests}

    @property
    def result(self) -> ClientResult:
        """The result of the last attempt."""
        return self.attempts[-1].result

    @property
    def all_triggered(self) -> bool:
        """Whether each fault of the case took effect.

        A crash can be missed even though its request was sent: a process that does not wait for the response may exit
        before the runner kills it.
        """
        has_missed_crash = sum(attempt.has_crashed for attempt in self.attempts) < self.faults.crash_count
        return self.faults.all_matched and not self.faults.obstacles and not has_missed_crash

    @property
    def acks(self) -> set[int]:
        """The values of ``acks`` in the application's Produce requests."""
        return collect_acks(self.requests)

    @property
    def has_idempotent_writes(self) -> bool:
        """Whether the application has written records, and all of them with an idempotent producer."""
        return bool(self.writes) and all(write.producer is not None for write in self.writes)

    def has_started_at_end(self, topic: str) -> bool:
        """Return whether the application has looked up an end offset, and has left out the start of a fetched topic.

        A consumer with ``auto.offset.reset=latest`` does that.
        """
        lookups = [request.body for request in self.requests if isinstance(request.body, ListOffsetsRequest)]
        partitions = [partition for lookup in lookups for each in lookup.topics for partition in each.partitions]
        if topic not in self.fetched or all(partition.timestamp != LATEST_TIMESTAMP for partition in partitions):
            return False
        first_entries = {entry.partition: entry for entry in reversed(self.logs[topic].entries)}
        return any(entry.position not in self.fetched[topic] for entry in first_entries.values())

    @property
    def has_output_topic(self) -> bool:
        """Whether a topic is among the outputs."""
        return bool(self.outputs.topics)

    @property
    def stop(self) -> ServiceStop | None:
        """How the runner has stopped the last attempt, or none if that attempt has ended otherwise."""
        return self.attempts[-1].stop

    @property
    def has_caught_up(self) -> bool:
        """Whether a service was stopped because it had read and committed as much as it does without faults."""
        return self.stop is not None and self.stop.reason in (StopReason.COMMITTED, StopReason.QUIET)

    @property
    def has_stalled(self) -> bool:
        """Whether a service stayed alive without finishing its input, so that the runner started it once more."""
        stop = None if self.before_rerun is None else self.before_rerun.stop
        if stop is None or stop.reason is StopReason.COMMITTED:
            return False
        # If a service commits no offsets, only new output in the rerun shows that work was left. That test does not
        # apply with --input-command, where the response to an incoming call takes the place of a commit.
        return stop.reason is StopReason.STALLED or (self.has_delivered_in_rerun and self.caller is None)

    @property
    def has_ended_early(self) -> bool:
        """Whether the application has exited with work left, so that the runner started it again for a rerun."""
        earlier = self.before_rerun
        if earlier is None or earlier.stop is not None:
            return False
        return earlier.has_unread_records or self.has_delivered_in_rerun

    @property
    def output_count(self) -> int:
        """The number of stored records and lines in the output."""
        line_count = len(self.lines) if LINES in self.outputs.sources else 0
        record_count = sum(len(self.logs[topic].entries) for topic in self.logs.keys() & self.outputs.topics)
        return line_count + record_count + len(self.http_output)

    @property
    def has_delivered_in_rerun(self) -> bool:
        """Whether a rerun has added output that shows that the application had work left."""
        if self.before_rerun is None or self.has_futile_rerun:
            return False
        return self.output_count > self.before_rerun.output_count

    @cached_property
    def startup_write_count(self) -> int:
        """The number of Produce requests before the first Fetch."""
        first_requests = takewhile(lambda request: request.api not in READ_APIS, self.requests)
        return sum(request.api == "Produce" for request in first_requests)

    @cached_property
    def other_topics(self) -> list[str]:
        """The topics that the application has written to, and that are not among the judged outputs."""
        return sorted({write.topic for write in self.writes}.difference(self.outputs.topics))

    @cached_property
    def inputs(self) -> list[Input]:
        """The input records, and the incoming calls of ``--input-command`` that the service has accepted."""
        return [*self.input_records, *self.accepted_calls]

    @cached_property
    def input_records(self) -> list[Input]:
        """The records of the input topics, and of each other topic that the application has read but not written."""
        read_only_topics = set(self.fetched).difference(self.other_topics, self.outputs.topics)
        topics = sorted(self.logs.keys() & {*self.input_topics, *read_only_topics})
        return [Input(topic, entry) for topic in topics for entry in self.logs[topic].entries]

    @cached_property
    def originals(self) -> dict[Input, Input]:
        """For each input that the runner has generated as a copy, the original input."""
        records = {record.place: record for record in self.input_records} if self.input_log.originals else {}
        # An application may delete the input that it has processed.
        return {
            records[place]: records[original]
            for place, original in self.input_log.originals.items()
            if place in records and original in records
        }

    @property
    def fetched_inputs(self) -> list[Entry]:
        """The input records that the application got."""
        return [record.entry for record in self.inputs if self.is_fetched(record)]

    def is_fetched(self, record: Input) -> bool:
        """Whether the application got an input record."""
        return record.entry.position in self.fetched.get(record.topic, ())

    def is_committed(self, record: Input) -> bool:
        """Return whether an input would not be delivered to the application again.

        An accepted call of ``--input-command`` always counts as committed, since the caller does not repeat it.
        """
        return record.topic == ACCEPTED_CALLS or record.entry.position in self.committed.get(record.topic, ())

    def find_commit(self, record: Input) -> Point | None:
        """Return the first request that has committed an input record."""
        commit = self.find_commit_request(record)
        return None if commit is None else commit.point

    def find_commit_request(self, record: Input) -> Commit | None:
        """Return the first commit that has covered a record."""
        for commit in self.commits:
            is_in_partition = (commit.topic, commit.partition) == (record.topic, record.entry.partition)
            if is_in_partition and record.entry.offset in commit.offsets:
                return commit
        return None

    @property
    def has_unread_records(self) -> bool:
        """Whether a restart would get any uncommitted record, from an input topic or a topic between two stages."""
        topics = self.logs.keys() & {*self.input_topics, *self.fetched}
        return any(len(self.committed.get(topic, ())) < len(self.logs[topic].entries) for topic in topics)

    @property
    def has_aborted(self) -> bool:
        """Whether the application has aborted a transaction."""
        endings = [request.body for request in self.requests if request.api == "EndTxn"]
        return any(not getattr(ending, "committed", True) for ending in endings)

    @property
    def has_failed_write(self) -> bool:
        """Whether a write to Kafka got no acknowledgement, or a fault has interrupted a dependency call.

        The writes of a process that an injected crash has killed do not count.
        """
        crashed = {index for index, attempt in enumerate(self.attempts) if attempt.has_crashed}
        return self.faults.has_failed_call or any(
            write.state is WriteState.UNACKNOWLEDGED and write.attempt not in crashed for write in self.writes
        )
