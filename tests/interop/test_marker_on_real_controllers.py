"""Tests how Apache Kafka treats the registrations that a mock has marked as decommissioned.

The marker is an extra feature in the registration (docs/reference/decommissioning.md). The mock and a real
controller take turns on one data directory. Covers D13 and D16 of docs/dev/requirements.md.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Unpack

import pytest

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.messages.base import UnknownTag
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, release_of
from kafkaproto.records.entries import metadata_batch, read_entries
from kafkaproto.records.log import read_log
from kafkaproto.records.snapshot import snapshots
from mockcontroller import MockOptions, running
from mockcontroller.real_kafka.tools import Completed, KafkaTools
from tests.support.log_writer import LogWriter
from tests.support.mocks.blocking_client import Client
from tests.support.real_kafka.feature_requests import RANGES_4_4, Ranges, register
from tests.support.real_kafka.metadata_versions import MV_3_3_IV3, MV_3_8_IV0, MV_4_0_IV3, MV_4_4_IV2
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, wait_until
from tests.support.releases import NEWEST
from tests.support.snapshot_reader import SnapshotReader

# Controller ids. By default a mock adds the marker, and widens the range of each feature that its release knows.
MARKED_BY_4_2 = 9990
MARKED_BY_4_0 = 9991
MARKED_NARROW = 9992
"""The controller whose registration gets the marker, but keeps its ranges."""
TAGGED = 9993
"""The controller whose registration has an unknown tagged field instead of a marker."""

UNKNOWN_TAG = UnknownTag(tag=9, data=b"x")
MARKER_RANGE = (DECOMMISSION_MARKER, 1, 1)
OLD_RANGES: Ranges = {"metadata.version": (MV_3_3_IV3, MV_3_8_IV0)}
Registrations = Mapping[int, RegisterControllerRecord]


def mark(
    directory: Path, controller_id: int, ranges: Ranges, **options: Unpack[MockOptions]
) -> RegisterControllerRecord:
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
        unknown_tagged_fields=[UNKNOWN_TAG],
    )
    record_version = 0
    batch = metadata_batch([(record, record_version)], base_offset=0, leader_epoch=0, timestamp=1)
    *_, last_batch = read_log(directory / METADATA_PARTITION)
    with LogWriter(directory / METADATA_PARTITION) as log:
        log.append(batch, leader_epoch=last_batch.leader_epoch)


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


def try_upgrade(tools: KafkaTools, controller: RealController, level: str) -> Completed:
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
    assert all(MARKER_RANGE in collect_ranges(record) for record in marked_records.values())
    batches = read_log(controller.data_folder / METADATA_PARTITION)
    messages = [entry.message for batch in batches for entry in read_entries(batch)]
    registrations = [record for record in messages if isinstance(record, RegisterControllerRecord)]
    (tagged,) = [record for record in registrations if record.controller_id == TAGGED]
    assert tagged.unknown_tagged_fields == (UNKNOWN_TAG,)


def check_snapshot_keeps_markers_but_drops_tag(
    controller: RealController, marked_records: Registrations, *, earlier_snapshots: int
) -> None:
    assert controller.registered().keys() == {controller.node_id, *marked_records, TAGGED}
    wait_until(lambda: len(list_snapshots(controller)) > earlier_snapshots, "the controller has written a snapshot")
    snapshot_records = read_registrations(list_snapshots(controller)[-1])
    assert_ranges_preserved(snapshot_records, marked_records)
    assert collect_ranges(snapshot_records[TAGGED]) == {(name, *ranges) for name, ranges in RANGES_4_4.items()}
    assert snapshot_records[TAGGED].unknown_tagged_fields == ()


def upgrade(tools: KafkaTools, controller: RealController, level: str) -> None:
    result = try_upgrade(tools, controller, level)
    assert result.returncode == 0, result.stdout


def check_feature_unknown_to_the_writer_is_blocked(tools: KafkaTools, controller: RealController) -> None:
    """Release 4.2 knows share.version and has widened its range, but 4.0 does not know it."""
    result = try_upgrade(tools, controller, "share.version=1")
    assert result.returncode != 0
    assert str(MARKED_BY_4_0) in result.stdout
    assert str(MARKED_BY_4_2) not in result.stdout


def unregister_marked_controllers(tools: KafkaTools, controller: RealController) -> None:
    """Upgrade to the first metadata.version that can delete a registration, and delete the marked ones."""
    upgrade(tools, controller, f"metadata.version={MV_4_4_IV2}")
    connection = ("--bootstrap-controller", controller.bootstrap)
    for controller_id in (MARKED_BY_4_0, MARKED_BY_4_2):
        assert tools.cluster("unregister-controller", *connection, "--id", str(controller_id)).returncode == 0


def check_mock_snapshot_has_no_tag(directory: Path, release: str) -> None:
    with running(data_dir=directory, release=release) as mock:
        path = mock.snapshot()
    assert path is not None
    assert read_registrations(path)[TAGGED].unknown_tagged_fields == ()


def check_narrow_registration_still_blocks(tools: KafkaTools, controller: RealController) -> None:
    result = try_upgrade(tools, controller, "group.version=1")
    assert result.returncode != 0
    assert str(MARKED_NARROW) in result.stdout


@pytest.fixture
def controller(make_unstarted_controller: Callable[..., RealController], version: str) -> RealController:
    """An unstarted controller of the test's ``version``, which has no data directory and writes snapshots often."""
    frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "200"}
    controller = make_unstarted_controller(version, properties=frequent_snapshots)
    shutil.rmtree(controller.data_folder)
    return controller


