"""Tests how ``dump-log`` shows producer snapshots and transaction indexes.

``dump_files`` writes files and runs the command, by default on all of them.
"""

import json

import pytest

from tests.support.codec.producer_samples import (
    BROKER_SNAPSHOT,
    DAMAGED,
    INDEX_NAME,
    OPEN_PRODUCER,
    SNAPSHOT_NAME,
    ProducerEntry,
    build_aborted_transaction,
    build_snapshot,
)


def test_producer_files_are_printed_as_by_kafka(dump_files):
    """BROKER_SNAPSHOT was recorded from a real broker, and has the one producer that is expected here."""
    index = build_aborted_transaction(producer_id=0, first_offset=3, last_offset=4, last_stable_offset=5)
    exit_code, lines, err = dump_files({INDEX_NAME: index, SNAPSHOT_NAME: BROKER_SNAPSHOT})
    assert exit_code == 0
    assert err == ""
    assert lines == [
        f"Dumping {INDEX_NAME}",
        "version: 0 producerId: 0 firstOffset: 3 lastOffset: 4 lastStableOffset: 5",
        f"Dumping {SNAPSHOT_NAME}",
        (
            "producerId: 0 producerEpoch: 0 coordinatorEpoch: 0 currentTxnFirstOffset: OptionalLong.empty "
            "lastTimestamp: 1798190063013 firstSequence: 2 lastSequence: 2 lastOffset: 3 offsetDelta: 0 "
            "timestamp: 1798190063013"
        ),
    ]


def test_json_has_the_first_offset_of_an_open_transaction(dump_files):
    open_producer = OPEN_PRODUCER._replace(last_sequence=1, offset_delta=3, transaction_first_offset=90)
    snapshot = build_snapshot([open_producer, ProducerEntry(producer_id=8, timestamp=5)])
    _, lines, _ = dump_files({SNAPSHOT_NAME: snapshot}, "--format", "json", SNAPSHOT_NAME)
    open_entry, idle_entry = (json.loads(line)["entry"] for line in lines[1:])
    assert open_entry["currentTxnFirstOffset"] == 90
    assert open_entry["firstSequence"] == 2**31 - 2, "the last sequence minus the offset delta wraps around"
    assert idle_entry["currentTxnFirstOffset"] is None
    assert "lastOffset" not in idle_entry


@pytest.mark.parametrize(("name", "data", "error"), DAMAGED.values(), ids=DAMAGED)
def test_damaged_producer_file_is_an_error(dump_files, name, data, error):
    exit_code, _, err = dump_files({name: data})
    assert exit_code == 1
    assert err.startswith(f"dump-log: {name}: {error}")


def test_bytes_after_the_last_producer_are_counted(dump_files):
    exit_code, _, err = dump_files({SNAPSHOT_NAME: build_snapshot([], trailing=b"xx")})
    assert exit_code == 0
    assert "skipped 2 bytes" in err
