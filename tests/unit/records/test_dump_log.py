"""Tests the text and JSON output and the exit codes of ``kafkaproto dump-log`` (D13, C8)."""

from __future__ import annotations

import json
import struct
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

import kafkaproto
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    EndTxnMarker,
    FeatureLevelRecord,
    LeaderChangeMessage,
    NoOpRecord,
    RegisterControllerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.messages.static_configs import RegisterBrokerRecord
from kafkaproto.messages.static_configs.register_broker_record import BrokerStaticConfig
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records import Compression, Header, Record, encode_batch
from kafkaproto.records.entries import control_batch, encode_control_record, metadata_batch
from kafkaproto.records.log import LogWriter
from kafkaproto.records.segment import segment_name
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.tools.inspect import dump_log
from tests.unit.records.samples import COUNT_AT, CRC_AT, LEADER_EPOCH_AT, LENGTH_AT, RECORDS_AT

SIGPIPE_EXIT_CODE = 141

# The text output of a segment starts with two heading lines.
FIRST_BATCH_LINE = 2
FIRST_RECORD_LINE = 3

NOW = 1_796_022_145_586
FEATURE = FeatureLevelRecord(name="metadata.version", feature_level=33)
FEATURE_TEXT = (
    'payload: {"type":"FEATURE_LEVEL_RECORD","version":0,"data":{"name":"metadata.version","featureLevel":33}}'
)


def build_marked_registration(controller_id: int = 9990) -> RegisterControllerRecord:
    marker = ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1)
    return RegisterControllerRecord(controller_id=controller_id, features=[marker])


def build_batch(*messages: Message, version: int = 0) -> bytes:
    return metadata_batch([(message, version) for message in messages], base_offset=0, leader_epoch=0, timestamp=NOW)


def write_log(directory: Path, *batches: bytes) -> Path:
    """Write a metadata log, and return the path of its segment."""
    with LogWriter(directory / "__cluster_metadata-0") as log:
        for batch in batches:
            log.append(batch, leader_epoch=1)
    return directory / "__cluster_metadata-0" / segment_name(0)


class DumpResult(NamedTuple):
    code: int
    lines: list[str]
    err: str


Dump = Callable[..., DumpResult]


@pytest.fixture
def dump(capsys: pytest.CaptureFixture[str]) -> Dump:
    """A function that runs the command with the given arguments."""

    def run(*args: object) -> DumpResult:
        code = dump_log.main([str(arg) for arg in args])
        captured = capsys.readouterr()
        return DumpResult(code, captured.out.splitlines(), captured.err)

    return run


def test_metadata_log_is_printed_as_by_kafka(tmp_path: Path, dump: Dump) -> None:
    leader = control_batch([LeaderChangeMessage(leader_id=3000)], base_offset=0, leader_epoch=0, timestamp=NOW)
    path = write_log(tmp_path, leader, build_batch(FEATURE))
    code, lines, err = dump(path)
    assert code == 0
    assert err == ""
    assert lines[:2] == [f"Dumping {path}", "Log starting offset: 0"]
    batch = (
        "baseOffset: 0 lastOffset: 0 count: 1 baseSequence: -1 lastSequence: -1 producerId: -1 producerEpoch: -1 "
        "partitionLeaderEpoch: 1 isTransactional: false isControl: true deleteHorizonMs: OptionalLong.empty "
        f"position: 0 CreateTime: {NOW} size: {len(leader)} magic: 2 compresscodec: none crc: "
    )
    assert lines[FIRST_BATCH_LINE].startswith(batch)
    assert lines[FIRST_BATCH_LINE].endswith(" isvalid: true")
    assert lines[FIRST_RECORD_LINE] == (
        f"| offset: 0 CreateTime: {NOW} keySize: 4 valueSize: 9 sequence: -1 headerKeys: [] "
        'LeaderChange: {"version":0,"leaderId":3000,"voters":[],"grantingVoters":[]}'
    )
    assert lines[FIRST_RECORD_LINE + 2] == (
        f"| offset: 1 CreateTime: {NOW} keySize: -1 valueSize: 23 sequence: -1 headerKeys: [] {FEATURE_TEXT}"
    )


def test_skip_record_metadata_leaves_only_the_payload(tmp_path: Path, dump: Dump) -> None:
    path = write_log(tmp_path, build_batch(FEATURE))
    assert dump(path, "--skip-record-metadata").lines[FIRST_RECORD_LINE] == f"| {FEATURE_TEXT}"


