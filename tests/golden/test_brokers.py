"""L1: what clients asked a real 4.4.0 broker, sent to a broker's listener of the mock. It answers the same.

Message texts, addresses, epochs and the order of what a hash table holds may differ, and topic ids are each side's own.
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
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.uuids import uuid_from_text
from mockcontroller.controller.controller import Controller
from mockcontroller.listener.server import Server
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.raft import Raft

_FOLDER = Path(__file__).parent / "sessions"
_CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
_CLOSED = "closed"
_CREATE_TOPICS = 19
_SESSION_S = 9
_LISTENER = ListenerConfig("PLAINTEXT", "broker", Address("127.0.0.1", 9092))


def _rows(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in gzip.decompress((_FOLDER / name).read_bytes()).splitlines()]


class _Broker:
    """Node 1 of a mock, which is broker and controller. Each request has a connection of its own."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller
        self._server = Server(controller)
        self._ids: dict[uuid.UUID, uuid.UUID] = {}

    async def answer(self, frame: bytes, key: int, version: int) -> Any:
        """The answer as JSON, or that the connection was closed without one."""
        for theirs, ours in self._ids.items():
            frame = frame.replace(theirs.bytes, ours.bytes)
        client, served = trio.testing.memory_stream_pair()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._server.serve_stream, served, "127.0.0.1:1", _LISTENER)
            await client.send_all(frame)
            answer = await client.receive_some()
            nursery.cancel_scope.cancel()
        if not answer:
            return _CLOSED
        return kafkaproto.to_json(kafkaproto.decode_response(bytes(answer), key, version).body, version)

    async def lose(self, broker_id: int) -> None:
        """That broker is not heard of any more, until its session is over."""
        raft = self.controller.state.raft
        del raft.broker_state.endpoints[broker_id]
        raft.dead.add(broker_id)
        await self.controller.append(PendingBatch.data(NoOpRecord()))
        await trio.sleep(_SESSION_S)
        await trio.testing.wait_all_tasks_blocked()

    def learn(self, expected: Any, found: Any) -> None:
        """Remember which topics are the same."""
        ours = {one["name"]: one for one in found["topics"]}
        for one in expected["topics"]:
            if "topicId" in one:
                self._ids[uuid_from_text(one["topicId"])] = uuid_from_text(ours[one["name"]]["topicId"])


@asynccontextmanager
async def _broker(*others: int) -> AsyncIterator[_Broker]:
    """``others`` are brokers too, of which nothing but their registration is needed."""
    raft = Raft()
    raft.broker_state.endpoints = {one: (Endpoint("PLAINTEXT", "127.0.0.1", 9092),) for one in (1, *others)}
    config = NodeConfig.of(node_id=1, cluster_id=_CLUSTER_ID)
    controller = Controller(config, clock=lambda: 1_800_000_000.0, random=random.Random(1), raft=raft)
    async with trio.open_nursery() as nursery:
        await nursery.start(controller.run)
        await controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", 9093))
        await controller.register_brokers()
        yield _Broker(controller)
        nursery.cancel_scope.cancel()


_DATA_PLANE = {0, 11, 14, 24, 78, 79, 88, 93}
"""APIs that need records or group members, which the mock rejects without validating the request."""
_COORDINATOR_APIS = {8, 9, 10, 13, 15, 42, 47, 65, 69, 77, 89, 90, 92}
"""The recorded broker was not a coordinator yet (errors 15 and 16), while the mock is one from the start.

The broker differential test compares these with a loaded coordinator, except 90 and 92. Their measured responses are in
``tests/unit/broker_role/test_releases.py``.
"""
_VARYING = {"sessionId", "host", "port", "topicId", "leaderEpoch", "finalizedFeaturesEpoch"}
_OWN_WORDS = {"errorMessage", "documentation"}


def _plain(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: _plain(one, key) for key, one in value.items() if key not in _OWN_WORDS}
    if isinstance(value, list):
        return sorted((_plain(one) for one in value), key=lambda one: json.dumps(one, sort_keys=True))
    return "<varies>" if name in _VARYING else value


def _ours(answer: Any) -> Any:
    """A real broker names any broker as the one to ask for changes."""
    return answer if answer == _CLOSED else _plain({**answer, "controllerId": 0})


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


async def test_answers(autojump_clock: trio.testing.MockClock) -> None:
    """One broker, alone; the same with a second one that dies and is unregistered; and users with credentials."""
    rows = _rows("broker-answers.jsonl.gz")
    skip_reasons: Counter[str | None] = Counter()
    for part, others in {"1": (), "2": (2,), "3": ()}.items():
        async with _broker(*others) as broker:
            dead = False
            for row in (one for one in rows if one["case"].split("-")[0] == part):
                if "-dead-" in row["case"] and not dead:
                    dead = True
                    await broker.lose(2)
                found = await broker.answer(bytes.fromhex(row["request"]), row["api"], row["version"])
                if row["api"] == _CREATE_TOPICS:
                    broker.learn(row["answer"], found)
                skip_reason = _find_reason_to_skip(row)
                skip_reasons[skip_reason] += 1
                if skip_reason is None:
                    assert _ours(found) == _ours(row["answer"]), row["case"]
                # What a broker does beside its answer, such as to create a topic, is done before the next request.
                await trio.testing.wait_all_tasks_blocked()
    assert skip_reasons == {None: 192, "data plane": 15, "no coordinator yet": 24}


_LATE = ("b44-confluent-kafka-2.16.2", 5)
"""The real broker had not heard of the new topic yet."""
_OF_ITS_CONTROLLER = 55
"""DescribeQuorum: the real controller was a node of its own."""


@pytest.mark.parametrize("second", [False, True], ids=["first broker", "second broker"])
async def test_sessions_of_client_programs(second: bool, autojump_clock: trio.testing.MockClock) -> None:
    rows = _rows("broker-sessions.jsonl.gz")
    start = next(place for place, row in enumerate(rows) if row["scenario"] == "b44-franz-go")
    rows = rows[start:] if second else rows[:start]
    compared = 0
    async with _broker() as broker:
        for place, row in enumerate(rows):
            one = [row[name] for name in ("conn", "correlation_id")]
            answers = (it for it in rows[place:] if it["direction"] == "response")
            expected = next((it for it in answers if [it["conn"], it["correlation_id"]] == one), None)
            if row["direction"] != "request" or expected is None:
                continue
            key = row["api_key"]
            version = row["api_version"]
            recorded = kafkaproto.to_json(
                kafkaproto.decode_response(bytes.fromhex(expected["hex"]), key, version).body, version
            )
            found = await broker.answer(bytes.fromhex(row["hex"]), key, version)
            if key == _CREATE_TOPICS:
                broker.learn(recorded, found)
            if (row["scenario"], row["correlation_id"]) != _LATE and key != _OF_ITS_CONTROLLER:
                assert _ours(found) == _ours(recorded), row["scenario"]
                compared += 1
    assert compared > 50
