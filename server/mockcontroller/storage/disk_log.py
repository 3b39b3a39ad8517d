"""The log of a data directory. It writes Kafka's own files, and also keeps the latest batches in memory.

Only ``flush`` writes batches to the disk:

* ``append`` encodes a batch and keeps it in memory. The batch is *volatile* until a flush has written it.
* ``truncate`` drops batches from memory. If some of them may be on the disk, the next flush first removes them there.

So a failed write shows up only in a flush. A commit waits for its flush (see ``disk_committer``).

Flushed batches survive a crash of the process and of the machine. Batches appended after the last flush may be lost in
part or entirely. The quorum state of an epoch is on the disk before the epoch's first record.

Only the controller's task may call ``append`` and ``truncate``, and read batches. Everything else may be called from
any thread, including the function that a read returns for batches that are only on the disk.
"""

from __future__ import annotations

import contextlib
import threading
import uuid
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from kafkaproto.kraft.log_reading.batches import BatchReader
from kafkaproto.kraft.metadata.log import Batch, EpochOffset, InMemoryLog, PendingBatch
from kafkaproto.messages import KRaftVersionRecord, LeaderChangeMessage, QuorumStateData
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.messages.quorum_state_data import Voter
from kafkaproto.records.errors import BatchError
from kafkaproto.records.files import sync_directory
from kafkaproto.records.log import SEGMENT_BYTES, log_segments, read_log
from kafkaproto.records.segment import BatchFile, segment_base_offset
from kafkaproto.records.snapshot import snapshot_id, snapshots
from kafkaproto.records.state_files import (
    LEADER_EPOCHS_FILE,
    QUORUM_STATE_FILE,
    EpochStart,
    write_leader_epochs,
    write_quorum_state,
)
from kafkaproto.sets import SchemaSet
from mockcontroller.storage.high_watermark import HighWatermarkFile
from mockcontroller.storage.segments import Segments

REMEMBERED_BATCHES = 1024
"""The number of flushed batches that stay in memory, since reads are mostly for recent ones."""

_MAX_READ_POSITIONS = 64
"""The number of followers that can read old segments concurrently without seeking for each batch."""

_NO_NODE = -1


class _ReadPosition(NamedTuple):
    """Where a batch begins on the disk."""

    segment: Path
    byte_position: int


class _VolatileBatch:
    """A batch that is not on the disk yet, and its bytes.

    It is compared by identity, because after a truncation another batch may have the same offsets.
    """

    __slots__ = ("batch", "data")

    def __init__(self, batch: Batch, data: bytes) -> None:
        self.batch = batch
        self.data = data


