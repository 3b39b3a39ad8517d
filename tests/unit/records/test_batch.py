"""Tests encoding and decoding record batches, and the location of errors in invalid ones (K3, K5)."""

from __future__ import annotations

import random
import struct
import sys
import tracemalloc
from types import FrameType
from typing import TYPE_CHECKING

import pytest

from kafkaproto.errors import EncodeError
from kafkaproto.records import (
    BatchCutShortError,
    BatchError,
    ChecksumError,
    Compression,
    Header,
    MagicError,
    Record,
    decode_batch,
    encode_batch,
    iter_batches,
    restamp,
)
from kafkaproto.records.fields import LONG_VARINT, FieldReader
from kafkaproto.records.record_decoder import read_records
from tests.unit.records.samples import (
    BATCH_1000,
    COUNT_AT,
    CRC_AT,
    LEADER_EPOCH_AT,
    LENGTH_AT,
    MAGIC_AT,
    RECORDS_AT,
    draw_records,
    replace_count,
    seal,
)

if TYPE_CHECKING:
    from _typeshed import TraceFunction

SMALL_BATCH = encode_batch([Record(b"value", key=b"key", offset=40 + number, timestamp=1000) for number in range(3)])


def test_sample_of_1000_records_is_read_and_written_back() -> None:
    data = BATCH_1000.read_bytes()
    batch = decode_batch(data)
    assert batch.count == 1000
    assert batch.size == 47_997
    assert batch.last_offset == 999
    assert batch.max_timestamp == 1_700_000_000_000
    records = batch.records()
    assert records[999] == Record(b"value-00999-" + b"x" * 20, key=b"key00999", offset=999, timestamp=1_700_000_000_000)
    assert encode_batch(records, leader_epoch=0) == data


def test_header_fields_round_trip() -> None:
    records = [Record(b"a", offset=7, timestamp=50), Record(b"b", offset=9, timestamp=40)]
    data = encode_batch(
        records,
        leader_epoch=3,
        transactional=True,
        control=True,
        delete_horizon_ms=30,
        producer_id=5,
        producer_epoch=2,
        base_sequence=2**31 - 2,
    )
    batch = decode_batch(data)
    assert batch.base_offset == 7
    assert batch.last_offset == 9
    assert batch.count == 2
    assert batch.leader_epoch == 3
    assert batch.is_transactional is True
    assert batch.is_control is True
    assert batch.delete_horizon_ms == 30
    assert batch.base_timestamp == 30
    assert batch.max_timestamp == 50
    assert batch.producer_id == 5
    assert batch.producer_epoch == 2
    assert batch.base_sequence == 2**31 - 2
    assert batch.last_sequence == 0
    assert batch.raw == data
    assert batch.records() == records


@pytest.mark.parametrize(("base", "last"), [(-1, -1), (0, 2), (2**31 - 3, 2**31 - 1), (2**31 - 2, 0), (-9, -7)])
def test_last_sequence_wraps_around_after_the_maximum(base: int, last: int) -> None:
    """Only -1 means that there is no sequence."""
    records = [Record(b"", offset=number) for number in range(3)]
    assert decode_batch(encode_batch(records, base_sequence=base)).last_sequence == last


def test_log_append_time_replaces_each_record_timestamp() -> None:
    data = encode_batch([Record(b"a", timestamp=1), Record(b"b", offset=1, timestamp=9)], log_append_time=77)
    assert [record.timestamp for record in decode_batch(data)] == [77, 77]


def test_empty_batch_left_by_compaction_round_trips() -> None:
    batch = decode_batch(encode_batch([], base_offset=12))
    assert batch.base_offset == 12
    assert batch.count == 0
    assert list(batch) == []


def test_restamp_moves_a_batch_and_keeps_its_checksum() -> None:
    batch = decode_batch(restamp(SMALL_BATCH, base_offset=1000, leader_epoch=8))
    assert batch.base_offset == 1000
    assert batch.leader_epoch == 8
    assert batch.is_valid is True
    assert [record.offset for record in batch] == [1000, 1001, 1002]


def test_consecutive_batches_are_read_up_to_a_truncated_one() -> None:
    data = SMALL_BATCH + restamp(SMALL_BATCH, base_offset=43, leader_epoch=1)
    assert [(batch.position, batch.base_offset) for batch in iter_batches(data)] == [(0, 40), (len(SMALL_BATCH), 43)]
    batches = iter_batches(data[:-1])
    assert next(batches).base_offset == 40
    with pytest.raises(BatchCutShortError) as caught:
        next(batches)
    assert caught.value.offset == len(SMALL_BATCH) + LENGTH_AT