def start_and_upgrade_on_marked_log(tools: KafkaTools, controller: RealController) -> Registrations:
    """Start the controller on the mock's log, and upgrade beyond `OLD_RANGES`. Returns the marked registrations."""
    marked_records = write_initial_log(controller)
    check_log_has_markers_and_tag(controller, marked_records)
    controller.restart()
    # The loss of the tag is the reason why the marker is a feature.
    check_snapshot_keeps_markers_but_drops_tag(controller, marked_records, earlier_snapshots=0)
    upgrade(tools, controller, f"metadata.version={MV_4_0_IV3}")
    return marked_records


def restart_with_narrow_registration(controller: RealController) -> Registrations:
    """Stop the controller, have a mock add `MARKED_NARROW`, and start it again. Returns that registration."""
    controller.stop()
    release = release_of(controller.version)
    # Encoding A only adds the marker. With `escalate`, the mock would delete the registration at 4.4-IV2.
    record = mark(controller.data_folder, MARKED_NARROW, OLD_RANGES, release=release, encoding="A", escalate=False)
    assert collect_ranges(record) == {("metadata.version", MV_3_3_IV3, MV_3_8_IV0), MARKER_RANGE}
    check_mock_snapshot_has_no_tag(controller.data_folder, release)
    controller.restart()
    return {MARKED_NARROW: record}


def check_next_snapshot_keeps_markers(controller: RealController, marked_records: Registrations) -> None:
    snapshot_count = len(list_snapshots(controller))
    check_snapshot_keeps_markers_but_drops_tag(controller, marked_records, earlier_snapshots=snapshot_count)


@pytest.mark.parametrize("version", ["4.0.2"])
def test_unpatched_controller_preserves_marked_registrations(controller, kafka_tools):
    tools = kafka_tools(NEWEST)
    widened = start_and_upgrade_on_marked_log(tools, controller)

    narrow = restart_with_narrow_registration(controller)
    check_narrow_registration_still_blocks(tools, controller)
    check_next_snapshot_keeps_markers(controller, widened | narrow)


@pytest.mark.parametrize("version", ["4.2.1"])
def test_unpatched_controller_preserves_marked_registrations_that_block_a_newer_feature(controller, kafka_tools):
    tools = kafka_tools(NEWEST)
    widened = start_and_upgrade_on_marked_log(tools, controller)
    check_feature_unknown_to_the_writer_is_blocked(tools, controller)

    narrow = restart_with_narrow_registration(controller)
    check_narrow_registration_still_blocks(tools, controller)
    check_next_snapshot_keeps_markers(controller, widened | narrow)


@pytest.mark.parametrize("version", [NEWEST])
def test_unpatched_controller_preserves_marked_registrations_until_they_are_unregistered(controller, kafka_tools):
    tools = kafka_tools(NEWEST)
    start_and_upgrade_on_marked_log(tools, controller)
    check_feature_unknown_to_the_writer_is_blocked(tools, controller)

    unregister_marked_controllers(tools, controller)
    upgrade(tools, controller, "share.version=1")

    narrow = restart_with_narrow_registration(controller)
    check_narrow_registration_still_blocks(tools, controller)
    check_next_snapshot_keeps_markers(controller, narrow)
