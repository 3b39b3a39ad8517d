"""``dump-log`` shows producer snapshots and transaction indexes as Kafka 4.4.0's tool does."""

import random
from typing import NamedTuple

import pytest

from kafkaproto.tools.inspect import dump_log
from tests.support.codec.producer_samples import (
    BROKER_SNAPSHOT,
    DAMAGED,
    INDEX_NAME,
    SNAPSHOT_NAME,
    build_aborted_transaction,
    build_snapshot,
    draw_producer,
)
from tests.support.codec.random_messages import random_damage
from tests.support.real_kafka.resident_tools import resident_tools
from tests.support.releases import NEWEST
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.soak

ENTRY_COUNT = 200 * ROUNDS
DAMAGED_COPIES = 60 * ROUNDS
TRUNCATED_INDEX_ERROR = "an entry of 34 bytes"
"""Part of our error for an incomplete index entry, which should have an int16 version and four int64 fields."""


class Dump(NamedTuple):
    exit_code: int
    stdout: str
    stderr: str


@pytest.fixture
def dump_with_both(kafka_tools, tmp_path, capsys):
    """Return a function that dumps a file with our tool and with Kafka's."""
    with resident_tools(kafka_tools(NEWEST)) as run:

        def dump(name, data):
            path = tmp_path / name
            path.write_bytes(data)
            exit_code = dump_log.main([str(path)])
            our_dump = Dump(exit_code, *capsys.readouterr())
            kafka_dump = Dump(*run("org.apache.kafka.tools.DumpLogSegments", "--files", path))
            return our_dump, kafka_dump

        yield dump


def draw_aborted_transaction(rng):
    """Draw an index entry whose numbers mostly need more than 32 bits."""
    producer_id, first_offset, last_offset, last_stable_offset = rng.sample(range(2**40), k=4)
    return build_aborted_transaction(producer_id, first_offset, last_offset, last_stable_offset)


def test_valid_files_have_the_same_lines(dump_with_both):
    rng = random.Random(SEED)
    producers = [draw_producer(rng) for _ in range(ENTRY_COUNT)]
    transactions = [draw_aborted_transaction(rng) for _ in range(ENTRY_COUNT)]
    files = {
        "a broker's snapshot": (SNAPSHOT_NAME, BROKER_SNAPSHOT),
        "empty snapshot": (SNAPSHOT_NAME, build_snapshot([])),
        "random snapshot with a trailing byte": (SNAPSHOT_NAME, build_snapshot(producers, trailing=b"x")),
        "empty index": (INDEX_NAME, b""),
        "random index": (INDEX_NAME, b"".join(transactions)),
    }
    for case, (name, data) in files.items():
        our_dump, kafka_dump = dump_with_both(name, data)
        assert our_dump.exit_code == kafka_dump.exit_code, (case, SEED)
        assert our_dump.stdout == kafka_dump.stdout, (case, SEED)


def iter_damaged_files(rng):
    """Yield the name and contents of each damaged sample, and of randomly damaged copies of valid files."""
    for name, data, _ in DAMAGED.values():
        yield name, data
    valid_files = {SNAPSHOT_NAME: BROKER_SNAPSHOT, INDEX_NAME: build_aborted_transaction() * 3}
    for name, data in valid_files.items():
        for _ in range(DAMAGED_COPIES):
            yield name, random_damage(rng, data)


def dumps_agree(*, our_dump, kafka_dump):
    """Return whether the dumps are the same, apart from the three deliberate differences."""
    if kafka_dump.exit_code != 0:
        # At an invalid index entry Kafka prints nothing, and we have printed the earlier ones.
        return our_dump.exit_code == 1 and our_dump.stdout.startswith(kafka_dump.stdout)
    if our_dump.stdout != kafka_dump.stdout:
        return False
    if kafka_dump.stderr:
        # Kafka exits with 0 after it has reported an error in a snapshot.
        return our_dump.exit_code == 1
    if TRUNCATED_INDEX_ERROR in our_dump.stderr:
        # Kafka silently ignores a truncated last entry.
        return our_dump.exit_code == 1
    return our_dump.exit_code == 0


def test_damaged_files_are_rejected_when_kafka_rejects_them(dump_with_both):
    for name, data in iter_damaged_files(random.Random(SEED)):
        our_dump, kafka_dump = dump_with_both(name, data)
        assert dumps_agree(our_dump=our_dump, kafka_dump=kafka_dump), (SEED, data.hex())
