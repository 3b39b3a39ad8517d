"""``dump-log`` shows producer snapshots and transaction indexes as Kafka 4.4.0's tool does."""

import random
from typing import NamedTuple

import pytest

from kafkaproto.tools.inspect import dump_log
from tests.property.random_messages import ROUNDS, random_damage
from tests.seeding import SEED
from tests.unit.records.producer_samples import (
    BROKER_SNAPSHOT,
    DAMAGED,
    INDEX_NAME,
    SNAPSHOT_NAME,
    build_aborted_transaction,
    build_snapshot,
    draw_producer,
)

from .resident_tools import resident_tools


class Dump(NamedTuple):
    exit_code: int
    stdout: str
    stderr: str


@pytest.fixture
def dump_with_both(kafka_tools, tmp_path, capsys):
    """Return a function that dumps a file with our tool and with Kafka's."""
    with resident_tools(kafka_tools("4.4.0")) as run:

        def dump(name, data):
            path = tmp_path / name
            path.write_bytes(data)
            exit_code = dump_log.main([str(path)])
            our_dump = Dump(exit_code, *capsys.readouterr())
            kafka_dump = Dump(*run("org.apache.kafka.tools.DumpLogSegments", "--files", path))
            return our_dump, kafka_dump

        yield dump


def test_valid_files_have_the_same_lines(dump_with_both):
    rng = random.Random(SEED)
    producers = [draw_producer(rng) for _ in range(200 * ROUNDS)]
    transactions = [build_aborted_transaction(*rng.sample(range(2**40), 4)) for _ in range(200 * ROUNDS)]
    files = {
        SNAPSHOT_NAME: [BROKER_SNAPSHOT, build_snapshot([]), build_snapshot(producers, trailing=b"x")],
        INDEX_NAME: [b"", b"".join(transactions)],
    }
    for name, contents in files.items():
        for data in contents:
            our_dump, kafka_dump = dump_with_both(name, data)
            assert our_dump.exit_code == kafka_dump.exit_code, SEED
            assert our_dump.stdout == kafka_dump.stdout, SEED


def check_exit_code_agrees(*, our_dump, kafka_dump, context):
    """Kafka exits with 0 after an error in a snapshot, and silently ignores an index's truncated last entry."""
    kafka_rejects = kafka_dump.exit_code != 0 or kafka_dump.stderr != ""
    is_truncated_index = "an entry of 34 bytes" in our_dump.stderr
    assert our_dump.exit_code == (1 if kafka_rejects or is_truncated_index else 0), context


def check_output_agrees(*, our_dump, kafka_dump, context):
    if kafka_dump.exit_code == 0:
        assert our_dump.stdout == kafka_dump.stdout, context
    else:
        # At an invalid index entry Kafka prints nothing, and we have printed the earlier ones.
        assert our_dump.stdout.startswith(kafka_dump.stdout), context


def test_damaged_files_are_rejected_when_kafka_rejects_them(dump_with_both):
    rng = random.Random(SEED)
    valid = {SNAPSHOT_NAME: BROKER_SNAPSHOT, INDEX_NAME: build_aborted_transaction() * 3}
    files = [(name, data) for name, data, _ in DAMAGED.values()]
    files += [(name, random_damage(rng, data)) for name, data in valid.items() for _ in range(60 * ROUNDS)]
    for name, data in files:
        our_dump, kafka_dump = dump_with_both(name, data)
        context = (SEED, data.hex())
        check_exit_code_agrees(our_dump=our_dump, kafka_dump=kafka_dump, context=context)
        check_output_agrees(our_dump=our_dump, kafka_dump=kafka_dump, context=context)
