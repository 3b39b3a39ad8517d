"""Producer snapshots and transaction indexes, built without the codec."""

import struct
from typing import NamedTuple

from crc32c import crc32c

ABSENT = -1
"""Kafka's value for a missing sequence, offset, timestamp or epoch."""

SNAPSHOT_NAME = f"{5:020}.snapshot"
INDEX_NAME = f"{0:020}.txnindex"

BROKER_SNAPSHOT = bytes.fromhex(
    "0001 1107cd13 00000001"  # version, checksum, number of producers
    "0000000000000000 0000 00000002 0000000000000003 00000000 000001a2ac7adda5 00000000"  # one ProducerEntry
    "ffffffffffffffff"  # its last field: no open transaction
)
"""Written by a broker after an aborted transaction."""

_PRODUCER_ENTRY_LAYOUT = struct.Struct(">qhiqiqiq")


class ProducerEntry(NamedTuple):
    """The state of a producer, in the order of a snapshot. By default it has no last batch and no open transaction."""

    producer_id: int
    epoch: int = 0
    last_sequence: int = ABSENT
    last_offset: int = ABSENT
    offset_delta: int = 0
    timestamp: int = ABSENT
    coordinator_epoch: int = ABSENT
    transaction_first_offset: int = ABSENT


class DamagedFile(NamedTuple):
    """A file that cannot be read, and the start of the error that ``dump-log`` reports for it."""

    name: str
    data: bytes
    error_prefix: str


def build_snapshot(producers, version=1, trailing=b""):
    """Build a producer snapshot with a valid checksum, which also covers the ``trailing`` bytes."""
    entries = b"".join(_PRODUCER_ENTRY_LAYOUT.pack(*producer) for producer in producers)
    body = struct.pack(">i", len(producers)) + entries + trailing
    return struct.pack(">hI", version, crc32c(body)) + body


def build_aborted_transaction(producer_id=0, first_offset=3, last_offset=4, last_stable_offset=5, version=0):
    """Build one entry of a transaction index."""
    return struct.pack(">hqqqq", version, producer_id, first_offset, last_offset, last_stable_offset)


def draw_producer(rng):
    """Draw a producer with or without a last batch and an open transaction. Its sequences may wrap around."""
    offset = rng.randrange(2**40)
    producer = ProducerEntry(
        last_offset=offset,
        last_sequence=rng.choice([0, 1, 7, 2**31 - 1]),
        offset_delta=rng.choice([0, 3, 500]),
        transaction_first_offset=rng.choice([ABSENT, 0, offset]),
        timestamp=rng.choice([ABSENT, 2**40]),
        coordinator_epoch=rng.choice([ABSENT, 9]),
        producer_id=rng.randrange(2**62),
        epoch=rng.randrange(2**15),
    )
    without_batch = producer._replace(last_sequence=ABSENT, last_offset=ABSENT, offset_delta=0)
    return rng.choice([producer, without_batch])


OPEN_PRODUCER = ProducerEntry(
    producer_id=7,
    epoch=1,
    last_sequence=10,
    last_offset=100,
    offset_delta=3,
    timestamp=555,
    coordinator_epoch=2,
    transaction_first_offset=90,
)
"""A producer with an open transaction."""

# A snapshot has its version at byte 0, its checksum at byte 2, and the last field of its first producer at byte 48.
# An index consists of entries of 34 bytes, each of which starts with its version.
DAMAGED = {
    "empty snapshot": DamagedFile(SNAPSHOT_NAME, b"", "at byte 0: version"),
    "snapshot version": DamagedFile(SNAPSHOT_NAME, build_snapshot([OPEN_PRODUCER], version=2), "at byte 0: version"),
    "snapshot checksum": DamagedFile(SNAPSHOT_NAME, BROKER_SNAPSHOT[:-1] + b"\0", "at byte 2: the checksum"),
    "truncated snapshot": DamagedFile(
        SNAPSHOT_NAME, BROKER_SNAPSHOT[:-3], "at byte 48: producer_entries[0].current_txn"
    ),
    "index version": DamagedFile(INDEX_NAME, build_aborted_transaction(version=1), "at byte 0: version"),
    "truncated index": DamagedFile(
        INDEX_NAME, (build_aborted_transaction() * 2)[:-1], "at byte 34: an entry of 34 bytes"
    ),
}
