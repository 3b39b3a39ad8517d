"""Tests the first start on a directory that kafka-storage has formatted."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import KRaftVersionRecord
from kafkaproto.records.snapshot import SnapshotWriter
from tests.mock.storage.store_opening import expect_open_error, using_store, write_identity
from tests.support.kraft.metadata_directories import (
    NOW_MS,
    PARTITION,
    build_directory_id,
    build_feature,
    build_leader_change,
    build_voters,
)

LEVEL_3_9 = 21


def format_with_snapshot(root: Path, *, level: int, **control_records) -> None:
    """Format node 3 as Kafka does from 4.3, with the bootstrap records in a snapshot before the log."""
    write_identity(root, node_id=3, directory_id=build_directory_id(3))
    (root / PARTITION).mkdir(exist_ok=True)
    with SnapshotWriter(root / PARTITION, end_offset=0, epoch=0, timestamp=NOW_MS, **control_records) as snapshot:
        snapshot.append(build_feature(level=level), version=0)


def format_with_checkpoint(root: Path, *, level: int) -> None:
    """Format node 3 as Kafka does before 4.3, with the bootstrap records in bootstrap.checkpoint."""
    write_identity(root, node_id=3, directory_id=build_directory_id(3))
    with SnapshotWriter(root, end_offset=0, epoch=0, timestamp=NOW_MS) as snapshot:
        snapshot.append(build_feature(level=level), version=0)
    snapshot.path.rename(root / "bootstrap.checkpoint")


def format_dynamic_quorum(root: Path) -> None:
    format_with_snapshot(
        root, level=LEVEL_3_9, kraft_version=KRaftVersionRecord(kraft_version=1), voters=build_voters([3, 4])
    )


def test_directory_that_was_only_formatted_cannot_be_copied(tmp_path: Path) -> None:
    format_dynamic_quorum(tmp_path)
    assert "was formatted, but no node has run on it: its log is empty" in expect_open_error(source=tmp_path)


def test_formatted_directory_starts_with_its_bootstrap_records(tmp_path: Path) -> None:
    format_dynamic_quorum(tmp_path)
    with using_store(tmp_path) as store:
        assert store.config.node_id == 3
        assert store.config.voters == (3, 4)
        assert store.config.dynamic is True
        assert store.config.metadata_version == LEVEL_3_9
        assert store.raft.log.end_offset == 0
        assert store.raft.image is not None
        # The first leader has yet to write metadata.version into the log.
        assert dict(store.raft.image.features) == {}


def test_bootstrap_checkpoint_sets_the_level_unless_an_option_does(tmp_path: Path) -> None:
    format_with_checkpoint(tmp_path, level=17)
    with using_store(tmp_path) as store:
        assert store.config.metadata_version == 17
    with using_store(tmp_path, metadata_version="3.9") as store:
        assert store.config.metadata_version == LEVEL_3_9


@pytest.mark.parametrize("format_directory", [format_with_snapshot, format_with_checkpoint])
def test_bootstrap_records_survive_a_kill_after_the_first_election(tmp_path: Path, format_directory) -> None:
    """The features are written after the election, so the second start still needs the bootstrap records."""
    (tmp_path / PARTITION).mkdir()
    format_directory(tmp_path, level=LEVEL_3_9)
    for end_offset in (0, 1):
        with using_store(tmp_path) as store:
            assert store.disk_log is not None
            assert store.disk_log.end_offset == end_offset
            assert store.config.metadata_version == LEVEL_3_9
            assert store.raft.image is None or dict(store.raft.image.features) == {}
            store.disk_log.append(
                PendingBatch.control_batch(build_leader_change(node_id=3, voters=[3])), epoch=1, timestamp=NOW_MS
            )
