"""K3, S2, D13: Kafka's own tools and nodes read the batches, logs and snapshots written here, and vice versa."""

from __future__ import annotations

import contextlib
import io
import json
import shutil
import time
import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.constants import METADATA_TOPIC_ID
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    KRaftVersionRecord,
    LeaderChangeMessage,
    NoOpRecord,
    QuorumStateData,
    RegisterControllerRecord,
    UnregisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages import register_controller_record as registration
from kafkaproto.messages import voters_record as voters
from kafkaproto.messages.base import Message
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.entries import control_batch, metadata_batch, read_entries
from kafkaproto.records.log import LogWriter, read_log
from kafkaproto.records.segment import Recovery, recover_segment, segment_name
from kafkaproto.records.snapshot import SnapshotReader, SnapshotWriter, snapshots
from kafkaproto.records.state_files import (
    MetaProperties,
    read_leader_epochs,
    read_meta_properties,
    read_partition_metadata,
    read_quorum_state,
    write_meta_properties,
    write_quorum_state,
)
from kafkaproto.tools.inspect import dump_log
from mockcontroller.testing.plugin import GetKafkaTools

from .conftest import NEWEST
from .real_kafka import CLUSTER_ID, RealController, add_stale_registration

NOW_MS = 1_790_000_000_000
PARTITION_NAME = "__cluster_metadata-0"
MARKER_TEXT = f"{DECOMMISSION_MARKER}: 1-1"
DIRECTORY_ID = uuid.UUID(int=0x1234_5678_9ABC_DEF0_1234_5678_9ABC_DEF0)
BROKER_RESOURCE = 4


def run_our_dump(*args: str | Path) -> tuple[int, str]:
    """Exit code and stdout of `kafkaproto dump-log`."""
    with contextlib.redirect_stdout(io.StringIO()) as out:
        code = dump_log.main([str(arg) for arg in args])
    return code, out.getvalue()


def copy_complete_log(controller: RealController, directory: Path) -> Path:
    """Copy the metadata partition, and retry if the running node was in the middle of a write."""
    target = directory / PARTITION_NAME
    for _ in range(20):
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(controller.data_folder / PARTITION_NAME, target)
        tail: list[Recovery] = []
        list(read_log(target, tail=tail))
        if not tail:
            return target
        time.sleep(0.05)
    raise AssertionError("every copy ended in a partial batch")


def test_dump_of_a_real_directory_matches_kafkas_tool(
    real_controller: RealController, kafka_tools: GetKafkaTools, tmp_path: Path, controller_id: int
) -> None:
    add_stale_registration(real_controller, controller_id)
    directory = copy_complete_log(real_controller, tmp_path)
    segment = directory / segment_name(0)
    files = [*snapshots(directory), segment]
    assert len(files) >= 2
    outputs = {}
    for file in files:
        kafka_result = kafka_tools(NEWEST).dump_log("--cluster-metadata-decoder", "--files", str(file))
        code, output = run_our_dump(file)
        assert code == 0
        assert output.splitlines() == kafka_result.stdout.splitlines()
        outputs[file] = output
    assert f'"controllerId":{controller_id}' in outputs[segment]
    record_count = sum(output.count("| offset: ") for output in outputs.values())
    assert record_count > 15


def test_real_meta_properties_identify_the_node(real_controller: RealController) -> None:
    meta = read_meta_properties(real_controller.data_folder / "meta.properties")
    assert meta.cluster_id == CLUSTER_ID
    assert meta.node_id == real_controller.node_id


def test_real_partition_metadata_has_the_metadata_topic_id(real_controller: RealController) -> None:
    directory = real_controller.data_folder / PARTITION_NAME
    assert read_partition_metadata(directory / "partition.metadata") == METADATA_TOPIC_ID


def test_real_quorum_state_names_the_leader_of_the_last_epoch(real_controller: RealController, tmp_path: Path) -> None:
    directory = copy_complete_log(real_controller, tmp_path)
    state, version = read_quorum_state(directory / "quorum-state")
    assert state.leader_id == real_controller.node_id
    assert version == 1
    epochs = read_leader_epochs(directory / "leader-epoch-checkpoint")
    assert epochs[-1].epoch == state.leader_epoch


