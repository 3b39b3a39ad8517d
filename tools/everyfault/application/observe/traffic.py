"""Records what passes the proxies during a run: writes and their acknowledgements, fetched records, and commits.

The mock's request history cannot serve for this, since it has no responses, and keeps only the newest requests. The
message bodies have the type ``Any``, since the API versions that Kafka 4 removed have classes of their own.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from time import time as read_wall_clock
from typing import TYPE_CHECKING, Any

import trio

from everyfault.application.model.entries import NO_OFFSET, Partition
from everyfault.application.model.transfers import LATEST_TIMESTAMP, Commit, Fetch, WriteState
from everyfault.application.observe.activity import Activity
from everyfault.application.observe.commits import CommitExtent, CommitLog
from everyfault.application.observe.fetch_sessions import FetchSessions
from everyfault.application.observe.positions import Positions
from everyfault.cases.points import Point
from kafkaproto.records import BatchError, Record, RecordBatch, iter_batches
from mockcontroller.exchange.requests import FaultyResponse

if TYPE_CHECKING:
    from uuid import UUID

    from everyfault.application.observe.second_connections import SecondConnections
    from kafkaproto.kraft.metadata.topics import Topics
    from mockcontroller.exchange.requests import Reply, RequestContext

_WirePartition = tuple[str, "UUID | None", int]
"""A partition as a request or response identifies it: topic name, topic id and index.

Depending on the API version, either the name or the id is empty.
"""
_Producer = tuple[int, int]
"""A producer's id and epoch."""

_ACCEPT = 1
_REJECT = 3
"""After an acknowledgement of the type `_ACCEPT` or `_REJECT`, a share group does not get the record again."""


@dataclass
class SentBatch:
    """A batch that the application has sent. Unlike in a `Write`, the records stay encoded, to keep the proxy fast."""

    topic: str
    partition: int
    data: bytes
    nth: int
    attempt: int | None
    topic_id: UUID | None = None
    base_offset: int = NO_OFFSET
    state: WriteState = WriteState.UNACKNOWLEDGED
    error_code: int = 0
    time: float = field(default_factory=read_wall_clock)
    end_time: float = 0.0

    def list_records(self) -> list[Record]:
        """Return the decoded records, or an empty list if they cannot be decoded.

        The ledger reports a topic with an undecodable batch as not checked.
        """
        try:
            return [record for batch in iter_batches(self.data, legacy=True) for record in batch]
        except BatchError:
            return []


