"""Tests streaming a directory into an image, and the errors for records that cannot be replayed (S3, K3)."""

from __future__ import annotations

import tracemalloc
import uuid
from pathlib import Path

import pytest

from kafkaproto.messages import (
    BeginTransactionRecord,
    KRaftVersionRecord,
    NoOpRecord,
    RegisterControllerRecord,
    TopicRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.log import LogWriter, log_segments
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from mockcontroller.metadata.snapshot import write_snapshot
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError, LoadError
from mockcontroller.storage.loader import TRIES, load
from mockcontroller.storage.replay import LoadResult, Progress
from tests.unit.storage.samples import (
    CLUSTER_ID,
    END_OFFSET,
    LOG_EPOCH,
    NOW_MS,
    PARTITION,
    QUORUM_STATE_EPOCH,
    build_feature,
    build_registration,
    build_voters,
    fingerprint_files,
    write_batch,
    write_cluster_directory,
)


def load_directory(root: Path) -> LoadResult:
    return load(MetadataDirectory.find(root))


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
    """The log before the snapshot is not read, whether or not it still exists."""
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
    assert result.progress.records == 11
    assert list(result.image.registrations) == [1, 2, 3, 7, 9990, 9991]
    assert result.image.registrations[9991] == before.image.registrations[9991]
    # As on real nodes, the epoch is the snapshot's last offset, since the record's own offset is lost.
    assert result.image.features.epoch == END_OFFSET - 1


def test_d13_snapshot_of_an_image_is_that_image_again(tmp_path: Path) -> None:
    """D13: byte for byte, repeated names and odd ranges included."""
    registration = build_registration(5, marked=True)
    registration.features += [registration.features[0], registration.features[1]]
    image = load_directory(write_cluster_directory(tmp_path / "a", extra_records=[registration])).image
    first = tmp_path / "b" / PARTITION
    first.mkdir(parents=True)
    path = write_snapshot(first, image, epoch=LOG_EPOCH, timestamp=NOW_MS)
    reloaded = load_directory(tmp_path / "b").image
    # A snapshot does not record the leader.
    reloaded.quorum.leader_id = image.quorum.leader_id
    assert reloaded.same_content(image)
    second = tmp_path / "c" / PARTITION
    second.mkdir(parents=True)
    assert write_snapshot(second, reloaded, epoch=LOG_EPOCH, timestamp=NOW_MS).read_bytes() == path.read_bytes()


def test_static_quorums_voters_are_those_that_leaders_name(tmp_path: Path) -> None:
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


def write_raw_records(root: Path, *values: bytes, control: bool = False, key: bytes | None = None) -> Path:
    """Write the sample directory, and append one batch with these record values."""
    write_cluster_directory(root)
    records = [Record(value, key=key, offset=offset) for offset, value in enumerate(values)]
    with LogWriter(root / PARTITION) as log:
        log.append(encode_batch(records, control=control), LOG_EPOCH)
    return root


# A record value starts with its frame version, record type and record version. Type 0x14 is NoOpRecord.
NO_OP = bytes.fromhex("01140000")


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("013200", "no metadata record has the key 50, which a vendor or a release after 4.4 must have written"),
        (
            "011b0500",
            "RegisterControllerRecord has the versions 0, not 5, which a vendor or a release after 4.4",
        ),
        ("021400", "frame version 2"),
        ("0114", "the data ends inside a varint"),
        ("", "the data ends inside a varint"),
        ("0114000000", "1 bytes behind the record"),
    ],
)
def test_undecodable_record_is_reported_with_its_offset(tmp_path: Path, value: str, reason: str) -> None:
    with pytest.raises(LoadError) as raised:
        load_directory(write_raw_records(tmp_path, NO_OP, bytes.fromhex(value)))
    assert raised.value.offset == END_OFFSET + 1
    assert "the record at offset 10: " in str(raised.value)
    assert reason in str(raised.value)
    assert "\n" not in str(raised.value)