def test_real_quorum_state_round_trips(real_controller: RealController, tmp_path: Path) -> None:
    directory = copy_complete_log(real_controller, tmp_path)
    state, version = read_quorum_state(directory / "quorum-state")
    write_quorum_state(tmp_path / "again", state, version)
    assert json.loads((tmp_path / "again").read_text()) == json.loads((directory / "quorum-state").read_text())


def test_real_snapshot_is_read_from_header_to_footer(real_controller: RealController, tmp_path: Path) -> None:
    directory = copy_complete_log(real_controller, tmp_path)
    with SnapshotReader(snapshots(directory)[0]) as snapshot:
        names = [entry.message.NAME for entry in snapshot if entry.message is not None]
    assert names[0] == "SnapshotHeaderRecord"
    assert names[-1] == "SnapshotFooterRecord"


def build_marked_registration(controller_id: int = 9990) -> RegisterControllerRecord:
    ranges = {"metadata.version": (7, 32767), "kraft.version": (0, 32767), DECOMMISSION_MARKER: (1, 1)}
    return RegisterControllerRecord(
        controller_id=controller_id,
        incarnation_id=uuid.UUID(int=77),
        end_points=[registration.ControllerEndpoint(name="CONTROLLER", host="gone", port=9093)],
        features=[
            registration.ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in ranges.items()
        ],
    )


def build_voter_set(node_id: int, port: int) -> VotersRecord:
    voter = voters.Voter(
        voter_id=node_id,
        voter_directory_id=DIRECTORY_ID,
        endpoints=[voters.Endpoint(name="CONTROLLER", host="127.0.0.1", port=port)],
        kraft_version_feature=voters.KRaftVersionFeature(min_supported_version=0, max_supported_version=1),
    )
    return VotersRecord(voters=[voter])


# Each record with its version.
METADATA_RECORDS: list[tuple[Message, int]] = [
    (FeatureLevelRecord(name="metadata.version", feature_level=25), 0),
    (ConfigRecord(resource_type=BROKER_RESOURCE, resource_name="", name="min.insync.replicas", value="1"), 0),
    (build_marked_registration(), 0),
    (NoOpRecord(), 0),
]
UNREGISTRATION = (UnregisterControllerRecord(controller_id=9991), 0)


def build_control_batch(*messages: Message) -> bytes:
    return control_batch(messages, base_offset=0, leader_epoch=0, timestamp=NOW_MS)


def build_metadata_batch(*messages: tuple[Message, int]) -> bytes:
    return metadata_batch(messages, base_offset=0, leader_epoch=0, timestamp=NOW_MS)


def write_log(directory: Path, node_id: int = 3000, port: int = 1) -> Path:
    """Write a log with epoch 1 in its first segment, and epoch 2 in a segment that starts at offset 7."""
    leader = LeaderChangeMessage(leader_id=node_id)
    partition = directory / PARTITION_NAME
    with LogWriter(partition) as log:
        first_batch = build_control_batch(leader, KRaftVersionRecord(kraft_version=1), build_voter_set(node_id, port))
        log.append(first_batch, leader_epoch=1)
        log.append(build_metadata_batch(*METADATA_RECORDS), leader_epoch=1)
        log.roll()
        log.append(build_control_batch(leader), leader_epoch=2)
        last_offset = log.append(build_metadata_batch(UNREGISTRATION), leader_epoch=2)
        assert last_offset == 8
    return partition


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_real_dump_log_reads_a_segment_and_a_snapshot(kafka_tools: GetKafkaTools, tmp_path: Path, version: str) -> None:
    partition = write_log(tmp_path)
    records = [*METADATA_RECORDS, UNREGISTRATION] if version == "4.4.0" else METADATA_RECORDS
    with SnapshotWriter(
        partition,
        end_offset=9,
        epoch=2,
        timestamp=NOW_MS,
        kraft_version=KRaftVersionRecord(kraft_version=1),
        voters=build_voter_set(node_id=3000, port=1),
    ) as snapshot:
        for message, message_version in records:
            snapshot.append(message, message_version)
    files = [snapshot.path, partition / segment_name(0)]
    # Release 4.2 lacks the record of the second segment.
    if version == "4.4.0":
        files.append(partition / segment_name(7))

    for file in files:
        kafka_result = kafka_tools(version).dump_log("--cluster-metadata-decoder", "--files", str(file))
        code, output = run_our_dump(file)
        assert kafka_result.returncode == 0, kafka_result.stderr
        assert code == 0, kafka_result.stderr
        assert "Error" not in kafka_result.stdout
        assert "isvalid: false" not in kafka_result.stdout
        # Only our tool appends the marker to the line (D13).
        assert output.replace(f" {MARKER_TEXT}", "").splitlines() == kafka_result.stdout.splitlines()
        assert (MARKER_TEXT in output) == ('"controllerId":9990' in output)


