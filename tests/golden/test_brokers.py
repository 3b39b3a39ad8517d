"""Replays requests recorded at a real 4.4.0 broker against the mock's broker listener, and compares responses (L1).

Error texts, addresses, epochs, topic ids and the order of lists may differ.
"""

from __future__ import annotations

import gzip
import json
import random
import uuid
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.messages import NoOpRecord
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.uuids import uuid_from_text
from mockcontroller.controller.controller import Controller
from mockcontroller.listener.server import Server
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.raft import Raft

_SESSIONS = Path(__file__).parent / "sessions"
_CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
_CLOSED = "closed"
_SESSION_TIMEOUT_S = 9
_LISTENER = ListenerConfig("PLAINTEXT", "broker", Address("127.0.0.1", 9092))


def _load_rows(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in gzip.decompress((_SESSIONS / name).read_bytes()).splitlines()]


class _Broker:
    """Node 1 of a mock, which is broker and controller. Each request has a connection of its own."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller
        self._server = Server(controller)
        self._topic_ids: dict[uuid.UUID, uuid.UUID] = {}

    async def send(self, frame: bytes, key: int, version: int) -> Any:
        """Send a recorded frame, and return the response as JSON, or ``_CLOSED`` if there is none."""
        for recorded_id, mock_id in self._topic_ids.items():
            frame = frame.replace(recorded_id.bytes, mock_id.bytes)
        client, server_stream = trio.testing.memory_stream_pair()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._server.serve_stream, server_stream, "127.0.0.1:1", _LISTENER)
            await client.send_all(frame)
            response = await client.receive_some()
            nursery.cancel_scope.cancel()
        if not response:
            return _CLOSED
        return kafkaproto.to_json(kafkaproto.decode_response(bytes(response), key, version).body, version)

    async def expire_broker(self, broker_id: int) -> None:
        """Stop a broker, and wait until its session has expired."""
        raft = self.controller.state.raft
        del raft.broker_state.endpoints[broker_id]
        raft.dead.add(broker_id)
        await self.controller.append(PendingBatch.data(NoOpRecord()))
        await trio.sleep(_SESSION_TIMEOUT_S)
        await trio.testing.wait_all_tasks_blocked()

    def map_topic_ids(self, expected: Any, actual: Any) -> None:
        """Map the topic ids of a recorded CreateTopics response to the mock's, for later requests."""
        mock_topics = {topic["name"]: topic for topic in actual["topics"]}
        for topic in expected["topics"]:
            if "topicId" in topic:
                mock_id = uuid_from_text(mock_topics[topic["name"]]["topicId"])
                self._topic_ids[uuid_from_text(topic["topicId"])] = mock_id


@asynccontextmanager
async def _run_broker(*other_ids: int) -> AsyncIterator[_Broker]:
    """Run node 1. The brokers in ``other_ids`` are only registered."""
    raft = Raft()
    raft.broker_state.endpoints = {
        broker_id: (Endpoint("PLAINTEXT", "127.0.0.1", port=9092),) for broker_id in (1, *other_ids)
    }
    config = NodeConfig.of(node_id=1, cluster_id=_CLUSTER_ID)
    controller = Controller(config, clock=lambda: 1_800_000_000.0, random=random.Random(1), raft=raft)
    async with trio.open_nursery() as nursery:
        await nursery.start(controller.run)
        await controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", port=9093))
        await controller.register_brokers()
        yield _Broker(controller)
        nursery.cancel_scope.cancel()


_DATA_PLANE = {
    ApiKey.PRODUCE,
    ApiKey.JOIN_GROUP,
    ApiKey.SYNC_GROUP,
    ApiKey.ADD_PARTITIONS_TO_TXN,
    ApiKey.SHARE_FETCH,
    ApiKey.SHARE_ACKNOWLEDGE,
    ApiKey.STREAMS_GROUP_HEARTBEAT,
    ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
}
"""APIs that need records or group members, which the mock rejects without validating the request."""
_COORDINATOR_APIS = {
    ApiKey.OFFSET_COMMIT,
    ApiKey.OFFSET_FETCH,
    ApiKey.FIND_COORDINATOR,
    ApiKey.LEAVE_GROUP,
    ApiKey.DESCRIBE_GROUPS,
    ApiKey.DELETE_GROUPS,
    ApiKey.OFFSET_DELETE,
    ApiKey.DESCRIBE_TRANSACTIONS,
    ApiKey.CONSUMER_GROUP_DESCRIBE,
    ApiKey.SHARE_GROUP_DESCRIBE,
    ApiKey.STREAMS_GROUP_DESCRIBE,
    ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
    ApiKey.DELETE_SHARE_GROUP_OFFSETS,
}
"""The recorded broker was not a coordinator yet at that time, while the mock is one from the start.

The broker differential test compares these with a loaded coordinator, except the two for share group offsets.
Their measured responses are in ``tests/unit/broker_role/test_releases.py``.
"""
_VARYING = {"sessionId", "host", "port", "topicId", "leaderEpoch", "finalizedFeaturesEpoch"}
_FREE_TEXT = {"errorMessage", "documentation"}


