"""Builds the ledger of a run from the traffic at the proxies, and from what the brokers have stored afterwards."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.group_offsets import read_committed_offsets
from everyfault.application.kafka.topic_reader import EndOffsets, TopicReader
from everyfault.application.model.attempts import SecondInstanceLog
from everyfault.application.model.entries import NO_OFFSET, Entry, Partition, Place, Position, count_texts
from everyfault.application.model.fault_log import FaultLog
from everyfault.application.model.input_log import InputLog
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.sources import HTTP_OUTPUT, LINES
from everyfault.application.model.transfers import TopicLog, Write, collect_acks
from everyfault.application.observe.traffic import SentBatch
from everyfault.application.run.skips import find_skipped_records
from kafkaproto.common.constants import COORDINATOR_TOPICS
from kafkaproto.records import BatchError, iter_batches
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.run.run_state import OutputMark
    from kafkaproto.kraft.metadata.topics import Topic
    from mockcontroller.exchange.received import ReceivedRequest

_UNACKNOWLEDGED_QUIET_S = 0.5
"""How long the topics must stop growing before they are read, if the application writes with acks=0.

With acks=0, no response shows that a record has been stored.
"""


class LedgerBuilder:
    """Builds the ledgers of one run. Raises as `DirectClient` does."""

    def __init__(self, run: RunContext) -> None:
        self._run = run
        self._traffic = run.traffic
        self._client = run.client
        self._topics = TopicReader(run.client)
        self._reader = run.workspace.reader
        self._start_time = trio.current_time()
        self._unreadable: dict[str, str] = {}

    async def exclude_existing_records(self, topic_names: Collection[str]) -> None:
        """Record the current end offsets of these topics, so that the ledger leaves out the records before them.

        These topics are kept between runs, so the output of an earlier run could otherwise hide a loss in this run.
        """
        self._run.state.record_earlier_offsets(
            await self._topics.list_end_offsets(self._client.find_topics(topic_names))
        )

    async def build(self, faults: FaultLog, before_rerun: Ledger | None = None) -> Ledger:
        """Return the ledger of the attempts so far. The ledger lacks any records that an open transaction hides."""
        attempts = self._run.state.attempts
        accepted_calls = self._run.caller.list_accepted()
        requests = [request for attempt in attempts for request in attempt.requests]
        written_names = {batch.topic for batch in self._traffic.sent}
        if 0 in collect_acks(requests):
            await self._topics.wait_until_quiet(self._client.find_topics(written_names), _UNACKNOWLEDGED_QUIET_S)
        logs = await self._read_logs(written_names)
        groups = self._traffic.positions.all_committing_groups
        offsets = await read_committed_offsets(self._client, groups, waits=not self._run.state.open_transactions)
        input_log = self._build_input_log(logs, offsets)
        logs = {name: self._remove_bad_records(name, log) for name, log in logs.items()}
        writes = [self._decode_write(batch) for batch in self._traffic.sent]
        rename = self._reader.restore_placeholders
        second = self._run.state.second
        queries = [_list_topic_names(request) for request in requests if request.api == "Metadata"]
        read_names = {name for name, _ in self._traffic.fetched}
        ledger = Ledger(
            attempts=attempts,
            faults=faults,
            fetched=self._collect_fetched(),
            writes=writes,
            groups=set(map(rename, groups)),
            committed={rename(name): set(self._iter_committed(name, log, offsets)) for name, log in logs.items()},
            logs={rename(name): log for name, log in logs.items()},
            unreadable={rename(name): reason for name, reason in self._unreadable.items()},
            lines=await self._run.read_lines(),
            input_topics=self._run.application.input_topics,
            outputs=self._run.outputs,
            has_refetched=self._traffic.positions.has_refetched(self._run.input_topics),
            missing_topics=set(map(rename, self._iter_missing_topics(queries))),
            awaited_topics=set(map(rename, self._iter_missing_topics(filter(read_names.intersection, queries)))),
            before_rerun=before_rerun,
            commits=[commit._replace(topic=rename(commit.topic)) for commit in self._traffic.commits.effective],
            fetches=[fetch._replace(topic=rename(fetch.topic)) for fetch in self._traffic.fetches],
            deliveries=set(self._traffic.deliveries),
            interventions=self._run.state.interventions,
            has_setup=self._run.application.setup is not None,
            broker_release=self._client.broker_release,
            call_logs=[endpoint.log for endpoint in self._run.endpoints.values()],
            http_output=[self._reader.read_record(record, partition=0) for record in self._run.http_records],
            caller=self._run.caller.result,
            accepted_calls=accepted_calls,
            input_log=input_log,
            second_instance=SecondInstanceLog(second.was_killed, second.failure) if second.was_started else None,
            waits_for_batches=self._run.arrival.is_staged and self._run.pace.waits_for_batches,
            seconds=trio.current_time() - self._start_time,
        )
        skipped = find_skipped_records(ledger, self._run.arrival, self._run.work_topics)
        late_output = _select_late_output(ledger, self._run.state.earlier_output)
        return replace(ledger, input_log=input_log._replace(skipped=skipped), late_output=late_output)

    def _build_input_log(self, logs: Mapping[str, TopicLog], offsets: Mapping[Partition, int]) -> InputLog:
        run = self._run
        fed_topics = set()
        has_uncommitted_bad_record = False
        for name in run.input_topics & logs.keys():
            entries = logs[name].entries
            if len(entries) == run.feed.written_counts[name]:
                fed_topics.add(run.workspace.restore(name))
            bad_positions = {entry.position for entry in entries if entry.key in run.feed.bad_keys}
            if bad_positions.difference(self._iter_committed(name, logs[name], offsets)):
                has_uncommitted_bad_record = True
        return InputLog(
            fed_topics=fed_topics,
            bad_keys=set(run.feed.bad_keys),
            has_uncommitted_bad_record=has_uncommitted_bad_record,
            deleted=set(self._iter_deleted({})),
            expired=set()
            if run.feed.offsets_at_expiry is None
            else set(self._iter_deleted(run.feed.offsets_at_expiry)),
            has_markers=run.arrival.has_gaps,
            has_repetitions=run.state.earlier_output is not None,
            originals=dict(run.feed.originals),
            steps=tuple(run.state.recovery.steps),
        )

    def _iter_deleted(self, first_offsets: Mapping[Partition, int]) -> Iterator[Place]:
        for (name, index), records in self._run.feed.deleted.items():
            for record in records:
                if record.offset >= first_offsets.get((name, index), 0):
                    yield self._run.workspace.restore(name), index, record.offset

    def _remove_bad_records(self, name: str, log: TopicLog) -> TopicLog:
        if name not in self._run.input_topics:
            return log
        return log._replace(entries=[entry for entry in log.entries if entry.key not in self._run.feed.bad_keys])

    async def _read_logs(self, written_names: set[str]) -> dict[str, TopicLog]:
        own_names = self._run.input_topics | self._run.output_topics
        fetched_names = {name for name, _ in self._traffic.fetched}.difference(COORDINATOR_TOPICS)
        logs = {}
        for topic in self._client.find_topics(own_names | written_names | fetched_names):
            since = self._run.state.earlier_offsets if topic.name in written_names else {}
            try:
                logs[topic.name] = await self._read_log(topic, since)
            except BatchError as error:
                if topic.name in self._run.output_topics:
                    name = self._reader.restore_placeholders(topic.name)
                    raise ClusterStateError(f"the records of {name} cannot be decoded: {error}") from None
                self._unreadable[topic.name] = str(error)
        return logs

    async def _read_log(self, topic: Topic, since: EndOffsets) -> TopicLog:
        waits = not self._run.state.open_transactions
        stored = await self._topics.read_committed(topic, since, waits=waits)
        partitions = [(index, self._run.feed.restore((topic.name, index), log)) for index, log in stored.items()]
        return TopicLog(
            topic.topic_id,
            entries=[self._reader.read_record(record, index) for index, log in partitions for record in log.records],
            start_offsets={index: log.start_offset for index, log in partitions},
            gaps={(index, offset) for index, log in partitions for offset in log.gaps},
            has_open_transaction=any(log.has_open_transaction for _, log in partitions),
            has_replicas=any(len(partition.replicas) > 1 for partition in topic.partitions.values()),
        )

    def _decode_write(self, sent: SentBatch) -> Write:
        entries: list[Entry] = []
        producer = None
        sequence = 0
        try:
            for batch in iter_batches(sent.data, legacy=True):
                if batch.producer_id >= 0:
                    producer = (batch.producer_id, batch.producer_epoch)
                    sequence = batch.base_sequence
                for record in batch:
                    record.offset = NO_OFFSET if sent.base_offset < 0 else sent.base_offset + len(entries)
                    entries.append(self._reader.read_record(record, sent.partition))
        except BatchError as error:
            self._unreadable[sent.topic] = str(error)
        topic = self._reader.restore_placeholders(sent.topic)
        return Write(
            topic,
            sent.topic_id,
            entries,
            sent.state,
            sent.nth,
            sent.attempt,
            sent.error_code,
            producer,
            sequence,
            sent.time,
            sent.end_time,
        )

    def _collect_fetched(self) -> dict[str, set[Position]]:
        fetched = defaultdict(set)
        for (name, index), batches in self._traffic.fetched.items():
            positions = {(index, offset) for offsets in batches for offset in offsets}
            fetched[self._reader.restore_placeholders(name)].update(positions)
        return dict(fetched)

    def _iter_committed(self, name: str, log: TopicLog, offsets: Mapping[Partition, int]) -> Iterator[Position]:
        for entry in log.entries:
            partition = (name, entry.partition)
            is_acknowledged = entry.offset in self._traffic.share_acknowledged.get(partition, ())
            if is_acknowledged or entry.offset < offsets.get(partition, 0):
                yield entry.position

    def _iter_missing_topics(self, queries: Iterable[Collection[str]]) -> Iterator[str]:
        return (name for names in queries for name in names if self._client.image.topics.find(name) is None)


def _select_late_output(ledger: Ledger, mark: OutputMark | None) -> dict[str, list[Entry]]:
    if mark is None:
        return {}
    new_lines = count_texts(ledger.lines) - mark.lines
    output = {
        LINES: [line for line in ledger.lines if line.text in new_lines],
        HTTP_OUTPUT: list(ledger.http_output[mark.piece_count :]),
    }
    for write in ledger.writes[mark.batch_count :]:
        output.setdefault(write.topic, []).extend(write.entries)
    return output


def _list_topic_names(metadata_request: ReceivedRequest) -> list[str]:
    return [topic.name for topic in getattr(metadata_request.body, "topics", None) or () if topic.name]
