"""``explain`` recognizes record batches without a message around them."""

import json

import pytest

from kafkaproto.contents.bare_batches import resembles_batch, starts_with_batch
from kafkaproto.messages import ConfigRecord
from kafkaproto.protocol.frames import with_length
from kafkaproto.protocol.prefixes import encode_metadata_record
from kafkaproto.records import Compression, Record, encode_batch, iter_batches
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.golden.corpora import rows
from tests.property.random_messages import BUNDLED
from tests.unit.records.samples import RECORDS_AT, sealed
from tests.unit.user_files.samples import DATA

BATCH = encode_batch([Record(b"hello", timestamp=1_700_000_000_000)])
SEGMENT = DATA / "every-format.segment"
PASSWORD = ConfigRecord(resource_type=4, resource_name="1", name="ssl.key.password", value="hunter2-hunter2")


def explain(capsys, *arguments):
    exit_code = main(["explain", "--json", *map(str, arguments)])
    shown = json.loads(capsys.readouterr().out)
    assert shown["subject"] == "record batches"
    assert exit_code == (shown["fault"] is not None)
    return shown


def list_values(shown):
    return [row["value"] for row in shown["rows"] if row["name"] == "value"]


def replace_byte(data, position, value):
    return data[:position] + bytes([value]) + data[position + 1 :]


def test_consecutive_batches_show_their_records(capsys):
    shown = explain(capsys, (BATCH * 2).hex())
    assert (list_values(shown), shown["fault"], shown["rest"]) == (["hello"] * 2, None, None)


def test_a_segment_with_every_format_is_covered_completely(capsys):
    shown = explain(capsys, "--file", SEGMENT)
    assert shown["fault"] is None
    assert "".join(row["raw"] for row in shown["rows"]) == SEGMENT.read_bytes().hex()


def test_a_wrong_checksum_is_the_fault_of_every_format(capsys):
    for batch in iter_batches(SEGMENT.read_bytes(), legacy=True):
        damaged = replace_byte(batch.raw, batch.CRC_AT, batch.raw[batch.CRC_AT] ^ 1)
        shown = explain(capsys, (damaged + BATCH).hex())
        assert (shown["fault"]["path"], shown["fault"]["offset"]) == ("crc", batch.CRC_AT)
        assert list_values(shown)[-1] == "hello"


@pytest.mark.parametrize("before", [b"", BATCH], ids=["first", "last"])
@pytest.mark.parametrize("size", [23, 60, len(BATCH) - 1])
def test_a_truncated_batch_is_the_fault(before, size, capsys):
    shown = explain(capsys, (before + BATCH[:size]).hex())
    assert shown["fault"]["reason"] == f"a batch of {len(BATCH)} bytes, but only {size} are left"
    assert shown["rest"]["offset"] == len(before)


def test_a_length_that_was_never_filled_in_is_the_fault(capsys):
    assert explain(capsys, replace_byte(BATCH, 11, 0).hex())["fault"]["path"] == "length"


def test_an_invalid_compressed_record_is_the_fault(capsys):
    batch = encode_batch([Record(bytes(30))], compression=Compression.GZIP)
    shown = explain(capsys, sealed(replace_byte(batch, RECORDS_AT - 1, 2)).hex())
    assert (shown["fault"]["path"], shown["fault"]["offset"]) == ("records", RECORDS_AT)


def test_the_option_explains_what_is_not_recognized(capsys):
    assert explain(capsys, "--records", replace_byte(BATCH, 16, 9).hex())["fault"]["path"] == "magic"


@pytest.mark.parametrize(
    "arguments", [["--records", "--request-frame"], ["--open", "1"], ["--records", "ConfigRecord", "0"]]
)
def test_options_for_messages_are_rejected(arguments, capsys):
    assert main(["explain", *arguments, BATCH.hex()]) == 2
    assert arguments[0] in capsys.readouterr().err


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
def test_metadata_keeps_its_secrets_however_it_is_damaged(compression, capsys):
    batch = encode_batch([Record(encode_metadata_record(BUNDLED, PASSWORD, 0))], compression=compression)
    assert "ssl.key.password" in json.dumps(explain(capsys, batch.hex()))
    assert "hunter2" in json.dumps(explain(capsys, "--show-secrets", batch.hex()))
    damaged_checksum = replace_byte(batch, 17, batch[17] ^ 1)
    damaged_record = batch.replace(b"\x10hunter2", b"\x7fhunter2")
    for data in (batch, batch[:-1], batch + batch[:-1], damaged_checksum, damaged_record):
        shown = json.dumps(explain(capsys, data.hex()))
        assert "hunter2" not in shown
        assert b"hunter2".hex() not in shown


def test_no_recorded_frame_is_taken_for_a_batch():
    frames = [with_length(bytes.fromhex(row["hex"])) for row in rows("messages")]
    frames += [bytes.fromhex(row["hex"]) for row in rows("frames") if "hex" in row]
    assert len(frames) > 6000
    assert not any(starts_with_batch(frame) or resembles_batch(frame) for frame in frames)
