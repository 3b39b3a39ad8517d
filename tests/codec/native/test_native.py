"""Tests the inputs that the C codec declines by raising `Refused`, and the fallback to the Python codec.

What it reads and writes is compared with the other codecs in tests/codec/property/test_all_paths.py. This covers K3 and
K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from kafkaproto import DecodeError, SchemaSet
from kafkaproto.backends.native import backend
from kafkaproto.errors import Refused
from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TAGS, MAX_TEXT
from kafkaproto.messages import MetadataRequest, UnregisterControllerRequest
from tests.codec.native.c_codec import read_in_c
from tests.codec.property.all_paths import get_codec
from tests.support.codec.definitions import encode_varint

pytestmark = pytest.mark.skipif(backend == "pure", reason="the codec in C was not built, or is turned off")

BODY = UnregisterControllerRequest(controller_id=5)
CORRELATION_ID = 7
FRAME = SchemaSet.bundled().encode_request(BODY, version=0, correlation_id=CORRELATION_ID, client_id="me")


def encode_topic_name(length: int) -> bytes:
    """Encode a MetadataRequest v0 for one topic whose name has this length."""
    topic_count = 1
    return topic_count.to_bytes(4, "big") + length.to_bytes(2, "big") + b"x" * length


def encode_topics(count: int) -> bytes:
    """Encode a MetadataRequest v0 for this many topics."""
    empty_name = bytes(2)
    return count.to_bytes(4, "big") + empty_name * count


def encode_tags(count: int) -> bytes:
    """Encode an ApiVersionsResponse v3 with this many tagged fields."""
    error_code = bytes(2)
    no_api_keys = b"\x01"
    throttle_time = bytes(4)
    empty_unknown_tag = b"\x64\x00"
    return error_code + no_api_keys + throttle_time + encode_varint(count) + empty_unknown_tag * count


@pytest.mark.parametrize(
    ("name", "version", "limit", "build_data"),
    [
        pytest.param("MetadataRequest", 0, MAX_TEXT, encode_topic_name, id="text"),
        pytest.param("MetadataRequest", 0, MAX_ELEMENTS, encode_topics, id="elements"),
        pytest.param("ApiVersionsResponse", 3, MAX_TAGS, encode_tags, id="tags"),
    ],
)
def test_limits_are_those_of_the_layout(
    name: str, version: int, limit: int, build_data: Callable[[int], bytes]
) -> None:
    """``native.h`` repeats the limits of the Python layout, so the two could drift apart."""
    read_in_c(name, version, build_data(limit))
    with pytest.raises(Refused):
        read_in_c(name, version, build_data(limit + 1))


@pytest.mark.parametrize("value", ["text", None, 4])
def test_only_buffers_are_read(value) -> None:
    with pytest.raises(TypeError, match="bytes-like object is required"):
        read_in_c("MetadataRequest", version=0, data=value)


@pytest.mark.parametrize("offset", [-1, 5, 2**62])
def test_offset_outside_the_data_is_rejected(offset: int) -> None:
    native = get_codec("MetadataRequest", version=0).native
    with pytest.raises(Refused):
        native.decode(bytes(4), offset)


def test_truncated_message_raises_decode_error_in_the_public_api() -> None:
    with pytest.raises(DecodeError):
        SchemaSet.bundled().decode(MetadataRequest, 0, bytes(3))


@pytest.fixture
def codec() -> SchemaSet:
    """A schema set that has not decoded any request yet."""
    return SchemaSet(SchemaSet.bundled().definitions)


@pytest.mark.parametrize("buffer_type", [bytes, bytearray, memoryview])
def test_first_and_later_requests_are_decoded_from_any_buffer(codec: SchemaSet, buffer_type: type) -> None:
    """The C codec leaves the first request of an API to the Python codec."""
    first = codec.decode_request(FRAME)
    later = codec.decode_request(buffer_type(FRAME))
    assert first.body == later.body == BODY
    assert first.correlation_id == later.correlation_id == CORRELATION_ID


@pytest.mark.parametrize(
    "invalid_frame",
    [
        pytest.param(b"", id="empty"),
        pytest.param(FRAME[:7], id="truncated header"),
        pytest.param(FRAME[:-1], id="truncated body"),
        pytest.param(FRAME[:4] + b"\x7f\xff" + FRAME[6:], id="unknown API key"),
    ],
)
def test_invalid_request_raises_decode_error(codec: SchemaSet, invalid_frame: bytes) -> None:
    codec.decode_request(FRAME)  # The C codec handles an API only after its first request.
    with pytest.raises(DecodeError):
        codec.decode_request(invalid_frame)
