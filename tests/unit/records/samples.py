"""Random records, and helpers that corrupt record batches."""

from __future__ import annotations

import random
import struct
from pathlib import Path

from crc32c import crc32c

from kafkaproto.records import Header, Record

BATCH_1000 = Path(__file__).parents[2] / "bench" / "samples" / "batch1000.bin"

# The positions of the fields in a batch, independent of the codec's own constants.
LENGTH_AT = 8
LEADER_EPOCH_AT = 12
MAGIC_AT = 16
CRC_AT = 17
ATTRIBUTES_AT = 21
COUNT_AT = 57
RECORDS_AT = 61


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
    offset = rng.choice([0, 0, 50, 8100, 2**40])
    now = rng.choice([0, 1_700_000_000_000])
    for _ in range(rng.randrange(1, 6)):
        key_size = rng.choice([None, 0, 3, 8, 70])
        value_size = rng.choice([None, 0, 30, 63, 64, 200])
        time_spread = rng.choice([(0, 1), (0, 60), (-3000, 9000), (-(2**40), 2**40)])
        with_headers = rng.random() < 0.15
        with_gaps = rng.random() < 0.2
        for _ in range(rng.choice([1, 2, 3, 20, 150])):
            header_value = rng.choice([None, b"", b"x", b"x" * 70])
            value = None if value_size is None else rng.randbytes(value_size)
            key = None if key_size is None else rng.randbytes(key_size)
            headers = ()
            if with_headers:
                header = Header(rng.choice(["", "é", "k" * 70]), header_value)
                headers = (header, header)
            timestamp = now + rng.randrange(*time_spread)
            records.append(Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp))
            offset += rng.randrange(1, 4) if with_gaps else 1
    return records
