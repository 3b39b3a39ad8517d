"""Replays the recorded sessions of real tools and nodes against the mock (S1, U5 and D13 in docs/dev/requirements.md).

The responses, their absence and the state of the connection must match those of the real controllers. Error texts,
hosts, ports, epochs, offsets, times, UUIDs and the order of features may differ.

A scenario is a list of rows, which ``sessions/README.md`` describes. It has either the traffic of Kafka's own tools and
nodes, or crafted frames together with whether the server then closed the connection.
"""

from __future__ import annotations

import random
import re
import uuid
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from fnmatch import fnmatchcase
from functools import cache

import pytest
import trio
import trio.testing

import kafkaproto
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import ApiVersionsResponse, RegisterBrokerRecord
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.messages.register_broker_record import BrokerFeature
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_facts
from mockcontroller.controller.controller import Controller
from mockcontroller.listener.server import Server
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.options.node import NodeConfig
from mockcontroller.state.raft import NO_LEADER, Raft
from tests.golden.sessions.recordings import find_response, load_recording
from tests.golden.sessions.states import SKIPPED_SCENARIOS, State, find_state
from tests.support.mocks.single_streams import serve_stream
from tests.support.recordings.corpora import Row

_LISTENER = ListenerConfig("CONTROLLER", "controller", Address("127.0.0.1", 29093))
_COMPARED_APIS = {
    ApiKey.SASL_HANDSHAKE,
    ApiKey.API_VERSIONS,
    ApiKey.CREATE_TOPICS,
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.SASL_AUTHENTICATE,
    ApiKey.CREATE_PARTITIONS,
    ApiKey.CREATE_DELEGATION_TOKEN,
    ApiKey.RENEW_DELEGATION_TOKEN,
    ApiKey.EXPIRE_DELEGATION_TOKEN,
    ApiKey.DESCRIBE_DELEGATION_TOKEN,
    ApiKey.ELECT_LEADERS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    ApiKey.ALTER_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
    ApiKey.DESCRIBE_QUORUM,
    ApiKey.UPDATE_FEATURES,
    ApiKey.ENVELOPE,
    ApiKey.DESCRIBE_CLUSTER,
    ApiKey.UNREGISTER_BROKER,
    ApiKey.CONTROLLER_REGISTRATION,
    ApiKey.ASSIGN_REPLICAS_TO_DIRS,
    ApiKey.ADD_RAFT_VOTER,
    ApiKey.REMOVE_RAFT_VOTER,
    ApiKey.UPDATE_RAFT_VOTER,
    ApiKey.UNREGISTER_CONTROLLER,
}
_STATEFUL_APIS = {ApiKey.FETCH, ApiKey.BROKER_HEARTBEAT, ApiKey.ALLOCATE_PRODUCER_IDS}
"""A live node's requests to these APIs contain the epochs and offsets of the real cluster, and cannot be replayed."""
_SCENARIO_COUNT = 170
_MIN_REPLAYED_SCENARIOS = 90
"""Keeps the tests from passing because a filter leaves most scenarios out."""
_TIMEOUT_S = 1
"""The test clock jumps to this timeout as soon as all tasks are blocked."""

_VARYING = {
    "host",
    "port",
    "leaderEpoch",
    "highWatermark",
    "logEndOffset",
    "lastFetchTimestamp",
    "lastCaughtUpTimestamp",
    "replicaDirectoryId",
    "finalizedFeaturesEpoch",
    "endOffset",
}
_SORTED_BY_NAME = {"supportedFeatures", "finalizedFeatures"}

_IGNORED_FIELDS: Mapping[tuple[str, str], str] = {
    ("c44-quorum-status-obs", "observers"): "the observer fetched between the sessions, which isn't recorded",
    ("c42-quorum-status", "observers"): "the observer fetched between the sessions, which isn't recorded",
    ("raw44-envelope-client", "responseData"): "the inner response has the mock's own error text",
}
"""Fields left out of a scenario's comparison, and why."""


@cache
def _load_scenarios() -> dict[str, list[Row]]:
    scenarios: dict[str, list[Row]] = {}
    for row in load_recording("sessions"):
        scenarios.setdefault(row["scenario"], []).append(row)
    return scenarios


def _is_crafted(rows: list[Row]) -> bool:
    """Return whether a scenario consists of crafted frames. Only those record the state of the connection."""
    return any(row["direction"] == "connection" for row in rows)


def _select_compared_apis(rows: list[Row]) -> set[int]:
    # Neither crafted nor unauthorized requests depend on the real cluster's state.
    if _is_crafted(rows) or "auth-" in rows[0]["scenario"]:
        return _COMPARED_APIS | _STATEFUL_APIS
    return _COMPARED_APIS


