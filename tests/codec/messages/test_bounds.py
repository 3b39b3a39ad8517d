"""Tests that decoding uses memory in proportion to the size of the input, not to the lengths that it declares.

See K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import DecodeError
from kafkaproto.layout import nodes
from kafkaproto.layout.nodes import MAX_ELEMENTS, MAX_TAGS
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import (
    CreatePartitionsRequest,
    DescribeQuorumRequest,
    MetadataRequest,
    ProduceRequest,
    UnregisterControllerRequest,
)
from kafkaproto.messages.produce_request import PartitionProduceData, TopicProduceData
from tests.codec.messages.memory import measure_peak_memory
from tests.support.codec.definitions import catch_decode_error, encode_varint

FIXED_OVERHEAD = 64 * 1024
"""The bytes that rejecting any input may allocate: the error, its text and a few objects."""

MEMORY_PER_INPUT_BYTE = 400
"""The worst case is an array of two-byte elements, each of which becomes an object with fields."""

NO_TAGS = b"\0"
EMPTY_COMPACT_STRING = b"\x01"
EMPTY_COMPACT_ARRAY = b"\x01"
EMPTY_STRING = b"\0\0"
INT32_ZERO = bytes(4)


class OversizedLength(NamedTuple):
    """A message that ends shortly after a length that it declares."""

    name: str
    version: int
    hex_data: str


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(OversizedLength("MetadataRequest", version=0, hex_data="7fffffff"), id="an array of 2**31 - 1"),
        pytest.param(
            OversizedLength("MetadataRequest", version=12, hex_data="ffffffff0f"), id="a compact array of 2**32 - 2"
        ),
        pytest.param(
            OversizedLength("MetadataRequest", version=12, hex_data="ffffffff07"), id="a compact array of 2**31 - 2"
        ),
        pytest.param(
            OversizedLength("MetadataRequest", version=0, hex_data="033c0c00b6"),
            id="an array of 54 million with one byte left",
        ),
        pytest.param(OversizedLength("MetadataRequest", version=0, hex_data="00000001 7fff"), id="a string of 32,767"),
        pytest.param(
            OversizedLength("AbortTransactionRecord", version=0, hex_data="01 00 05 ffffffff07"),
            id="a compact string of 2**31 - 2",
        ),
        pytest.param(
            OversizedLength("SaslAuthenticateRequest", version=0, hex_data="7fffffff"), id="bytes of 2**31 - 1"
        ),
        pytest.param(
            OversizedLength(
                "ProduceRequest", version=3, hex_data="ffff 0001 00000000 00000001 0001 61 00000001 00000000 7fffffff"
            ),
            id="records of 2**31 - 1",
        ),
        pytest.param(
            OversizedLength("UnregisterControllerRequest", version=0, hex_data="00000000 ffffffff0f"),
            id="2**32 - 1 tags",
        ),
        pytest.param(
            OversizedLength("UnregisterControllerRequest", version=0, hex_data="00000000 01 05 ffffffff07"),
            id="a tag of 2**31 - 1 bytes",
        ),
        pytest.param(
            OversizedLength("UnregisterControllerRequest", version=0, hex_data="00000000 01 05 ffffffff0f"),
            id="a tag of 2**32 - 1 bytes",
        ),
        pytest.param(
            OversizedLength("UnregisterControllerRequest", version=0, hex_data="00000000" + "80" * 64),
            id="a varint without end",
        ),
    ],
)
def test_declared_length_is_not_allocated(case: OversizedLength) -> None:
    def decode_and_format_error() -> str:
        return str(catch_decode_error(lambda: kafkaproto.decode(case.name, case.version, bytes.fromhex(case.hex_data))))

    assert measure_peak_memory(decode_and_format_error) < FIXED_OVERHEAD


def check_decodes_or_fails_within_input(name: str, version: int, data: bytes) -> None:
    try:
        kafkaproto.decode(name, version, data)
    except DecodeError as error:
        assert 0 <= error.offset <= len(data)  # noqa: PT017


@pytest.mark.parametrize("array_length", [b"\x7f\xff\xff\xff", b"\xff\xff\xff\xff\x07"], ids=["int32", "varint"])
def test_every_request_handles_a_maximal_array_length_without_elements(array_length: bytes) -> None:
    bundled = kafkaproto.SchemaSet.bundled()
    request_names = [name for name in bundled.names if name.endswith("Request")]
    for name in request_names:
        for version in bundled.schema(name).valid_versions:
            check_decodes_or_fails_within_input(name, version, array_length)


def encode_compact_array(element: bytes, count: int) -> bytes:
    return encode_varint(count + 1) + element * count


def encode_empty_tags(count: int) -> bytes:
    return encode_varint(count) + b"".join(encode_varint(tag) + b"\0" for tag in range(count))


def encode_empty_names(count: int) -> bytes:
    """Encode a MetadataRequest v0 whose topics have empty names."""
    return count.to_bytes(4, "big") + EMPTY_STRING * count


def encode_empty_topics(count: int) -> bytes:
    """Encode a DescribeQuorumRequest v0 whose topics have neither a name nor partitions."""
    topic = EMPTY_COMPACT_STRING + EMPTY_COMPACT_ARRAY + NO_TAGS
    return encode_compact_array(topic, count) + NO_TAGS


def encode_empty_assignments(count: int) -> bytes:
    """Encode a CreatePartitionsRequest v3 for one topic, whose assignments have no brokers."""
    name_and_partition_count = EMPTY_COMPACT_STRING + INT32_ZERO
    assignments = encode_compact_array(EMPTY_COMPACT_ARRAY + NO_TAGS, count)
    topics = encode_compact_array(name_and_partition_count + assignments + NO_TAGS, count=1)
    timeout_and_validate_only = bytes(5)
    return topics + timeout_and_validate_only + NO_TAGS


@pytest.mark.parametrize(
    ("message_class", "version", "data"),
    [
        pytest.param(DescribeQuorumRequest, 0, encode_empty_topics(count=2000), id="topics of 3 bytes"),
        pytest.param(CreatePartitionsRequest, 3, encode_empty_assignments(count=3000), id="assignments of 2 bytes"),
        pytest.param(MetadataRequest, 0, encode_empty_names(count=3000), id="empty names"),
        pytest.param(UnregisterControllerRequest, 0, INT32_ZERO + encode_empty_tags(count=3000), id="empty tags"),
    ],
)
def test_memory_for_dense_input_is_proportional_to_its_size(message_class, version, data) -> None:
    """Each input has thousands of the smallest possible elements."""
    peak = measure_peak_memory(partial(kafkaproto.decode, message_class, version, data))
    assert peak < FIXED_OVERHEAD + MEMORY_PER_INPUT_BYTE * len(data)


def decode_request_with_tags(count: int) -> UnregisterControllerRequest:
    controller_id = bytes(4)
    return kafkaproto.decode(UnregisterControllerRequest, version=0, data=controller_id + encode_empty_tags(count))


def test_tagged_fields_are_limited_to_ten_thousand() -> None:
    request = decode_request_with_tags(MAX_TAGS)
    assert len(request.unknown_tagged_fields) == MAX_TAGS

    error = catch_decode_error(lambda: decode_request_with_tags(MAX_TAGS + 1))
    assert error.offset == 4  # The tag count follows the int32 controller id.
    assert error.reason == "10001 tagged fields, more than 10000"


def test_arrays_are_limited_to_a_million_elements() -> None:
    data = encode_empty_names(count=MAX_ELEMENTS + 1)
    error = catch_decode_error(lambda: kafkaproto.decode(MetadataRequest, version=0, data=data))
    assert error.path == "topics"
    assert error.reason == "an array of 1000001 elements, more than 1000000"


def takes_bytes(node: nodes.Node) -> bool:
    """Return whether every encoding of the node has at least one byte."""
    match node:
        case nodes.Fixed():
            return node.scalar.size > 0
        case nodes.Struct():
            return node.tags is not None or any(takes_bytes(field.node) for field in node.fields)
        case _:
            # All other nodes start with a length or a null marker.
            return True


def check_array_elements_take_bytes(node: nodes.Node) -> None:
    match node:
        case nodes.Array():
            assert takes_bytes(node.element)
            check_array_elements_take_bytes(node.element)
        case nodes.NullableStruct():
            check_array_elements_take_bytes(node.struct)
        case nodes.Struct():
            tagged_fields = [] if node.tags is None else [tagged.field for tagged in node.tags.fields]
            for field in (*node.fields, *tagged_fields):
                check_array_elements_take_bytes(field.node)


def test_every_bundled_array_element_takes_at_least_one_byte() -> None:
    """Otherwise a few bytes could make the decoder build as many elements as they declare."""
    bundled = kafkaproto.SchemaSet.bundled()
    for name in bundled.names:
        for version in bundled.schema(name).valid_versions:
            check_array_elements_take_bytes(resolve(bundled.schema(name), version).root)


def test_large_field_is_copied_at_most_twice() -> None:
    records = bytes(1024 * 1024)
    partition = PartitionProduceData(index=0, records=records)
    data = kafkaproto.encode(ProduceRequest(topic_data=[TopicProduceData(partition_data=[partition])]), version=13)
    assert measure_peak_memory(lambda: kafkaproto.decode(ProduceRequest, version=13, data=data)) < 2.5 * len(records)