@pytest.mark.parametrize("codec", Compression)
def test_random_batches_round_trip(codec: Compression, seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(25):
        records = draw_records(rng)
        batch = decode_batch(encode_batch(records, compression=codec))
        assert batch.records() == records
        assert list(batch) == records


def _read_field_by_field(data: bytes, count: int) -> tuple[list[Record], int]:
    records = []
    position = 0
    for index in range(count):
        name = f"records[{index}]"
        FieldReader(data, position, name).check_record()
        fields = FieldReader(data, position, name)
        length = fields.varint("length")
        end = fields.pos + length
        fields.pos += 1  # the attributes byte
        timestamp = fields.varint("timestampDelta", LONG_VARINT)
        offset = fields.varint("offsetDelta")
        key = fields.sized("key")
        value = fields.sized("value")
        headers = fields.headers(end)
        records.append(Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp))
        position = fields.pos
    return records, position


def _try_read(read, *arguments):
    """Return the result and the details of the error, one of which is ``None``."""
    try:
        return read(*arguments), None
    except BatchError as error:
        return None, (str(error), error.path, error.offset)


def encode_mutated(rng: random.Random, records: list[Record]) -> bytes:
    """Encode records without a batch header, change up to three bytes, and sometimes truncate the result."""
    body = bytearray(encode_batch(records, base_offset=records[0].offset)[RECORDS_AT:])
    for _ in range(rng.randrange(4)):
        position = rng.randrange(len(body))
        body[position] = rng.choice([rng.randrange(256), body[position] ^ 1, body[position] ^ 128, 0, 255])
    if rng.random() < 0.2:
        del body[rng.randrange(len(body)) :]
    return bytes(body)


def _read_fast(data: bytes, count: int) -> tuple[list[Record], int]:
    return read_records(data, 0, index=0, count=count, base_offset=0, base_timestamp=0)


def test_fast_and_field_by_field_readers_agree_on_mutated_records(seed: int) -> None:
    rng = random.Random(seed)
    error_count = 0
    for _ in range(800):
        records = draw_records(rng)
        data = encode_mutated(rng, records)
        count = len(records)
        result, error = _try_read(_read_fast, data, count)
        expected_result, expected_error = _try_read(_read_field_by_field, data, count)
        assert result == expected_result
        assert error == expected_error
        if error is not None:
            error_count += 1
    assert error_count > 50