def rewrite_data_directory(controller: RealController, *, epoch: int, end_offset: int) -> None:
    """Replace a stopped node's data with our state files and a snapshot of its feature levels and configs."""
    original_log = copy_complete_log(controller, controller.folder)
    entries = [entry for batch in read_log(original_log) for entry in read_entries(batch)]

    shutil.rmtree(controller.data_folder)
    partition = controller.data_folder / PARTITION_NAME
    partition.mkdir(parents=True)
    meta = MetaProperties(CLUSTER_ID, controller.node_id, DIRECTORY_ID)
    write_meta_properties(controller.data_folder / "meta.properties", meta)
    state = QuorumStateData(leader_id=controller.node_id, leader_epoch=epoch, voted_id=-1)
    write_quorum_state(partition / "quorum-state", state, version=1)
    bootstrap_records = [
        (entry.message, entry.version)
        for entry in entries
        if entry.message is not None
        and entry.control is None
        and entry.message.NAME in {"FeatureLevelRecord", "ConfigRecord"}
    ]
    with SnapshotWriter(
        partition,
        end_offset=end_offset,
        epoch=epoch,
        timestamp=NOW_MS,
        kraft_version=KRaftVersionRecord(kraft_version=1),
        voters=build_voter_set(controller.node_id, controller.port),
    ) as snapshot:
        for message, message_version in bootstrap_records:
            snapshot.append(message, message_version)


@pytest.mark.parametrize("version", ["4.4.0", "4.2.1"])
def test_real_controller_continues_our_log_and_snapshot(
    make_real_controller: Callable[..., RealController], version: str
) -> None:
    """S2: the controller replays the marked registration, and appends after the last complete batch."""
    epoch = 5
    end_offset = 40
    controller = make_real_controller(version)
    controller.stop()
    rewrite_data_directory(controller, epoch=epoch, end_offset=end_offset)
    partition = controller.data_folder / PARTITION_NAME
    with LogWriter(partition, start_offset=end_offset) as log:
        assert log.append(build_metadata_batch((build_marked_registration(), 0)), epoch) == end_offset

    # Simulate a crash during a write. Kafka must drop the same bytes as our recovery.
    segment = partition / segment_name(end_offset)
    valid_bytes = segment.read_bytes()
    valid_size = len(valid_bytes)
    with segment.open("ab") as file:
        file.write(build_metadata_batch((NoOpRecord(), 0))[:-1])
    assert recover_segment(segment, truncate=False).valid_bytes == valid_size

    controller.restart()
    assert controller.registered()[9990] == ("gone", 9093)
    controller.stop()
    our_batch, kafka_batch, *_ = read_log(partition, end_offset)
    (entry,) = read_entries(our_batch)
    assert entry.message == build_marked_registration()
    assert kafka_batch.base_offset == end_offset + 1
    # Kafka may have rolled the segment because of its age, so only its start is compared.
    assert recover_segment(segment, truncate=False).dropped_bytes == 0
    assert segment.read_bytes()[:valid_size] == valid_bytes
    assert kafka_batch.leader_epoch > epoch
    code, output = run_our_dump(partition)
    assert code == 0
    assert MARKER_TEXT in output
