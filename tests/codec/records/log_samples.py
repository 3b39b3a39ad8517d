"""Writes and reads logs whose batches have two records each, and so the base offsets 0, 2, 4 and so on."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.records import Record, encode_batch
from kafkaproto.records.log import read_log
from tests.support.log_writer import LogWriter

TWO_RECORDS = encode_batch([Record(b"one"), Record(b"two", offset=1)])


def write_log(directory: Path, batch_count: int = 3, *, segment_bytes: int = 2**30) -> Path:
    with LogWriter(directory, segment_bytes=segment_bytes) as log:
        for index in range(batch_count):
            assert log.append(TWO_RECORDS, leader_epoch=1) == 2 * index
    return directory


def read_base_offsets(directory: Path, start: int = 0) -> list[int]:
    return [batch.base_offset for batch in read_log(directory, start)]
