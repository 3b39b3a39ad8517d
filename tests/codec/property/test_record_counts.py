"""Tests ``count_records``, which is in C if the extension is built, and its Python equivalent ``_count_records``."""

import random

from kafkaproto.records import backend
from tests.support.codec.random_messages import random_damage
from tests.support.codec.traffic import build_batch
from tests.support.seeding import ROUNDS, SEED

RECORDS_PER_BATCH = 2
BATCH_COUNT = 3
BATCHES = build_batch(records=RECORDS_PER_BATCH, size=1) * BATCH_COUNT
START_POSITION = 0


def test_record_count_covers_all_intact_batches():
    count, end = backend.count_records(BATCHES, START_POSITION)
    assert count == RECORDS_PER_BATCH * BATCH_COUNT
    assert end == len(BATCHES)


def test_record_count_matches_the_python_one_on_damaged_batches():
    rng = random.Random(SEED)
    for _ in range(2000 * ROUNDS):
        damaged = random_damage(rng, BATCHES)
        assert backend.count_records(damaged, START_POSITION) == backend._count_records(damaged, START_POSITION), SEED
