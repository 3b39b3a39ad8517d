"""The ledger of a run: its input, and what was fetched, sent, acknowledged, committed and stored.

A ledger is plain data, so that verdicts need no cluster. The names of the topics and of the group differ between runs.
So a ledger has placeholders such as ``{input_topic}`` in place of those names, also inside keys and values.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.input_log import InputLog, Place
from everyfault.application.model.sources import ACCEPTED_CALLS, LINES, Outputs
from everyfault.cases.broker_apis import READ_APIS
from kafkaproto.protocol.releases import RELEASES

if TYPE_CHECKING:
    from decimal import Decimal
    from uuid import UUID

    from everyfault.application.model.calls import CallLog
    from everyfault.application.model.fault_log import FaultLog, Intervention
    from everyfault.cases.points import Point
    from everyfault.process.client_result import ClientResult
    from kafkaproto.records import Header
    from mockcontroller.exchange.received import ReceivedRequest

ACKS_ALL = -1
READ_COMMITTED = 1
NO_OFFSET = -1
LATEST_TIMESTAMP = -1

Partition = tuple[str, int]
"""A topic's name, and a partition's index."""
Position = tuple[int, int]
"""A partition's index, and an offset in it."""


class Entry(NamedTuple):
    """A Kafka record or a printed line. ``text`` is what is compared between runs, quoted for printing."""

    text: str
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int = 0
    offset: int = NO_OFFSET
    number: Decimal | None = None
    """With ``--compare last``, the compared value as a number, if that value is one."""
    batch_ids: frozenset[str] = frozenset()
    """For an item of an HTTP request, the ids of the inputs in that whole request, if their link is certain."""

    @property
    def position(self) -> Position:
        """Where the record is stored, or where the broker's acknowledgement has placed it."""
        return self.partition, self.offset

    @property
    def content(self) -> object:
        """The key, the value and the headers, which are the same in a retry of the record.

        The timestamp is left out, since some clients give a retry a new one.
        """
        return self.key, self.value, self.headers


class Input(NamedTuple):
    """An input record."""

    topic: str
    entry: Entry

    @property
    def identity(self) -> object:
        """The topic, the key and the value, by which the same input is recognized in another run.

        The partition is left out, since ``--setup`` may choose another one in each run.
        """
        return self.topic, self.entry.key, self.entry.value

    @property
    def place(self) -> Place:
        """The topic, the partition and the offset at which the record is stored in the run that it belongs to."""
        return self.topic, *self.entry.position


def count_texts(entries: Iterable[Entry]) -> Counter[str]:
    """Return how often each compared text occurs."""
    return Counter(entry.text for entry in entries)


class WriteState(enum.Enum):
    """What the application has learnt about a write."""

    UNACKNOWLEDGED = enum.auto()
    """The write got an error or no response. The records may still be stored."""
    UNCOMMITTED = enum.auto()
    """The write was acknowledged, but the commit of its transaction was not."""
    ACKNOWLEDGED = enum.auto()


class Write(NamedTuple):
    """The records that the ``nth`` Produce request of a run has sent to one partition."""

    topic: str
    topic_id: UUID | None
    entries: Sequence[Entry]
    state: WriteState
    nth: int
    attempt: int | None
    """The index in `Ledger.attempts` of the process that sent the request, or ``None`` for the second instance."""
    error_code: int = 0
    producer: tuple[int, int] | None = None
    """The id and the epoch of an idempotent producer."""
    sequence: int = 0
    time: float = 0.0
    """When the request arrived, in seconds since 1970."""
    end_time: float = 0.0
    """When the request got its response or lost its connection, or 0 if neither has happened."""


class Fetch(NamedTuple):
    """The ``offsets`` of one partition that a Fetch response has delivered. The other fields are as in `Write`."""

    topic: str
    partition: int
    offsets: range
    attempt: int | None
    time: float


class Commit(NamedTuple):
    """The ``offsets`` of one partition that a request has committed, so that the group does not get them again."""

    point: Point
    topic: str
    partition: int
    offsets: Sequence[int]
    group: str | None = None
    """The consumer group, if the request has committed an offset and so covers all earlier records.

    The value is ``None`` for a share group, which acknowledges single records instead.
    """
    attempt: int | None = None
    time: float = 0.0


