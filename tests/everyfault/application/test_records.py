"""The input records, and the parts of the output that are compared."""

import pytest

from everyfault.application.kafka.topic_reader import decode_committed
from everyfault.application.model.output import OutputReader
from everyfault.application.model.settings import DeliverySettings
from everyfault.application.subject.input_records import load_input_records
from everyfault.application.subject.key_hash import hash_key
from everyfault.process.client_result import ClientResult
from kafkaproto.common.command_options import OptionError
from kafkaproto.common.text_files import MAX_FILE_BYTES
from kafkaproto.messages import EndTxnMarker
from kafkaproto.messages.fetch_response import AbortedTransaction, PartitionData
from kafkaproto.protocol.prefixes import ControlRecordType
from kafkaproto.records import Record, encode_batch
from kafkaproto.records.entries import encode_control_record
from tests.support.docs.pages import read_manual

ORDER = b'{"id": 7, "at": 1234}'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_input_has_a_record_for_each_line_that_is_not_blank(tmp_path, encoding):
    path = tmp_path / "orders.txt"
    path.write_bytes("first ä\r\n \r\nsecond\u2028half".encode(encoding))

    records = [(record.key, record.value.decode()) for record in load_input_records(DeliverySettings(input=path))]

    assert records == [(b"1", "first ä"), (b"3", "second\u2028half")]


def test_oversized_input_is_rejected_with_the_limit_that_the_manual_states(tmp_path):
    path = tmp_path / "orders.txt"
    path.write_bytes(b"x" * (MAX_FILE_BYTES + 1))

    with pytest.raises(OptionError) as raised:
        load_input_records(DeliverySettings(input=path))

    assert str(raised.value) == f"--input {path}: larger than 16 MiB, the limit for a file of input records"
    assert "`every-fault --input` | 16 MiB" in read_manual()["docs/reference/limits.md"]


@pytest.mark.parametrize(
    ("options", "record", "text"),
    [
        ({}, Record(b"v", key=b"k", timestamp=5), "key='k' value='v'"),
        ({}, Record(None, key=b"null"), "key='null' value=null"),
        ({}, Record(b"\xff\x1b[2J\n"), r"key=null value='\xff\x1b[2J\n'"),
        ({"compare": "key"}, Record(ORDER, key=b"k"), "key='k'"),
        ({"compare": "value"}, Record(b"from run-7"), "value='from {input_topic}'"),
        ({"compare_pattern": r'"id": (\d+)'}, Record(ORDER, key=b"k"), "value='7'"),
        ({"compare_pattern": r'"id": (\d+)'}, Record(b"garbage"), "value='garbage'"),
        ({"compare_pattern": r"\w+", "compare": "key"}, Record(ORDER, key=b"a-1"), "key='a'"),
    ],
)
def test_options_select_the_compared_part_of_a_record(options, record, text):
    assert OutputReader(DeliverySettings(**options), {"{input_topic}": "run-7"}).read_record(record, 0).text == text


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

    assert [
        entry.text for entry in OutputReader(DeliverySettings(compare_pattern=pattern), {}).read_lines(result)
    ] == texts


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

    records, gaps, next_offset = decode_committed(
        PartitionData(records=b"".join(batches), aborted_transactions=aborted), 0
    )

    assert [record.value for record in records] == [b"0", b"3", b"4", b"6"]
    assert (gaps, next_offset) == (set(), 7)


def test_offsets_that_compaction_has_removed_are_gaps():
    batches = [encode_batch([Record(b"v", offset=offset) for offset in offsets]) for offsets in ([2, 4], [7])]

    assert decode_committed(PartitionData(records=b"".join(batches)), 1).gaps == {1, 3, 5, 6}


def test_keys_repeat_in_turn_and_choose_the_partition():
    records = load_input_records(DeliverySettings(keys=3))

    assert [(record.key, record.value) for record in records[2:4]] == [(b"3", b"3"), (b"1", b"4")]
    assert len({(record.key, record.slot) for record in records}) == 3


def test_line_is_split_at_its_first_separator(tmp_path):
    (tmp_path / "orders").write_text("a::b::c\n\n::d\na::\n")

    records = load_input_records(DeliverySettings(input=tmp_path / "orders", key_separator="::"))

    assert [(record.key, record.value) for record in records] == [(b"a", b"b::c"), (b"", b"d"), (b"a", b"")]
    assert records[0].slot == records[2].slot


def test_hash_of_a_key_is_that_of_other_producers():
    # These are from the partitioner of kafka-python.
    hashes = {
        b"": 275646681,
        b"1": 154038159,
        b"ab": 316155434,
        b"\xff\xfe\x80": 1986757251,
        b"user": 843406574,
        b"customer-17": 1584006640,
    }

    assert {key: hash_key(key) for key in hashes} == hashes


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (b"\xd0\x01\xfc", r"\xd0\x01\xfc"),
        (b"\x85", r"\x85"),
        (b"\xc2\x85", r"\u0085"),
        (rb"\udc85\x85", r"\\udc85\\x85"),
    ],
)
def test_invalid_utf_8_is_shown_as_bytes_and_differs_from_any_text(value, text):
    reader = OutputReader(DeliverySettings(compare="value"), {})

    assert reader.read_record(Record(value=value), 0).text == f"value='{text}'"
