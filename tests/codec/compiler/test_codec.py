"""Tests the compiled codec on unusual input, and its fallback to the slower reference codec.

``encode_with_all`` and ``decode_with_all`` check that all codecs agree. For invalid input, the first returns the error
and the second None. MetadataRequest has fixed-size lengths in version 0, and varint lengths in version 12.

Covers K1, K3, K5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

import kafkaproto
from kafkaproto import DecodeError, UnknownTag
from kafkaproto.backends.reference.codec import ReferenceCodec
from kafkaproto.codec import Codec
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import (
    MetadataRequest,
    UnregisterControllerRequest,
)
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from tests.codec.property.all_paths import decode_with_all, encode_with_all, get_codec

MAX_STRING_BYTES = 32767
TOPIC_ID = bytes(16)
UNREGISTER_BODY = b"\0\0\0\5\0"
"""UnregisterControllerRequest v0: controller id 5, and no tagged fields."""


class CountingCodec(Codec):
    """Counts how often it falls back to the reference codec."""

    reference_uses = 0

    @property
    def reference(self) -> ReferenceCodec:
        self.reference_uses += 1
        return get_codec(self.layout.message, self.layout.version).reference


def make_counting_codec(message_class: type[kafkaproto.Message], version: int) -> CountingCodec:
    return CountingCodec(resolve(message_class.schema(), version), message_class)


def test_reference_codec_locates_an_error_only_on_demand() -> None:
    """A server that only closes the connection does not pay for locating the error."""
    codec = make_counting_codec(MetadataRequest, version=12)
    count_of_two = b"\x03"
    first_topic = TOPIC_ID + b"\x02a\x00"  # The name "a", and no tagged fields.
    truncated = count_of_two + first_topic
    with pytest.raises(DecodeError) as raised:
        codec.decode(truncated)
    error = raised.value
    assert error.brief == "not a valid MetadataRequest"
    assert error.message == "MetadataRequest"
    assert codec.reference_uses == 0
    assert error.path == "topics[1].topic_id"
    assert error.offset == len(truncated)
    assert f"at offset {len(truncated)}" in str(error)
    assert codec.reference_uses == 1, "the location is cached"


def test_ordinary_message_is_encoded_without_the_reference_codec():
    codec = make_counting_codec(MetadataRequest, version=12)
    codec.encode(MetadataRequest(topics=[MetadataRequestTopic(name="é" * 200)]))
    assert codec.reference_uses == 0


def test_unknown_tag_replaces_the_empty_tag_section():
    codec = make_counting_codec(MetadataRequest, version=12)
    plain = MetadataRequest(topics=[MetadataRequestTopic(name="é" * 200)])
    tagged = MetadataRequest(topics=plain.topics, unknown_tagged_fields=[UnknownTag(tag=1, data=b"x")])
    tag_section = b"\x01\x01\x01x"  # count, tag, size, data
    assert codec.encode(tagged) == codec.encode(plain).removesuffix(b"\x00") + tag_section


def test_lone_surrogate_is_replaced_by_the_reference_codec():
    codec = make_counting_codec(MetadataRequest, version=12)
    assert codec.encode(MetadataRequest(topics=[MetadataRequestTopic(name="\ud800")])).count(b"?") == 1
    assert codec.reference_uses == 1


@pytest.mark.parametrize("length", [0, 1, 126, 127, 128, 16382, 16383, 16384, MAX_STRING_BYTES - 1, MAX_STRING_BYTES])
@pytest.mark.parametrize("version", [0, 12])
def test_strings_round_trip_at_varint_length_boundaries(length: int, version: int) -> None:
    message = MetadataRequest(topics=[MetadataRequestTopic(name="a" * length)] * 2)
    data = encode_with_all(message, version)
    assert isinstance(data, bytes)
    result = decode_with_all("MetadataRequest", version, data)
    assert result == (message, len(data))


def test_oversized_string_is_not_encoded() -> None:
    for version in (0, 12):
        message = MetadataRequest(topics=[MetadataRequestTopic(name="a" * (MAX_STRING_BYTES + 1))])
        assert isinstance(encode_with_all(message, version), kafkaproto.EncodeError)


def test_oversized_string_is_not_decoded() -> None:
    # One topic: its id, the compact length of 32,768 bytes, its name, and the remaining fields.
    oversized = b"\x02" + TOPIC_ID + b"\x81\x80\x02" + b"a" * (MAX_STRING_BYTES + 1) + bytes(4)
    assert decode_with_all("MetadataRequest", version=12, data=oversized) is None


@pytest.mark.parametrize("buffer_type", [bytearray, memoryview])
def test_other_buffer_types_are_decoded(buffer_type):
    message = UnregisterControllerRequest(controller_id=5)
    assert kafkaproto.decode(UnregisterControllerRequest, version=0, data=buffer_type(UNREGISTER_BODY)) == message
    prefixed = buffer_type(b"\1" + UNREGISTER_BODY)
    decoded = kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=prefixed, offset=1)
    assert decoded == (message, len(UNREGISTER_BODY))


def test_negative_offset_is_rejected():
    with pytest.raises(ValueError, match="offset"):
        kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=UNREGISTER_BODY, offset=-5)


@pytest.mark.parametrize("offset", [3, 5, 6, 100], ids=["inside", "at the end", "past the end", "far past the end"])
def test_offset_that_leaves_no_complete_message_is_rejected(offset):
    with pytest.raises(DecodeError):
        kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=UNREGISTER_BODY, offset=offset)
