"""Tests that bare batches, compression framing and producer files are read or reported, however they are damaged."""

import random

import pytest

from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.records import BatchError, decode_batch, iter_batches
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import LogError
from kafkaproto.records.producer_files import read_producer_snapshot, read_transaction_index
from tests.seeding import SEED
from tests.unit.records.compression_samples import BATCHES, draw_framing, wrap
from tests.unit.records.producer_samples import build_aborted_transaction, build_snapshot, draw_producer
from tests.unit.records.samples import RECORDS_AT

from .random_messages import BUNDLED, ROUNDS, random_damage

MAGIC_OFFSET = 16


def get_field_values(struct):
    return tuple(getattr(struct, name) for name in struct.FIELDS)


def is_readable(data):
    """Return whether Kafka can read all batches, without using `explain_batches`."""
    try:
        for batch in iter_batches(data, legacy=True):
            batch.records()
            if describe_unsupported_compression(batch):
                return False
    except BatchError:
        return False
    return True


def check_explanation(data):
    """Check that the explanation covers every byte, and has an error exactly if the batches are unreadable."""
    explanation = explain_batches(BUNDLED, data)
    assert b"".join(row.raw for row in explanation.rows) + explanation.rest == data, (SEED, data.hex())
    has_no_error = explanation.fault is None
    assert has_no_error == is_readable(data), (SEED, data.hex())


def check_recognition(*, intact, damaged):
    """Check that both detectors accept intact batches, and agree on a batch whose first bytes are intact."""
    assert starts_with_batch(intact)
    assert resembles_batch(intact)
    if starts_with_batch(damaged) and damaged[:MAGIC_OFFSET] == intact[:MAGIC_OFFSET]:
        assert resembles_batch(damaged), (SEED, damaged.hex())


def test_damaged_batches_are_recognized_and_explained():
    rng = random.Random(SEED)
    samples = [data for data, _ in BATCHES.values()]
    for _ in range(600 * ROUNDS):
        intact = b"".join(rng.choices(samples, k=rng.randrange(1, 3)))
        damaged = random_damage(rng, intact)
        check_recognition(intact=intact, damaged=damaged)
        check_explanation(damaged)


def test_damaged_framing_has_an_error_exactly_if_it_is_unreadable():
    rng = random.Random(SEED)
    for _ in range(1000 * ROUNDS):
        batch = decode_batch(draw_framing(rng))
        data = wrap(batch.compression, random_damage(rng, batch.raw[RECORDS_AT:]))
        reason = describe_unsupported_compression(decode_batch(data))
        assert not reason or reason.startswith("Kafka "), (SEED, data.hex())
        assert (explain_batches(BUNDLED, data).fault is None) == is_readable(data), (SEED, data.hex())


def test_producer_snapshot_is_read_exactly_or_rejected(tmp_path):
    rng = random.Random(SEED)
    path = tmp_path / "snapshot"
    for _ in range(300 * ROUNDS):
        producers = [draw_producer(rng) for _ in range(rng.randrange(4))]
        data = build_snapshot(producers)
        path.write_bytes(data)
        entries = read_producer_snapshot(path).producers
        assert [get_field_values(entry) for entry in entries] == producers, SEED
        damaged = random_damage(rng, data)
        if damaged != data:
            path.write_bytes(damaged)
            with pytest.raises(LogError):
                read_producer_snapshot(path)


def rebuild_transaction_index(path):
    """Return the readable entries, encoded again, and the position at which reading ended."""
    rebuilt = b""
    try:
        for version, entry in read_transaction_index(path):
            rebuilt += build_aborted_transaction(*get_field_values(entry), version)
    except LogError as error:
        return rebuilt, error.position
    return rebuilt, path.stat().st_size


def test_transaction_index_accounts_for_every_byte(tmp_path):
    rng = random.Random(SEED)
    path = tmp_path / "index"
    for _ in range(300 * ROUNDS):
        entries = [build_aborted_transaction(*rng.sample(range(2**40), 4)) for _ in range(rng.randrange(4))]
        data = random_damage(rng, b"".join(entries))
        path.write_bytes(data)
        rebuilt, valid_bytes = rebuild_transaction_index(path)
        assert rebuilt == data[:valid_bytes], SEED
