"""Tests that the disk log keeps every flushed batch through crashes and disk failures (S2 in docs/dev/requirements.md).

Each batch of the helpers has one record, and so one offset. Opening the log again simulates a restart.
"""

from __future__ import annotations

import errno
import os
import random
import uuid
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.log import Batch, PendingBatch
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.records.log import log_segments
from tests.mock.storage.disk_logs import append, build_batch, open_log


def get_end_offset(batches: list[Batch]) -> int:
    return batches[-1].end_offset if batches else 0


@dataclass
class FailingDisk:
    """Allows a number of bytes and syncs, and then fails each call until it is repaired."""

    free_bytes: float = float("inf")
    remaining_syncs: float = float("inf")
    code: int = errno.ENOSPC
    real_write: Callable[[int, memoryview], int] = field(default=os.write)
    real_fsync: Callable[[int], None] = field(default=os.fsync)

    def install(self, monkeypatch: pytest.MonkeyPatch) -> FailingDisk:
        monkeypatch.setattr(os, "write", self._write)
        monkeypatch.setattr(os, "fsync", self._sync)
        return self

    def _write(self, handle: int, data: memoryview) -> int:
        if self.free_bytes <= 0:
            raise OSError(self.code, os.strerror(self.code))
        part = data[: int(min(len(data), self.free_bytes))]
        self.free_bytes -= len(part)
        return self.real_write(handle, part)

    def _sync(self, handle: int) -> None:
        if self.remaining_syncs <= 0:
            raise OSError(self.code, os.strerror(self.code))
        self.remaining_syncs -= 1
        self.real_fsync(handle)

    def repair(self) -> None:
        self.free_bytes = float("inf")
        self.remaining_syncs = float("inf")


# Each of these is too little for the two batches.
@pytest.mark.parametrize("free_bytes", [0, 1, 40, 100, 150])
def test_flush_succeeds_once_a_full_disk_has_space_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, free_bytes: int
) -> None:
    """No partial write remains, and no flushed batch is lost."""
    log = open_log(tmp_path)
    append(log, build_batch(1))
    log.flush()

    disk = FailingDisk(free_bytes=free_bytes).install(monkeypatch)
    batches = append(log, build_batch(2), build_batch(3))
    for _ in range(3):
        with pytest.raises(OSError, match="No space left"):
            log.flush()
        # The retries have one byte at most.
        disk.free_bytes = min(free_bytes, 1)
    assert log.durable_end == 1

    disk.repair()
    log.flush()
    reopened = open_log(tmp_path)
    assert list(reopened)[1:] == batches
    assert load(MetadataDirectory.of(tmp_path)).dropped is None


def test_sync_that_fails_makes_nothing_durable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a failed sync the system may have discarded the data, so it must be written again."""
    log = open_log(tmp_path)
    append(log, build_batch(1))
    log.flush()
    size = log.path.stat().st_size

    disk = FailingDisk(remaining_syncs=0, code=errno.EIO).install(monkeypatch)
    append(log, build_batch(2))
    with pytest.raises(OSError, match=os.strerror(errno.EIO)):
        log.flush()
    assert log.durable_end == 1
    assert log.path.stat().st_size > size

    log.truncate(1)
    disk.repair()
    log.flush()
    assert log.path.stat().st_size == size


def test_truncation_after_a_damaged_batch_fails_without_changing_the_file(tmp_path: Path) -> None:
    """Taking the damaged batch for the end would discard acknowledged records."""
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(3)))
    log.flush()
    data = bytearray(log.path.read_bytes())
    inside_first_batch = 70
    data[inside_first_batch] ^= 1
    log.path.write_bytes(data)
    append(log, build_batch(3))
    log.flush()
    content = log.path.read_bytes()

    log.truncate(3)
    with pytest.raises(OSError, match="the checksum is"):
        log.flush()
    assert log.path.read_bytes() == content


def test_truncation_during_a_flush_is_applied_by_the_next_flush(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This happens when leadership is lost during a write."""
    log = open_log(tmp_path)
    append(log, build_batch(1))
    log.flush()
    append(log, build_batch(2), build_batch(3))
    real_fsync = os.fsync

    def sync(handle: int) -> None:
        monkeypatch.setattr(os, "fsync", real_fsync)
        log.truncate(1)
        append(log, build_batch(4), epoch=2)
        real_fsync(handle)

    monkeypatch.setattr(os, "fsync", sync)
    log.flush()
    assert log.durable_end == 1
    log.flush()
    assert log.durable_end == 2
    assert [batch.records[0].message for batch in open_log(tmp_path)] == [
        build_batch(1).records[0].message,
        build_batch(4).records[0].message,
    ]


