"""Tests when a mock writes a snapshot, and what the snapshot preserves (S2).

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Below metadata.version 33, `Client.unregister_controller` marks a registration as decommissioned.
Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import shutil
import time
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.messages import (
    LeaderChangeMessage,
    RegisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import snapshot_id, snapshots
from mockcontroller import MockController, running
from tests.support.kraft.metadata_directories import PARTITION, write_cluster_directory
from tests.support.mocks.blocking_client import Client
from tests.support.snapshot_reader import SnapshotReader

MOCK_ID = 3000
"""The node id of a mock in a new directory."""
STALE_ID = 9990


def get_other_registrations(mock: MockController) -> dict[int, RegisterControllerRecord]:
    return {node_id: record for node_id, record in mock.registrations.items() if node_id != MOCK_ID}


def _is_registration_of(message: Message | None, controller_id: int) -> bool:
    return isinstance(message, RegisterControllerRecord) and message.controller_id == controller_id


def _is_node_specific(message: Message | None) -> bool:
    # The VotersRecord has the port on which the node listens.
    return isinstance(message, VotersRecord) or _is_registration_of(message, controller_id=1)


def wait_for_new_snapshot(partition: Path, previous: Path | None, client: Client) -> Path:
    """Send requests until the newest snapshot differs from ``previous``, and return it."""
    deadline = time.monotonic() + 30
    while True:
        paths = snapshots(partition)
        if paths and paths[-1] != previous:
            return paths[-1]
        assert time.monotonic() < deadline
        client.list_controller_ports()


def test_d13_marker_survives_a_snapshot_and_a_restart(tmp_path: Path) -> None:
    with running(data_dir=tmp_path, register=["9990=4.0"], release="4.2") as mock, Client(mock.port) as client:
        assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        path = mock.snapshot()
        assert path is not None
        assert mock.snapshot() is None, "an unchanged log needs no second snapshot"
        assert client.register(5, port=5) == ErrorCode.NONE
        registrations = get_other_registrations(mock)

    assert snapshots(tmp_path / PARTITION) == [path]
    for segment in log_segments(tmp_path / PARTITION)[:-1]:
        # Without the log before it, the snapshot alone must hold the marker.
        segment.unlink()
    with running(data_dir=tmp_path, release="4.2") as restarted:
        assert get_other_registrations(restarted) == registrations
        # These follow the snapshot: the registration of 5, then the restart's three records.
        assert [type(record) for record in restarted.records] == [
            RegisterControllerRecord,
            LeaderChangeMessage,
            VotersRecord,
            RegisterControllerRecord,
        ]


def test_d19_patched_and_unpatched_write_equal_snapshots(tmp_path: Path) -> None:
    """Both continue the same log. The records that each writes about itself are not compared."""
    root = write_cluster_directory(tmp_path / "source")
    contents = {}
    for behaviour in ("patched", "vanilla"):
        target = tmp_path / behaviour
        shutil.copytree(root, target)
        with running(data_dir=target, release="4.2", behaviour=behaviour) as mock:
            path = mock.snapshot()
        assert path is not None
        with SnapshotReader(path) as reader:
            _header, *messages = [record.message for record in reader]
        contents[behaviour] = [message for message in messages if not _is_node_specific(message)]

    assert contents["patched"] == contents["vanilla"]
    assert any(_is_registration_of(message, controller_id=9991) for message in contents["patched"])


@pytest.mark.extended
def test_snapshots_by_size_move_the_start_of_the_log(tmp_path: Path) -> None:
    """Old snapshots and segments are deleted down to the retention limit, and the rest is still a complete log."""
    options = {
        "metadata_log_segment_bytes": 4000,
        "metadata_log_max_record_bytes_between_snapshots": 3000,
        "metadata_max_retention_bytes": 10_000,
    }
    partition = tmp_path / PARTITION
    with running(data_dir=tmp_path, **options) as mock, Client(mock.port) as client:
        # Ten controllers keep registering, so that the log grows and the image does not.
        for index in range(150):
            assert client.register(100 + index % 10, port=1 + index) == ErrorCode.NONE
        ports = client.list_controller_ports()

    snapshot_paths = snapshots(partition)
    oldest = snapshot_id(snapshot_paths[0])
    assert oldest is not None
    log_start = segment_base_offset(log_segments(partition)[0])
    assert log_start is not None
    assert 0 < log_start <= oldest.end_offset
    # Only whole files are deleted, and never the newest, so the total may exceed the limit somewhat.
    assert sum(path.stat().st_size for path in [*snapshot_paths, *log_segments(partition)]) < 20_000
    assert not list(partition.glob("*.part"))

    with running(data_dir=tmp_path) as restarted, Client(restarted.port) as client:
        ports_after_restart = client.list_controller_ports()
        del ports[MOCK_ID], ports_after_restart[MOCK_ID]
        assert ports_after_restart == ports


def test_snapshot_is_written_after_the_interval(tmp_path: Path) -> None:
    """Records from before the start count too."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    with running(data_dir=tmp_path, metadata_log_max_snapshot_interval_ms=20) as mock, Client(mock.port) as client:
        first = wait_for_new_snapshot(partition, None, client)
        assert client.register(5, port=5) == ErrorCode.NONE
        wait_for_new_snapshot(partition, first, client)
    assert 5 in load(MetadataDirectory.of(tmp_path)).image.registrations


def test_mock_without_a_directory_writes_no_snapshot(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    with running() as mock:
        assert mock.snapshot() is None
    assert not list(tmp_path.iterdir())
