"""Tests how ``ExchangeFormatter`` presents a request and its response (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import re
import uuid

import pytest

from kafkaproto import Message, SchemaSet
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.common.constants import METADATA_TOPIC_ID, ConfigResourceType
from kafkaproto.explanation.rows import Kind
from kafkaproto.messages import (
    AlterConfigsRequest,
    AlterConfigsResponse,
    CreateTopicsRequest,
    CreateTopicsResponse,
    EnvelopeRequest,
    EnvelopeResponse,
    FetchRequest,
    FetchResponse,
    ListGroupsRequest,
    ListGroupsResponse,
    NoOpRecord,
    ProduceRequest,
    TopicRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.entries import metadata_batch
from tests.codec.contents.rows import walk_rows
from tests.support.captures.conversations import build_packets, encode_request, encode_response
from tests.support.recordings.captures import load_capture

BUNDLED = SchemaSet.bundled()
ORDERS_ID = uuid.UUID(int=77)
LENGTH_PREFIX_BYTES = 4
RECORD_VERSION = 0
ENVELOPE_VERSION = 0
ALTER_CONFIGS_VERSION = 2
FETCH_VERSION = 17
PASSWORD = "hunter2"
"""The value of a sensitive config, which must be hidden (C8 in docs/dev/requirements.md)."""


def format_exchanges(*exchanges: tuple[Message, Message, int]) -> list[str]:
    """Return the lines of consecutive exchanges, each given as a request, a response and their version."""
    frames = []
    for correlation_id, (request_body, response_body, version) in enumerate(exchanges):
        frames.append(encode_request(request_body, version, correlation_id))
        frames.append(encode_response(response_body, version, correlation_id))
    formatter = ExchangeFormatter(BUNDLED)
    return [
        f"{formatter.api(exchange)}: {formatter.summarize_request(exchange)} → {formatter.summarize_response(exchange)}"
        for _, exchange in read_capture(BUNDLED, build_packets(frames)).exchanges
    ]


def build_fetch_exchange(topic_id: uuid.UUID, offset: int, records: bytes) -> tuple[Message, Message, int]:
    topic = FetchTopic(topic_id=topic_id, partitions=[FetchPartition(fetch_offset=offset)])
    response_topic = FetchableTopicResponse(topic_id=topic_id, partitions=[PartitionData(records=records)])
    return FetchRequest(topics=[topic]), FetchResponse(responses=[response_topic]), FETCH_VERSION


@pytest.mark.parametrize(
    ("request_body", "response_body", "version", "line"),
    [
        (
            UnregisterControllerRequest(controller_id=9990),
            UnregisterControllerResponse(),
            0,
            "UnregisterController: controller_id 9990 → done",
        ),
        (
            UnregisterControllerRequest(controller_id=9990),
            UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
            0,
            "UnregisterController: controller_id 9990 → CONTROLLER_ID_NOT_REGISTERED",
        ),
        (ListGroupsRequest(), ListGroupsResponse(error_code=9999), 4, "ListGroups:  → error 9999"),
        (
            CreateTopicsRequest(topics=[CreatableTopic(name=name) for name in "abcde"]),
            CreateTopicsResponse(
                topics=[CreatableTopicResult(name=name, error_code=ErrorCode.TOPIC_ALREADY_EXISTS) for name in "abcde"]
            ),
            7,
            (
                "CreateTopics: topics a, b, c and 2 more → "
                "a TOPIC_ALREADY_EXISTS, b TOPIC_ALREADY_EXISTS, c TOPIC_ALREADY_EXISTS, …"
            ),
        ),
    ],
    ids=["success", "known error by name", "unknown error by code", "long lists are cut after three items"],
)
def test_line_summarizes_request_and_result(
    request_body: Message, response_body: Message, version: int, line: str
) -> None:
    assert format_exchanges((request_body, response_body, version)) == [line]


def test_records_are_counted_and_metadata_records_are_listed_by_type() -> None:
    """A TopicRecord also supplies the name that later lines show for its topic id."""
    messages = [TopicRecord(name="orders", topic_id=ORDERS_ID), NoOpRecord(), NoOpRecord()]
    records = [(message, RECORD_VERSION) for message in messages]
    metadata = metadata_batch(records, base_offset=5, leader_epoch=1, timestamp=0)
    batch = encode_batch([Record(b"a"), Record(b"b", offset=1)])
    assert format_exchanges(
        build_fetch_exchange(METADATA_TOPIC_ID, offset=5, records=metadata),
        build_fetch_exchange(ORDERS_ID, offset=0, records=batch + batch),
        build_fetch_exchange(ORDERS_ID, offset=4, records=b""),
    ) == [
        (
            "Fetch: topics __cluster_metadata (0 (fetch_offset 5)) → "
            "responses __cluster_metadata (0 (1 TopicRecord, 2 NoOpRecord))"
        ),
        "Fetch: topics orders (0) → responses orders (0 (4 records))",
        "Fetch: topics orders (0 (fetch_offset 4)) → responses orders (0)",
    ]


def test_envelope_is_summarized_by_its_contents() -> None:
    rejection = UnregisterControllerResponse(error_code=ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
    request_frame = encode_request(UnregisterControllerRequest(controller_id=9990), version=0, correlation_id=1)
    response_frame = encode_response(rejection, version=0, correlation_id=1)
    request = EnvelopeRequest(request_data=request_frame[LENGTH_PREFIX_BYTES:])
    response = EnvelopeResponse(response_data=response_frame[LENGTH_PREFIX_BYTES:])
    lines = format_exchanges((request, response, ENVELOPE_VERSION))
    assert lines == ["Envelope: UnregisterController 0: controller_id 9990 → CONTROLLER_ID_NOT_REGISTERED"]


def build_password_request():
    config = AlterableConfig(name="ssl.key.password", value=PASSWORD)
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="1", configs=[config])
    return AlterConfigsRequest(resources=[resource])


def build_password_exchange():
    frame = encode_request(build_password_request(), ALTER_CONFIGS_VERSION, correlation_id=1)
    ((_, exchange),) = read_capture(BUNDLED, build_packets([frame])).exchanges
    return exchange


def test_line_hides_secrets() -> None:
    (line,) = format_exchanges((build_password_request(), AlterConfigsResponse(), ALTER_CONFIGS_VERSION))
    assert PASSWORD not in line


def test_json_hides_and_counts_secrets() -> None:
    formatter = ExchangeFormatter(BUNDLED)
    assert PASSWORD not in str(formatter.to_json(build_password_exchange()))
    assert formatter.hidden == 1


def test_json_shows_secrets_on_request() -> None:
    formatter = ExchangeFormatter(BUNDLED, show_secrets=True)
    assert PASSWORD in str(formatter.to_json(build_password_exchange()))


def read_broker_start():
    """Return the 27 recorded exchanges in which real broker 1 starts, and gets broker epoch 43.

    The recording ends 109 bytes before the end of the last response.
    """
    return [exchange for _, exchange in read_input(BUNDLED, [load_capture("broker-start.pcap")]).exchanges]


def test_every_exchange_of_a_real_broker_start_is_summarized() -> None:
    exchanges = read_broker_start()
    formatter = ExchangeFormatter(BUNDLED)
    lines = [
        f"{formatter.api(exchange)} {formatter.summarize_request(exchange)} → {formatter.summarize_response(exchange)}"
        for exchange in exchanges
    ]
    assert len(lines) == 27
    expected_patterns = [
        "BrokerRegistration broker_id 1, .* → broker_epoch 43",
        "Fetch .* → .*1 RegisterBrokerRecord",
        "BrokerHeartbeat .*want_fence true → is_caught_up true",
        "Fetch .* → .*1 BrokerRegistrationChangeRecord",
        "BrokerHeartbeat .* → is_caught_up true, is_fenced false",
    ]
    assert re.search(".*".join(expected_patterns), "\n".join(lines), re.DOTALL)
    assert lines[-1].endswith("178 bytes, 109 of them not captured")


def test_complete_exchanges_of_a_real_broker_start_are_explained_with_all_records() -> None:
    *complete_exchanges, _truncated = read_broker_start()
    formatter = ExchangeFormatter(BUNDLED)
    for exchange in complete_exchanges:
        request_view, response_view = formatter.explain(exchange)
        assert request_view is not None
        assert response_view is not None
        assert request_view.fault is None
        assert response_view.fault is None
        rows = [*walk_rows(response_view.rows)]
        record_rows = [row for row in rows if row.kind is Kind.RECORD]
        decoded_rows = [row for row in rows if row.kind is Kind.MESSAGE and row.type in ("metadata", "data")]
        assert len(record_rows) == len(decoded_rows)


@pytest.mark.parametrize(("acks", "outcome"), [(0, "no response expected"), (1, "no answer"), (-1, "no answer")])
def test_produce_without_a_response_shows_whether_one_is_expected(acks: int, outcome: str) -> None:
    frame = encode_request(ProduceRequest(acks=acks), version=10, correlation_id=1)
    ((_, exchange),) = read_capture(BUNDLED, build_packets([frame])).exchanges
    formatter = ExchangeFormatter(BUNDLED)
    assert formatter.summarize_request(exchange) == f"acks {acks}"
    assert formatter.summarize_response(exchange) == outcome
    assert formatter.to_json(exchange)["answer"] == "no answer"


def test_line_shows_a_node_id_of_zero() -> None:
    exchange = (UnregisterControllerRequest(controller_id=0), UnregisterControllerResponse(), 0)
    assert format_exchanges(exchange) == ["UnregisterController: controller_id 0 → done"]
