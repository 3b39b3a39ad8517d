"""K4: a line says what a request asked for, and what came of it."""

from __future__ import annotations

import re
import uuid

import pytest

from kafkaproto import Message, SchemaSet
from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.formatter import ExchangeFormatter
from kafkaproto.constants import METADATA_TOPIC_ID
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
    TopicRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.entries import metadata_batch
from tests.golden.captures import capture
from tests.unit.captures.conversations import answer, packets, request
from tests.unit.contents.rows import all_rows

BUNDLED = SchemaSet.bundled()
ORDERS = uuid.UUID(int=77)


def told(*pairs: tuple[Message, Message, int]) -> list[str]:
    """The lines of these requests and their answers, told in a row."""
    frames = [
        frame
        for number, (asked, came, version) in enumerate(pairs)
        for frame in (request(asked, version, number), answer(came, version, number))
    ]
    teller = ExchangeFormatter(BUNDLED)
    return [
        f"{teller.api(one)}: {teller.asked(one)} → {teller.came(one)}"
        for _, one in read_capture(BUNDLED, packets(frames)).exchanges
    ]


def fetch(topic_id: uuid.UUID, offset: int, records: bytes) -> tuple[Message, Message, int]:
    topic = FetchTopic(topic_id=topic_id, partitions=[FetchPartition(fetch_offset=offset)])
    came = FetchableTopicResponse(topic_id=topic_id, partitions=[PartitionData(records=records)])
    return FetchRequest(topics=[topic]), FetchResponse(responses=[came]), 17


@pytest.mark.parametrize(
    ("asked", "came", "version", "line"),
    [
        (
            UnregisterControllerRequest(controller_id=9990), UnregisterControllerResponse(), 0,
            "UnregisterController: controller_id 9990 → done",
        ),
        (
            UnregisterControllerRequest(controller_id=9990), UnregisterControllerResponse(error_code=136), 0,
            "UnregisterController: controller_id 9990 → CONTROLLER_ID_NOT_REGISTERED",
        ),
        (ListGroupsRequest(), ListGroupsResponse(error_code=9999), 4, "ListGroups:  → error 9999"),
        (
            CreateTopicsRequest(topics=[CreatableTopic(name=name) for name in "abcde"]),
            CreateTopicsResponse(topics=[CreatableTopicResult(name=name, error_code=36) for name in "abcde"]), 7,
            ("CreateTopics: topics a, b, c and 2 more → "
            "a TOPIC_ALREADY_EXISTS, b TOPIC_ALREADY_EXISTS, c TOPIC_ALREADY_EXISTS, …"),
        ),
    ],
)  # fmt: skip
def test_what_was_asked_and_what_came_of_it(asked: Message, came: Message, version: int, line: str) -> None:
    assert told((asked, came, version)) == [line]


def test_records_are_counted_and_those_of_metadata_named() -> None:
    """From these, later lines know the names of topics."""
    records = [(TopicRecord(name="orders", topic_id=ORDERS), 0), (NoOpRecord(), 0), (NoOpRecord(), 0)]
    metadata = metadata_batch(records, base_offset=5, leader_epoch=1, timestamp=0)
    batch = encode_batch([Record(b"a"), Record(b"b", offset=1)])
    assert told(fetch(METADATA_TOPIC_ID, 5, metadata), fetch(ORDERS, 0, batch + batch), fetch(ORDERS, 4, b"")) == [
        (
            "Fetch: topics __cluster_metadata (0 (fetch_offset 5)) → "
            "responses __cluster_metadata (0 (1 TopicRecord, 2 NoOpRecord))"
        ),
        "Fetch: topics orders (0) → responses orders (0 (4 records))",
        "Fetch: topics orders (0 (fetch_offset 4)) → responses orders (0)",
    ]


def test_an_envelope_is_told_by_what_it_holds() -> None:
    within = request(UnregisterControllerRequest(controller_id=9990), 0, 1)[4:]
    came = answer(UnregisterControllerResponse(error_code=136), 0, 1)[4:]
    assert told((EnvelopeRequest(request_data=within), EnvelopeResponse(response_data=came), 0)) == [
        "Envelope: UnregisterController 0: controller_id 9990 → CONTROLLER_ID_NOT_REGISTERED"
    ]


def test_no_secret_is_told() -> None:
    """C8: neither in a line, nor in JSON."""
    config = AlterableConfig(name="ssl.key.password", value="hunter2")
    asked = AlterConfigsRequest(resources=[AlterConfigsResource(resource_type=4, resource_name="1", configs=[config])])
    assert "hunter2" not in told((asked, AlterConfigsResponse(), 2))[0]
    ((_, exchange),) = read_capture(BUNDLED, packets([request(asked, 2, 1)])).exchanges
    teller = ExchangeFormatter(BUNDLED)
    assert "hunter2" not in str(teller.to_json(exchange))
    assert teller.hidden == 1
    assert "hunter2" in str(ExchangeFormatter(BUNDLED, show_secrets=True).to_json(exchange))


def test_the_start_of_a_real_broker_is_told() -> None:
    """Each request has a line that says what it did, and can be opened, with all records that came."""
    exchanges = [one for _, one in read_input(BUNDLED, [capture("broker-start.pcap")]).exchanges]
    teller = ExchangeFormatter(BUNDLED)
    lines = [f"{teller.api(one)} {teller.asked(one)} → {teller.came(one)}" for one in exchanges]
    assert len(lines) == 27
    story = [
        "BrokerRegistration broker_id 1, .* → broker_epoch 43",
        "Fetch .* → .*1 RegisterBrokerRecord",
        "BrokerHeartbeat .*want_fence true → is_caught_up true",
        "Fetch .* → .*1 BrokerRegistrationChangeRecord",
        "BrokerHeartbeat .* → is_caught_up true, is_fenced false",
    ]
    assert re.search(".*".join(story), "\n".join(lines), re.DOTALL)
    # The capture ended within the answer to the last request.
    assert lines[-1].endswith("178 bytes, 109 of them not captured")
    for exchange in exchanges[:-1]:
        request_view, answer_view = teller.explain(exchange)
        assert request_view is not None
        assert answer_view is not None
        assert request_view.fault is None
        assert answer_view.fault is None
        rows = [*all_rows(answer_view.rows)]
        assert sum(row.kind is Kind.RECORD for row in rows) == sum(
            row.kind is Kind.MESSAGE and row.type in ("metadata", "data") for row in rows
        )
