"""Tests the errors for invalid request and response frames.

Most samples are frames of UnregisterController (API key 0x5e), which has only version 0.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import EncodeError, UnknownMessageError, UnsupportedVersionError
from kafkaproto.messages import (
    MetadataRequest,
    RegisterBrokerRecord,
    RequestHeader,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol import frames
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.codec.definitions import catch_decode_error
from tests.support.releases import get_versions

# The length; API key, version, correlation id, client id and tag count; controller id and tag count.
REQUEST = bytes.fromhex("00000015  005e 0000 0000002a 0005 61646d696e 00  00002706 00")
# The length; correlation id and tag count; throttle time, error code, null error message and tag count.
RESPONSE = bytes.fromhex("0000000d  00000001 00  00000000 0000 00 00")
LENGTH_PREFIX_BYTES = 4
UNKNOWN_API_KEY = 95


class InvalidFrame(NamedTuple):
    """A frame, and the error that decoding it must raise. The offset counts from the start of the length prefix."""

    frame: bytes
    path: str
    offset: int
    reason: str


def build_frame(payload: str | bytes) -> bytes:
    return frames.with_length(bytes.fromhex(payload) if isinstance(payload, str) else payload)


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            InvalidFrame(b"", path="length", offset=0, reason="0 bytes, less than a frame's length"), id="nothing"
        ),
        pytest.param(InvalidFrame(b"\0\0", path="length", offset=0, reason="2 bytes, less than"), id="half a length"),
        pytest.param(
            InvalidFrame(b"\0\0\0\0", path="header.request_api_key", offset=4, reason="too short"), id="a length only"
        ),
        pytest.param(
            InvalidFrame(REQUEST[:-1], path="length", offset=0, reason="the length says 21 bytes, 20 follow"),
            id="a length too large",
        ),
        pytest.param(
            InvalidFrame(REQUEST + b"\0", path="length", offset=0, reason="the length says 21 bytes, 22 follow"),
            id="a length too small",
        ),
        pytest.param(
            InvalidFrame(b"\xff\xff\xff\xff", path="length", offset=0, reason="the length says -1 bytes, 0 follow"),
            id="a negative length",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e"),
                path="header.request_api_key",
                offset=4,
                reason="too short for an API key and a version",
            ),
            id="no version",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("03e7 0000 00000000 ffff"), path="header.request_api_key", offset=4, reason="API key 999"
            ),
            id="an unknown key",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("ffff 0000 00000000 ffff"), path="header.request_api_key", offset=4, reason="API key -1"
            ),
            id="a negative key",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0063 00000000 ffff 00"),
                path="header.request_api_version",
                offset=6,
                reason=f"Request has the versions {get_versions('UnregisterControllerRequest')}, not 99",
            ),
            id="a version too new",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("0000 0002 00000000 ffff"),
                path="header.request_api_version",
                offset=6,
                reason=f"versions {get_versions('ProduceRequest')}, not 2",
            ),
            id="a Produce version too old",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("0012 ffff 00000000 ffff"), path="header.request_api_version", offset=6, reason="not -1"
            ),
            id="a negative version",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("0004 0000 00000000 ffff"),
                path="header.request_api_version",
                offset=6,
                reason="versions none, not 0",
            ),
            id="the removed API LeaderAndIsr",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0000 00"),
                path="header.correlation_id",
                offset=8,
                reason="int32 of 4 bytes, but only 1",
            ),
            id="no correlation id",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0000 00000000 7fff 61"),
                path="header.client_id",
                offset=12,
                reason="string of 32767 bytes",
            ),
            id="a client id too long",
        ),
        pytest.param(
            InvalidFrame(build_frame("005e 0000 00000000 ffff"), path="header", offset=14, reason="no bytes are left"),
            id="header tags cut",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0000 00000000 ffff 7f"), path="header", offset=14, reason="127 tagged fields"
            ),
            id="header tags that claim too much",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0000 00000000 ffff 00"),
                path="body.controller_id",
                offset=15,
                reason="only 0 are left",
            ),
            id="no body",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("005e 0000 00000000 ffff 00 00002706"), path="body", offset=19, reason="no bytes are left"
            ),
            id="a body that ends early",
        ),
        pytest.param(
            InvalidFrame(
                build_frame("0003 0000 00000000 ffff 00000001 0005 61"),
                path="body.topics[0].name",
                offset=18,
                reason="string of 5 bytes, but only 1",
            ),
            id="a truncated topic name in Metadata",
        ),
        pytest.param(
            InvalidFrame(
                bytes.fromhex("0000000e 00 32303030303030 0000 30303030"),
                path="header.request_api_version",
                offset=6,
                reason="has the versions",
            ),
            id="ASCII digits as the version",
        ),
    ],
)
def test_invalid_request_reports_path_offset_and_reason(case: InvalidFrame) -> None:
    error = catch_decode_error(lambda: kafkaproto.decode_request(case.frame))
    assert error.path == case.path
    assert error.offset == case.offset
    assert case.reason in error.reason
    assert f"at offset {case.offset}" in str(error)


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


def test_message_of_another_kind_cannot_be_framed() -> None:
    # These calls cache a writer for each message.
    kafkaproto.encode_request(UnregisterControllerRequest(), version=0)
    kafkaproto.encode_response(UnregisterControllerResponse(), version=0, correlation_id=1)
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
        kafkaproto.decode_response(RESPONSE, ApiKey.UNREGISTER_CONTROLLER, version=99)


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


def test_request_class_cannot_decode_a_response() -> None:
    with pytest.raises(UnknownMessageError, match=r"no response MetadataRequest .*it is a message of type request"):
        kafkaproto.decode_response(RESPONSE, MetadataRequest, version=0)
