"""Tests a whole mock with a data directory: restarts, disk failures, snapshots and copies (S2, S3)."""

from __future__ import annotations

import errno
import logging
import os
import shutil
import time
from pathlib import Path

import pytest

from kafkaproto.constants import UpgradeType
from kafkaproto.messages import (
    BeginTransactionRecord,
    LeaderChangeMessage,
    RegisterControllerRecord,
    UpdateFeaturesRequest,
    UpdateFeaturesResponse,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.messages.voters_record import Voter
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import metadata_batch
from kafkaproto.records.log import LogWriter, log_segments, read_log
from kafkaproto.records.segment import segment_base_offset
from kafkaproto.records.snapshot import SnapshotReader, snapshot_id, snapshots
from mockcontroller import MockController, running
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from tests.unit.storage.client import Client
from tests.unit.storage.samples import (
    CLUSTER_ID,
    PARTITION,
    build_registration,
    fingerprint_files,
    write_cluster_directory,
)

SELF = 3000
STALE = 9990
RECORD_VERSION = 0


def list_record_names(mock: MockController) -> list[str]:
    return [record.NAME for record in mock.records]


def get_last_election(mock: MockController) -> LeaderChangeMessage:
    return [record for record in mock.records if isinstance(record, LeaderChangeMessage)][-1]


def get_voters(mock: MockController) -> list[Voter]:
    """Return the voters of the latest VotersRecord."""
    return [record for record in mock.records if isinstance(record, VotersRecord)][-1].voters


def get_other_registrations(mock: MockController) -> dict[int, RegisterControllerRecord]:
    return {node_id: record for node_id, record in mock.registrations.items() if node_id != SELF}


def register_when_active(client: Client, controller_id: int) -> int:
    """Retry a registration while it fails with NOT_CONTROLLER, and return its error code."""
    deadline = time.monotonic() + 30
    while (code := client.register(controller_id, port=7)) == ErrorCode.NOT_CONTROLLER:
        assert time.monotonic() < deadline
    return code


def test_restart_continues_the_log_in_a_new_epoch(tmp_path: Path) -> None:
    """The node writes its new port into the voter set, and registers again."""
    with running(data_dir=tmp_path, register=["9990=4.0"], release="4.2") as mock, Client(mock.port) as client:
        cluster_id = mock.cluster_id
        first_registration = mock.registrations[SELF]
        assert client.unregister_controller(STALE) == ErrorCode.NONE
        marked = mock.registrations[STALE]
        before = mock.records

    with running(data_dir=str(tmp_path), register=["9990=4.0"], release="4.2") as restarted:
        assert restarted.cluster_id == cluster_id
        assert restarted.registrations[STALE] == marked
        assert restarted.registrations[SELF].incarnation_id != first_registration.incarnation_id
        assert restarted.records[: len(before)] == before
        assert list_record_names(restarted)[len(before) :] == [
            "LeaderChangeMessage",
            "VotersRecord",
            "RegisterControllerRecord",
        ]
        (voter,) = get_voters(restarted)
        assert voter.endpoints[0].host == restarted.host
        assert voter.endpoints[0].port == restarted.port
        assert [batch.leader_epoch for batch in read_log(tmp_path / PARTITION)][-1] == 2


def test_copy_of_a_mocks_directory_has_only_that_nodes_registration(tmp_path: Path) -> None:
    with running(data_dir=tmp_path / "source", node_id=3001, release="4.2"):
        pass
    with running(from_=tmp_path / "source", data_dir=tmp_path / "copy", release="4.2") as copy:
        assert list(copy.registrations) == [3001]


def test_d3_node_that_was_marked_counts_again_after_its_restart(tmp_path: Path) -> None:
    """D3: the fresh registration of the new incarnation has no marker."""
    with running(data_dir=tmp_path, node_id=3001, release="4.2") as mock:
        assert mock.registrations[3001].features

    directory = MetadataDirectory.find(tmp_path)
    image = load(directory).image
    record = image.registrations[3001].record()
    marker_name = "__decommissioned_controller"
    record.features.append(ControllerFeature(name=marker_name, min_supported_version=1, max_supported_version=1))
    with LogWriter(directory.partition) as log:
        log.append(
            metadata_batch([(record, RECORD_VERSION)], base_offset=0, leader_epoch=0, timestamp=1), leader_epoch=1
        )
    assert not load(directory).image.registrations.counts_for_upgrades(3001)

    with running(data_dir=tmp_path, release="4.2") as restarted:
        assert marker_name not in [feature.name for feature in restarted.registrations[3001].features]


def check_retirement_is_rejected(**options) -> None:
    with running(release="4.2", **options) as mock, Client(mock.port) as client:
        before = mock.registrations[STALE]
        assert client.unregister_controller(STALE) == ErrorCode.INVALID_REQUEST
        assert mock.registrations[STALE] == before


def check_retirement_succeeds(**options) -> None:
    with running(release="4.2", **options) as mock, Client(mock.port) as client:
        before = mock.registrations[STALE]
        assert client.unregister_controller(STALE) == ErrorCode.NONE
        assert mock.registrations[STALE] != before


@pytest.mark.parametrize("directory_option", ["data_dir", "from_"])
def test_d9_static_voter_can_be_retired_after_a_restart_without_it_in_the_list(
    tmp_path: Path, directory_option: str
) -> None:
    options = {directory_option: write_cluster_directory(tmp_path, voters=(1, STALE), dynamic=False, leader_id=1)}
    check_retirement_is_rejected(**options)
    check_retirement_is_rejected(**options, static_voters=f"1,{STALE}")
    check_retirement_succeeds(**options, static_voters="1")


def test_d9_shortened_static_voter_list_survives_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, voters=(1, STALE), dynamic=False, leader_id=1)
    check_retirement_succeeds(data_dir=root, static_voters="1")
    with running(data_dir=root, release="4.2") as restarted, Client(restarted.port) as client:
        assert client.unregister_controller(STALE) == ErrorCode.NONE
        assert [voter.voter_id for voter in get_last_election(restarted).voters] == [1]


