"""Compares reading and writing of record batches with Kafka 4.4.0's classes, for every compression.

This covers K3 and K5 in docs/dev/requirements.md.
"""

from __future__ import annotations

import random
from dataclasses import dataclass

import pytest

from kafkaproto.records import Compression, Record, decode_batch, encode_batch
from kafkaproto.records.compression_support import describe_unsupported_compression
from mockcontroller.testing.plugin import GetKafkaTools
from tests.interop.differential.batch_differences import KNOWN_DIFFERENCES
from tests.interop.differential.batches import BASE_OFFSET, CODECS, draw_cases, draw_records, format_records
from tests.interop.differential.java_comparison import REJECTED, REJECTED_BY_BOTH, SAME, compare
from tests.support.codec import compression_samples
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST
from tests.support.seeding import ROUNDS, SEED

PROGRAM = "Batches.java"
DRAWS_PER_ROUND = 15
MIN_OUTCOMES = {"batch damaged anywhere": 12, "batches in a row": 12, "damaged header": 1, "damaged records": 4}
"""For each kind of damage, how many cases per round both sides must accept, and how many both must reject.

These lower bounds detect a generator whose damage is always harmless or always fatal.
"""

# The values that Batches.java writes.
HEADER_FIELDS = {"leader_epoch": 9, "producer_id": 7, "producer_epoch": 3, "base_sequence": 11}
DELETE_HORIZON_MS = 5
LOG_APPEND_TIME_MS = 77


@dataclass(frozen=True)
class Attributes:
    """The ``flags`` argument of Batches.java, and the batch attributes that it selects."""

    flags: str
    transactional: bool = False
    delete_horizon_ms: int | None = None
    has_log_append_time: bool = False


ATTRIBUTES = (
    Attributes(flags="-"),
    Attributes(flags="t", transactional=True),
    Attributes(flags="th", transactional=True, delete_horizon_ms=DELETE_HORIZON_MS),
    Attributes(flags="a", has_log_append_time=True),
)


@dataclass(frozen=True)
class Sample:
    """A batch that Kafka encoded as ``data``, and the content that a reader must find in it."""

    codec: Compression
    attributes: Attributes
    records: list[Record]
    data: bytes


def _format_write_command(codec, attributes, records):
    return f"write {codec.name.lower()} {attributes.flags} {format_records(records)}"


@pytest.fixture(scope="module")
def kafka_samples(kafka_tools):
    """Random batches that Kafka wrote, with every compression and each entry of ATTRIBUTES."""
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} written by Kafka")
    contents = [
        (codec, attributes, draw_records(rng))
        for codec in CODECS
        for attributes in ATTRIBUTES
        for _ in range(4 * ROUNDS)
    ]
    results = run_java(kafka_tools(NEWEST), PROGRAM, [_format_write_command(*content) for content in contents])
    samples = []
    for (codec, attributes, records), result in zip(contents, results, strict=True):
        assert not result.startswith(REJECTED), result
        if attributes.has_log_append_time:
            # The batch's time overrides the timestamps of its records.
            for record in records:
                record.timestamp = LOG_APPEND_TIME_MS
        samples.append(Sample(codec, attributes, records, data=bytes.fromhex(result)))
    return samples


def test_batches_are_read_as_kafka_reads_them(kafka_tools: GetKafkaTools) -> None:
    draw_indexes = range(DRAWS_PER_ROUND * ROUNDS)
    cases = (case for index in draw_indexes for case in draw_cases(random.Random(f"{SEED} batches {index}")))

    # This fails on any difference that is not known.
    tally = compare(kafka_tools(NEWEST), PROGRAM, cases, KNOWN_DIFFERENCES)

    assert tally["batch", SAME] == len(CODECS) * len(draw_indexes)
    assert tally["header key of any bytes", SAME] == len(draw_indexes)
    for subject, minimum in MIN_OUTCOMES.items():
        assert tally[subject, SAME] >= minimum * ROUNDS, subject
        assert tally[subject, REJECTED_BY_BOTH] >= minimum * ROUNDS, subject


def test_each_compression_that_kafka_writes_is_read(kafka_samples):
    for sample in kafka_samples:
        batch = decode_batch(sample.data)
        assert batch.compression is sample.codec
        assert batch.is_transactional == sample.attributes.transactional
        assert batch.has_log_append_time == sample.attributes.has_log_append_time
        assert batch.delete_horizon_ms == sample.attributes.delete_horizon_ms
        assert {name: getattr(batch, name) for name in HEADER_FIELDS} == HEADER_FIELDS
        assert batch.records() == sample.records
        assert list(batch) == sample.records


def test_uncompressed_batch_with_create_times_is_encoded_as_by_kafka(kafka_samples):
    uncompressed = [sample for sample in kafka_samples if sample.codec is Compression.NONE]
    with_create_times = [sample for sample in uncompressed if not sample.attributes.has_log_append_time]
    for sample in with_create_times:
        encoded = encode_batch(
            sample.records,
            base_offset=BASE_OFFSET,
            transactional=sample.attributes.transactional,
            delete_horizon_ms=sample.attributes.delete_horizon_ms,
            **HEADER_FIELDS,
        )
        assert encoded == sample.data


def test_compression_is_reported_as_unsupported_exactly_if_kafka_cannot_read_it(kafka_tools: GetKafkaTools) -> None:
    rng = random.Random(f"{SEED} framing")
    batches = [data for data, _ in compression_samples.BATCHES.values()]
    batches += compression_samples.READ_ONLY_BY_KAFKA.values()
    batches += [compression_samples.draw_framing(rng) for _ in range(500 * ROUNDS)]
    results = run_java(kafka_tools(NEWEST), PROGRAM, (f"read {data.hex()}" for data in batches))
    unreadable = {data for data, result in zip(batches, results, strict=True) if result.startswith(REJECTED)}
    unsupported = {data for data in batches if describe_unsupported_compression(decode_batch(data, legacy=True))}
    assert unsupported == unreadable, f"KAFKAPROTO_SEED={SEED}"
