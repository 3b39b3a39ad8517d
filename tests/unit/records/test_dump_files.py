"""``dump-log`` shows the producer state of a partition, and reports all that it skips."""

import json
import struct

import pytest

from kafkaproto import UnknownTag
from kafkaproto.messages import (
    ConsumerProtocolSubscription,
    GroupMetadataKey,
    GroupMetadataValue,
    RegisterBrokerRecord,
    SnapshotFooterRecord,
    TopicRecord,
)
from kafkaproto.messages.group_metadata_value import MemberMetadata
from kafkaproto.messages.register_broker_record import BrokerEndpoint
from kafkaproto.protocol.prefixes import encode_coordinator_key, encode_metadata_record, encode_versioned
from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.records.compression import compress
from kafkaproto.records.entries import encode_control_record
from kafkaproto.records.segment import segment_name
from kafkaproto.tools.inspect import dump_log
from tests.property.random_messages import BUNDLED
from tests.unit.records.compression_samples import build_legacy_message
from tests.unit.records.producer_samples import (
    BROKER_SNAPSHOT,
    DAMAGED,
    INDEX_NAME,
    OPEN_PRODUCER,
    SNAPSHOT_NAME,
    ProducerEntry,
    build_aborted_transaction,
    build_snapshot,
)

BATCH = encode_batch([Record(b"value")])


@pytest.fixture
def dump(tmp_path, capsys, monkeypatch):
    """Writes the files, and returns the exit code, the lines of stdout, and stderr. By default all files are dumped."""
    monkeypatch.chdir(tmp_path)

    def run(files, *arguments):
        for name, data in files.items():
            (tmp_path / name).write_bytes(data)
        exit_code = dump_log.main(list(arguments or files))
        out, err = capsys.readouterr()
        return exit_code, out.splitlines(), err

    return run


def test_producer_files_are_printed_as_by_kafka(dump):
    assert dump({INDEX_NAME: build_aborted_transaction(), SNAPSHOT_NAME: BROKER_SNAPSHOT}) == (
        0,
        [
            f"Dumping {INDEX_NAME}",
            "version: 0 producerId: 0 firstOffset: 3 lastOffset: 4 lastStableOffset: 5",
            f"Dumping {SNAPSHOT_NAME}",
            (
                "producerId: 0 producerEpoch: 0 coordinatorEpoch: 0 currentTxnFirstOffset: OptionalLong.empty "
                "lastTimestamp: 1798190063013 firstSequence: 2 lastSequence: 2 lastOffset: 3 offsetDelta: 0 "
                "timestamp: 1798190063013"
            ),
        ],
        "",
    )


def test_json_has_the_first_offset_of_an_open_transaction(dump):
    snapshot = build_snapshot([OPEN_PRODUCER._replace(last_sequence=1), ProducerEntry(producer_id=8, timestamp=5)])
    _, lines, _ = dump({SNAPSHOT_NAME: snapshot}, "--format", "json", SNAPSHOT_NAME)
    open_entry, idle_entry = (json.loads(line)["entry"] for line in lines[1:])
    assert open_entry["currentTxnFirstOffset"] == 90
    assert open_entry["firstSequence"] == 2**31 - 2
    assert idle_entry["currentTxnFirstOffset"] is None
    assert "lastOffset" not in idle_entry


@pytest.mark.parametrize(("name", "data", "error"), DAMAGED.values(), ids=DAMAGED)
def test_damaged_producer_file_is_an_error(dump, name, data, error):
    exit_code, _, err = dump({name: data})
    assert exit_code == 1
    assert err.startswith(f"dump-log: {name}: {error}")


def test_bytes_after_the_last_producer_are_counted(dump):
    exit_code, _, err = dump({SNAPSHOT_NAME: build_snapshot([], trailing=b"xx")})
    assert exit_code == 0
    assert "skipped 2 bytes" in err


@pytest.mark.parametrize(
    "name", ["__cluster_metadata-0", "meta.properties", "0.log", "0.index", SNAPSHOT_NAME, INDEX_NAME]
)
def test_missing_path_is_an_error(dump, name):
    exit_code, lines, err = dump({}, f"missing/{name}")
    assert exit_code == 1
    assert lines == []
    assert name in err


def test_skipped_arguments_are_named_and_counted(dump):
    files = {"partition.metadata": b"", f"{segment_name(0)}.deleted": BATCH, "core": b"", segment_name(1): b""}
    exit_code, _, err = dump(files)
    assert exit_code == 0
    assert [line.split(": ")[-1] for line in err.splitlines()] == [
        "a text file, which needs no decoding",
        "a temporary file; to show it, copy it to a name without .deleted",
        "not named like a segment, a snapshot or an index",
        "skipped 3 of 4 files",
    ]


