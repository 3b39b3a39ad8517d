"""Tests that ``dump-log`` reports every file, byte and field that it skips or cannot read.

``dump_files`` writes files and runs the command, by default on all of them.
"""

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
from kafkaproto.protocol.prefixes import encode_metadata_record, encode_versioned
from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.records.compression import compress
from kafkaproto.records.entries import encode_control_record
from kafkaproto.records.segment import segment_name
from tests.support.codec.compression_samples import build_legacy_message
from tests.support.codec.producer_samples import INDEX_NAME, SNAPSHOT_NAME
from tests.support.codec.random_messages import BUNDLED
from tests.support.coordinator_keys import encode_coordinator_key

BATCH = encode_batch([Record(b"value")])
EXTRA_BYTES = b"new"
INDEX_ENTRY_BYTES = 8


@pytest.mark.parametrize(
    "name", ["__cluster_metadata-0", "meta.properties", "0.log", "0.index", SNAPSHOT_NAME, INDEX_NAME]
)
def test_missing_path_is_an_error(dump_files, name):
    exit_code, lines, err = dump_files({}, f"missing/{name}")
    assert exit_code == 1
    assert lines == []
    assert name in err


def test_skipped_arguments_are_named_and_counted(dump_files):
    files = {"partition.metadata": b"", f"{segment_name(0)}.deleted": BATCH, "core": b"", segment_name(1): b""}
    exit_code, _, err = dump_files(files)
    assert exit_code == 0
    assert [line.split(": ")[-1] for line in err.splitlines()] == [
        "a text file, which needs no decoding",
        "a temporary file; to show it, copy it to a name without .deleted",
        "not named like a segment, a snapshot or an index",
        "skipped 3 of 4 files",
    ]


def test_skipped_entries_of_a_directory_are_counted(dump_files, tmp_path):
    (tmp_path / "orders.log-0").mkdir()
    exit_code, _, err = dump_files({segment_name(0): BATCH, INDEX_NAME: b"", ".lock": b""}, ".")
    assert exit_code == 0
    assert "skipped 3 entries: .lock (1), *.txnindex (1), subdirectory (1);" in err


def test_empty_directory_is_reported(dump_files):
    exit_code, lines, err = dump_files({}, ".")
    assert exit_code == 0
    assert lines == []
    assert err == "dump-log: .: contains no segment or metadata snapshot\n"


def test_bytes_beyond_the_limit_are_counted(dump_files):
    exit_code, _, err = dump_files({segment_name(0): BATCH * 2}, "--max-bytes", str(len(BATCH) + 5), segment_name(0))
    assert exit_code == 0
    assert f"skipped {len(BATCH)} bytes from byte {len(BATCH)} on" in err


def test_negative_limit_skips_the_whole_file_and_succeeds(dump_files):
    exit_code, _, err = dump_files({"0.log": BATCH}, "--max-bytes", "-5", "0.log")
    assert exit_code == 0
    assert err == f"dump-log: 0.log: skipped {len(BATCH)} bytes from byte 0 on (--max-bytes)\n"


@pytest.mark.parametrize("place", ["key", "value", "subscription"])
def test_bytes_after_the_messages_of_a_coordinator_record_are_counted(place, dump_files):
    extra = {"key": b"", "value": b"", "subscription": b""}
    extra[place] = EXTRA_BYTES
    subscription = encode_versioned(BUNDLED, ConsumerProtocolSubscription(), version=0) + extra["subscription"]
    group = GroupMetadataValue(protocol_type="consumer", members=[MemberMetadata(subscription=subscription)])
    key = encode_coordinator_key(BUNDLED, GroupMetadataKey(group="g")) + extra["key"]
    value = encode_versioned(BUNDLED, group, version=3) + extra["value"]
    batch_count = 2
    segment = encode_batch([Record(value, key=key)]) * batch_count
    exit_code, _, err = dump_files({"0.log": segment}, "--offsets-decoder", "0.log")
    assert exit_code == 0
    assert err == f"dump-log: 0.log: skipped {batch_count * len(EXTRA_BYTES)} bytes after the messages in records\n"


def test_bytes_after_the_message_of_a_control_record_are_counted(dump_files):
    footer = encode_control_record(SnapshotFooterRecord())
    batch = encode_batch([Record(footer.value + EXTRA_BYTES, key=footer.key)], control=True)
    exit_code, _, err = dump_files({"0.log": batch}, "--deep-iteration", "0.log")
    assert exit_code == 0
    assert err == f"dump-log: 0.log: skipped {len(EXTRA_BYTES)} bytes after the messages in records\n"


def test_limit_beyond_the_end_does_not_hide_a_truncated_batch(dump_files):
    exit_code, _, err = dump_files({segment_name(0): BATCH[:-1]}, "--max-bytes", "1000", segment_name(0))
    assert exit_code == 1
    assert "at byte 0" in err


@pytest.mark.parametrize("zeros", [INDEX_ENTRY_BYTES, INDEX_ENTRY_BYTES * 10_000])
def test_index_entry_after_zeros_is_an_error(dump_files, zeros):
    entry = struct.pack(">ii", 5, 800)  # relative offset, position
    exit_code, _, err = dump_files({"0.index": entry + bytes(zeros) + entry})
    assert exit_code == 1
    assert f"at byte {INDEX_ENTRY_BYTES + zeros}: an entry after" in err


def test_invalid_checksum_in_a_compressed_legacy_message_is_an_error(dump_files):
    inner = build_legacy_message(b"value").replace(b"value", b"vague")
    wrapper = build_legacy_message(compress(Compression.GZIP, inner), compression=Compression.GZIP)
    exit_code, _, err = dump_files({segment_name(0): wrapper}, "--deep-iteration", segment_name(0))
    assert exit_code == 1
    assert "the record with offset 0: the checksum" in err


def test_unknown_tagged_fields_are_counted(dump_files):
    tags = [UnknownTag(tag=50, data=b"new")]
    broker = RegisterBrokerRecord(end_points=[BrokerEndpoint(unknown_tagged_fields=tags)], unknown_tagged_fields=tags)
    values = [
        encode_metadata_record(BUNDLED, message, version=0)
        for message in (TopicRecord(unknown_tagged_fields=tags), broker)
    ]
    tags_per_batch = 3  # In the topic, the broker and its endpoint.
    batch_count = 3  # Record types that an earlier batch had are rendered by separate code, which must count too.
    segment = encode_batch([Record(value, offset=offset) for offset, value in enumerate(values)]) * batch_count
    exit_code, _, err = dump_files({segment_name(0): segment}, "--cluster-metadata-decoder", segment_name(0))
    assert exit_code == 0
    assert f"skipped {batch_count * tags_per_batch} tagged fields" in err
