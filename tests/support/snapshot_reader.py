"""Reads a snapshot that a test has caused, and checks its form."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Self

from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records.compression import DECOMPRESSED_LIMIT
from kafkaproto.records.entries import Entry, read_entries
from kafkaproto.records.errors import BatchError, LogError
from kafkaproto.records.segment import BatchFile
from kafkaproto.records.snapshot import snapshot_id
from kafkaproto.sets import SchemaSet


class SnapshotReader:
    """A context manager that iterates over the entries of a snapshot, including its control records.

    An incomplete snapshot is useless, so ``LogError`` is raised for an invalid batch, offsets that do not count up from
    0, a missing header or footer, and any batch after the footer.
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
        next_offset = 0
        has_footer = False
        for position, batch in self._file:
            if has_footer:
                raise LogError("a batch after the footer", self.path, position)
            if batch.base_offset != next_offset:
                raise LogError(f"offset {batch.base_offset}, where {next_offset} belongs", self.path, position)

            try:
                for entry in read_entries(batch, self._codec):
                    if entry.offset != next_offset:
                        raise LogError(f"offset {entry.offset}, where {next_offset} belongs", self.path, position)

                    is_header = entry.control is ControlRecordType.SNAPSHOT_HEADER
                    if next_offset == 0 and not is_header:
                        raise LogError("a snapshot has its header at the start", self.path, position)
                    if next_offset > 0 and is_header:
                        raise LogError("a snapshot has its header at the start, and only there", self.path, position)

                    has_footer = entry.control is ControlRecordType.SNAPSHOT_FOOTER
                    next_offset += 1
                    yield entry
            except BatchError as error:
                raise LogError(str(error), self.path, position) from error

        if not has_footer:
            raise LogError("the snapshot ends without its footer", self.path, self._file.position)
