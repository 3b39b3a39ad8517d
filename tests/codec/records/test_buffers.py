"""Tests that batches are read from and written with any buffer, and keep no part of it."""

import array
import mmap

import pytest

from kafkaproto.records import BatchError, Compression, Record, decode_batch, encode_batch, iter_batches
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import BatchFile, segment_name

RECORDS = [Record(b"value", key=b"key", headers=[("trace", b"7f")], offset=offset) for offset in range(3)]
PREFIX = bytes(100)


def spread(data):
    """Return a view of the data that is not contiguous."""
    return memoryview(bytes(byte for byte in data for _ in range(2)))[::2]


def describe(batch):
    return batch.position, batch.size, batch.magic, batch.raw, batch.is_valid, batch.records(), list(batch)


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.ZSTD])
@pytest.mark.parametrize("convert", [bytearray, memoryview, spread, lambda data: array.array("B", data)])
def test_batch_in_any_buffer_is_as_in_bytes_and_copies_only_itself(convert, compression):
    data = PREFIX + encode_batch(RECORDS, compression=compression) + bytes(50)
    batch = decode_batch(convert(data), len(PREFIX))
    assert describe(batch) == describe(decode_batch(data, len(PREFIX)))
    assert batch.data == batch.raw


@pytest.mark.parametrize("convert", [bytearray, memoryview, spread, lambda data: array.array("B", data)])
def test_batches_in_any_buffer_are_as_in_bytes_and_each_copies_only_itself(convert):
    data = PREFIX + encode_batch(RECORDS) + encode_batch(RECORDS, compression=Compression.ZSTD)
    batches = list(iter_batches(convert(data), len(PREFIX)))
    assert [describe(batch) for batch in batches] == [describe(batch) for batch in iter_batches(data, len(PREFIX))]
    # A buffer with gaps is copied once, as a whole.
    assert convert is spread or [batch.data for batch in batches] == [batch.raw for batch in batches]


def test_resizing_a_buffer_during_iteration_is_an_error_and_skips_no_batch():
    buffer = bytearray(encode_batch(RECORDS) * 3)
    batches = iter_batches(buffer)
    del buffer[: next(batches).size]
    with pytest.raises(RuntimeError, match="resized"):
        next(batches)


def test_mapped_file_can_be_closed_during_iteration_and_after_an_error(tmp_path):
    path = tmp_path / "batches"
    path.write_bytes((encode_batch(RECORDS) * 3)[:-1])
    with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as mapped:
        unfinished = iter_batches(mapped)
        first = next(unfinished)
        with pytest.raises(BatchError) as raised:
            list(iter_batches(mapped))
    assert first.records() == RECORDS
    assert "left" in str(raised.value)


def test_buffer_can_be_cleared_after_a_batch_and_after_an_error():
    buffer = bytearray(encode_batch(RECORDS))
    batch = decode_batch(buffer)
    buffer.pop()
    with pytest.raises(BatchError) as raised:
        decode_batch(buffer)
    buffer.clear()
    assert batch.records() == RECORDS
    assert "left" in str(raised.value)


@pytest.mark.parametrize("compression", [Compression.NONE, Compression.LZ4])
def test_each_damaged_byte_gives_the_same_result_as_in_bytes(compression):
    def read(data):
        try:
            return decode_batch(data, len(PREFIX), verify=False).records()
        except BatchError as error:
            return str(error)

    data = PREFIX + encode_batch(RECORDS, compression=compression) + bytes(50)
    for position in range(len(PREFIX), len(data)):
        damaged = bytearray(data)
        damaged[position] ^= 0x55
        assert read(damaged) == read(bytes(damaged))


@pytest.mark.parametrize("convert", [bytearray, memoryview, lambda data: memoryview(data).cast("I")])
def test_key_value_and_header_may_be_any_buffer(convert):
    def encode(data):
        return encode_batch([Record(data, key=data, headers=[("trace", data)])])

    assert encode(convert(b"12345678")) == encode(b"12345678")


def write_segment(directory, sizes):
    path = directory / segment_name(0)
    path.write_bytes(b"".join(encode_batch([Record(bytes(size), offset=index)]) for index, size in enumerate(sizes)))
    return path


def test_log_of_small_and_large_batches_is_read_whole(tmp_path):
    path = write_segment(tmp_path, [10] * 2000 + [100_000, 10, 30_000, 30_000, 30_000, 10])
    batches = list(read_log(tmp_path, gapless=True))
    assert [batch.data for batch in batches] == [batch.raw for batch in iter_batches(path.read_bytes())]
    assert {(batch.position, batch.origin) for batch in batches} == {(0, 0)}


def test_file_is_read_again_from_an_earlier_position_and_only_to_its_first_end(tmp_path):
    path = write_segment(tmp_path, [10] * 5)
    with BatchFile(path) as file:
        write_segment(tmp_path, [10] * 9)
        for _ in range(2):
            file.position = 0
            assert [batch.base_offset for _, batch in file] == list(range(5))
