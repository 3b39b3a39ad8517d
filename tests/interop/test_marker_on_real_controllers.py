"""Tests how unpatched Kafka treats the marked registrations in a directory that the mock wrote (D13, D16)."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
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
        assert client.retire(controller_id) == ErrorCode.NONE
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


@pytest.fixture
def make_stopped(kafka_tools: GetKafkaTools, tmp_path: Path) -> Iterator[Callable[[str], RealController]]:
    """A controller that is formatted and not started, writes snapshots often, and is stopped at the end."""
    with ExitStack() as nodes:

        def make(version: str) -> RealController:
            kafka_tools(version)
            frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "200"}
            controller = RealController(version, folder=tmp_path / "node", properties=frequent_snapshots)
            controller.format()
            nodes.callback(controller.stop)
            return controller

        yield make


@pytest.mark.parametrize("version", ["4.0.2", "4.2.1", NEWEST])
def test_unpatched_controller_preserves_marked_registrations(
    make_stopped: Callable[[str], RealController], kafka_tools: GetKafkaTools, version: str
) -> None:
    """It drops an unknown tagged field at the next snapshot, which is why the marker is a feature instead."""
    tools = kafka_tools(NEWEST)
    controller = make_stopped(version)
    directory = controller.data_folder
    shutil.rmtree(directory)

    def upgrade(level: str) -> tuple[bool, str]:
        result = tools.features("--bootstrap-controller", controller.bootstrap, "upgrade", "--feature", level)
        return result.returncode == 0, result.stdout

    format_options: dict[str, Any] = {
        "listen": controller.bootstrap,
        "cluster_id": CLUSTER_ID,
        "metadata_version": "3.9",
    }
    marked_records = {
        MARKED_BY_4_0: mark(directory, MARKED_BY_4_0, OLD_RANGES, release="4.0", **format_options),
        MARKED_BY_4_2: mark(directory, MARKED_BY_4_2, OLD_RANGES, release="4.2"),
    }
    assert all((DECOMMISSION_MARKER, 1, 1) in collect_ranges(record) for record in marked_records.values())
    append_tagged_registration(directory)
    batches = read_log(directory / METADATA_PARTITION)
    messages = [entry.message for batch in batches for entry in read_entries(batch)]
    (tagged,) = [
        record for record in messages if isinstance(record, RegisterControllerRecord) and record.controller_id == TAGGED
    ]
    assert tagged.unknown_tagged_fields == (UnknownTag(tag=9, data=b"x"),)

    # The real controller's snapshot keeps the markers and drops the tag.
    controller.restart()
    assert controller.registered().keys() == {3000, *marked_records, TAGGED}
    wait_until(lambda: len(snapshots(directory / METADATA_PARTITION)) > 0, "the real controller has written a snapshot")
    snapshot_records = read_registrations(snapshots(directory / METADATA_PARTITION)[-1])
    assert_ranges_preserved(snapshot_records, marked_records)
    assert collect_ranges(snapshot_records[TAGGED]) == {(name, *ranges) for name, ranges in RANGES_4_4.items()}
    assert snapshot_records[TAGGED].unknown_tagged_fields == ()

    # A widened registration blocks only the features that its writer did not know, and 4.4 can delete it.
    passes, output = upgrade("metadata.version=25")
    assert passes, output
    if version != "4.0.2":
        passes, output = upgrade("share.version=1")
        assert passes is False
        assert str(MARKED_BY_4_0) in output
        assert str(MARKED_BY_4_2) not in output
    if version == NEWEST:
        passes, output = upgrade("metadata.version=33")
        assert passes, output
        connection = ("--bootstrap-controller", controller.bootstrap)
        for controller_id in (MARKED_BY_4_0, MARKED_BY_4_2):
            assert tools.cluster("unregister-controller", *connection, "--id", str(controller_id)).returncode == 0
            marked_records.pop(controller_id)
        passes, output = upgrade("share.version=1")
        assert passes, output
    controller.stop()

    # The mock marks another controller with encoding A, and writes a snapshot.
    release = version.rpartition(".")[0]
    marked_records[MARKED_NARROW] = mark(
        directory, MARKED_NARROW, OLD_RANGES, release=release, encoding="A", escalate=False
    )
    assert collect_ranges(marked_records[MARKED_NARROW]) == {("metadata.version", 7, 20), (DECOMMISSION_MARKER, 1, 1)}
    with running(data_dir=directory, release=release) as mock:
        path = mock.snapshot()
    assert path is not None
    assert read_registrations(path)[TAGGED].unknown_tagged_fields == ()

    # Without widened ranges, the registration still blocks an unpatched controller.
    controller.restart()
    assert controller.registered().keys() == {3000, *marked_records, TAGGED}
    passes, output = upgrade("group.version=1")
    assert not passes
    assert str(MARKED_NARROW) in output
    snapshot_count = len(snapshots(directory / METADATA_PARTITION))
    wait_until(
        lambda: len(snapshots(directory / METADATA_PARTITION)) > snapshot_count, "it has written another snapshot"
    )
    snapshot_records = read_registrations(snapshots(directory / METADATA_PARTITION)[-1])
    assert_ranges_preserved(snapshot_records, marked_records)
