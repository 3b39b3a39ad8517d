"""Tests writing and reading metadata snapshots, and the checks of their structure (K3, S2, D13).

Ids such as K3 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.errors import EncodeError
from kafkaproto.messages import (
    KRaftVersionRecord,
    NoOpRecord,
    RegisterControllerRecord,
    SnapshotFooterRecord,
    SnapshotHeaderRecord,
    TopicRecord,
    VotersRecord,
)
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.segment import BatchFile
from kafkaproto.records.snapshot import BATCH_RECORDS, SnapshotId, SnapshotWriter, snapshot_id, snapshots
from tests.support.snapshot_reader import SnapshotReader

SNAPSHOT_NAME = "00000000000000000042-0000000007.checkpoint"


def read_messages(path: Path) -> list[object]:
    with SnapshotReader(path) as reader:
        return [entry.message for entry in reader]


def test_snapshot_is_named_by_its_end_offset_and_epoch() -> None:
    assert SnapshotId(end_offset=42, epoch=7).file_name == SNAPSHOT_NAME
    assert snapshot_id(Path("x") / SNAPSHOT_NAME) == SnapshotId(end_offset=42, epoch=7)
    assert snapshot_id(Path(f"{SNAPSHOT_NAME}.part")) is None


def test_round_trip_keeps_a_marked_registration(tmp_path: Path) -> None:
    marker = ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1)
    marked = RegisterControllerRecord(controller_id=9990, features=[marker])
    version = KRaftVersionRecord(kraft_version=1)
    voters = VotersRecord()
    with SnapshotWriter(
        tmp_path, end_offset=42, epoch=7, timestamp=9, kraft_version=version, voters=voters
    ) as snapshot:
        snapshot.append(marked, version=0)
        snapshot.append(NoOpRecord(), version=0)
        # Only the finished file has the name of a snapshot.
        assert snapshots(tmp_path) == []
    assert [path.name for path in tmp_path.iterdir()] == [SNAPSHOT_NAME]
    assert read_messages(snapshot.path) == [
        SnapshotHeaderRecord(last_contained_log_timestamp=9),
        version,
        voters,
        marked,
        NoOpRecord(),
        SnapshotFooterRecord(),
    ]
    with BatchFile(snapshot.path) as file:
        batches = [(batch.base_offset, batch.count, batch.is_control, batch.leader_epoch) for _, batch in file]
    # The control records at the start, the metadata records, and the footer.
    assert batches == [(0, 3, True, 7), (3, 2, False, 7), (5, 1, True, 7)]


def test_large_snapshots_are_several_batches(tmp_path: Path) -> None:
    count = 2 * BATCH_RECORDS + 1
    with SnapshotWriter(tmp_path, end_offset=1, epoch=1, timestamp=9) as snapshot:
        for number in range(count):
            snapshot.append(TopicRecord(name=f"topic-{number}"), version=0)
    with SnapshotReader(snapshot.path) as reader:
        assert sum(entry.control is None for entry in reader) == count
    with BatchFile(snapshot.path) as file:
        # The header, three batches of topics, and the footer.
        assert sum(1 for _ in file) == 5


def test_nothing_is_left_after_an_error(tmp_path: Path) -> None:
    """Appending fails, because a header is a control record and not a metadata record."""
    with (
        pytest.raises(EncodeError),
        SnapshotWriter(tmp_path, end_offset=42, epoch=7, timestamp=9) as snapshot,
    ):
        snapshot.append(SnapshotHeaderRecord(), version=0)
    assert list(tmp_path.iterdir()) == []
