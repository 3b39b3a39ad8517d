"""Tests the conversion of messages to and from Kafka's JSON form, and its errors (K3)."""

from __future__ import annotations

import json
import math
import uuid

import pytest

import kafkaproto
from kafkaproto import EncodeError, JsonFormError, Message, UnknownTag
from kafkaproto.messages import (
    AlterClientQuotasRequest,
    ApiVersionsResponse,
    ControllerRegistrationRequest,
    CreateTopicsRequest,
    DescribeClientQuotasResponse,
    FetchSnapshotResponse,
    KRaftVersionRecord,
    MetadataRequest,
    SaslAuthenticateRequest,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.describe_client_quotas_response import EntryData, ValueData
from kafkaproto.uuids import uuid_from_text, uuid_to_text

SAMPLE_UUID = uuid.UUID(bytes=bytes(range(16)))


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


def test_default_message_with_a_records_field_round_trips() -> None:
    """As in Kafka's converter, records may be null in JSON even if they are not nullable on the wire."""
    value = kafkaproto.to_json(FetchSnapshotResponse(), version=0)
    assert kafkaproto.from_json("FetchSnapshotResponse", version=0, value=value) == FetchSnapshotResponse()


def test_uuid_is_22_characters() -> None:
    assert uuid_to_text(uuid.UUID(int=0)) == "A" * 22
    assert uuid_from_text("A" * 22) == uuid.UUID(int=0)
    assert uuid_from_text(uuid_to_text(SAMPLE_UUID)) == SAMPLE_UUID


@pytest.mark.parametrize("text", ["", "A" * 21, "A" * 23, "A" * 21 + "!", "é" * 22, "A" * 20 + "=="])
def test_invalid_uuid_text_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="not a UUID of 22"):
        uuid_from_text(text)


INVALID_JSON: dict[str, tuple[type[Message], int, object, str, str]] = {
    # class, version, JSON value, path, reason
    "no object": (UnregisterControllerRequest, 0, [], "", "a list, expected an object"),
    "null": (UnregisterControllerRequest, 0, None, "", "null, where this version has no null"),
    "missing key": (UnregisterControllerRequest, 0, {}, "controllerId", "missing"),
    "unknown key": (UnregisterControllerRequest, 0, {"controllerId": 1, "id": 2}, "id", "version 0 has no such field"),
    "key of another version": (
        MetadataRequest,
        0,
        {"topics": [], "allowAutoTopicCreation": True},
        "allowAutoTopicCreation",
        "version 0 has no such field",
    ),
    "text as number": (
        UnregisterControllerRequest,
        0,
        {"controllerId": "1"},
        "controllerId",
        "a string, expected an integer",
    ),
    "fraction": (
        UnregisterControllerRequest,
        0,
        {"controllerId": 1.0},
        "controllerId",
        "a number, expected an integer",
    ),
    "bool as number": (
        UnregisterControllerRequest,
        0,
        {"controllerId": True},
        "controllerId",
        "true or false, expected",
    ),
    "out of range": (UnregisterControllerRequest, 0, {"controllerId": 2**31}, "controllerId", "outside int32"),
    "thousands of digits": (
        UnregisterControllerRequest,
        0,
        {"controllerId": 10**5000},
        "controllerId",
        "outside int32",
    ),
    "null in an array": (MetadataRequest, 0, {"topics": [None]}, "topics[0]", "null, where"),
    "null where only later versions have it": (MetadataRequest, 0, {"topics": None}, "topics", "null, where"),
    "inside an array": (
        MetadataRequest,
        0,
        {"topics": [{"name": "a"}, {"name": 1}]},
        "topics[1].name",
        "an integer, expected a string",
    ),
    "number as bool": (
        CreateTopicsRequest,
        7,
        {"topics": [], "timeoutMs": 1, "validateOnly": 1},
        "validateOnly",
        "an integer, expected true or false",
    ),
    "object as list": (MetadataRequest, 0, {"topics": {}}, "topics", "an object, expected a list"),
    "broken base64": (SaslAuthenticateRequest, 2, {"authBytes": "+/8"}, "authBytes", "invalid padded base64"),
    "foreign base64": (SaslAuthenticateRequest, 2, {"authBytes": "éééé"}, "authBytes", "invalid padded base64"),
    "broken uuid": (
        ControllerRegistrationRequest,
        0,
        {"controllerId": 1, "incarnationId": "x", "zkMigrationReady": True, "listeners": [], "features": []},
        "incarnationId",
        "not a UUID of 22",
    ),
    "float beyond float64": (
        AlterClientQuotasRequest,
        1,
        {"entries": [{"entity": [], "ops": [{"key": "k", "value": 10**400, "remove": False}]}], "validateOnly": False},
        "entries[0].ops[0].value",
        "an integer beyond float64",
    ),
    "text as float": (
        AlterClientQuotasRequest,
        1,
        {"entries": [{"entity": [], "ops": [{"key": "k", "value": "nan", "remove": False}]}], "validateOnly": False},
        "entries[0].ops[0].value",
        "a string, expected a number",
    ),
}


@pytest.mark.parametrize(
    ("message_class", "version", "value", "path", "reason"), INVALID_JSON.values(), ids=list(INVALID_JSON)
)
def test_invalid_json_reports_path_and_reason(
    message_class: type[Message], version: int, value: object, path: str, reason: str
) -> None:
    with pytest.raises(JsonFormError) as caught:
        kafkaproto.from_json(message_class, version, value)
    assert caught.value.path == path
    assert reason in caught.value.reason
    assert str(caught.value).startswith(message_class.NAME)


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
