"""Tests reading the batches that the disk log no longer keeps in memory. ``len(log)`` counts those that it keeps.

Each batch of the helpers has one record, and so one offset. Opening the log again simulates a restart.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.records.batch import RecordBatch, iter_batches
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import BatchFile
from mockcontroller.storage import disk_log
from mockcontroller.storage.disk_log import DiskLog
from tests.mock.storage.disk_logs import append, build_batch, open_log


@pytest.fixture
def long_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[DiskLog, list[Batch]]:
    """A log that has evicted most of its 100 batches from memory, and those batches."""
    monkeypatch.setattr(disk_log, "REMEMBERED_BATCHES", 8)
    log = open_log(tmp_path, segment_bytes=1000)
    batches = []
    for controller_id in range(100):
        batches += append(log, build_batch(controller_id))
        if controller_id % 3 == 0:
            log.flush()
    return log, batches


def test_evicted_batches_are_read_back_from_any_offset(long_log) -> None:
    log, batches = long_log
    batches_in_memory = len(log)
    assert batches_in_memory < 20
    assert list(log) == batches
    for start, end in ((0, 100), (3, 50), (85, 99), (99, 100), (100, 100)):
        assert list(log.between(start, end)) == batches[start:end]


def test_log_can_be_truncated_at_an_evicted_batch(long_log) -> None:
    log, batches = long_log
    log.truncate(40)
    assert log.end_offset == 40
    assert list(log) == batches[:40]
    assert append(log, build_batch(7))[0].base_offset == 40


def test_unflushed_batches_are_never_evicted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(disk_log, "REMEMBERED_BATCHES", 4)
    log = open_log(tmp_path)
    batches = append(log, *map(build_batch, range(50)))
    assert list(log.between(0, 50)) == batches
    log.flush()
    append(log, build_batch(50))
    assert len(log) == 4


def fetch_offsets(log: DiskLog, max_bytes: int, offset: int = 0) -> list[int]:
    """Read the log from ``offset`` in fetches of ``max_bytes``, and return the base offsets of its batches."""
    offsets: list[int] = []
    end = log.end_offset
    while offset < end:
        data = log.read(offset, end, max_bytes, log.codec)
        # Batches in memory come as bytes, and batches on the disk as a function that reads them.
        batches = list(iter_batches(data if isinstance(data, bytes) else data()))
        assert batches, offset
        offsets += [batch.base_offset for batch in batches]
        offset = batches[-1].last_offset + 1
    return offsets


@pytest.mark.parametrize("max_bytes", [1, 400, 1_000_000])
def test_old_batches_are_fetched_from_the_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, max_bytes: int
) -> None:
    """Fetches cross segment boundaries and continue into memory, also after the end was rewritten."""
    monkeypatch.setattr(disk_log, "REMEMBERED_BATCHES", 4)
    log = open_log(tmp_path, segment_bytes=500)
    for controller_id in range(30):
        append(log, build_batch(controller_id))
        log.flush()
    assert len(log_segments(log.partition)) > 3
    assert callable(log.read(0, 30, max_bytes, log.codec)), "the first batch must come from the disk"
    assert fetch_offsets(log, max_bytes) == list(range(30))

    reopened = open_log(tmp_path, segment_bytes=500)
    assert fetch_offsets(reopened, max_bytes, offset=7) == list(range(7, 30))
    reopened.truncate(25)
    append(reopened, *map(build_batch, range(5)), epoch=2)
    reopened.flush()
    assert fetch_offsets(reopened, max_bytes) == list(range(30))


def test_sequential_fetches_do_not_reread_earlier_batches(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(50)))
    log.flush()
    reopened = open_log(tmp_path)
    reads: list[int] = []

    class CountingBatchFile(BatchFile):
        def read(self) -> RecordBatch | None:
            reads.append(self.position)
            return super().read()

    monkeypatch.setattr(disk_log, "BatchFile", CountingBatchFile)
    assert fetch_offsets(reopened, max_bytes=1) == list(range(50))
    # Each fetch reads its batch, and at most the next one.
    assert len(reads) <= 2 * 50


def test_deleted_segment_reads_as_empty(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(3)))
    log.flush()
    reopened = open_log(tmp_path)
    for path in log_segments(log.partition):
        path.unlink()
    max_bytes = 1_000
    read = reopened.read(0, reopened.end_offset, max_bytes, reopened.codec)
    assert callable(read)
    assert read() == b""
