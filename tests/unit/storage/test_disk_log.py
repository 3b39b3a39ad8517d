"""Tests that the disk log keeps every flushed batch through crashes and disk failures (S2)."""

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

from kafkaproto.errors import EncodeError
from kafkaproto.messages import KRaftVersionRecord, LeaderChangeMessage, NoOpRecord, RegisterControllerRecord
from kafkaproto.records.batch import RecordBatch, iter_batches
from kafkaproto.records.log import log_segments
from kafkaproto.records.segment import BatchFile
from kafkaproto.records.state_files import EpochStart, read_leader_epochs, read_quorum_state
from mockcontroller.metadata.log import Batch, PendingBatch
from mockcontroller.storage import disk_log
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.loader import load
from mockcontroller.storage.recovery import align

NOW_MS = 1_800_000_000_000


def build_batch(controller_id: int) -> PendingBatch:
    return PendingBatch.data(
        RegisterControllerRecord(controller_id=controller_id, incarnation_id=uuid.UUID(int=controller_id))
    )


def build_election() -> PendingBatch:
    return PendingBatch.control_batch(LeaderChangeMessage(leader_id=3000))


def open_log(root: Path, *, kraft_version: int = 1, segment_bytes: int = 2**30) -> DiskLog:
    """Load, align and open the log, as a start does."""
    directory = MetadataDirectory.of(root)
    directory.partition.mkdir(parents=True, exist_ok=True)
    if not directory.holds_records:
        start = 0
        end = 0
    else:
        loaded = load(directory)
        start = align(directory, loaded)
        end = loaded.end_offset
    return DiskLog(
        directory.partition,
        start_offset=start,
        end_offset=end,
        kraft_version=kraft_version,
        static_voters=[3000, 3001],
        epochs=directory.leader_epochs(),
        segment_bytes=segment_bytes,
    )


def append(log: DiskLog, *batches: PendingBatch, epoch: int = 1) -> list[Batch]:
    return [log.append(batch, epoch=epoch, timestamp=NOW_MS) for batch in batches]


def get_end_offset(batches: list[Batch]) -> int:
    return batches[-1].end_offset if batches else 0


def test_flushed_batches_are_read_after_reopening(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    batches = append(log, build_election(), *map(build_batch, range(5)))
    assert log.end_offset == 6
    assert log.durable_end == 0
    log.flush()
    assert log.durable_end == 6

    reopened = open_log(tmp_path)
    assert list(reopened) == batches
    assert list(reopened.between(2, 5)) == batches[2:5]
    assert reopened.start_offset == 0
    assert reopened.end_offset == 6
    assert len(reopened) == 0, "len() counts only the batches in memory"


def test_unflushed_batches_are_only_in_memory(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, build_batch(1))
    log.flush()
    append(log, build_batch(2))
    assert open_log(tmp_path).end_offset == 1
    assert len(list(log)) == 2


def test_empty_and_unencodable_batches_are_rejected(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    with pytest.raises(ValueError, match="must hold a record"):
        append(log, PendingBatch.data())
    with pytest.raises(EncodeError):
        append(log, PendingBatch.data(RegisterControllerRecord(controller_id=2**40)))
    assert log.end_offset == 0
    log.flush()
    assert open_log(tmp_path).end_offset == 0


def test_quorum_state_and_epochs_are_written_with_each_epochs_first_flush(tmp_path: Path) -> None:
    """The quorum-state file has version 1 if the voters are in the log, and version 0 otherwise."""
    log = open_log(tmp_path, kraft_version=0)
    state_file = tmp_path / "__cluster_metadata-0" / "quorum-state"
    append(log, build_election(), build_batch(1), epoch=4)
    assert not state_file.exists()
    log.flush()
    state, version = read_quorum_state(state_file)
    assert state.leader_id == 3000
    assert state.leader_epoch == 4
    assert version == 0
    assert [voter.voter_id for voter in state.current_voters or ()] == [3000, 3001]

    upgrade = PendingBatch.control_batch(LeaderChangeMessage(leader_id=3001), KRaftVersionRecord(kraft_version=1))
    append(log, upgrade, build_batch(2), epoch=7)
    log.flush()
    state, version = read_quorum_state(state_file)
    assert state.leader_id == 3001
    assert state.leader_epoch == 7
    assert version == 1
    assert read_leader_epochs(state_file.with_name("leader-epoch-checkpoint")) == [
        EpochStart(epoch=4, offset=0),
        EpochStart(epoch=7, offset=2),
    ]
    assert [log.epoch_at(offset) for offset in range(4)] == [4, 4, 7, 7]


def test_flush_truncates_before_it_appends(tmp_path: Path) -> None:
    log = open_log(tmp_path, segment_bytes=200)
    append(log, build_election(), *map(build_batch, range(8)))
    log.flush()
    assert len(log_segments(log.partition)) > 2

    log.truncate(3)
    # The files are not truncated until the next flush, so a crash now would keep the batches.
    assert open_log(tmp_path, segment_bytes=200).end_offset == 9

    log = open_log(tmp_path, segment_bytes=200)
    log.truncate(3)
    append(log, build_election(), build_batch(77), epoch=2)
    assert [batch.base_offset for batch in log] == [0, 1, 2, 3, 4]
    log.flush()
    reopened = open_log(tmp_path)
    assert [batch.epoch for batch in reopened] == [1, 1, 1, 2, 2]
    assert read_leader_epochs(log.partition / "leader-epoch-checkpoint") == [
        EpochStart(epoch=1, offset=0),
        EpochStart(epoch=2, offset=3),
    ]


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


def test_no_op_records_are_persisted(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, PendingBatch.data(NoOpRecord()))
    log.flush()
    assert open_log(tmp_path).end_offset == 1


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
    assert len(reads) <= 2 * 50


def test_deleted_segment_reads_as_empty(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(3)))
    log.flush()
    reopened = open_log(tmp_path)
    for path in log_segments(log.partition):
        path.unlink()
    read = reopened.read(0, 3, 1_000, reopened.codec)
    assert callable(read)
    assert read() == b""


def test_epoch_end_offsets_are_the_same_after_a_restart(tmp_path: Path) -> None:
    log = open_log(tmp_path)
    append(log, *map(build_batch, range(3)), epoch=2)
    append(log, *map(build_batch, range(2)), epoch=5)
    log.flush()

    for each_log in (log, open_log(tmp_path)):
        # The result is the latest epoch up to the requested one, with its end offset.
        assert each_log.end_of_epoch(1) == (1, 0)
        assert each_log.end_of_epoch(2) == (2, 3)
        assert each_log.end_of_epoch(4) == (2, 3)
        assert each_log.end_of_epoch(5) == (5, 5)
