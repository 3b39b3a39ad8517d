"""Explanations of whole frames: the length, the header and the body (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import pytest

import kafkaproto
from kafkaproto import Explanation, SchemaSet
from kafkaproto.messages import MetadataResponse, UnregisterControllerRequest
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES, with_length
from kafkaproto.schema.model import MessageKind
from tests.codec.explanation.row_search import find_gaps, find_row
from tests.support.codec.definitions import catch_decode_error


@pytest.fixture
def frame() -> bytes:
    request = UnregisterControllerRequest(controller_id=9990)
    return kafkaproto.encode_request(request, version=0, correlation_id=7, client_id="me")


def iter_default_messages(kind: MessageKind):
    """Yield a default message and a version, for each version of each bundled schema of that kind."""
    schemas = SchemaSet.bundled()
    names = [name for name in schemas.names if schemas.schema(name).kind is kind]
    for name in names:
        for version in schemas.schema(name).valid_versions:
            yield schemas.message(name)(), version


def check_complete(explanation: Explanation) -> None:
    assert explanation.fault is None, str(explanation)
    assert explanation.rest == b"", str(explanation)
    assert list(find_gaps(explanation)) == [], str(explanation)


def test_request_frame_is_identified_by_its_header(frame: bytes) -> None:
    explanation = kafkaproto.explain_request(frame)
    assert explanation.subject == "request frame of UnregisterControllerRequest, version 0, with header version 2"
    assert find_row(explanation, "length").value == len(frame) - LENGTH_BYTES
    assert find_row(explanation, "header.request_api_key").note == "UNREGISTER_CONTROLLER"
    assert find_row(explanation, "header.client_id").type == "nullable string"
    assert find_row(explanation, "body.controller_id").value == 9990
    assert explanation.fault is None
    assert explanation.rest == b""
    assert list(find_gaps(explanation)) == []


def test_trailing_bytes_of_a_request_are_not_an_error(frame: bytes) -> None:
    payload = frame[LENGTH_BYTES:] + b"\x01\x02\x03"
    longer = with_length(payload)
    explanation = kafkaproto.explain_request(longer)
    assert explanation.fault is None
    assert explanation.rest == b"\x01\x02\x03"
    assert f"after the body, from offset {len(frame)}: 3 bytes" in str(explanation)
    assert kafkaproto.decode_request(longer).trailing == 3


def test_each_prefix_of_a_frame_is_explained_as_far_as_it_goes(frame: bytes) -> None:
    ends = []
    for size in range(len(frame)):
        explanation = kafkaproto.explain_request(frame[:size])
        assert explanation.fault is not None
        assert not list(find_gaps(explanation))
        ends.append(explanation.end)
    assert ends == sorted(ends)
    # No row, or the end of the API version, correlation id, client id, header and controller id.
    assert set(ends) == {0, 8, 12, 16, 17, 21}


@pytest.mark.parametrize(
    ("data", "path", "end"),
    [
        pytest.param("", "length", 0, id="empty"),
        pytest.param("0000", "length", 0, id="truncated length"),
        pytest.param("ffffffff", "length", 0, id="negative length"),
        pytest.param("00000002 005e", "header.request_api_key", 4, id="no version"),
        pytest.param("00000004 7000 0000", "header.request_api_key", 4, id="unknown API"),
        pytest.param("00000004 005e 0009", "header.request_api_version", 6, id="unknown version"),
        pytest.param("00000008 005e 0000 00000007", "header.client_id", 12, id="no client id"),
    ],
)
def test_invalid_frame_reports_the_same_error_as_decoding(data: str, path: str, end: int) -> None:
    """``end`` is the offset after the last row. A frame starts with its length, API key, version and correlation id."""
    frame = bytes.fromhex(data)
    explanation = kafkaproto.explain_request(frame)
    assert explanation.fault is not None
    assert explanation.fault.path == path
    assert explanation.end == end
    error = catch_decode_error(lambda: kafkaproto.decode_request(frame))
    assert error.path == path
    assert error.offset == explanation.fault.offset
    assert error.reason == explanation.fault.reason


@pytest.mark.extended
def test_frame_of_every_request_is_explained_completely() -> None:
    for request, version in iter_default_messages(MessageKind.REQUEST):
        frame = kafkaproto.encode_request(request, version, client_id="é")
        check_complete(kafkaproto.explain_request(frame))


@pytest.mark.extended
def test_frame_of_every_response_is_explained_completely() -> None:
    for response, version in iter_default_messages(MessageKind.RESPONSE):
        frame = kafkaproto.encode_response(response, version, correlation_id=1)
        check_complete(kafkaproto.explain_response(frame, response.schema().api_key, version))


def test_response_frame_shows_header_and_body() -> None:
    frame = kafkaproto.encode_response(MetadataResponse(cluster_id="c"), version=12, correlation_id=-1)
    explanation = kafkaproto.explain_response(frame, ApiKey.METADATA, version=12)
    assert explanation.subject == "response frame of MetadataResponse, version 12, with header version 1"
    assert find_row(explanation, "header.correlation_id").value == -1
    assert find_row(explanation, "body.cluster_id").value == "c"
    assert explanation.fault is None
    assert explanation.rest == b""


def test_overlaid_set_explains_with_its_own_names() -> None:
    schemas = SchemaSet.bundled("decommission")
    explanation = schemas.explain_request(
        kafkaproto.encode_request(UnregisterControllerRequest(controller_id=1), version=0)
    )
    assert explanation.subject.startswith("request frame of DecommissionControllerRequest")
