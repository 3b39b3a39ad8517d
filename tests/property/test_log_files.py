"""Bare batches, compression framing and producer files are read or reported, however they are damaged."""

import random

import pytest

from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.records import BatchError, decode_batch, iter_batches
from kafkaproto.records.compression_support import describe_unsupported_compression
from kafkaproto.records.errors import LogError
from kafkaproto.records.producer_files import read_producer_snapshot, read_transaction_index
from tests.seeding import SEED
from tests.unit.records.compression_samples import BATCHES, random_framing, wrap
from tests.unit.records.producer_samples import build_aborted_transaction, build_snapshot, random_producer
from tests.unit.records.samples import RECORDS_AT

from .random_messages import BUNDLED, ROUNDS, random_damage


def is_readable(data):
    """Whether Kafka can read all of it, judged without an explanation."""
    try:
        for batch in iter_batches(data, legacy=True):
            batch.records()
            if describe_unsupported_compression(batch):
                return False
    except BatchError:
        return False
    return True


def test_bare_batches_have_an_error_exactly_if_they_are_unreadable():
    source = random.Random(SEED)
    samples = [data for data, _ in BATCHES.values()]
    for _ in range(600 * ROUNDS):
        whole = b"".join(source.choices(samples, k=source.randrange(1, 3)))
        assert starts_with_batch(whole)
        assert resembles_batch(whole)
        data = random_damage(source, whole)
        assert resembles_batch(data) or not starts_with_batch(data) or data[:16] != whole[:16], (SEED, data.hex())
        explanation = explain_batches(BUNDLED, data)
        assert b"".join(row.raw for row in explanation.rows) + explanation.rest == data, (SEED, data.hex())
        assert (explanation.fault is None) == is_readable(data), (SEED, data.hex())


def test_damaged_framing_has_an_error_exactly_if_it_is_unreadable():
    source = random.Random(SEED)
    for _ in range(1000 * ROUNDS):
        batch = decode_batch(random_framing(source))
        data = wrap(batch.compression, random_damage(source, batch.raw[RECORDS_AT:]))
        reason = describe_unsupported_compression(decode_batch(data))
        assert not reason or reason.startswith("Kafka "), (SEED, data.hex())
        assert (explain_batches(BUNDLED, data).fault is None) == is_readable(data), (SEED, data.hex())


def test_a_producer_snapshot_is_read_exactly_or_rejected(tmp_path):
    source = random.Random(SEED)
    path = tmp_path / "snapshot"
    for _ in range(300 * ROUNDS):
        producers = [random_producer(source) for _ in range(source.randrange(4))]
        data = build_snapshot(producers)
        path.write_bytes(data)
        entries = read_producer_snapshot(path).producers
        assert [tuple(getattr(entry, name) for name in entry.FIELDS) for entry in entries] == producers, SEED
        damaged = random_damage(source, data)
        if damaged != data:
            path.write_bytes(damaged)
            with pytest.raises(LogError):
                read_producer_snapshot(path)


def test_a_transaction_index_accounts_for_every_byte(tmp_path):
    source = random.Random(SEED)
    path = tmp_path / "index"
    for _ in range(300 * ROUNDS):
        entries = [build_aborted_transaction(*source.sample(range(2**40), 4)) for _ in range(source.randrange(4))]
        data = random_damage(source, b"".join(entries))
        path.write_bytes(data)
        rebuilt = b""
        valid_bytes = len(data)
        try:
            for version, entry in read_transaction_index(path):
                rebuilt += build_aborted_transaction(*(getattr(entry, name) for name in entry.FIELDS), version)
        except LogError as error:
            valid_bytes = error.position
        assert rebuilt == data[:valid_bytes], SEED
