"""Tests the type and version prefixes of metadata records, coordinator records and control record keys.

See K3 in docs/dev/requirements.md.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

from kafkaproto import EncodeError, SchemaSet, UnsupportedVersionError
from kafkaproto.messages import (
    ConsumerProtocolSubscription,
    FeatureLevelRecord,
    OffsetCommitKey,
    RegisterControllerRecord,
    TransactionLogKey,
    TransactionLogValue,
    UnregisterControllerRecord,
)
from kafkaproto.protocol import prefixes
from kafkaproto.protocol.prefixes import ControlRecordKey, ControlRecordType, Prefixed
from tests.support.codec.definitions import catch_decode_error
from tests.support.coordinator_keys import encode_coordinator_key

BUNDLED = SchemaSet.bundled()
ENCODED_RECORD = bytes.fromhex("01 1d 00  00002706 00")
"""Frame version 1, key 29 (UnregisterControllerRecord), version 0, controller id 9990, no tags."""
OFFSET_COMMIT_KEY = bytes.fromhex("0001 0001 67 0001 74 00000001")
"""Type 1, group "g", topic "t", partition 1."""


class InvalidRecord(NamedTuple):
    """A variation of `ENCODED_RECORD`, and the error that decoding it must raise."""

    hex_data: str
    path: str
    """The field that the error names. It is empty if the error concerns the message itself."""
    offset: int
    """The position of the first byte of the invalid part."""
    reason: str


def test_metadata_record_round_trips() -> None:
    record = UnregisterControllerRecord(controller_id=9990)
    assert prefixes.encode_metadata_record(BUNDLED, record, version=0) == ENCODED_RECORD
    assert prefixes.decode_metadata_record(BUNDLED, ENCODED_RECORD) == Prefixed(record, version=0)


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            InvalidRecord("", path="frame_version", offset=0, reason="the data ends inside a varint"), id="nothing"
        ),
        pytest.param(
            InvalidRecord("00 1d 00 00002706 00", path="frame_version", offset=0, reason="frame version 0, not 1"),
            id="frame version 0",
        ),
        pytest.param(
            InvalidRecord("02 1d 00 00002706 00", path="frame_version", offset=0, reason="frame version 2, not 1"),
            id="frame version 2",
        ),
        # Read as a signed int and cut to 16 bits, these would be 1.
        pytest.param(
            InvalidRecord(
                "8180808008 1d 00 00002706 00", path="frame_version", offset=0, reason="2147483649, more than 32767"
            ),
            id="frame version 2**31 + 1",
        ),
        pytest.param(
            InvalidRecord("818004 1d 00 00002706 00", path="frame_version", offset=0, reason="65537, more than 32767"),
            id="frame version 2**16 + 1",
        ),
        pytest.param(
            InvalidRecord(
                "8180808010 1d 00 00002706 00", path="frame_version", offset=0, reason="4294967297, more than"
            ),
            id="frame version 2**32 + 1",
        ),
        pytest.param(
            InvalidRecord("818080808000 1d 00 00002706 00", path="frame_version", offset=0, reason="more than 5 bytes"),
            id="a frame version of six bytes",
        ),
        pytest.param(InvalidRecord("01", path="type", offset=1, reason="the data ends inside a varint"), id="no key"),
        pytest.param(
            InvalidRecord("01 80", path="type", offset=1, reason="the data ends inside a varint"), id="half a key"
        ),
        pytest.param(
            InvalidRecord("01 9d80808008 00 00002706 00", path="type", offset=1, reason="more than 32767"),
            id="a key of 2**31 + 29",
        ),
        pytest.param(
            InvalidRecord("01 63 00", path="type", offset=1, reason="no metadata record has the key 99"),
            id="an unknown key",
        ),
        pytest.param(
            InvalidRecord("01 1d", path="version", offset=2, reason="the data ends inside a varint"), id="no version"
        ),
        pytest.param(
            InvalidRecord(
                "01 1d 01 00002706 00",
                path="version",
                offset=2,
                reason="UnregisterControllerRecord has the versions 0, not 1",
            ),
            id="a version too new",
        ),
        pytest.param(
            InvalidRecord("01 1d 8080808008 00002706 00", path="version", offset=2, reason="more than 32767"),
            id="a version of 2**31",
        ),
        pytest.param(
            InvalidRecord("01 1d 00 0000", path="controller_id", offset=3, reason="only 2 are left"),
            id="a truncated record",
        ),
        pytest.param(
            InvalidRecord("01 1d 00 00002706 00 00", path="", offset=8, reason="1 bytes behind the record"),
            id="bytes after the record",
        ),
    ],
)
def test_invalid_metadata_record_reports_path_offset_and_reason(case: InvalidRecord) -> None:
    error = catch_decode_error(lambda: prefixes.decode_metadata_record(BUNDLED, bytes.fromhex(case.hex_data)))
    assert error.path == case.path
    assert error.offset == case.offset
    assert case.reason in error.reason


def test_overlong_varints_are_read() -> None:
    """As Kafka does: `81 00` is 1."""
    decoded = prefixes.decode_metadata_record(BUNDLED, bytes.fromhex("8100 9d8000 80808000 00002706 00"))
    assert decoded.message == UnregisterControllerRecord(controller_id=9990)


def test_metadata_record_is_encoded_only_in_a_valid_version() -> None:
    record = FeatureLevelRecord(name="x", feature_level=1)
    # Frame version, key and version; name, level and tag count.
    assert prefixes.encode_metadata_record(BUNDLED, record, version=0) == bytes.fromhex("01 0c 00  0278 0001 00")
    with pytest.raises(UnsupportedVersionError):
        prefixes.encode_metadata_record(BUNDLED, record, version=300)


def test_every_metadata_record_round_trips_in_every_version() -> None:
    for name in BUNDLED.names:
        schema = BUNDLED.schema(name)
        # Tiered storage's records have the same kind, but are not part of the cluster metadata log.
        if schema.kind.value != "metadata" or name.startswith("Remote"):
            continue
        for version in schema.valid_versions:
            record = BUNDLED.message(name)()
            data = prefixes.encode_metadata_record(BUNDLED, record, version)
            decoded = prefixes.decode_metadata_record(BUNDLED, data)
            assert decoded.version == version
            assert decoded.trailing == 0
            assert prefixes.encode_metadata_record(BUNDLED, decoded.message, version) == data


def test_record_version_of_an_overlay_needs_that_overlay() -> None:
    """Only the overlay defines version 5 of RegisterBrokerRecord (C2 in docs/dev/requirements.md)."""
    overlaid = SchemaSet.bundled("static-configs")
    register_broker_key = 0
    data = prefixes.encode_metadata_record(overlaid, overlaid.record(register_broker_key)(), version=5)
    assert prefixes.decode_metadata_record(overlaid, data).version == 5
    error = catch_decode_error(lambda: prefixes.decode_metadata_record(BUNDLED, data))
    assert error.path == "version"


def test_coordinator_key_is_prefixed_with_its_type() -> None:
    key = OffsetCommitKey(group="g", topic="t", partition=1)
    assert encode_coordinator_key(BUNDLED, key) == OFFSET_COMMIT_KEY
    assert prefixes.decode_coordinator_key(BUNDLED, OffsetCommitKey, OFFSET_COMMIT_KEY) == Prefixed(key, version=0)


def test_bytes_after_a_coordinator_key_are_counted() -> None:
    assert prefixes.decode_coordinator_key(BUNDLED, OffsetCommitKey, OFFSET_COMMIT_KEY + b"x").trailing == 1


def test_coordinator_key_of_another_type_is_rejected() -> None:
    error = catch_decode_error(lambda: prefixes.decode_coordinator_key(BUNDLED, TransactionLogKey, OFFSET_COMMIT_KEY))
    assert error.path == "type"
    assert error.offset == 0
    assert "a key of type 1, where TransactionLogKey has 0" in error.reason


def test_truncated_coordinator_key_reports_the_field() -> None:
    assert catch_decode_error(lambda: prefixes.coordinator_key_type(b"\0")).path == "type"
    type_and_group = OFFSET_COMMIT_KEY[:5]
    error = catch_decode_error(lambda: prefixes.decode_coordinator_key(BUNDLED, OffsetCommitKey, type_and_group))
    assert error.path == "topic"
    assert error.offset == len(type_and_group)


def test_value_is_prefixed_with_its_version() -> None:
    value = TransactionLogValue(producer_id=5)
    data = prefixes.encode_versioned(BUNDLED, value, version=1)
    assert data.startswith(bytes.fromhex("0001 0000000000000005"))  # The version and the producer id.
    assert prefixes.decode_versioned(BUNDLED, TransactionLogValue, data) == Prefixed(value, version=1)


def test_consumer_subscription_is_prefixed_with_its_version() -> None:
    subscription = prefixes.encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["t"]), version=0)
    # The version, the topic count, the topic "t" and null user data.
    assert subscription == bytes.fromhex("0000 00000001 000174 ffffffff")


@pytest.mark.parametrize("prefix", ["0002", "ffff"], ids=["too new", "negative"])
def test_value_with_an_unknown_version_is_rejected(prefix: str) -> None:
    data = bytes.fromhex(prefix) + BUNDLED.encode(TransactionLogValue(producer_id=5), version=1)
    error = catch_decode_error(lambda: prefixes.decode_versioned(BUNDLED, TransactionLogValue, data))
    assert error.path == "version"
    assert error.offset == 0


def test_value_without_a_version_is_rejected() -> None:
    assert catch_decode_error(lambda: prefixes.decode_versioned(BUNDLED, TransactionLogValue, b"")).path == "version"


def test_control_record_key_has_a_version_and_a_type() -> None:
    key = prefixes.decode_control_record_key(bytes.fromhex("0000 0006"))
    assert key.kind == ControlRecordType.KRAFT_VOTERS
    assert key.type == 6
    assert key.version == 0


def test_unknown_control_record_type_is_preserved() -> None:
    future_key = prefixes.decode_control_record_key(bytes.fromhex("0001 0063 cafe"))
    assert future_key.kind == ControlRecordType.UNKNOWN
    assert future_key.type == 99
    assert future_key.version == 1
    assert prefixes.encode_control_record_key(ControlRecordKey(type=99, version=1)).hex() == "00010063"
    assert prefixes.decode_control_record_key(bytes.fromhex("0000 ffff")).kind is ControlRecordType.UNKNOWN


@pytest.mark.parametrize(
    ("data", "path"),
    [("", "version"), ("00", "version"), ("0000", "type"), ("000000", "type"), ("ffff0000", "version")],
    ids=["empty", "truncated version", "no type", "truncated type", "negative version"],
)
def test_invalid_control_record_key_reports_the_field(data: str, path: str) -> None:
    error = catch_decode_error(lambda: prefixes.decode_control_record_key(bytes.fromhex(data)))
    assert error.path == path


def test_control_record_type_outside_int16_is_rejected() -> None:
    with pytest.raises(EncodeError):
        prefixes.encode_control_record_key(ControlRecordKey(type=2**15))


def test_encoding_rejects_another_message_kind() -> None:
    with pytest.raises(EncodeError, match="a message of type coordinator-key, expected a metadata"):
        prefixes.encode_metadata_record(BUNDLED, OffsetCommitKey(), version=0)


def test_encoding_reports_the_path_of_an_invalid_field() -> None:
    with pytest.raises(EncodeError) as caught:
        prefixes.encode_metadata_record(BUNDLED, RegisterControllerRecord(controller_id="x"), version=0)  # type: ignore[arg-type]
    assert caught.value.path == "controller_id"
