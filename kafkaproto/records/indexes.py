"""The entries of offset and time indexes, as Kafka writes them. They are only read to be shown by tools."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from kafkaproto.records.errors import FileError, LogError

_OFFSET_ENTRY = struct.Struct(">ii")
_TIME_ENTRY = struct.Struct(">qi")
_ENTRIES = 4096


class IndexEntry(NamedTuple):
    """The batch with ``offset`` begins at byte ``position``, or after it."""

    offset: int
    position: int


class TimeIndexEntry(NamedTuple):
    """No record up to ``offset`` is later than ``timestamp``, which is in ms."""

    timestamp: int
    offset: int


def read_index(path: Path) -> Iterator[IndexEntry]:
    """The entries of an ``.index`` file. Raises ``FileError`` if the file is not whole entries, then zeros."""
    base = _base_offset(path)
    for delta, position in _entries(path, _OFFSET_ENTRY):
        yield IndexEntry(base + delta, position)


def read_time_index(path: Path) -> Iterator[TimeIndexEntry]:
    """The entries of a ``.timeindex`` file. Raises the errors of ``read_index``."""
    base = _base_offset(path)
    for timestamp, delta in _entries(path, _TIME_ENTRY):
        yield TimeIndexEntry(timestamp, base + delta)


def _base_offset(path: Path) -> int:
    if not path.stem.isdecimal():
        raise FileError("the name of an index is its first offset", path)
    return int(path.stem)


def _entries(path: Path, entry: struct.Struct) -> Iterator[tuple[int, ...]]:
    position = 0
    has_ended = False
    with path.open("rb") as file:
        while data := file.read(_ENTRIES * entry.size):
            if len(data) % entry.size:
                raise FileError(f"the size is not a multiple of {entry.size} bytes", path)
            if has_ended and data.count(0) == len(data):
                position += len(data)
                continue
            for found in entry.iter_unpack(data):
                # A running node preallocates its indexes with zeros. Only the first entry can really be zero.
                if position and not any(found):
                    has_ended = True
                elif has_ended:
                    raise LogError("an entry after the zeros that end the index", path, position)
                else:
                    yield found
                position += entry.size
