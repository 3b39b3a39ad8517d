"""Tests that a start repairs what a crash has left in the data directory. The sample log ends at `END_OFFSET`."""

from __future__ import annotations

import logging
import os
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.records.segment import segment_name
from tests.mock.storage.store_opening import using_store
from tests.support.kraft.metadata_directories import (
    END_OFFSET,
    NOW_MS,
    PARTITION,
    build_registration,
    write_cluster_directory,
)


def test_torn_tail_and_partial_files_are_removed(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    root = write_cluster_directory(tmp_path)
    segment = root / PARTITION / "00000000000000000000.log"
    valid_size = segment.stat().st_size
    with segment.open("ab") as file:
        file.write(b"\0" * 30)
    (root / PARTITION / "00000000000000000009-0000000003.checkpoint.part").write_bytes(b"x")
    (root / PARTITION / "quorum-state.part").write_bytes(b"x")

    with caplog.at_level(logging.WARNING), using_store(root) as store:
        assert store.raft.log.end_offset == END_OFFSET
    assert segment.stat().st_size == valid_size
    assert "dropped 30 bytes" in caplog.text
    remaining = {path.name for path in (root / PARTITION).iterdir()}
    assert remaining == {segment.name, "leader-epoch-checkpoint", "partition.metadata", "quorum-state"}


@pytest.mark.parametrize(
    ("lost_bytes", "valid_end"),
    [pytest.param(0, END_OFFSET, id="whole batches"), pytest.param(5, END_OFFSET - 2, id="torn batch of two records")],
)
def test_log_stays_readable_after_an_empty_segment_beyond_its_end(tmp_path: Path, lost_bytes, valid_end) -> None:
    """A power failure can lose the end of one segment, although the next segment was already created."""
    root = write_cluster_directory(tmp_path)
    (segment,) = (root / PARTITION).glob("*.log")
    os.truncate(segment, segment.stat().st_size - lost_bytes)
    (root / PARTITION / segment_name(20)).touch()
    # The second start must find the record that the first appends.
    for end_offset in (valid_end, valid_end + 1):
        with using_store(root) as store:
            assert store.disk_log is not None
            assert store.disk_log.end_offset == end_offset
            store.disk_log.append(PendingBatch.data(build_registration(7)), epoch=9, timestamp=NOW_MS)


def test_log_that_lags_its_snapshot_restarts_at_the_snapshot(tmp_path: Path) -> None:
    """A follower that has received a snapshot is in this state."""
    root = write_cluster_directory(tmp_path)
    image = load(MetadataDirectory.of(root)).image
    image.end_offset = 50
    write_snapshot(root / PARTITION, image, epoch=4, timestamp=NOW_MS)
    with using_store(root) as store:
        assert store.raft.log.start_offset == 50
        assert store.raft.log.end_offset == 50
    assert [path.name for path in (root / PARTITION).glob("*.log")] == ["00000000000000000050.log"]
