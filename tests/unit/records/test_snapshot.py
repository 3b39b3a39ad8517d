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
from kafkaproto.records import LogError
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.segment import BatchFile
from kafkaproto.records.snapshot import (
    BATCH_RECORDS,
    SnapshotId,
    SnapshotReader,
    SnapshotWriter,
    snapshot_id,
    snapshots,
)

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
        tmp_path, end_offset=42, epoch=7, timestamp=9, last_contained_timestamp=5, kraft_version=version, voters=voters
    ) as snapshot:
        snapshot.append(marked, version=0)
        snapshot.append(NoOpRecord(), version=0)
        # Only the finished file has the name of a snapshot.
        assert snapshots(tmp_path) == []
    assert [path.name for path in tmp_path.iterdir()] == [SNAPSHOT_NAME]
    assert read_messages(snapshot.path) == [
        SnapshotHeaderRecord(last_contained_log_timestamp=5),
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


def build_header(offset: int = 0) -> bytes:
    return control_batch([SnapshotHeaderRecord()], base_offset=offset, leader_epoch=7, timestamp=9)


def build_footer(offset: int) -> bytes:
    return control_batch([SnapshotFooterRecord()], base_offset=offset, leader_epoch=7, timestamp=9)


def build_no_op(offset: int) -> bytes:
    record_version = 0
    return metadata_batch([(NoOpRecord(), record_version)], base_offset=offset, leader_epoch=7, timestamp=9)


@pytest.mark.parametrize(
    ("valid_start", "rest", "reason"),
    [
        pytest.param(b"", b"", "without its footer", id="empty"),
        pytest.param(build_header() + build_no_op(offset=1), b"", "without its footer", id="no footer"),
        pytest.param(b"", build_no_op(offset=0) + build_footer(offset=1), "its header at the start", id="no header"),
        pytest.param(
            build_header(), build_header(offset=1) + build_footer(offset=2), "and only there", id="second header"
        ),
        pytest.param(
            build_header(), build_no_op(offset=2) + build_footer(offset=3), "offset 2, where 1 belongs", id="offset gap"
        ),
        pytest.param(
            build_header() + build_footer(offset=1),
            build_no_op(offset=2),
            "after the footer",
            id="record after the footer",
        ),
        pytest.param(build_header(), build_no_op(offset=1)[:-1], "are left", id="truncated batch"),
        pytest.param(build_header(), build_no_op(offset=1)[:-1] + b"x", "checksum", id="corrupt batch"),
    ],
)
def test_invalid_snapshot_reports_position_and_reason(
    tmp_path: Path, valid_start: bytes, rest: bytes, reason: str
) -> None:
    path = tmp_path / SNAPSHOT_NAME
    path.write_bytes(valid_start + rest)
    with pytest.raises(LogError, match=reason) as caught:
        read_messages(path)
    assert caught.value.position == len(valid_start)
    assert str(caught.value).startswith(f"{path}: at byte {len(valid_start)}: ")
