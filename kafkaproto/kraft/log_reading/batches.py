"""Decodes the batches of a metadata log into messages.

A log may have millions of records, so this code is optimized for speed. An error names the record and the cause.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from kafkaproto.errors import DecodeError
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.log import Batch, Record
from kafkaproto.messages import NoOpRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import decode_metadata_record
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.records.backend import Programs
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.entries import decode_control_record
from kafkaproto.records.errors import BatchError
from kafkaproto.sets import SchemaSet

_PREFIX_SIZE = 3
"""The usual size of a metadata record's prefix: frame version, API key and version, as varints of one byte each."""
_VARINT_CONTINUATION_BIT = 0x80

NO_OP = bytes((1, 20, 0, 0))
"""The encoded value of a NoOpRecord: frame version 1, API key 20, version 0, and no tagged fields."""
_NO_OP_RECORD = Record(NoOpRecord())

_NEWER_WRITER_HINT = f"which a vendor or a release after {RELEASES[-1]} must have written"
_STATIC_CONFIGS_HINT = "it has static configs of a broker, which only a node with --static-configs reads"


class BatchReader:
    """Decodes record batches, and caches the decoder of each record type.

    ``codec`` must have the overlays that the log was written with. With ``unknown``, unknown records are counted there
    and skipped; without it they are errors.
    """

    def __init__(self, codec: SchemaSet, unknown: UnknownRecords | None = None) -> None:
        self._unknown_records = unknown
        self._codec = codec
        self._types_by_prefix: dict[bytes, tuple[type[Message], int]] = {}
        """The class and version of the records seen so far."""
        self._programs: Programs = {}
        """The C codec's decoder and the version of those records, by prefix. It is empty without the C extension."""
        self._remember_type(NO_OP[:_PREFIX_SIZE], NoOpRecord, version=0)

    def read(self, batch: RecordBatch, where: Path) -> Batch:
        """Decode a batch. Raises ``LoadError``, with the path ``where`` and the offset, for an unreadable record."""
        is_control = batch.is_control
        records = None
        try:
            if is_control:
                records = tuple(self._decode_control_records(batch, where))
            elif self._programs:
                # Nearly all batches are decoded in this one call. It returns None if a record is new or invalid.
                records = batch.metadata(self._programs, Record)
            if records is None:
                records = tuple(self._decode_metadata_records(batch, where))
        except BatchError as error:
            raise LoadError(where, f"the batch at offset {batch.base_offset}: {error}") from None
        return Batch(batch.base_offset, batch.leader_epoch, batch.max_timestamp, is_control, records)

    def _decode_metadata_records(self, batch: RecordBatch, path: Path) -> Iterator[Record]:
        types_by_prefix = self._types_by_prefix
        decode = self._codec.decode_prefix
        for record in batch.records():
            value = record.value or b""
            if value == NO_OP:
                # A leader writes a NoOpRecord twice a second, so these are most of a log.
                yield _NO_OP_RECORD
                continue

            record_type = types_by_prefix.get(value[:_PREFIX_SIZE])
            if record_type is not None:
                message_class, version = record_type
                try:
                    message, size = decode(message_class, version, value, _PREFIX_SIZE)
                except DecodeError:
                    # The slow path decodes the record again, and reports the cause.
                    pass
                else:
                    if _PREFIX_SIZE + size == len(value):
                        yield Record(message, version)
                        continue
            yield self._decode_slowly(value, record.offset, path)

    def _decode_slowly(self, value: bytes, offset: int, path: Path) -> Record:
        """Decode a record whose type is new, or on which the fast path failed."""
        try:
            decoded = decode_metadata_record(self._codec, value)
        except DecodeError as error:
            if self._unknown_records is not None:
                recovered = self._unknown_records.recover(value, error)
                if recovered is not None:
                    return recovered
            raise LoadError(path, _explain_decode_error(error, value), offset) from None

        # If a varint is longer than one byte, these bytes are not the whole prefix.
        prefix = value[:_PREFIX_SIZE]
        if max(prefix) < _VARINT_CONTINUATION_BIT:
            self._remember_type(prefix, type(decoded.message), decoded.version)
        return Record(decoded.message, decoded.version)

    def _remember_type(self, prefix: bytes, message_class: type[Message], version: int) -> None:
        self._types_by_prefix[prefix] = (message_class, version)
        program = self._codec.program(message_class, version)
        if program is not None:
            self._programs[prefix] = (program, version)

    def _decode_control_records(self, batch: RecordBatch, path: Path) -> Iterator[Record]:
        for record in batch:
            try:
                decoded = decode_control_record(record, self._codec)
            except DecodeError as error:
                raise LoadError(path, _explain_decode_error(error), record.offset) from None
            if decoded.message is not None:
                yield Record(decoded.message, decoded.version)
                continue

            reason = f"a control record of type {decoded.type}, {_NEWER_WRITER_HINT}"
            if self._unknown_records is None:
                raise LoadError(path, reason, record.offset)
            yield self._unknown_records.skip(reason)


def _explain_decode_error(error: DecodeError, value: bytes = b"") -> str:
    # An error in one of these two fields means that this release does not know the record.
    if error.path not in {"type", "version"}:
        return str(error)
    if _has_static_configs(value):
        return f"{error.reason}: {_STATIC_CONFIGS_HINT}"
    return f"{error.reason}, {_NEWER_WRITER_HINT}"


def _has_static_configs(value: bytes) -> bool:
    """Return whether the record can be decoded with the overlay for static configs."""
    try:
        decode_metadata_record(SchemaSet.bundled("static-configs"), value)
    except DecodeError:
        return False
    return True
