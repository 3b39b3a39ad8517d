"""N2, N5: what real brokers asked real controllers, sent to the mock at the same times. It answers and writes the same.

The recording has the requests of brokers, with what their clients and Kafka's tools asked through them, and every batch
that the controller wrote. Offsets, broker epochs and topic ids are each side's own. Replicas are put where they were.
"""

from __future__ import annotations

import gzip
import itertools
import json
import uuid
from collections.abc import Iterable, Iterator, Mapping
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
from kafkaproto.protocol.frames import LENGTH_BYTES, peek, with_length
from kafkaproto.records.batch import iter_batches
from kafkaproto.records.entries import read_entries
from tests.unit.controller.harness import Peer, running

_FILE = Path(__file__).parent / "sessions" / "nodes.jsonl.gz"
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
CASES = {
    "broker-4.0.2-real-controller": "4.0",
    "failover-4.4.0-real-controller": "4.4",
    "tools-4.4.0-real-controller": "4.4",
}
"""The release of all processes by the name of the recording."""


@cache
def _rows() -> Mapping[str, list[dict[str, Any]]]:
    found: dict[str, list[dict[str, Any]]] = {}
    for line in gzip.decompress(_FILE.read_bytes()).splitlines():
        row = json.loads(line)
        found.setdefault(row["case"], []).append(row)
    return found


class Side:
    """What one side calls its own: the records in order, without those that only show the time."""

    def __init__(self, records: list[tuple[int, Message]]) -> None:
        self.records = [one for one in records if one[1].NAME != "NoOpRecord"]

    def place_of(self, offset: int) -> int:
        """How many records there are up to that offset."""
        return sum(one <= offset for one, _ in self.records)

    @property
    def topics(self) -> dict[uuid.UUID, str]:
        return {one.topic_id: one.name for _, one in self.records if one.NAME == "TopicRecord"}  # type: ignore[attr-defined]


class Replay:
    """Sends the recorded requests to a mock."""

    def __init__(self, peer: Peer, rows: list[dict[str, Any]]) -> None:
        self._peer = peer
        batches = iter_batches(bytes.fromhex(rows[0]["batches"]))
        self.real = Side([(one.offset, one.message) for batch in batches for one in read_entries(batch) if one.message])
        self._rows = rows[1:]
        self._epochs: dict[int, int] = {-1: -1}

    @property
    def mock(self) -> Side:
        return Side(list(enumerate(self._peer.records)))

    async def run(self) -> None:
        start = trio.current_time()
        first = self._rows[0]["t"]
        for row in self._rows:
            await trio.sleep_until(start + row["t"] - first)
            frame = bytes.fromhex(row["request"])
            request = kafkaproto.decode_request(frame).body
            recorded = kafkaproto.decode_response(bytes.fromhex(row["response"]), row["api"], row["version"]).body
            self._translate(request)
            answer = await self._peer.ask(Message, request, row["version"])
            if row["api"] == 62:
                self._epochs[recorded.broker_epoch] = answer.broker_epoch  # type: ignore[attr-defined]
            shown = [_shown(recorded, row["version"], request), _shown(answer, row["version"], request)]
            assert shown[1] == shown[0], f"{row['t']}: {request}"

    def _translate(self, value: Struct) -> None:
        """Put the mock's own offsets, epochs and topic ids into a recorded request."""
        if isinstance(value, EnvelopeRequest):
            inner = kafkaproto.decode_request(with_length(value.request_data))
            self._translate(inner.body)
            value.request_data = kafkaproto.encode_request(
                inner.body, inner.api_version, correlation_id=inner.correlation_id, client_id=inner.client_id
            )[LENGTH_BYTES:]
        if isinstance(value, CreateTopicsRequest | CreatePartitionsRequest):
            self._place(value)
        for name in value.FIELDS:
            found = getattr(value, name)
            if name in ("broker_epoch", "previous_broker_epoch"):
                setattr(value, name, self._epochs[found])
            elif name == "current_metadata_offset":
                setattr(value, name, self.real.place_of(found) - 1)
            elif name == "topic_id" and found.int:
                ours = {topic: topic_id for topic_id, topic in self.mock.topics.items()}
                setattr(value, name, ours[self.real.topics[found]])
            elif isinstance(found, list):
                for one in found:
                    if isinstance(one, Struct):
                        self._translate(one)

    def _place(self, request: CreateTopicsRequest | CreatePartitionsRequest) -> None:
        """Name the replicas that the real controller chose."""
        real = self.real
        chosen: dict[str, list[list[int]]] = {}
        for _, one in real.records:
            if isinstance(one, PartitionRecord):
                chosen.setdefault(real.topics[one.topic_id], []).append(one.replicas)
        topics = self._peer.controller.state.pending.topics
        for topic in request.topics:
            if isinstance(topic, CreatePartitionsTopic):
                topic_id = topics.id_of(topic.name)
                assert topic_id is not None
                known = len(topics.partitions(topic_id))
                new = chosen[topic.name][known : topic.count]
                topic.assignments = [CreatePartitionsAssignment(broker_ids=one) for one in new]
            else:
                places = enumerate(chosen[topic.name][: max(topic.num_partitions, 1)])
                topic.assignments = [
                    CreatableReplicaAssignment(partition_index=at, broker_ids=one) for at, one in places
                ]
                topic.num_partitions = topic.replication_factor = -1


def _shown(message: Message, version: int, request: Message) -> Any:
    """The message without what is each side's own."""
    shown = _plain(kafkaproto.to_json(message, version))
    if isinstance(message, EnvelopeResponse) and isinstance(request, EnvelopeRequest) and message.response_data:
        key, inner = peek(with_length(request.request_data))
        body = kafkaproto.decode_response(with_length(message.response_data), key, inner).body
        shown["responseData"] = _plain(kafkaproto.to_json(body, inner))
    return shown


_OWN = {
    "topicId", "brokerEpoch", "incarnationId", "throttleTimeMs", "errorMessage", "host", "port", "voterDirectoryId",
    "replicaDirectoryId", "highWatermark", "logEndOffset", "lastFetchTimestamp", "lastCaughtUpTimestamp",
    # Nobody fetches here.
    "observers",
}  # fmt: skip


_SETS = {"features", "responses", "topics", "entries", "results"}


def _plain(value: Any) -> Any:
    if isinstance(value, dict):
        shown = {name: _plain(one) for name, one in value.items() if name not in _OWN}
        # A hash table gives their order.
        return {name: sorted(one, key=str) if name in _SETS else one for name, one in shown.items()}
    return [_plain(one) for one in value] if isinstance(value, list) else value


@pytest.mark.parametrize("case", CASES)
async def test_n2_recorded_brokers_are_led_as_then(case: str, autojump_clock: trio.testing.MockClock) -> None:
    async with running(release=CASES[case], behaviour="vanilla", cluster_id=CLUSTER_ID, node_id=3000) as peer:
        replay = Replay(peer, _rows()[case])
        await replay.run()
        real, mock = (list(_in_any_order(side.records)) for side in (replay.real, replay.mock))
        assert mock[: len(real)] == real


def _in_any_order(records: Iterable[tuple[int, Message]]) -> Iterator[Any]:
    """A hash table gives the order of configs, and of partitions that change."""
    for name, run in itertools.groupby((one for _, one in records), lambda one: one.NAME):
        shown = [(name, _plain(kafkaproto.to_json(one, one.schema().valid_versions.highest))) for one in run]
        yield from sorted(shown, key=str) if name in ("ConfigRecord", "PartitionChangeRecord") else shown
