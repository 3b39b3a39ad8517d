"""Replays the requests of real brokers with their original timing, and compares responses and records (N2, N5).

A recording has the brokers' own and forwarded requests, and every batch that the real controller wrote.
Offsets, broker epochs and topic ids are translated, and replicas are assigned as in the recording.
"""

from __future__ import annotations

import gzip
import itertools
import json
import uuid
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.messages import (
    CreatePartitionsRequest,
    CreateTopicsRequest,
    EnvelopeRequest,
    EnvelopeResponse,
    PartitionRecord,
)
from kafkaproto.messages.base import Message, Struct
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from kafkaproto.records.batch import iter_batches
from kafkaproto.records.entries import read_entries
from tests.unit.controller.harness import Peer, running_controller

_FILE = Path(__file__).parent / "sessions" / "nodes.jsonl.gz"
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
RELEASES = {
    "broker-4.0.2-real-controller": "4.0",
    "failover-4.4.0-real-controller": "4.4",
    "tools-4.4.0-real-controller": "4.4",
}
"""The release of all processes by the name of the recording."""


@cache
def _load_recordings() -> Mapping[str, list[dict[str, Any]]]:
    rows_by_case: dict[str, list[dict[str, Any]]] = {}
    for line in gzip.decompress(_FILE.read_bytes()).splitlines():
        row = json.loads(line)
        rows_by_case.setdefault(row["case"], []).append(row)
    return rows_by_case


class RecordLog:
    """The records of the real or the mock controller with their offsets, without NoOpRecords."""

    def __init__(self, records: list[tuple[int, Message]]) -> None:
        self.records = [(offset, record) for offset, record in records if record.NAME != "NoOpRecord"]

    def count_up_to(self, offset: int) -> int:
        return sum(record_offset <= offset for record_offset, _ in self.records)

    @property
    def topics(self) -> dict[uuid.UUID, str]:
        return {record.topic_id: record.name for _, record in self.records if record.NAME == "TopicRecord"}


class Replay:
    """Sends the recorded requests to a mock."""

    def __init__(self, peer: Peer, rows: list[dict[str, Any]]) -> None:
        self._peer = peer
        log_row, *self._rows = rows
        records = []
        for batch in iter_batches(bytes.fromhex(log_row["batches"])):
            records += [(entry.offset, entry.message) for entry in read_entries(batch) if entry.message]
        self.real_log = RecordLog(records)
        self._epochs: dict[int, int] = {-1: -1}

    @property
    def mock_log(self) -> RecordLog:
        return RecordLog(list(enumerate(self._peer.records)))

    async def run(self) -> None:
        start = trio.current_time()
        recording_start = self._rows[0]["t"]
        for row in self._rows:
            await trio.sleep_until(start + row["t"] - recording_start)
            frame = bytes.fromhex(row["request"])
            request = kafkaproto.decode_request(frame).body
            recorded = kafkaproto.decode_response(bytes.fromhex(row["response"]), row["api"], row["version"]).body
            self._translate(request)
            response = await self._peer.send(Message, request, row["version"])
            if row["api"] == ApiKey.BROKER_REGISTRATION:
                self._epochs[recorded.broker_epoch] = response.broker_epoch
            expected = _normalize_response(recorded, row["version"], request)
            assert _normalize_response(response, row["version"], request) == expected, f"{row['t']}: {request}"

    def _translate(self, value: Struct) -> None:
        """Put the mock's own offsets, epochs and topic ids into a recorded request."""
        if isinstance(value, EnvelopeRequest):
            inner = kafkaproto.decode_request(with_length(value.request_data))
            self._translate(inner.body)
            frame = kafkaproto.encode_request(
                inner.body, inner.api_version, correlation_id=inner.correlation_id, client_id=inner.client_id
            )
            value.request_data = frame[LENGTH_BYTES:]
        if isinstance(value, CreateTopicsRequest | CreatePartitionsRequest):
            self._assign_replicas(value)
        self._translate_fields(value)

    def _translate_fields(self, value: Struct) -> None:
        for name in value.FIELDS:
            field_value = getattr(value, name)
            if name in ("broker_epoch", "previous_broker_epoch"):
                setattr(value, name, self._epochs[field_value])
            elif name == "current_metadata_offset":
                setattr(value, name, self.real_log.count_up_to(field_value) - 1)
            elif name == "topic_id" and field_value != uuid.UUID(int=0):
                mock_ids = {topic: topic_id for topic_id, topic in self.mock_log.topics.items()}
                setattr(value, name, mock_ids[self.real_log.topics[field_value]])
            elif isinstance(field_value, list):
                self._translate_elements(field_value)

    def _translate_elements(self, elements: list[object]) -> None:
        for element in elements:
            if isinstance(element, Struct):
                self._translate(element)

    def _assign_replicas(self, request: CreateTopicsRequest | CreatePartitionsRequest) -> None:
        """Request exactly the replicas that the real controller chose."""
        real = self.real_log
        replicas_by_topic: dict[str, list[list[int]]] = {}
        for _, record in real.records:
            if isinstance(record, PartitionRecord):
                replicas_by_topic.setdefault(real.topics[record.topic_id], []).append(record.replicas)
        topics = self._peer.controller.state.pending.topics
        for topic in request.topics:
            if isinstance(topic, CreatePartitionsTopic):
                topic_id = topics.id_of(topic.name)
                assert topic_id is not None
                partition_count = len(topics.partitions(topic_id))
                new_partitions = replicas_by_topic[topic.name][partition_count : topic.count]
                topic.assignments = [CreatePartitionsAssignment(broker_ids=replicas) for replicas in new_partitions]
            else:
                partition_count = max(topic.num_partitions, 1)  # -1 requests the default of one partition
                partitions = enumerate(replicas_by_topic[topic.name][:partition_count])
                topic.assignments = [
                    CreatableReplicaAssignment(partition_index=index, broker_ids=replicas)
                    for index, replicas in partitions
                ]
                topic.num_partitions = topic.replication_factor = -1


