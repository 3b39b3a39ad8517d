"""Tests log segments in the message formats 0, 1 and 2.

Kafka's own classes wrote every-format.segment. For each format and codec, it has two groups of three records. The first
value is the name of the codec. Each group has an offset gap, and one record with the value "no key".
"""

import pytest

from kafkaproto.contents.batches import BatchReader
from kafkaproto.records import iter_batches
from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.codec.command.explain_runs import run
from tests.support.user_files.samples import DATA, save

SEGMENT = (DATA / "every-format.segment").read_bytes()
SEGMENT_NAME = f"{0:020}.log"
FORMAT_COUNT = 3
CODECS = [b"none", b"gzip", b"snappy", b"lz4"]
GROUP_COUNT = 2 * FORMAT_COUNT * len(CODECS)
OFFSET_DELTAS = (0, 1, 3)
OFFSETS_PER_GROUP = 4
TIMESTAMPS = [1000, 3000, 2000, 77, 77, 77]
"""The timestamps of the two groups of one format and codec."""
RECORDS_PER_CODEC = len(TIMESTAMPS)
NO_TIMESTAMP = -1
FIRST_MESSAGE_END = 33
SECOND_MESSAGE_END = 65


def decode_records():
    return [record for batch in iter_batches(SEGMENT, legacy=True) for record in batch]


def leave_record_undecoded(_key, _value, _is_control):
    """Return no explanation rows for a record's key and value."""
    return (), ()


def test_every_message_format_and_codec_is_decoded():
    first_records = decode_records()[::RECORDS_PER_CODEC]
    assert [record.value for record in first_records] == CODECS * FORMAT_COUNT


def test_offset_gaps_are_preserved():
    offsets = [group * OFFSETS_PER_GROUP + delta for group in range(GROUP_COUNT) for delta in OFFSET_DELTAS]
    assert [record.offset for record in decode_records()] == offsets


def test_records_have_timestamps_from_format_1_on():
    format_0 = [NO_TIMESTAMP] * RECORDS_PER_CODEC * len(CODECS)
    format_1 = format_2 = TIMESTAMPS * len(CODECS)
    assert [record.timestamp for record in decode_records()] == format_0 + format_1 + format_2


def test_dump_log_shows_every_message_format(tmp_path, capsys):
    output = run(capsys, "dump-log", "--print-data-log", save(tmp_path / SEGMENT_NAME, SEGMENT))
    assert output.count("payload: no key") == GROUP_COUNT


def test_explanation_covers_every_message_format():
    reader = BatchReader(open_record=leave_record_undecoded, secret=False)
    reader.read(SEGMENT)
    assert b"".join(row.raw for row in reader.rows) == SEGMENT
    values = [row.value for outer in reader.rows for row in (outer, *outer.inside)]
    assert values.count("no key") == GROUP_COUNT


@pytest.mark.parametrize(
    ("data", "verdict"),
    [
        (SEGMENT[: FIRST_MESSAGE_END + 7], f"drops the 7 bytes from byte {FIRST_MESSAGE_END}"),
        (SEGMENT[:SECOND_MESSAGE_END].replace(b"none", b"nine"), "valid batches"),
    ],
    ids=["truncated second message", "invalid checksum of the first message"],
)
def test_dump_log_reports_a_damaged_message(data, verdict, tmp_path, capsys):
    assert main(["dump-log", str(save(tmp_path / SEGMENT_NAME, data))]) == 1
    assert verdict in capsys.readouterr().err
