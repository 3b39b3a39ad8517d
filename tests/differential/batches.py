"""Random and damaged record batches for Kafka's own classes, in the forms of `tests/interop/Batches.java`."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Iterator, Sequence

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
from tests.differential.asking import REJECTED, Case, KnownDifference, normalize_result
from tests.property.random_messages import random_damage
from tests.unit.records.samples import COUNT_AT, RECORDS_AT, seal

NOW_MS = 1_790_000_000_000
CODECS = list(Compression)
# Byte positions in a batch.
_CHECKSUMMED_AT = 21
_LAST_DELTA_AT = 23
_LENGTH_AT = 8
_LEADER_EPOCH_AT = 12
_MAGIC_AT = 16
_FIRST_OFFSET_DELTA_AT = RECORDS_AT + 3  # after the record's length, attributes and timestamp delta

# Valid characters, then truncated, surrogate, overlong and out-of-range sequences.
_UTF8_FRAGMENTS = (
    "é".encode(), "日".encode(), "😀".encode(), b"a", b"\xc3", b"\xe6\x97", b"\xf0\x9f\x98", b"\x80", b"\xff",
    b"\xed\xa0\x80", b"\xed\xb0", b"\xed", b"\xc0\x80", b"\xe0\x80\x80", b"\xf4\x90\x80\x80", b"\xf8\x88\x80\x80\x80",
)  # fmt: skip
_LAST_SEQUENCE_INDEX = 6
"""The position of the last sequence among the fields of `_format_header`."""
_SAMPLE = encode_batch([Record(b"v", offset=7)], base_offset=7, base_sequence=5)
_GZIPPED = encode_batch([Record(b"v")], compression=Compression.GZIP)
_VARINT_MINUS_ONE = b"\x01"
_OVERFLOWING_RECORD_LENGTH = b"\x8e\x80\x80\x80\x10"
"""The length of the sample's record, as a varint with bit 32 set."""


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
    offset = 100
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
    """Draw a valid and several damaged batches per codec. Some have a valid checksum, so that parsing goes deeper."""
    key = b"".join(rng.choices(_UTF8_FRAGMENTS, k=rng.choice((1, 3, 40))))
    placeholder = "k" * len(key)
    data = encode_batch([Record(b"", headers=[Header(placeholder, value=None)])])
    yield build_read_case("header key of any bytes", seal(data.replace(placeholder.encode(), key)))
    for codec in CODECS:
        records = draw_records(rng)
        sequence = rng.choice((-1, 0, 2**31 - 2))
        yield build_read_case("batch", encode_batch(records, compression=codec, leader_epoch=9, base_sequence=sequence))
        # Damage is usually detected within the first records, so a short batch is enough.
        first_records = records[: rng.choice((1, 2, 5, 20))]
        data = encode_batch(first_records, compression=codec, base_sequence=sequence)
        yield build_read_case("batch damaged anywhere", random_damage(rng, data))
        yield build_read_case("batches in a row", data * 2 + random_damage(rng, data))
        header = bytearray(data)
        header[rng.randrange(_CHECKSUMMED_AT, RECORDS_AT)] ^= 1 << rng.randrange(8)
        yield build_read_case("damaged header", seal(header))
        uncompressed = random_damage(rng, encode_batch(first_records)[RECORDS_AT:])
        yield build_read_case("damaged records", seal(data[:RECORDS_AT] + compress(codec, uncompressed)))
        if codec is not Compression.NONE:
            yield build_read_case(
                "damaged compression", seal(data[:RECORDS_AT] + random_damage(rng, data[RECORDS_AT:]))
            )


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
    horizon = batch.delete_horizon_ms
    return ",".join(
        [
            *map(str, (batch.base_offset, batch.last_offset, batch.leader_epoch, batch.producer_id)),
            *map(str, (batch.producer_epoch, batch.base_sequence, batch.last_sequence, batch.max_timestamp)),
            batch.compression.name.lower(),
            flags,
            "~" if horizon is None else str(horizon),
        ]
    )


