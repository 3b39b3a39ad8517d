"""Injects errors into every API version that a proxied real broker advertises, and has Kafka's classes read them.

``ErrorResponses.java`` defines the commands ``supports``, ``count`` and ``reject``.
"""

from __future__ import annotations

import json
import socket
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import pytest

from kafkaproto import Message, SchemaSet
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from mockcontroller import running
from mockcontroller.exchange.errors import error_response
from tests.support.mocks.large_messages import build_large_message
from tests.support.real_kafka.java_programs import run_java
from tests.support.real_kafka.kafka_frames import receive_exactly
from tests.support.releases import NEWEST

CODEC = SchemaSet.bundled()
PROGRAM = "ErrorResponses.java"
TIMEOUT_S = 60
REQUEST_ERROR = "UNKNOWN_SERVER_ERROR"
ERRORS = (REQUEST_ERROR, "TOPIC_AUTHORIZATION_FAILED")
"""An error of the whole request, and an error of a single topic."""

# What a broker of Kafka 4.4.0 advertises in its default configuration, apart from UNSUPPORTED_VERSIONS.
API_COUNT = 77
VERSION_COUNT = 282

UNSUPPORTED_VERSIONS = {
    "PRODUCE v0-2": "Kafka 4.0 removed them, and a broker advertises them only because librdkafka expects that",
}
"""The advertised versions that Kafka's classes do not support. Every other version can carry an error."""

FILLER_PRINCIPAL = "Kafka names the anonymous user as a filler"
UNKNOWN_NUMBER = "we write -1 for unknown, as other APIs do for such a field; Kafka leaves 0"
DIFFERENCES = {
    "FETCH v13-18 responses": "Kafka omits the partitions, so a client that reads only them would miss the error",
    "DESCRIBE_LOG_DIRS v1-2 results": "there is no top-level code, so Kafka's response has no error at all",
    "CREATE_DELEGATION_TOKEN v1-3 principalName": FILLER_PRINCIPAL,
    "CREATE_DELEGATION_TOKEN v1-3 principalType": FILLER_PRINCIPAL,
    "CREATE_DELEGATION_TOKEN v3 tokenRequesterPrincipalName": FILLER_PRINCIPAL,
    "CREATE_DELEGATION_TOKEN v3 tokenRequesterPrincipalType": FILLER_PRINCIPAL,
    "LIST_PARTITION_REASSIGNMENTS v0 topics": "Kafka repeats the requested partitions, which have no error code",
    "DESCRIBE_USER_SCRAM_CREDENTIALS v0 results.user": "Kafka leaves the names empty",
    "RENEW_DELEGATION_TOKEN v1-2 expiryTimestampMs": UNKNOWN_NUMBER,
    "EXPIRE_DELEGATION_TOKEN v1-2 expiryTimestampMs": UNKNOWN_NUMBER,
    "DESCRIBE_TRANSACTIONS v0 transactionStates.producerEpoch": UNKNOWN_NUMBER,
    "READ_SHARE_GROUP_STATE v0 results.partitions.startOffset": UNKNOWN_NUMBER,
    "READ_SHARE_GROUP_STATE_SUMMARY v0-1 results.partitions.startOffset": UNKNOWN_NUMBER,
    "READ_SHARE_GROUP_STATE_SUMMARY v0-1 results.partitions.leaderEpoch": UNKNOWN_NUMBER,
}
"""The fields in which the response differs from that of ``AbstractRequest.getErrorResponse``, apart from messages."""

FIELD_VALUES = {
    "acks": 1,
    "records": b"",
    "isolation_level": 0,
    "session_id": 0,
    "resource_type": AclResourceType.TOPIC.value,
    "resource_type_filter": AclResourceType.TOPIC.value,
    "pattern_type_filter": PatternType.LITERAL.value,
    "resource_pattern_type": PatternType.LITERAL.value,
    "operation": AclOperation.READ.value,
    "permission_type": AclPermission.ALLOW.value,
    # The broker itself sees these requests. They open a share session, and acknowledge nothing.
    "ShareFetchRequest.member_id": "AAAAAAAAAAAAAAAAAAAAAQ",
    "ShareFetchRequest.share_session_epoch": 0,
    "FetchPartition.acknowledgement_batches": [],
    "ShareFetchRequest.forgotten_topics_data": [],
    "ShareAcknowledgeRequest.member_id": "AAAAAAAAAAAAAAAAAAAAAQ",
    "acknowledge_types": [1],  # ACCEPT
}
"""Valid values for the request fields that cannot take an arbitrary generated value."""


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
    apis = CODEC.decode_response(with_length(frame), ApiKey.API_VERSIONS, version=3).body.api_keys
    return [(ApiKey(api.api_key), version) for api in apis for version in range(api.min_version, api.max_version + 1)]


def make_constant_factory(value):
    return lambda *_: value


def build_request(key: ApiKey, version: int) -> Message:
    """Build a request with two items in each array, which exposes a result with an incorrect name or index."""
    factories = {name: make_constant_factory(value) for name, value in FIELD_VALUES.items()}
    return build_large_message(CODEC, CODEC.request(key), version, size=2, factories=factories, nested=True)


