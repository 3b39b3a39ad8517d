"""The C codec and the Python code must give the same results and errors for record batches."""

import random
from functools import partial

import pytest

from kafkaproto.errors import KafkaProtoError
from kafkaproto.records import (
    Compression,
    Header,
    Record,
    batch,
    batch_builder,
    decode_batch,
    encode_batch,
    iter_batches,
    record_decoder,
)
from tests.support.codec.random_messages import random_damage
from tests.support.codec.record_samples import RECORDS_AT, seal
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.skipif(batch.IN_C is None, reason="the codec in C was not built, or is turned off")

EDGES = [0, 1, -1, 7, *(sign * 2**bits - step for bits in (15, 31, 63) for sign in (1, -1) for step in (0, 1))]
NUMBER_OPTIONS = (
    "base_offset",
    "leader_epoch",
    "log_append_time",
    "delete_horizon_ms",
    "producer_id",
    "producer_epoch",
    "base_sequence",
)


def observe(call):
    try:
        return call()
    except KafkaProtoError as error:
        return type(error), str(error)


def check_backends_agree(call):
    in_c = observe(call)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(batch, "IN_C", None)
        patch.setattr(batch.RecordBatch, "__iter__", batch.RecordBatch._iter_in_chunks)
        patch.setattr(batch_builder, "IN_C", None)
        patch.setattr(batch, "read_records", record_decoder.read_records)
        assert observe(call) == in_c, SEED


def build_records(rng):
    def build_bytes():
        return rng.choice([None, rng.randbytes(rng.randrange(20)), b"v" * rng.choice([0, 70, 5000])])

    return [
        Record(
            build_bytes(),
            key=build_bytes(),
            headers=rng.choice([(), [Header("ü", build_bytes())], [("plain", b"tuple")]]),
            offset=7 + 2 * index,
            timestamp=rng.randrange(-1, 2**41),
        )
        for index in range(rng.randrange(5))
    ]


def read_all(data, position, **options):
    """Return each batch with its records, and the error that ends them."""
    batches = []
    error = observe(lambda: batches.extend(iter_batches(data, position, **options)))
    return error, [(found, observe(found.records), observe(partial(list, found))) for found in batches]


def test_backends_encode_alike():
    rng = random.Random(SEED)
    for _ in range(1000 * ROUNDS):
        records = build_records(rng)
        if records and rng.random() < 0.3:
            setattr(rng.choice(records), rng.choice(["offset", "timestamp"]), rng.choice(EDGES))
        options = {name: rng.choice(EDGES) for name in rng.sample(NUMBER_OPTIONS, rng.randrange(3))}
        options |= {name: rng.random() < 0.5 for name in ("transactional", "control")}
        compression = rng.choice([*Compression] * 5 + [-8, 7, 8, 9])
        check_backends_agree(
            partial(encode_batch, rng.choice([list, tuple])(records), compression=compression, **options)
        )


@pytest.mark.extended
def test_backends_decode_damaged_batches_alike():
    rng = random.Random(SEED)
    for _ in range(1000 * ROUNDS):
        intact = encode_batch(
            build_records(rng), compression=rng.choice([*Compression]), log_append_time=rng.choice([None, 900])
        )
        damaged = random_damage(rng, intact)
        if len(damaged) >= RECORDS_AT and rng.random() < 0.5:
            damaged = seal(damaged)
        data = intact + damaged + rng.choice([b"", intact])
        position = rng.choice([0, 0, len(intact), rng.choice(EDGES)])
        check_backends_agree(
            partial(read_all, data, position, verify=rng.random() < 0.5, limit=rng.choice([30, 2**20]))
        )


@pytest.mark.parametrize("name", ["base_offset", "base_timestamp", "attributes", "count"])
def test_backends_use_a_changed_field_alike(name):
    found = decode_batch(encode_batch([Record(b"value")]))
    for value in (-1, 0, 1, 7, 8, 2**40):
        setattr(found, name, value)
        check_backends_agree(found.records)


@pytest.mark.parametrize("name", ["position", "size"])
def test_c_declines_a_batch_that_is_outside_its_data(name):
    found = decode_batch(encode_batch([Record(b"value")]))
    for value in filter(None, EDGES):
        setattr(found, name, value)
        assert batch.IN_C.read_records(found) is None


@pytest.mark.parametrize("compression", Compression)
@pytest.mark.parametrize("size", [1, 5000])
def test_valid_batch_needs_no_fallback(compression, size, monkeypatch):
    monkeypatch.delattr(batch_builder, "encode_records")
    monkeypatch.delattr(batch, "batch_size")
    monkeypatch.delattr(batch, "read_records")
    records = [Record(b"v" * size, headers=[Header("name")])]

    found = decode_batch(encode_batch(records, compression=compression))

    assert list(found) == list(found.__iter__()) == found.records() == records
