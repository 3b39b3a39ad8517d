"""Tests the conversion of messages to and from Kafka's JSON form, and its errors.

See K3 in docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import math
import uuid
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto import EncodeError, JsonFormError, Message, UnknownTag
from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaproto.message_codec import codec_of
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    ApiVersionsResponse,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    DescribeClientQuotasResponse,
    FetchResponse,
    FetchSnapshotResponse,
    KRaftVersionRecord,
    MetadataRequest,
    SaslAuthenticateRequest,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.describe_client_quotas_response import EntryData, ValueData
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.messages.fetch_snapshot_response import PartitionSnapshot, TopicSnapshot

SAMPLE_UUID = uuid.UUID(bytes=bytes(range(16)))


class InvalidJson(NamedTuple):
    """A JSON value, and the error that converting it must raise. An empty path means the whole message."""

    message_class: type[Message]
    version: int
    value: object
    path: str
    reason: str


def test_integers_uuids_booleans_and_arrays_round_trip() -> None:
    message = ControllerRegistrationRequest(controller_id=1, incarnation_id=SAMPLE_UUID, zk_migration_ready=True)
    assert kafkaproto.to_json(message, version=0) == {
        "controllerId": 1,
        "incarnationId": "AAECAwQFBgcICQoLDA0ODw",
        "zkMigrationReady": True,
        "listeners": [],
        "features": [],
    }
    value = kafkaproto.to_json(message, version=0)
    assert kafkaproto.from_json(ControllerRegistrationRequest, version=0, value=value) == message


def test_names_only_change_their_first_letter() -> None:
    assert kafkaproto.to_json(KRaftVersionRecord(kraft_version=1), version=0) == {"version": 0, "kRaftVersion": 1}


def test_bytes_are_padded_base64() -> None:
    message = SaslAuthenticateRequest(auth_bytes=b"\xfb\xff")
    assert kafkaproto.to_json(message, version=2) == {"authBytes": "+/8="}
    assert kafkaproto.from_json(SaslAuthenticateRequest, version=2, value={"authBytes": "+/8="}) == message


@pytest.mark.parametrize(
    ("number", "json_value"), [(math.inf, "Infinity"), (-math.inf, "-Infinity"), (1.5, 1.5), (-0.0, -0.0)]
)
def test_floats_round_trip_with_infinities_as_strings(number: float, json_value: object) -> None:
    message = DescribeClientQuotasResponse(entries=[EntryData(values=[ValueData(key="k", value=number)])])
    value = kafkaproto.to_json(message, version=1)
    assert json.loads(json.dumps(value))["entries"][0]["values"] == [{"key": "k", "value": json_value}]
    assert kafkaproto.from_json(DescribeClientQuotasResponse, version=1, value=value) == message


def test_nan_and_integers_are_read_as_floats() -> None:
    value: dict[str, object] = {"throttleTimeMs": 0, "errorCode": 0, "errorMessage": None}
    value |= {"entries": [{"entity": [], "values": [{"key": "a", "value": "NaN"}, {"key": "b", "value": 2}]}]}
    message = kafkaproto.from_json(DescribeClientQuotasResponse, version=1, value=value)
    assert message.entries is not None
    nan, two = message.entries[0].values
    assert math.isnan(nan.value)
    assert isinstance(two.value, float)
    assert kafkaproto.to_json(message, version=1) == value


def test_tagged_fields_are_absent_at_their_default() -> None:
    assert "zkMigrationReady" not in kafkaproto.to_json(ApiVersionsResponse(), version=3)
    json_value = kafkaproto.to_json(ApiVersionsResponse(finalized_features_epoch=5), version=3)
    assert json_value == {"errorCode": 0, "apiKeys": [], "throttleTimeMs": 0, "finalizedFeaturesEpoch": 5}
    assert kafkaproto.from_json(ApiVersionsResponse, version=3, value=json_value).finalized_features_epoch == 5


def test_fields_that_the_version_lacks_are_absent() -> None:
    assert kafkaproto.to_json(MetadataRequest(topics=[]), version=0) == {"topics": []}
    assert kafkaproto.to_json(MetadataRequest(), version=4) == {"topics": [], "allowAutoTopicCreation": True}


def test_unknown_tags_are_omitted() -> None:
    message = UnregisterControllerRequest(controller_id=1, unknown_tagged_fields=(UnknownTag(tag=7, data=b"x"),))
    assert kafkaproto.to_json(message, version=0) == {"controllerId": 1}


@pytest.mark.parametrize(
    "topics",
    [
        pytest.param([], id="no partitions"),
        pytest.param([TopicSnapshot(partitions=[PartitionSnapshot(unaligned_records=None)])], id="null records"),
    ],
)
def test_message_without_records_round_trips(topics: list[TopicSnapshot]) -> None:
    """As in Kafka's converter, records may be null in JSON even if they are not nullable on the wire."""
    message = FetchSnapshotResponse(topics=topics)
    value = kafkaproto.to_json(message, version=0)
    assert kafkaproto.from_json("FetchSnapshotResponse", version=0, value=value) == message


