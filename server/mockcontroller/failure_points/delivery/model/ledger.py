"""The ledger of a run: its input, and what was fetched, sent, acknowledged, committed and stored.

A ledger is plain data, so that verdicts need no cluster. The names of a run's topics and group differ between runs, so
their placeholders stand for them, also inside keys and values.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.cases.broker_apis import READ_APIS
from mockcontroller.failure_points.delivery.model.input_log import InputLog, Place
from mockcontroller.failure_points.delivery.model.sources import ACCEPTED_CALLS, LINES, Outputs

if TYPE_CHECKING:
    from decimal import Decimal
    from uuid import UUID

    from kafkaproto.records import Header
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.failure_points.cases.points import Point
    from mockcontroller.failure_points.delivery.model.calls import CallLog
    from mockcontroller.failure_points.delivery.model.fault_log import FaultLog, Intervention
    from mockcontroller.failure_points.process.client_result import ClientResult

ACKS_ALL = -1
READ_COMMITTED = 1
NO_OFFSET = -1
LATEST_TIMESTAMP = -1

Partition = tuple[str, int]
"""A topic's name, and a partition's index."""
Position = tuple[int, int]
"""A partition's index, and an offset in it."""


class Entry(NamedTuple):
    """A record or a printed line. ``text`` is the compared part, quoted for printing."""

    text: str
    key: bytes | None = None
    value: bytes | None = None
    headers: tuple[Header, ...] = ()
    partition: int = 0
    offset: int = NO_OFFSET
    number: Decimal | None = None
    """With ``--compare last``, the compared value as a number, if that value is one."""

    @property
    def position(self) -> Position:
        """Where the record is stored, or where the broker's acknowledgement has placed it."""
        return self.partition, self.offset

    @property
    def content(self) -> object:
        """What a retry repeats. Some clients give a retry a new timestamp."""
        return self.key, self.value, self.headers


class Input(NamedTuple):
    """An input record."""

    topic: str
    entry: Entry

    @property
    def identity(self) -> object:
        """What is the same for this input in each run. A setup may choose another partition each time."""
        return self.topic, self.entry.key, self.entry.value

    @property
    def place(self) -> Place:
        """Where the record is stored in its own run."""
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
    """The records of the ``nth`` Produce request for one partition."""

    topic: str
    topic_id: UUID | None
    entries: Sequence[Entry]
    state: WriteState
    nth: int
    attempt: int | None
    """An index of `Ledger.attempts`, or none for the second instance."""
    error_code: int = 0
    producer: tuple[int, int] | None = None
    """The id and the epoch of an idempotent producer."""
    sequence: int = 0
    time: float = 0.0
    """When the request arrived, in seconds since 1970."""
    end_time: float = 0.0
    """When the request got its response or lost its connection, or 0 if neither has happened."""


class Fetch(NamedTuple):
    """The ``offsets`` of one partition that a response has delivered. The other fields are as in `Write`."""

    topic: str
    partition: int
    offsets: range
    attempt: int | None
    time: float


class Commit(NamedTuple):
    """The ``offsets`` of one partition that a request has committed. The group does not get them again."""

    point: Point
    topic: str
    partition: int
    offsets: Sequence[int]
    group: str | None = None
    """The group of an offset, which covers all earlier records. A share group acknowledges single records instead."""
    attempt: int | None = None
    time: float = 0.0


class TopicLog(NamedTuple):
    """What a ``read_committed`` consumer gets from a topic after a run, without the records of earlier runs."""

    topic_id: UUID
    entries: Sequence[Entry]
    start_offsets: Mapping[int, int]
    """The log start offset of each partition, which retention and DeleteRecords raise."""
    gaps: Collection[Position]
    """The positions inside the log that have neither a record nor a marker. Only compaction causes them."""
    has_open_transaction: bool = False
    """Whether an open transaction hides the end of the log."""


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
    """What usually helps in that case."""
    may_go_on: bool = False
    """Whether a stalled service has fetched all input and still polls, so that it may go on with further input."""
    was_killed: bool = False
    """Whether the service did not exit in time after SIGTERM."""
    has_late_descendants: bool = False
    """Whether the processes that the service has started may not have got SIGTERM in time."""
    busy_request_count: int | None = None
    """The number of the service's requests until its last read, write or commit."""
    quiet_s: float = 0.0
    """How long the service had been idle when the runner stopped it."""
    has_awaited_retry: bool = False
    """Whether the service was idle for long enough to make a usual retry."""
    startup_s: float = 0.0
    commit_wait_s: float = 0.0
    """How long the service was idle with input that it had fetched and not committed."""
    shutdown_s: float = 0.0


class Attempt(NamedTuple):
    """One process of the application. If a fault or the timeout has killed it, it has no exit code.

    The exit code of a service after SIGTERM means nothing. It is replaced by 0 if the service was done, else by none.
    """

    result: ClientResult
    has_crashed: bool
    requests: Sequence[ReceivedRequest]
    stop: ServiceStop | None = None
    start_time: float = 0.0
    """In seconds since 1970, as for a request."""
    end_time: float = 0.0
    signal_time: float | None = None
    """When the process got SIGTERM, or none if it got no such signal."""