class Traffic:
    """The traffic of one run. ``get_topics`` returns the cluster's current topics."""

    def __init__(self, get_topics: Callable[[], Topics]) -> None:
        self.sent: list[SentBatch] = []
        self.fetched: dict[Partition, set[range]] = defaultdict(set)
        """The offsets of each batch that the application got."""
        self.fetches: list[Fetch] = []
        self.deliveries: set[Point] = set()
        """The Fetch and ShareFetch requests whose responses have delivered records to the application."""
        self.share_acknowledged: dict[Partition, set[int]] = defaultdict(set)
        """The offsets that a share consumer has accepted or rejected."""
        self.written_counts: Counter[str] = Counter()
        """For each topic, the number of records that were acknowledged, or sent with acks=0."""
        self.share_lock_s = 0.0
        """How long a broker withholds a record that a share consumer has acquired."""
        self.positions = Positions()
        self.commits = CommitLog()
        self.activity = Activity()
        """The activity counters since the newest process started. They include the requests of any second instance."""
        self.second: SecondConnections | None = None
        """The connections of the second instance's newest process, or ``None`` if no second instance has started."""
        self._get_topics = get_topics
        self._fetch_sessions = FetchSessions(self.find_name)
        self._attempt = -1
        self._running_attempt: int | None = None
        self._request_counts: Counter[str] = Counter()
        self._acknowledged_count = 0
        self._committed_offsets: dict[Partition, int] = {}
        self._transactions: dict[_Producer, list[SentBatch]] = defaultdict(list)

    def begin_attempt(self) -> None:
        """Attribute the following requests to a new process."""
        self._attempt += 1
        self.activity = Activity()
        self.positions.begin_process()
        self._running_attempt = self._attempt

    def end_attempt(self) -> None:
        """Note that the process has ended, so that no later response reaches it."""
        self._running_attempt = None

    @property
    def has_early_commit(self) -> bool:
        """Whether the commits cover all fetched records, or more records than the brokers have acknowledged as written.

        While a write is held, that suggests that the application has committed the input of the held write. It is no
        proof, since the application may filter its input.
        """
        return self.measure_commits().exceeds(self._acknowledged_count)

    def measure_commits(self) -> CommitExtent:
        """Return how many records the application has fetched so far, and how many of them its commits cover."""
        fetched_count = 0
        committed_count = sum(map(len, self.share_acknowledged.values()))
        for partition, batches in self.fetched.items():
            committed_offset = self._committed_offsets.get(partition, 0)
            for offsets in batches:
                fetched_count += len(offsets)
                committed_count += len(range(offsets.start, min(offsets.stop, committed_offset)))
        return CommitExtent(fetched_count, committed_count)

    def observe(self, context: RequestContext) -> Callable[[Reply | None], None]:
        """Record a request, and return the function that records its response."""
        self._request_counts[context.api_name] += 1
        point = Point(context.api_name, self._request_counts[context.api_name])
        second = self._find_second_sender(context)
        attempt = self._attempt if second is None else None
        earlier_batch_count = len(self.sent)
        record_response = self._record_request(context, attempt, second)
        batches = self.sent[earlier_batch_count:]
        build_commit = partial(Commit, point, attempt=attempt, time=read_wall_clock())
        self._record_positions(context.api_name, context.request.body)
        activity = self.activity
        activity.begin_request(context.api_name)

        def on_response(reply: Reply | None) -> None:
            activity.end_request(context.api_name)
            for batch in batches:
                batch.end_time = read_wall_clock()
            if reply is None:
                return
            self._record_broker_state(point.api, build_commit, context.request.body, reply.body)
            is_dropped = isinstance(reply, FaultyResponse) and bool(reply.reason)
            is_running = attempt == self._running_attempt if second is None else second.is_running
            if is_running and not is_dropped:
                earlier_count = self.positions.delivery_count
                record_response(reply.body)
                if self.positions.delivery_count > earlier_count:
                    self.deliveries.add(point)
                if second is not None:
                    second.delivery_count += self.positions.delivery_count - earlier_count

        return on_response

    def _find_second_sender(self, context: RequestContext) -> SecondConnections | None:
        second = self.second
        if second is None or not second.is_running or not second.owns(context.client.peer):
            return None
        second.apis.add(context.api_name)
        if context.api_name == "ShareFetch":
            request: Any = context.request.body
            second.polled_topics.update(map(self.find_name, request.topics))
        return second

    def _record_request(
        self, context: RequestContext, attempt: int | None, second: SecondConnections | None
    ) -> Callable[[Any], None]:
        request: Any = context.request.body
        match context.api_name:
            case "Produce":
                return partial(self._record_acknowledgements, self._record_batches(request, attempt))
            case "EndTxn" if request.committed:
                return partial(self._record_transaction, (request.producer_id, request.producer_epoch))
            case "EndTxn":
                # The next transaction may have the same epoch, even if this response is lost.
                self._transactions.pop((request.producer_id, request.producer_epoch), None)
            case "Fetch":
                offsets = self._record_fetch_offsets(request, context.client.peer, second)
                return partial(self._record_fetch, attempt, request, offsets)
            case "OffsetCommit":
                return partial(self._record_commit, request)
            case "ShareFetch":
                return partial(self._record_share_fetch, attempt)
        return lambda _: None

    def _record_positions(self, api: str, request: Any) -> None:
        if api == "ListOffsets":
            for partition, query in self._iter_partitions(request.topics):
                if query.timestamp == LATEST_TIMESTAMP:
                    self.positions.record_end_poll(partition, trio.current_time())
        elif api == "OffsetFetch":
            # Before version 8, the request has the fields of its only group.
            for group in getattr(request, "groups", None) or [request]:
                for topic in group.topics or ():
                    self.positions.groups[self.find_name(topic)].add(group.group_id)
        elif api in ("OffsetCommit", "TxnOffsetCommit"):
            for (topic, index), commit in self._iter_partitions(request.topics):
                if self.positions.record_commit(request.group_id, (topic, index), commit.committed_offset):
                    self.activity.reads[topic] += 1
        elif api == "ShareFetch":
            self.positions.shared_topics.update(map(self.find_name, request.topics))

    def _record_fetch_offsets(
        self, request: Any, peer: str, second: SecondConnections | None
    ) -> Mapping[Partition, int]:
        offsets = self._fetch_sessions.record_request(request)
        for partition, offset in offsets.items():
            self.positions.record_fetch_request(partition, offset, peer)
        if second is not None:
            second.polled_topics.update(topic for topic, _ in offsets)
        return offsets

    def _record_batches(self, request: Any, attempt: int | None) -> dict[_WirePartition, SentBatch]:
        nth = self._request_counts["Produce"]
        batches = {}
        for topic in request.topic_data:
            for partition in topic.partition_data:
                data = partition.records or b""
                batch = SentBatch(self.find_name(topic), partition.index, data, nth, attempt)
                batches[_identify(topic, partition.index)] = batch
                self.sent.append(batch)
                self.activity.writes[batch.topic] += 1
                if request.acks == 0:
                    self.written_counts[batch.topic] += _count_records(data)
                else:
                    self.activity.unacknowledged.add(batch)
        return batches

    def _record_acknowledgements(self, batches: dict[_WirePartition, SentBatch], response: Any) -> None:
        for topic in response.responses:
            for result in topic.partition_responses:
                batch = batches.get(_identify(topic, result.index))
                if batch is None:
                    continue
                batch.error_code = result.error_code
                if not result.error_code:
                    self._acknowledge(batch, result.base_offset)

    def _acknowledge(self, batch: SentBatch, base_offset: int) -> None:
        batch.topic_id = self._get_topics().id_of(batch.topic)
        batch.base_offset = base_offset
        batch.state = WriteState.ACKNOWLEDGED
        record_count = _count_records(batch.data)
        self._acknowledged_count += record_count
        self.written_counts[batch.topic] += record_count
        self.activity.writes[batch.topic] += 1
        self.activity.unacknowledged.acknowledge(batch)
        for header in _iter_headers(batch.data):
            if header.is_transactional:
                batch.state = WriteState.UNCOMMITTED
                self._transactions[header.producer_id, header.producer_epoch].append(batch)

    def _record_transaction(self, producer: _Producer, response: Any) -> None:
        if not response.error_code:
            for batch in self._transactions.pop(producer, ()):
                batch.state = WriteState.ACKNOWLEDGED

    def _record_fetch(
        self, attempt: int | None, request: Any, fetch_offsets: Mapping[Partition, int], response: Any
    ) -> None:
        self._fetch_sessions.record_response(request, fetch_offsets, response)
        for partition, result in self._iter_partitions(response.responses):
            headers = [header for header in _iter_headers(result.records or b"") if not header.is_control]
            self.fetched[partition].update(range(header.base_offset, header.last_offset + 1) for header in headers)
            if headers:
                # The first batch may begin before the requested offset.
                start = max(headers[0].base_offset, fetch_offsets.get(partition, 0))
                self._record_delivery(partition, range(start, headers[-1].last_offset + 1), attempt)

    def _record_delivery(self, partition: Partition, offsets: range, attempt: int | None) -> None:
        self.fetches.append(Fetch(*partition, offsets, attempt, read_wall_clock()))
        topic, _ = partition
        self.activity.reads[topic] += 1
        self.positions.record_delivery(partition, offsets)

    def _record_commit(self, request: Any, response: Any) -> None:
        self._committed_offsets.update(self._iter_accepted_offsets(request, response))

    def _iter_accepted_offsets(self, request: Any, response: Any) -> Iterator[tuple[Partition, int]]:
        results = dict(self._iter_partitions(response.topics))
        for partition, commit in self._iter_partitions(request.topics):
            if partition in results and not results[partition].error_code:
                yield partition, commit.committed_offset

    def _record_broker_state(self, api: str, build_commit: Callable[..., Commit], request: Any, response: Any) -> None:
        """Record commits and share-group locks, which take effect at the broker even if the response is lost."""
        match api:
            case "OffsetCommit" | "TxnOffsetCommit":
                producer = (request.producer_id, request.producer_epoch) if api == "TxnOffsetCommit" else None
                for partition, offset in self._iter_accepted_offsets(request, response):
                    self.commits.add(build_commit(*partition, range(offset), request.group_id), producer)
            case "EndTxn" if not response.error_code:
                producer = (request.producer_id, request.producer_epoch)
                self.commits.end_transaction(producer, is_committed=request.committed)
            case "ShareFetch":
                self.share_lock_s = max(self.share_lock_s, response.acquisition_lock_timeout_ms / 1000)
                self._record_share_acknowledgements(
                    build_commit, request, response, error_field="acknowledge_error_code"
                )
            case "ShareAcknowledge":
                self._record_share_acknowledgements(build_commit, request, response, error_field="error_code")

    def _record_share_fetch(self, attempt: int | None, response: Any) -> None:
        for partition, result in self._iter_partitions(response.responses):
            for offsets in map(_list_share_offsets, result.acquired_records):
                self.fetched[partition].add(offsets)
                self._record_delivery(partition, offsets, attempt)

    def _record_share_acknowledgements(
        self, build_commit: Callable[..., Commit], request: Any, response: Any, error_field: str
    ) -> None:
        results = dict(self._iter_partitions(response.responses))
        for partition, requested in self._iter_partitions(request.topics):
            result = results.get(partition)
            if result is not None and not result.error_code and not getattr(result, error_field):
                for batch in requested.acknowledgement_batches:
                    offsets = _list_finished_offsets(batch)
                    self.share_acknowledged[partition].update(offsets)
                    self.commits.add(build_commit(*partition, offsets))
                    self.activity.reads[partition[0]] += 1

    def _iter_partitions(self, topics: Any) -> Iterator[tuple[Partition, Any]]:
        for topic in topics:
            name = self.find_name(topic)
            for partition in topic.partitions:
                yield (name, partition.partition_index), partition

    def find_name(self, topic: Any) -> str:
        """Return the name of a topic in a request or response. For an unknown topic id, return the id as text."""
        name: str = getattr(topic, "name", "") or getattr(topic, "topic", "")
        topic_id: Any = getattr(topic, "topic_id", "")
        return name or self._get_topics().get(topic_id, str(topic_id))


def list_written_partitions(request: Any) -> set[_WirePartition]:
    """Return the partitions of a Produce request."""
    return {_identify(topic, partition.index) for topic in request.topic_data for partition in topic.partition_data}


def _identify(topic: Any, index: int) -> _WirePartition:
    return topic.name, getattr(topic, "topic_id", None), index


def _iter_headers(data: bytes) -> Iterator[RecordBatch]:
    """Yield the complete batches, without decoding their records. A Fetch response may end inside a batch."""
    with suppress(BatchError):
        yield from iter_batches(data, verify=False, legacy=True)


def _count_records(data: bytes) -> int:
    return sum(header.last_offset_delta + 1 for header in _iter_headers(data))


def _list_share_offsets(batch: Any) -> range:
    return range(batch.first_offset, batch.last_offset + 1)


def _list_finished_offsets(batch: Any) -> list[int]:
    offsets = _list_share_offsets(batch)
    types = batch.acknowledge_types
    if len(types) == 1:
        # A single type applies to the whole batch.
        types = [types[0]] * len(offsets)
    return [offset for offset, kind in zip(offsets, types, strict=False) if kind in (_ACCEPT, _REJECT)]
