"""Tests that Kafka's tools and controllers read the logs and snapshots that we write.

Covers K3, S2 and D13 of docs/dev/requirements.md.
"""

from __future__ import annotations

import shutil
import uuid
from collections.abc import Callable
from pathlib import Path

import pytest

from kafkaproto.common.constants import METADATA_PARTITION, ConfigResourceType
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
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import recover_segment, segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.records.state_files import (
    MetaProperties,
    write_meta_properties,
    write_quorum_state,
)
from tests.support.log_writer import LogWriter
from tests.support.real_kafka.feature_requests import MAX_LEVEL
from tests.support.real_kafka.metadata_versions import MV_3_3_IV3, MV_4_0_IV3
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController
from tests.support.releases import NEWEST

from .metadata_logs import copy_complete_log, run_our_dump

NOW_MS = 1_790_000_000_000
MARKED_ID = 9990
"""A controller whose registration has the feature that marks it as decommissioned."""
MARKED_HOST = "gone"
MARKED_PORT = 9093
MARKER_TEXT = f"{DECOMMISSION_MARKER}: 1-1"
"""The text that only our dump tool appends to the line of a marked registration."""
DIRECTORY_ID = uuid.UUID(int=0x1234_5678_9ABC_DEF0_1234_5678_9ABC_DEF0)
RECORD_VERSION = 0
"""The version of every metadata record that these tests build."""
UNREGISTRATION = UnregisterControllerRecord(controller_id=9991)
# The log of `write_log` has three control records and four metadata records, and then a segment with one of each.
SECOND_SEGMENT_OFFSET = 7
LOG_END_OFFSET = 9


def build_marked_registration() -> RegisterControllerRecord:
    ranges = {"metadata.version": (MV_3_3_IV3, MAX_LEVEL), "kraft.version": (0, MAX_LEVEL), DECOMMISSION_MARKER: (1, 1)}
    return RegisterControllerRecord(
        controller_id=MARKED_ID,
        incarnation_id=uuid.UUID(int=77),
        end_points=[registration.ControllerEndpoint(name="CONTROLLER", host=MARKED_HOST, port=MARKED_PORT)],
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


def build_metadata_records() -> list[Message]:
    return [
        FeatureLevelRecord(name="metadata.version", feature_level=MV_4_0_IV3),
        ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="", name="min.insync.replicas", value="1"),
        build_marked_registration(),
        NoOpRecord(),
    ]


def build_control_batch(*messages: Message) -> bytes:
    return control_batch(messages, base_offset=0, leader_epoch=0, timestamp=NOW_MS)


def build_metadata_batch(*messages: Message) -> bytes:
    versioned_messages = [(message, RECORD_VERSION) for message in messages]
    return metadata_batch(versioned_messages, base_offset=0, leader_epoch=0, timestamp=NOW_MS)


def write_log(directory: Path, node_id: int = 3000, port: int = 1) -> Path:
    """Write a log with one segment for each of two epochs, and return the partition's directory."""
    leader = LeaderChangeMessage(leader_id=node_id)
    partition = directory / METADATA_PARTITION
    with LogWriter(partition) as log:
        first_batch = build_control_batch(leader, KRaftVersionRecord(kraft_version=1), build_voter_set(node_id, port))
        log.append(first_batch, leader_epoch=1)
        log.append(build_metadata_batch(*build_metadata_records()), leader_epoch=1)
        log.roll()
        log.append(build_control_batch(leader), leader_epoch=2)
        last_offset = log.append(build_metadata_batch(UNREGISTRATION), leader_epoch=2)
        assert last_offset == LOG_END_OFFSET - 1
    return partition


def write_snapshot(partition: Path, records: list[Message]) -> Path:
    """Write a snapshot at the end of the log of `write_log`."""
    with SnapshotWriter(
        partition,
        end_offset=LOG_END_OFFSET,
        epoch=2,
        timestamp=NOW_MS,
        kraft_version=KRaftVersionRecord(kraft_version=1),
        voters=build_voter_set(node_id=3000, port=1),
    ) as snapshot:
        for record in records:
            snapshot.append(record, RECORD_VERSION)
    return snapshot.path


def compare_dumps(tools, file: Path) -> str:
    """Assert that Kafka's tool reads the file and prints the same as ours. Returns our output."""
    kafka_result = tools.dump_log("--cluster-metadata-decoder", "--files", str(file))
    code, output = run_our_dump(file)
    assert kafka_result.returncode == 0, kafka_result.stderr
    assert code == 0
    assert "Error" not in kafka_result.stdout
    assert "isvalid: false" not in kafka_result.stdout
    assert output.replace(f" {MARKER_TEXT}", "").splitlines() == kafka_result.stdout.splitlines()
    return output


