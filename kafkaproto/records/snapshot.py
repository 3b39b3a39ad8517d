"""Snapshots: the log's state up to an offset, as a file of batches between a header and a footer (KIP-630).

    with SnapshotWriter(directory, end_offset=1234, epoch=7, timestamp=now_ms) as snapshot:
        for message, version in state:
            snapshot.append(message, version)
    with SnapshotReader(snapshot.path) as reader:
        for entry in reader: ...

Once complete, a snapshot is named ``<end offset, 20 digits>-<epoch, 10 digits>.checkpoint``. The end offset is
exclusive. Writer and reader hold one batch in memory at a time.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, NamedTuple, Self

from kafkaproto.messages import KRaftVersionRecord, SnapshotFooterRecord, SnapshotHeaderRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import ControlRecordType, encode_metadata_record
from kafkaproto.records.batch_builder import encode_batch
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.entries import Entry, control_batch, read_entries
from kafkaproto.records.errors import BatchError, LogError
from kafkaproto.records.files import open_atomically
from kafkaproto.records.record import Record
from kafkaproto.records.segment import BatchFile
from kafkaproto.sets import SchemaSet

SNAPSHOT_SUFFIX = ".checkpoint"
BOOTSTRAP_SNAPSHOT = "bootstrap.checkpoint"
"""The file that ``kafka-storage format`` of 4.0 to 4.2 writes, at the root of the directory."""

_NAME = re.compile(r"([0-9]{20})-([0-9]{10})\.checkpoint")
BATCH_BYTES, BATCH_RECORDS = 1024 * 1024, 10_000
"""A batch of a snapshot ends when it has this many bytes or records. Those of real controllers have up to 8 MiB."""


class SnapshotId(NamedTuple):
    """The offset after the last record that a snapshot contains, and the epoch of that record."""

    end_offset: int
    epoch: int

    @property
    def file_name(self) -> str:
        return f"{self.end_offset:020d}-{self.epoch:010d}{SNAPSHOT_SUFFIX}"


def snapshot_id(path: Path) -> SnapshotId | None:
    """The id in a snapshot's name; ``None`` for any other name."""
    match = _NAME.fullmatch(path.name)
    return SnapshotId(int(match[1]), int(match[2])) if match else None


def snapshots(folder: Path) -> list[Path]:
    """The finished snapshots in a directory, the newest last."""
    return sorted(path for path in folder.iterdir() if snapshot_id(path))


class SnapshotWriter:
    """Writes a snapshot. This is a context manager, which leaves the finished file, or nothing after an error.

    A dynamic quorum has ``kraft_version`` and ``voters``, which are written after the header. All records get
    ``timestamp``, in ms. ``last_contained_timestamp`` is that of the last record of the log, and the same as
    ``timestamp`` unless it is given.
    """

    def __init__(
        self,
        folder: Path,
        *,
        end_offset: int,
        epoch: int,
        timestamp: int,
        last_contained_timestamp: int | None = None,
        kraft_version: KRaftVersionRecord | None = None,
        voters: VotersRecord | None = None,
        codec: SchemaSet | None = None,
    ) -> None:
        self.id = SnapshotId(end_offset, epoch)
        self.path = folder / self.id.file_name
        self._whole_file = open_atomically(self.path)
        self._codec = codec or SchemaSet.bundled()
        self._timestamp = timestamp
        contained = timestamp if last_contained_timestamp is None else last_contained_timestamp
        header = SnapshotHeaderRecord(last_contained_log_timestamp=contained)
        self._head: list[Message] = [header, *filter(None, (kraft_version, voters))]
        self._values: list[bytes] = []
        self._bytes = 0
        self._offset = 0
        self._file: BinaryIO | None = None

    def __enter__(self) -> Self:
        self._file = self._whole_file.__enter__()
        self._write_control(self._head)
        return self

    def append(self, message: Message, version: int) -> None:
        """Add a metadata record. Raises the errors of ``encode``."""
        value = encode_metadata_record(self._codec, message, version)
        self._values.append(value)
        self._bytes += len(value)
        if self._bytes >= BATCH_BYTES or len(self._values) >= BATCH_RECORDS:
            self._end_batch()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        try:
            if kind is None:
                self._end_batch()
                self._write_control([SnapshotFooterRecord()])
        except BaseException as fault:
            self._whole_file.__exit__(type(fault), fault, fault.__traceback__)
            raise
        self._whole_file.__exit__(kind, error, trace)

    def _end_batch(self) -> None:
        if self._values:
            records = [
                Record(value, offset=offset, timestamp=self._timestamp)
                for offset, value in enumerate(self._values, self._offset)
            ]
            self._write(encode_batch(records, leader_epoch=self.id.epoch), len(records))
            self._values, self._bytes = [], 0

    def _write_control(self, messages: Sequence[Message]) -> None:
        batch = control_batch(
            messages, base_offset=self._offset, leader_epoch=self.id.epoch, timestamp=self._timestamp, codec=self._codec
        )
        self._write(batch, len(messages))

    def _write(self, batch: bytes, count: int) -> None:
        assert self._file is not None
        self._file.write(batch)
        self._offset += count


class SnapshotReader:
    """Reads a snapshot. Iterating gives its entries, including those of control records. This is a context manager.

    An incomplete snapshot is useless, so ``LogError`` is raised for an invalid batch, offsets that don't count up from
    0, a missing header or footer, and anything after the footer.
    """

    def __init__(self, path: Path, *, codec: SchemaSet | None = None, limit: int = DECOMPRESSED_LIMIT) -> None:
        self.path = path
        self.id = snapshot_id(path)
        self._codec = codec or SchemaSet.bundled()
        self._file = BatchFile(path, limit=limit)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()

    def __iter__(self) -> Iterator[Entry]:
        offset = 0
        finished = False
        for position, batch in self._file:
            if finished:
                raise LogError("a batch after the footer", self.path, position)
            if batch.base_offset != offset:
                raise LogError(f"offset {batch.base_offset}, where {offset} belongs", self.path, position)
            try:
                for entry in read_entries(batch, self._codec):
                    if entry.offset != offset:
                        raise LogError(f"offset {entry.offset}, where {offset} belongs", self.path, position)
                    if (offset == 0) != (entry.control is ControlRecordType.SNAPSHOT_HEADER):
                        where = "at the start" if offset == 0 else "and only there"
                        raise LogError(f"a snapshot has its header {where}", self.path, position)
                    finished = entry.control is ControlRecordType.SNAPSHOT_FOOTER
                    offset += 1
                    yield entry
            except BatchError as error:
                raise LogError(str(error), self.path, position) from error
        if not finished:
            raise LogError("the snapshot ends without its footer", self.path, self._file.position)
