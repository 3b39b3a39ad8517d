"""Tests reading the offset index and the time index of a segment, whose name has its base offset."""

from __future__ import annotations

import struct
from pathlib import Path

import pytest

from kafkaproto.records.errors import FileError
from kafkaproto.records.indexes import IndexEntry, TimeIndexEntry, read_index, read_time_index


def test_offset_index_is_read_up_to_its_padding(tmp_path: Path) -> None:
    index = tmp_path / "00000000000000000100.index"
    # Each entry is a relative offset and a position. While a node runs, zeros follow the entries.
    index.write_bytes(struct.pack(">iiii", 5, 800, 9, 1600) + bytes(80_000))
    assert list(read_index(index)) == [IndexEntry(offset=105, position=800), IndexEntry(offset=109, position=1600)]


def test_time_index_is_read_with_absolute_offsets(tmp_path: Path) -> None:
    time_index = tmp_path / "00000000000000000100.timeindex"
    # A timestamp and a relative offset.
    time_index.write_bytes(struct.pack(">qi", 1_700_000_000_000, 5))
    assert list(read_time_index(time_index)) == [TimeIndexEntry(timestamp=1_700_000_000_000, offset=105)]


def test_partial_time_index_entry_is_rejected(tmp_path: Path) -> None:
    time_index = tmp_path / "00000000000000000100.timeindex"
    time_index.write_bytes(bytes(13))
    with pytest.raises(FileError):
        list(read_time_index(time_index))