class TopicLog(NamedTuple):
    """What a ``read_committed`` consumer gets from a topic after a run, without the records of earlier runs."""

    topic_id: UUID
    entries: Sequence[Entry]
    start_offsets: Mapping[int, int]
    """The log start offset of each partition, which retention and DeleteRecords raise."""
    gaps: Collection[Position]
    """The positions inside the log that have neither a record nor a transaction marker. Only compaction causes them."""
    has_open_transaction: bool = False
    """Whether an open transaction hides the end of the log."""
    has_replicas: bool = True
    """Whether some partition has a second replica, so that its leader can move."""


class StopReason(enum.Enum):
    """Why the runner has stopped a service. Each value completes a sentence in the timeline."""

    COMMITTED = "its offsets leave nothing unread"
    QUIET = "it has fetched all input and is quiet"
    UNCOMMITTED = "it has fetched all input and does not commit the rest"
    STALLED = "it makes no progress"
    DEPLOYMENT = "of the deployment"


class ServiceStop(NamedTuple):
    """How the runner has stopped a service."""

    reason: StopReason
    unfinished: str = ""
    """What a stalled service has not finished, as a clause."""
    remedy: str = ""
    """Advice for the user on what usually helps against this kind of stall."""
    may_go_on: bool = False
    """Whether the service has fetched all input and still polls, so that further input may make it continue."""
    was_killed: bool = False
    """Whether the service did not exit in time after SIGTERM."""
    has_late_descendants: bool = False
    """Whether child processes of the service still ran long after SIGTERM, and so may not have got that signal."""
    busy_request_count: int | None = None
    """The number of the service's requests until its last read, write or commit."""
    quiet_s: float = 0.0
    """How long the service had been idle when the runner stopped it."""
    has_awaited_retry: bool = False
    """Whether the runner has left the idle service running for long enough that a typical retry would have come."""
    startup_s: float = 0.0
    commit_wait_s: float = 0.0
    """How long the service was idle with input that it had fetched and not committed."""
    shutdown_s: float = 0.0


class Attempt(NamedTuple):
    """One process of the application. The process has no exit code if a fault or the timeout has killed it.

    The exit code of a service after SIGTERM means nothing. So the runner replaces that code by 0 if the service was
    done, and by ``None`` otherwise.
    """

    result: ClientResult
    has_crashed: bool
    requests: Sequence[ReceivedRequest]
    stop: ServiceStop | None = None
    start_time: float = 0.0
    """When the process was started, in seconds since 1970."""
    end_time: float = 0.0
    signal_time: float | None = None
    """When the process got SIGTERM, or none if it got no such signal."""


class SecondInstanceLog(NamedTuple):
    """How the second instance of a service, which runs beside the first with ``--instances 2``, has ended."""

    was_killed: bool = False
    """Whether the process did not exit in time after SIGTERM."""
    failure: str | None = None
    """The output of the process, if it has exited by itself."""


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
        return stop.reason is StopReason.STALLED or (self.rerun_output_count > 0 and self.caller is None)

    @property
    def has_ended_early(self) -> bool:
        """Whether the application has exited with work left, so that the runner started it again for a rerun."""
        earlier = self.before_rerun
        if earlier is None or earlier.stop is not None:
            return False
        return earlier.has_unread_records or self.rerun_output_count > 0

    @property
    def output_count(self) -> int:
        """The number of stored records and lines in the output."""
        line_count = len(self.lines) if LINES in self.outputs.sources else 0
        record_count = sum(len(self.logs[topic].entries) for topic in self.logs.keys() & self.outputs.topics)
        return line_count + record_count + len(self.http_output)

    @property
    def rerun_output_count(self) -> int:
        """The number of records and lines that the rerun added to the output, or 0 if the run had no rerun."""
        return 0 if self.before_rerun is None else self.output_count - self.before_rerun.output_count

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


def collect_acks(requests: Iterable[ReceivedRequest]) -> set[int]:
    """Return the values of ``acks`` in the Produce requests."""
    return {request.body.acks for request in requests if request.api == "Produce"}  # type: ignore[attr-defined]
