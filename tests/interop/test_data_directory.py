"""Tests that real Kafka and the mock can use each other's metadata directories (S2, S3, D13)."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal

import pytest

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.log import log_segments
from kafkaproto.records.snapshot import SnapshotReader, snapshots
from mockcontroller import MockController, running
from mockcontroller.metadata.image import Image
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import load
from mockcontroller.testing.plugin import GetKafkaTools
from tests.soak.kill import run_kills
from tests.unit.storage.client import Client
from tests.unit.storage.samples import fingerprint_files

from .conftest import NEWEST
from .real_kafka import CLUSTER_ID, NodeFailedError, RealBroker, RealController, add_stale_registration, wait_until

MARKED_ID = 9990
STALE_ID = 9991

Quorum = Literal["dynamic", "static"]
VERSIONS_AND_QUORUMS: list[tuple[str, Quorum]] = [
    ("4.0.2", "static"), ("4.0.2", "dynamic"), ("4.2.1", "static"), ("4.2.1", "dynamic"), ("4.4.0", "static"),
    ("4.4.0", "dynamic"),
]  # fmt: skip


def strip_patch_version(version: str) -> str:
    return version.rpartition(".")[0]


def load_image(root: Path) -> Image:
    return load(MetadataDirectory.find(root)).image


def retire(kafka_tools: GetKafkaTools, mock: MockController, controller_id: int) -> None:
    """Unregister a controller with Kafka's own tool."""
    result = kafka_tools(NEWEST).cluster(
        "unregister-controller", "--bootstrap-controller", mock.bootstrap, "--id", str(controller_id)
    )
    assert result.returncode == 0, result.stderr
    assert "no longer registered" in result.stdout


def start(controller: RealController) -> None:
    controller.launch()
    controller.wait_until_ready()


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


@pytest.mark.parametrize("version", ["4.2.1", "4.4.0"])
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
    """The kill rounds unregister controllers, and only the newest tool can read that record."""
    data_dir = tmp_path / "data"
    print(run_kills(data_dir, rounds=3, seed=1))
    dump_without_errors(kafka_tools(NEWEST), data_dir)


@pytest.mark.parametrize("version", ["4.2.1", "4.4.0"])
@pytest.mark.parametrize(("quorum", "kraft_version"), [("dynamic", 1), ("static", 0)])
def test_mock_starts_from_directory_formatted_by_kafka(
    make_unstarted_controller: Callable[..., RealController], version: str, quorum: Quorum, kraft_version: int
) -> None:
    """The ids, voters and metadata.version come from the storage tool, whose file layout differs by release."""
    controller = make_unstarted_controller(version, node_id=3000, quorum=quorum, metadata_version="4.1")
    with running(data_dir=controller.data_folder, quorum=quorum) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == 3000
    image = load_image(controller.data_folder)
    assert image.features.metadata_version == 27
    assert image.quorum.kraft_version == kraft_version
    start(controller)
    assert controller.registered().keys() == {3000}


def _is_segment_start_warning(line: str) -> bool:
    """Kafka 4.4's tool warns about every segment but the first that its offsets do not follow -1."""
    return line.startswith(("Non-consecutive offsets in ", "  -1 is followed by "))


def check_real_controller_takes_over(controller: RealController, *, mock_options, marked_record) -> None:
    """The real controller replays the log, keeps the marker, and locks the mock out."""
    start(controller)
    assert controller.registered().keys() == {3000, MARKED_ID, STALE_ID}
    with pytest.raises(DirectoryError, match="another process uses it"), running(**mock_options):
        pass
    controller.stop()
    image = load_image(controller.data_folder)
    assert image.registrations[MARKED_ID].record() == marked_record
    assert image.features.metadata_version == 21


