"""Tests the errors for logs and snapshots that cannot be replayed. The sample log ends at offset 9."""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.messages import (
    KRaftVersionRecord,
    NoOpRecord,
)
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from tests.mock.kraft.log_reading.loading import NO_OP, load_directory
from tests.support.kraft.metadata_directories import (
    END_OFFSET,
    LOG_EPOCH,
    NOW_MS,
    PARTITION,
    build_feature,
    build_voters,
    write_batch,
    write_cluster_directory,
)
from tests.support.log_writer import LogWriter
from tests.support.releases import NEWEST_RELEASE


def write_raw_records(root: Path, *values: bytes, control: bool = False, key: bytes | None = None) -> Path:
    """Write the sample directory, and append one batch with these record values."""
    write_cluster_directory(root)
    records = [Record(value, key=key, offset=offset) for offset, value in enumerate(values)]
    with LogWriter(root / PARTITION) as log:
        log.append(encode_batch(records, control=control), LOG_EPOCH)
    return root


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("013200", f"no metadata record has the key 50, which a vendor or a release after {NEWEST_RELEASE} must"),
        (
            "011b0500",
            f"RegisterControllerRecord has the versions 0, not 5, which a vendor or a release after {NEWEST_RELEASE}",
        ),
        pytest.param("021400", "frame version 2", id="unknown frame version"),
        pytest.param("0114", "the data ends inside a varint", id="no record version"),
        pytest.param("", "the data ends inside a varint", id="empty"),
        pytest.param("0114000000", "1 bytes behind the record", id="trailing byte"),
    ],
)
def test_undecodable_record_is_reported_with_its_offset(tmp_path: Path, value: str, reason: str) -> None:
    """A value begins with its frame version, record type and record version. It follows one valid record."""
    with pytest.raises(LoadError) as raised:
        load_directory(write_raw_records(tmp_path, NO_OP, bytes.fromhex(value)))
    assert raised.value.offset == END_OFFSET + 1
    assert "the record at offset 10: " in str(raised.value)
    assert reason in str(raised.value)
    assert "\n" not in str(raised.value)


def test_unknown_control_record_is_rejected(tmp_path: Path) -> None:
    version_0_type_9 = bytes.fromhex("0000 0009")
    with pytest.raises(
        LoadError, match=f"at offset 9: a control record of type 9, which a vendor or a release after {NEWEST_RELEASE}"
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


def test_empty_partition_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "bootstrap.checkpoint").touch()
    (tmp_path / PARTITION).mkdir()
    with pytest.raises(LoadError, match="holds neither a snapshot nor a log: no node has run on it"):
        load_directory(tmp_path)