class DiskLog(InMemoryLog):
    """Continues the log of a partition, which begins at ``start_offset`` and ends at ``end_offset``.

    ``epochs`` has the start of each epoch. An epoch whose records are only in a snapshot counts as starting at the end
    of that snapshot. ``static_voters`` are written into the quorum state while ``kraft_version`` is 0. Raises
    ``OSError`` if the last segment cannot be opened.
    """

    def __init__(
        self,
        partition: Path,
        *,
        start_offset: int,
        end_offset: int,
        kraft_version: int,
        static_voters: Sequence[int] = (),
        epochs: Iterable[EpochStart] = (),
        segment_bytes: int = SEGMENT_BYTES,
        codec: SchemaSet | None = None,
    ) -> None:
        super().__init__(end_offset)
        self.start_offset = start_offset
        self.partition = partition
        self.bytes_since_snapshot = 0
        self.codec = codec or SchemaSet.bundled()
        self._high_watermark_file = HighWatermarkFile(partition.parent)
        self._reader = BatchReader(self.codec)
        self._kraft_version = kraft_version
        self._static_voters = tuple(static_voters)
        self._memory_start = end_offset
        """The offset of the first batch in memory."""

        self._state_lock = threading.Lock()
        """Guards the next four attributes. It is never held during I/O, so the controller's task may wait for it."""
        self._volatile: deque[_VolatileBatch] = deque()
        self.durable_end = end_offset
        """The offset after the last record that is safely on the disk."""
        self._max_written_end = end_offset
        """The offset up to which the files may hold records, including those of a running or failed flush."""
        self._pending_truncation: int | None = None
        """The offset from which the files must be truncated before the next write."""

        self._file_lock = threading.RLock()
        """Held while the files are changed, or decoded into batches."""
        self._segments = Segments(partition, end_offset, segment_bytes=segment_bytes)
        self._epoch_starts = [EpochOffset(*epoch) for epoch in epochs] or self._epoch_starts
        self._checkpointed_epochs = [EpochStart(*start) for start in self._epoch_starts if start.offset < end_offset]
        """The entries of the leader epoch checkpoint file."""
        self._read_positions: dict[int, _ReadPosition] = {}
        """The position of each batch that a follower will read next, by its offset."""

    @property
    def end_offset(self) -> int:
        """The offset that the next record will have."""
        return self._batches[-1].end_offset if self._batches else self._memory_start

    @property
    def path(self) -> Path:
        """The segment that is written to."""
        return self._segments.path

    def __iter__(self) -> Iterator[Batch]:
        yield from self._load_old_batches(self.start_offset)
        yield from self._batches

    def append(self, draft: PendingBatch, *, epoch: int, timestamp: int) -> Batch:
        """Append a batch. Raises ``EncodeError`` or ``UnsupportedVersionError`` if a record can't be encoded."""
        batch = super().append(draft, epoch=epoch, timestamp=timestamp)
        with self._state_lock:
            self._volatile.append(_VolatileBatch(batch, self._encoded[batch.base_offset]))
        self._evict_old_batches()
        return batch

    def _add(self, batch: Batch) -> None:
        # Encoding comes first, so that a batch that cannot be encoded is not kept.
        self._encoded[batch.base_offset] = batch.encoded(self.codec)
        super()._add(batch)

    def between(self, start_offset: int, end_offset: int) -> Sequence[Batch]:
        """Return the batches that lie wholly in a range of offsets, and load those that are not in memory."""
        recent_batches = super().between(max(start_offset, self._memory_start), end_offset)
        if start_offset >= self._memory_start:
            return recent_batches
        old_batches = [batch for batch in self._load_old_batches(start_offset) if batch.end_offset <= end_offset]
        return [*old_batches, *recent_batches]

    def truncate(self, end_offset: int) -> None:
        """Drop every batch that has a record at ``end_offset`` or later. The next flush truncates the files."""
        super().truncate(end_offset)
        self._memory_start = min(self._memory_start, end_offset)
        with self._state_lock:
            while self._volatile and self._volatile[-1].batch.end_offset > end_offset:
                self._volatile.pop()
            if self._max_written_end > end_offset:
                if self._pending_truncation is None or end_offset < self._pending_truncation:
                    self._pending_truncation = end_offset
                self.durable_end = min(self.durable_end, end_offset)

    def fork(self, end_offset: int) -> InMemoryLog:
        """Return an empty in-memory log that starts at ``end_offset``. The earlier records may be too many to read."""
        last_epoch = max(start.epoch for start in self._epoch_starts if start.offset < end_offset)
        return InMemoryLog(end_offset, last_epoch)

    def _evict_old_batches(self) -> None:
        """Drop all but the latest batches from memory, if the dropped ones are on the disk."""
        # Waiting for twice the number avoids copying the list at each append.
        if len(self._batches) < 2 * REMEMBERED_BATCHES:
            return
        recent_batches = self._batches[-REMEMBERED_BATCHES:]
        new_memory_start = recent_batches[0].base_offset
        if new_memory_start > self.durable_end:
            return

        for batch in self._batches[:-REMEMBERED_BATCHES]:
            del self._encoded[batch.base_offset]
        self._batches = recent_batches
        self._memory_start = new_memory_start

    def _load_old_batches(self, start_offset: int) -> list[Batch]:
        """Decode the batches from ``start_offset`` on that are on the disk and not in memory."""
        batches: list[Batch] = []
        with self._file_lock:
            # With `tail`, a broken end of the log is not an error. A write that failed may have left one.
            for batch in read_log(self.partition, start_offset, tail=[]):
                if batch.base_offset >= self._memory_start:
                    break
                if batch.base_offset >= start_offset:
                    batches.append(self._reader.read(batch, self.partition))
        return batches

    def read(self, offset: int, end_offset: int, most_bytes: int, codec: SchemaSet) -> bytes | Callable[[], bytes]:
        """Return the encoded batches for a fetch, or a blocking function that reads them if they are only on disk."""
        if offset < self._memory_start:
            return partial(self._read_from_disk, offset, end_offset, most_bytes)
        return super().read(offset, end_offset, most_bytes, codec)

    def _read_from_disk(self, offset: int, end_offset: int, max_bytes: int) -> bytes:
        """Read encoded batches from the segment that holds ``offset``. There are none if it has been removed."""
        end_offset = min(end_offset, self._memory_start)
        read_position = self._read_positions.pop(offset, None)
        if read_position is not None:
            segment, position = read_position
            # The file may have ended there, or may have been truncated and rewritten since.
            with contextlib.suppress(FileNotFoundError, BatchError):
                data = self._read_segment(segment, offset, end_offset, max_bytes, position=position)
                if data:
                    return data

        with contextlib.suppress(FileNotFoundError, BatchError):
            segments = [path for path in log_segments(self.partition) if (segment_base_offset(path) or 0) <= offset]
            if segments:
                return self._read_segment(segments[-1], offset, end_offset, max_bytes, position=0)
        return b""

    def _read_segment(self, segment: Path, offset: int, end_offset: int, max_bytes: int, *, position: int) -> bytes:
        """Read encoded batches, searching from a byte position, and remember the position of the next batch.

        The first batch is returned even if it exceeds ``max_bytes``.
        """
        # A remembered position is valid only if the batch there still has this offset.
        expected_offset = offset if position else None
        raw_batches: list[bytes] = []
        size = 0
        with BatchFile(segment, position=position, verify=False, next_offset=expected_offset) as file:
            while (batch := file.read()) is not None and batch.last_offset < end_offset:
                if batch.last_offset < offset:
                    continue
                size += batch.size
                if raw_batches and size > max_bytes:
                    break
                raw_batches.append(batch.raw)
                position = file.position
                offset = batch.last_offset + 1

        if raw_batches:
            while len(self._read_positions) >= _MAX_READ_POSITIONS:
                # A copy, since an iterator fails if another reader thread changes the dict.
                oldest_offset = next(iter(self._read_positions.copy()))
                # Another reader thread may have removed the entry already.
                self._read_positions.pop(oldest_offset, None)
            self._read_positions[offset] = _ReadPosition(segment, position)
        return b"".join(raw_batches)

    def flush(self) -> None:
        """Write everything that has been appended to the disk. After an ``OSError`` the next call tries again."""
        with self._file_lock:
            truncation_offset, batches = self._begin_flush()
            try:
                if truncation_offset is not None:
                    self._truncate_files(truncation_offset)
                self._write_batches(batches)
            except OSError:
                # Some batches may have been written, and the system may have lost some of those since.
                self._schedule_repair(truncation_offset)
                raise

            with self._state_lock:
                written_ids = set(map(id, batches))
                while self._volatile and id(self._volatile[0]) in written_ids:
                    self._volatile.popleft()
                self._max_written_end = self._segments.next_offset
                self.durable_end = self._max_written_end
                # The log may have been truncated during the write.
                if self._pending_truncation is not None:
                    self.durable_end = min(self.durable_end, self._pending_truncation)
                self.bytes_since_snapshot += sum(len(volatile.data) for volatile in batches)

    def _begin_flush(self) -> tuple[int | None, list[_VolatileBatch]]:
        """Return the work of one flush: the offset to truncate the files to, if any, and the batches to write."""
        with self._state_lock:
            truncation_offset = self._pending_truncation
            self._pending_truncation = None
            batches = list(self._volatile)
            if batches:
                self._max_written_end = max(self._max_written_end, batches[-1].batch.end_offset)
            return truncation_offset, batches

    def _schedule_repair(self, truncation_offset: int | None = None) -> None:
        """Make the next flush first truncate the files to the durable end, or to ``truncation_offset`` if lower."""
        with self._state_lock:
            offsets = (truncation_offset, self._pending_truncation, self.durable_end)
            self._pending_truncation = min(offset for offset in offsets if offset is not None)

    def _truncate_files(self, end_offset: int) -> None:
        self._segments.truncate(end_offset)
        self._checkpointed_epochs = [start for start in self._checkpointed_epochs if start.offset < end_offset]
        write_leader_epochs(self.partition / LEADER_EPOCHS_FILE, self._checkpointed_epochs)

    def _write_batches(self, batches: Sequence[_VolatileBatch]) -> None:
        if not batches:
            return
        epochs = self._checkpointed_epochs
        has_new_epoch = False
        for volatile in batches:
            batch = volatile.batch
            if batch.control:
                self._apply_control_batch(batch)
            if not epochs or batch.epoch > epochs[-1].epoch:
                epochs.append(EpochStart(batch.epoch, batch.base_offset))
                has_new_epoch = True
        if has_new_epoch:
            # This is written before the records. After a crash between the two, the next start ignores an epoch that
            # has no records.
            write_leader_epochs(self.partition / LEADER_EPOCHS_FILE, epochs)

        self._segments.append([(volatile.batch.end_offset, volatile.data) for volatile in batches])
        self._segments.sync()

    def _apply_control_batch(self, batch: Batch) -> None:
        """Track kraft.version, and write the quorum state if the batch begins an epoch."""
        messages = [record.message for record in batch.records]
        # The version comes first, because it determines the format of the quorum state.
        for message in messages:
            if isinstance(message, KRaftVersionRecord):
                self._kraft_version = message.kraft_version
        for message in messages:
            if isinstance(message, LeaderChangeMessage):
                state = QuorumStateData(leader_id=message.leader_id, leader_epoch=batch.epoch, voted_id=_NO_NODE)
                self._write_quorum_state(state)

    def keep_vote(self, epoch: int, voter_id: int, directory_id: uuid.UUID) -> None:
        """Persist the node's vote in an epoch that has no leader yet. Raises ``OSError``."""
        state = QuorumStateData(
            leader_id=_NO_NODE, leader_epoch=epoch, voted_id=voter_id, voted_directory_id=directory_id
        )
        with self._file_lock:
            self._write_quorum_state(state)

    def keep_high_watermark(self, offset: int, epoch: int) -> None:
        """Persist the high watermark that the leader of ``epoch`` knows."""
        self._high_watermark_file.write(offset, epoch)

    def _write_quorum_state(self, state: QuorumStateData) -> None:
        if self._kraft_version == 0:
            # The format of a static quorum lists the voters, and has no directory id.
            state.voted_directory_id = ZERO_UUID
            state.current_voters = [Voter(voter_id=voter_id) for voter_id in self._static_voters]
        data_version = min(self._kraft_version, 1)
        write_quorum_state(self.partition / QUORUM_STATE_FILE, state, data_version)

    def epoch_at(self, offset: int) -> int:
        """Return the epoch of the record at this offset, which must be on the disk."""
        with self._file_lock:
            for start in reversed(self._checkpointed_epochs):
                if start.offset <= offset:
                    return start.epoch
            return 0

    def subtract_snapshotted_bytes(self, contained_bytes: int) -> None:
        """Subtract the bytes of log that the latest snapshot contains from ``bytes_since_snapshot``."""
        with self._file_lock:
            self.bytes_since_snapshot -= contained_bytes

    def enforce_retention(self, retention_bytes: int) -> list[Path]:
        """Begin a new segment, and remove old snapshots and segments. Returns the removed files.

        As in Kafka, the oldest snapshot is removed while the files have more than ``retention_bytes``, but never the
        last one. The segments before the oldest remaining snapshot are removed with it.
        """
        removed_files: list[Path] = []
        with self._file_lock:
            # A failed write may have left something at the end, which must not end up in the middle of the log.
            self.flush()
            try:
                self._segments.roll()
            except OSError:
                self._schedule_repair()
                raise
            # The new snapshot's name must be on the disk before older files are removed.
            sync_directory(self.partition)

            remaining_snapshots = snapshots(self.partition)
            while len(remaining_snapshots) > 1 and self._measure_size() > retention_bytes:
                oldest_snapshot = remaining_snapshots.pop(0)
                oldest_snapshot.unlink()
                removed_files.append(oldest_snapshot)

                next_snapshot_id = snapshot_id(remaining_snapshots[0])
                assert next_snapshot_id is not None
                self.start_offset = max(self.start_offset, next_snapshot_id.end_offset)
                removed_files += self._segments.remove_before(self.start_offset)
        return removed_files

    def _measure_size(self) -> int:
        paths = [*snapshots(self.partition), *log_segments(self.partition)]
        return sum(path.stat().st_size for path in paths)

    def close(self) -> None:
        """Close the files. Batches that have not been flushed are lost."""
        self._high_watermark_file.close()
        with self._file_lock:
            self._segments.close()