def send_with_injected_error(mock, connection: socket.socket, key: ApiKey, version: int, error: str) -> Exchange:
    request = build_request(key, version)
    if key is ApiKey.SHARE_ACKNOWLEDGE:
        # The broker checks the session before the partitions, so open one.
        send(connection, build_request(ApiKey.SHARE_FETCH, version), version)
        request.share_session_epoch = 1
    fault = mock.fault(int(key), version=version, error=error)
    request_frame, response_frame = send(connection, request, version)
    fault.remove()
    return Exchange(key, version, error, request_frame, response_frame)


@pytest.fixture(scope="module")
def tools(kafka_tools):
    return kafka_tools(NEWEST)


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
        exchanges = [
            send_with_injected_error(mock, connection, key, version, error)
            for key, version in supported
            for error in ERRORS
        ]
    unsupported = [api for api in advertised if api not in supported]
    return Survey(unsupported, exchanges)


def summarize(findings: Iterable[tuple[ApiKey, int, str]]) -> set[str]:
    """Merge the versions of an API that have the same finding into a text such as ``FETCH v13-18 responses``."""
    versions = defaultdict(set)
    for key, version, finding in findings:
        versions[key, finding].add(version)
    return {f"{key.name} {format_versions(numbers)} {finding}".strip() for (key, finding), numbers in versions.items()}


def format_versions(versions: set[int]) -> str:
    lowest = min(versions)
    highest = max(versions)
    is_range = lowest < highest and len(versions) == highest - lowest + 1
    if is_range:
        return f"v{lowest}-{highest}"
    return "v" + ",".join(map(str, sorted(versions)))


def normalize(form: Any) -> Any:
    """The JSON form without error messages, and with sorted arrays, since Kafka's order comes from hash maps."""
    if isinstance(form, dict):
        return {name: normalize(value) for name, value in form.items() if name != "errorMessage"}
    if isinstance(form, list):
        return sorted(map(normalize, form), key=json.dumps)
    return form


def find_differences(injected: Any, expected: Any, path: tuple[str, ...] = ()) -> Iterator[str]:
    """Yield the dotted path of each field in which two JSON values differ."""
    if isinstance(injected, dict) and isinstance(expected, dict):
        for name in injected.keys() | expected.keys():
            yield from find_differences(injected.get(name), expected.get(name), (*path, name))
    elif isinstance(injected, list) and isinstance(expected, list) and len(injected) == len(expected):
        for injected_item, expected_item in zip(injected, expected, strict=True):
            yield from find_differences(injected_item, expected_item, path)
    elif injected != expected:
        yield ".".join(path)


def find_differing_fields(exchange: Exchange, kafka_body: bytes) -> Iterator[str]:
    """Compare the injected response with the body of Kafka's own error response."""
    version = exchange.version
    injected = CODEC.decode_response(with_length(exchange.response), exchange.key, version).body
    expected = CODEC.decode(CODEC.response(exchange.key), version, kafka_body)
    return find_differences(normalize(CODEC.to_json(injected, version)), normalize(CODEC.to_json(expected, version)))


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


def test_errors_are_injected_into_every_supported_version(survey):
    tested = {(exchange.key, exchange.version) for exchange in survey.exchanges}
    assert len({key for key, _ in tested}) == API_COUNT
    assert len(tested) == VERSION_COUNT


def test_injected_response_matches_kafkas_except_for_listed_differences(survey, tools):
    exchanges = [exchange for exchange in survey.exchanges if exchange.error == REQUEST_ERROR]
    bodies = run_java(tools, PROGRAM, [f"reject {exchange.request.hex()} {exchange.error}" for exchange in exchanges])
    differences = []
    for exchange, body in zip(exchanges, bodies, strict=True):
        assert not body.startswith("failed"), f"{exchange.key.name} v{exchange.version}: {body}"
        paths = find_differing_fields(exchange, bytes.fromhex(body))
        differences += [(exchange.key, exchange.version, path) for path in paths]
    assert summarize(differences) == set(DIFFERENCES)


def test_the_mocks_own_rejection_matches_kafkas_except_for_listed_differences(survey, tools):
    """The mock sends such a response, for example, to a request that interrupts authentication."""
    code = ErrorCode.ILLEGAL_SASL_STATE
    exchanges = [exchange for exchange in survey.exchanges if exchange.error == REQUEST_ERROR]
    bodies = run_java(tools, PROGRAM, [f"reject {exchange.request.hex()} {code.name}" for exchange in exchanges])
    differences = []
    for exchange, body in zip(exchanges, bodies, strict=True):
        response = error_response(CODEC, CODEC.decode_request(with_length(exchange.request)), code)
        frame = CODEC.encode_response(response, exchange.version, correlation_id=7)
        rejection = Exchange(exchange.key, exchange.version, code.name, exchange.request, frame[LENGTH_BYTES:])
        paths = find_differing_fields(rejection, bytes.fromhex(body))
        differences += [(exchange.key, exchange.version, path) for path in paths]

    only_injected = {name for name, reason in DIFFERENCES.items() if reason == UNKNOWN_NUMBER}
    assert summarize(differences) == DIFFERENCES.keys() - only_injected - {"FETCH v13-18 responses"}