def test_decommissioned_controller_is_shown_with_its_marker(tmp_path: Path, dump: Dump) -> None:
    path = write_log(tmp_path, build_batch(build_marked_registration(), RegisterControllerRecord(controller_id=1)))
    _, lines, _ = dump(path)
    assert lines[FIRST_RECORD_LINE].endswith("}} __decommissioned_controller: 1-1")
    assert lines[FIRST_RECORD_LINE + 1].endswith("}}")
    _, lines, _ = dump(path, "--format", "json")
    records = [json.loads(line)["record"] for line in lines if line.startswith('{"record"')]
    assert [record.get("marker") for record in records] == ["__decommissioned_controller: 1-1", None]


def test_json_has_a_line_for_each_file_batch_and_record(tmp_path: Path, dump: Dump) -> None:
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


def test_directory_dumps_snapshots_before_segments(tmp_path: Path, dump: Dump) -> None:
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
    """Write dynamic and static configs whose values say whether a dump may show them."""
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


def test_secrets_and_unknown_configs_are_hidden(tmp_path: Path, dump: Dump) -> None:
    path = write_config_log(tmp_path)
    for format_options in ([], ["--format", "json"]):
        code, lines, _ = dump(path, *format_options)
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


def test_data_log_shows_only_batch_headers_by_default(tmp_path: Path, dump: Dump) -> None:
    _, lines, _ = dump(write_data_log(tmp_path))
    assert len(lines) == 3
    assert "isTransactional: true isControl: false" in lines[FIRST_BATCH_LINE]
    assert f"deleteHorizonMs: OptionalLong[{NOW - 1}]" in lines[FIRST_BATCH_LINE]
    assert "compresscodec: gzip" in lines[FIRST_BATCH_LINE]


def test_data_log_shows_records_and_contents_on_request(tmp_path: Path, dump: Dump) -> None:
    path = write_data_log(tmp_path)
    record_prefix = f"| offset: 5 CreateTime: {NOW} keySize: 1 valueSize: 8 sequence: 2 headerKeys: [h,i]"
    assert dump(path, "--deep-iteration").lines[FIRST_RECORD_LINE] == record_prefix
    # Line breaks and terminal control sequences are escaped.
    assert dump(path, "--print-data-log").lines[FIRST_RECORD_LINE] == f"{record_prefix} key: k payload: é\\n\\x1b[31m"


def test_data_log_decoded_as_metadata_is_an_error(tmp_path: Path, dump: Dump) -> None:
    path = write_data_log(tmp_path)
    code, lines, err = dump(path, "--cluster-metadata-decoder")
    assert code == 1
    assert "payload: Error at 5, skipping." in lines[FIRST_RECORD_LINE]
    assert f"dump-log: {path}: at byte 0: the record with offset 5: " in err


def test_transaction_markers_and_unknown_control_types_are_shown(tmp_path: Path, dump: Dump) -> None:
    commit = encode_control_record(EndTxnMarker(coordinator_epoch=3), kind=ControlRecordType.COMMIT)
    unknown_key = struct.pack(">hh", 0, 99)  # version, control type
    future_record = Record(b"?", key=unknown_key, offset=1)
    path = tmp_path / segment_name(0)
    path.write_bytes(encode_batch([commit, future_record], control=True))
    code, lines, _ = dump(path, "--deep-iteration")
    assert code == 0
    assert lines[FIRST_RECORD_LINE].endswith("endTxnMarker: COMMIT coordinatorEpoch: 3")
    assert lines[FIRST_RECORD_LINE + 1].endswith("controlType: UNKNOWN(99)")


@pytest.fixture
def torn_log(tmp_path: Path) -> tuple[Path, int]:
    """A segment of two equal batches without its last byte, and the size of a whole batch."""
    path = write_log(tmp_path, build_batch(FEATURE), build_batch(FEATURE))
    batch_size = path.stat().st_size // 2
    path.write_bytes(path.read_bytes()[:-1])
    return path, batch_size


def test_truncated_tail_is_reported_with_its_size(torn_log, dump: Dump) -> None:
    path, batch_size = torn_log
    code, lines, err = dump(path)
    assert code == 1
    assert lines[-1] == f"Found {batch_size - 1} invalid bytes at the end of {path.name}"
    assert err.startswith(f"dump-log: {path}: at byte {batch_size}: ")
    assert f"but only {batch_size - 1} are left" in err
    drops = f"drops the {batch_size - 1} bytes from byte {batch_size} on"
    assert err.splitlines()[1] == f"dump-log: {path}: a crash can leave this; a node that starts {drops}"