@pytest.mark.parametrize(
    ("version", "extra_records"),
    [
        pytest.param("4.4.0", [UNREGISTRATION], id="4.4.0"),
        pytest.param("4.2.1", [], id="4.2.1, which lacks UnregisterControllerRecord"),
    ],
)
def test_real_dump_log_reads_a_segment_and_a_snapshot(kafka_tools, tmp_path, version, extra_records):
    partition = write_log(tmp_path)
    snapshot = write_snapshot(partition, build_metadata_records() + extra_records)
    for file in (snapshot, partition / segment_name(0)):
        output = compare_dumps(kafka_tools(version), file)
        assert f'"controllerId":{MARKED_ID}' in output
        assert MARKER_TEXT in output


def test_real_dump_log_reads_a_rolled_segment_with_an_unregistration(kafka_tools, tmp_path):
    segment = write_log(tmp_path) / segment_name(SECOND_SEGMENT_OFFSET)
    output = compare_dumps(kafka_tools(NEWEST), segment)
    assert f'"controllerId":{MARKED_ID}' not in output
    assert MARKER_TEXT not in output


def rewrite_data_directory(controller: RealController, *, epoch: int, end_offset: int) -> None:
    """Replace a stopped node's data with our state files and a snapshot of its feature levels and configs."""
    original_log = copy_complete_log(controller, controller.folder)
    entries = [entry for batch in read_log(original_log) for entry in read_entries(batch)]

    shutil.rmtree(controller.data_folder)
    partition = controller.data_folder / METADATA_PARTITION
    partition.mkdir(parents=True)
    meta = MetaProperties(CLUSTER_ID, controller.node_id, DIRECTORY_ID)
    write_meta_properties(controller.data_folder / "meta.properties", meta)
    state = QuorumStateData(leader_id=controller.node_id, leader_epoch=epoch, voted_id=-1)
    write_quorum_state(partition / "quorum-state", state, version=1)
    kept_entries = [entry for entry in entries if isinstance(entry.message, FeatureLevelRecord | ConfigRecord)]
    with SnapshotWriter(
        partition,
        end_offset=end_offset,
        epoch=epoch,
        timestamp=NOW_MS,
        kraft_version=KRaftVersionRecord(kraft_version=1),
        voters=build_voter_set(controller.node_id, controller.port),
    ) as snapshot:
        for entry in kept_entries:
            snapshot.append(entry.message, entry.version)


def append_partial_batch(segment: Path) -> None:
    """Simulate a crash during a write, and check that our recovery would drop exactly the partial batch."""
    valid_size = segment.stat().st_size
    with segment.open("ab") as file:
        file.write(build_metadata_batch(NoOpRecord())[:-1])
    assert recover_segment(segment, truncate=False).valid_bytes == valid_size


def check_kafka_appended_after_our_registration(partition: Path, *, offset: int, epoch: int) -> None:
    our_batch, kafka_batch, *_ = read_log(partition, offset)
    (entry,) = read_entries(our_batch)
    assert entry.message == build_marked_registration()
    assert kafka_batch.base_offset == offset + 1
    assert kafka_batch.leader_epoch > epoch
    code, output = run_our_dump(partition)
    assert code == 0
    assert MARKER_TEXT in output


@pytest.mark.parametrize("version", [NEWEST, "4.2.1"])
def test_real_controller_continues_our_log_and_snapshot(
    make_real_controller: Callable[..., RealController], version: str
) -> None:
    """S2: the controller replays the marked registration, and appends after the last complete batch."""
    epoch = 5
    end_offset = 40
    controller = make_real_controller(version)
    controller.stop()
    rewrite_data_directory(controller, epoch=epoch, end_offset=end_offset)
    partition = controller.data_folder / METADATA_PARTITION
    with LogWriter(partition, start_offset=end_offset) as log:
        assert log.append(build_metadata_batch(build_marked_registration()), epoch) == end_offset
    segment = partition / segment_name(end_offset)
    valid_bytes = segment.read_bytes()
    append_partial_batch(segment)

    controller.restart()
    assert controller.registered()[MARKED_ID] == (MARKED_HOST, MARKED_PORT)
    controller.stop()

    check_kafka_appended_after_our_registration(partition, offset=end_offset, epoch=epoch)
    assert recover_segment(segment, truncate=False).dropped_bytes == 0
    # Kafka may have rolled the segment because of its age, so only its start is compared.
    assert segment.read_bytes().startswith(valid_bytes)