def _format_bytes(data: bytes | None) -> str:
    return "~" if data is None else data.hex()


def _match_our_rejection(*reasons: str) -> Callable[[Case, str], bool]:
    """Match input that Kafka accepts and that we reject for one of these reasons."""

    def matches(case: Case, kafka_result: str) -> bool:
        has_reason = case.is_rejected and any(reason in case.our_result for reason in reasons)
        return has_reason and normalize_result(kafka_result) != REJECTED

    return matches


def _differs_by_negative_delta(case: Case, kafka_result: str) -> bool:
    """Match results that differ only in the last sequence of batches with a negative last offset delta."""
    if case.is_rejected or normalize_result(kafka_result) == REJECTED:
        return False
    for our_batch, kafka_batch in zip(case.our_result.split("|"), kafka_result.split("|"), strict=True):
        if our_batch == kafka_batch:
            continue
        if _without_last_sequence(our_batch) != _without_last_sequence(kafka_batch):
            return False
        if not _ends_before_begin(our_batch):
            return False
    return True


def _without_last_sequence(batch: str) -> list[str]:
    fields = batch.split(",")
    return fields[:_LAST_SEQUENCE_INDEX] + fields[_LAST_SEQUENCE_INDEX + 1 :]


def _ends_before_begin(batch: str) -> bool:
    base, last, *_ = batch.split(",")
    return int(last) < int(base)


def _patch_sample(position: int, data: bytes) -> bytes:
    return seal(_SAMPLE[:position] + data + _SAMPLE[position + len(data) :])


def _build_truncated_legacy_batch() -> bytes:
    data = bytearray(_SAMPLE)
    data[_LENGTH_AT:_LEADER_EPOCH_AT] = (4096).to_bytes(4)
    data[_MAGIC_AT] = 0
    return bytes(data)


KNOWN_DIFFERENCES: Sequence[KnownDifference] = (
    KnownDifference(
        name="invalid compressed data after the last record",
        reason="Kafka stops reading after the last record, while we validate the whole batch",
        matches=_match_our_rejection(*(f": invalid {codec.name.lower()}: " for codec in CODECS)),
        examples=[build_read_case(subject="", data=seal(_GZIPPED + b"\x8b\x08\x00"))],
    ),
    KnownDifference(
        name="bytes where a batch has no records",
        reason="Kafka does not look at them",
        matches=_match_our_rejection("left over after 0 records"),
        examples=[build_read_case(subject="", data=_patch_sample(COUNT_AT, bytes(4)))],
    ),
    KnownDifference(
        name="an offset below the base offset",
        reason="Kafka never writes such a record, and it has no valid position in a log",
        matches=_match_our_rejection("an offset below the base offset"),
        examples=[build_read_case(subject="", data=_patch_sample(_FIRST_OFFSET_DELTA_AT, _VARINT_MINUS_ONE))],
    ),
    KnownDifference(
        name="a varint with bits beyond its 32 or 64",
        reason="Kafka drops them and reads another number",
        matches=_match_our_rejection("a varint of more than 32 bits", "a varint of more than 64 bits"),
        examples=[
            build_read_case(
                subject="", data=seal(_SAMPLE[:RECORDS_AT] + _OVERFLOWING_RECORD_LENGTH + _SAMPLE[RECORDS_AT + 1 :])
            )
        ],
    ),
    KnownDifference(
        name="a batch of an older format",
        reason="Kafka still supports the formats before 0.11, and skips such a batch if it is truncated",
        matches=_match_our_rejection("is older than Kafka 0.11"),
        examples=[build_read_case(subject="", data=_build_truncated_legacy_batch())],
    ),
    KnownDifference(
        name="the last sequence of a batch that ends before it begins",
        reason="Kafka's arithmetic overflows, and no real batch has this form",
        matches=_differs_by_negative_delta,
        examples=[build_read_case(subject="", data=_patch_sample(_LAST_DELTA_AT, (-3).to_bytes(4, signed=True)))],
    ),
)
