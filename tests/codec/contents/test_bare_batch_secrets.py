"""Tests that ``explain`` hides secrets in record batches without a message around them.

Their topic is unknown, so any record may be metadata. The value of a metadata record starts with three varints:
frame version, type and version.
"""

import json
from functools import partial

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.contents.bare_batches import explain_batches
from kafkaproto.contents.metadata_detection import _SAMPLED_RECORDS
from kafkaproto.messages import ConfigRecord, NoOpRecord, UserScramCredentialRecord
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records import Compression, Record, encode_batch
from kafkaproto.records.batch import RecordBatch
from tests.codec.contents.bare_batch_runs import build_batch, list_values, replace_byte, run_explain
from tests.support.codec.compression_samples import build_legacy_message
from tests.support.codec.random_messages import BUNDLED

BATCH = encode_batch([Record(b"hello", timestamp=1_700_000_000_000)])
SECRET_PREFIX = "hunt"
"""The start of each secret below. Searching for it also detects a partial leak."""
PASSWORD = ConfigRecord(
    resource_type=ConfigResourceType.BROKER, resource_name="1", name="ssl.key.password", value="hunter2-hunter2"
)
CREDENTIAL = UserScramCredentialRecord(name="u", salt=b"hunter2", stored_key=b"hunter2", server_key=b"hunter2")
PASSWORD_VALUE = encode_metadata_record(BUNDLED, PASSWORD, version=0)
CREDENTIAL_VALUE = encode_metadata_record(BUNDLED, CREDENTIAL, version=0)
NO_OP_VALUE = encode_metadata_record(BUNDLED, NoOpRecord(), version=0)


@pytest.fixture
def explain(capsys):
    """A function that runs ``explain --json`` and returns the parsed output, whose "fault" is the decode error."""
    return partial(run_explain, capsys)


def shows_secret(data):
    output = json.dumps(explain_batches(BUNDLED, data).to_json())
    return SECRET_PREFIX in output or SECRET_PREFIX.encode().hex() in output


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
def test_metadata_shows_config_names_and_on_request_secrets(compression, explain):
    batch = build_batch([PASSWORD_VALUE], compression)
    assert "ssl.key.password" in json.dumps(explain(batch.hex()))
    assert "hunter2" in json.dumps(explain("--show-secrets", batch.hex()))


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
def test_intact_or_damaged_metadata_hides_its_secrets(compression, explain):
    batch = build_batch([PASSWORD_VALUE], compression)
    damaged_checksum = replace_byte(batch, RecordBatch.CRC_AT, batch[RecordBatch.CRC_AT] ^ 1)
    # The length of the config value now exceeds the record.
    damaged_record = batch.replace(b"\x10hunter2", b"\x7fhunter2")
    for data in (batch, batch[:-1], batch + batch[:-1], damaged_checksum, damaged_record):
        output = json.dumps(explain(data.hex()))
        assert "hunter2" not in output
        assert b"hunter2".hex() not in output


@pytest.mark.extended
@pytest.mark.parametrize("preceding", [b"", BATCH, build_batch([NO_OP_VALUE])], ids=["first", "ordinary", "metadata"])
@pytest.mark.parametrize(
    "batch",
    [
        build_batch([PASSWORD_VALUE]),
        build_batch([CREDENTIAL_VALUE]),
        build_batch([PASSWORD_VALUE], Compression.LZ4),
        build_legacy_message(PASSWORD_VALUE),
    ],
    ids=["password", "credential", "lz4", "format 1"],
)
def test_no_changed_byte_reveals_a_secret(batch, preceding):
    assert SECRET_PREFIX.encode() in batch
    for position, original in enumerate(batch):
        # Small lengths and versions, extreme values, and neighbours of the original.
        for changed in {0, 1, 2, 9, 0x7F, 0xFF, original ^ 1, (original + 2) % 256}:
            assert not shows_secret(preceding + replace_byte(batch, position, changed)), (position, changed)


def test_invalid_checksum_hides_only_the_records_of_its_batch(explain):
    damaged = BATCH.replace(b"hello", b"jello")
    data = (BATCH + damaged + BATCH).hex()
    assert list_values(explain(data)) == ["hello", "[hidden]", "hello"]
    assert list_values(explain("--show-secrets", data)) == ["hello", "jello", "hello"]


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
@pytest.mark.parametrize("preceding", [[], [NO_OP_VALUE], [b"hello"] * 3], ids=["first", "metadata", "ordinary"])
@pytest.mark.parametrize(
    "value",
    [
        pytest.param(b"\x01\xe8\x07" + PASSWORD_VALUE[2:], id="unknown type"),
        pytest.param(b"\x01\x02\x09" + PASSWORD_VALUE[3:], id="unknown version of a type without secrets"),
        pytest.param(PASSWORD_VALUE + b"\x00", id="additional field"),
        pytest.param(b"\x00" + PASSWORD_VALUE[1:], id="earlier frame version"),
        pytest.param(b"\x02" + PASSWORD_VALUE[1:], id="later frame version"),
    ],
)
def test_record_of_another_release_keeps_its_secret(value, preceding, compression):
    assert not shows_secret(build_batch([*preceding, value], compression))


def test_secret_is_hidden_in_a_log_that_starts_with_ordinary_records():
    """Only the first records decide whether a log is treated as metadata."""
    ordinary_values = [b"hello"] * _SAMPLED_RECORDS
    assert not shows_secret(build_batch([*ordinary_values, PASSWORD_VALUE]))


@pytest.mark.parametrize("start", [500, 7000], ids=["a type with secrets", "a value that decodes"])
def test_binary_topic_hides_only_the_values_that_are_framed_as_metadata(start):
    """As a little-endian int64, 1025 starts like a ConfigRecord, and 7425 is a valid metadata record."""
    values = [number.to_bytes(8, "little") for number in range(start, start + 1000)]
    explanation = explain_batches(BUNDLED, build_batch(values))
    value_rows = [row for row in explanation.rows if row.name == "value"]
    # A metadata record starts with frame version 1.
    assert [row.hidden for row in value_rows] == [value[0] == 1 for value in values]
    assert {row.note for row in value_rows} == {"", "may be a metadata record"}
    assert not any(row.inside for row in value_rows)


@pytest.mark.parametrize(
    ("preceding", "note"),
    [([], "may be a metadata record"), ([NO_OP_VALUE], "ConfigRecord")],
    ids=["alone", "in a log"],
)
def test_invalid_metadata_record_is_only_a_note(preceding, note, explain):
    output = explain(build_batch([*preceding, PASSWORD_VALUE[:-3]]).hex())
    *_, value_row = (row for row in output["rows"] if row["name"] == "value")
    assert output["fault"] is None
    assert value_row["value"] == "[hidden]"
    assert note in value_row["note"]
