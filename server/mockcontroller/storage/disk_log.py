"""The log of a data directory. It writes Kafka's own files, and keeps the latest batches in memory as well.

Batches get to the disk by ``flush`` alone:

* ``append`` encodes a batch and keeps it in memory. The batch is *volatile* until a flush has written it.
* ``truncate`` drops batches from memory. If some of them may be on the disk, the next flush first removes them there.

So when the disk fails, only flushes fail. A commit waits for its flush (see ``committing``).

What ``flush`` has written survives a crash of the process and of the machine. What was appended after the last flush
may be lost in part or as a whole. The raft state of an epoch is on the disk before the epoch's first record.

The controller's task alone may call ``append`` and ``truncate``, and read batches. Everything else may be called from
any thread.
"""

from __future__ import annotations

import contextlib
import threading
import uuid
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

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
from mockcontroller.metadata.log import Batch, EpochOffset, InMemoryLog, PendingBatch
from mockcontroller.storage.batches import BatchReader
from mockcontroller.storage.segments import Segments

REMEMBERED_BATCHES = 1024
"""The number of flushed batches that stay in memory, since reads are mostly for recent ones."""

_REMEMBERED_PLACES = 64
"""The number of followers that can read old segments concurrently without seeking for each batch."""


class _Volatile:
    """A batch that isn't on the disk yet, and its bytes.

    It is compared by identity, because after a truncation another batch may have the same offsets.
    """

    __slots__ = ("batch", "data")

    def __init__(self, batch: Batch, data: bytes) -> None:
        self.batch, self.data = batch, data