@pytest.mark.parametrize(
    ("version", "quorum"), [("4.0.2", "static"), ("4.2.1", "dynamic"), ("4.4.0", "static"), ("4.4.0", "dynamic")]
)
def test_real_controller_continues_the_mocks_directory(
    make_unstarted_controller: Callable[..., RealController], version: str, quorum: Quorum
) -> None:
    controller = make_unstarted_controller(version, node_id=3000, quorum=quorum, formatted=False)
    options: dict[str, Any] = {"data_dir": controller.data_folder, "release": strip_patch_version(version)}
    with running(
        **options,
        listen=controller.bootstrap,
        cluster_id=CLUSTER_ID,
        quorum=quorum,
        metadata_version="3.9",
        register=[f"{MARKED_ID}=4.0", f"{STALE_ID}=4.0"],
    ) as mock:
        with Client(mock.port) as client:
            assert client.unregister_controller(MARKED_ID) == ErrorCode.NONE
        before = mock.registrations[MARKED_ID]
        # The dynamic cases cover a directory with a snapshot, and the static cases one without.
        if quorum == "dynamic":
            assert mock.snapshot() is not None

    check_real_controller_takes_over(controller, mock_options=options, marked_record=before)

    # The mock continues in turn, and locks the real controller out.
    with running(**options) as mock:
        assert mock.registrations[MARKED_ID] == before
        with Client(mock.port) as client:
            assert client.unregister_controller(MARKED_ID) == ErrorCode.NONE
            assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert [record.NAME for record in mock.records[-2:]] == ["RegisterControllerRecord"] * 2
        if (version, quorum) == (NEWEST, "dynamic"):  # One case suffices, since each attempt starts a JVM.
            with pytest.raises(NodeFailedError, match="lock"):
                start(controller)
    start(controller)
    assert controller.registered().keys() == {3000, MARKED_ID, STALE_ID}


def start_from_copy(controller: RealController, copy: Path) -> None:
    """Replace the directory of a stopped controller by ``copy``, and start the controller."""
    shutil.rmtree(controller.data_folder)
    copy.rename(controller.data_folder)
    start(controller)


def check_mock_starts_from_running_node(controller: RealController) -> None:
    with running(from_=controller.data_folder.parent, release="4.4") as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == 3000
        assert set(mock.registrations) == {3000, MARKED_ID, STALE_ID}


def check_retiring_deletes(kafka_tools: GetKafkaTools, mock: MockController) -> None:
    retire(kafka_tools, mock, STALE_ID)
    assert set(mock.registrations) == {3000, MARKED_ID}


def check_retiring_marks(kafka_tools: GetKafkaTools, mock: MockController) -> None:
    retire(kafka_tools, mock, MARKED_ID)
    assert set(mock.registrations) == {3000, MARKED_ID, STALE_ID}
    assert DECOMMISSION_MARKER in [feature.name for feature in mock.registrations[MARKED_ID].features]


RETIREMENT_CHECKS = {"4.0.2": check_retiring_marks, "4.2.1": check_retiring_marks, "4.4.0": check_retiring_deletes}
"""By Kafka version. From metadata.version 33 on, the patched controller deletes a registration."""


@pytest.mark.parametrize(("version", "quorum"), VERSIONS_AND_QUORUMS)
def test_mock_continues_a_copy_of_a_real_directory(
    make_unstarted_controller: Callable[..., RealController],
    kafka_tools: GetKafkaTools,
    tmp_path: Path,
    version: str,
    quorum: Quorum,
) -> None:
    """S3: the source can be a running or a stopped node, and is not modified."""
    controller = make_unstarted_controller(version, node_id=3000, quorum=quorum)
    start(controller)
    add_stale_registration(controller, MARKED_ID)
    add_stale_registration(controller, STALE_ID)
    if quorum == "static":  # Once for each version.
        check_mock_starts_from_running_node(controller)

    controller.stop()
    before = fingerprint_files(controller.data_folder)
    image = load_image(controller.data_folder)
    copy = tmp_path / "copy"
    with running(from_=controller.data_folder, data_dir=copy, release=strip_patch_version(version)) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == 3000
        check_retirement = RETIREMENT_CHECKS[version]
        check_retirement(kafka_tools, mock)
        registered = mock.registrations
        result = kafka_tools(NEWEST).metadata_quorum("--bootstrap-controller", mock.bootstrap, "describe", "--status")
        assert ["LeaderId:", "3000"] in [line.split() for line in result.stdout.splitlines()]
    assert fingerprint_files(controller.data_folder) == before

    start_from_copy(controller, copy)
    assert controller.registered().keys() == set(registered)
    controller.stop()
    final_image = load_image(controller.data_folder)
    assert dict(final_image.features) == dict(image.features)
    assert final_image.registrations.get(MARKED_ID) is not None
    assert final_image.registrations[MARKED_ID].record() == registered[MARKED_ID]


