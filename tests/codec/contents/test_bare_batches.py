"""Tests that ``explain`` recognizes record batches without a message around them."""

import tracemalloc
from functools import partial

import pytest

from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.explanation import streams
from kafkaproto.protocol.frames import with_length
from kafkaproto.records import Compression, Record, encode_batch, iter_batches
from kafkaproto.records.batch import ATTRIBUTES_AT, LENGTH_AT, LENGTH_END, MAGIC_AT
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.contents.bare_batch_runs import build_batch, list_values, replace_byte, run_explain
from tests.support.codec.random_messages import BUNDLED
from tests.support.codec.record_samples import RECORDS_AT, seal
from tests.support.recordings.corpora import load_rows
from tests.support.user_files.samples import DATA

BATCH = encode_batch([Record(b"hello", timestamp=1_700_000_000_000)])
SEGMENT = DATA / "every-format.segment"
"""A log segment with batches of every message format."""


@pytest.fixture
def explain(capsys):
    """A function that runs ``explain --json`` and returns the parsed output, whose "fault" is the decode error."""
    return partial(run_explain, capsys)


def test_consecutive_batches_show_their_records(explain):
    output = explain((BATCH * 2).hex())
    assert list_values(output) == ["hello"] * 2
    assert output["fault"] is None
    assert output["rest"] is None


def test_segment_with_every_format_is_covered_completely(explain):
    output = explain("--file", SEGMENT)
    assert output["fault"] is None
    assert "".join(row["raw"] for row in output["rows"]) == SEGMENT.read_bytes().hex()


@pytest.mark.extended
def test_invalid_checksum_is_an_error_in_every_format(explain):
    for batch in iter_batches(SEGMENT.read_bytes(), legacy=True):
        damaged = replace_byte(batch.raw, batch.CRC_AT, batch.raw[batch.CRC_AT] ^ 1)
        output = explain((damaged + BATCH).hex())
        assert output["fault"]["path"] == "crc"
        assert output["fault"]["offset"] == batch.CRC_AT
        assert list_values(output)[-1] == "hello"


@pytest.mark.parametrize("preceding", [b"", BATCH], ids=["first", "last"])
@pytest.mark.parametrize(
    "size",
    [
        pytest.param(ATTRIBUTES_AT + 2, id="after the attributes"),
        pytest.param(RECORDS_AT - 1, id="inside the header"),
        pytest.param(len(BATCH) - 1, id="inside the record"),
    ],
)
def test_truncated_batch_is_an_error(preceding, size, explain):
    output = explain((preceding + BATCH[:size]).hex())
    assert output["fault"]["reason"] == f"a batch of {len(BATCH)} bytes, but only {size} are left"
    assert output["rest"]["offset"] == len(preceding)


def test_length_that_was_never_filled_in_is_an_error(explain):
    zero_length = BATCH[:LENGTH_AT] + bytes(LENGTH_END - LENGTH_AT) + BATCH[LENGTH_END:]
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


def test_memory_does_not_grow_with_the_decompressed_batches(monkeypatch):
    """Retaining the 90 additional batches would cost 90 times ``record_bytes``."""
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


@pytest.mark.extended
def test_no_recorded_frame_is_taken_for_a_batch():
    frames = [with_length(bytes.fromhex(row["hex"])) for row in load_rows("messages")]
    frames += [bytes.fromhex(row["hex"]) for row in load_rows("frames") if "hex" in row]
    assert len(frames) > 6000, "the recorded corpora were not loaded completely"
    assert not any(starts_with_batch(frame) or resembles_batch(frame) for frame in frames)
