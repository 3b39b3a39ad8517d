"""Builds the cases in which we and Kafka's own classes read random and damaged record batches.

Results have the format of `tests/support/real_kafka/java/Batches.java`: each batch is `HEADER:RECORDS`, with "|"
between batches, ";" between records and "," between fields.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator

from kafkaproto.records import (
    BatchCutShortError,
    BatchError,
    Compression,
    Header,
    Record,
    RecordBatch,
    encode_batch,
    iter_batches,
)
from kafkaproto.records.compression import compress
from tests.interop.differential.java_comparison import REJECTED, Case
from tests.support.codec.random_messages import random_damage
from tests.support.codec.record_samples import ATTRIBUTES_AT, RECORDS_AT, seal

NOW_MS = 1_790_000_000_000
CODECS = list(Compression)
BASE_OFFSET = 100
"""The base offset of the batches that Batches.java writes."""
_NULL = "~"
_BASE_SEQUENCES = (-1, 0, 2**31 - 2)
"""No sequence, the first one, and one that wraps around within the batch."""

# Valid characters, then truncated, surrogate, overlong and out-of-range sequences.
_UTF8_FRAGMENTS = (
    "é".encode(), "日".encode(), "😀".encode(), b"a", b"\xc3", b"\xe6\x97", b"\xf0\x9f\x98", b"\x80", b"\xff",
    b"\xed\xa0\x80", b"\xed\xb0", b"\xed", b"\xc0\x80", b"\xe0\x80\x80", b"\xf4\x90\x80\x80", b"\xf8\x88\x80\x80\x80",
)  # fmt: skip


def format_records(records: Iterable[Record]) -> str:
    """Format records as the Java program does."""
    return ";".join(map(_format_record, records))


def _format_record(record: Record) -> str:
    fields = [str(record.offset), str(record.timestamp), _format_bytes(record.key), _format_bytes(record.value)]
    headers = [f"{header.key.encode().hex()}={_format_bytes(header.value)}" for header in record.headers]
    return ",".join(fields + headers)


def draw_records(rng: random.Random) -> list[Record]:
    """Draw up to 800 records, in runs of similar size and with gaps in their offsets."""
    records = []
    offset = BASE_OFFSET
    for _ in range(rng.randrange(1, 5)):
        key_size = rng.choice([None, 0, 8, 70])
        value_size = rng.choice([None, 0, 30, 63, 64, 500])
        timestamp_spread_ms = rng.choice([1, 60, 9000, 2**41])
        for _ in range(rng.choice([1, 2, 30, 200])):
            headers = [Header(rng.choice(["", "é", "trace"]), rng.choice([None, b"", b"x" * 70]))]
            records.append(
                Record(
                    None if value_size is None else rng.randbytes(value_size),
                    key=None if key_size is None else rng.randbytes(key_size),
                    headers=headers if rng.random() < 0.1 else (),
                    offset=offset,
                    timestamp=NOW_MS + rng.randrange(timestamp_spread_ms),
                )
            )
            offset += rng.choice([1] * 20 + [2, 70])
    return records


def draw_cases(rng: random.Random) -> Iterator[Case]:
    """Draw a batch with an arbitrary header key, and a valid and several damaged batches per codec."""
    yield build_read_case("header key of any bytes", _draw_batch_with_raw_header_key(rng))
    for codec in CODECS:
        records = draw_records(rng)
        sequence = rng.choice(_BASE_SEQUENCES)
        yield build_read_case("batch", encode_batch(records, compression=codec, leader_epoch=9, base_sequence=sequence))
        # Damage is usually detected within the first records, so a short batch is enough.
        first_records = records[: rng.choice((1, 2, 5, 20))]
        yield from _draw_damaged_cases(rng, first_records, codec, sequence)


def _draw_batch_with_raw_header_key(rng: random.Random) -> bytes:
    """Draw a header key that may be invalid UTF-8. The encoder takes only text, so the key is patched in."""
    key = b"".join(rng.choices(_UTF8_FRAGMENTS, k=rng.choice((1, 3, 40))))
    placeholder = "k" * len(key)
    data = encode_batch([Record(b"", headers=[Header(placeholder, value=None)])])
    return seal(data.replace(placeholder.encode(), key))


def _draw_damaged_cases(rng: random.Random, records: list[Record], codec: Compression, sequence: int) -> Iterator[Case]:
    data = encode_batch(records, compression=codec, base_sequence=sequence)
    yield build_read_case("batch damaged anywhere", random_damage(rng, data))
    yield build_read_case("batches in a row", data * 2 + random_damage(rng, data))

    # `seal` corrects the length and the checksum, so that parsing reaches the damage.
    flipped = bytearray(data)
    flipped[rng.randrange(ATTRIBUTES_AT, RECORDS_AT)] ^= 1 << rng.randrange(8)
    yield build_read_case("damaged header", seal(flipped))

    header = data[:RECORDS_AT]
    uncompressed = random_damage(rng, encode_batch(records)[RECORDS_AT:])
    yield build_read_case("damaged records", seal(header + compress(codec, uncompressed)))
    if codec is not Compression.NONE:
        compressed = random_damage(rng, data[RECORDS_AT:])
        yield build_read_case("damaged compression", seal(header + compressed))


def build_read_case(subject: str, data: bytes) -> Case:
    """Build the case in which both sides read these bytes as batches."""
    try:
        result = "|".join(f"{_format_header(batch)}:{format_records(batch)}" for batch in _iter_complete_batches(data))
    except BatchError as error:
        result = f"{REJECTED} {error}"
    return Case(subject, ("read", data.hex()), result)


def _iter_complete_batches(data: bytes) -> Iterator[RecordBatch]:
    """Yield the batches as a Kafka client does, ignoring a truncated last one."""
    try:
        yield from iter_batches(data)
    except BatchCutShortError:
        return


def _format_header(batch: RecordBatch) -> str:
    is_set = {"t": batch.is_transactional, "c": batch.is_control, "a": batch.has_log_append_time}
    flags = "".join(flag for flag in is_set if is_set[flag])
    fields = [
        batch.base_offset,
        batch.last_offset,
        batch.leader_epoch,
        batch.producer_id,
        batch.producer_epoch,
        batch.base_sequence,
        batch.last_sequence,
        batch.max_timestamp,
        batch.compression.name.lower(),
        flags,
        _NULL if batch.delete_horizon_ms is None else batch.delete_horizon_ms,
    ]
    return ",".join(map(str, fields))


def _format_bytes(data: bytes | None) -> str:
    return _NULL if data is None else data.hex()
