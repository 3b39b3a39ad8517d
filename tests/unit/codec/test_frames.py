"""Tests request and response frames: lengths, header versions, trailing bytes and decoding errors."""

from __future__ import annotations

from typing import Any

import pytest

import kafkaproto
from kafkaproto import EncodeError, SchemaSet, UnknownMessageError, UnknownTag, UnsupportedVersionError
from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    MetadataRequest,
    ProduceRequest,
    RegisterBrokerRecord,
    RequestHeader,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.decommission import DecommissionControllerResponse
from kafkaproto.protocol import frames
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.codec.samples import catch_decode_error

BUNDLED = SchemaSet.bundled()
# The length; API key, version, correlation id, client id and tag count; controller id and tag count.
REQUEST = bytes.fromhex("00000015  005e 0000 0000002a 0005 61646d696e 00  00002706 00")
# The length; correlation id and tag count; throttle time, error code, null error message and tag count.
RESPONSE = bytes.fromhex("0000000d  00000001 00  00000000 0000 00 00")
LENGTH_PREFIX_BYTES = 4
UNKNOWN_API_KEY = 95


def build_frame(payload: str | bytes) -> bytes:
    return frames.with_length(bytes.fromhex(payload) if isinstance(payload, str) else payload)


# Each frame, and the path, offset and reason of its error.
INVALID_REQUESTS = {
    "nothing": (b"", "length", 0, "0 bytes, less than a frame's length"),
    "half a length": (b"\0\0", "length", 0, "2 bytes, less than"),
    "a length only": (b"\0\0\0\0", "header.request_api_key", 4, "too short"),
    "a length too large": (REQUEST[:-1], "length", 0, "the length says 21 bytes, 20 follow"),
    "a length too small": (REQUEST + b"\0", "length", 0, "the length says 21 bytes, 22 follow"),
    "a negative length": (b"\xff\xff\xff\xff", "length", 0, "the length says -1 bytes, 0 follow"),
    "no version": (build_frame("005e"), "header.request_api_key", 4, "too short for an API key and a version"),
    "an unknown key": (build_frame("005f 0000 00000000 ffff"), "header.request_api_key", 4, "API key 95"),
    "a negative key": (build_frame("ffff 0000 00000000 ffff"), "header.request_api_key", 4, "API key -1"),
    "a version too new": (
        build_frame("005e 0001 00000000 ffff 00"),
        "header.request_api_version",
        6,
        "UnregisterControllerRequest has the versions 0, not 1",
    ),
    "a version too old": (
        build_frame("0000 0002 00000000 ffff"),
        "header.request_api_version",
        6,
        "versions 3-13, not 2",
    ),
    "a negative version": (build_frame("0012 ffff 00000000 ffff"), "header.request_api_version", 6, "not -1"),
    "a removed api": (build_frame("0004 0000 00000000 ffff"), "header.request_api_version", 6, "versions none, not 0"),
    "no correlation id": (build_frame("005e 0000 00"), "header.correlation_id", 8, "int32 of 4 bytes, but only 1"),
    "a client id too long": (
        build_frame("005e 0000 00000000 7fff 61"),
        "header.client_id",
        12,
        "string of 32767 bytes",
    ),
    "header tags cut": (build_frame("005e 0000 00000000 ffff"), "header", 14, "no bytes are left"),
    "header tags that claim too much": (build_frame("005e 0000 00000000 ffff 7f"), "header", 14, "127 tagged fields"),
    "no body": (build_frame("005e 0000 00000000 ffff 00"), "body.controller_id", 15, "only 0 are left"),
    "a body that ends early": (build_frame("005e 0000 00000000 ffff 00 00002706"), "body", 19, "no bytes are left"),
    "an invalid nested field": (
        build_frame("0003 0000 00000000 ffff 00000001 0005 61"),
        "body.topics[0].name",
        18,
        "string of 5 bytes, but only 1",
    ),
    "regression, a length past the end": (
        bytes.fromhex("0000000e 00 32303030303030 0000 30303030"),
        "header.request_api_version",
        6,
        "has the versions",
    ),
}


@pytest.mark.parametrize(("frame", "path", "offset", "reason"), INVALID_REQUESTS.values(), ids=list(INVALID_REQUESTS))
def test_invalid_request_reports_path_offset_and_reason(frame: bytes, path: str, offset: int, reason: str) -> None:
    error = catch_decode_error(lambda: kafkaproto.decode_request(frame))
    assert error.path == path
    assert error.offset == offset
    assert reason in error.reason
    assert f"at offset {offset}" in str(error)


@pytest.mark.parametrize(
    "start",
    [b"GET / HTTP/1.1\r\n\r\n", bytes.fromhex("16030100c8010000c40303"), b"SSH-2.0-x\r\n"],
    ids=["HTTP", "TLS", "SSH"],
)
def test_other_protocol_is_reported_as_an_invalid_length(start: bytes) -> None:
    assert catch_decode_error(lambda: kafkaproto.decode_request(start)).path == "length"


def test_every_truncated_request_raises_decode_error() -> None:
    payload = REQUEST[LENGTH_PREFIX_BYTES:]
    for size in range(len(payload)):
        catch_decode_error(lambda size=size: kafkaproto.decode_request(build_frame(payload[:size])))  # type: ignore[misc]


def check_request_decodes_or_fails_within_frame(frame: bytes) -> None:
    try:
        kafkaproto.decode_request(frame)
    except kafkaproto.DecodeError as error:
        assert 0 <= error.offset <= len(frame)  # noqa: PT017


