"""Tests the text and JSON output of ``kafkaproto dump-log`` (D13 and C8 of docs/dev/requirements.md).

``dump`` runs the command. `write_log` writes a metadata log in leader epoch 1. FEATURE is a record that sets
metadata.version to 33, and FEATURE_TEXT is its text form.
"""

from __future__ import annotations

import json
import struct
from pathlib import Path

import pytest

import kafkaproto
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    EndTxnMarker,
    LeaderChangeMessage,
    NoOpRecord,
    RegisterControllerRecord,
)
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.messages.static_configs import RegisterBrokerRecord
from kafkaproto.messages.static_configs.register_broker_record import BrokerStaticConfig
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records import Compression, Header, Record, encode_batch
from kafkaproto.records.entries import control_batch, encode_control_record, metadata_batch
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from tests.codec.records.dump_samples import FEATURE, FEATURE_TEXT, NOW, build_batch, write_log

# The text output of a segment starts with two heading lines.
FIRST_BATCH_LINE = 2
FIRST_RECORD_LINE = 3


def build_marked_registration(controller_id: int = 9990) -> RegisterControllerRecord:
    marker = ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1)
    return RegisterControllerRecord(controller_id=controller_id, features=[marker])


def test_metadata_log_is_printed_as_by_kafka(tmp_path: Path, dump) -> None:
    leader = control_batch([LeaderChangeMessage(leader_id=3000)], base_offset=0, leader_epoch=0, timestamp=NOW)
    path = write_log(tmp_path, leader, build_batch(FEATURE))
    code, lines, err = dump(path)
    assert code == 0
    assert err == ""
    *headings, leader_batch_line, leader_line, _feature_batch_line, feature_line = lines
    assert headings == [f"Dumping {path}", "Log starting offset: 0"]
    batch = (
        "baseOffset: 0 lastOffset: 0 count: 1 baseSequence: -1 lastSequence: -1 producerId: -1 producerEpoch: -1 "
        "partitionLeaderEpoch: 1 isTransactional: false isControl: true deleteHorizonMs: OptionalLong.empty "
        f"position: 0 CreateTime: {NOW} size: {len(leader)} magic: 2 compresscodec: none crc: "
    )
    assert leader_batch_line.startswith(batch)
    assert leader_batch_line.endswith(" isvalid: true")
    assert leader_line == (
        f"| offset: 0 CreateTime: {NOW} keySize: 4 valueSize: 9 sequence: -1 headerKeys: [] "
        'LeaderChange: {"version":0,"leaderId":3000,"voters":[],"grantingVoters":[]}'
    )
    assert feature_line == (
        f"| offset: 1 CreateTime: {NOW} keySize: -1 valueSize: 23 sequence: -1 headerKeys: [] {FEATURE_TEXT}"
    )


def test_skip_record_metadata_leaves_only_the_payload(tmp_path: Path, dump) -> None:
    path = write_log(tmp_path, build_batch(FEATURE))
    assert dump(path, "--skip-record-metadata").lines[FIRST_RECORD_LINE] == f"| {FEATURE_TEXT}"


def test_decommissioned_controller_is_shown_with_its_marker(tmp_path: Path, dump) -> None:
    path = write_log(tmp_path, build_batch(build_marked_registration(), RegisterControllerRecord(controller_id=1)))
    _, lines, _ = dump(path)
    assert lines[FIRST_RECORD_LINE].endswith("}} __decommissioned_controller: 1-1")
    assert lines[FIRST_RECORD_LINE + 1].endswith("}}")


def test_json_has_the_marker_of_a_decommissioned_controller(tmp_path: Path, dump) -> None:
    path = write_log(tmp_path, build_batch(build_marked_registration(), RegisterControllerRecord(controller_id=1)))
    _, lines, _ = dump(path, "--format", "json")
    records = [json.loads(line)["record"] for line in lines if line.startswith('{"record"')]
    assert [record.get("marker") for record in records] == ["__decommissioned_controller: 1-1", None]


def test_json_has_a_line_for_each_file_batch_and_record(tmp_path: Path, dump) -> None:
    path = write_log(tmp_path, build_batch(FEATURE, NoOpRecord()))
    code, lines, _ = dump("--format", "json", "--files", path)
    documents = [json.loads(line) for line in lines]
    assert code == 0
    assert [next(iter(document)) for document in documents] == ["file", "batch", "record", "record", "end"]
    file_line, batch_line, record_line, _, end_line = documents
    assert file_line["file"] == {"path": str(path), "baseOffset": 0}
    assert batch_line["batch"]["isValid"] is True
    assert record_line["record"]["payload"] == {
        "type": "FEATURE_LEVEL_RECORD",
        "version": 0,
        "data": {"name": "metadata.version", "featureLevel": 33},
    }
    assert end_line["end"] == {
        "path": str(path),
        "validBytes": path.stat().st_size,
        "invalidBytes": 0,
        "faults": [],
    }


def test_directory_dumps_snapshots_before_segments(tmp_path: Path, dump) -> None:
    directory = write_log(tmp_path, build_batch(FEATURE)).parent
    with SnapshotWriter(directory, end_offset=1, epoch=1, timestamp=NOW) as snapshot:
        snapshot.append(FEATURE, version=0)
    code, lines, err = dump(directory)
    assert code == 0
    assert err.startswith(f"dump-log: {directory}: skipped 1 entry: leader-epoch-checkpoint")
    assert [line for line in lines if not line.startswith(("|", "base"))] == [
        f"Dumping {snapshot.path}",
        "Snapshot end offset: 1, epoch: 1",
        f"Dumping {directory / segment_name(0)}",
        "Log starting offset: 0",
    ]
    assert sum(FEATURE_TEXT in line for line in lines) == 2


