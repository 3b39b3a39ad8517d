"""Tests encoding and decoding record batches (K3 and K5 of docs/dev/requirements.md)."""

from __future__ import annotations

import random
import tracemalloc

import pytest

from kafkaproto.errors import EncodeError
from kafkaproto.records import (
    BatchCutShortError,
    Compression,
    Header,
    Record,
    decode_batch,
    encode_batch,
    iter_batches,
    restamp,
)
from tests.support.codec.record_samples import BATCH_1000, LENGTH_AT, draw_records

MAX_SEQUENCE = 2**31 - 1
SMALL_BATCH = encode_batch([Record(b"value", key=b"key", offset=40 + number, timestamp=1000) for number in range(3)])


def test_sample_of_1000_records_is_read_and_written_back() -> None:
    """The expected values are those stored in tests/bench/samples/batch1000.bin."""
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
        base_sequence=MAX_SEQUENCE - 1,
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
    assert batch.base_sequence == MAX_SEQUENCE - 1
    assert batch.last_sequence == 0, "two offsets after the base, the sequence has wrapped around"
    assert batch.raw == data
    assert batch.records() == records


@pytest.mark.parametrize(
    ("base", "last"),
    [
        pytest.param(-1, -1, id="no sequence"),
        pytest.param(0, 2, id="ordinary"),
        pytest.param(MAX_SEQUENCE - 2, MAX_SEQUENCE, id="ends at the maximum"),
        pytest.param(MAX_SEQUENCE - 1, 0, id="wraps around"),
        pytest.param(-9, -7, id="other negative base"),
    ],
)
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


def test_only_lone_surrogates_in_a_header_key_are_replaced() -> None:
    data = encode_batch([Record(b"", headers=[Header("a\ud83db\ud83d\ude00", None)])])
    assert decode_batch(data).records()[0].headers == (Header("a?b😀", None),)


@pytest.mark.parametrize(
    "records",
    [
        pytest.param([Record(b"", offset=5), Record(b"", offset=5)], id="repeated offset"),
        pytest.param([Record(b"", offset=5), Record(b"", offset=4)], id="decreasing offset"),
        pytest.param([Record(b"", offset=0), Record(b"", offset=2**31)], id="offset delta beyond int32"),
        pytest.param([Record(b"", offset=2**63)], id="offset beyond int64"),
        pytest.param([Record(b"", timestamp=2**63)], id="timestamp beyond int64"),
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
    batch = decode_batch(filler + encode_batch([Record(b"value")]) * 2, position=len(filler))
    tracemalloc.start()
    try:
        assert [record.value for record in (*batch, *batch.records())] == [b"value"] * 2
        _, peak = tracemalloc.get_traced_memory()
        assert peak < len(filler) // 2
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(("offsets", "path"), [((5, 6, 9, 7), "records[3].offset"), ((0, 0), "records[1].offset")])
def test_offset_that_does_not_ascend_is_located_by_its_index(offsets, path):
    with pytest.raises(EncodeError, match="must ascend") as caught:
        encode_batch([Record(b"v", offset=offset) for offset in offsets])
    assert caught.value.path == path


def test_compression_that_is_no_number_is_an_encode_error():
    with pytest.raises(EncodeError):
        encode_batch([Record(b"v")], compression=None)


@pytest.mark.parametrize("limit", [1e6, float("inf")])
def test_limit_may_be_a_float(limit):
    data = encode_batch([Record(b"v")], compression=Compression.ZSTD)
    assert decode_batch(data, limit=limit).records() == [Record(b"v")]