def create_metadata(tools: KafkaTools, broker: RealBroker) -> None:
    """Create a topic with a config, an ACL, a quota and a SCRAM credential."""
    alter_user = "ConfigCommand --alter --entity-type users --entity-name"
    for command in (
        "TopicCommand --create --topic orders --partitions 3 --config retention.ms=1000",
        "AclCommand --add --allow-principal User:alice --operation Read --topic orders",
        f"{alter_user} bob --add-config producer_byte_rate=1024",
        f"{alter_user} carol --add-config SCRAM-SHA-256=[iterations=4096,password=secret]",
    ):
        class_name, *arguments = command.split()
        result = tools.run(f"org.apache.kafka.tools.{class_name}", "--bootstrap-server", broker.bootstrap, *arguments)
        assert result.returncode == 0, result.stderr


def check_has_one_entity_of_each_kind(image: Image) -> None:
    assert len(image.brokers) == 1
    assert len(image.topics) == 1
    assert len(image.acls) == 1
    assert len(image.quotas) == 1
    assert len(image.credentials) == 1


def stop_after_next_snapshot(controller: RealController) -> list:
    """Stop the controller once it has written another snapshot, and return that snapshot's metadata records."""
    partition = controller.data_folder / METADATA_PARTITION
    newest = snapshots(partition)[-1]
    wait_until(lambda: snapshots(partition)[-1] != newest, "the real controller has written a snapshot")
    controller.stop()
    with SnapshotReader(snapshots(partition)[-1]) as snapshot:
        return [entry.message for entry in snapshot if entry.control is None]


def test_copied_directory_preserves_every_kind_of_record(
    make_unstarted_controller: Callable[..., RealController], kafka_tools: GetKafkaTools, tmp_path: Path
) -> None:
    """A broker, a topic, configs, an ACL, a quota and a credential survive a round trip through the mock."""
    tools = kafka_tools(NEWEST)
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    frequent_snapshots = {"metadata.log.max.record.bytes.between.snapshots": "200"}
    controller = make_unstarted_controller(NEWEST, properties=authorizer | frequent_snapshots)
    start(controller)
    add_stale_registration(controller, STALE_ID)
    with RealBroker(controller, folder=tmp_path / "broker", properties=authorizer) as broker:
        create_metadata(tools, broker)
    partition = controller.data_folder / METADATA_PARTITION
    end_offset = load_image(controller.data_folder).end_offset
    wait_until(lambda: load_image(controller.data_folder).end_offset > end_offset + 2, "no-op records are written")
    controller.stop()
    before = fingerprint_files(controller.data_folder)
    image = load_image(controller.data_folder)
    assert len(snapshots(partition)) > 1
    check_has_one_entity_of_each_kind(image)

    # The mock changes a copy.
    with running(from_=controller.data_folder, data_dir=tmp_path / "copy") as mock:
        retire(kafka_tools, mock, STALE_ID)
        result = tools.cluster("list-endpoints", "--bootstrap-controller", mock.bootstrap)
        assert result.returncode == 0
        assert str(STALE_ID) not in result.stdout
    assert fingerprint_files(controller.data_folder) == before

    start_from_copy(controller, tmp_path / "copy")
    snapshot_records = stop_after_next_snapshot(controller)
    # Node addresses are not copied.
    image.leave_addresses_out()
    expected = [record for record in image.records() if not isinstance(record, RegisterControllerRecord)]
    for record in expected:
        assert record in snapshot_records, record
