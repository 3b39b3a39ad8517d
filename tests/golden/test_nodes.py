"""Replays the requests of real brokers with their original timing, and compares responses and records.

A recording has the brokers' own and forwarded requests, and every batch that the real controller wrote.
Offsets, broker epochs and topic ids are translated, and replicas are assigned as in the recording.
``sessions/README.md`` describes the rows. This covers N2 and N5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import itertools
import uuid
from typing import Any

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.messages import (
    EnvelopeRequest,
    EnvelopeResponse,
    PartitionRecord,
)
from kafkaproto.messages.base import ZERO_UUID, Message, Struct
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from kafkaproto.records.batch import iter_batches
from kafkaproto.records.entries import read_entries
from tests.golden.sessions.recordings import CLUSTER_ID, load_recording
from tests.support.mocks.controller_harness import Peer, running_controller
from tests.support.recordings.corpora import Row

RECORDED_CONTROLLER_ID = 3000
RELEASES = {
    "broker-4.0.2-real-controller": "4.0",
    "failover-4.4.0-real-controller": "4.4",
    "tools-4.4.0-real-controller": "4.4",
}
"""The release of all processes by the name of the recording."""

_NO_BROKER_EPOCH = -1
_UNSET = -1
"""The partition count or replication factor of a new topic that has assignments, or uses the default."""
_DEFAULT_PARTITION_COUNT = 1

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


class RecordLog:
    """The records of the real or the mock controller with their offsets, without NoOpRecords."""

    def __init__(self, records: list[tuple[int, Message]]) -> None:
        self.records = [(offset, record) for offset, record in records if record.NAME != "NoOpRecord"]

    def count_up_to(self, offset: int) -> int:
        return sum(record_offset <= offset for record_offset, _ in self.records)

    @property
    def topics(self) -> dict[uuid.UUID, str]:
        return {record.topic_id: record.name for _, record in self.records if record.NAME == "TopicRecord"}

    def list_replicas(self, topic_name: str) -> list[list[int]]:
        """Return the initial replicas of each partition of a topic."""
        topic_names = self.topics
        partitions = [record for _, record in self.records if isinstance(record, PartitionRecord)]
        return [partition.replicas for partition in partitions if topic_names[partition.topic_id] == topic_name]


class Replay:
    """Sends the recorded requests to a mock."""

    def __init__(self, peer: Peer, rows: list[Row]) -> None:
        self._peer = peer
        log_row, *self._rows = rows
        records = []
        for batch in iter_batches(bytes.fromhex(log_row["batches"])):
            records += [(entry.offset, entry.message) for entry in read_entries(batch) if entry.message]
        self.real_log = RecordLog(records)
        self._mock_epochs_by_real_epoch = {_NO_BROKER_EPOCH: _NO_BROKER_EPOCH}

    @property
    def mock_log(self) -> RecordLog:
        return RecordLog(list(enumerate(self._peer.records)))

    async def send_requests_and_compare_responses(self) -> None:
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
                self._mock_epochs_by_real_epoch[recorded.broker_epoch] = response.broker_epoch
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
        elif isinstance(value, CreatableTopic):
            self._assign_new_topic(value)
        elif isinstance(value, CreatePartitionsTopic):
            self._assign_new_partitions(value)
        self._translate_fields(value)

    def _translate_fields(self, value: Struct) -> None:
        for name in value.FIELDS:
            field_value = getattr(value, name)
            if name in ("broker_epoch", "previous_broker_epoch"):
                setattr(value, name, self._mock_epochs_by_real_epoch[field_value])
            elif name == "current_metadata_offset":
                # Without the NoOpRecords, a record's index in the real log is its offset in the mock's.
                last_index = self.real_log.count_up_to(field_value) - 1
                setattr(value, name, last_index)
            elif name == "topic_id" and field_value != ZERO_UUID:
                mock_ids = {topic: topic_id for topic_id, topic in self.mock_log.topics.items()}
                setattr(value, name, mock_ids[self.real_log.topics[field_value]])
            elif isinstance(field_value, list):
                self._translate_elements(field_value)

    def _translate_elements(self, elements: list[object]) -> None:
        for element in elements:
            if isinstance(element, Struct):
                self._translate(element)

    def _assign_new_topic(self, topic: CreatableTopic) -> None:
        """Request exactly the replicas that the real controller chose for the topic."""
        partition_count = _DEFAULT_PARTITION_COUNT if topic.num_partitions == _UNSET else topic.num_partitions
        partitions = self.real_log.list_replicas(topic.name)[:partition_count]
        topic.assignments = [
            CreatableReplicaAssignment(partition_index=index, broker_ids=replicas)
            for index, replicas in enumerate(partitions)
        ]
        topic.num_partitions = _UNSET
        topic.replication_factor = _UNSET

    def _assign_new_partitions(self, topic: CreatePartitionsTopic) -> None:
        """Request exactly the replicas that the real controller chose for the additional partitions."""
        mock_topics = self._peer.controller.state.pending.topics
        topic_id = mock_topics.id_of(topic.name)
        assert topic_id is not None
        current_count = len(mock_topics.partitions(topic_id))
        new_partitions = self.real_log.list_replicas(topic.name)[current_count : topic.count]
        topic.assignments = [CreatePartitionsAssignment(broker_ids=replicas) for replicas in new_partitions]


def _normalize_response(message: Message, version: int, request: Message) -> dict[str, object]:
    """Return the comparable JSON form of a response, including the response inside an envelope."""
    normalized = _normalize(kafkaproto.to_json(message, version))
    if isinstance(message, EnvelopeResponse) and isinstance(request, EnvelopeRequest) and message.response_data:
        key, inner_version = peek(with_length(request.request_data))
        body = kafkaproto.decode_response(with_length(message.response_data), key, inner_version).body
        normalized["responseData"] = _normalize(kafkaproto.to_json(body, inner_version))
    return normalized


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


def _normalize_log(log: RecordLog) -> list[tuple[str, object]]:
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
async def test_responses_and_records_match_a_real_controller(case, autojump_clock):
    rows = [row for row in load_recording("nodes") if row["case"] == case]
    async with running_controller(
        release=RELEASES[case], behaviour="vanilla", cluster_id=CLUSTER_ID, node_id=RECORDED_CONTROLLER_ID
    ) as peer:
        replay = Replay(peer, rows)
        await replay.send_requests_and_compare_responses()

        real_records = _normalize_log(replay.real_log)
        mock_records = _normalize_log(replay.mock_log)
        assert mock_records[: len(real_records)] == real_records
