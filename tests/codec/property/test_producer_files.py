"""Tests that producer snapshots and transaction indexes are read or rejected, however they are damaged."""

import random

import pytest

from kafkaproto.records.errors import LogError
from kafkaproto.records.producer_files import read_producer_snapshot, read_transaction_index
from tests.support.codec.producer_samples import build_aborted_transaction, build_snapshot, draw_producer
from tests.support.codec.random_messages import random_damage
from tests.support.seeding import ROUNDS, SEED


def get_field_values(struct):
    return tuple(getattr(struct, name) for name in struct.FIELDS)


def iter_snapshots():
    """Yield random producers, their snapshot, and a damaged copy of it."""
    rng = random.Random(SEED)
    for _ in range(300 * ROUNDS):
        producers = [draw_producer(rng) for _ in range(rng.randrange(4))]
        data = build_snapshot(producers)
        yield producers, data, random_damage(rng, data)


def test_intact_snapshot_gives_its_producers(tmp_path):
    path = tmp_path / "snapshot"
    for producers, intact, _ in iter_snapshots():
        path.write_bytes(intact)
        entries = read_producer_snapshot(path).producers
        assert [get_field_values(entry) for entry in entries] == producers, SEED


def test_any_change_to_a_snapshot_is_rejected(tmp_path):
    path = tmp_path / "snapshot"
    for _, intact, damaged in iter_snapshots():
        if damaged != intact:
            path.write_bytes(damaged)
            with pytest.raises(LogError):
                read_producer_snapshot(path)


def draw_aborted_transaction(rng):
    producer_id, first_offset, last_offset, last_stable_offset = rng.sample(range(2**40), k=4)
    return build_aborted_transaction(producer_id, first_offset, last_offset, last_stable_offset)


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
        entries = [draw_aborted_transaction(rng) for _ in range(rng.randrange(4))]
        data = random_damage(rng, b"".join(entries))
        path.write_bytes(data)
        rebuilt, valid_bytes = rebuild_transaction_index(path)
        assert rebuilt == data[:valid_bytes], SEED
