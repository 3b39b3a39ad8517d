"""Compares reading and writing of record batches with Kafka 4.4.0's classes, for every compression (K3, K5)."""

from __future__ import annotations

import random
from dataclasses import dataclass

import pytest

from kafkaproto.records import Compression, Record, decode_batch, encode_batch
from kafkaproto.records.compression_support import describe_unsupported_compression
from mockcontroller.testing.plugin import GetKafkaTools
from tests.differential.asking import REJECTED_BY_BOTH, SAME, compare
from tests.differential.batches import CODECS, KNOWN_DIFFERENCES, draw_cases, draw_records, format_records
from tests.interop.java_programs import run_java
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED
from tests.unit.records import compression_samples

pytestmark = pytest.mark.interop

PROGRAM = "Batches.java"
DRAWS_PER_ROUND = 15
MIN_OUTCOMES = {"batch damaged anywhere": 12, "batches in a row": 12, "damaged header": 1, "damaged records": 4}
"""For each kind of damage, how many cases per round both sides must accept, and how many both must reject."""

# The values that Batches.java writes.
HEADER_FIELDS = {"leader_epoch": 9, "producer_id": 7, "producer_epoch": 3, "base_sequence": 11}
DELETE_HORIZON_MS = 5
LOG_APPEND_TIME_MS = 77


def test_batches_are_read_as_kafka_reads_them(kafka_tools: GetKafkaTools) -> None:
    draw_indexes = range(DRAWS_PER_ROUND * ROUNDS)
    cases = (case for index in draw_indexes for case in draw_cases(random.Random(f"{SEED} batches {index}")))
    tally = compare(kafka_tools("4.4.0"), PROGRAM, cases, KNOWN_DIFFERENCES)
    assert tally["batch", SAME] == len(CODECS) * len(draw_indexes)
    assert tally["header key of any bytes", SAME] == len(draw_indexes)
    for subject, minimum in MIN_OUTCOMES.items():
        assert tally[subject, SAME] >= minimum * ROUNDS, subject
        assert tally[subject, REJECTED_BY_BOTH] >= minimum * ROUNDS, subject


@dataclass(frozen=True)
class Attributes:
    """The ``flags`` argument of Batches.java, and the batch attributes that it selects."""

    flags: str
    transactional: bool = False
    delete_horizon_ms: int | None = None
    has_log_append_time: bool = False


ATTRIBUTES = (
    Attributes("-"),
    Attributes("t", transactional=True),
    Attributes("th", transactional=True, delete_horizon_ms=DELETE_HORIZON_MS),
    Attributes("a", has_log_append_time=True),
)


@dataclass
class Sample:
    """The content of a batch, and Kafka's encoding of it in ``data``."""

    codec: Compression
    attributes: Attributes
    records: list[Record]
    data: bytes = b""

    def format_command(self):
        return f"write {self.codec.name.lower()} {self.attributes.flags} {format_records(self.records)}"

    def apply_log_append_time(self):
        if self.attributes.has_log_append_time:
            for record in self.records:
                record.timestamp = LOG_APPEND_TIME_MS


@pytest.fixture(scope="module")
def kafka_samples(kafka_tools):
    """Random batches that Kafka wrote, with every compression and each entry of ATTRIBUTES."""
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} written by Kafka")
    samples = [
        Sample(codec, attributes, draw_records(rng))
        for codec in CODECS
        for attributes in ATTRIBUTES
        for _ in range(4 * ROUNDS)
    ]
    results = run_java(kafka_tools("4.4.0"), PROGRAM, [sample.format_command() for sample in samples])
    for sample, result in zip(samples, results, strict=True):
        assert not result.startswith("error"), result
        sample.data = bytes.fromhex(result)
        sample.apply_log_append_time()
    return samples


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
            base_offset=100,
            transactional=sample.attributes.transactional,
            delete_horizon_ms=sample.attributes.delete_horizon_ms,
            **HEADER_FIELDS,
        )
        assert encoded == sample.data


def test_compression_is_called_unsupported_exactly_if_kafka_cannot_read_it(kafka_tools: GetKafkaTools) -> None:
    rng = random.Random(f"{SEED} framing")
    batches = [data for data, _ in compression_samples.BATCHES.values()]
    batches += [compression_samples.draw_framing(rng) for _ in range(500 * ROUNDS)]
    results = run_java(kafka_tools("4.4.0"), PROGRAM, (f"read {data.hex()}" for data in batches))
    unreadable = {data for data, result in zip(batches, results, strict=True) if result.startswith("error")}
    unsupported = {data for data in batches if describe_unsupported_compression(decode_batch(data, legacy=True))}
    assert unsupported == unreadable, f"KAFKAPROTO_SEED={SEED}"