def test_unknown_control_record_is_rejected(tmp_path: Path) -> None:
    version_0_type_9 = bytes.fromhex("0000 0009")
    with pytest.raises(
        LoadError, match=r"at offset 9: a control record of type 9, which a vendor or a release after 4\.4 must"
    ):
        load_directory(write_raw_records(tmp_path, b"\0\0", control=True, key=version_0_type_9))


def write_log_from_offset_4(root: Path, *, snapshot_ends=()) -> None:
    """Write a log of one record, and an empty snapshot for each end offset."""
    with LogWriter(root / PARTITION, start_offset=4) as log:
        write_batch(log, NoOpRecord())
    for end_offset in snapshot_ends:
        with SnapshotWriter(root / PARTITION, end_offset=end_offset, epoch=1, timestamp=NOW_MS):
            pass


@pytest.mark.parametrize(
    ("snapshot_ends", "reason"),
    [([], "there is no snapshot of what came before"), ([3], "the newest snapshot ends at 3")],
)
def test_log_with_a_missing_start_is_rejected(tmp_path: Path, snapshot_ends: list[int], reason: str) -> None:
    write_log_from_offset_4(tmp_path, snapshot_ends=snapshot_ends)
    with pytest.raises(LoadError, match=f"the log begins at offset 4, and {reason}"):
        load_directory(tmp_path)


def test_log_may_begin_where_the_newest_snapshot_ends(tmp_path: Path) -> None:
    write_log_from_offset_4(tmp_path, snapshot_ends=[3, 4])
    assert load_directory(tmp_path).end_offset == 5


def test_gap_between_segments_is_rejected(tmp_path: Path) -> None:
    write_log_from_offset_4(tmp_path, snapshot_ends=[3, 4])
    (tmp_path / PARTITION / segment_name(6)).write_bytes(encode_batch([Record(NO_OP, offset=6)], leader_epoch=1))
    with pytest.raises(LoadError, match="a gap in the log: offset 6, where 5 belongs"):
        load_directory(tmp_path)


@pytest.mark.parametrize("missing_bytes", [1, 90, 200])
def test_truncated_snapshot_is_rejected(tmp_path: Path, missing_bytes: int) -> None:
    partition = tmp_path / PARTITION
    partition.mkdir()
    with SnapshotWriter(
        partition,
        end_offset=4,
        epoch=1,
        timestamp=NOW_MS,
        kraft_version=KRaftVersionRecord(kraft_version=1),
        voters=build_voters([1]),
    ) as snapshot:
        snapshot.append(build_feature(), version=0)
    data = snapshot.path.read_bytes()
    assert load_directory(tmp_path).end_offset == 4
    snapshot.path.write_bytes(data[:-missing_bytes])
    with pytest.raises(LoadError, match="checkpoint: "):
        load_directory(tmp_path)


def test_directory_is_found_from_itself_its_partition_or_its_parent(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "data" / "kraft")
    for path in (root, root / PARTITION, root.parent):
        directory = MetadataDirectory.find(path)
        assert directory.root == root
        assert directory.partition == root / PARTITION
        assert directory.meta is not None
        assert directory.meta.cluster_id == CLUSTER_ID
        assert directory.quorum_state is not None
        assert directory.quorum_state.leader_epoch == QUORUM_STATE_EPOCH


def test_parent_of_two_metadata_directories_is_rejected(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "kraft")
    write_cluster_directory(root.parent / "other")
    with pytest.raises(DirectoryError, match=r"more than one metadata directory; name one of them: .*kraft, .*other"):
        MetadataDirectory.find(root.parent)


def test_missing_path_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(DirectoryError, match="nowhere: there is no such directory"):
        MetadataDirectory.find(tmp_path / "nowhere")


def test_regular_file_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    with pytest.raises(DirectoryError, match="file: expected a log directory"):
        MetadataDirectory.find(tmp_path / "file")


def test_empty_directory_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "empty").mkdir()
    with pytest.raises(DirectoryError, match="is not a metadata directory: it has no __cluster_metadata-0"):
        MetadataDirectory.find(tmp_path / "empty")


