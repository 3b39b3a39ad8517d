"""The input records, and the parts of the output that are compared."""

import pytest

from kafkaproto.kraft.controller_rules.options import OptionError
from kafkaproto.messages import EndTxnMarker
from kafkaproto.messages.fetch_response import AbortedTransaction, PartitionData
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.entries import encode_control_record
from kafkaproto.text_files import MAX_FILE_BYTES
from mockcontroller.failure_points.client_under_test import ClientResult
from mockcontroller.failure_points.delivery.input_records import load_input_records
from mockcontroller.failure_points.delivery.output import OutputReader
from mockcontroller.failure_points.delivery.topics import decode_committed
from mockcontroller.failure_points.settings import Settings
from tests.unit.docs.pages import read_manual

ORDER = b'{"id": 7, "at": 1234}'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_input_has_a_record_for_each_line_that_is_not_blank(tmp_path, encoding):
    path = tmp_path / "orders.txt"
    path.write_bytes("first ä\r\n \r\nsecond\u2028half".encode(encoding))

    records = [(record.key, record.value.decode()) for record in load_input_records(path)]

    assert records == [(b"1", "first ä"), (b"3", "second\u2028half")]


def test_oversized_input_is_rejected_with_the_limit_that_the_manual_states(tmp_path):
    path = tmp_path / "orders.txt"
    path.write_bytes(b"x" * (MAX_FILE_BYTES + 1))

    with pytest.raises(OptionError) as raised:
        load_input_records(path)

    assert str(raised.value) == f"--input {path}: larger than 16 MiB, the limit for a file of input records"
    assert "`every-fault --input` | 16 MiB" in read_manual()["docs/reference/limits.md"]


@pytest.mark.parametrize(
    ("options", "record", "text"),
    [
        ({}, Record(b"v", key=b"k", timestamp=5), "key='k' value='v'"),
        ({}, Record(None, key=b"null"), "key='null' value=null"),
        ({}, Record(b"\xff\x1b[2J\n"), r"key=null value='\udcff\x1b[2J\n'"),
        ({"compare": "key"}, Record(ORDER, key=b"k"), "key='k'"),
        ({"compare": "value"}, Record(b"from run-7"), "value='from {input_topic}'"),
        ({"compare_pattern": r'"id": (\d+)'}, Record(ORDER, key=b"k"), "value='7'"),
        ({"compare_pattern": r'"id": (\d+)'}, Record(b"garbage"), "value='garbage'"),
        ({"compare_pattern": r"\w+", "compare": "key"}, Record(ORDER, key=b"a-1"), "key='a'"),
    ],
)
def test_options_select_the_compared_part_of_a_record(options, record, text):
    assert OutputReader(Settings(**options), {"{input_topic}": "run-7"}).read_records([record]) == [text]


@pytest.mark.parametrize(
    ("pattern", "exit_code", "texts"),
    [
        (None, 0, ["'started'", "'got 1'", "'got 2'"]),
        pytest.param(None, None, ["'started'", "'got 1'"], id="killed within a line"),
        (r"got (\d+)", 0, ["'1'", "'2'"]),
    ],
)
def test_each_complete_line_that_matches_is_a_record(pattern, exit_code, texts):
    result = ClientResult(exit_code, value="started\n\ngot 1\r\ngot 2")

    assert OutputReader(Settings(compare_pattern=pattern), {}).read_lines(result) == texts


def test_aborted_records_are_left_out_until_their_marker():
    def encode_data(offset, producer_id):
        record = Record(str(offset).encode(), offset=offset)
        return encode_batch([record], transactional=producer_id >= 0, producer_id=producer_id)

    def encode_marker(offset, producer_id, kind):
        record = encode_control_record(EndTxnMarker(), kind=kind)
        record.offset = offset
        return encode_batch([record], transactional=True, control=True, producer_id=producer_id)

    batches = [
        encode_data(0, producer_id=1),
        encode_marker(1, 1, ControlRecordType.COMMIT),
        encode_data(2, producer_id=1),
        encode_data(3, producer_id=2),
        encode_data(4, producer_id=-1),
        encode_marker(5, 1, ControlRecordType.ABORT),
        encode_data(6, producer_id=1),
        encode_data(7, producer_id=1)[:-1],
    ]
    aborted = [AbortedTransaction(producer_id=1, first_offset=2)]

    records, next_offset = decode_committed(PartitionData(records=b"".join(batches), aborted_transactions=aborted), 0)

    assert [record.value for record in records] == [b"0", b"3", b"4", b"6"]
    assert next_offset == 7
