"""Random records, and helpers that corrupt record batches."""

from __future__ import annotations

import random
import struct

from crc32c import crc32c

from kafkaproto.records import Header, Record
from tests.support.paths import ROOT

BATCH_1000 = ROOT / "tests" / "bench" / "samples" / "batch1000.bin"
"""A batch of 1,000 records, which the benchmarks use too."""

# The positions of the fields in a batch, independent of the codec's own constants.
LENGTH_AT = 8
LEADER_EPOCH_AT = 12
MAGIC_AT = 16
CRC_AT = 17
ATTRIBUTES_AT = 21
COUNT_AT = 57
RECORDS_AT = 61

# Lengths and deltas are zigzag varints, which take a second byte from 64 on. The values lie on both sides of that.
_KEY_SIZES = [None, 0, 3, 8, 70]
_VALUE_SIZES = [None, 0, 30, 63, 64, 200]
_HEADER_KEYS = ["", "é", "k" * 70]
_HEADER_VALUES = [None, b"", b"x", b"x" * 70]
_TIMESTAMP_DELTA_RANGES = [(0, 1), (0, 60), (-3000, 9000), (-(2**40), 2**40)]
_RUN_LENGTHS = [1, 2, 3, 20, 150]

_BASE_OFFSETS = [0, 0, 50, 8100, 2**40]
_BASE_TIMESTAMPS = [0, 1_700_000_000_000]
_SHARE_OF_RUNS_WITH_HEADERS = 0.15
_SHARE_OF_RUNS_WITH_OFFSET_GAPS = 0.2


def seal(data: bytes | bytearray) -> bytes:
    """Correct the length and checksum of a batch, so that they do not mask its other defects."""
    fixed = bytearray(data)
    struct.pack_into(">i", fixed, LENGTH_AT, len(fixed) - LEADER_EPOCH_AT)
    struct.pack_into(">I", fixed, CRC_AT, crc32c(bytes(fixed[ATTRIBUTES_AT:])))
    return bytes(fixed)


def replace_count(data: bytes, count: int) -> bytes:
    """Return the batch with another record count and a valid checksum."""
    return seal(data[:COUNT_AT] + struct.pack(">i", count) + data[RECORDS_AT:])


def draw_records(rng: random.Random) -> list[Record]:
    """Draw runs of similar records. Sizes, timestamp spread, headers and offset gaps change from run to run."""
    records = []
    offset = rng.choice(_BASE_OFFSETS)
    base_timestamp = rng.choice(_BASE_TIMESTAMPS)
    run_count = rng.randrange(1, 6)
    for _ in range(run_count):
        run, offset = _draw_run(rng, offset, base_timestamp)
        records += run
    return records


def _draw_run(rng: random.Random, offset: int, base_timestamp: int) -> tuple[list[Record], int]:
    """Draw records with equal key sizes and equal value sizes, and return them with the offset for the next record."""
    key_size = rng.choice(_KEY_SIZES)
    value_size = rng.choice(_VALUE_SIZES)
    delta_range = rng.choice(_TIMESTAMP_DELTA_RANGES)
    with_headers = rng.random() < _SHARE_OF_RUNS_WITH_HEADERS
    with_gaps = rng.random() < _SHARE_OF_RUNS_WITH_OFFSET_GAPS

    records = []
    for _ in range(rng.choice(_RUN_LENGTHS)):
        header_value = rng.choice(_HEADER_VALUES)
        value = _draw_nullable_bytes(rng, value_size)
        key = _draw_nullable_bytes(rng, key_size)
        headers = ()
        if with_headers:
            header = Header(rng.choice(_HEADER_KEYS), header_value)
            headers = (header, header)
        timestamp = base_timestamp + rng.randrange(*delta_range)
        records.append(Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp))
        offset += rng.randrange(1, 4) if with_gaps else 1
    return records, offset


def _draw_nullable_bytes(rng: random.Random, size: int | None) -> bytes | None:
    return None if size is None else rng.randbytes(size)
