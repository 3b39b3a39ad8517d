"""Compares reading and writing of record batches with Kafka 4.4.0's classes, for every compression (K3, K5)."""

from __future__ import annotations

import random

import pytest

from kafkaproto.records import Compression, decode_batch, encode_batch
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


def test_each_compression_that_kafka_writes_is_read(kafka_tools: GetKafkaTools) -> None:
    print(f"KAFKAPROTO_SEED={SEED}")
    rng = random.Random(f"{SEED} written by Kafka")
    # The flags of Batches.java: transactional (t), delete horizon (h), log append time (a).
    cases = [
        (codec, flags, draw_records(rng))
        for codec in CODECS
        for flags in ("-", "t", "th", "a")
        for _ in range(4 * ROUNDS)
    ]
    commands = [f"write {codec.name.lower()} {flags} {format_records(records)}" for codec, flags, records in cases]
    results = run_java(kafka_tools("4.4.0"), PROGRAM, commands)
    for (codec, flags, records), result in zip(cases, results, strict=True):
        assert not result.startswith("error"), result
        data = bytes.fromhex(result)
        batch = decode_batch(data)
        transactional = "t" in flags
        has_append_time = "a" in flags
        horizon = DELETE_HORIZON_MS if "h" in flags else None
        assert batch.compression is codec
        assert batch.is_transactional == transactional
        assert batch.has_log_append_time == has_append_time
        assert batch.delete_horizon_ms == horizon
        assert {name: getattr(batch, name) for name in HEADER_FIELDS} == HEADER_FIELDS
        if has_append_time:
            for record in records:
                record.timestamp = LOG_APPEND_TIME_MS
        assert batch.records() == records
        assert list(batch) == records
        if codec is Compression.NONE and not has_append_time:
            # Without compression, our encoder must produce identical bytes.
            assert data == encode_batch(
                records, base_offset=100, transactional=transactional, delete_horizon_ms=horizon, **HEADER_FIELDS
            )


def test_compression_is_called_unsupported_exactly_if_kafka_cannot_read_it(kafka_tools: GetKafkaTools) -> None:
    rng = random.Random(f"{SEED} framing")
    batches = [data for data, _ in compression_samples.BATCHES.values()]
    batches += [compression_samples.draw_framing(rng) for _ in range(500 * ROUNDS)]
    results = run_java(kafka_tools("4.4.0"), PROGRAM, (f"read {data.hex()}" for data in batches))
    for data, result in zip(batches, results, strict=True):
        reason = describe_unsupported_compression(decode_batch(data, legacy=True))
        assert bool(reason) == result.startswith("error"), (SEED, data.hex(), reason, result)
