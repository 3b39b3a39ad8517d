"""``explain`` recognizes record batches without a message around them."""

import json
import tracemalloc

import pytest

from kafkaproto.constants import ConfigResourceType
from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.explanation import streams
from kafkaproto.messages import ConfigRecord, NoOpRecord, UserScramCredentialRecord
from kafkaproto.protocol.frames import with_length
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records import Compression, Record, encode_batch, iter_batches
from kafkaproto.records.batch import LENGTH_AT, MAGIC_AT, RecordBatch
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.golden.corpora import load_rows
from tests.property.random_messages import BUNDLED
from tests.unit.records.compression_samples import build_legacy_message
from tests.unit.records.samples import RECORDS_AT, seal
from tests.unit.user_files.samples import DATA

BATCH = encode_batch([Record(b"hello", timestamp=1_700_000_000_000)])
SEGMENT = DATA / "every-format.segment"
PASSWORD = ConfigRecord(
    resource_type=ConfigResourceType.BROKER, resource_name="1", name="ssl.key.password", value="hunter2-hunter2"
)
CREDENTIAL = UserScramCredentialRecord(name="u", salt=b"hunter2", stored_key=b"hunter2", server_key=b"hunter2")
PASSWORD_VALUE = encode_metadata_record(BUNDLED, PASSWORD, version=0)
CREDENTIAL_VALUE = encode_metadata_record(BUNDLED, CREDENTIAL, version=0)
NO_OP_VALUE = encode_metadata_record(BUNDLED, NoOpRecord(), version=0)


@pytest.fixture
def explain(capsys):
    """A function that runs ``explain --json`` and returns the parsed output.

    It checks that the command recognizes record batches, and exits with 1 exactly if it reports a fault.
    """

    def run(*arguments):
        exit_code = main(["explain", "--json", *map(str, arguments)])
        output = json.loads(capsys.readouterr().out)
        assert output["subject"] == "record batches"
        has_fault = output["fault"] is not None
        assert (exit_code, has_fault) in {(0, False), (1, True)}
        return output

    return run


def list_values(output):
    return [row["value"] for row in output["rows"] if row["name"] == "value"]


def replace_byte(data, position, value):
    return data[:position] + bytes([value]) + data[position + 1 :]


def build_batch(values, compression=Compression.NONE):
    return encode_batch([Record(value, offset=offset) for offset, value in enumerate(values)], compression=compression)


def shows_secret(data):
    output = json.dumps(explain_batches(BUNDLED, data).to_json())
    return "hunt" in output or b"hunt".hex() in output


def test_consecutive_batches_show_their_records(explain):
    output = explain((BATCH * 2).hex())
    assert list_values(output) == ["hello"] * 2
    assert output["fault"] is None
    assert output["rest"] is None


def test_segment_with_every_format_is_covered_completely(explain):
    output = explain("--file", SEGMENT)
    assert output["fault"] is None
    assert "".join(row["raw"] for row in output["rows"]) == SEGMENT.read_bytes().hex()


def test_invalid_checksum_is_an_error_in_every_format(explain):
    for batch in iter_batches(SEGMENT.read_bytes(), legacy=True):
        damaged = replace_byte(batch.raw, batch.CRC_AT, batch.raw[batch.CRC_AT] ^ 1)
        output = explain((damaged + BATCH).hex())
        assert output["fault"]["path"] == "crc"
        assert output["fault"]["offset"] == batch.CRC_AT
        assert list_values(output)[-1] == "hello"


@pytest.mark.parametrize("preceding", [b"", BATCH], ids=["first", "last"])
@pytest.mark.parametrize("size", [23, 60, len(BATCH) - 1])
def test_truncated_batch_is_an_error(preceding, size, explain):
    output = explain((preceding + BATCH[:size]).hex())
    assert output["fault"]["reason"] == f"a batch of {len(BATCH)} bytes, but only {size} are left"
    assert output["rest"]["offset"] == len(preceding)


def test_length_that_was_never_filled_in_is_an_error(explain):
    zero_length = replace_byte(BATCH, LENGTH_AT + 3, value=0)
    output = explain(zero_length.hex())
    assert output["fault"]["path"] == "length"


def test_invalid_compressed_record_is_an_error(explain):
    batch = encode_batch([Record(bytes(30))], compression=Compression.GZIP)
    overcounted = seal(replace_byte(batch, position=RECORDS_AT - 1, value=2))  # the low byte of the record count
    output = explain(overcounted.hex())
    assert output["fault"]["path"] == "records"
    assert output["fault"]["offset"] == RECORDS_AT


def test_records_option_explains_an_unrecognized_batch(explain):
    unknown_magic = replace_byte(BATCH, MAGIC_AT, value=9)
    output = explain("--records", unknown_magic.hex())
    assert output["fault"]["path"] == "magic"


@pytest.mark.parametrize(
    "arguments", [["--records", "--request-frame"], ["--open", "1"], ["--records", "ConfigRecord", "0"]]
)
def test_options_for_messages_are_rejected(arguments, capsys):
    assert main(["explain", *arguments, BATCH.hex()]) == 2
    assert arguments[0] in capsys.readouterr().err


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
def test_metadata_keeps_its_secrets_however_it_is_damaged(compression, explain):
    batch = encode_batch([Record(encode_metadata_record(BUNDLED, PASSWORD, version=0))], compression=compression)
    assert "ssl.key.password" in json.dumps(explain(batch.hex()))
    assert "hunter2" in json.dumps(explain("--show-secrets", batch.hex()))
    damaged_checksum = replace_byte(batch, RecordBatch.CRC_AT, batch[RecordBatch.CRC_AT] ^ 1)
    # The length of the config value now exceeds the record.
    damaged_record = batch.replace(b"\x10hunter2", b"\x7fhunter2")
    for data in (batch, batch[:-1], batch + batch[:-1], damaged_checksum, damaged_record):
        output = json.dumps(explain(data.hex()))
        assert "hunter2" not in output
        assert b"hunter2".hex() not in output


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
    assert b"hunt" in batch
    for position, original in enumerate(batch):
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


def test_secret_after_the_sample_is_hidden():
    assert not shows_secret(build_batch([*[b"hello"] * 1000, PASSWORD_VALUE]))


@pytest.mark.parametrize("start", [500, 7000], ids=["a type with secrets", "a value that decodes"])
def test_binary_topic_hides_only_the_values_that_are_framed_as_metadata(start):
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
    value_row = output["rows"][-2]
    assert output["fault"] is None
    assert value_row["value"] == "[hidden]"
    assert note in value_row["note"]


def test_memory_does_not_grow_with_the_decompressed_batches(monkeypatch):
    monkeypatch.setattr(streams, "KEPT_BYTES", 0)
    record_bytes = 100_000
    batch = build_batch([b"\xff" * record_bytes], Compression.GZIP)

    def measure_peak(batch_count):
        tracemalloc.start()
        try:
            assert explain_batches(BUNDLED, batch * batch_count).fault is None
            _, peak = tracemalloc.get_traced_memory()
            return peak
        finally:
            tracemalloc.stop()

    assert measure_peak(100) - measure_peak(10) < 5 * record_bytes


def test_no_recorded_frame_is_taken_for_a_batch():
    frames = [with_length(bytes.fromhex(row["hex"])) for row in load_rows("messages")]
    frames += [bytes.fromhex(row["hex"]) for row in load_rows("frames") if "hex" in row]
    assert len(frames) > 6000
    assert not any(starts_with_batch(frame) or resembles_batch(frame) for frame in frames)