def test_json_counts_the_bytes_of_a_truncated_tail(torn_log, dump: Dump) -> None:
    path, batch_size = torn_log
    end = json.loads(dump(path, "--format", "json").lines[-1])["end"]
    assert end["validBytes"] == batch_size
    assert end["invalidBytes"] == batch_size - 1
    assert len(end["faults"]) == 1


def test_truncated_tail_beyond_max_bytes_is_not_an_error(torn_log, dump: Dump) -> None:
    path, batch_size = torn_log
    code, lines, err = dump(path, "--max-bytes", batch_size + 5)
    assert code == 0
    assert len(lines) == 4
    assert err == f"dump-log: {path}: skipped {batch_size - 1} bytes from byte {batch_size} on (--max-bytes)\n"


def test_invalid_checksum_is_reported_and_later_batches_are_shown(tmp_path: Path, dump: Dump) -> None:
    path = write_log(tmp_path, build_batch(FEATURE), build_batch(FEATURE))
    data = bytearray(path.read_bytes())
    data[CRC_AT + 3] ^= 1
    path.write_bytes(bytes(data))
    code, lines, err = dump(path)
    assert code == 1
    assert [line.rpartition(" ")[2] for line in lines if "isvalid" in line] == ["false", "true"]
    assert "at byte 0: the checksum is" in err
    assert f"and from byte {len(data) // 2} on there are valid batches; no crash leaves this" in err
    assert sum(FEATURE_TEXT in line for line in lines) == 2


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda data: b"\0" * 100 + data, "a length of 0 bytes"),
        (lambda data: data[:LENGTH_AT] + b"\xff" * 4 + data[LEADER_EPOCH_AT:], "less than a header's"),
        (lambda data: data[:COUNT_AT] + b"\xff" * 4 + data[RECORDS_AT:], "-1 records"),
        (lambda data: data[:COUNT_AT] + b"\x7f" * 4 + data[RECORDS_AT:], "records, but there are"),
    ],
)
def test_corrupt_file_reports_position_and_reason(
    tmp_path: Path, dump: Dump, change: Callable[[bytes], bytes], reason: str
) -> None:
    path = write_log(tmp_path, build_batch(FEATURE))
    path.write_bytes(change(path.read_bytes()))
    code, _, err = dump(path)
    assert code == 1
    assert err.startswith(f"dump-log: {path}: at byte 0: ")
    assert reason in err


def test_missing_file_is_an_error(tmp_path: Path, dump: Dump) -> None:
    code, lines, err = dump(tmp_path / segment_name(0))
    assert code == 1
    assert lines == []
    assert "No such file" in err


def test_checkpoint_file_is_skipped(tmp_path: Path, dump: Dump) -> None:
    (tmp_path / "leader-epoch-checkpoint").write_text("0\n0\n")
    code, lines, err = dump(tmp_path / "leader-epoch-checkpoint")
    assert code == 0
    assert lines == []
    assert "skipped" in err


def test_missing_argument_is_a_usage_error() -> None:
    with pytest.raises(SystemExit) as caught:
        dump_log.main([])
    assert caught.value.code == 2


def test_index_entries_are_printed(tmp_path: Path, dump: Dump) -> None:
    path = tmp_path / "00000000000000000100.index"
    entry = struct.pack(">ii", 5, 800)  # relative offset, position
    path.write_bytes(entry + bytes(64))
    assert dump(path) == (0, [f"Dumping {path}", "offset: 105 position: 800"], "")


def test_partial_index_entry_is_an_error(tmp_path: Path, dump: Dump) -> None:
    path = tmp_path / "00000000000000000100.index"
    path.write_bytes(bytes(7))
    assert dump(path).code == 1


def test_closed_pipe_ends_the_command_quietly(tmp_path: Path) -> None:
    path = write_log(tmp_path, build_batch(*[FEATURE] * 5000))
    code = "import sys; from kafkaproto.tools.inspect.dump_log import main; sys.exit(main(sys.argv[1:]))"
    command = [sys.executable, "-c", code, str(path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.readline()
        process.stdout.close()
        assert process.stderr.read() == b""
    assert process.returncode == SIGPIPE_EXIT_CODE
