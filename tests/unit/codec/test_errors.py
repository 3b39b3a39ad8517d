"""Tests the path, offset and text of decoding, encoding and version errors (K4)."""

from __future__ import annotations

import copy
import pickle
from collections.abc import Callable

import pytest

import kafkaproto
from kafkaproto import (
    DecodeError,
    EncodeError,
    JsonFormError,
    KafkaProtoError,
    Message,
    SchemaError,
    SchemaSet,
    UnknownMessageError,
    UnknownTag,
    UnsupportedVersionError,
)
from kafkaproto.messages import (
    ApiVersionsResponse,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    FetchRequest,
    MetadataRequest,
    MetadataResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.controller_registration_request import Listener
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from tests.unit.codec.samples import catch_decode_error


def encode_metadata_response(version: int) -> bytes:
    """Encode four topics, of which the last has one partition with the replicas 7 and 8."""
    partition = MetadataResponsePartition(replica_nodes=[7, 8])
    topics = [MetadataResponseTopic(name=f"t{index}") for index in range(4)]
    topics[3].partitions = [partition]
    return kafkaproto.encode(MetadataResponse(topics=topics), version)


INVALID_BYTES: dict[str, tuple[type[Message], int, str, str, int, str]] = {
    # class, version, bytes, path, offset of the field's first byte, reason
    "empty": (UnregisterControllerRequest, 0, "", "controller_id", 0, "int32 of 4 bytes, but only 0 are left"),
    "cut inside a number": (UnregisterControllerRequest, 0, "000027", "controller_id", 0, "but only 3 are left"),
    "cut before the tags": (UnregisterControllerRequest, 0, "00002706", "", 4, "no bytes are left"),
    "bytes left over": (UnregisterControllerRequest, 0, "0000270600 ffff", "", 5, "2 bytes left over"),
    "null in a non-nullable field": (MetadataRequest, 9, "02 00 00 00 00", "topics[0].name", 1, "null"),
    "null where the version has none": (MetadataRequest, 0, "ffffffff", "topics", 0, "null"),
    "array over the bytes left": (MetadataRequest, 0, "00000004 0001 61", "topics", 0, "4 elements, but only 3"),
    "regression, an array of 7fffffff": (MetadataRequest, 0, "7fffffff", "topics", 0, "2147483647 elements"),
    "regression, Metadata v0": (MetadataRequest, 0, "033c0c00b6", "topics", 0, "54266880 elements, but only 1"),
    "compact array over the bytes left": (MetadataRequest, 9, "ffffffff07 00", "topics", 0, "2147483646 elements"),
    "string over the bytes left": (
        MetadataRequest,
        0,
        "00000001 7fff 61",
        "topics[0].name",
        4,
        "string of 32767 bytes",
    ),
    "string over 32,767": (
        MetadataRequest,
        9,
        "02 818002" + "61" * 32768 + "00 00 00 00",
        "topics[0].name",
        1,
        "32768",
    ),
    "compact string over the bytes left": (
        UnregisterControllerResponse,
        0,
        "00000000 0000 05 6162 00",
        "error_message",
        6,
        "of 4 bytes, but only 3",
    ),
    "varint of six bytes": (UnregisterControllerRequest, 0, "00000000 808080808000", "", 4, "more than 5 bytes"),
    "endless varint": (UnregisterControllerRequest, 0, "00000000" + "80" * 50, "", 4, "more than 5 bytes"),
    "tags over the bytes left": (
        UnregisterControllerRequest,
        0,
        "00000000 05 00 00",
        "",
        4,
        "5 tagged fields, but only 2",
    ),
    "tag over the bytes left": (UnregisterControllerRequest, 0, "00000000 01 05 03 6162", "", 5, "tag 5 of 3 bytes"),
    "tag of 4 GiB": (UnregisterControllerRequest, 0, "00000000 01 05 ffffffff0f", "", 5, "claims 4294967295 bytes"),
    "inside a tagged field": (
        ApiVersionsResponse,
        3,
        "0000 01 00000000 01 00 09 02 03 6162 0001 00",
        "supported_features[0].max_version",
        16,
        "int16",
    ),
}


@pytest.mark.parametrize(
    ("message_class", "version", "data", "path", "offset", "reason"), INVALID_BYTES.values(), ids=list(INVALID_BYTES)
)
def test_decode_error_reports_path_offset_and_reason(
    message_class: type[Message], version: int, data: str, path: str, offset: int, reason: str
) -> None:
    error = catch_decode_error(lambda: kafkaproto.decode(message_class, version, bytes.fromhex(data)))
    assert error.path == path
    assert error.offset == offset
    assert reason in error.reason
    location = f"{message_class.NAME}.{path}" if path else message_class.NAME
    assert str(error) == f"{location} at offset {offset}: {error.reason}"


@pytest.mark.parametrize("version", [1, 8, 12])
def test_path_of_a_truncated_element_includes_array_indexes(version: int) -> None:
    data = encode_metadata_response(version)
    replicas_offset = data.index(bytes.fromhex("00000007 00000008"))
    error = catch_decode_error(lambda: kafkaproto.decode(MetadataResponse, version, data[: replicas_offset + 6]))
    assert error.path == "topics[3].partitions[0].replica_nodes[1]"
    assert error.offset == replicas_offset + 4


@pytest.mark.parametrize(
    ("version", "length_size", "huge_length"), [(1, 4, "7fffffff"), (8, 4, "7fffffff"), (12, 1, "ffffffff07")]
)
def test_path_of_an_oversized_length_ends_at_the_array(version: int, length_size: int, huge_length: str) -> None:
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
    data = kafkaproto.encode(FetchRequest(), version)[:-1] + tag_section
    error = catch_decode_error(lambda: kafkaproto.decode(FetchRequest, version, data))
    assert f"tag {tagged_field.tag}, which only other versions have" in error.reason
    assert error.path == ""
    assert error.offset == len(data) - 2


def test_every_truncation_is_an_error_with_an_offset_inside_the_data() -> None:
    data = encode_metadata_response(12)
    for size in range(len(data)):
        error = catch_decode_error(lambda size=size: kafkaproto.decode(MetadataResponse, version=12, data=data[:size]))  # type: ignore[misc]
        assert 0 <= error.offset <= size
        assert str(error)


def build_create_topics(**fields: object) -> CreateTopicsRequest:
    return CreateTopicsRequest(topics=[CreatableTopic(), CreatableTopic(**fields)])  # type: ignore[arg-type]


INVALID_MESSAGES: dict[str, tuple[Message, int, str, str]] = {
    # message, version, path, reason
    "null": (build_create_topics(name=None), 7, "topics[1].name", "null, where this version has no null"),
    "null array": (build_create_topics(assignments=None), 7, "topics[1].assignments", "null, where"),
    "null where only later versions have it": (MetadataRequest(topics=None), 0, "topics", "null, where"),
    "null struct": (CreateTopicsRequest(topics=[None]), 7, "topics[0]", "null, expected CreatableTopic"),  # type: ignore[list-item]
    "number as text": (
        build_create_topics(num_partitions="1"),
        7,
        "topics[1].num_partitions",
        "str is not a valid int32",
    ),
    "number too large": (
        build_create_topics(num_partitions=2**31),
        7,
        "topics[1].num_partitions",
        "2147483648 is not a valid int32",
    ),
    "number too small": (
        build_create_topics(replication_factor=-32769),
        7,
        "topics[1].replication_factor",
        "-32769 is not a valid int16",
    ),
    "number of thousands of digits": (
        build_create_topics(num_partitions=10**5000),
        7,
        "topics[1].num_partitions",
        "int is not a valid int32",
    ),
    "fraction": (build_create_topics(num_partitions=1.0), 7, "topics[1].num_partitions", "1.0 is not a valid int32"),
    "text as bytes": (build_create_topics(name=b"x"), 7, "topics[1].name", "bytes, expected a string"),
    "bool as number": (CreateTopicsRequest(validate_only=1), 7, "validate_only", "1 is not a valid bool"),  # type: ignore[arg-type]
    "uuid as text": (
        ControllerRegistrationRequest(incarnation_id="x"),  # type: ignore[arg-type]
        0,
        "incarnation_id",
        "str is not a valid uuid",
    ),
    "no list": (build_create_topics(configs="x"), 7, "topics[1].configs", "str, expected a list"),
    "the wrong struct": (
        build_create_topics(configs=[CreatableTopic()]),
        7,
        "topics[1].configs[0]",
        "CreatableTopic, expected",
    ),
    "text too long": (
        build_create_topics(name="é" * 16384),
        7,
        "topics[1].name",
        "a string of 32768 bytes, more than 32767",
    ),
    "unsigned beyond 65535": (
        ControllerRegistrationRequest(listeners=[Listener(port=65536)]),
        0,
        "listeners[0].port",
        "65536 is not a valid uint16",
    ),
    "unknown tags without a tag section": (
        MetadataRequest(topics=[MetadataRequestTopic(unknown_tagged_fields=[UnknownTag(tag=1, data=b"")])]),
        8,
        "topics[0]",
        "version 8 has no tag section",
    ),
}


@pytest.mark.parametrize(
    ("message", "version", "path", "reason"), INVALID_MESSAGES.values(), ids=list(INVALID_MESSAGES)
)
def test_encode_error_reports_path_and_reason(message: Message, version: int, path: str, reason: str) -> None:
    with pytest.raises(EncodeError) as caught:
        kafkaproto.encode(message, version)
    assert caught.value.path == path
    assert reason in caught.value.reason
    assert str(caught.value) == f"{message.NAME}.{path}: {caught.value.reason}"


@pytest.mark.parametrize(
    ("tags", "reason"),
    [
        ([UnknownTag(tag=2, data=b""), UnknownTag(tag=2, data=b"")], "unknown tag 2 after 2"),
        ([UnknownTag(tag=2, data=b""), UnknownTag(tag=1, data=b"")], "unknown tag 1 after 2"),
        ([UnknownTag(tag=-1, data=b"")], "unknown tag -1 after -1"),
        ([UnknownTag(2**31 - 1, b"")], "unknown tag 2147483647, more than 2147483646"),
        ([UnknownTag(2**40, b"")], "more than 2147483646"),
        ([UnknownTag(tag=1, data="text")], "UnknownTag among the unknown tagged fields"),  # type: ignore[arg-type]
        ([UnknownTag(tag=1, data=5)], "UnknownTag among the unknown tagged fields"),  # type: ignore[arg-type]
        ([3], "int among the unknown tagged fields"),
        (5, "int among the unknown tagged fields"),
    ],
)
def test_invalid_unknown_tags_are_rejected(tags: list[UnknownTag], reason: str) -> None:
    with pytest.raises(EncodeError) as caught:
        kafkaproto.encode(UnregisterControllerRequest(unknown_tagged_fields=tags), version=0)
    assert caught.value.path == ""
    assert reason in caught.value.reason


def test_defined_tag_is_rejected_among_the_unknown_tags() -> None:
    """ApiVersionsResponse v3 defines tag 1."""
    with pytest.raises(EncodeError, match="unknown tag 1, which this version defines"):
        kafkaproto.encode(ApiVersionsResponse(unknown_tagged_fields=[UnknownTag(tag=1, data=b"")]), version=3)


def test_string_of_maximum_length_round_trips() -> None:
    message = UnregisterControllerResponse(error_message="é" * 16383 + "a")
    data = kafkaproto.encode(message, version=0)
    assert kafkaproto.decode(UnregisterControllerResponse, version=0, data=data) == message


@pytest.mark.parametrize("version", [-1, 1, 99, 32768])
def test_every_entry_point_rejects_an_unsupported_version(version: int) -> None:
    calls: list[Callable[[], object]] = [
        lambda: kafkaproto.encode(UnregisterControllerRequest(), version),
        lambda: kafkaproto.decode(UnregisterControllerRequest, version, bytes.fromhex("0000270600")),
        lambda: kafkaproto.to_json(UnregisterControllerRequest(), version),
        lambda: kafkaproto.from_json(UnregisterControllerRequest, version, {}),
        lambda: kafkaproto.encode_request(UnregisterControllerRequest(), version),
        lambda: kafkaproto.decode_response(bytes.fromhex("000000050000000000"), ApiKey.UNREGISTER_CONTROLLER, version),
    ]
    for call in calls:
        with pytest.raises(UnsupportedVersionError) as caught:
            call()
        assert caught.value.version == version
        assert caught.value.valid == "0"
        assert caught.value.path == ""
        assert f"version {version} is not one of its versions (0)" in str(caught.value)


def test_setting_a_field_that_the_version_lacks_is_an_error() -> None:
    with pytest.raises(UnsupportedVersionError) as caught:
        kafkaproto.encode(MetadataRequest(topics=[], allow_auto_topic_creation=False), version=0)
    assert caught.value.path == "allow_auto_topic_creation"
    assert str(caught.value) == "MetadataRequest.allow_auto_topic_creation: set, but version 0 has no such field"


def test_empty_tuple_is_the_empty_array() -> None:
    """Versions 0 to 2 lack ``supported_features``, and later versions omit that tagged field if it is empty."""
    with_tuple = ApiVersionsResponse(api_keys=(ApiVersion(),), supported_features=())  # type: ignore[arg-type]
    with_list = ApiVersionsResponse(api_keys=[ApiVersion()], supported_features=[])
    for version in range(5):
        assert kafkaproto.encode(with_tuple, version) == kafkaproto.encode(with_list, version)


FAILING_CALLS = [
    lambda: kafkaproto.decode(UnregisterControllerRequest, version=0, data=b""),
    lambda: kafkaproto.decode_request(b"\0\0\0\4abcd"),
    lambda: kafkaproto.encode(build_create_topics(name=None), version=7),
    lambda: kafkaproto.encode(MetadataRequest(allow_auto_topic_creation=False), version=0),
    lambda: kafkaproto.decode("Nothing", version=0, data=b""),
    lambda: kafkaproto.from_json(UnregisterControllerRequest, version=0, value={}),
    lambda: SchemaSet.bundled("nothing"),
]


@pytest.mark.parametrize("call", FAILING_CALLS)
def test_errors_can_be_copied_and_pickled(call: Callable[[], object]) -> None:
    with pytest.raises(KafkaProtoError) as caught:
        call()
    error = caught.value
    for duplicate in (copy.copy(error), pickle.loads(pickle.dumps(error))):
        assert type(duplicate) is type(error)
        assert str(duplicate) == str(error)
        for name in ("path", "offset", "reason", "rule", "file", "field", "line", "version", "valid", "message"):
            assert getattr(duplicate, name, None) == getattr(error, name, None), name


def test_all_errors_derive_from_kafkaproto_error() -> None:
    error_classes = (DecodeError, EncodeError, JsonFormError, SchemaError, UnknownMessageError, UnsupportedVersionError)
    assert all(issubclass(error_class, KafkaProtoError) for error_class in error_classes)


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