def test_many_short_runs_are_read_in_linear_time() -> None:
    """K5: a hostile batch must not make the search for runs slow. Executed lines are counted instead of seconds."""

    def count_executed_lines(count: int) -> int:
        # The size changes after every second record, which ends a run of similar records.
        records = [Record(b"x" * (30 + number // 2 % 2), offset=2 * number, timestamp=5) for number in range(count)]
        data = encode_batch(records)
        executed = 0

        def tracer(frame: FrameType, event: str, argument: object) -> TraceFunction:
            nonlocal executed
            if event == "line":
                executed += 1
            return tracer

        previous_tracer = sys.gettrace()
        sys.settrace(tracer)
        try:
            read_records(data, RECORDS_AT, index=0, count=count, base_offset=0, base_timestamp=0)
        finally:
            sys.settrace(previous_tracer)
        return executed

    small_batch_lines = count_executed_lines(2_000)
    large_batch_lines = count_executed_lines(20_000)
    assert small_batch_lines > 2_000
    assert large_batch_lines < 15 * small_batch_lines, (small_batch_lines, large_batch_lines)


def test_invalid_checksum_is_rejected_unless_verification_is_off() -> None:
    data = bytearray(SMALL_BATCH)
    data[-1] ^= 1
    with pytest.raises(ChecksumError) as caught:
        decode_batch(bytes(data))
    assert caught.value.path == "crc"
    assert caught.value.offset == CRC_AT
    assert not decode_batch(bytes(data), verify=False).is_valid


@pytest.mark.parametrize("size", [0, 1, MAGIC_AT, CRC_AT, RECORDS_AT - 1, RECORDS_AT, len(SMALL_BATCH) - 1])
def test_truncated_batch_is_rejected(size: int) -> None:
    with pytest.raises(BatchCutShortError):
        decode_batch(SMALL_BATCH[:size])


@pytest.mark.parametrize(("magic", "text"), [(0, "older than"), (1, "older than"), (3, "unknown"), (-1, "unknown")])
def test_other_message_formats_are_rejected(magic: int, text: str) -> None:
    data = SMALL_BATCH[:MAGIC_AT] + struct.pack(">b", magic) + SMALL_BATCH[CRC_AT:]
    with pytest.raises(MagicError, match=f"at offset 21: message format {magic} is {text}"):
        decode_batch(b"12345" + data, position=5)


@pytest.mark.parametrize("length", [-(2**31), -1, 0, 48])
def test_length_below_the_header_size_is_rejected(length: int) -> None:
    with pytest.raises(BatchError, match="less than a header's") as caught:
        decode_batch(SMALL_BATCH[:LENGTH_AT] + struct.pack(">i", length) + SMALL_BATCH[LEADER_EPOCH_AT:])
    assert caught.value.offset == LENGTH_AT


@pytest.mark.parametrize("count", [-1, -(2**31)])
def test_negative_count_is_rejected(count: int) -> None:
    data = replace_count(SMALL_BATCH, count)
    with pytest.raises(BatchError) as caught:
        decode_batch(b"abc" + data, position=3)
    assert caught.value.path == "count"
    assert caught.value.offset == 3 + COUNT_AT


@pytest.mark.parametrize("codec", Compression)
def test_huge_count_is_rejected_before_any_record_is_read(codec: Compression) -> None:
    data = encode_batch(decode_batch(SMALL_BATCH).records(), compression=codec)
    batch = decode_batch(replace_count(data, 2**31 - 1))
    with pytest.raises(BatchError, match="2147483647 records, but there are") as caught:
        batch.records()
    assert caught.value.path == "count"
    assert caught.value.offset == COUNT_AT
    with pytest.raises(BatchError):
        next(iter(batch))


def test_count_that_is_one_too_high_is_rejected() -> None:
    overcounted = decode_batch(replace_count(SMALL_BATCH, count=4))
    records = iter(overcounted)
    with pytest.raises(BatchError) as caught:
        list(records)
    assert caught.value.path == "records[3].length"
    assert caught.value.offset == len(SMALL_BATCH)


def test_count_that_is_one_too_low_is_rejected() -> None:
    undercounted = decode_batch(replace_count(SMALL_BATCH, count=2))
    with pytest.raises(BatchError, match="left over after 2 records"):
        undercounted.records()


def build_record(timestamp_delta=b"\0", offset_delta=b"\0", key=b"\2k", value=b"\2v", headers=b"\0") -> bytes:
    """Build a short record from its encoded fields. Lengths are zigzag varints, so 2 stands for 1, and 1 for -1."""
    attributes = b"\0"
    body = attributes + timestamp_delta + offset_delta + key + value + headers
    return bytes([2 * len(body)]) + body


VALID_BODY = build_record()[1:]


@pytest.mark.parametrize(
    ("record", "path", "offset", "reason"),
    [
        (b"\x0d" + VALID_BODY, "length", 0, "-7 bytes"),
        (b"\x7e" + VALID_BODY, "length", 0, "63 bytes"),
        (b"\x80\x80\x80\x80\x80\x01" + VALID_BODY, "length", 0, "more than 5 bytes"),
        (b"\x80\x80\x80\x80\x10" + VALID_BODY, "length", 0, "more than 32 bits"),
        (b"\0" + VALID_BODY, "attributes", 1, "ends before"),
        (build_record(timestamp_delta=b"\xff" * 9 + b"\x02"), "timestampDelta", 2, "more than 64 bits"),
        (build_record(timestamp_delta=b"\xff" * 10 + b"\x01"), "timestampDelta", 2, "more than 10 bytes"),
        (build_record(offset_delta=b"\1"), "offsetDelta", 3, "below the base offset"),
        (build_record(key=b"\x40k"), "key", 4, "32 bytes, but only"),
        (build_record(value=b"\x40v"), "value", 6, "32 bytes, but only"),
        (build_record(headers=b"\1"), "headers", 8, "-1 headers"),
        (build_record(headers=b"\x40"), "headers", 8, "32 headers, but only"),
        (build_record(headers=b"\2\1\0"), "headers[0].key", 9, "without a key"),
        (build_record(headers=b"\2\2h\4x"), "headers[0].value", 11, "2 bytes, but only 1"),
        (build_record(headers=b"\0x"), "headers", 9, "1 bytes left over"),
    ],
)
def test_invalid_record_reports_path_offset_and_reason(record: bytes, path: str, offset: int, reason: str) -> None:
    """The invalid record follows a valid one. ``path`` and ``offset`` are relative to the invalid record."""
    valid_record = build_record()
    data = seal(SMALL_BATCH[:COUNT_AT] + struct.pack(">i", 2) + valid_record + record)
    batch = decode_batch(data)
    with pytest.raises(BatchError, match=reason) as caught:
        batch.records()
    assert caught.value.path == f"records[1].{path}"
    assert caught.value.offset == RECORDS_AT + len(valid_record) + offset


def test_non_canonical_lengths_are_accepted() -> None:
    """The key has length -2 and the value -3, which both mean null. The header count is 0 in two bytes."""
    record = build_record(key=b"\3", value=b"\5", headers=b"\x80\0")
    data = seal(SMALL_BATCH[:COUNT_AT] + struct.pack(">i", 3) + record * 3)
    fields = [(decoded.key, decoded.value, tuple(decoded.headers)) for decoded in decode_batch(data)]
    assert fields == [(None, None, ())] * 3


HEADER_KEYS = [
    (b"\xed\xa0\x80b", "\ufffdb"),  # an encoded surrogate
    (b"\xed\xa0\x80" * 21 + b"b", "\ufffd" * 21 + "b"),  # a key whose length takes two bytes
    (b"\xc3b\xf0\x9f", "\ufffdb\ufffd"),  # truncated sequences
]


@pytest.mark.parametrize(("key", "text"), HEADER_KEYS)
def test_invalid_utf8_in_a_header_key_is_replaced(key: bytes, text: str) -> None:
    """As in Java, each malformed sequence becomes one U+FFFD, in both short and long keys."""
    placeholder = Header("k" * len(key), b"v")
    data = encode_batch([Record(b"", headers=[placeholder])]).replace(placeholder.key.encode(), key)
    assert decode_batch(seal(data)).records()[0].headers == (Header(text, b"v"),)


def test_only_lone_surrogates_in_a_header_key_are_replaced() -> None:
    data = encode_batch([Record(b"", headers=[Header("a\ud83db\ud83d\ude00", None)])])
    assert decode_batch(data).records()[0].headers == (Header("a?b😀", None),)


def test_iteration_yields_records_before_it_reaches_a_corrupt_chunk() -> None:
    records = [Record(b"value", offset=number, timestamp=number % 7) for number in range(5000)]
    data = encode_batch(records)
    # The last record declares a header that is missing.
    batch = decode_batch(seal(data[:-1] + b"\2"))
    iterator = iter(batch)
    assert [next(iterator) for _ in range(3000)] == records[:3000]
    with pytest.raises(BatchError):
        list(iterator)


@pytest.mark.parametrize(
    "records",
    [
        [Record(b"", offset=5), Record(b"", offset=5)],
        [Record(b"", offset=5), Record(b"", offset=4)],
        [Record(b"", offset=0), Record(b"", offset=2**31)],
        [Record(b"", offset=2**63)],
        [Record(b"", timestamp=2**63)],
    ],
)
def test_unordered_offsets_and_values_out_of_range_cannot_be_encoded(records: list[Record]) -> None:
    with pytest.raises(EncodeError):
        encode_batch(records)


def test_records_compare_and_print_by_value() -> None:
    record = Record(b"v", key=b"k", headers=[Header("h", None)], offset=3, timestamp=4)
    assert record == Record(b"v", key=b"k", headers=(Header("h"),), offset=3, timestamp=4)
    assert record != Record(b"v", key=b"k", offset=3, timestamp=4)
    assert repr(record) == (
        "Record(offset=3, timestamp=4, key=b'k', value=b'v', headers=[Header(key='h', value=None)])"
    )


def test_reading_a_batch_does_not_copy_the_batches_before_it() -> None:
    """Otherwise reading a fetch response of many batches takes quadratic time."""
    filler = encode_batch([Record(bytes(10**6))])
    batch = decode_batch(filler + encode_batch([Record(b"value")]) * 2, len(filler))
    tracemalloc.start()
    try:
        assert [record.value for record in (*batch, *batch.records())] == [b"value"] * 2
        _, peak = tracemalloc.get_traced_memory()
        assert peak < len(filler) // 2
    finally:
        tracemalloc.stop()
