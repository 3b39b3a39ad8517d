"""Tests streaming a directory into an image (S3, K3).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Its log has nine records (`END_OFFSET`), in batches of 3, 1, 3 and 2.
Ids such as S3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import tracemalloc
import uuid
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.snapshot import write_snapshot
from kafkaproto.messages import (
    BeginTransactionRecord,
    RegisterControllerRecord,
    TopicRecord,
)
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import segment_name
from tests.mock.kraft.log_reading.loading import load_directory
from tests.support.kraft.metadata_directories import (
    END_OFFSET,
    LOG_EPOCH,
    NOW_MS,
    PARTITION,
    build_registration,
    fingerprint_files,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter


def test_log_is_replayed_from_its_start(tmp_path: Path) -> None:
    result = load_directory(write_cluster_directory(tmp_path))
    assert result.end_offset == END_OFFSET
    assert result.epoch == LOG_EPOCH
    assert result.timestamp == NOW_MS
    assert result.snapshot is None
    assert list(result.image.registrations) == [1, 2, 3, 9990, 9991]
    assert not result.image.registrations.counts_for_upgrades(9991)
    assert dict(result.image.features) == {"metadata.version": 25}
    assert [voter.voter_id for voter in result.image.quorum.recorded_voters] == [1, 2, 3]
    assert result.announced_voters == (1, 2, 3)
    assert result.progress.records == 9
    assert result.dropped is None
    assert result.progress.bytes == result.progress.total_bytes


@pytest.mark.parametrize("keeps_old_log", [True, False])
def test_newest_snapshot_is_loaded_with_the_log_after_it(tmp_path: Path, keeps_old_log: bool) -> None:
    """The log before the snapshot is not replayed, whether or not it still exists."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    before = load_directory(tmp_path)
    write_snapshot(partition, before.image, epoch=before.epoch, timestamp=NOW_MS)
    with LogWriter(partition) as log:
        log.roll()
        write_batch(log, build_registration(7), epoch=4)
    if not keeps_old_log:
        log_segments(partition)[0].unlink()

    result = load_directory(tmp_path)
    assert result.snapshot == (END_OFFSET, LOG_EPOCH)
    assert result.end_offset == END_OFFSET + 1
    assert result.epoch == 4
    # The snapshot has a header, a footer and the sample's nine records but the leader change. One record follows it.
    assert result.progress.records == 11
    assert list(result.image.registrations) == [1, 2, 3, 7, 9990, 9991]
    assert result.image.registrations[9991] == before.image.registrations[9991]
    # As on real nodes, the epoch is the snapshot's last offset, since the record's own offset is lost.
    assert result.image.features.epoch == END_OFFSET - 1


def write_snapshot_directory(root: Path, image) -> Path:
    """Create a metadata directory that holds only a snapshot of the image, and return the snapshot's path."""
    partition = root / PARTITION
    partition.mkdir(parents=True)
    return write_snapshot(partition, image, epoch=LOG_EPOCH, timestamp=NOW_MS)


def test_d13_marked_registration_with_repeated_features_survives_a_snapshot_round_trip(tmp_path: Path) -> None:
    registration = build_registration(5, marked=True)
    registration.features *= 2
    source = write_cluster_directory(tmp_path / "source", extra_records=[registration])
    original = load_directory(source).image

    first_snapshot = write_snapshot_directory(tmp_path / "first", original)
    reloaded = load_directory(tmp_path / "first").image
    second_snapshot = write_snapshot_directory(tmp_path / "second", reloaded)

    assert second_snapshot.read_bytes() == first_snapshot.read_bytes()
    # A snapshot does not record the leader.
    reloaded.quorum.leader_id = original.quorum.leader_id
    assert reloaded.same_content(original)


def test_static_voters_come_from_the_leader_change_record(tmp_path: Path) -> None:
    result = load_directory(write_cluster_directory(tmp_path, dynamic=False, voters=(4, 5)))
    assert result.image.quorum.kraft_version == 0
    assert result.announced_voters == (4, 5)


def test_torn_tail_is_skipped_and_reported(tmp_path: Path) -> None:
    """A crash, or a copy of a running node, leaves such a tail. The files stay unchanged."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    valid_size = (partition / segment_name(0)).stat().st_size
    with (partition / segment_name(0)).open("ab") as file:
        file.write(encode_batch([Record(b"x", offset=END_OFFSET)])[:-1])
    before = fingerprint_files(tmp_path)

    result = load_directory(tmp_path)
    assert result.end_offset == END_OFFSET
    assert result.dropped is not None
    assert result.dropped.valid_bytes == valid_size
    assert result.dropped.next_offset == END_OFFSET
    assert fingerprint_files(tmp_path) == before


def test_unfinished_transaction_stays_open(tmp_path: Path) -> None:
    result = load_directory(
        write_cluster_directory(tmp_path, extra_records=[BeginTransactionRecord(), build_registration(7)])
    )
    assert result.image.in_transaction
    result.image.abort_transaction()
    assert 7 not in result.image.registrations


@pytest.mark.extended
def test_memory_use_depends_on_the_image_and_not_the_log(tmp_path: Path) -> None:
    """A log of many times the size of its image is loaded in the memory of a few batches."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    batch_count = 120
    # Five controllers register again and again, so the image stays small.
    batch = [build_registration(controller_id) for controller_id in range(5)] * 10
    with LogWriter(partition) as log:
        for _ in range(batch_count):
            write_batch(log, *batch)
    size = sum(path.stat().st_size for path in log_segments(partition))
    # A first load keeps imports and codec compilation out of the measurement.
    load_directory(tmp_path)
    tracemalloc.start()
    try:
        assert load_directory(tmp_path).end_offset == END_OFFSET + batch_count * len(batch)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size > 500_000, "the log must be large compared with the fixed cost of a load"
    assert peak < size / 2


def test_progress_is_reported_after_each_batch(tmp_path: Path) -> None:
    reports: list[tuple[int, int]] = []
    write_cluster_directory(tmp_path)
    load(MetadataDirectory.find(tmp_path), report=lambda progress: reports.append((progress.records, progress.bytes)))
    assert [records for records, _ in reports] == [3, 4, 7, 9]
    byte_counts = [byte_count for _, byte_count in reports]
    assert byte_counts == sorted(set(byte_counts)), "each batch must add bytes"


def test_topic_records_are_loaded_beside_registrations(tmp_path: Path) -> None:
    result = load_directory(
        write_cluster_directory(tmp_path, extra_records=[TopicRecord(name="t", topic_id=uuid.UUID(int=9))])
    )
    assert result.end_offset == END_OFFSET + 1
    assert result.image.topics.find("t") is not None
    assert isinstance(result.image.registrations[1].record(), RegisterControllerRecord)
