"""Replays requests recorded at a real 4.4.0 broker against the mock's broker listener, and compares the responses.

Error texts, addresses, epochs, topic ids and the order of lists may differ. ``sessions/README.md`` describes the
recordings. This covers L1 in docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import random
import uuid
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import NoOpRecord
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.controller import Controller
from mockcontroller.listener.server import Server
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.raft import Raft
from tests.golden.sessions.recordings import CLUSTER_ID, find_response, load_recording
from tests.support.mocks.single_streams import serve_stream
from tests.support.recordings.corpora import Row

JsonObject = dict[str, Any]

_BROKER_ID = 1
_SECOND_BROKER_ID = 2
_SESSION_TIMEOUT_S = 9
"""The default of ``broker.session.timeout.ms``."""
_LISTENER = ListenerConfig("PLAINTEXT", "broker", Address("127.0.0.1", 9092))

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
Their measured responses are in ``tests/mock/broker_role/test_releases.py``.
"""
_VARYING = {"sessionId", "host", "port", "topicId", "leaderEpoch", "finalizedFeaturesEpoch"}
_FREE_TEXT = {"errorMessage", "documentation"}

_OTHER_BROKERS_BY_PART = {
    "1": (),  # a sole broker
    "2": (_SECOND_BROKER_ID,),  # a second broker, which dies and is unregistered
    "3": (),  # users with credentials
}
"""The crafted requests were recorded in parts, each on a new cluster. The name of a case starts with its part."""

_STALE_RESPONSE = ("b44-confluent-kafka-2.16.2", 5)
"""The scenario and correlation id of a response that the real broker sent before it knew of a new topic."""
_MIN_COMPARED_RESPONSES = 50
"""Keeps the replay of client sessions from passing by comparing next to nothing."""


class _Broker:
    """A mock node that is both broker and controller. Each request has a connection of its own."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller
        self._server = Server(controller)
        self._topic_ids: dict[uuid.UUID, uuid.UUID] = {}

    async def send(self, frame: bytes, key: int, version: int) -> JsonObject | None:
        """Send a recorded frame, and return the response, or ``None`` if the broker closes the connection."""
        for recorded_id, mock_id in self._topic_ids.items():
            frame = frame.replace(recorded_id.bytes, mock_id.bytes)
        client, server_stream = trio.testing.memory_stream_pair()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(serve_stream, self._server, server_stream, "127.0.0.1:1", _LISTENER)
            await client.send_all(frame)
            response = await client.receive_some()
            nursery.cancel_scope.cancel()
        if not response:
            return None
        return kafkaproto.to_json(kafkaproto.decode_response(bytes(response), key, version).body, version)

    async def expire_broker(self, broker_id: int) -> None:
        """Stop a broker, and wait until its session has expired."""
        raft = self.controller.state.raft
        del raft.broker_state.endpoints[broker_id]
        raft.dead.add(broker_id)
        await self.controller.append(PendingBatch.data(NoOpRecord()))
        await trio.sleep(_SESSION_TIMEOUT_S)
        await trio.testing.wait_all_tasks_blocked()

    def map_topic_ids(self, expected: JsonObject, actual: JsonObject) -> None:
        """Map the topic ids of a recorded CreateTopics response to the mock's, for later requests."""
        mock_topics = {topic["name"]: topic for topic in actual["topics"]}
        for topic in expected["topics"]:
            if "topicId" in topic:
                mock_id = uuid_from_text(mock_topics[topic["name"]]["topicId"])
                self._topic_ids[uuid_from_text(topic["topicId"])] = mock_id


@asynccontextmanager
async def _run_broker(*other_ids: int) -> AsyncIterator[_Broker]:
    """Run the broker. Those in ``other_ids`` are only registered."""
    raft = Raft()
    raft.broker_state.endpoints = {
        broker_id: (Endpoint("PLAINTEXT", "127.0.0.1", port=9092),) for broker_id in (_BROKER_ID, *other_ids)
    }
    config = NodeConfig.of(node_id=_BROKER_ID, cluster_id=CLUSTER_ID)
    controller = Controller(config, clock=lambda: 1_800_000_000.0, random=random.Random(1), raft=raft)
    async with trio.open_nursery() as nursery:
        await nursery.start(controller.run)
        await controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", port=9093))
        await controller.register_brokers()
        yield _Broker(controller)
        nursery.cancel_scope.cancel()


def _normalize(value: object, name: str = "") -> object:
    """Drop the free text of a JSON value, mask its varying fields, and sort its lists."""
    if isinstance(value, dict):
        return {key: _normalize(item, key) for key, item in value.items() if key not in _FREE_TEXT}
    if isinstance(value, list):
        return sorted((_normalize(item) for item in value), key=lambda item: json.dumps(item, sort_keys=True))
    return "<varies>" if name in _VARYING else value


