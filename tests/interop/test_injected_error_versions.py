"""An injected error in every version that a proxied broker advertises, as Kafka's own classes read it."""

from __future__ import annotations

import json
import socket
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import pytest

from kafkaproto import Message, SchemaSet
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import running
from tests.unit.controller.large_messages import FieldFactories, build_large_message

from .java_programs import run_java
from .kafka_frames import receive_exactly

CODEC = SchemaSet.bundled()
PROGRAM = "ErrorResponses.java"
TIMEOUT_S = 60
REQUEST_ERROR = "UNKNOWN_SERVER_ERROR"
ERRORS = (REQUEST_ERROR, "TOPIC_AUTHORIZATION_FAILED")
"""One error for each level at which a response can carry it."""

API_COUNT = 77
VERSION_COUNT = 282
"""How many a broker of Kafka 4.4.0 advertises in its default configuration, without the exceptions."""

UNSUPPORTED_VERSIONS = {
    "PRODUCE v0-2": "Kafka 4.0 removed them, and a broker advertises them only because librdkafka expects that",
}
"""The advertised versions that Kafka's classes do not support. Every other version can carry an error."""

DIFFERENCES = {
    "FETCH v13-18 responses": "Kafka omits the partitions, so a client that reads only them would miss the error",
    "DESCRIBE_LOG_DIRS v1-2 results": "there is no top-level code, so Kafka's response has no error at all",
    "CREATE_DELEGATION_TOKEN v1-3 principalName": "Kafka names the anonymous user as a filler",
    "CREATE_DELEGATION_TOKEN v1-3 principalType": "the same",
    "CREATE_DELEGATION_TOKEN v3 tokenRequesterPrincipalName": "the same",
    "CREATE_DELEGATION_TOKEN v3 tokenRequesterPrincipalType": "the same",
    "LIST_PARTITION_REASSIGNMENTS v0 topics": "Kafka repeats the requested partitions, which have no error code",
    "DESCRIBE_USER_SCRAM_CREDENTIALS v0 results.user": "Kafka leaves the names empty",
    "RENEW_DELEGATION_TOKEN v1-2 expiryTimestampMs": "-1 for unknown, as in CreateDelegationToken; Kafka leaves 0",
    "EXPIRE_DELEGATION_TOKEN v1-2 expiryTimestampMs": "the same",
    "DESCRIBE_TRANSACTIONS v0 transactionStates.producerEpoch": "-1 for unknown, as in InitProducerId; Kafka leaves 0",
    "READ_SHARE_GROUP_STATE v0 results.partitions.startOffset": "-1 for unknown, as for all offsets; Kafka leaves 0",
    "READ_SHARE_GROUP_STATE_SUMMARY v0-1 results.partitions.startOffset": "the same",
    "READ_SHARE_GROUP_STATE_SUMMARY v0-1 results.partitions.leaderEpoch": "the same",
}
"""The fields in which the response differs from that of ``AbstractRequest.getErrorResponse``, apart from messages."""

FIELD_VALUES = {
    "acks": 1,
    "records": b"",
    "isolation_level": 0,
    "session_id": 0,
    # The codes of TOPIC, LITERAL, READ and ALLOW
    "resource_type": 2,
    "resource_type_filter": 2,
    "pattern_type_filter": 3,
    "resource_pattern_type": 3,
    "operation": 3,
    "permission_type": 3,
    # The broker itself sees these requests. They open a share session, and acknowledge nothing.
    "ShareFetchRequest.member_id": "AAAAAAAAAAAAAAAAAAAAAQ",
    "ShareFetchRequest.share_session_epoch": 0,
    "FetchPartition.acknowledgement_batches": [],
    "ShareFetchRequest.forgotten_topics_data": [],
    "ShareAcknowledgeRequest.member_id": "AAAAAAAAAAAAAAAAAAAAAQ",
    "acknowledge_types": [1],
}
FIELD_FACTORIES: FieldFactories = {name: lambda *_, value=value: value for name, value in FIELD_VALUES.items()}


class Exchange(NamedTuple):
    """A request that triggered a fault, and its response. The frames lack their length."""

    key: ApiKey
    version: int
    error: str
    request: bytes
    response: bytes


class Survey(NamedTuple):
    """The advertised API versions that Kafka's classes lack, and the exchanges of all others."""

    unsupported: list[tuple[ApiKey, int]]
    exchanges: list[Exchange]


def send(connection: socket.socket, body: Message, version: int) -> tuple[bytes, bytes]:
    """Send a request, and return its frame and the response's, without their size prefixes."""
    frame = CODEC.encode_request(body, version, correlation_id=7, client_id="test")
    connection.sendall(frame)
    length = int.from_bytes(receive_exactly(connection, LENGTH_BYTES), "big")
    return frame[LENGTH_BYTES:], receive_exactly(connection, length)


def list_advertised_versions(connection: socket.socket) -> list[tuple[ApiKey, int]]:
    request = ApiVersionsRequest(client_software_name="test", client_software_version="1")
    _, frame = send(connection, request, version=3)
    apis = CODEC.decode_response(with_length(frame), ApiKey.API_VERSIONS, 3).body.api_keys
    return [(ApiKey(api.api_key), version) for api in apis for version in range(api.min_version, api.max_version + 1)]


