"""Tests that reading a large or hostile log takes little memory and linear time (K5 in docs/dev/requirements.md)."""

from __future__ import annotations

import io
import random
import struct
import tracemalloc
from pathlib import Path

import pytest

from kafkaproto.records import BatchError, LogError, Record, encode_batch
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import (
    BatchFile,
    segment_name,
)
from tests.codec.records.log_samples import TWO_RECORDS
from tests.support.codec.record_samples import LEADER_EPOCH_AT, LENGTH_AT, RECORDS_AT
from tests.support.log_writer import LogWriter


class CountingFile(io.BytesIO):
    """Counts the bytes that are read."""

    bytes_read = 0

    def read(self, size: int | None = -1, /) -> bytes:
        data = super().read(size)
        self.bytes_read += len(data)
        return data


def count_searched_bytes(size: int) -> int:
    """Count the bytes read from a corrupt file of headers that each declare a batch up to its end."""
    header = bytearray(encode_batch([Record(b"")])[:RECORDS_AT])
    headers = bytearray()
    while len(headers) < size:
        header[LENGTH_AT:LEADER_EPOCH_AT] = (size - len(headers) - LEADER_EPOCH_AT).to_bytes(4, "big")
        headers += header
    file = CountingFile(b"?" + headers)
    with pytest.raises(LogError):
        BatchFile(file).broken_end("broken")
    return file.bytes_read


def test_k5_search_for_valid_batches_after_a_corrupt_one_is_linear() -> None:
    """Four times the size takes about four times the reads. A quadratic search would take sixteen."""
    assert count_searched_bytes(size=400_000) < 5 * count_searched_bytes(size=100_000)


def test_k5_declared_batch_size_is_not_allocated(tmp_path: Path) -> None:
    """The reported size is the largest int32, plus the 12 bytes of base offset and length."""
    path = tmp_path / segment_name(0)
    path.write_bytes(TWO_RECORDS[:LENGTH_AT] + struct.pack(">i", 2**31 - 1) + TWO_RECORDS[LEADER_EPOCH_AT:])
    tracemalloc.start()
    with BatchFile(path) as file, pytest.raises(BatchError, match="a batch of 2147483659 bytes, but only"):
        file.read()
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 1_000_000


def test_reading_takes_the_memory_of_a_batch(tmp_path: Path) -> None:
    """The log has 20 MB, in batches of 100 kB."""
    value = random.Random(1).randbytes(10_000)
    batch = encode_batch([Record(value, offset=index) for index in range(10)])
    with LogWriter(tmp_path) as log:
        for _ in range(200):
            log.append(batch, leader_epoch=1)
    tracemalloc.start()
    record_count = sum(1 for batch in read_log(tmp_path) for _ in batch)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert record_count == 2000
    assert peak < 1_500_000
