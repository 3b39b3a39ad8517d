"""Tests encoding and decoding the messages in control records and metadata records (K3).

Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import struct

import pytest

from kafkaproto.errors import DecodeError, EncodeError
from kafkaproto.messages import (
    EndTxnMarker,
    KRaftVersionRecord,
    LeaderChangeMessage,
    NoOpRecord,
    SnapshotFooterRecord,
    SnapshotHeaderRecord,
    UnregisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records import BatchError, Record, decode_batch, encode_batch
from kafkaproto.records.entries import (
    Entry,
    control_batch,
    decode_control_record,
    encode_control_record,
    metadata_batch,
    read_entries,
)

CONTROL_MESSAGES: list[tuple[Message, ControlRecordType]] = [
    (LeaderChangeMessage(version=1, leader_id=3), ControlRecordType.LEADER_CHANGE),
    (SnapshotHeaderRecord(last_contained_log_timestamp=5), ControlRecordType.SNAPSHOT_HEADER),
    (KRaftVersionRecord(kraft_version=1), ControlRecordType.KRAFT_VERSION),
    (VotersRecord(), ControlRecordType.KRAFT_VOTERS),
    (SnapshotFooterRecord(), ControlRecordType.SNAPSHOT_FOOTER),
]
KEY_VERSION = 0
UNKNOWN_CONTROL_TYPE = 99
RECORD_VERSION = 0

# The value of a metadata record is the frame version, the record's type and version, and its fields.
NO_OP_VALUE = bytes.fromhex("01 14 00 00")
UNREGISTER_9990_VALUE = bytes.fromhex("01 1d 00 0000270600")


def build_control_key(control_type: int) -> bytes:
    return struct.pack(">hh", KEY_VERSION, control_type)


LEADER_CHANGE_KEY = build_control_key(ControlRecordType.LEADER_CHANGE)


def test_control_records_round_trip() -> None:
    data = control_batch([message for message, _ in CONTROL_MESSAGES], base_offset=4, leader_epoch=2, timestamp=9)
    batch = decode_batch(data)
    assert batch.is_control
    assert list(read_entries(batch)) == [
        Entry(offset, timestamp=9, message=message, version=message.version, control=kind)
        for offset, (message, kind) in enumerate(CONTROL_MESSAGES, start=4)
    ]


@pytest.mark.parametrize("kind", [ControlRecordType.ABORT, ControlRecordType.COMMIT])
def test_transaction_markers_round_trip(kind: ControlRecordType) -> None:
    record = encode_control_record(EndTxnMarker(coordinator_epoch=7), kind=kind)
    assert record.key == build_control_key(kind)
    assert record.value == bytes.fromhex("0000 00000007")  # version, coordinator epoch
    decoded = decode_control_record(record)
    assert decoded.kind == kind
    assert decoded.message == EndTxnMarker(coordinator_epoch=7)


def test_unknown_control_type_is_preserved() -> None:
    decoded = decode_control_record(Record(b"anything", key=build_control_key(UNKNOWN_CONTROL_TYPE)))
    assert decoded.type == UNKNOWN_CONTROL_TYPE
    assert decoded.kind == ControlRecordType.UNKNOWN
    assert decoded.message is None


@pytest.mark.parametrize(
    "record",
    [
        pytest.param(Record(b"\0\0"), id="null key"),
        pytest.param(Record(b"\0\0", key=b"\0\0\0"), id="truncated key"),
        pytest.param(Record(None, key=LEADER_CHANGE_KEY), id="null value"),
        pytest.param(Record(b"\0\2\0\0\0\0", key=LEADER_CHANGE_KEY), id="unknown version"),
        pytest.param(Record(b"\xff\xff\0\0\0\0", key=LEADER_CHANGE_KEY), id="negative version"),
        pytest.param(Record(b"\0\0", key=LEADER_CHANGE_KEY), id="truncated leader change"),
        pytest.param(Record(b"\0\0", key=build_control_key(ControlRecordType.COMMIT)), id="truncated commit marker"),
    ],
)
def test_invalid_control_record_is_rejected(record: Record) -> None:
    with pytest.raises(DecodeError):
        decode_control_record(record)
    batch = decode_batch(encode_batch([record], control=True))
    with pytest.raises(BatchError, match=r"the record with offset 0") as caught:
        list(read_entries(batch))
    assert caught.value.path == "records[0]"


def test_message_must_match_its_control_type() -> None:
    with pytest.raises(EncodeError):
        encode_control_record(NoOpRecord())
    # A transaction marker needs its kind, which is COMMIT or ABORT.
    with pytest.raises(EncodeError):
        encode_control_record(EndTxnMarker())
    with pytest.raises(EncodeError):
        encode_control_record(VotersRecord(), kind=ControlRecordType.COMMIT)


def test_metadata_records_round_trip() -> None:
    message = UnregisterControllerRecord(controller_id=9990)
    records = [(message, RECORD_VERSION), (NoOpRecord(), RECORD_VERSION)]
    data = metadata_batch(records, base_offset=11, leader_epoch=3, timestamp=8)
    batch = decode_batch(data)
    assert batch.is_control is False
    assert batch.leader_epoch == 3
    assert [record.value for record in batch] == [UNREGISTER_9990_VALUE, NO_OP_VALUE]
    assert list(read_entries(batch)) == [
        Entry(offset=11, timestamp=8, message=message, version=0),
        Entry(offset=12, timestamp=8, message=NoOpRecord(), version=0),
    ]


@pytest.mark.parametrize(
    "value",
    [
        pytest.param(None, id="null"),
        pytest.param(b"", id="empty"),
        pytest.param(bytes.fromhex("02 14 00 00"), id="frame version 2"),
        pytest.param(bytes.fromhex("8180808008 14 00 00"), id="frame version beyond int32"),
        pytest.param(bytes.fromhex("01 63 00"), id="unknown type"),
    ],
)
def test_invalid_metadata_record_reports_its_offset(value: bytes | None) -> None:
    valid_record = Record(NO_OP_VALUE, offset=20)
    batch = decode_batch(encode_batch([valid_record, Record(value, offset=21)]))
    with pytest.raises(BatchError, match="the record with offset 21") as caught:
        list(read_entries(batch))
    assert caught.value.path == "records[1]"
