"""Tests loading a directory while its node deletes files.

The progress callback, which runs after each batch, acts as that node. The sample log ends at offset 9.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.log_reading.loader import TRIES, load
from kafkaproto.kraft.log_reading.replay import Progress
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import segment_name
from tests.mock.kraft.log_reading.loading import NO_OP, load_directory
from tests.support.kraft.metadata_directories import (
    END_OFFSET,
    LOG_EPOCH,
    NOW_MS,
    PARTITION,
    build_registration,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter


def test_load_restarts_if_a_segment_disappears(tmp_path: Path) -> None:
    """A running node may delete a segment before the loader reaches it."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    image = load_directory(tmp_path).image
    with LogWriter(partition) as log:
        log.roll()
        write_batch(log, build_registration(7))
    _, segment = log_segments(partition)
    hidden = partition / "later"
    has_disappeared = False

    def change_directory(_: Progress) -> None:
        """Hide the second segment after the first batch, and restore it after the next batch."""
        nonlocal has_disappeared
        if not has_disappeared:
            write_snapshot(partition, image, epoch=LOG_EPOCH, timestamp=NOW_MS)
            segment.rename(hidden)
            has_disappeared = True
        elif hidden.exists():
            hidden.rename(segment)

    result = load(MetadataDirectory.find(tmp_path), report=change_directory)
    assert result.end_offset == END_OFFSET + 1
    assert 7 in result.image.registrations


def test_load_restarts_from_the_newest_snapshot_if_deletions_leave_a_gap(tmp_path: Path) -> None:
    partition = write_cluster_directory(tmp_path) / PARTITION
    old_snapshot = write_snapshot(partition, load_directory(tmp_path).image, epoch=LOG_EPOCH, timestamp=NOW_MS)
    with LogWriter(partition) as log:
        log.roll()
        write_batch(log, build_registration(7))
        log.flush()
        image = load_directory(tmp_path).image
        log.roll()
        write_batch(log, build_registration(8))

    def change_directory(_: Progress) -> None:
        if old_snapshot.exists():
            write_snapshot(partition, image, epoch=LOG_EPOCH, timestamp=NOW_MS)
            for path in [old_snapshot, *log_segments(partition)[:-1]]:
                path.unlink()

    result = load(MetadataDirectory.find(tmp_path), report=change_directory)
    assert result.end_offset == END_OFFSET + 2
    assert {7, 8} <= set(result.image.registrations)


def test_load_restarts_a_limited_number_of_times(tmp_path: Path) -> None:
    partition = write_cluster_directory(tmp_path) / PARTITION
    (partition / segment_name(20)).write_bytes(encode_batch([Record(NO_OP, offset=20)]))
    start_count = 0
    records_in_first_batch = 3

    def change_directory(progress: Progress) -> None:
        nonlocal start_count
        if progress.records == records_in_first_batch:
            start_count += 1
            # A changed directory makes the loader try again.
            (partition / segment_name(100 + start_count)).touch()

    with pytest.raises(LoadError, match="a gap in the log: offset 20, where 9 belongs"):
        load(MetadataDirectory.find(tmp_path), report=change_directory)
    assert start_count == TRIES
