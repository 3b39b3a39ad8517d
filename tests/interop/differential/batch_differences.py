"""The known differences between our batch reader and Kafka's, with their reasons.

A result has "|" between its batches. Each batch starts with comma-separated header fields: base offset, last offset,
leader epoch, producer id, producer epoch, base sequence and last sequence.
"""

from collections.abc import Callable, Sequence

from kafkaproto.records import Compression, Record, encode_batch
from tests.interop.differential.batches import CODECS, build_read_case
from tests.interop.differential.java_comparison import REJECTED, Case, KnownDifference, normalize_result
from tests.support.codec.record_samples import COUNT_AT, LEADER_EPOCH_AT, LENGTH_AT, MAGIC_AT, RECORDS_AT, seal

_LAST_SEQUENCE_INDEX = 6

# Byte positions in a batch.
_LAST_DELTA_AT = 23
_FIRST_OFFSET_DELTA_AT = RECORDS_AT + 3  # after the record's length, attributes and timestamp delta

_SAMPLE = encode_batch([Record(b"v", offset=7)], base_offset=7, base_sequence=5)
_GZIPPED = encode_batch([Record(b"v")], compression=Compression.GZIP)
_INVALID_GZIP = b"\x8b\x08\x00"
_VARINT_MINUS_ONE = b"\x01"
_OVERFLOWING_RECORD_LENGTH = b"\x8e\x80\x80\x80\x10"
"""The length of the sample's record, as a varint with bit 32 set."""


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
        if not _has_negative_delta(our_batch):
            return False
    return True


def _without_last_sequence(batch: str) -> list[str]:
    fields = batch.split(",")
    return fields[:_LAST_SEQUENCE_INDEX] + fields[_LAST_SEQUENCE_INDEX + 1 :]


def _has_negative_delta(batch: str) -> bool:
    base, last, *_ = batch.split(",")
    return int(last) < int(base)


def _patch_sample(position: int, data: bytes) -> bytes:
    """Overwrite bytes of the sample batch, and correct its checksum."""
    return seal(_SAMPLE[:position] + data + _SAMPLE[position + len(data) :])


def _build_truncated_legacy_batch() -> bytes:
    data = bytearray(_SAMPLE)
    length_beyond_the_data = 4096
    data[LENGTH_AT:LEADER_EPOCH_AT] = length_beyond_the_data.to_bytes(4)
    data[MAGIC_AT] = 0
    return bytes(data)


KNOWN_DIFFERENCES: Sequence[KnownDifference] = (
    KnownDifference(
        name="invalid compressed data after the last record",
        reason="Kafka stops reading after the last record, while we validate the whole batch",
        matches=_match_our_rejection(*(f": invalid {codec.name.lower()}: " for codec in CODECS)),
        examples=[build_read_case(subject="", data=seal(_GZIPPED + _INVALID_GZIP))],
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
