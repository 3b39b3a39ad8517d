"""Tests our readers on the log, snapshots and state files of a real controller.

Covers K3 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION, METADATA_TOPIC_ID
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import snapshots
from kafkaproto.records.state_files import (
    read_leader_epochs,
    read_meta_properties,
    read_quorum_state,
    write_partition_metadata,
    write_quorum_state,
)
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, add_stale_registration
from tests.support.releases import NEWEST
from tests.support.snapshot_reader import SnapshotReader

from .metadata_logs import copy_complete_log, run_our_dump


def test_dump_of_a_real_directory_matches_kafkas_tool(
    real_controller: RealController, kafka_tools: GetKafkaTools, tmp_path: Path, controller_id: int
) -> None:
    add_stale_registration(real_controller, controller_id)
    directory = copy_complete_log(real_controller, tmp_path)
    segment = directory / segment_name(0)
    files = [*snapshots(directory), segment]
    assert len(files) >= 2, "a snapshot must be compared too"
    outputs = {}
    for file in files:
        kafka_result = kafka_tools(NEWEST).dump_log("--cluster-metadata-decoder", "--files", str(file))
        code, output = run_our_dump(file)
        assert code == 0
        assert output.splitlines() == kafka_result.stdout.splitlines()
        outputs[file] = output
    assert f'"controllerId":{controller_id}' in outputs[segment]
    record_count = sum(output.count("| offset: ") for output in outputs.values())
    assert record_count > 15, "the comparison is vacuous unless the records were dumped"


def test_real_meta_properties_identify_the_node(real_controller: RealController) -> None:
    meta = read_meta_properties(real_controller.data_folder / "meta.properties")
    assert meta.cluster_id == CLUSTER_ID
    assert meta.node_id == real_controller.node_id


def test_real_partition_metadata_equals_ours(real_controller: RealController, tmp_path: Path) -> None:
    directory = real_controller.data_folder / METADATA_PARTITION
    write_partition_metadata(tmp_path / "ours", METADATA_TOPIC_ID)
    assert (directory / "partition.metadata").read_bytes() == (tmp_path / "ours").read_bytes()


def test_real_quorum_state_names_the_leader_of_the_last_epoch(real_controller: RealController, tmp_path: Path) -> None:
    directory = copy_complete_log(real_controller, tmp_path)
    state, version = read_quorum_state(directory / "quorum-state")
    assert state.leader_id == real_controller.node_id
    assert version == 1, "a dynamic quorum writes version 1 of this file"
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