def test_directory_that_was_only_formatted_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "bootstrap.checkpoint").touch()
    with pytest.raises(DirectoryError, match="was formatted, but no node has run on it"):
        MetadataDirectory.find(tmp_path)


def test_empty_partition_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "bootstrap.checkpoint").touch()
    (tmp_path / PARTITION).mkdir()
    with pytest.raises(LoadError, match="holds neither a snapshot nor a log: no node has run on it"):
        load_directory(tmp_path)


def test_invalid_meta_properties_is_rejected(tmp_path: Path) -> None:
    (tmp_path / PARTITION).mkdir()
    (tmp_path / "meta.properties").write_text("version=1\nnode.id=x\ncluster.id=c\n")
    with pytest.raises(DirectoryError, match=r"meta\.properties: .*node\.id is 'x'"):
        MetadataDirectory.find(tmp_path)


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

    def report(_: Progress) -> None:
        """Hide the second segment after the first batch, and restore it after the next batch."""
        nonlocal has_disappeared
        if not has_disappeared:
            write_snapshot(partition, image, epoch=LOG_EPOCH, timestamp=NOW_MS)
            segment.rename(hidden)
            has_disappeared = True
        elif hidden.exists():
            hidden.rename(segment)

    result = load(MetadataDirectory.find(tmp_path), report=report)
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

    def report(_: Progress) -> None:
        if old_snapshot.exists():
            write_snapshot(partition, image, epoch=LOG_EPOCH, timestamp=NOW_MS)
            for path in [old_snapshot, *log_segments(partition)[:-1]]:
                path.unlink()

    result = load(MetadataDirectory.find(tmp_path), report=report)
    assert result.end_offset == END_OFFSET + 2
    assert {7, 8} <= set(result.image.registrations)


def test_load_restarts_a_limited_number_of_times(tmp_path: Path) -> None:
    partition = write_cluster_directory(tmp_path) / PARTITION
    (partition / segment_name(20)).write_bytes(encode_batch([Record(NO_OP, offset=20)]))
    start_count = 0
    records_in_first_batch = 3

    def report(progress: Progress) -> None:
        nonlocal start_count
        if progress.records == records_in_first_batch:
            start_count += 1
            # A changed directory makes the loader try again.
            (partition / segment_name(100 + start_count)).touch()

    with pytest.raises(LoadError, match="a gap in the log: offset 20, where 9 belongs"):
        load(MetadataDirectory.find(tmp_path), report=report)
    assert start_count == TRIES


def test_memory_use_depends_on_the_image_and_not_the_log(tmp_path: Path) -> None:
    """A log of many times the size of its image is loaded in the memory of a few batches."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    with LogWriter(partition) as log:
        for _ in range(120):
            messages: list[Message] = [build_registration(number % 5) for number in range(50)]
            write_batch(log, *messages)
    size = sum(path.stat().st_size for path in log_segments(partition))
    # A first load keeps imports and codec compilation out of the measurement.
    load_directory(tmp_path)
    tracemalloc.start()
    try:
        assert load_directory(tmp_path).end_offset == END_OFFSET + 120 * 50
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert size > 500_000
    assert peak < size / 2


def test_progress_is_reported_after_each_batch(tmp_path: Path) -> None:
    reports: list[tuple[int, int]] = []
    write_cluster_directory(tmp_path)
    load(MetadataDirectory.find(tmp_path), report=lambda progress: reports.append((progress.records, progress.bytes)))
    assert [records for records, _ in reports] == [3, 4, 7, 9]
    assert reports == sorted(reports)


def test_topic_records_are_loaded_beside_registrations(tmp_path: Path) -> None:
    result = load_directory(
        write_cluster_directory(tmp_path, extra_records=[TopicRecord(name="t", topic_id=uuid.UUID(int=9))])
    )
    assert result.end_offset == END_OFFSET + 1
    assert result.image.topics.find("t") is not None
    assert isinstance(result.image.registrations[1].record(), RegisterControllerRecord)
