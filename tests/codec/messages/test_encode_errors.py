"""Tests which values the encoder rejects, and the path and text of its errors.

See K4 in docs/dev/requirements.md.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import (
    EncodeError,
    Message,
    UnknownTag,
    UnsupportedVersionError,
)
from kafkaproto.messages import (
    ApiVersionsResponse,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    MetadataRequest,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.api_versions_response import ApiVersion
from kafkaproto.messages.controller_registration_request import Listener
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.metadata_request import MetadataRequestTopic

MAX_STRING_BYTES = 32767


class InvalidMessage(NamedTuple):
    """A message, and the error that encoding it must raise."""

    message: Message
    version: int
    path: str
    reason: str


def build_create_topics(**fields: object) -> CreateTopicsRequest:
    """Build a request whose second topic has these fields."""
    return CreateTopicsRequest(topics=[CreatableTopic(), CreatableTopic(**fields)])


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            InvalidMessage(
                build_create_topics(name=None),
                version=7,
                path="topics[1].name",
                reason="null, where this version has no null",
            ),
            id="null",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(assignments=None), version=7, path="topics[1].assignments", reason="null, where"
            ),
            id="null array",
        ),
        pytest.param(
            InvalidMessage(MetadataRequest(topics=None), version=0, path="topics", reason="null, where"),
            id="null where only later versions have it",
        ),
        pytest.param(
            InvalidMessage(
                CreateTopicsRequest(topics=[None]), version=7, path="topics[0]", reason="null, expected CreatableTopic"
            ),
            id="null struct",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(num_partitions="1"),
                version=7,
                path="topics[1].num_partitions",
                reason="str is not a valid int32",
            ),
            id="number as text",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(num_partitions=2**31),
                version=7,
                path="topics[1].num_partitions",
                reason="2147483648 is not a valid int32",
            ),
            id="number too large",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(replication_factor=-32769),
                version=7,
                path="topics[1].replication_factor",
                reason="-32769 is not a valid int16",
            ),
            id="number too small",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(num_partitions=1.0),
                version=7,
                path="topics[1].num_partitions",
                reason="1.0 is not a valid int32",
            ),
            id="fraction",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(name=b"x"), version=7, path="topics[1].name", reason="bytes, expected a string"
            ),
            id="text as bytes",
        ),
        pytest.param(
            InvalidMessage(
                CreateTopicsRequest(validate_only=1), version=7, path="validate_only", reason="1 is not a valid bool"
            ),
            id="bool as number",
        ),
        pytest.param(
            InvalidMessage(
                ControllerRegistrationRequest(incarnation_id="x"),
                version=0,
                path="incarnation_id",
                reason="str is not a valid uuid",
            ),
            id="uuid as text",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(configs="x"), version=7, path="topics[1].configs", reason="str, expected a list"
            ),
            id="no list",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(configs=[CreatableTopic()]),
                version=7,
                path="topics[1].configs[0]",
                reason="CreatableTopic, expected",
            ),
            id="the wrong struct",
        ),
        pytest.param(
            InvalidMessage(
                build_create_topics(name="é" * 16384),
                version=7,
                path="topics[1].name",
                reason="a string of 32768 bytes, more than 32767",
            ),
            id="text too long",
        ),
        pytest.param(
            InvalidMessage(
                ControllerRegistrationRequest(listeners=[Listener(port=65536)]),
                version=0,
                path="listeners[0].port",
                reason="65536 is not a valid uint16",
            ),
            id="unsigned beyond 65535",
        ),
        pytest.param(
            InvalidMessage(
                MetadataRequest(topics=[MetadataRequestTopic(unknown_tagged_fields=[UnknownTag(tag=1, data=b"")])]),
                version=8,
                path="topics[0]",
                reason="version 8 has no tag section",
            ),
            id="unknown tags without a tag section",
        ),
    ],
)
def test_encode_error_reports_path_and_reason(case: InvalidMessage) -> None:
    with pytest.raises(EncodeError) as caught:
        kafkaproto.encode(case.message, case.version)
    assert caught.value.path == case.path
    assert case.reason in caught.value.reason
    assert str(caught.value) == f"{case.message.NAME}.{case.path}: {caught.value.reason}"


@pytest.mark.parametrize(
    ("tags", "reason"),
    [
        pytest.param(
            [UnknownTag(tag=2, data=b""), UnknownTag(tag=2, data=b"")], "unknown tag 2 after 2", id="duplicate"
        ),
        pytest.param(
            [UnknownTag(tag=2, data=b""), UnknownTag(tag=1, data=b"")], "unknown tag 1 after 2", id="descending"
        ),
        pytest.param([UnknownTag(tag=-1, data=b"")], "unknown tag -1 after -1", id="negative"),
        pytest.param(
            [UnknownTag(tag=2**31 - 1, data=b"")],
            "unknown tag 2147483647, more than 2147483646",
            id="one above the maximum",
        ),
        pytest.param([UnknownTag(tag=2**40, data=b"")], "more than 2147483646", id="beyond int32"),
        pytest.param(
            [UnknownTag(tag=1, data="text")], "UnknownTag among the unknown tagged fields", id="data is a string"
        ),
        pytest.param([UnknownTag(tag=1, data=5)], "UnknownTag among the unknown tagged fields", id="data is a number"),
        pytest.param([3], "int among the unknown tagged fields", id="element is not a tag"),
        pytest.param(5, "int among the unknown tagged fields", id="not a sequence"),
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
    message = UnregisterControllerResponse(error_message="é" * (MAX_STRING_BYTES // 2) + "a")
    data = kafkaproto.encode(message, version=0)
    assert kafkaproto.decode(UnregisterControllerResponse, version=0, data=data) == message


def test_setting_a_field_that_the_version_lacks_is_an_error() -> None:
    with pytest.raises(UnsupportedVersionError) as caught:
        kafkaproto.encode(MetadataRequest(topics=[], allow_auto_topic_creation=False), version=0)
    assert caught.value.path == "allow_auto_topic_creation"
    assert str(caught.value) == "MetadataRequest.allow_auto_topic_creation: set, but version 0 has no such field"


def test_empty_tuple_is_the_empty_array() -> None:
    """Versions 0 to 2 lack ``supported_features``, and later versions omit that tagged field if it is empty."""
    with_tuple = ApiVersionsResponse(api_keys=(ApiVersion(),), supported_features=())
    with_list = ApiVersionsResponse(api_keys=[ApiVersion()], supported_features=[])
    for version in range(5):
        assert kafkaproto.encode(with_tuple, version) == kafkaproto.encode(with_list, version)