class SecondInstanceLog(NamedTuple):
    """How the second process of a service has ended."""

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
    """The named topics, and all that the application has read or written, unless they are deleted or unreadable."""
    unreadable: Mapping[str, str]
    """By topic, why its records could not be decoded."""
    lines: Sequence[Entry]
    """The lines of ``--output-command``, or else the printed lines if they may be the output."""
    input_topics: Collection[str]
    outputs: Outputs
    has_refetched: bool = False
    """Whether the application got a record twice, from the input or a topic between two stages."""
    endless_topics: Collection[str] = ()
    """The topics that a service goes on writing without input, as for a heartbeat."""
    missing_topics: Collection[str] = ()
    """The topics that the application has asked for, and that do not exist."""
    notes: Sequence[str] = ()
    """Sentences about how the runner has adapted to the application."""
    before_rerun: Ledger | None = None
    """If the application ran once more without faults, the ledger until then."""
    commits: Sequence[Commit] = ()
    """The commits that took effect, in their order."""
    fetches: Sequence[Fetch] = ()
    """The deliveries of records, in their order."""
    deliveries: Collection[Point] = ()
    """The fetches that have returned records."""
    interventions: Sequence[Intervention] = ()
    has_setup: bool = False
    latest_remedy: str | None = None
    """If the application starts at the latest offset, a clause on how the runner has made it read the input."""
    call_logs: Sequence[CallLog] = ()
    """The application's calls to each dependency."""
    http_output: Sequence[Entry] = ()
    caller: ClientResult | None = None
    """The result of ``--input-command``, which has no exit code if it has not ended."""
    accepted_calls: Sequence[Input] = ()
    input_log: InputLog = field(default_factory=InputLog)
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
        """Whether each fault took effect. A process that does not wait for a response may exit before its crash."""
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
        """Whether a service stayed alive without finishing, and so ran once more."""
        stop = None if self.before_rerun is None else self.before_rerun.stop
        if stop is None or stop.reason is StopReason.COMMITTED:
            return False
        # Without offsets, only the restart shows that work was left. The response to a call stands for a commit.
        return stop.reason is StopReason.STALLED or (self.rerun_output_count > 0 and self.caller is None)

    @property
    def has_ended_early(self) -> bool:
        """Whether the application has exited with work left, and so ran once more."""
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
        """The number of records and lines that the further run has added to the output."""
        return 0 if self.before_rerun is None else self.output_count - self.before_rerun.output_count

    @cached_property
    def startup_write_count(self) -> int:
        """The number of Produce requests before the first Fetch."""
        first_requests = takewhile(lambda request: request.api not in READ_APIS, self.requests)
        return sum(request.api == "Produce" for request in first_requests)

    @cached_property
    def other_topics(self) -> list[str]:
        """The written topics that are not the output."""
        return sorted({write.topic for write in self.writes}.difference(self.outputs.topics))

    @cached_property
    def inputs(self) -> list[Input]:
        """The input records and the accepted calls."""
        return [*self.input_records, *self.accepted_calls]

    @cached_property
    def input_records(self) -> list[Input]:
        """The records of the input topics and of each topic that was only read."""
        read_only_topics = set(self.fetched).difference(self.other_topics, self.outputs.topics)
        topics = sorted(self.logs.keys() & {*self.input_topics, *read_only_topics})
        return [Input(topic, entry) for topic in topics for entry in self.logs[topic].entries]

    @cached_property
    def originals(self) -> dict[Input, Input]:
        """For each generated input, the input of which it is a copy."""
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
        """Whether the application would not get an input again. Nobody repeats an accepted call."""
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
        """Whether a further run would get records, from the input or a topic between two stages."""
        topics = self.logs.keys() & {*self.input_topics, *self.fetched}
        return any(len(self.committed.get(topic, ())) < len(self.logs[topic].entries) for topic in topics)

    @property
    def has_aborted(self) -> bool:
        """Whether the application has aborted a transaction."""
        endings = [request.body for request in self.requests if request.api == "EndTxn"]
        return any(not getattr(ending, "committed", True) for ending in endings)

    @property
    def has_failed_write(self) -> bool:
        """Whether a write got no acknowledgement, in a process that no crash has killed, or a call has failed."""
        crashed = {index for index, attempt in enumerate(self.attempts) if attempt.has_crashed}
        return self.faults.has_failed_call or any(
            write.state is WriteState.UNACKNOWLEDGED and write.attempt not in crashed for write in self.writes
        )


def collect_acks(requests: Iterable[ReceivedRequest]) -> set[int]:
    """Return the values of ``acks`` in the Produce requests."""
    return {request.body.acks for request in requests if request.api == "Produce"}  # type: ignore[attr-defined]
