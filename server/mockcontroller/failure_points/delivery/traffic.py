"""Records what passes the proxies during a run: writes and their acknowledgements, fetched records, and commits.

The request history cannot serve for this, since it has no responses, and keeps only the newest records. The bodies have
the type ``Any``, since the versions that Kafka 4 removed have classes of their own.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from kafkaproto.records import BatchError, RecordBatch, iter_batches
from mockcontroller.exchange.requests import FaultyResponse
from mockcontroller.failure_points.delivery.ledger import NO_OFFSET, WriteState

if TYPE_CHECKING:
    from uuid import UUID

    from kafkaproto.kraft.metadata.topics import Topics
    from mockcontroller.exchange.requests import Reply, RequestContext

Partition = tuple[str, int]
"""A topic's name, and a partition's index."""
_WirePartition = tuple[str, "UUID | None", int]
"""A partition as a message has it. Either the topic's name or its id is empty, depending on the version."""
_Producer = tuple[int, int]
"""A producer's id and epoch."""

_ACCEPT = 1
_REJECT = 3
"""After these two types of acknowledgement, a share group does not get the record again."""


@dataclass
class SentBatch:
    """A `Write` whose records are still encoded, so that the proxy spends no time on them."""

    topic: str
    partition: int
    data: bytes
    nth: int
    attempt: int
    topic_id: UUID | None = None
    base_offset: int = NO_OFFSET
    state: WriteState = WriteState.UNACKNOWLEDGED


