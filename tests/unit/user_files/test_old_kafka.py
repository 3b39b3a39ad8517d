"""Tests old message formats and removed API versions.

Kafka's own classes wrote every-format.segment, and kafka-3.9.pcap holds the traffic of a 3.9.1 broker.
"""

import json

import pytest

from kafkaproto import DecodeError, SchemaSet
from kafkaproto.contents.batches import BatchReader
from kafkaproto.messages import OffsetCommitKey, OffsetCommitValue
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.prefixes import encode_coordinator_key, encode_versioned
from kafkaproto.records import Record, encode_batch, iter_batches
from kafkaproto.removed_versions import LABEL, explain_request, is_removed, removed_schemas
from kafkaproto.secrets import SECRETS
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.unit.tools.inspect.explain_runs import run
from tests.unit.user_files.samples import DATA, save

BUNDLED = SchemaSet.bundled()
SEGMENT = (DATA / "every-format.segment").read_bytes()
SEGMENT_NAME = f"{0:020}.log"
EXPLAIN_CAPTURE = ("explain", "--file", DATA / "kafka-3.9.pcap")


def test_every_message_format_and_codec_is_decoded():
    records = [record for batch in iter_batches(SEGMENT, legacy=True) for record in batch]
    # Each format and codec has two groups of three records, each with an offset gap. Format 0 has no timestamps.
    assert [record.offset for record in records] == [offset for offset in range(96) if offset % 4 != 2]
    assert [record.timestamp for record in records] == [-1] * 24 + [1000, 3000, 2000, 77, 77, 77] * 8
    assert [record.value for record in records[::6]] == [b"none", b"gzip", b"snappy", b"lz4"] * 3


def test_dump_log_shows_every_message_format(tmp_path, capsys):
    output = run(capsys, "dump-log", "--print-data-log", save(tmp_path / SEGMENT_NAME, SEGMENT))
    assert output.count("payload: no key") == 24


def test_explanation_covers_every_message_format():
    reader = BatchReader(lambda *_: ((), ()), secret=False)
    reader.read(SEGMENT)
    assert b"".join(row.raw for row in reader.rows) == SEGMENT
    assert sum(row.value == "no key" for outer in reader.rows for row in (outer, *outer.inside)) == 24


@pytest.mark.parametrize(
    ("data", "verdict"),
    [(SEGMENT[:40], "drops the 7 bytes from byte 33"), (SEGMENT[:65].replace(b"none", b"nine"), "valid batches")],
    ids=["truncated second message", "invalid checksum of the first message"],
)
def test_real_damage_is_still_reported(data, verdict, tmp_path, capsys):
    assert main(["dump-log", str(save(tmp_path / SEGMENT_NAME, data))]) == 1
    assert verdict in capsys.readouterr().err


def test_offsets_decoder_shows_commits_and_tombstones(tmp_path, capsys):
    key = encode_coordinator_key(BUNDLED, OffsetCommitKey(group="g", topic="t", partition=2))
    records = [
        Record(encode_versioned(BUNDLED, OffsetCommitValue(offset=5), version=0), key=key),
        Record(key=key, offset=1),
    ]
    segment = save(tmp_path / SEGMENT_NAME, encode_batch(records))
    line_prefix = '| key: {"type":"1","data":{"group":"g","topic":"t","partition":2}} payload: '
    assert run(capsys, "dump-log", "--offsets-decoder", "--skip-record-metadata", segment).splitlines()[-2:] == [
        line_prefix + '{"version":"0","data":{"offset":5,"metadata":"","commitTimestamp":0}}',
        line_prefix + "<DELETE>",
    ]


def test_capture_lists_the_outdated_clients(capsys):
    lines = run(capsys, *EXPLAIN_CAPTURE).splitlines()
    assert f"Produce 0 ({LABEL}) topic_data readings (0 (1 record)), acks 1 → responses readings (0)" in lines[1]
    assert lines[-1].startswith("  client id 'meter' at 127.0.0.1: Produce 0 (1×), Produce 2 (1×), Fetch 2 (1×), List")


def test_opened_exchange_of_a_removed_version_shows_its_records(capsys):
    assert '"second"' in run(capsys, *EXPLAIN_CAPTURE, "--open", 3)


def test_json_names_the_release_that_removed_each_version(capsys):
    json_lines = run(capsys, *EXPLAIN_CAPTURE, "--json").splitlines()
    assert [json.loads(line)["removedIn"] for line in json_lines] == ["4.0"] * 4


def encode_removed_requests():
    """Yield a frame for each removed version of each request."""
    removed = removed_schemas()
    request_names = [name for name in removed.names if name.endswith("Request")]
    for name in request_names:
        for version in removed.schema(name).valid_versions:
            yield removed.encode_request(removed.message(name)(), version, client_id="old")


def test_each_removed_version_is_explained():
    for frame in encode_removed_requests():
        explanation = explain_request(BUNDLED, frame)
        assert explanation.fault is None
        assert explanation.rest == b""
        assert LABEL in explanation.subject


def test_bundled_definitions_reject_each_removed_version():
    for frame in encode_removed_requests():
        with pytest.raises(DecodeError):
            BUNDLED.decode_request(frame)


def test_oldest_supported_version_is_not_removed():
    assert not is_removed(ApiKey.PRODUCE, version=3)


def test_request_whose_header_has_no_client_id_is_decoded(capsys):
    # The length, API key, version, correlation id and broker id.
    assert main(["decode", "--request-frame", "0000000c 0007 0000 00000009 00000005"]) == 0
    printed = capsys.readouterr()
    assert json.loads(printed.out)["body"] == {"brokerId": 5}
    assert f"ControlledShutdownRequest version 0 was {LABEL}" in printed.err


def test_secrets_have_the_same_names_in_removed_versions():
    removed = removed_schemas()
    structs_added_later = ("CreatableTopicConfigs", "DescribeConfigsSynonym")
    secrets = [
        secret for secret in SECRETS if secret.message in removed.names and secret.struct not in structs_added_later
    ]
    assert secrets
    for secret in secrets:
        struct = removed.schema(secret.message).struct(secret.struct)
        assert secret.field in [field.attribute for field in struct.fields]
