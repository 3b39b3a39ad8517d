"""Reads Kafka's offset and time index files, so that tools can display them."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from kafkaproto.records.errors import FileError, LogError

_OFFSET_ENTRY = struct.Struct(">ii")
"""The offset relative to the base offset, and the position in the segment."""
_TIME_ENTRY = struct.Struct(">qi")
"""The timestamp, and the offset relative to the base offset."""
_ENTRIES_PER_READ = 4096


class IndexEntry(NamedTuple):
    """An entry of an offset index: the batch that contains ``offset`` begins at or after byte ``position``."""

    offset: int
    position: int


class TimeIndexEntry(NamedTuple):
    """An entry of a time index: no record up to ``offset`` is later than ``timestamp``, which is in ms."""

    timestamp: int
    offset: int


def read_index(path: Path) -> Iterator[IndexEntry]:
    """Yield the entries of an ``.index`` file.

    Raises ``FileError`` unless the file is named after its base offset and consists of whole entries, optionally
    followed by zeros.
    """
    base_offset = _parse_base_offset(path)
    for offset_delta, position in _unpack_entries(path, _OFFSET_ENTRY):
        yield IndexEntry(base_offset + offset_delta, position)


def read_time_index(path: Path) -> Iterator[TimeIndexEntry]:
    """Yield the entries of a ``.timeindex`` file. Raises the same errors as ``read_index``."""
    base_offset = _parse_base_offset(path)
    for timestamp, offset_delta in _unpack_entries(path, _TIME_ENTRY):
        yield TimeIndexEntry(timestamp, base_offset + offset_delta)


def _parse_base_offset(path: Path) -> int:
    if not path.stem.isdecimal():
        raise FileError("the name of an index is its first offset", path)
    return int(path.stem)


def _unpack_entries(path: Path, layout: struct.Struct) -> Iterator[tuple[int, ...]]:
    """Yield the fields of each entry, up to the zeros with which a running node preallocates its indexes."""
    position = 0
    is_in_padding = False
    with path.open("rb") as file:
        while data := file.read(_ENTRIES_PER_READ * layout.size):
            if len(data) % layout.size:
                raise FileError(f"the size is not a multiple of {layout.size} bytes", path)
            if is_in_padding and data.count(0) == len(data):
                position += len(data)
                continue

            for fields in layout.iter_unpack(data):
                # Only the first entry can be all zeros and still be a real entry.
                if position > 0 and not any(fields):
                    is_in_padding = True
                elif is_in_padding:
                    raise LogError("an entry after the zeros that end the index", path, position)
                else:
                    yield fields
                position += layout.size