class Traffic:
    """The traffic of one run. ``get_topics`` returns the cluster's current topics."""

    def __init__(self, get_topics: Callable[[], Topics]) -> None:
        self.sent: list[SentBatch] = []
        self.fetched: dict[Partition, set[range]] = defaultdict(set)
        """The offsets of each batch that the application got."""
        self.share_acknowledged: dict[Partition, set[int]] = defaultdict(set)
        """The offsets that a share consumer has accepted or rejected."""
        self.share_lock_s = 0.0
        """How long a broker withholds a record that a share consumer has acquired."""
        self._get_topics = get_topics
        self._attempt = -1
        self._running_attempt: int | None = None
        self._produce_count = 0
        self._acknowledged_count = 0
        self._committed_offsets: dict[Partition, int] = {}
        self._transactions: dict[_Producer, list[SentBatch]] = defaultdict(list)

    def begin_attempt(self) -> None:
        """Attribute the following requests to a new process."""
        self._attempt += 1
        self._running_attempt = self._attempt

    def end_attempt(self) -> None:
        """Note that the process has ended, so that no later response reaches it."""
        self._running_attempt = None

    @property
    def has_early_commit(self) -> bool:
        """Whether commits cover all that was fetched, or more records than were acknowledged.

        While a write is held, that suggests a commit of its input. It proves none, since the application may filter.
        """
        fetched_count = 0
        committed_count = sum(map(len, self.share_acknowledged.values()))
        for partition, batches in self.fetched.items():
            committed_offset = self._committed_offsets.get(partition, 0)
            for offsets in batches:
                fetched_count += len(offsets)
                committed_count += len(range(offsets.start, min(offsets.stop, committed_offset)))
        return committed_count > self._acknowledged_count or 0 < fetched_count <= committed_count

    def observe(self, context: RequestContext) -> Callable[[Reply | None], None]:
        """Record a request, and return the function that records its response."""
        record_response = self._record_request(context.api_name, context.request.body)
        attempt = self._attempt

        def on_response(reply: Reply | None) -> None:
            if reply is None:
                return
            self._record_share_state(context.api_name, context.request.body, reply.body)
            is_dropped = isinstance(reply, FaultyResponse) and bool(reply.reason)
            if not is_dropped and attempt == self._running_attempt:
                record_response(reply.body)

        return on_response

    def _record_request(self, api: str, request: Any) -> Callable[[Any], None]:
        match api:
            case "Produce":
                return partial(self._record_acknowledgements, self._record_batches(request))
            case "EndTxn" if request.committed:
                return partial(self._record_transaction, (request.producer_id, request.producer_epoch))
            case "EndTxn":
                # The next transaction may have the same epoch, even if this response is lost.
                self._transactions.pop((request.producer_id, request.producer_epoch), None)
            case "Fetch":
                return self._record_fetch
            case "OffsetCommit":
                return partial(self._record_commit, request)
            case "ShareFetch":
                return self._record_share_fetch
        return lambda _: None

    def _record_batches(self, request: Any) -> dict[_WirePartition, SentBatch]:
        self._produce_count += 1
        batches = {}
        for topic in request.topic_data:
            for partition in topic.partition_data:
                data = partition.records or b""
                batch = SentBatch(self._find_name(topic), partition.index, data, self._produce_count, self._attempt)
                batches[_identify(topic, partition.index)] = batch
                self.sent.append(batch)
        return batches

    def _record_acknowledgements(self, batches: dict[_WirePartition, SentBatch], response: Any) -> None:
        for topic in response.responses:
            for result in topic.partition_responses:
                batch = batches.get(_identify(topic, result.index))
                if batch is not None and not result.error_code:
                    self._acknowledge(batch, result.base_offset)

    def _acknowledge(self, batch: SentBatch, base_offset: int) -> None:
        batch.topic_id = self._get_topics().id_of(batch.topic)
        batch.base_offset = base_offset
        batch.state = WriteState.ACKNOWLEDGED
        for header in _iter_headers(batch.data):
            self._acknowledged_count += header.last_offset_delta + 1
            if header.is_transactional:
                batch.state = WriteState.UNCOMMITTED
                self._transactions[header.producer_id, header.producer_epoch].append(batch)

    def _record_transaction(self, producer: _Producer, response: Any) -> None:
        if not response.error_code:
            for batch in self._transactions.pop(producer, ()):
                batch.state = WriteState.ACKNOWLEDGED

    def _record_fetch(self, response: Any) -> None:
        for partition, result in self._iter_partitions(response.responses):
            headers = [header for header in _iter_headers(result.records or b"") if not header.is_control]
            self.fetched[partition].update(range(header.base_offset, header.last_offset + 1) for header in headers)

    def _record_commit(self, request: Any, response: Any) -> None:
        results = dict(self._iter_partitions(response.topics))
        for partition, commit in self._iter_partitions(request.topics):
            if partition in results and not results[partition].error_code:
                self._committed_offsets[partition] = commit.committed_offset

    def _record_share_state(self, api: str, request: Any, response: Any) -> None:
        """Record locks and acknowledgements, which hold at the broker even if the application gets no response."""
        if api == "ShareFetch":
            self.share_lock_s = max(self.share_lock_s, response.acquisition_lock_timeout_ms / 1000)
            self._record_share_acknowledgements(request, response, error_field="acknowledge_error_code")
        elif api == "ShareAcknowledge":
            self._record_share_acknowledgements(request, response, error_field="error_code")

    def _record_share_fetch(self, response: Any) -> None:
        for partition, result in self._iter_partitions(response.responses):
            self.fetched[partition].update(map(_list_share_offsets, result.acquired_records))

    def _record_share_acknowledgements(self, request: Any, response: Any, error_field: str) -> None:
        results = dict(self._iter_partitions(response.responses))
        for partition, requested in self._iter_partitions(request.topics):
            result = results.get(partition)
            if result is not None and not result.error_code and not getattr(result, error_field):
                for batch in requested.acknowledgement_batches:
                    self.share_acknowledged[partition].update(_list_finished_offsets(batch))

    def _iter_partitions(self, topics: Any) -> Iterator[tuple[Partition, Any]]:
        for topic in topics:
            name = self._find_name(topic)
            for partition in topic.partitions:
                yield (name, partition.partition_index), partition

    def _find_name(self, topic: Any) -> str:
        """Return the name of a message's topic, or else its id as text."""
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


def _list_share_offsets(batch: Any) -> range:
    return range(batch.first_offset, batch.last_offset + 1)


def _list_finished_offsets(batch: Any) -> list[int]:
    offsets = _list_share_offsets(batch)
    types = batch.acknowledge_types
    if len(types) == 1:
        # A single type applies to the whole batch.
        types = [types[0]] * len(offsets)
    return [offset for offset, kind in zip(offsets, types, strict=False) if kind in (_ACCEPT, _REJECT)]
