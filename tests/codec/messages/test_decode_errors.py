"""Tests the path, offset and text of decoding errors.

See K4 in docs/dev/requirements.md.
UnregisterControllerRequest, the usual sample, is an int32 controller id followed by a tag section.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import (
    DecodeError,
    Message,
    SchemaSet,
)
from kafkaproto.messages import (
    ApiVersionsResponse,
    FetchRequest,
    MetadataRequest,
    MetadataResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from tests.support.codec.definitions import catch_decode_error


class InvalidBytes(NamedTuple):
    """An input, and the error that decoding it must raise."""

    message_class: type[Message]
    version: int
    hex_data: str
    path: str
    """The field that the error names. It is empty if the error concerns the message itself."""
    offset: int
    """The position of the first byte of the invalid part."""
    reason: str


def encode_metadata_response(version: int) -> bytes:
    """Encode four topics, of which the last has one partition with the replicas 7 and 8."""
    partition = MetadataResponsePartition(replica_nodes=[7, 8])
    topics = [MetadataResponseTopic(name=f"t{index}") for index in range(4)]
    topics[3].partitions = [partition]
    return kafkaproto.encode(MetadataResponse(topics=topics), version)


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="",
                path="controller_id",
                offset=0,
                reason="int32 of 4 bytes, but only 0 are left",
            ),
            id="empty",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="000027",
                path="controller_id",
                offset=0,
                reason="but only 3 are left",
            ),
            id="cut inside a number",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00002706",
                path="",
                offset=4,
                reason="no bytes are left",
            ),
            id="cut before the tags",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="0000270600 ffff",
                path="",
                offset=5,
                reason="2 bytes left over",
            ),
            id="bytes left over",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest, version=9, hex_data="02 00 00 00 00", path="topics[0].name", offset=1, reason="null"
            ),
            id="null in a non-nullable field",
        ),
        pytest.param(
            InvalidBytes(MetadataRequest, version=0, hex_data="ffffffff", path="topics", offset=0, reason="null"),
            id="null where the version has none",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest,
                version=0,
                hex_data="00000004 0001 61",
                path="topics",
                offset=0,
                reason="4 elements, but only 3",
            ),
            id="array over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest, version=0, hex_data="7fffffff", path="topics", offset=0, reason="2147483647 elements"
            ),
            id="maximal array length",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest,
                version=0,
                hex_data="033c0c00b6",
                path="topics",
                offset=0,
                reason="54266880 elements, but only 1",
            ),
            id="huge array with one byte left",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest,
                version=9,
                hex_data="ffffffff07 00",
                path="topics",
                offset=0,
                reason="2147483646 elements",
            ),
            id="compact array over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest,
                version=0,
                hex_data="00000001 7fff 61",
                path="topics[0].name",
                offset=4,
                reason="string of 32767 bytes",
            ),
            id="string over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                MetadataRequest,
                version=9,
                hex_data="02 818002" + "61" * 32768 + "00 00 00 00",
                path="topics[0].name",
                offset=1,
                reason="32768",
            ),
            id="string over 32,767",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerResponse,
                version=0,
                hex_data="00000000 0000 05 6162 00",
                path="error_message",
                offset=6,
                reason="of 4 bytes, but only 3",
            ),
            id="compact string over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00000000 808080808000",
                path="",
                offset=4,
                reason="more than 5 bytes",
            ),
            id="varint of six bytes",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00000000" + "80" * 50,
                path="",
                offset=4,
                reason="more than 5 bytes",
            ),
            id="endless varint",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00000000 05 00 00",
                path="",
                offset=4,
                reason="5 tagged fields, but only 2",
            ),
            id="tags over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00000000 01 05 03 6162",
                path="",
                offset=5,
                reason="tag 5 of 3 bytes",
            ),
            id="tag over the bytes left",
        ),
        pytest.param(
            InvalidBytes(
                UnregisterControllerRequest,
                version=0,
                hex_data="00000000 01 05 ffffffff0f",
                path="",
                offset=5,
                reason="claims 4294967295 bytes",
            ),
            id="tag of 4 GiB",
        ),
        pytest.param(
            InvalidBytes(
                ApiVersionsResponse,
                version=3,
                hex_data="0000 01 00000000 01 00 09 02 03 6162 0001 00",
                path="supported_features[0].max_version",
                offset=16,
                reason="int16",
            ),
            id="inside a tagged field",
        ),
    ],
)
def test_decode_error_reports_path_offset_and_reason(case: InvalidBytes) -> None:
    data = bytes.fromhex(case.hex_data)
    error = catch_decode_error(lambda: kafkaproto.decode(case.message_class, case.version, data))
    assert error.path == case.path
    assert error.offset == case.offset
    assert case.reason in error.reason
    location = f"{case.message_class.NAME}.{case.path}".removesuffix(".")
    assert str(error) == f"{location} at offset {case.offset}: {error.reason}"


@pytest.mark.parametrize("version", [1, 8, 12])
def test_path_of_a_truncated_element_includes_array_indexes(version: int) -> None:
    data = encode_metadata_response(version)
    second_replica_offset = data.index(bytes.fromhex("00000007 00000008")) + 4
    truncated = data[: second_replica_offset + 2]
    error = catch_decode_error(lambda: kafkaproto.decode(MetadataResponse, version, truncated))
    assert error.path == "topics[3].partitions[0].replica_nodes[1]"
    assert error.offset == second_replica_offset


@pytest.mark.parametrize(
    ("version", "length_size", "huge_length"), [(1, 4, "7fffffff"), (8, 4, "7fffffff"), (12, 1, "ffffffff07")]
)
def test_path_of_an_oversized_length_ends_at_the_array(version: int, length_size: int, huge_length: str) -> None:
    """An array length is an int32 up to Metadata v8, and a varint in later versions."""
    data = encode_metadata_response(version)
    replicas_offset = data.index(bytes.fromhex("00000007 00000008"))
    length_offset = replicas_offset - length_size
    corrupt = data[:length_offset] + bytes.fromhex(huge_length) + data[replicas_offset:]
    error = catch_decode_error(lambda: kafkaproto.decode(MetadataResponse, version, corrupt))
    assert error.path == "topics[3].partitions[0].replica_nodes"
    assert error.offset == length_offset


@pytest.mark.parametrize(
    ("data", "offset"),
    [pytest.param(b"ab" + bytes(3), 2, id="truncated field"), pytest.param(b"ab", 9, id="past the end")],
)
def test_offsets_count_from_the_start_of_the_data(data: bytes, offset: int) -> None:
    with pytest.raises(DecodeError) as caught:
        kafkaproto.decode_prefix(UnregisterControllerRequest, version=0, data=data, offset=offset)
    assert caught.value.offset == offset


def test_tag_of_another_version_is_rejected() -> None:
    """As in Kafka, a tag that only other versions define does not count as unknown."""
    schema = SchemaSet.bundled().schema("FetchRequest")
    first_flexible_version = schema.flexible_versions.lowest
    tagged_fields = [spec for spec in schema.root.fields if spec.tag is not None]
    tagged_field = next(spec for spec in tagged_fields if spec.versions.lowest > first_flexible_version)
    version = tagged_field.versions.lowest - 1
    tag_section = bytes((1, tagged_field.tag, 0))  # count, tag, size
    untagged_fields = kafkaproto.encode(FetchRequest(), version).removesuffix(b"\0")
    data = untagged_fields + tag_section
    error = catch_decode_error(lambda: kafkaproto.decode(FetchRequest, version, data))
    assert f"tag {tagged_field.tag}, which only other versions have" in error.reason
    assert error.path == ""
    assert error.offset == len(untagged_fields) + 1  # The tag follows the count.


def test_every_truncation_is_an_error_with_an_offset_inside_the_data() -> None:
    data = encode_metadata_response(version=12)
    for size in range(len(data)):
        error = catch_decode_error(lambda size=size: kafkaproto.decode(MetadataResponse, version=12, data=data[:size]))  # type: ignore[misc]
        assert 0 <= error.offset <= size
        assert str(error)


def test_location_is_computed_lazily_and_once() -> None:
    """A server that only closes the connection never pays for locating the error."""
    locate_calls: list[int] = []

    def locate() -> tuple[str, int]:
        locate_calls.append(1)
        return "topics[0]", 7

    error = DecodeError("why", locate, message="Some")
    assert not locate_calls
    assert error.path == "topics[0]"
    assert error.offset == 7
    assert str(error) == "Some.topics[0] at offset 7: why"
    assert locate_calls == [1]
