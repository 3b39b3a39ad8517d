"""Tests request and response frames: lengths, header versions and trailing bytes.

Most samples are frames of UnregisterController (API key 0x5e), which has only version 0.
"""

from __future__ import annotations

import pytest

import kafkaproto
from kafkaproto import SchemaSet, UnknownMessageError, UnknownTag
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    MetadataRequest,
    ProduceRequest,
    RequestHeader,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.decommission import DecommissionControllerResponse
from kafkaproto.protocol import frames
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.releases import get_versions

BUNDLED = SchemaSet.bundled()
# The length; API key, version, correlation id, client id and tag count; controller id and tag count.
REQUEST = bytes.fromhex("00000015  005e 0000 0000002a 0005 61646d696e 00  00002706 00")
# The length; correlation id and tag count; throttle time, error code, null error message and tag count.
RESPONSE = bytes.fromhex("0000000d  00000001 00  00000000 0000 00 00")
LENGTH_PREFIX_BYTES = 4
UNKNOWN_API_KEY = 95
CONTROLLER_ID = 0x2706
"""The controller id in `REQUEST`."""


def build_frame(payload: str | bytes) -> bytes:
    return frames.with_length(bytes.fromhex(payload) if isinstance(payload, str) else payload)


def test_bytes_after_a_request_are_counted() -> None:
    """Kafka ignores them."""
    request = kafkaproto.decode_request(build_frame(REQUEST[LENGTH_PREFIX_BYTES:] + b"more"))
    assert request.body == UnregisterControllerRequest(controller_id=CONTROLLER_ID)
    assert request.trailing == 4


def test_bytes_after_a_response_are_counted() -> None:
    frame = build_frame(RESPONSE[LENGTH_PREFIX_BYTES:] + b"\xff")
    response = kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert response.body == UnregisterControllerResponse(error_message=None)
    assert response.trailing == 1


def test_unknown_tags_of_a_header_are_kept() -> None:
    tag_section = "01 09 02 abcd"  # count, tag, size, data
    header = bytes.fromhex(f"005e 0000 00000007 ffff {tag_section}")
    body = kafkaproto.encode(UnregisterControllerRequest(controller_id=1), version=0)
    request = kafkaproto.decode_request(build_frame(header + body))
    assert request.header.unknown_tagged_fields == (UnknownTag(tag=9, data=b"\xab\xcd"),)
    assert kafkaproto.encode(request.header, request.header_version) == header


@pytest.mark.parametrize("correlation_id", [0, -1, 2**31 - 1, -(2**31)])
def test_any_int32_is_a_valid_correlation_id(correlation_id: int) -> None:
    frame = kafkaproto.encode_request(UnregisterControllerRequest(), version=0, correlation_id=correlation_id)
    assert kafkaproto.decode_request(frame).correlation_id == correlation_id
    frame = kafkaproto.encode_response(UnregisterControllerResponse(), version=0, correlation_id=correlation_id)
    response = kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert response.correlation_id == correlation_id


@pytest.mark.parametrize(
    ("version", "request_header", "response_header"),
    [pytest.param(8, 1, 0, id="last inflexible version"), pytest.param(9, 2, 1, id="first flexible version")],
)
def test_only_flexible_versions_have_flexible_headers(version: int, request_header: int, response_header: int) -> None:
    assert BUNDLED.request_header_version(ApiKey.METADATA, version) == request_header
    assert BUNDLED.response_header_version(ApiKey.METADATA, version) == response_header


def test_api_versions_response_always_has_header_version_0() -> None:
    """A client must be able to read the header before it knows the server's versions (KIP-511)."""
    assert [BUNDLED.request_header_version(ApiKey.API_VERSIONS, version) for version in range(5)] == [1, 1, 1, 2, 2]
    assert [BUNDLED.response_header_version(ApiKey.API_VERSIONS, version) for version in range(5)] == [0, 0, 0, 0, 0]
    frame = kafkaproto.encode_response(
        ApiVersionsResponse(error_code=ErrorCode.UNSUPPORTED_VERSION), version=4, correlation_id=1
    )
    # The length; correlation id without a tag count; error code, empty API list, throttle time and tag count.
    assert frame == bytes.fromhex("0000000c  00000001  0023 01 00000000 00")


