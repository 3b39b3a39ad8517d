"""Tests the type and version prefixes of metadata records, coordinator records and control record keys (K3)."""

from __future__ import annotations

import pytest

from kafkaproto import EncodeError, SchemaSet, UnsupportedVersionError
from kafkaproto.messages import (
    ClearElrRecord,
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
from tests.unit.codec.samples import catch_decode_error

BUNDLED = SchemaSet.bundled()
ENCODED_RECORD = bytes.fromhex("01 1d 00  00002706 00")
"""Frame version 1, key 29, version 0, then the record."""
OFFSET_COMMIT_KEY = bytes.fromhex("0001 0001 67 0001 74 00000001")
"""Type 1, group "g", topic "t", partition 1."""


def test_metadata_record_round_trips() -> None:
    record = UnregisterControllerRecord(controller_id=9990)
    assert prefixes.encode_metadata_record(BUNDLED, record, version=0) == ENCODED_RECORD
    assert prefixes.decode_metadata_record(BUNDLED, ENCODED_RECORD) == Prefixed(record, version=0)


# Each record in hex, and the path, offset and reason of its error.
INVALID_RECORDS = {
    "nothing": ("", "frame_version", 0, "the data ends inside a varint"),
    "frame version 0": ("00 1d 00 00002706 00", "frame_version", 0, "frame version 0, not 1"),
    "frame version 2": ("02 1d 00 00002706 00", "frame_version", 0, "frame version 2, not 1"),
    # Read as a signed int and cut to 16 bits, these would be 1.
    "frame version 2**31 + 1": ("8180808008 1d 00 00002706 00", "frame_version", 0, "2147483649, more than 32767"),
    "frame version 2**16 + 1": ("818004 1d 00 00002706 00", "frame_version", 0, "65537, more than 32767"),
    "frame version 2**32 + 1": ("8180808010 1d 00 00002706 00", "frame_version", 0, "4294967297, more than"),
    "a frame version of six bytes": ("818080808000 1d 00 00002706 00", "frame_version", 0, "more than 5 bytes"),
    "no key": ("01", "type", 1, "the data ends inside a varint"),
    "half a key": ("01 80", "type", 1, "the data ends inside a varint"),
    "a key of 2**31 + 29": ("01 9d80808008 00 00002706 00", "type", 1, "more than 32767"),
    "an unknown key": ("01 1e 00", "type", 1, "no metadata record has the key 30"),
    "no version": ("01 1d", "version", 2, "the data ends inside a varint"),
    "a version too new": ("01 1d 01 00002706 00", "version", 2, "UnregisterControllerRecord has the versions 0, not 1"),
    "a version of 2**31": ("01 1d 8080808008 00002706 00", "version", 2, "more than 32767"),
    "a record cut": ("01 1d 00 0000", "controller_id", 3, "only 2 are left"),
    "bytes behind the record": ("01 1d 00 00002706 00 00", "", 8, "1 bytes behind the record"),
}


@pytest.mark.parametrize(("data", "path", "offset", "reason"), INVALID_RECORDS.values(), ids=list(INVALID_RECORDS))
def test_invalid_metadata_record_reports_path_offset_and_reason(data: str, path: str, offset: int, reason: str) -> None:
    error = catch_decode_error(lambda: prefixes.decode_metadata_record(BUNDLED, bytes.fromhex(data)))
    assert error.path == path
    assert error.offset == offset
    assert reason in error.reason


def test_overlong_varints_are_read() -> None:
    """As Kafka does: `81 00` is 1."""
    decoded = prefixes.decode_metadata_record(BUNDLED, bytes.fromhex("8100 9d8000 80808000 00002706 00"))
    assert decoded.message == UnregisterControllerRecord(controller_id=9990)


def test_metadata_record_is_encoded_only_in_a_valid_version() -> None:
    record = FeatureLevelRecord(name="x", feature_level=1)
    assert prefixes.encode_metadata_record(BUNDLED, record, version=0).hex() == "010c00" + "0278" + "0001" + "00"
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
    """C2: version 5 of RegisterBrokerRecord is the overlay's; 4.4.0 rejects it."""
    overlaid = SchemaSet.bundled("static-configs")
    register_broker_key = 0
    data = prefixes.encode_metadata_record(overlaid, overlaid.record(register_broker_key)(), version=5)
    assert prefixes.decode_metadata_record(overlaid, data).version == 5
    error = catch_decode_error(lambda: prefixes.decode_metadata_record(BUNDLED, data))
    assert error.path == "version"


def test_coordinator_key_is_prefixed_with_its_type() -> None:
    key = OffsetCommitKey(group="g", topic="t", partition=1)
    assert prefixes.encode_coordinator_key(BUNDLED, key) == OFFSET_COMMIT_KEY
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
    error = catch_decode_error(lambda: prefixes.decode_coordinator_key(BUNDLED, OffsetCommitKey, OFFSET_COMMIT_KEY[:5]))
    assert error.path == "topic"
    assert error.offset == 5


def test_value_is_prefixed_with_its_version() -> None:
    value = TransactionLogValue(producer_id=5)
    data = prefixes.encode_versioned(BUNDLED, value, version=1)
    assert data[:10].hex() == "0001" + f"{5:016x}"
    assert prefixes.decode_versioned(BUNDLED, TransactionLogValue, data) == Prefixed(value, version=1)
    subscription = prefixes.encode_versioned(BUNDLED, ConsumerProtocolSubscription(topics=["t"]), version=0)
    assert subscription.hex() == "0000" + "00000001" + "000174" + "ffffffff"


@pytest.mark.parametrize("prefix", ["0002", "ffff"])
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
)
def test_invalid_control_record_key_reports_the_field(data: str, path: str) -> None:
    error = catch_decode_error(lambda: prefixes.decode_control_record_key(bytes.fromhex(data)))
    assert error.path == path


def test_control_record_type_outside_int16_is_rejected() -> None:
    with pytest.raises(EncodeError):
        prefixes.encode_control_record_key(ControlRecordKey(2**15))


def test_encoding_rejects_another_message_kind() -> None:
    with pytest.raises(EncodeError, match="a message of type coordinator-key, expected a metadata"):
        prefixes.encode_metadata_record(BUNDLED, OffsetCommitKey(), version=0)
    with pytest.raises(EncodeError, match="expected a coordinator-key"):
        prefixes.encode_coordinator_key(BUNDLED, ClearElrRecord())


def test_encoding_reports_the_path_of_an_invalid_field() -> None:
    with pytest.raises(EncodeError) as caught:
        prefixes.encode_metadata_record(BUNDLED, RegisterControllerRecord(controller_id="x"), version=0)  # type: ignore[arg-type]
    assert caught.value.path == "controller_id"
