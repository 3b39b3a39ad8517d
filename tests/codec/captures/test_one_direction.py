"""Without a TCP handshake, a response is not taken for a request, although it may begin like one."""

from __future__ import annotations

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.captures.conversations import is_exact_request
from kafkaproto.messages import ProduceResponse, SaslAuthenticateResponse
from kafkaproto.messages.produce_response import PartitionProduceResponse, TopicProduceResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.schema.model import MessageKind
from tests.support.captures.builders import build_one_direction, number_packets
from tests.support.captures.conversations import BUNDLED, encode_request, encode_response, list_frame_pairs
from tests.support.codec.traffic import build_batch, build_produce_exchange

BROKER = Address("10.0.0.1", 9092)
BROKER_ON_HIGH_PORT = Address("10.0.0.1", 50000)
CLIENT = Address("10.0.0.7", 40000)

REQUEST, RESPONSE, VERSION = build_produce_exchange(build_batch(records=1))
IDS_THAT_READ_AS_VERSIONS = range(REQUEST.schema().valid_versions.highest + 7)


def read_pairs(frames: list[bytes], source: Address, target: Address) -> list[tuple[bytes | None, bytes | None]]:
    return list_frame_pairs(read_capture(BUNDLED, number_packets(build_one_direction(frames, source, target))))


@pytest.mark.parametrize("broker", [BROKER, BROKER_ON_HIGH_PORT], ids=str)
def test_captured_produce_response_is_a_response(broker: Address) -> None:
    for correlation_id in IDS_THAT_READ_AS_VERSIONS:
        frame = encode_response(RESPONSE, VERSION, correlation_id)
        assert read_pairs([frame], broker, CLIENT) == [(None, frame)]


def test_pasted_produce_response_is_a_response() -> None:
    for correlation_id in IDS_THAT_READ_AS_VERSIONS:
        frame = encode_response(RESPONSE, VERSION, correlation_id)
        for block in (frame, frame[LENGTH_BYTES:]):
            assert list_frame_pairs(read_input(BUNDLED, [block])) == [(None, frame)]


def test_response_that_is_also_a_valid_request_without_a_client_id_is_a_response() -> None:
    frame = encode_response(SaslAuthenticateResponse(), version=1, correlation_id=2)
    assert is_exact_request(BUNDLED, frame)
    assert read_pairs([frame], BROKER, CLIENT) == [(None, frame)]


def test_response_in_several_packets_is_not_a_request() -> None:
    partitions = [PartitionProduceResponse(index=index) for index in range(100)]
    response = ProduceResponse(responses=[TopicProduceResponse(name="orders", partition_responses=partitions)])
    assert read_pairs([encode_response(response, VERSION, correlation_id=1)], BROKER, CLIENT) == []


@pytest.mark.parametrize("broker", [BROKER, BROKER_ON_HIGH_PORT], ids=str)
@pytest.mark.parametrize("trailing_bytes", [b"", b"\0\0"])
def test_request_is_recognized_on_any_port(broker: Address, trailing_bytes: bytes) -> None:
    frame = with_length(encode_request(REQUEST, VERSION, correlation_id=1)[LENGTH_BYTES:] + trailing_bytes)
    assert read_pairs([frame], CLIENT, broker) == [(frame, None)]


@pytest.mark.extended
@pytest.mark.parametrize("client_id", ["rdkafka", "adminclient-1"])
@pytest.mark.parametrize(("versions_ahead", "trailing_bytes"), [(1, b""), (0, b"\0")], ids=["newer", "trailing"])
def test_request_of_each_api_with_a_client_id_is_a_request(client_id, versions_ahead, trailing_bytes) -> None:
    for schema in BUNDLED.definitions.values():
        if schema.kind is not MessageKind.REQUEST or not schema.valid_versions:
            continue
        version = schema.valid_versions.highest
        valid = BUNDLED.encode_request(BUNDLED.message(schema.name)(), version, correlation_id=1, client_id=client_id)
        frame = with_length(valid[4:6] + (version + versions_ahead).to_bytes(2) + valid[8:] + trailing_bytes)
        assert read_pairs([frame], CLIENT, BROKER) == [(frame, None)], schema.name
        assert list_frame_pairs(read_input(BUNDLED, [frame])) == [(frame, None)], schema.name


def test_request_in_several_packets_is_recognized() -> None:
    frame = encode_request(build_produce_exchange(build_batch(records=20)).request, VERSION, correlation_id=1)
    assert read_pairs([frame], CLIENT, BROKER) == [(frame, None)]