def _normalize(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: _normalize(item, key) for key, item in value.items() if key not in _FREE_TEXT}
    if isinstance(value, list):
        return sorted((_normalize(item) for item in value), key=lambda item: json.dumps(item, sort_keys=True))
    return "<varies>" if name in _VARYING else value


def _normalize_response(response: Any) -> Any:
    if response == _CLOSED:
        return response
    # A real broker reports a random broker as the controller.
    return _normalize({**response, "controllerId": 0})


def _list_error_codes(value: Any) -> list[int]:
    """Return the error codes at every depth of a response in JSON form."""
    if isinstance(value, list):
        return [code for item in value for code in _list_error_codes(item)]
    if not isinstance(value, dict):
        return []
    own_codes = [value["errorCode"]] if "errorCode" in value else []
    return own_codes + _list_error_codes(list(value.values()))


def _find_reason_to_skip(row: dict[str, Any]) -> str | None:
    """Return why the mock's response is not compared with the recorded one, or ``None`` if it is."""
    if row["api"] in _DATA_PLANE:
        return "data plane"
    coordinator_errors = {ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR}
    if row["api"] in _COORDINATOR_APIS and coordinator_errors.intersection(_list_error_codes(row["answer"])):
        return "no coordinator yet"
    return None


async def _replay_rows(broker: _Broker, rows: list[dict[str, Any]]) -> None:
    """Send each recorded request, and compare the response unless there is a reason to skip it."""
    first_row_after_death = next((row for row in rows if "-dead-" in row["case"]), None)
    for row in rows:
        if row is first_row_after_death:
            await broker.expire_broker(2)
        actual = await broker.send(bytes.fromhex(row["request"]), row["api"], row["version"])
        if row["api"] == ApiKey.CREATE_TOPICS:
            broker.map_topic_ids(row["answer"], actual)
        if _find_reason_to_skip(row) is None:
            assert _normalize_response(actual) == _normalize_response(row["answer"]), row["case"]
        # Let side effects, such as the creation of a topic, finish before the next request.
        await trio.testing.wait_all_tasks_blocked()


_OTHER_BROKERS_BY_PART = {
    "1": (),  # a sole broker
    "2": (2,),  # a second broker, which dies and is unregistered
    "3": (),  # users with credentials
}
"""Each part of the recording needs a new cluster. The name of a case starts with its part."""


async def test_responses_match_a_real_broker(autojump_clock: trio.testing.MockClock) -> None:
    rows = _load_rows("broker-answers.jsonl.gz")
    skip_reasons: Counter[str] = Counter()
    for part, other_ids in _OTHER_BROKERS_BY_PART.items():
        rows_of_part = [row for row in rows if row["case"].startswith(f"{part}-")]
        async with _run_broker(*other_ids) as broker:
            await _replay_rows(broker, rows_of_part)
        skip_reasons.update(_find_reason_to_skip(row) or "not skipped" for row in rows_of_part)
    assert skip_reasons == {"not skipped": 192, "data plane": 15, "no coordinator yet": 24}


_STALE_RESPONSE = ("b44-confluent-kafka-2.16.2", 5)
"""The scenario and correlation id of a response that the real broker sent before it knew of a new topic."""


def _is_comparable(request: dict[str, Any]) -> bool:
    # The quorum differs, because the real controller was a separate node.
    if request["api_key"] == ApiKey.DESCRIBE_QUORUM:
        return False
    return (request["scenario"], request["correlation_id"]) != _STALE_RESPONSE


def _find_response(request: dict[str, Any], later_rows: list[dict[str, Any]]) -> bytes | None:
    for row in later_rows:
        is_same_exchange = row["conn"] == request["conn"] and row["correlation_id"] == request["correlation_id"]
        if is_same_exchange and row["direction"] == "response":
            return bytes.fromhex(row["hex"])
    return None


@pytest.mark.parametrize("is_second_broker", [False, True], ids=["first broker", "second broker"])
async def test_client_sessions_get_the_recorded_responses(
    is_second_broker: bool, autojump_clock: trio.testing.MockClock
) -> None:
    """The sessions were recorded at two brokers in turn. The second broker's begin with franz-go."""
    rows = _load_rows("broker-sessions.jsonl.gz")
    second_start = [row["scenario"] for row in rows].index("b44-franz-go")
    rows = rows[second_start:] if is_second_broker else rows[:second_start]
    compared = 0
    async with _run_broker() as broker:
        for index, row in enumerate(rows):
            recorded_frame = _find_response(row, rows[index:])
            if row["direction"] != "request" or recorded_frame is None:
                continue
            key = row["api_key"]
            version = row["api_version"]
            recorded = kafkaproto.to_json(kafkaproto.decode_response(recorded_frame, key, version).body, version)
            actual = await broker.send(bytes.fromhex(row["hex"]), key, version)
            if key == ApiKey.CREATE_TOPICS:
                broker.map_topic_ids(recorded, actual)
            if _is_comparable(row):
                assert _normalize_response(actual) == _normalize_response(recorded), row["scenario"]
                compared += 1
    assert compared > 50
