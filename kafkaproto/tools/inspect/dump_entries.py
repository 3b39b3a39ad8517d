"""Reads the entries of indexes and producer snapshots, with the field names of Kafka's ``kafka-dump-log``."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from kafkaproto.records.indexes import read_index, read_time_index
from kafkaproto.records.producer_files import (
    PRODUCER_SNAPSHOT_SUFFIX,
    TRANSACTION_INDEX_SUFFIX,
    compute_first_sequence,
    read_producer_snapshot,
    read_transaction_index,
)
from kafkaproto.records.segment import INDEX_SUFFIX, TIME_INDEX_SUFFIX
from kafkaproto.tools.inspect.dump_files import Omissions
from kafkaproto.tools.inspect.dump_output import OPEN_TRANSACTION, Entry


def _read_offsets(path: Path, omissions: Omissions) -> Iterator[Entry]:
    return (entry._asdict() for entry in read_index(path))


def _read_timestamps(path: Path, omissions: Omissions) -> Iterator[Entry]:
    return (entry._asdict() for entry in read_time_index(path))


def _read_aborted_transactions(path: Path, omissions: Omissions) -> Iterator[Entry]:
    for version, transaction in read_transaction_index(path):
        yield {
            "version": version,
            "producerId": transaction.producer_id,
            "firstOffset": transaction.first_offset,
            "lastOffset": transaction.last_offset,
            "lastStableOffset": transaction.last_stable_offset,
        }


def _read_producers(path: Path, omissions: Omissions) -> Iterator[Entry]:
    state = read_producer_snapshot(path)
    for producer in state.producers:
        has_open_transaction = producer.current_txn_first_offset >= 0
        open_transaction_offset = producer.current_txn_first_offset if has_open_transaction else None
        entry = {
            "producerId": producer.producer_id,
            "producerEpoch": producer.epoch,
            "coordinatorEpoch": producer.coordinator_epoch,
            OPEN_TRANSACTION: open_transaction_offset,
            "lastTimestamp": producer.timestamp,
        }
        # A producer that has written only a transaction marker has no last batch.
        if producer.last_offset >= 0:
            entry |= {
                "firstSequence": compute_first_sequence(producer),
                "lastSequence": producer.last_sequence,
                "lastOffset": producer.last_offset,
                "offsetDelta": producer.offset_delta,
                "timestamp": producer.timestamp,
            }
        yield entry
    omissions.skip_bytes(path, state.trailing, "after the last producer")


ENTRY_READERS: Mapping[str, Callable[[Path, Omissions], Iterator[Entry]]] = {
    INDEX_SUFFIX: _read_offsets,
    TIME_INDEX_SUFFIX: _read_timestamps,
    TRANSACTION_INDEX_SUFFIX: _read_aborted_transactions,
    PRODUCER_SNAPSHOT_SUFFIX: _read_producers,
}
"""The reader of each file type, by file name suffix. A reader reports the bytes that it skips to the ``Omissions``."""
