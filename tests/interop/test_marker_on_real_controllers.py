"""Tests how unpatched Kafka treats the marked registrations in a directory that the mock wrote (D13, D16)."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.messages.base import UnknownTag
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.entries import metadata_batch, read_entries
from kafkaproto.records.log import LogWriter, read_log
from kafkaproto.records.snapshot import SnapshotReader, snapshots
from mockcontroller import running
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools
from tests.unit.storage.client import Client

from .feature_requests import RANGES_4_4, Ranges, register
from .real_kafka import CLUSTER_ID, RealController, wait_until

NEWEST = "4.4.0"
# Encoding A+G adds the marker and widens the feature ranges.
MARKED_BY_4_2 = 9990
MARKED_BY_4_0 = 9991
# Encoding A only adds the marker.
MARKED_NARROW = 9992
# This registration has an unknown tagged field instead of a marker.
TAGGED = 9993

OLD_RANGES: Ranges = {"metadata.version": (7, 20)}
Registrations = Mapping[int, RegisterControllerRecord]


def mark(directory: Path, controller_id: int, ranges: Ranges, **options: Any) -> RegisterControllerRecord:
    """Register and decommission a controller through a mock, and return the resulting record."""
    with running(data_dir=directory, **options) as mock, Client(mock.port) as client:
        register(mock, controller_id, ranges)
        assert client.unregister_controller(controller_id) == ErrorCode.NONE
        return mock.registrations[controller_id]


def append_tagged_registration(directory: Path) -> None:
    """Append a registration with a tagged field that no release knows."""
    features = [
        ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
        for name, (low, high) in RANGES_4_4.items()
    ]
    record = RegisterControllerRecord(
        controller_id=TAGGED,
        end_points=[ControllerEndpoint(name="CONTROLLER", host="127.0.0.1", port=1)],
        features=features,
        unknown_tagged_fields=[UnknownTag(tag=9, data=b"x")],
    )
    epoch = [batch.leader_epoch for batch in read_log(directory / METADATA_PARTITION)][-1]
    with LogWriter(directory / METADATA_PARTITION) as log:
        log.append(metadata_batch([(record, 0)], base_offset=0, leader_epoch=0, timestamp=1), epoch)


def read_registrations(path: Path) -> Registrations:
    with SnapshotReader(path) as snapshot:
        messages = [entry.message for entry in snapshot]
    return {record.controller_id: record for record in messages if isinstance(record, RegisterControllerRecord)}


def collect_ranges(record: RegisterControllerRecord) -> set[tuple[str, int, int]]:
    return {(feature.name, feature.min_supported_version, feature.max_supported_version) for feature in record.features}


def assert_ranges_preserved(snapshot: Registrations, marked_records: Registrations) -> None:
    for controller_id, record in marked_records.items():
        assert collect_ranges(snapshot[controller_id]) == collect_ranges(record), controller_id


def list_snapshots(controller: RealController) -> list[Path]:
    return list(snapshots(controller.data_folder / METADATA_PARTITION))


def upgrade(tools: KafkaTools, controller: RealController, level: str) -> Completed:
    return tools.features("--bootstrap-controller", controller.bootstrap, "upgrade", "--feature", level)


def write_initial_log(controller: RealController) -> Registrations:
    """Write two marked registrations and the tagged one, and return the marked ones."""
    directory = controller.data_folder
    format_options = {"listen": controller.bootstrap, "cluster_id": CLUSTER_ID, "metadata_version": "3.9"}
    marked_records = {
        MARKED_BY_4_0: mark(directory, MARKED_BY_4_0, OLD_RANGES, release="4.0", **format_options),
        MARKED_BY_4_2: mark(directory, MARKED_BY_4_2, OLD_RANGES, release="4.2"),
    }
    append_tagged_registration(directory)
    return marked_records


def check_log_has_markers_and_tag(controller: RealController, marked_records: Registrations) -> None:
    assert all((DECOMMISSION_MARKER, 1, 1) in collect_ranges(record) for record in marked_records.values())
    batches = read_log(controller.data_folder / METADATA_PARTITION)
    messages = [entry.message for batch in batches for entry in read_entries(batch)]
    registrations = [record for record in messages if isinstance(record, RegisterControllerRecord)]
    (tagged,) = [record for record in registrations if record.controller_id == TAGGED]
    assert tagged.unknown_tagged_fields == (UnknownTag(tag=9, data=b"x"),)


def check_snapshot_keeps_markers_but_drops_tag(
    controller: RealController, marked_records: Registrations, *, earlier_snapshots: int
) -> None:
    assert controller.registered().keys() == {controller.node_id, *marked_records, TAGGED}
    wait_until(lambda: len(list_snapshots(controller)) > earlier_snapshots, "the controller has written a snapshot")
    snapshot_records = read_registrations(list_snapshots(controller)[-1])
    assert_ranges_preserved(snapshot_records, marked_records)
    assert collect_ranges(snapshot_records[TAGGED]) == {(name, *ranges) for name, ranges in RANGES_4_4.items()}
    assert snapshot_records[TAGGED].unknown_tagged_fields == ()


def check_upgrade_succeeds(tools: KafkaTools, controller: RealController, level: str) -> None:
    result = upgrade(tools, controller, level)
    assert result.returncode == 0, result.stdout


def check_feature_unknown_to_the_writer_is_blocked(tools: KafkaTools, controller: RealController) -> None:
    result = upgrade(tools, controller, "share.version=1")
    assert result.returncode != 0
    assert str(MARKED_BY_4_0) in result.stdout
    assert str(MARKED_BY_4_2) not in result.stdout


def check_unregistering_unblocks_the_feature(tools: KafkaTools, controller: RealController) -> None:
    check_upgrade_succeeds(tools, controller, "metadata.version=33")
    connection = ("--bootstrap-controller", controller.bootstrap)
    for controller_id in (MARKED_BY_4_0, MARKED_BY_4_2):
        assert tools.cluster("unregister-controller", *connection, "--id", str(controller_id)).returncode == 0
    check_upgrade_succeeds(tools, controller, "share.version=1")


def check_mock_snapshot_has_no_tag(directory: Path, release: str) -> None:
    with running(data_dir=directory, release=release) as mock:
        path = mock.snapshot()
    assert path is not None
    assert read_registrations(path)[TAGGED].unknown_tagged_fields == ()


def check_narrow_registration_still_blocks(tools: KafkaTools, controller: RealController) -> None:
    result = upgrade(tools, controller, "group.version=1")
    assert result.returncode != 0
    assert str(MARKED_NARROW) in result.stdout


@pytest.mark.parametrize("version", ["4.0.2", "4.2.1", NEWEST])
def test_unpatched_controller_preserves_marked_registrations(
    make_unstarted_controller: Callable[..., RealController], kafka_tools: GetKafkaTools, version: str
) -> None:
    """Kafka drops an unknown tagged field at the next snapshot, which is why the marker is a feature instead."""
    tools = kafka_tools(NEWEST)
    frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "200"}
    controller = make_unstarted_controller(version, properties=frequent_snapshots)
    shutil.rmtree(controller.data_folder)
    marked_records = write_initial_log(controller)
    check_log_has_markers_and_tag(controller, marked_records)

    controller.restart()
    check_snapshot_keeps_markers_but_drops_tag(controller, marked_records, earlier_snapshots=0)
    check_upgrade_succeeds(tools, controller, "metadata.version=25")
    if version != "4.0.2":  # 4.0 has no share.version.
        check_feature_unknown_to_the_writer_is_blocked(tools, controller)
    if version == NEWEST:  # Earlier releases cannot unregister a controller.
        check_unregistering_unblocks_the_feature(tools, controller)
        marked_records = {}
    controller.stop()

    release = version.rpartition(".")[0]
    narrow = mark(controller.data_folder, MARKED_NARROW, OLD_RANGES, release=release, encoding="A", escalate=False)
    assert collect_ranges(narrow) == {("metadata.version", 7, 20), (DECOMMISSION_MARKER, 1, 1)}
    marked_records = {**marked_records, MARKED_NARROW: narrow}
    check_mock_snapshot_has_no_tag(controller.data_folder, release)

    controller.restart()
    check_narrow_registration_still_blocks(tools, controller)
    snapshot_count = len(list_snapshots(controller))
    check_snapshot_keeps_markers_but_drops_tag(controller, marked_records, earlier_snapshots=snapshot_count)