def build_request(key: ApiKey, version: int) -> Message:
    """Build a request with two items in each array, which exposes a result with an incorrect name or index."""
    return build_large_message(CODEC, CODEC.request(key), version, size=2, factories=FIELD_FACTORIES, nested=True)


def inject(mock, connection: socket.socket, key: ApiKey, version: int, error: str) -> Exchange:
    request = build_request(key, version)
    if key is ApiKey.SHARE_ACKNOWLEDGE:
        # The broker checks the session before the partitions, so open one.
        send(connection, build_request(ApiKey.SHARE_FETCH, version), version)
        request.share_session_epoch = 1
    fault = mock.fault(int(key), version=version, error=error)
    frames = send(connection, request, version)
    fault.remove()
    return Exchange(key, version, error, *frames)


@pytest.fixture(scope="module")
def tools(kafka_tools):
    return kafka_tools("4.4.0")


@pytest.fixture(scope="module")
def survey(tools) -> Survey:
    with (
        running(real_brokers=1, proxy_brokers=True) as mock,
        # A share session ends with its connection, so one connection carries all requests.
        socket.create_connection(parse_addresses(mock.bootstrap_server)[0], TIMEOUT_S) as connection,
    ):
        advertised = list_advertised_versions(connection)
        verdicts = run_java(tools, PROGRAM, [f"supports {key.value} {version}" for key, version in advertised])
        supported = [api for api, verdict in zip(advertised, verdicts, strict=True) if verdict == "true"]
        exchanges = [inject(mock, connection, *api, error) for api in supported for error in ERRORS]
    return Survey([api for api in advertised if api not in supported], exchanges)


def summarize(findings: Iterable[tuple[ApiKey, int, str]]) -> set[str]:
    """Texts such as ``FETCH v13-18 responses``, one for all versions with the same finding."""
    versions = defaultdict(set)
    for key, version, finding in findings:
        versions[key, finding].add(version)
    return {f"{key.name} {format_versions(numbers)} {finding}".strip() for (key, finding), numbers in versions.items()}


def format_versions(versions: set[int]) -> str:
    lowest = min(versions)
    highest = max(versions)
    is_range = lowest < highest and len(versions) == highest - lowest + 1
    return f"v{lowest}-{highest}" if is_range else "v" + ",".join(map(str, sorted(versions)))


def normalize(form: Any) -> Any:
    """The JSON form without error messages, and with sorted arrays, since Kafka's order comes from hash maps."""
    if isinstance(form, dict):
        return {name: normalize(value) for name, value in form.items() if name != "errorMessage"}
    return sorted(map(normalize, form), key=json.dumps) if isinstance(form, list) else form


def find_differences(injected: Any, expected: Any, path: tuple[str, ...] = ()) -> Iterator[str]:
    if isinstance(injected, dict) and isinstance(expected, dict):
        for name in injected.keys() | expected.keys():
            yield from find_differences(injected.get(name), expected.get(name), (*path, name))
    elif isinstance(injected, list) and isinstance(expected, list) and len(injected) == len(expected):
        for pair in zip(injected, expected, strict=True):
            yield from find_differences(*pair, path)
    elif injected != expected:
        yield ".".join(path)


def test_only_the_listed_versions_are_unsupported(survey):
    assert summarize((key, version, "") for key, version in survey.unsupported) == set(UNSUPPORTED_VERSIONS)


def test_kafka_finds_the_injected_error_in_every_version(survey, tools):
    commands = [f"count {exchange.request.hex()} {exchange.response.hex()}" for exchange in survey.exchanges]
    results = zip(survey.exchanges, run_java(tools, PROGRAM, commands), strict=True)
    mismatches = [
        (exchange.key, exchange.version, f"{exchange.error}: {error}")
        for exchange, error in results
        if error != exchange.error
    ]
    assert summarize(mismatches) == set()
    tested = {(exchange.key, exchange.version) for exchange in survey.exchanges}
    assert len({key for key, _ in tested}) == API_COUNT
    assert len(tested) == VERSION_COUNT


def test_injected_response_matches_kafkas_except_for_listed_differences(survey, tools):
    exchanges = [exchange for exchange in survey.exchanges if exchange.error == REQUEST_ERROR]
    bodies = run_java(tools, PROGRAM, [f"reject {exchange.request.hex()} {exchange.error}" for exchange in exchanges])
    differences = []
    for (key, version, _, _, frame), body in zip(exchanges, bodies, strict=True):
        assert not body.startswith("failed"), f"{key.name} v{version}: {body}"
        injected = CODEC.decode_response(with_length(frame), key, version).body
        expected = CODEC.decode(CODEC.response(key), version, bytes.fromhex(body))
        forms = [normalize(CODEC.to_json(response, version)) for response in (injected, expected)]
        differences += [(key, version, path) for path in find_differences(*forms)]
    assert summarize(differences) == set(DIFFERENCES)