def test_d10_static_quorum_has_no_other_voters_than_its_list(tmp_path: Path) -> None:
    """With the static-list guard off, the live-voter guard uses the list too."""
    root = write_cluster_directory(tmp_path, voters=(1, STALE), dynamic=False, leader_id=1)
    for static_voters, code in ((f"1,{STALE}", ErrorCode.INVALID_REQUEST), ("1", ErrorCode.NONE)):
        with (
            running(from_=root, static_voters=static_voters, guards="live", release="4.2") as mock,
            Client(mock.port) as client,
        ):
            assert client.unregister_controller(STALE) == code


def validate_downgrade(root: Path, *, static_voters: str) -> UpdateFeaturesResponse:
    """Send a dry run of a safe downgrade to a static quorum in which 9991 is decommissioned."""
    write_cluster_directory(root, dynamic=False)
    update = FeatureUpdateKey(feature="metadata.version", max_version_level=24, upgrade_type=UpgradeType.SAFE_DOWNGRADE)
    request = UpdateFeaturesRequest(timeout_ms=1000, feature_updates=[update], validate_only=True)
    with running(from_=root, static_voters=static_voters, release="4.2") as mock, Client(mock.port) as client:
        return client.send(request, version=1)


def test_d17_decommissioned_id_outside_the_static_list_allows_feature_updates(tmp_path: Path) -> None:
    assert validate_downgrade(tmp_path, static_voters="1,2,3").error_code == ErrorCode.NONE


def test_d17_decommissioned_id_in_the_static_list_blocks_feature_updates(tmp_path: Path) -> None:
    response = validate_downgrade(tmp_path, static_voters="1,2,3,9991")
    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
    assert "9991" in response.error_message


def test_seeded_node_is_a_new_incarnation_after_a_restart(tmp_path: Path) -> None:
    """D3: otherwise a decommissioned node would find itself registered, and stay decommissioned."""
    incarnation_ids = set()
    for _ in range(3):
        with running(data_dir=tmp_path, seed=1) as mock:
            incarnation_ids.add(mock.registrations[SELF].incarnation_id)
    assert len(incarnation_ids) == 3


def test_seeded_voters_have_directories_of_their_own(tmp_path: Path) -> None:
    """This holds for a new directory, and after a restart."""
    for _ in range(2):
        with running(data_dir=tmp_path, seed=1, voters="3000,9991,9992") as mock:
            voters = get_voters(mock)
            assert len({voter.voter_directory_id for voter in voters}) == 3


