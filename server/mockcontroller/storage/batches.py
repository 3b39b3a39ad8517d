"""Decodes the batches of a metadata log into messages.

A log may have millions of records, so this is made to be fast. An error says which record can't be read, and why.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from kafkaproto.errors import DecodeError
from kafkaproto.messages import NoOpRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import decode_metadata_record
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.records.backend import Programs
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.entries import decode_control_record
from kafkaproto.records.errors import BatchError
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.log import Batch, Record
from mockcontroller.storage.errors import LoadError
from mockcontroller.storage.unknown_records import UnknownRecords

_PREFIX = 3
"""Bytes before a metadata record: frame version, API key and version. Each nearly always takes one byte."""

NO_OP = bytes((1, 20, 0, 0))
"""The value of a NoOpRecord."""
_NO_OP_RECORD = Record(NoOpRecord())

_NEWER = f"which a vendor or a release after {RELEASES[-1]} must have written"
_WITH_CONFIGS = "it has static configs of a broker, which only a node with --static-configs reads"


class BatchReader:
    """``codec`` must have the overlays that the log was written with. Without ``unknown``, no record is skipped."""

    def __init__(self, codec: SchemaSet, unknown: UnknownRecords | None = None) -> None:
        self._unknown = unknown
        self._codec = codec
        # Class and version of the records seen so far, by their first bytes.
        self._known: dict[bytes, tuple[type[Message], int]] = {}
        self._programs: Programs = {}
        self._learn(NO_OP[:_PREFIX], NoOpRecord, 0)

    def read(self, batch: RecordBatch, where: Path) -> Batch:
        """Decode the batch. Raises ``LoadError``, with ``where`` and the record's offset, if a record can't be read."""
        try:
            if control := batch.is_control:
                records = tuple(self._control(batch, where))
            else:
                # Nearly all batches are read in one call. If anything is new or invalid, records are read one by one.
                at_once = batch.metadata(self._programs, Record) if self._programs else None
                records = tuple(self._metadata(batch, where)) if at_once is None else at_once
        except BatchError as error:
            raise LoadError(where, f"the batch at offset {batch.base_offset}: {error}") from None
        return Batch(batch.base_offset, batch.leader_epoch, batch.max_timestamp, control, records)

    def _metadata(self, batch: RecordBatch, where: Path) -> Iterator[Record]:
        known, decode = self._known, self._codec.decode_prefix
        for record in batch.records():
            value = record.value or b""
            if value == NO_OP:
                # A leader writes one each half second, so most records of a log are of this kind.
                yield _NO_OP_RECORD
                continue
            kind = known.get(value[:_PREFIX])
            if kind is not None:
                # The fast path. On failure, `_first` decodes the record again to report the cause.
                try:
                    message, size = decode(kind[0], kind[1], value, _PREFIX)
                except DecodeError:
                    size = -1
                else:
                    if size + _PREFIX == len(value):
                        yield Record(message, kind[1])
                        continue
            yield self._first(value, record.offset, where)

    def _first(self, value: bytes, offset: int, where: Path) -> Record:
        try:
            found = decode_metadata_record(self._codec, value)
        except DecodeError as error:
            if self._unknown is not None and (recovered := self._unknown.recover(value, error)) is not None:
                return recovered
            raise LoadError(where, _unreadable(error, value), offset) from None
        if max(value[:_PREFIX]) < 0x80:
            self._learn(value[:_PREFIX], type(found.message), found.version)
        return Record(found.message, found.version)

    def _learn(self, begin: bytes, kind: type[Message], version: int) -> None:
        self._known[begin] = kind, version
        program = self._codec.program(kind, version)
        if program is not None:
            self._programs[begin] = program, version

    def _control(self, batch: RecordBatch, where: Path) -> Iterator[Record]:
        for record in batch:
            try:
                found = decode_control_record(record, self._codec)
            except DecodeError as error:
                raise LoadError(where, _unreadable(error), record.offset) from None
            if found.message is not None:
                yield Record(found.message, found.version)
                continue
            reason = f"a control record of type {found.type}, {_NEWER}"
            if self._unknown is None:
                raise LoadError(where, reason, record.offset)
            yield self._unknown.skip(reason)


def _unreadable(error: DecodeError, value: bytes = b"") -> str:
    # An error in one of these two fields means that this release doesn't know the record.
    if error.path not in {"type", "version"}:
        return str(error)
    return f"{error.reason}: {_WITH_CONFIGS}" if _has_configs(value) else f"{error.reason}, {_NEWER}"


def _has_configs(value: bytes) -> bool:
    """Whether the record can be read with the overlay for static configs."""
    try:
        decode_metadata_record(SchemaSet.bundled("static-configs"), value)
    except DecodeError:
        return False
    return True
