"""Finds and writes snapshots, which hold the state of a log up to an offset (KIP-630).

A snapshot is a file of batches between a header record and a footer record. It is written like this::

    with SnapshotWriter(directory, end_offset=1234, epoch=7, timestamp=now_ms) as snapshot:
        for message, version in state:
            snapshot.append(message, version)

Once complete, a snapshot is named ``<end offset, 20 digits>-<epoch, 10 digits>.checkpoint``. The end offset is
exclusive. The writer holds one batch in memory at a time.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, NamedTuple, Self

from kafkaproto.messages import KRaftVersionRecord, SnapshotFooterRecord, SnapshotHeaderRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records.batch_builder import encode_batch
from kafkaproto.records.entries import control_batch
from kafkaproto.records.files import open_atomically
from kafkaproto.records.record import Record
from kafkaproto.sets import SchemaSet

SNAPSHOT_SUFFIX = ".checkpoint"
BOOTSTRAP_SNAPSHOT = "bootstrap.checkpoint"
"""The file that ``kafka-storage format`` writes at the root of a log directory in releases 4.0 to 4.2."""

_SNAPSHOT_NAME = re.compile(r"([0-9]{20})-([0-9]{10})\.checkpoint")

# A batch is written once it has this many bytes or records. The batches of real controllers have up to 8 MiB.
BATCH_BYTES = 1024 * 1024
BATCH_RECORDS = 10_000


class SnapshotId(NamedTuple):
    """Identifies a snapshot by the offset after its last record and by the epoch of that record."""

    end_offset: int
    epoch: int

    @property
    def file_name(self) -> str:
        return f"{self.end_offset:020d}-{self.epoch:010d}{SNAPSHOT_SUFFIX}"


def snapshot_id(path: Path) -> SnapshotId | None:
    """Parse the id from a snapshot's file name, or return ``None`` if the name is not that of a snapshot."""
    match = _SNAPSHOT_NAME.fullmatch(path.name)
    if match is None:
        return None
    end_offset, epoch = match.groups()
    return SnapshotId(int(end_offset), int(epoch))


def snapshots(directory: Path) -> list[Path]:
    """Return the paths of the complete snapshots in a directory, oldest first."""
    return sorted(path for path in directory.iterdir() if snapshot_id(path))


class SnapshotWriter:
    """A context manager that writes a snapshot. It leaves a complete file, or no file after an error.

    A dynamic quorum has ``kraft_version`` and ``voters``, which are written after the header. All records get
    ``timestamp``, in ms.
    """

    def __init__(
        self,
        directory: Path,
        *,
        end_offset: int,
        epoch: int,
        timestamp: int,
        kraft_version: KRaftVersionRecord | None = None,
        voters: VotersRecord | None = None,
        codec: SchemaSet | None = None,
    ) -> None:
        self.id = SnapshotId(end_offset, epoch)
        self.path = directory / self.id.file_name
        self._atomic_file = open_atomically(self.path)
        self._codec = codec or SchemaSet.bundled()
        self._timestamp = timestamp

        header = SnapshotHeaderRecord(last_contained_log_timestamp=timestamp)
        self._leading_messages: list[Message] = [header]
        if kraft_version is not None:
            self._leading_messages.append(kraft_version)
        if voters is not None:
            self._leading_messages.append(voters)

        self._pending_values: list[bytes] = []
        self._pending_bytes = 0
        self._next_offset = 0
        self._file: BinaryIO | None = None

    def __enter__(self) -> Self:
        self._file = self._atomic_file.__enter__()
        self._write_control(self._leading_messages)
        return self

    def append(self, message: Message, version: int) -> None:
        """Add a metadata record. Raises the errors of ``encode``."""
        value = encode_metadata_record(self._codec, message, version)
        self._pending_values.append(value)
        self._pending_bytes += len(value)
        if self._pending_bytes >= BATCH_BYTES or len(self._pending_values) >= BATCH_RECORDS:
            self._flush_batch()

    def __exit__(
        self, exc_type: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        try:
            if exc_type is None:
                self._flush_batch()
                self._write_control([SnapshotFooterRecord()])
        except BaseException as write_error:
            # Passing the error on makes open_atomically discard the incomplete file.
            self._atomic_file.__exit__(type(write_error), write_error, write_error.__traceback__)
            raise
        self._atomic_file.__exit__(exc_type, error, traceback)

    def _flush_batch(self) -> None:
        """Write the pending records as one batch."""
        if not self._pending_values:
            return
        records = [
            Record(value, offset=offset, timestamp=self._timestamp)
            for offset, value in enumerate(self._pending_values, start=self._next_offset)
        ]
        self._write(encode_batch(records, leader_epoch=self.id.epoch), len(records))
        self._pending_values = []
        self._pending_bytes = 0

    def _write_control(self, messages: Sequence[Message]) -> None:
        batch = control_batch(
            messages,
            base_offset=self._next_offset,
            leader_epoch=self.id.epoch,
            timestamp=self._timestamp,
            codec=self._codec,
        )
        self._write(batch, len(messages))

    def _write(self, batch: bytes, record_count: int) -> None:
        assert self._file is not None
        self._file.write(batch)
        self._next_offset += record_count