def test_u1_response_is_sent_only_after_its_record_is_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced_sizes: list[int] = []
    real_fsync = os.fsync

    def sync(handle: int) -> None:
        real_fsync(handle)
        synced_sizes.append(os.fstat(handle).st_size)

    monkeypatch.setattr(os, "fsync", sync)
    with running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        for index in range(20):
            assert client.register(100 + index, port=1) == ErrorCode.NONE
            assert (tmp_path / PARTITION / "00000000000000000000.log").stat().st_size in synced_sizes
            assert 100 + index in load(MetadataDirectory.of(tmp_path)).image.registrations


def test_node_recovers_from_a_temporary_disk_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """Failed writes leave no trace, acknowledged ones survive, and the failure is logged once without a traceback."""
    is_disk_full = False
    real_write = os.write

    def write(handle: int, data: memoryview) -> int:
        if is_disk_full:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return real_write(handle, data)

    monkeypatch.setattr(os, "write", write)
    with caplog.at_level(logging.INFO), running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        assert client.register(1, port=7) == ErrorCode.NONE

        is_disk_full = True
        assert client.register(2, port=7) == ErrorCode.NOT_CONTROLLER
        assert client.register(3, port=7) == ErrorCode.NOT_CONTROLLER
        assert 1 in client.list_controller_ports()

        is_disk_full = False
        assert register_when_active(client, controller_id=4) == ErrorCode.NONE
        assert set(client.list_controller_ports()) == {SELF, 1, 4}

    errors = [record for record in caplog.records if record.levelno >= logging.ERROR]
    (message,) = [record.getMessage() for record in errors]
    reason = "so nothing is committed until it can: No space left on device"
    assert message == f"the log in {tmp_path / PARTITION} can't be written, {reason}"
    assert not any(record.exc_info for record in caplog.records)
    assert f"the log in {tmp_path / PARTITION} can be written again" in caplog.text

    with running(data_dir=tmp_path) as restarted:
        assert set(restarted.registrations) == {SELF, 1, 4}


def test_injected_commit_failure_leaves_nothing_on_the_disk(tmp_path: Path) -> None:
    with running(data_dir=tmp_path) as mock, Client(mock.port) as client:
        mock.fail_commits()
        assert client.register(1, port=7) == ErrorCode.NOT_CONTROLLER
        # Writes fail until the new epoch is on the disk too.
        assert register_when_active(client, controller_id=2) == ErrorCode.NONE
    with running(data_dir=tmp_path) as restarted:
        assert set(restarted.registrations) == {SELF, 2}


def test_two_mocks_cannot_share_a_directory(tmp_path: Path) -> None:
    with running(data_dir=tmp_path) as mock:
        with pytest.raises(DirectoryError, match="another process uses it"), running(data_dir=tmp_path):
            pass
        with Client(mock.port) as client:
            assert client.register(1, port=1) == ErrorCode.NONE
    with running(data_dir=tmp_path) as restarted:
        assert 1 in restarted.registrations


def test_d13_marker_survives_a_snapshot_and_a_restart(tmp_path: Path) -> None:
    with running(data_dir=tmp_path, register=["9990=4.0"], release="4.2") as mock, Client(mock.port) as client:
        assert client.unregister_controller(STALE) == ErrorCode.NONE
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


def _is_registration_of(message: Message | None, controller_id: int) -> bool:
    return isinstance(message, RegisterControllerRecord) and message.controller_id == controller_id


def _is_node_specific(message: Message | None) -> bool:
    # The VotersRecord has the port on which the node listens.
    return isinstance(message, VotersRecord) or _is_registration_of(message, controller_id=1)


def test_snapshots_by_size_move_the_start_of_the_log(tmp_path: Path) -> None:
    """Old snapshots and segments are deleted down to the retention limit, and the rest is still a complete log."""
    options = {
        "metadata_log_segment_bytes": 4000,
        "metadata_log_max_record_bytes_between_snapshots": 3000,
        "metadata_max_retention_bytes": 10_000,
    }
    partition = tmp_path / PARTITION
    with running(data_dir=tmp_path, **options) as mock, Client(mock.port) as client:  # type: ignore[arg-type]
        for index in range(150):
            assert client.register(100 + index % 10, port=1 + index) == ErrorCode.NONE
        ports = client.list_controller_ports()

    snapshot_paths = snapshots(partition)
    oldest = snapshot_id(snapshot_paths[0])
    assert oldest is not None
    log_start = segment_base_offset(log_segments(partition)[0])
    assert log_start is not None
    assert 0 < log_start <= oldest.end_offset
    assert sum(path.stat().st_size for path in [*snapshot_paths, *log_segments(partition)]) < 20_000
    assert not list(partition.glob("*.part"))

    with running(data_dir=tmp_path) as restarted, Client(restarted.port) as client:
        ports_after_restart = client.list_controller_ports()
        del ports[SELF], ports_after_restart[SELF]
        assert ports_after_restart == ports