def test_header_version_is_known_for_a_future_version_but_not_for_an_unknown_key() -> None:
    """A server has to read the header to respond with UNSUPPORTED_VERSION."""
    assert BUNDLED.request_header_version(ApiKey.API_VERSIONS, version=99) == get_versions("RequestHeader").highest
    with pytest.raises(UnknownMessageError):
        BUNDLED.request_header_version(UNKNOWN_API_KEY, version=0)


def test_client_id_keeps_its_int16_length() -> None:
    frame = kafkaproto.encode_request(ApiVersionsRequest(), version=3, correlation_id=1, client_id="é")
    # API key, version, correlation id, length of the client id, its UTF-8 bytes, and tag count.
    header = bytes.fromhex("0012 0003 00000001 0002 c3a9 00")
    assert frame[LENGTH_PREFIX_BYTES:].startswith(header)
    assert kafkaproto.decode_request(frame).client_id == "é"


def test_client_id_is_null_by_default() -> None:
    request = kafkaproto.decode_request(kafkaproto.encode_request(MetadataRequest(), version=12))
    assert request.client_id is None
    assert request.header_version == 2
    assert request.api_key == ApiKey.METADATA
    assert request.api_version == 12


def test_header_can_be_decoded_without_the_body() -> None:
    assert frames.peek(REQUEST) == (ApiKey.UNREGISTER_CONTROLLER, 0)
    header, start = BUNDLED.decode_request_header(REQUEST, header_version=2)
    assert header == RequestHeader(
        request_api_key=ApiKey.UNREGISTER_CONTROLLER, request_api_version=0, correlation_id=42, client_id="admin"
    )
    body_size = 5
    assert start == len(REQUEST) - body_size

    # Version 1 ends before the header's tag count.
    older, start = BUNDLED.decode_request_header(REQUEST, header_version=1)
    assert older == header
    assert start == len(REQUEST) - body_size - 1


def test_overlay_decodes_a_request_into_its_own_class() -> None:
    patched = SchemaSet.bundled("decommission")
    assert type(patched.decode_request(REQUEST).body).__name__ == "DecommissionControllerRequest"
    assert type(BUNDLED.decode_request(REQUEST).body).__name__ == "UnregisterControllerRequest"


@pytest.mark.parametrize("buffer_type", [bytearray, memoryview])
def test_buffer_decodes_like_bytes(buffer_type) -> None:
    assert kafkaproto.decode_request(buffer_type(REQUEST)) == kafkaproto.decode_request(REQUEST)
    buffer = buffer_type(kafkaproto.encode(ProduceRequest(), version=13))
    assert kafkaproto.decode(ProduceRequest, version=13, data=buffer) == ProduceRequest()


def test_response_class_can_replace_the_api_key() -> None:
    frame = kafkaproto.encode_response(
        UnregisterControllerResponse(error_code=ErrorCode.NOT_CONTROLLER), version=0, correlation_id=7
    )
    for data in (frame, build_frame(frame[LENGTH_PREFIX_BYTES:] + b"more")):
        by_key = kafkaproto.decode_response(data, api_key=ApiKey.UNREGISTER_CONTROLLER, version=0)
        assert kafkaproto.decode_response(data, UnregisterControllerResponse, version=0) == by_key

    explained_by_class = kafkaproto.explain_response(frame, UnregisterControllerResponse, version=0)
    explained_by_key = kafkaproto.explain_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert str(explained_by_class) == str(explained_by_key)


def test_response_class_of_an_overlay_is_the_class_of_the_body() -> None:
    response = kafkaproto.decode_response(RESPONSE, DecommissionControllerResponse, version=0)
    assert type(response.body) is DecommissionControllerResponse
