"""``dump-log`` shows producer snapshots and transaction indexes as Kafka 4.4.0's tool does."""

import random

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
    random_producer,
)

from .resident_tools import resident_tools


@pytest.fixture
def dump_with_both(kafka_tools, tmp_path, capsys):
    """Returns the exit code, stdout and stderr of our tool, and those of Kafka's."""
    with resident_tools(kafka_tools("4.4.0")) as run:

        def dump(name, data):
            path = tmp_path / name
            path.write_bytes(data)
            ours = dump_log.main([str(path)]), *capsys.readouterr()
            return ours, run("org.apache.kafka.tools.DumpLogSegments", "--files", path)

        yield dump


def test_valid_files_have_the_same_lines(dump_with_both):
    source = random.Random(SEED)
    producers = [random_producer(source) for _ in range(200 * ROUNDS)]
    transactions = [build_aborted_transaction(*source.sample(range(2**40), 4)) for _ in range(200 * ROUNDS)]
    files = {
        SNAPSHOT_NAME: [BROKER_SNAPSHOT, build_snapshot([]), build_snapshot(producers, trailing=b"x")],
        INDEX_NAME: [b"", b"".join(transactions)],
    }
    for name, contents in files.items():
        for data in contents:
            ours, theirs = dump_with_both(name, data)
            assert ours[:2] == theirs[:2], SEED


def test_damaged_files_are_rejected_when_kafka_rejects_them(dump_with_both):
    source = random.Random(SEED)
    valid = {SNAPSHOT_NAME: BROKER_SNAPSHOT, INDEX_NAME: build_aborted_transaction() * 3}
    files = [(name, data) for name, data, _ in DAMAGED.values()]
    files += [(name, random_damage(source, data)) for name, data in valid.items() for _ in range(60 * ROUNDS)]
    for name, data in files:
        (our_code, our_lines, our_error), (their_code, their_lines, their_error) = dump_with_both(name, data)
        # Kafka exits with 0 after an error in a snapshot, and silently ignores an index's truncated last entry.
        kafka_rejects = bool(their_code or their_error)
        assert our_code == (kafka_rejects or "an entry of 34 bytes" in our_error), (SEED, data.hex())
        # At an invalid index entry Kafka prints nothing, and we have printed the earlier ones.
        assert our_lines.startswith(their_lines) if their_code else our_lines == their_lines, (SEED, data.hex())
