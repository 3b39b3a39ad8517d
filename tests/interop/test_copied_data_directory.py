"""Tests that the mock continues a copy of a real controller's metadata directory (S3 in docs/dev/requirements.md).

Below metadata.version 33 (Kafka 4.4), the mock unregisters a controller by "marking" its registration with a
pseudo-feature, the marker. From that level on, it deletes the registration.
"""

from __future__ import annotations

import shutil
from contextlib import contextmanager
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.snapshot import snapshots
from mockcontroller import MockController, running
from mockcontroller.real_kafka.tools import KafkaTools
from mockcontroller.storage.copied_secrets import replace_secrets
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.kraft.metadata_directories import fingerprint_files
from tests.support.real_kafka.nodes import CLUSTER_ID, RealBroker, RealController, add_stale_registration, wait_until
from tests.support.real_kafka.standard_authorizer import STANDARD_AUTHORIZER
from tests.support.releases import NEWEST, NEWEST_RELEASE
from tests.support.snapshot_reader import SnapshotReader

from .data_directories import load_image, start, strip_patch_version

NODE_ID = 3000
"""The default id of both the mock and a real controller."""
# Two registered controllers that do not run.
MARKED_ID = 9990
STALE_ID = 9991
FREQUENT_SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": "200"}


def unregister_with_kafkas_tool(kafka_tools: GetKafkaTools, mock: MockController, controller_id: int) -> None:
    result = kafka_tools(NEWEST).cluster(
        "unregister-controller", "--bootstrap-controller", mock.bootstrap, "--id", str(controller_id)
    )
    assert result.returncode == 0, result.stderr
    assert "no longer registered" in result.stdout


def start_from_copy(controller: RealController, copy: Path) -> None:
    """Replace the directory of a stopped controller by ``copy``, and start the controller."""
    shutil.rmtree(controller.data_folder)
    copy.rename(controller.data_folder)
    start(controller)


def check_mock_starts_from_running_node(controller: RealController) -> None:
    with running(from_=controller.data_folder.parent, release=NEWEST_RELEASE) as mock:
        assert mock.cluster_id == CLUSTER_ID
        assert mock.node_id == NODE_ID
        assert set(mock.registrations) == {NODE_ID, MARKED_ID, STALE_ID}


def check_unregistering_deletes(kafka_tools: GetKafkaTools, mock: MockController) -> None:
    unregister_with_kafkas_tool(kafka_tools, mock, STALE_ID)
    assert set(mock.registrations) == {NODE_ID, MARKED_ID}


def check_unregistering_marks(kafka_tools: GetKafkaTools, mock: MockController) -> None:
    unregister_with_kafkas_tool(kafka_tools, mock, MARKED_ID)
    assert set(mock.registrations) == {NODE_ID, MARKED_ID, STALE_ID}
    assert DECOMMISSION_MARKER in [feature.name for feature in mock.registrations[MARKED_ID].features]


def check_mock_leads_the_copied_cluster(kafka_tools: GetKafkaTools, mock: MockController) -> None:
    assert mock.cluster_id == CLUSTER_ID
    assert mock.node_id == NODE_ID
    result = kafka_tools(NEWEST).metadata_quorum("--bootstrap-controller", mock.bootstrap, "describe", "--status")
    assert ["LeaderId:", str(NODE_ID)] in [line.split() for line in result.stdout.splitlines()]


def check_real_controller_continues_copy(controller: RealController, copy: Path, registrations) -> None:
    """Run the controller on the copy, where it must find the mock's registrations and its own feature levels."""
    original_features = dict(load_image(controller.data_folder).features)
    start_from_copy(controller, copy)
    assert controller.registered().keys() == set(registrations)
    controller.stop()
    image = load_image(controller.data_folder)
    assert dict(image.features) == original_features
    assert image.registrations[MARKED_ID].record() == registrations[MARKED_ID]


@contextmanager
def assert_unchanged(directory: Path):
    before = fingerprint_files(directory)
    yield
    assert fingerprint_files(directory) == before


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
@pytest.mark.parametrize(
    ("version", "check_unregistering"),
    [
        ("4.0.2", check_unregistering_marks),
        ("4.2.1", check_unregistering_marks),
        (NEWEST, check_unregistering_deletes),
    ],
)
def test_mock_continues_a_copy_of_a_real_directory(
    make_unstarted_controller, kafka_tools, tmp_path, version, quorum, check_unregistering
):
    """The source can be a running or a stopped node, and is not modified."""
    controller = make_unstarted_controller(version, node_id=NODE_ID, quorum=quorum)
    start(controller)
    add_stale_registration(controller, MARKED_ID)
    add_stale_registration(controller, STALE_ID)
    check_mock_starts_from_running_node(controller)
    controller.stop()

    source = controller.data_folder
    copy = tmp_path / "copy"
    with assert_unchanged(source), running(from_=source, data_dir=copy, release=strip_patch_version(version)) as mock:
        check_unregistering(kafka_tools, mock)
        check_mock_leads_the_copied_cluster(kafka_tools, mock)
        registrations = mock.registrations

    check_real_controller_continues_copy(controller, copy, registrations)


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


@pytest.fixture
def populated_controller(make_unstarted_controller, kafka_tools, tmp_path):
    """A stopped controller with several snapshots, a stale registration, and one entity of each other kind."""
    controller = make_unstarted_controller(NEWEST, properties=STANDARD_AUTHORIZER | FREQUENT_SNAPSHOTS)
    start(controller)
    add_stale_registration(controller, STALE_ID)
    with RealBroker(controller, folder=tmp_path / "broker", properties=STANDARD_AUTHORIZER) as broker:
        create_metadata(kafka_tools(NEWEST), broker)
    end_offset = load_image(controller.data_folder).end_offset
    wait_until(lambda: load_image(controller.data_folder).end_offset > end_offset + 2, "a few no-op records follow")
    controller.stop()
    assert len(snapshots(controller.data_folder / METADATA_PARTITION)) > 1
    check_has_one_entity_of_each_kind(load_image(controller.data_folder))
    return controller


def test_copied_directory_preserves_every_kind_of_record(populated_controller, kafka_tools, tmp_path):
    """A broker, a topic, configs, an ACL, a quota and a SCRAM user survive a round trip through the mock."""
    source = populated_controller.data_folder
    copy = tmp_path / "copy"
    image = load_image(source)

    with assert_unchanged(source), running(from_=source, data_dir=copy) as mock:
        unregister_with_kafkas_tool(kafka_tools, mock, STALE_ID)
        result = kafka_tools(NEWEST).cluster("list-endpoints", "--bootstrap-controller", mock.bootstrap)
        assert result.returncode == 0
        assert str(STALE_ID) not in result.stdout

    start_from_copy(populated_controller, copy)
    snapshot_records = stop_after_next_snapshot(populated_controller)
    # Node addresses and secrets are not copied.
    image.leave_addresses_out()
    replace_secrets(image, keeps_scram_keys=False)
    expected = [record for record in image.records() if not isinstance(record, RegisterControllerRecord)]
    for record in expected:
        assert record in snapshot_records, record
