"""Tests that real Kafka and the mock can use each other's metadata directories (S2, D13 in docs/dev/requirements.md).

Below metadata.version 33 (Kafka 4.4), the mock unregisters a controller by "marking" its registration with a
pseudo-feature, the marker. From that level on, it deletes the registration.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Literal

import pytest

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.log import log_segments
from kafkaproto.records.snapshot import snapshots
from mockcontroller import running
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.kill import run_kills
from tests.support.real_kafka.nodes import CLUSTER_ID, NodeFailedError, RealController
from tests.support.releases import NEWEST

from .data_directories import load_image, start, strip_patch_version

NODE_ID = 3000
"""The default id of both the mock and a real controller."""
# Two registered controllers that do not run.
MARKED_ID = 9990
STALE_ID = 9991
# Levels of metadata.version.
LEVEL_OF_3_9 = 21
LEVEL_OF_4_1 = 27

Quorum = Literal["dynamic", "static"]


def _is_segment_start_warning(line: str) -> bool:
    """Kafka 4.4's tool warns about every segment but the first that its offsets do not follow -1."""
    return line.startswith(("Non-consecutive offsets in ", "  -1 is followed by "))


def dump_without_errors(tools: KafkaTools, data_dir: Path) -> str:
    """Dump all snapshots and segments with Kafka's tool. Fails if the tool reports any damage."""
    partition = data_dir / METADATA_PARTITION
    files = [str(path) for path in [*snapshots(partition), *log_segments(partition)]]
    result = tools.dump_log("--cluster-metadata-decoder", "--files", ",".join(files))
    assert result.returncode == 0
    assert [line for line in result.stderr.splitlines() if not _is_segment_start_warning(line)] == []
    assert "isvalid: false" not in result.stdout
    assert "Error" not in result.stdout
    return result.stdout


@pytest.mark.parametrize("version", ["4.2.1", NEWEST])
def test_real_dump_log_reads_our_directory(kafka_tools: GetKafkaTools, tmp_path: Path, version: str) -> None:
    """The marked registration appears twice: in a segment and in the snapshot."""
    release = strip_patch_version(version)
    registrations = [f"{MARKED_ID}=4.0", f"{STALE_ID}=4.0"]
    with running(data_dir=tmp_path, release=release, metadata_version="4.2", register=registrations) as mock:
        with Client(mock.port) as client:
            assert client.unregister_controller(MARKED_ID) == ErrorCode.NONE
        assert mock.snapshot() is not None
    with running(data_dir=tmp_path, release=release) as mock:
        record_count = len(mock.records)

    output = dump_without_errors(kafka_tools(version), tmp_path)

    assert output.count("| offset: ") >= record_count
    assert output.count(DECOMMISSION_MARKER) == 2


def test_real_dump_log_reads_a_log_whose_writer_was_killed(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """``run_kills`` kills a mock that writes UnregisterControllerRecords, which only the newest tool can read."""
    data_dir = tmp_path / "data"
    print(run_kills(data_dir, rounds=3, seed=1))
    dump_without_errors(kafka_tools(NEWEST), data_dir)


@pytest.mark.parametrize("version", ["4.2.1", NEWEST])
@pytest.mark.parametrize(("quorum", "kraft_version"), [("dynamic", 1), ("static", 0)])
def test_mock_starts_from_directory_formatted_by_kafka(
    make_unstarted_controller: Callable[..., RealController], version: str, quorum: Quorum, kraft_version: int
) -> None:
    """The ids, voters and metadata.version come from the storage tool, whose file layout differs by release."""
    controller = make_unstarted_controller(version, node_id=NODE_ID, quorum=quorum, metadata_version="4.1")
    with running(data_dir=controller.data_folder, quorum=quorum) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == NODE_ID
    image = load_image(controller.data_folder)
    assert image.features.metadata_version == LEVEL_OF_4_1
    assert image.quorum.kraft_version == kraft_version
    start(controller)
    assert controller.registered().keys() == {NODE_ID}


def run_mock_in_place_of(controller: RealController, **options):
    """Return a context manager that runs a mock of the controller's release in the controller's directory."""
    return running(data_dir=controller.data_folder, release=strip_patch_version(controller.version), **options)


def write_directory_with_mock(controller: RealController, *, with_snapshot: bool) -> RegisterControllerRecord:
    """Write the controller's directory with two stale registrations. Mark one of them, and return its record."""
    with run_mock_in_place_of(
        controller,
        listen=controller.bootstrap,
        cluster_id=CLUSTER_ID,
        quorum=controller.quorum,
        metadata_version="3.9",
        register=[f"{MARKED_ID}=4.0", f"{STALE_ID}=4.0"],
    ) as mock:
        with Client(mock.port) as client:
            assert client.unregister_controller(MARKED_ID) == ErrorCode.NONE
        if with_snapshot:
            assert mock.snapshot() is not None
        return mock.registrations[MARKED_ID]


def check_real_controller_takes_over(controller: RealController, marked_record: RegisterControllerRecord) -> None:
    """Start and stop the real controller, which must replay the log, lock the mock out, and keep the marker."""
    start(controller)
    assert controller.registered().keys() == {NODE_ID, MARKED_ID, STALE_ID}
    with pytest.raises(DirectoryError, match="another process uses it"), run_mock_in_place_of(controller):
        pass
    controller.stop()
    image = load_image(controller.data_folder)
    assert image.registrations[MARKED_ID].record() == marked_record
    assert image.features.metadata_version == LEVEL_OF_3_9


def check_mock_takes_over(controller: RealController, marked_record: RegisterControllerRecord) -> None:
    """Start and stop the mock, which must find the marked registration, and mark the other one too."""
    with run_mock_in_place_of(controller) as mock:
        assert mock.registrations[MARKED_ID] == marked_record
        with Client(mock.port) as client:
            assert client.unregister_controller(MARKED_ID) == ErrorCode.NONE
            assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert [record.NAME for record in mock.records[-2:]] == ["RegisterControllerRecord"] * 2


@pytest.mark.parametrize(
    ("version", "quorum", "with_snapshot"),
    [("4.0.2", "static", False), ("4.2.1", "dynamic", True), (NEWEST, "static", False), (NEWEST, "dynamic", True)],
)
def test_real_controller_continues_the_mocks_directory(make_unstarted_controller, version, quorum, with_snapshot):
    """The mock and the real controller take turns on one directory."""
    controller = make_unstarted_controller(version, node_id=NODE_ID, quorum=quorum, formatted=False)
    marked_record = write_directory_with_mock(controller, with_snapshot=with_snapshot)
    check_real_controller_takes_over(controller, marked_record)
    check_mock_takes_over(controller, marked_record)
    start(controller)
    assert controller.registered().keys() == {NODE_ID, MARKED_ID, STALE_ID}


def test_running_mock_locks_the_real_controller_out(make_unstarted_controller):
    controller = make_unstarted_controller(NEWEST, node_id=NODE_ID, quorum="dynamic", formatted=False)
    write_directory_with_mock(controller, with_snapshot=True)
    with run_mock_in_place_of(controller), pytest.raises(NodeFailedError, match="lock"):
        start(controller)