def test_skipped_entries_of_a_directory_are_counted(dump, tmp_path):
    (tmp_path / "orders.log-0").mkdir()
    exit_code, _, err = dump({segment_name(0): BATCH, INDEX_NAME: b"", ".lock": b""}, ".")
    assert exit_code == 0
    assert "skipped 3 entries: .lock (1), *.txnindex (1), subdirectory (1);" in err


def test_empty_directory_is_reported(dump):
    assert dump({}, ".") == (0, [], "dump-log: .: contains no segment or metadata snapshot\n")


def test_bytes_beyond_the_limit_are_counted(dump):
    exit_code, _, err = dump({segment_name(0): BATCH * 2}, "--max-bytes", str(len(BATCH) + 5), segment_name(0))
    assert exit_code == 0
    assert f"skipped {len(BATCH)} bytes from byte {len(BATCH)} on" in err


def test_negative_limit_skips_the_file_with_its_released_exit_code(dump):
    exit_code, _, err = dump({"0.log": BATCH}, "--max-bytes", "-5", "0.log")
    assert exit_code == 0
    assert err == f"dump-log: 0.log: skipped {len(BATCH)} bytes from byte 0 on (--max-bytes)\n"


@pytest.mark.parametrize("place", ["key", "value", "subscription"])
def test_bytes_after_the_messages_of_a_coordinator_record_are_counted(place, dump):
    extra = {"key": b"", "value": b"", "subscription": b"", place: b"new"}
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(), version=0) + extra["subscription"]
    group = GroupMetadataValue(protocol_type="consumer", members=[MemberMetadata(subscription=subscription)])
    key = encode_coordinator_key(BUNDLED, GroupMetadataKey(group="g")) + extra["key"]
    value = encode_versioned(BUNDLED, group, version=3) + extra["value"]
    exit_code, _, err = dump({"0.log": encode_batch([Record(value, key=key)]) * 2}, "--offsets-decoder", "0.log")
    assert exit_code == 0
    assert err == "dump-log: 0.log: skipped 6 bytes after the messages in records\n"


def test_bytes_after_the_message_of_a_control_record_are_counted(dump):
    footer = encode_control_record(SnapshotFooterRecord())
    batch = encode_batch([Record(footer.value + b"new", key=footer.key)], control=True)
    exit_code, _, err = dump({"0.log": batch}, "--deep-iteration", "0.log")
    assert exit_code == 0
    assert err == "dump-log: 0.log: skipped 3 bytes after the messages in records\n"


def test_limit_beyond_the_end_does_not_hide_a_truncated_batch(dump):
    exit_code, _, err = dump({segment_name(0): BATCH[:-1]}, "--max-bytes", "1000", segment_name(0))
    assert exit_code == 1
    assert "at byte 0" in err


@pytest.mark.parametrize("zeros", [8, 8 * 10_000])
def test_index_entry_after_zeros_is_an_error(dump, zeros):
    entry = struct.pack(">ii", 5, 800)  # relative offset, position
    exit_code, _, err = dump({"0.index": entry + bytes(zeros) + entry})
    assert exit_code == 1
    assert f"at byte {8 + zeros}: an entry after" in err


def test_invalid_checksum_in_a_compressed_legacy_message_is_an_error(dump):
    inner = build_legacy_message(b"value").replace(b"value", b"vague")
    wrapper = build_legacy_message(compress(Compression.GZIP, inner), compression=Compression.GZIP)
    exit_code, _, err = dump({segment_name(0): wrapper}, "--deep-iteration", segment_name(0))
    assert exit_code == 1
    assert "the record with offset 0: the checksum" in err


def test_unknown_tagged_fields_are_counted(dump):
    tags = [UnknownTag(tag=50, data=b"new")]
    broker = RegisterBrokerRecord(end_points=[BrokerEndpoint(unknown_tagged_fields=tags)], unknown_tagged_fields=tags)
    values = [
        encode_metadata_record(BUNDLED, message, version=0)
        for message in (TopicRecord(unknown_tagged_fields=tags), broker)
    ]
    # Only the first batch takes the slow path.
    segment = encode_batch([Record(value, offset=offset) for offset, value in enumerate(values)]) * 3
    exit_code, _, err = dump({segment_name(0): segment}, "--cluster-metadata-decoder", segment_name(0))
    assert exit_code == 0
    assert "skipped 9 tagged fields" in err