def _is_replayable(scenario: str) -> bool:
    rows = _load_scenarios()[scenario]
    if find_state(scenario) is None:
        return False
    api_keys = {row.get("api_key") for row in rows if row["direction"] == "request"}
    if api_keys & _select_compared_apis(rows):
        return True
    # Without a response to compare, the state of the connection may still be worth comparing.
    was_closed = any(row.get("state") == "closed" for row in rows)
    has_frame_without_api_key = _is_crafted(rows) and None in api_keys
    return was_closed or has_frame_without_api_key


class _Peers:
    """One memory stream to the server for each recorded connection, opened when it is first used."""

    def __init__(self, controller: Controller, nursery: trio.Nursery) -> None:
        self._controller = controller
        self._nursery = nursery
        self._server = Server(controller)
        self._first_voters = {voter.voter_id for voter in controller.state.live_voters()}
        self._streams: dict[object, trio.abc.Stream] = {}

    def get_stream(self, name: object) -> trio.abc.Stream:
        if name not in self._streams:
            client_stream, server_stream = trio.testing.memory_stream_pair()
            self._nursery.start_soon(serve_stream, self._server, server_stream, f"peer {name}", _LISTENER)
            self._streams[name] = client_stream
        return self._streams[name]

    async def start_new_voter(self, row: Row) -> None:
        """Let the node that a recorded AddRaftVoter names follow the log, since its own fetches are not replayed."""
        if row.get("api_key") != ApiKey.ADD_RAFT_VOTER or _is_crafted(_load_scenarios()[row["scenario"]]):
            return
        body = kafkaproto.decode_request(bytes.fromhex(row["hex"])).body
        self._nursery.start_soon(self._follow_log, body.voter_id, body.voter_directory_id)
        await trio.testing.wait_all_tasks_blocked()

    async def _follow_log(self, replica_id: int, directory_id: uuid.UUID) -> None:
        node = self._controller.state
        while True:
            node.raft.record_fetch(replica_id, directory_id, node.raft.log.end_offset, node.live_voters(), node.now_ms)
            await trio.sleep(_TIMEOUT_S / 4)

    def translate_request(self, row: Row) -> bytes:
        """Return the recorded frame, with the mock's directory id if it names an initial voter."""
        frame = bytes.fromhex(row["hex"])
        if row.get("api_key") != ApiKey.REMOVE_RAFT_VOTER:
            return frame
        body = kafkaproto.decode_request(frame).body
        directory_ids = {voter.voter_id: voter.directory_id for voter in self._controller.state.live_voters()}
        if body.voter_id not in self._first_voters:
            return frame
        return frame.replace(body.voter_directory_id.bytes, directory_ids[body.voter_id].bytes)


@asynccontextmanager
async def _run_mock(state: State) -> AsyncIterator[_Peers]:
    config = NodeConfig.of(**dict(state.options))
    controller = Controller(
        config,
        clock=lambda: 1_800_000_000.0,
        random=random.Random(1),
        dial=_dial_reachable_voter,
        raft=Raft(epoch=state.epoch - 1),  # The controller begins the next epoch when it starts.
    )
    async with trio.open_nursery() as nursery:
        await nursery.start(controller.run)
        has_leader = state.is_leader or state.other_leader_id != NO_LEADER
        if has_leader:
            await controller.register_self(Endpoint("CONTROLLER", "127.0.0.1", port=29093))
        for broker_id, release in state.brokers.items():
            await controller.append(PendingBatch.data(_build_broker_record(broker_id, release)))
        if not state.is_leader:
            controller.resign(state.other_leader_id)
        yield _Peers(controller, nursery)
        nursery.cancel_scope.cancel()


def _build_broker_record(broker_id: int, release: str) -> RegisterBrokerRecord:
    return RegisterBrokerRecord(
        broker_id=broker_id,
        features=[
            BrokerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in release_facts(release).feature_ranges().items()
        ],
    )


async def _dial_reachable_voter(host: str, port: int, seconds: float) -> ApiVersionsResponse:
    """Simulate a reachable new voter, as all of those in the recordings were."""
    await trio.lowlevel.checkpoint()
    return ApiVersionsResponse(supported_features=[SupportedFeatureKey(name="kraft.version", max_version=1)])


def _list_exchanges(rows: list[Row]) -> list[tuple[Row, bytes | None]]:
    """Return the row of each request to replay, with its response frame if it got one."""
    exchanges = []
    for index, row in enumerate(rows):
        if row["direction"] != "request":
            continue
        if not _is_crafted(rows) and row["api_key"] not in _select_compared_apis(rows):
            continue
        expected = find_response(row, rows[index + 1 :])
        if expected is None and not _is_crafted(rows):
            continue  # The recording ends, or goes on elsewhere, before the response.
        exchanges.append((row, expected))
    return exchanges