class LogSimulation:
    """Applies random events to a log, and tracks which batches it must hold."""

    def __init__(self, root: Path, disk: FailingDisk, rng: random.Random) -> None:
        self.root = root
        self.disk = disk
        self.rng = rng
        self.segment_bytes = rng.choice([200, 1000, 2**20])
        self.log = open_log(root, segment_bytes=self.segment_bytes)
        self.epoch = 1
        self.durable: list[Batch] = []
        self.appended: list[Batch] = []
        self.ever_appended: list[Batch] = []

    def apply_random_event(self) -> None:
        weighted_events = [self.append_batch] * 3 + [self.flush, self.flush_to_failing_disk, self.resign, self.crash]
        apply_event = self.rng.choice(weighted_events)
        apply_event()

    def append_batch(self) -> None:
        unique_id = len(self.ever_appended)
        record = RegisterControllerRecord(controller_id=unique_id, incarnation_id=uuid.UUID(int=unique_id))
        records = [record] * self.rng.randrange(1, 4)
        batches = append(self.log, PendingBatch.data(*records), epoch=self.epoch)
        self.appended += batches
        self.ever_appended += batches

    def flush(self) -> None:
        self.log.flush()
        self.durable = list(self.appended)

    def flush_to_failing_disk(self) -> None:
        """Flush with little space and few syncs, which may still suffice."""
        self.disk.free_bytes = self.rng.randrange(300)
        self.disk.remaining_syncs = self.rng.randrange(2)
        with suppress(OSError):
            self.flush()
        assert self.log.durable_end == get_end_offset(self.durable)
        self.disk.repair()

    def resign(self) -> None:
        """Lose the leadership, and with it some of the unflushed batches."""
        kept_count = self.rng.randrange(len(self.durable), len(self.appended) + 1)
        del self.appended[kept_count:]
        self.log.truncate(get_end_offset(self.appended))
        self.epoch += 1

    def crash(self) -> None:
        """Reopen the log, perhaps after a torn write, and check the recovered batches."""
        self.log.close()
        with log_segments(self.log.partition)[-1].open("ab") as file:
            file.write(self.rng.randbytes(self.rng.choice([0, 0, 5, 70])))
        self.log = open_log(self.root, segment_bytes=self.segment_bytes)

        recovered = list(self.log)
        assert recovered[: len(self.durable)] == self.durable
        assert [batch for batch in recovered if batch not in self.ever_appended] == []
        self.appended = recovered
        self.durable = list(recovered)
        self.epoch += 1


@pytest.mark.extended
def test_flushed_batches_survive_any_order_of_events(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    """After each crash, the log has every flushed batch in order, and none that was never appended."""
    rng = random.Random(seed)
    disk = FailingDisk().install(monkeypatch)
    for _ in range(30):
        simulation = LogSimulation(tmp_path_factory.mktemp("log"), disk, rng)
        for _ in range(rng.randrange(10, 60)):
            simulation.apply_random_event()
            assert list(simulation.log) == simulation.appended
            assert simulation.log.end_offset == get_end_offset(simulation.appended)
        simulation.log.close()