class DiskLog(InMemoryLog):
    """Continues the log of a partition, which begins at ``start_offset`` and ends at ``end_offset``.

    ``epochs`` has the start of each epoch. One that has no records in it, but in a snapshot of earlier records, begins
    at its end. ``static_voters`` are written into the raft state while ``kraft_version`` is 0. Raises ``OSError`` if
    the last segment can't be opened.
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
        self._reader = BatchReader(self.codec)
        self._kraft_version = kraft_version
        self._static_voters = tuple(static_voters)
        # The offset of the first batch in memory.
        self._memory_start = end_offset
        self._volatile: deque[_Volatile] = deque()
        self._durable_end = end_offset
        # The files may hold records up to `_reach`. Those from `_cut` on have to be removed before the next write.
        self._reach = end_offset
        self._cut: int | None = None
        self._guard = threading.Lock()
        self._files = threading.RLock()
        self._segments = Segments(partition, end_offset, segment_bytes=segment_bytes)
        self._begins = [EpochOffset(*epoch) for epoch in epochs] or self._begins
        # Those that the file beside the log names.
        self._epochs = [EpochStart(*begin) for begin in self._begins if begin.offset < end_offset]
        # By offset, the segment and the position of batches that will be read next.
        self._places: dict[int, tuple[Path, int]] = {}

    # -- What every log has

    @property
    def end_offset(self) -> int:
        return self._batches[-1].end_offset if self._batches else self._memory_start

    def __iter__(self) -> Iterator[Batch]:
        yield from self._read(self.start_offset)
        yield from self._batches

    def append(self, draft: PendingBatch, *, epoch: int, timestamp: int) -> Batch:
        """Append a batch. Raises ``EncodeError`` or ``UnsupportedVersionError`` if a record can't be encoded."""
        batch = super().append(draft, epoch=epoch, timestamp=timestamp)
        with self._guard:
            self._volatile.append(_Volatile(batch, self._encoded[batch.base_offset]))
        self._forget()
        return batch

    def _add(self, batch: Batch) -> None:
        # Encoded first, since a batch that can't be is not kept.
        self._encoded[batch.base_offset] = batch.encoded(self.codec)
        super()._add(batch)

    def between(self, start_offset: int, end_offset: int) -> Sequence[Batch]:
        recent = super().between(max(start_offset, self._memory_start), end_offset)
        if start_offset >= self._memory_start:
            return recent
        return [*(batch for batch in self._read(start_offset) if batch.end_offset <= end_offset), *recent]

    def truncate(self, end_offset: int) -> None:
        super().truncate(end_offset)
        self._memory_start = min(self._memory_start, end_offset)
        with self._guard:
            while self._volatile and self._volatile[-1].batch.end_offset > end_offset:
                self._volatile.pop()
            if self._reach > end_offset:
                self._cut = end_offset if self._cut is None else min(self._cut, end_offset)
                self._durable_end = min(self._durable_end, end_offset)

    def fork(self, end_offset: int) -> InMemoryLog:
        """An in-memory log from that offset on, since the earlier records may be too many to read."""
        return InMemoryLog(end_offset, max(begin.epoch for begin in self._begins if begin.offset < end_offset))

    def _forget(self) -> None:
        if len(self._batches) < 2 * REMEMBERED_BATCHES:
            return
        kept = self._batches[-REMEMBERED_BATCHES:]
        if kept[0].base_offset <= self._durable_end:
            for old in self._batches[:-REMEMBERED_BATCHES]:
                del self._encoded[old.base_offset]
            self._batches, self._memory_start = kept, kept[0].base_offset

    def _read(self, start_offset: int) -> list[Batch]:
        """The batches from ``start_offset`` on that are on the disk and not in memory."""
        found: list[Batch] = []
        with self._files:
            # With `tail`, a broken end of the log is not an error. A write that failed may have left one.
            for batch in read_log(self.partition, start_offset, tail=[]):
                if batch.base_offset >= self._memory_start:
                    break
                if batch.base_offset >= start_offset:
                    found.append(self._reader.read(batch, self.partition))
        return found

    # -- What nodes that fetch are sent

    def read(self, offset: int, end_offset: int, most_bytes: int, codec: SchemaSet) -> bytes | Callable[[], bytes]:
        if offset < self._memory_start:
            return partial(self._read_files, offset, end_offset, most_bytes)
        return super().read(offset, end_offset, most_bytes, codec)

    def _read_files(self, offset: int, end_offset: int, most_bytes: int) -> bytes:
        """Batches of one segment, as they are in it. There are none if the segment was removed meanwhile."""
        end_offset = min(end_offset, self._memory_start)
        place = self._places.pop(offset, None)
        if place is not None:
            # The file may have ended there, or may have been truncated and rewritten since.
            with contextlib.suppress(FileNotFoundError, BatchError):
                if found := self._read_from(*place, offset, end_offset, most_bytes):
                    return found
        with contextlib.suppress(FileNotFoundError, BatchError):
            segments = [path for path in log_segments(self.partition) if (segment_base_offset(path) or 0) <= offset]
            if segments:
                return self._read_from(segments[-1], 0, offset, end_offset, most_bytes)
        return b""

    def _read_from(self, path: Path, position: int, offset: int, end_offset: int, most_bytes: int) -> bytes:
        found: list[bytes] = []
        size = 0
        with BatchFile(path, position=position, verify=False, next_offset=offset if position else None) as file:
            while (batch := file.read()) is not None and batch.last_offset < end_offset:
                if batch.last_offset < offset:
                    continue
                size += batch.size
                if found and size > most_bytes:
                    break
                found.append(batch.raw)
                position, offset = file.position, batch.last_offset + 1
        if found:
            while len(self._places) >= _REMEMBERED_PLACES:
                self._places.pop(next(iter(self._places)), None)
            self._places[offset] = path, position
        return b"".join(found)

    # -- The disk

    @property
    def durable_end(self) -> int:
        """The offset after the last record that is safely on the disk."""
        return self._durable_end

    @property
    def path(self) -> Path:
        """The segment that is written to."""
        return self._segments.path

    def flush(self) -> None:
        """Write to the disk all that was appended so far. After an ``OSError`` the next call tries again."""
        with self._files:
            cut, waiting = self._take()
            try:
                if cut is not None:
                    self._cut_files(cut)
                self._write(waiting)
            except OSError:
                # Some of it may be written, and the system may have lost some of that since.
                self._distrust(cut)
                raise
            with self._guard:
                written = set(map(id, waiting))
                while self._volatile and id(self._volatile[0]) in written:
                    self._volatile.popleft()
                end = self._reach = self._segments.next_offset
                self._durable_end = end if self._cut is None else min(end, self._cut)
                self.bytes_since_snapshot += sum(len(queued.data) for queued in waiting)

    def _take(self) -> tuple[int | None, list[_Volatile]]:
        with self._guard:
            cut, self._cut = self._cut, None
            waiting = list(self._volatile)
            if waiting:
                self._reach = max(self._reach, waiting[-1].batch.end_offset)
            return cut, waiting

    def _distrust(self, cut: int | None = None) -> None:
        """Make the next flush first truncate the files to the durable end, or to ``cut``."""
        with self._guard:
            self._cut = min(bound for bound in (cut, self._cut, self._durable_end) if bound is not None)

    def _cut_files(self, end_offset: int) -> None:
        self._segments.truncate(end_offset)
        self._epochs = [epoch for epoch in self._epochs if epoch.offset < end_offset]
        write_leader_epochs(self.partition / LEADER_EPOCHS_FILE, self._epochs)

    def _write(self, waiting: Sequence[_Volatile]) -> None:
        if not waiting:
            return
        began = len(self._epochs)
        for queued in waiting:
            if queued.batch.control:
                self._write_raft_state(queued.batch)
            if not self._epochs or queued.batch.epoch > self._epochs[-1].epoch:
                self._epochs.append(EpochStart(queued.batch.epoch, queued.batch.base_offset))
        if len(self._epochs) > began:
            # This is written before the records. After a crash between the two, the next start ignores an epoch that
            # has no records.
            write_leader_epochs(self.partition / LEADER_EPOCHS_FILE, self._epochs)
        self._segments.append([(queued.batch.end_offset, queued.data) for queued in waiting])
        self._segments.sync()

    def _write_raft_state(self, batch: Batch) -> None:
        """Write the raft state if an epoch begins here. Its form depends on kraft.version, which this batch may set."""
        messages = [record.message for record in batch.records]
        for message in messages:
            if isinstance(message, KRaftVersionRecord):
                self._kraft_version = message.kraft_version
        for message in messages:
            if isinstance(message, LeaderChangeMessage):
                self._write_quorum_state(leader_id=message.leader_id, leader_epoch=batch.epoch, voted_id=-1)

    def keep_vote(self, epoch: int, voter_id: int, directory_id: uuid.UUID) -> None:
        with self._files:
            self._write_quorum_state(
                leader_id=-1, leader_epoch=epoch, voted_id=voter_id, voted_directory_id=directory_id
            )

    def _write_quorum_state(self, **fields: Any) -> None:
        state = QuorumStateData(**fields)
        if self._kraft_version == 0:
            state.voted_directory_id = ZERO_UUID
            state.current_voters = [Voter(voter_id=voter) for voter in self._static_voters]
        write_quorum_state(self.partition / QUORUM_STATE_FILE, state, min(self._kraft_version, 1))

    def epoch_at(self, offset: int) -> int:
        """The epoch of the record at this offset, which must be on the disk."""
        with self._files:
            return next((epoch.epoch for epoch in reversed(self._epochs) if epoch.offset <= offset), 0)

    def count_from(self, contained_bytes: int) -> None:
        """Subtract from ``bytes_since_snapshot`` what the latest snapshot contains."""
        with self._files:
            self.bytes_since_snapshot -= contained_bytes

    def drop_old(self, retention_bytes: int) -> list[Path]:
        """Begin a new segment, and remove old snapshots and segments. Returns the removed files.

        As in Kafka, the oldest snapshot is removed while the files have more than ``retention_bytes``, but never the
        last one. The segments before the oldest remaining snapshot are removed with it.
        """
        gone: list[Path] = []
        with self._files:
            # A failed write may have left something at the end, which must not end up in the middle of the log.
            self.flush()
            try:
                self._segments.roll()
            except OSError:
                self._distrust()
                raise
            # The new snapshot's name must be on the disk before older files are removed.
            sync_directory(self.partition)
            kept = snapshots(self.partition)
            while len(kept) > 1 and self._size() > retention_bytes:
                oldest = kept.pop(0)
                oldest.unlink()
                found = snapshot_id(kept[0])
                assert found is not None
                self.start_offset = max(self.start_offset, found.end_offset)
                gone += [oldest, *self._segments.remove_before(self.start_offset)]
        return gone

    def _size(self) -> int:
        paths = [*snapshots(self.partition), *log_segments(self.partition)]
        return sum(path.stat().st_size for path in paths)

    def close(self) -> None:
        """Close the files. What isn't flushed is lost."""
        with self._files:
            self._segments.close()
