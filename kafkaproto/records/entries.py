"""Converts between typed messages and the records of the metadata log and its snapshots.

    for entry in read_entries(batch):
        entry.offset, entry.message, entry.version, entry.control

A record can be decoded only if the ``SchemaSet`` has its definition. If the log was written with overlays, pass a set
that includes them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kafkaproto.errors import DecodeError, EncodeError
from kafkaproto.messages import (
    EndTxnMarker,
    KRaftVersionRecord,
    LeaderChangeMessage,
    SnapshotFooterRecord,
    SnapshotHeaderRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import (
    ControlRecordKey,
    ControlRecordType,
    decode_control_record_key,
    decode_metadata_record,
    decode_versioned,
    encode_control_record_key,
    encode_metadata_record,
    encode_versioned,
)
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.batch_builder import encode_batch
from kafkaproto.records.errors import BatchError
from kafkaproto.records.record import Record
from kafkaproto.sets import SchemaSet

CONTROL_MESSAGES: dict[ControlRecordType, type[Message]] = {
    ControlRecordType.ABORT: EndTxnMarker,
    ControlRecordType.COMMIT: EndTxnMarker,
    ControlRecordType.LEADER_CHANGE: LeaderChangeMessage,
    ControlRecordType.SNAPSHOT_HEADER: SnapshotHeaderRecord,
    ControlRecordType.SNAPSHOT_FOOTER: SnapshotFooterRecord,
    ControlRecordType.KRAFT_VERSION: KRaftVersionRecord,
    ControlRecordType.KRAFT_VOTERS: VotersRecord,
}
_CONTROL_TYPES = {
    message_class: kind for kind, message_class in CONTROL_MESSAGES.items() if message_class is not EndTxnMarker
}
"""The control record type of each message class. ``EndTxnMarker`` is omitted, because it has two types."""


class Entry(NamedTuple):
    """A record whose value has been decoded into a message.

    ``control`` is the type of a control record, and ``None`` for a metadata record. ``message`` is ``None`` for a
    control record of an unknown type.
    """

    offset: int
    timestamp: int
    message: Message | None
    version: int
    control: ControlRecordType | None = None


class ControlRecord(NamedTuple):
    """A decoded control record.

    ``type`` is the number in its key, and ``kind`` is that number as an enum member. If the type is unknown,
    ``message`` is ``None`` and ``version`` is -1.
    """

    type: int
    kind: ControlRecordType
    message: Message | None
    version: int


def decode_control_record(record: Record, codec: SchemaSet | None = None) -> ControlRecord:
    """Decode the type and the message of a control record. Raises ``DecodeError`` for an invalid key or value.

    As in Kafka, bytes after the message are ignored, because a later version may add fields.
    """
    control_record, _ = read_control_record(record, codec or SchemaSet.bundled())
    return control_record


def read_control_record(record: Record, codec: SchemaSet) -> tuple[ControlRecord, int]:
    """Decode a control record, and also return the number of ignored bytes after its message."""
    key = decode_control_record_key(record.key or b"")
    message_class = CONTROL_MESSAGES.get(key.kind)
    if message_class is None:
        return ControlRecord(key.type, key.kind, message=None, version=-1), 0

    value = record.value or b""
    if message_class is EndTxnMarker:
        marker = decode_versioned(codec, message_class, value)
        return ControlRecord(key.type, key.kind, marker.message, marker.version), marker.trailing

    # The other messages have no version prefix. Their first field is an int16 version instead.
    version = int.from_bytes(value[:2], "big", signed=True)
    valid_versions = message_class.schema().valid_versions
    if len(value) < 2 or version not in valid_versions:
        raise DecodeError(f"version {version}, not one of {valid_versions}", ("version", 0))
    message, consumed = codec.decode_prefix(message_class, version, value)
    return ControlRecord(key.type, key.kind, message, version), len(value) - consumed


def encode_control_record(
    message: Message, codec: SchemaSet | None = None, *, kind: ControlRecordType | None = None
) -> Record:
    """Encode a message as a control record, at the version in the message's own ``version`` field.

    ``kind`` is needed only to distinguish a commit marker from an abort marker. Raises ``EncodeError`` if the message
    is not that of a control record.
    """
    codec = codec or SchemaSet.bundled()
    if kind is None:
        kind = _CONTROL_TYPES.get(type(message))
    if kind is None or CONTROL_MESSAGES.get(kind) is not type(message):
        raise EncodeError("not a control record message", message=message.NAME)

    key = encode_control_record_key(ControlRecordKey(kind))
    if isinstance(message, EndTxnMarker):
        return Record(encode_versioned(codec, message, version=0), key=key)
    version: int = getattr(message, "version")  # noqa: B009 - the base class Message does not declare this field
    return Record(codec.encode(message, version), key=key)


def read_entries(batch: RecordBatch, codec: SchemaSet | None = None) -> Iterator[Entry]:
    """Decode the records of a batch into messages. Raises ``BatchError`` with the index of an invalid record."""
    codec = codec or SchemaSet.bundled()
    is_control = batch.is_control
    for index, record in enumerate(batch):
        try:
            if is_control:
                control = decode_control_record(record, codec)
                yield Entry(record.offset, record.timestamp, control.message, control.version, control.kind)
            else:
                metadata = decode_metadata_record(codec, record.value or b"")
                yield Entry(record.offset, record.timestamp, metadata.message, metadata.version)
        except BatchError:
            raise
        except DecodeError as error:
            reason = f"the record with offset {record.offset}: {error}"
            raise BatchError(reason, (f"records[{index}]", batch.position)) from error


def metadata_batch(
    messages: Iterable[tuple[Message, int]],
    *,
    base_offset: int,
    leader_epoch: int,
    timestamp: int,
    codec: SchemaSet | None = None,
) -> bytes:
    """Encode a batch of metadata records as a controller does: uncompressed, with null keys and one timestamp.

    ``messages`` has pairs of a message and its version.
    """
    codec = codec or SchemaSet.bundled()
    records = [Record(encode_metadata_record(codec, message, version)) for message, version in messages]
    return _encode_consecutive(records, base_offset, leader_epoch, timestamp, control=False)


def control_batch(
    messages: Iterable[Message], *, base_offset: int, leader_epoch: int, timestamp: int, codec: SchemaSet | None = None
) -> bytes:
    """Encode a batch with one control record for each message."""
    records = [encode_control_record(message, codec) for message in messages]
    return _encode_consecutive(records, base_offset, leader_epoch, timestamp, control=True)


def _encode_consecutive(
    records: list[Record], base_offset: int, leader_epoch: int, timestamp: int, *, control: bool
) -> bytes:
    """Assign consecutive offsets and one timestamp to the records, and encode them as a batch."""
    for offset, record in enumerate(records, start=base_offset):
        record.offset = offset
        record.timestamp = timestamp
    return encode_batch(records, base_offset=base_offset, leader_epoch=leader_epoch, control=control)