def test_uuid_is_22_characters() -> None:
    assert uuid_to_text(uuid.UUID(int=0)) == "A" * 22
    assert uuid_from_text("A" * 22) == uuid.UUID(int=0)
    assert uuid_from_text(uuid_to_text(SAMPLE_UUID)) == SAMPLE_UUID


@pytest.mark.parametrize("text", ["", "A" * 21, "A" * 23, "A" * 21 + "!", "é" * 22, "A" * 20 + "=="])
def test_invalid_uuid_text_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="not a UUID of 22"):
        uuid_from_text(text)


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            InvalidJson(UnregisterControllerRequest, version=0, value=[], path="", reason="a list, expected an object"),
            id="no object",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value=None,
                path="",
                reason="null, where this version has no null",
            ),
            id="null",
        ),
        pytest.param(
            InvalidJson(UnregisterControllerRequest, version=0, value={}, path="controllerId", reason="missing"),
            id="missing key",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": 1, "id": 2},
                path="id",
                reason="version 0 has no such field",
            ),
            id="unknown key",
        ),
        pytest.param(
            InvalidJson(
                MetadataRequest,
                version=0,
                value={"topics": [], "allowAutoTopicCreation": True},
                path="allowAutoTopicCreation",
                reason="version 0 has no such field",
            ),
            id="key of another version",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": "1"},
                path="controllerId",
                reason="a string, expected an integer",
            ),
            id="text as number",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": 1.0},
                path="controllerId",
                reason="a number, expected an integer",
            ),
            id="fraction",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": True},
                path="controllerId",
                reason="true or false, expected",
            ),
            id="bool as number",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": 2**31},
                path="controllerId",
                reason="outside int32",
            ),
            id="out of range",
        ),
        pytest.param(
            InvalidJson(
                UnregisterControllerRequest,
                version=0,
                value={"controllerId": 10**5000},
                path="controllerId",
                reason="outside int32",
            ),
            id="thousands of digits",
        ),
        pytest.param(
            InvalidJson(MetadataRequest, version=0, value={"topics": [None]}, path="topics[0]", reason="null, where"),
            id="null in an array",
        ),
        pytest.param(
            InvalidJson(MetadataRequest, version=0, value={"topics": None}, path="topics", reason="null, where"),
            id="null where only later versions have it",
        ),
        pytest.param(
            InvalidJson(
                MetadataRequest,
                version=0,
                value={"topics": [{"name": "a"}, {"name": 1}]},
                path="topics[1].name",
                reason="an integer, expected a string",
            ),
            id="inside an array",
        ),
        pytest.param(
            InvalidJson(
                CreateTopicsRequest,
                version=7,
                value={"topics": [], "timeoutMs": 1, "validateOnly": 1},
                path="validateOnly",
                reason="an integer, expected true or false",
            ),
            id="number as bool",
        ),
        pytest.param(
            InvalidJson(
                MetadataRequest, version=0, value={"topics": {}}, path="topics", reason="an object, expected a list"
            ),
            id="object as list",
        ),
        pytest.param(
            InvalidJson(
                SaslAuthenticateRequest,
                version=2,
                value={"authBytes": "+/8"},
                path="authBytes",
                reason="invalid padded base64",
            ),
            id="broken base64",
        ),
        pytest.param(
            InvalidJson(
                SaslAuthenticateRequest,
                version=2,
                value={"authBytes": "éééé"},
                path="authBytes",
                reason="invalid padded base64",
            ),
            id="non-ASCII base64",
        ),
        pytest.param(
            InvalidJson(
                ControllerRegistrationRequest,
                version=0,
                value={
                    "controllerId": 1,
                    "incarnationId": "x",
                    "zkMigrationReady": True,
                    "listeners": [],
                    "features": [],
                },
                path="incarnationId",
                reason="not a UUID of 22",
            ),
            id="broken uuid",
        ),
        pytest.param(
            InvalidJson(
                AlterClientQuotasRequest,
                version=1,
                value={
                    "entries": [{"entity": [], "ops": [{"key": "k", "value": 10**400, "remove": False}]}],
                    "validateOnly": False,
                },
                path="entries[0].ops[0].value",
                reason="an integer beyond float64",
            ),
            id="float beyond float64",
        ),
        pytest.param(
            InvalidJson(
                AlterClientQuotasRequest,
                version=1,
                value={
                    "entries": [{"entity": [], "ops": [{"key": "k", "value": "nan", "remove": False}]}],
                    "validateOnly": False,
                },
                path="entries[0].ops[0].value",
                reason="a string, expected a number",
            ),
            id="text as float",
        ),
    ],
)
def test_invalid_json_reports_path_and_reason(case: InvalidJson) -> None:
    with pytest.raises(JsonFormError) as caught:
        kafkaproto.from_json(case.message_class, case.version, case.value)
    assert caught.value.path == case.path
    assert case.reason in caught.value.reason
    assert str(caught.value).startswith(case.message_class.NAME)