def test_request_with_any_changed_byte_decodes_or_raises_decode_error() -> None:
    payload = REQUEST[LENGTH_PREFIX_BYTES:]
    for offset in range(len(payload)):
        for byte in (0, 1, 0x7F, 0x80, 0xFF):
            changed = payload[:offset] + bytes((byte,)) + payload[offset + 1 :]
            check_request_decodes_or_fails_within_frame(build_frame(changed))


def test_trailing_bytes_are_counted() -> None:
    """Kafka ignores them."""
    request = kafkaproto.decode_request(build_frame(REQUEST[LENGTH_PREFIX_BYTES:] + b"more"))
    assert request.body == UnregisterControllerRequest(controller_id=9990)
    assert request.trailing == 4
    frame = build_frame("00000001 00  00000000 0000 00 00  ff")
    response = kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert response.body == UnregisterControllerResponse(error_message=None)
    assert response.trailing == 1


def test_unknown_tags_of_a_header_are_kept() -> None:
    request = kafkaproto.decode_request(build_frame("005e 0000 00000007 ffff 01 09 02 abcd  00000001 00"))
    assert request.header.unknown_tagged_fields == (UnknownTag(tag=9, data=b"\xab\xcd"),)
    assert kafkaproto.encode(request.header, request.header_version).hex() == "005e000000000007ffff010902abcd"


@pytest.mark.parametrize("correlation_id", [0, -1, 2**31 - 1, -(2**31)])
def test_any_int32_is_a_valid_correlation_id(correlation_id: int) -> None:
    frame = kafkaproto.encode_request(UnregisterControllerRequest(), version=0, correlation_id=correlation_id)
    assert kafkaproto.decode_request(frame).correlation_id == correlation_id
    frame = kafkaproto.encode_response(UnregisterControllerResponse(), version=0, correlation_id=correlation_id)
    response = kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0)
    assert response.correlation_id == correlation_id


@pytest.mark.parametrize(("version", "request_header", "response_header"), [(8, 1, 0), (9, 2, 1)])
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
    assert frame == bytes.fromhex("0000000c  00000001  0023 01 00000000 00")


def test_header_version_is_known_for_a_future_version_but_not_for_an_unknown_key() -> None:
    """A server has to read the header to respond with UNSUPPORTED_VERSION."""
    assert BUNDLED.request_header_version(ApiKey.API_VERSIONS, version=99) == 2
    with pytest.raises(UnknownMessageError):
        BUNDLED.request_header_version(UNKNOWN_API_KEY, version=0)


def test_client_id_keeps_its_int16_length() -> None:
    frame = kafkaproto.encode_request(ApiVersionsRequest(), version=3, correlation_id=1, client_id="é")
    assert frame[LENGTH_PREFIX_BYTES:].hex().startswith("00120003000000010002c3a900")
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


def test_message_of_another_kind_cannot_be_framed() -> None:
    for message in (UnregisterControllerResponse(), RegisterBrokerRecord(), RequestHeader()):
        with pytest.raises(EncodeError, match="expected a request"):
            kafkaproto.encode_request(message, version=0)
    with pytest.raises(EncodeError, match="expected a response"):
        kafkaproto.encode_response(UnregisterControllerRequest(), version=0, correlation_id=1)


def test_correlation_id_outside_int32_is_rejected() -> None:
    with pytest.raises(EncodeError) as caught:
        kafkaproto.encode_request(UnregisterControllerRequest(), version=0, correlation_id=2**31)
    assert caught.value.message == "RequestHeader"
    assert caught.value.path == "correlation_id"


def test_response_with_an_unknown_api_key_is_rejected() -> None:
    with pytest.raises(UnknownMessageError):
        kafkaproto.decode_response(RESPONSE, UNKNOWN_API_KEY, version=0)


def test_response_in_an_unknown_version_is_rejected() -> None:
    with pytest.raises(UnsupportedVersionError):
        kafkaproto.decode_response(RESPONSE, ApiKey.UNREGISTER_CONTROLLER, version=1)


@pytest.mark.parametrize(
    ("frame", "path", "offset"),
    [
        pytest.param(RESPONSE[:-1], "length", 0, id="frame"),
        pytest.param(build_frame("0000"), "header.correlation_id", 4, id="header"),
        pytest.param(build_frame("00000001 00 000000"), "body.throttle_time_ms", 9, id="body"),
    ],
)
def test_truncated_response_reports_path_and_offset(frame: bytes, path: str, offset: int) -> None:
    error = catch_decode_error(lambda: kafkaproto.decode_response(frame, ApiKey.UNREGISTER_CONTROLLER, version=0))
    assert error.path == path
    assert error.offset == offset


def test_patched_set_has_its_own_names() -> None:
    patched = SchemaSet.bundled("decommission")
    assert type(patched.decode_request(REQUEST).body).__name__ == "DecommissionControllerRequest"
    assert type(BUNDLED.decode_request(REQUEST).body).__name__ == "UnregisterControllerRequest"


def test_bytearray_and_memoryview_decode_like_bytes() -> None:
    expected = kafkaproto.decode_request(REQUEST)
    buffer_types: list[Any] = [bytearray, memoryview]
    for buffer_type in buffer_types:
        assert kafkaproto.decode_request(buffer_type(REQUEST)) == expected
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


def test_request_class_cannot_decode_a_response() -> None:
    with pytest.raises(UnknownMessageError, match=r"no response MetadataRequest .*it is a message of type request"):
        kafkaproto.decode_response(RESPONSE, MetadataRequest, version=0)
