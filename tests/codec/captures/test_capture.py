"""Tests how frames are recognized, and responses matched to their requests (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import pytest

from kafkaproto.captures.capture import read_capture, read_input
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    MetadataRequest,
    MetadataResponse,
    ProduceRequest,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from tests.codec.captures.dump_samples import REQUEST, RESPONSE
from tests.support.captures.conversations import (
    BUNDLED,
    CLIENT,
    SERVER,
    build_packets,
    encode_request,
    encode_response,
    list_frame_pairs,
)
from tests.support.recordings.captures import load_capture

PROGRAMS_FRAME_COUNT = 2907
"""The number of frames in ``programs.pcap``, according to tests/golden/captures/README.md."""


def test_every_request_of_real_programs_is_found() -> None:
    capture = read_input(BUNDLED, [load_capture("programs.pcap")])
    assert capture.notes == []
    frames = [frame for pair in list_frame_pairs(capture) for frame in pair if frame is not None]
    assert len(frames) == PROGRAMS_FRAME_COUNT
    assert all(exchange.api_key is not None for _, exchange in capture.exchanges)


def test_tls_is_reported() -> None:
    tls_client_hello = bytes.fromhex("16030100050100000100")
    capture = read_capture(BUNDLED, build_packets([tls_client_hello]))
    assert capture.exchanges == []
    assert capture.notes == [f"skipped 1 packet: TLS, which cannot be read ({CLIENT} to {SERVER})"]


def test_other_protocol_is_reported() -> None:
    capture = read_capture(BUNDLED, build_packets([b"GET / HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"]))
    assert capture.exchanges == []
    assert capture.notes == [f"skipped 2 packets: TCP without a recognizable Kafka request ({CLIENT} to {SERVER})"]


def test_responses_are_matched_by_correlation_id() -> None:
    """Produce with acks=0 has no response, and the response to an unsupported ApiVersions version has version 0."""
    produce_request = encode_request(ProduceRequest(acks=0), version=9, correlation_id=1)
    metadata_request = encode_request(MetadataRequest(), version=12, correlation_id=2)
    metadata_response = encode_response(MetadataResponse(), version=12, correlation_id=2)
    versions_request = encode_request(ApiVersionsRequest(), version=4, correlation_id=3)
    versions_rejection = encode_response(
        ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION), version=0, correlation_id=3
    )
    capture = read_capture(
        BUNDLED,
        build_packets([produce_request + metadata_request + versions_request, versions_rejection + metadata_response]),
    )
    assert list_frame_pairs(capture) == [
        (produce_request, None),
        (metadata_request, metadata_response),
        (versions_request, versions_rejection),
    ]
    assert [exchange.answered_version for _, exchange in capture.exchanges] == [None, 12, 0]


def test_raw_sasl_tokens_are_matched_without_a_header() -> None:
    handshake_request = encode_request(SaslHandshakeRequest(mechanism="PLAIN"), version=0, correlation_id=1)
    handshake_response = encode_response(SaslHandshakeResponse(mechanisms=["PLAIN"]), version=0, correlation_id=1)
    token = with_length(b"\0alice\0secret")
    token_response = with_length(b"")
    metadata_request = encode_request(MetadataRequest(), version=12, correlation_id=2)
    metadata_response = encode_response(MetadataResponse(), version=12, correlation_id=2)
    capture = read_capture(
        BUNDLED,
        build_packets(
            [handshake_request, handshake_response, token, token_response, metadata_request, metadata_response]
        ),
    )
    assert list_frame_pairs(capture) == [
        (handshake_request, handshake_response),
        (token, token_response),
        (metadata_request, metadata_response),
    ]
    assert [exchange.api_key for _, exchange in capture.exchanges] == [ApiKey.SASL_HANDSHAKE, None, ApiKey.METADATA]


@pytest.mark.parametrize(
    ("blocks", "pairs"),
    [
        pytest.param([REQUEST], [(REQUEST, None)], id="only a request"),
        pytest.param([RESPONSE], [(None, RESPONSE)], id="only a response"),
        pytest.param([RESPONSE, REQUEST], [(REQUEST, RESPONSE)], id="response before its request"),
    ],
)
def test_frames_are_read_without_packets(blocks, pairs) -> None:
    assert list_frame_pairs(read_input(BUNDLED, blocks)) == pairs


def test_concatenated_frames_are_separated() -> None:
    second = encode_request(MetadataRequest(), version=12, correlation_id=8)
    assert list_frame_pairs(read_input(BUNDLED, [REQUEST + second])) == [(REQUEST, None), (second, None)]


@pytest.mark.parametrize(("frame", "pair"), [(REQUEST, (REQUEST, None)), (RESPONSE, (None, RESPONSE))])
def test_missing_length_prefix_is_added(frame: bytes, pair: tuple[bytes | None, bytes | None]) -> None:
    capture = read_input(BUNDLED, [frame[LENGTH_BYTES:]])
    assert list_frame_pairs(capture) == [pair]
    assert capture.notes == ["added the missing length prefix"]