def write_config_log(directory: Path) -> Path:
    """Write dynamic and static configs: five values that a dump must hide, four that it must show, and one null."""
    configs = [
        (ConfigResourceType.BROKER, "", "min.insync.replicas", "shown"),
        (ConfigResourceType.BROKER, "1", "ssl.key.password", "hidden-1"),
        (ConfigResourceType.BROKER, "1", "listener.name.external.ssl.key.password", "hidden-2"),
        (ConfigResourceType.BROKER, "1", "listener.name.external.ssl.keystore.location", "shown"),
        (ConfigResourceType.BROKER, "1", "my.plugin.token", "hidden-3"),
        (ConfigResourceType.TOPIC, "topic", "cleanup.policy", "shown"),
        (ConfigResourceType.TOPIC, "topic", "ssl.keystore.location", "hidden-4"),
        (ConfigResourceType.BROKER, "", "sasl.jaas.config", None),
    ]
    records = [
        ConfigRecord(resource_type=kind, resource_name=resource, name=name, value=value)
        for kind, resource, name, value in configs
    ]
    broker = RegisterBrokerRecord(
        broker_id=1,
        static_configs=[
            BrokerStaticConfig(name="ssl.key.password", value="hidden-5"),
            BrokerStaticConfig(name="log.dirs", value="shown"),
        ],
    )
    codec = kafkaproto.SchemaSet.bundled("static-configs")
    static_configs_version = 5
    static = metadata_batch(
        [(broker, static_configs_version)], base_offset=0, leader_epoch=0, timestamp=NOW, codec=codec
    )
    return write_log(directory, build_batch(*records), static)


@pytest.mark.parametrize("format_options", [[], ["--format", "json"]], ids=["text", "json"])
def test_secrets_and_unknown_configs_are_hidden(tmp_path: Path, dump, format_options) -> None:
    code, lines, _ = dump(write_config_log(tmp_path), *format_options)
    text = "\n".join(lines)
    assert code == 0
    assert "hidden-" not in text
    assert text.count("[hidden]") == 5
    assert text.count('"shown"') == 4
    assert text.count('"value":null') == 1


def write_data_log(directory: Path) -> Path:
    """Write a segment of an ordinary topic, with one compressed, transactional record."""
    path = directory / segment_name(5)
    records = [Record("é\n\x1b[31m".encode(), key=b"k", headers=[Header("h"), Header("i")], offset=5, timestamp=NOW)]
    path.write_bytes(
        encode_batch(
            records,
            compression=Compression.GZIP,
            transactional=True,
            producer_id=7,
            producer_epoch=1,
            base_sequence=2,
            delete_horizon_ms=NOW - 1,
        )
    )
    return path


def test_data_log_shows_only_batch_headers_by_default(tmp_path: Path, dump) -> None:
    _, lines, _ = dump(write_data_log(tmp_path))
    assert lines[FIRST_RECORD_LINE:] == []
    assert "isTransactional: true isControl: false" in lines[FIRST_BATCH_LINE]
    assert f"deleteHorizonMs: OptionalLong[{NOW - 1}]" in lines[FIRST_BATCH_LINE]
    assert "compresscodec: gzip" in lines[FIRST_BATCH_LINE]


def test_data_log_shows_records_and_contents_on_request(tmp_path: Path, dump) -> None:
    path = write_data_log(tmp_path)
    record_prefix = f"| offset: 5 CreateTime: {NOW} keySize: 1 valueSize: 8 sequence: 2 headerKeys: [h,i]"
    assert dump(path, "--deep-iteration").lines[FIRST_RECORD_LINE] == record_prefix
    # Line breaks and terminal control sequences are escaped.
    assert dump(path, "--print-data-log").lines[FIRST_RECORD_LINE] == f"{record_prefix} key: k payload: é\\n\\x1b[31m"


def test_data_log_decoded_as_metadata_is_an_error(tmp_path: Path, dump) -> None:
    path = write_data_log(tmp_path)
    code, lines, err = dump(path, "--cluster-metadata-decoder")
    assert code == 1
    assert "payload: Error at 5, skipping." in lines[FIRST_RECORD_LINE]
    assert f"dump-log: {path}: at byte 0: the record with offset 5: " in err


def test_transaction_markers_and_unknown_control_types_are_shown(tmp_path: Path, dump) -> None:
    commit = encode_control_record(EndTxnMarker(coordinator_epoch=3), kind=ControlRecordType.COMMIT)
    unknown_key = struct.pack(">hh", 0, 99)  # version, control type
    future_record = Record(b"?", key=unknown_key, offset=1)
    path = tmp_path / segment_name(0)
    path.write_bytes(encode_batch([commit, future_record], control=True))
    code, lines, _ = dump(path, "--deep-iteration")
    assert code == 0
    assert lines[FIRST_RECORD_LINE].endswith("endTxnMarker: COMMIT coordinatorEpoch: 3")
    assert lines[FIRST_RECORD_LINE + 1].endswith("controlType: UNKNOWN(99)")


def test_index_entries_are_printed(tmp_path: Path, dump) -> None:
    base_offset, relative_offset, position = 100, 5, 800
    path = tmp_path / f"{base_offset:020}.index"
    unused_space = bytes(64)
    path.write_bytes(struct.pack(">ii", relative_offset, position) + unused_space)
    code, lines, err = dump(path)
    assert code == 0
    assert lines == [f"Dumping {path}", f"offset: {base_offset + relative_offset} position: {position}"]
    assert err == ""
