"""Tests that record batches and their compression framing are read or reported, however they are damaged."""

import random

from kafkaproto.contents.bare_batches import explain_batches, resembles_batch, starts_with_batch
from kafkaproto.records import BatchError, decode_batch, iter_batches
from kafkaproto.records.batch import MAGIC_AT
from kafkaproto.records.compression_support import describe_unsupported_compression
from tests.support.codec.compression_samples import BATCHES, draw_framing, wrap
from tests.support.codec.random_messages import BUNDLED, random_damage
from tests.support.codec.record_samples import RECORDS_AT
from tests.support.seeding import ROUNDS, SEED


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


def iter_damaged_batches():
    """Yield one or two intact batches, together with a damaged copy of their bytes."""
    rng = random.Random(SEED)
    samples = [data for data, _ in BATCHES.values()]
    for _ in range(600 * ROUNDS):
        intact = b"".join(rng.choices(samples, k=rng.randrange(1, 3)))
        yield intact, random_damage(rng, intact)


def test_both_detectors_recognize_intact_batches():
    for intact, _ in iter_damaged_batches():
        assert starts_with_batch(intact)
        assert resembles_batch(intact)


def test_detected_batch_also_resembles_one_if_it_is_intact_before_the_magic_byte():
    for intact, damaged in iter_damaged_batches():
        if starts_with_batch(damaged) and damaged[:MAGIC_AT] == intact[:MAGIC_AT]:
            assert resembles_batch(damaged), (SEED, damaged.hex())


def test_explanation_of_damaged_batches_covers_every_byte_and_reports_any_error():
    for _, damaged in iter_damaged_batches():
        check_explanation(damaged)


def test_damaged_framing_has_an_error_exactly_if_it_is_unreadable():
    rng = random.Random(SEED)
    for _ in range(1000 * ROUNDS):
        batch = decode_batch(draw_framing(rng))
        data = wrap(batch.compression, random_damage(rng, batch.raw[RECORDS_AT:]))
        reason = describe_unsupported_compression(decode_batch(data))
        # A reason describes what Kafka does, as in "Kafka rejects an LZ4 frame with linked blocks".
        assert not reason or reason.startswith("Kafka "), (SEED, data.hex())
        has_no_error = explain_batches(BUNDLED, data).fault is None
        assert has_no_error == is_readable(data), (SEED, data.hex())