@pytest.mark.parametrize(
    ("message", "version", "path", "reason"),
    [
        (UnregisterControllerRequest(controller_id="1"), 0, "controller_id", "str, expected int"),  # type: ignore[arg-type]
        (UnregisterControllerRequest(controller_id=2**31), 0, "controller_id", "outside int32"),
        (MetadataRequest(topics=None), 0, "topics", "null, where this version has no null"),
        (SaslAuthenticateRequest(auth_bytes="x"), 2, "auth_bytes", "str, expected bytes"),  # type: ignore[arg-type]
        (UnregisterControllerResponse(error_message=b"x"), 0, "error_message", "bytes, expected str"),  # type: ignore[arg-type]
        (CreateTopicsRequest(validate_only=1), 7, "validate_only", "int, expected bool"),  # type: ignore[arg-type]
        (CreateTopicsRequest(topics=[None]), 7, "topics[0]", "null, expected CreatableTopic"),  # type: ignore[list-item]
    ],
)
def test_message_that_cannot_be_encoded_has_no_json_form(
    message: Message, version: int, path: str, reason: str
) -> None:
    with pytest.raises(EncodeError) as caught:
        kafkaproto.to_json(message, version)
    assert caught.value.path == path
    assert reason in caught.value.reason
    with pytest.raises(EncodeError):
        kafkaproto.encode(message, version)


def build_tagged_response(tags, records=b"records"):
    partition = PartitionData(records=records, unknown_tagged_fields=tags)
    return FetchResponse(responses=[FetchableTopicResponse(partitions=[partition])])


@pytest.mark.sanitized
@pytest.mark.parametrize("sequence_type", [tuple, list])
@pytest.mark.parametrize("buffer_type", [bytes, bytearray, memoryview])
def test_fast_converter_omits_unknown_tags_and_takes_buffers(sequence_type, buffer_type):
    message = build_tagged_response(sequence_type([UnknownTag(99, buffer_type(b"x"))]), buffer_type(b"records"))
    form = codec_of(FetchResponse.schema(), 12).to_json(message)
    assert form == kafkaproto.to_json(build_tagged_response(()), 12)


@pytest.mark.sanitized
@pytest.mark.parametrize(
    ("version", "tags", "reason"),
    [
        (11, [UnknownTag(99, b"")], "has no tag section"),
        (12, [UnknownTag(99, "text")], "expected a tag and its bytes"),
        (12, [UnknownTag("99", b"")], "expected a tag and its bytes"),
        (12, [99], "expected a tag and its bytes"),
        (12, 99, "expected a tag and its bytes"),
    ],
)
def test_invalid_unknown_tags_are_rejected_although_the_form_omits_them(version, tags, reason):
    with pytest.raises(kafkaproto.EncodeError, match=reason):
        kafkaproto.to_json(build_tagged_response(tags), version)