def _normalize_response(message: Message, version: int, request: Message) -> Any:
    """Return the comparable JSON form of a response, including the response inside an envelope."""
    normalized = _normalize(kafkaproto.to_json(message, version))
    if isinstance(message, EnvelopeResponse) and isinstance(request, EnvelopeRequest) and message.response_data:
        key, inner_version = peek(with_length(request.request_data))
        body = kafkaproto.decode_response(with_length(message.response_data), key, inner_version).body
        normalized["responseData"] = _normalize(kafkaproto.to_json(body, inner_version))
    return normalized


_VARYING_FIELDS = {
    "topicId",
    "brokerEpoch",
    "incarnationId",
    "throttleTimeMs",
    "errorMessage",
    "host",
    "port",
    "voterDirectoryId",
    "replicaDirectoryId",
    "highWatermark",
    "logEndOffset",
    "lastFetchTimestamp",
    "lastCaughtUpTimestamp",
    # No Fetch requests are replayed.
    "observers",
}


_UNORDERED_FIELDS = {"features", "responses", "topics", "entries", "results"}


def _normalize(value: Any) -> Any:
    """Drop the fields that differ between runs, and sort the lists that Kafka takes from a hash table."""
    if isinstance(value, list):
        return [_normalize(item) for item in value]
    if not isinstance(value, dict):
        return value
    normalized = {name: _normalize(item) for name, item in value.items() if name not in _VARYING_FIELDS}
    for name in _UNORDERED_FIELDS & normalized.keys():
        normalized[name].sort(key=str)
    return normalized


def _normalize_log(log: RecordLog) -> list[tuple[str, Any]]:
    """Return the name and comparable JSON form of each record."""
    records = [record for _, record in log.records]
    normalized = []
    for name, run in itertools.groupby(records, lambda record: record.NAME):
        values = [_normalize(kafkaproto.to_json(record, record.schema().valid_versions.highest)) for record in run]
        # Kafka writes consecutive records of these types in the order of a hash table.
        if name in ("ConfigRecord", "PartitionChangeRecord"):
            values.sort(key=str)
        normalized += [(name, value) for value in values]
    return normalized


@pytest.mark.parametrize("case", RELEASES)
async def test_n2_responses_and_records_match_a_real_controller(
    case: str, autojump_clock: trio.testing.MockClock
) -> None:
    async with running_controller(
        release=RELEASES[case], behaviour="vanilla", cluster_id=CLUSTER_ID, node_id=3000
    ) as peer:
        replay = Replay(peer, _load_recordings()[case])
        await replay.run()

        real_records = _normalize_log(replay.real_log)
        mock_records = _normalize_log(replay.mock_log)
        assert mock_records[: len(real_records)] == real_records