def _normalize_response(response: JsonObject | None) -> object:
    if response is None:
        return None
    # A real broker reports a random broker as the controller.
    return _normalize({**response, "controllerId": 0})


def _list_error_codes(value: object) -> list[int]:
    """Return the error codes at every depth of a response in JSON form."""
    if isinstance(value, list):
        return [code for item in value for code in _list_error_codes(item)]
    if not isinstance(value, dict):
        return []
    own_codes = [value["errorCode"]] if "errorCode" in value else []
    return own_codes + _list_error_codes(list(value.values()))


def _find_reason_to_skip(row: Row) -> str | None:
    """Return why the mock's response is not compared with the recorded one, or ``None`` if it is."""
    if row["api"] in _DATA_PLANE:
        return "data plane"
    coordinator_errors = {ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR}
    if row["api"] in _COORDINATOR_APIS and coordinator_errors.intersection(_list_error_codes(row["answer"])):
        return "no coordinator yet"
    return None


async def _replay_crafted_requests(broker: _Broker, rows: list[Row]) -> None:
    """Send each recorded request, and compare the response unless there is a reason to skip it."""
    first_row_after_death = next((row for row in rows if "-dead-" in row["case"]), None)
    for row in rows:
        if row is first_row_after_death:
            await broker.expire_broker(_SECOND_BROKER_ID)
        recorded = None if row["answer"] == "closed" else row["answer"]
        actual = await broker.send(bytes.fromhex(row["request"]), row["api"], row["version"])
        if row["api"] == ApiKey.CREATE_TOPICS:
            broker.map_topic_ids(recorded, actual)
        if _find_reason_to_skip(row) is None:
            assert _normalize_response(actual) == _normalize_response(recorded), row["case"]
        # Let side effects, such as the creation of a topic, finish before the next request.
        await trio.testing.wait_all_tasks_blocked()


def _load_crafted_requests(part: str) -> list[Row]:
    return [row for row in load_recording("broker-answers") if row["case"].startswith(f"{part}-")]


@pytest.mark.parametrize("part", _OTHER_BROKERS_BY_PART)
async def test_crafted_requests_get_the_recorded_responses(part, autojump_clock):
    async with _run_broker(*_OTHER_BROKERS_BY_PART[part]) as broker:
        await _replay_crafted_requests(broker, _load_crafted_requests(part))


def test_number_of_skipped_responses_does_not_change():
    rows = [row for part in _OTHER_BROKERS_BY_PART for row in _load_crafted_requests(part)]
    skip_reasons = Counter(_find_reason_to_skip(row) or "not skipped" for row in rows)
    assert skip_reasons == {"not skipped": 192, "data plane": 15, "no coordinator yet": 24}


def _is_comparable(request: Row) -> bool:
    # The quorum differs, because the real controller was a separate node.
    if request["api_key"] == ApiKey.DESCRIBE_QUORUM:
        return False
    return (request["scenario"], request["correlation_id"]) != _STALE_RESPONSE


def _load_client_sessions() -> dict[str, list[Row]]:
    """Return the rows by broker. They were recorded at two brokers in turn, and the second began with franz-go."""
    rows = load_recording("broker-sessions")
    second_start = [row["scenario"] for row in rows].index("b44-franz-go")
    return {"first broker": rows[:second_start], "second broker": rows[second_start:]}


def _list_exchanges(rows: list[Row]) -> list[tuple[Row, JsonObject]]:
    """Return each request that got a response, with that response."""
    exchanges = []
    for index, row in enumerate(rows):
        frame = find_response(row, rows[index:])
        if row["direction"] == "request" and frame is not None:
            response = kafkaproto.decode_response(frame, row["api_key"], row["api_version"])
            exchanges.append((row, kafkaproto.to_json(response.body, row["api_version"])))
    return exchanges


@pytest.mark.parametrize("recorded_broker", ["first broker", "second broker"])
async def test_client_sessions_get_the_recorded_responses(recorded_broker, autojump_clock):
    exchanges = _list_exchanges(_load_client_sessions()[recorded_broker])
    assert sum(_is_comparable(request) for request, _ in exchanges) > _MIN_COMPARED_RESPONSES

    async with _run_broker() as broker:
        for request, recorded in exchanges:
            actual = await broker.send(bytes.fromhex(request["hex"]), request["api_key"], request["api_version"])
            if request["api_key"] == ApiKey.CREATE_TOPICS:
                broker.map_topic_ids(recorded, actual)
            if _is_comparable(request):
                assert _normalize_response(actual) == _normalize_response(recorded), request["scenario"]