async def _send_requests(scenario: str, peers: _Peers) -> None:
    """Send a scenario's requests only for their effects on the cluster."""
    for request, _ in _list_exchanges(_load_scenarios()[scenario]):
        stream = peers.get_stream((scenario, request.get("conn")))
        await peers.start_new_voter(request)
        await stream.send_all(peers.translate_request(request))
        await _receive_frame(stream)


async def _replay_and_compare(scenario: str, peers: _Peers) -> None:
    """Send a scenario's requests, and check each response and the state of its connection."""
    rows = _load_scenarios()[scenario]
    for request, expected in _list_exchanges(rows):
        stream = peers.get_stream((scenario, request.get("conn")))
        await peers.start_new_voter(request)
        await stream.send_all(peers.translate_request(request))
        response = await _receive_frame(stream)
        if _is_crafted(rows):
            assert await _probe_connection(stream) == _get_recorded_connection_state(rows)
        if expected is None:
            assert response is None
        elif request["api_key"] in _select_compared_apis(rows):
            assert response is not None
            _check_response(request, actual=response, recorded=expected)


def _get_recorded_connection_state(rows: list[Row]) -> str:
    state = next(row["state"] for row in rows if row["direction"] == "connection")
    return "closed" if state == "closed" else "open"


def _check_response(request: Row, *, actual: bytes, recorded: bytes) -> None:
    ignored_fields = {name for scenario, name in _IGNORED_FIELDS if scenario == request["scenario"]}
    expected = _normalize_response(recorded, request, ignored_fields)
    assert _normalize_response(actual, request, ignored_fields) == expected
    if request["api_key"] == ApiKey.UPDATE_FEATURES:
        # The wording may differ, but it must name everything that Kafka's does (F2 in docs/dev/requirements.md).
        assert _extract_error_details(actual, request) >= _extract_error_details(recorded, request)


async def _receive_frame(stream: trio.abc.Stream) -> bytes | None:
    """Return the server's next frame, or ``None`` if it stays silent or closes the connection."""
    with trio.move_on_after(_TIMEOUT_S):
        return bytes(await stream.receive_some()) or None
    return None


async def _probe_connection(stream: trio.abc.Stream) -> str:
    with trio.move_on_after(_TIMEOUT_S):
        assert await stream.receive_some() == b""
        return "closed"
    return "open"


def _normalize_response(frame: bytes, request: Row, ignored_fields: set[str]) -> dict[str, object]:
    key = request["api_key"]
    version = request["api_version"]
    if key == ApiKey.API_VERSIONS:
        error_code = int.from_bytes(frame[8:10], "big")  # after the length and the correlation id
        if error_code == ErrorCode.UNSUPPORTED_VERSION:
            version = 0  # Kafka sends this error in the version that every client can read.
    response = kafkaproto.decode_response(frame, key, version)
    assert response.trailing == 0
    value = kafkaproto.to_json(response.body, version)
    return {"correlation": response.correlation_id, "body": _normalize(value, ignored_fields)}


def _extract_error_details(frame: bytes, request: Row) -> set[str]:
    """Return the feature names and the numbers (levels, node ids, ranges) in an error message."""
    response = kafkaproto.decode_response(frame, request["api_key"], request["api_version"])
    text = response.body.error_message or ""
    return set(re.findall(r"[a-z.]+\.version|[0-9]+", text))


def _normalize(value: object, ignored_fields: set[str], name: str = "") -> object:
    if isinstance(value, dict):
        return {key: _normalize(item, ignored_fields, key) for key, item in value.items() if key not in ignored_fields}
    if isinstance(value, list):
        items = [_normalize(item, ignored_fields) for item in value]
        return sorted(items, key=lambda item: str(item["name"])) if name in _SORTED_BY_NAME else items
    if name in _VARYING:
        return "<varies>"
    if name == "errorMessage" and value:
        return "<text>"
    return value


def test_every_scenario_is_accounted_for() -> None:
    """Each recorded scenario is replayed or skipped for a stated reason, and each reason is in use."""
    scenarios = list(_load_scenarios())
    assert len(scenarios) == _SCENARIO_COUNT
    skipped = {scenario for scenario in scenarios if find_state(scenario) is None}
    assert skipped
    for pattern in SKIPPED_SCENARIOS:
        assert any(fnmatchcase(scenario, pattern) for scenario in skipped), pattern
    assert sum(_is_replayable(scenario) for scenario in scenarios) >= _MIN_REPLAYED_SCENARIOS


@pytest.mark.parametrize("scenario", [scenario for scenario in _load_scenarios() if _is_replayable(scenario)])
async def test_recorded_requests_get_the_recorded_responses(
    scenario: str, autojump_clock: trio.testing.MockClock
) -> None:
    state = find_state(scenario)
    assert state is not None
    async with _run_mock(state) as peers:
        for prior_scenario in state.prior:
            await _send_requests(prior_scenario, peers)
        await _replay_and_compare(scenario, peers)