def test_s3_mock_leads_a_copied_cluster_at_its_own_address(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source")
    with running(from_=root) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == 1
        assert set(mock.registrations) == {1, 2, 3, 9990, 9991}
        assert mock.registrations[1].end_points[0].port == mock.port
        assert list_record_names(mock) == ["LeaderChangeMessage", "VotersRecord", "RegisterControllerRecord"]
        own, *others = get_voters(mock)
        assert own.endpoints[0].host == mock.host
        assert own.endpoints[0].port == mock.port
        assert {voter.endpoints[0].host for voter in others} == {LEFT_OUT_HOST}


def test_s3_retirements_in_a_copy_leave_the_source_unchanged(tmp_path: Path) -> None:
    """Only the stale 9990 needs a record: 9991 is already decommissioned, 2 is a voter and 7 is unknown."""
    root = write_cluster_directory(tmp_path)
    before = fingerprint_files(root)
    with running(from_=root) as mock, Client(mock.port) as client:
        startup_record_count = len(mock.records)
        assert client.unregister_controller(9990) == ErrorCode.NONE
        assert client.unregister_controller(9991) == ErrorCode.NONE
        assert client.unregister_controller(2) == ErrorCode.INVALID_REQUEST
        assert client.unregister_controller(7) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        assert list_record_names(mock)[startup_record_count:] == ["RegisterControllerRecord"]
    assert fingerprint_files(root) == before


def test_copy_with_a_data_directory_survives_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path / "source", dynamic=False)
    with running(from_=root, data_dir=tmp_path / "copy") as mock, Client(mock.port) as client:
        assert client.unregister_controller(9990) == ErrorCode.NONE
        marked = mock.registrations[9990]
    with running(data_dir=tmp_path / "copy") as restarted:
        assert restarted.cluster_id == CLUSTER_ID
        assert restarted.node_id == 1
        assert restarted.registrations[9990] == marked


def test_transaction_whose_leader_is_gone_is_aborted(tmp_path: Path) -> None:
    """As in Kafka, the next leader aborts it before registering. A second start writes no further abort."""
    root = write_cluster_directory(tmp_path, extra_records=[BeginTransactionRecord(name="t"), build_registration(7)])
    for preceding_record in ("AbortTransactionRecord", "VotersRecord"):
        with running(data_dir=root) as mock:
            assert 7 not in mock.registrations
            assert list_record_names(mock).count("AbortTransactionRecord") == 1
            assert list_record_names(mock)[-2:] == [preceding_record, "RegisterControllerRecord"]


def wait_for_new_snapshot(partition: Path, previous: Path | None, client: Client) -> Path:
    """Send requests until the newest snapshot differs from ``previous``, and return it."""
    deadline = time.monotonic() + 30
    while True:
        paths = snapshots(partition)
        if paths and paths[-1] != previous:
            return paths[-1]
        assert time.monotonic() < deadline
        client.list_controller_ports()


def test_snapshot_is_written_after_the_interval(tmp_path: Path) -> None:
    """Records from before the start count too."""
    partition = write_cluster_directory(tmp_path) / PARTITION
    with running(data_dir=tmp_path, metadata_log_max_snapshot_interval_ms=20) as mock, Client(mock.port) as client:
        first = wait_for_new_snapshot(partition, None, client)
        assert client.register(5, port=5) == ErrorCode.NONE
        wait_for_new_snapshot(partition, first, client)
    assert 5 in load(MetadataDirectory.of(tmp_path)).image.registrations


def test_mock_without_a_directory_writes_no_snapshot(tmp_path: Path) -> None:
    with running() as mock:
        assert mock.snapshot() is None
    assert not list(tmp_path.iterdir())
