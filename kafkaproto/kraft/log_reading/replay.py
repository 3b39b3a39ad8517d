"""Replays a snapshot and the log after it into an image, batch by batch, wherever the batches come from.

Applied batches are not kept, so memory grows with the image and the number of epochs, not with the length of the log.
The exception is a `RecordCopy`, in which a caller collects the records.
"""

from __future__ import annotations

import contextlib
import gc
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from kafkaproto.kraft.log_reading.batches import BatchReader
from kafkaproto.kraft.log_reading.errors import LoadError
from kafkaproto.kraft.log_reading.record_copy import RecordCopy
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.image import Image, UnknownRecordError
from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.messages import LeaderChangeMessage
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.errors import BatchError
from kafkaproto.records.segment import Recovery
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.records.state_files import EpochStart
from kafkaproto.sets import SchemaSet

_SNAPSHOT_FRAMING = frozenset({"SnapshotHeaderRecord", "SnapshotFooterRecord"})
_TRANSACTION_MARKERS = frozenset({"BeginTransactionRecord", "EndTransactionRecord", "AbortTransactionRecord"})
_NO_TIMESTAMP = -1
_MIN_ELAPSED_S = 1e-9
"""Prevents a division by zero before the clock has advanced."""

MAX_CONFLICTS = 10
"""The number of conflicts that are kept. A node exits at the first conflict, and later ones often follow from it."""


@dataclass(slots=True)
class Progress:
    """The progress of a load."""

    total_bytes: int
    """The size of the files when the load started. The files of a running node may grow beyond it."""
    bytes: int = 0
    records: int = 0
    started: float = field(default_factory=time.monotonic)

    @property
    def seconds(self) -> float:
        """The time since the load started."""
        return time.monotonic() - self.started

    @property
    def records_per_second(self) -> float:
        """The average rate since the load started."""
        return self.records / max(self.seconds, _MIN_ELAPSED_S)


@dataclass(frozen=True, slots=True)
class Conflict:
    """A record that contradicts those before it, so that a Kafka controller exits when it replays it.

    ``reason`` is a clause about the record. The records of a snapshot have offsets of their own, from 0.
    """

    offset: int
    reason: str
    in_snapshot: bool


@dataclass(frozen=True, slots=True)
class LoadResult:
    """The image that a load has built, and facts about the records that it replayed."""

    image: Image
    epoch: int
    """The leader epoch of the last record."""
    timestamp: int
    """The time of the last record, in ms."""
    snapshot: SnapshotId | None
    """The snapshot that the load began with."""
    announced_voters: tuple[int, ...]
    """The voters in the latest LeaderChangeMessage. In a static quorum no other record names them."""
    epochs: tuple[EpochStart, ...]
    """The start of each replayed epoch. The epoch of the snapshot counts as starting at the snapshot's end."""
    log_bytes: int
    """The size of the log that was read after the snapshot."""
    progress: Progress
    dropped: Recovery | None = None
    """The incomplete tail of the log that was skipped."""
    conflicts: tuple[Conflict, ...] = ()
    """The first records on which Kafka's replay fails, although the mock loads them."""
    highest_level: int = 0
    """The highest metadata.version that was replayed, or 0."""

    @property
    def end_offset(self) -> int:
        """The offset after the last record."""
        return self.image.end_offset


class Replay:
    """Builds an image from the batches of a snapshot, if there is one, and then from those of the log.

    * ``where`` is the path of the log, which each ``LoadError`` of the methods names.
    * ``report`` is called after each batch.
    * ``unknown`` counts the unknown records, which are then skipped. Without it they are errors.
    * ``copy`` collects the undecoded records.

    ``unknown`` and ``copy`` are cleared first, since they may hold the records of a load that was abandoned.
    """

    def __init__(
        self,
        where: Path,
        codec: SchemaSet,
        progress: Progress,
        report: Callable[[Progress], None] | None = None,
        unknown: UnknownRecords | None = None,
        copy: RecordCopy | None = None,
    ) -> None:
        if unknown is not None:
            unknown.clear()
        if copy is not None:
            copy.clear()
        self._copy = copy
        self.progress = progress
        self._source = where
        self._reader = BatchReader(codec, unknown)
        self._report = report
        self._image = Image()
        self._epoch = 0
        self._timestamp = _NO_TIMESTAMP
        self._announced_voters: tuple[int, ...] = ()
        self._epochs: list[EpochStart] = []
        self._snapshot: SnapshotId | None = None
        self._snapshot_path = where
        self._snapshot_bytes = 0
        self._snapshot_ended = False
        self._conflicts: list[Conflict] = []

    @property
    def end_offset(self) -> int:
        """The offset that the next batch must begin at."""
        return self._image.end_offset

    @property
    def epoch(self) -> int:
        """The leader epoch of the last batch."""
        return self._epoch

    def build_result(self, dropped: Recovery | None = None) -> LoadResult:
        """Return the result so far. ``dropped`` is the incomplete tail of the log that was skipped."""
        return LoadResult(
            image=self._image,
            epoch=self._epoch,
            timestamp=self._timestamp,
            snapshot=self._snapshot,
            announced_voters=self._announced_voters,
            epochs=tuple(self._epochs),
            log_bytes=self.progress.bytes - self._snapshot_bytes,
            progress=self.progress,
            dropped=dropped,
            conflicts=tuple(self._conflicts),
            highest_level=self._image.features.highest_level,
        )

    def begin_snapshot(self, snapshot: SnapshotId, path: Path) -> None:
        """Prepare for the batches of a snapshot. Errors in them name ``path``."""
        self._snapshot = snapshot
        self._snapshot_path = path

    def apply_snapshot_batch(self, encoded_batch: RecordBatch, position: int) -> None:
        """Replay the next batch of the snapshot, which begins at the byte ``position``.

        The records of a snapshot are numbered from 0. `end_snapshot` sets the image's real end offset.
        """
        path = self._snapshot_path
        image = self._image
        if self._snapshot_ended:
            raise LoadError(path, f"at byte {position}: a batch after the footer")
        if encoded_batch.base_offset != image.end_offset:
            raise LoadError(path, f"at byte {position}: offset {image.end_offset} is missing")

        batch = self._reader.read(encoded_batch, path)
        control_record_names = []
        if batch.control:
            control_record_names = [record.message.NAME for record in batch.records]
            records = tuple(record for record in batch.records if record.message.NAME not in _SNAPSHOT_FRAMING)
            batch = batch._replace(records=records)
        is_first_batch = encoded_batch.base_offset == 0
        has_header = "SnapshotHeaderRecord" in control_record_names
        if is_first_batch != has_header:
            raise LoadError(path, f"at byte {position}: a snapshot has its header at the start, and only there")
        self._snapshot_ended = "SnapshotFooterRecord" in control_record_names

        conflicts = self._apply(batch, path)
        self._add_conflicts(conflicts | _find_transaction_markers(batch), in_snapshot=True)
        image.end_offset = encoded_batch.last_offset + 1
        self._timestamp = max(self._timestamp, encoded_batch.max_timestamp)
        self._finish_batch(encoded_batch, in_snapshot=True)

    def end_snapshot(self) -> None:
        """Finish the snapshot, and prepare for the batches of the log."""
        assert self._snapshot is not None, "begin_snapshot must be called first"
        if not self._snapshot_ended:
            raise LoadError(self._snapshot_path, "the snapshot ends without its footer")
        end_offset, epoch = self._snapshot
        self._image.end_offset = end_offset
        # The snapshot doesn't say when features were finalized. Real nodes then report the offset of its last record.
        self._image.features.epoch = end_offset - 1
        self._begin_epoch(epoch, end_offset)
        self._snapshot_bytes = self.progress.bytes

    def apply_log_batch(self, encoded_batch: RecordBatch) -> None:
        """Replay the next batch of the log."""
        if encoded_batch.base_offset != self._image.end_offset:
            reason = f"offset {encoded_batch.base_offset}, where {self._image.end_offset} belongs"
            raise LoadError(self._source, f"a gap in the log: {reason}")

        batch = self._reader.read(encoded_batch, self._source)
        if batch.control:
            for record in batch.records:
                if isinstance(record.message, LeaderChangeMessage):
                    self._announced_voters = tuple(voter.voter_id for voter in record.message.voters)
        conflicts = self._apply(batch, self._source)
        if conflicts:
            self._add_conflicts(conflicts, in_snapshot=False)

        if encoded_batch.leader_epoch != self._epoch:
            self._begin_epoch(encoded_batch.leader_epoch, encoded_batch.base_offset)
        self._timestamp = encoded_batch.max_timestamp
        self._finish_batch(encoded_batch, in_snapshot=False)

    def _begin_epoch(self, epoch: int, offset: int) -> None:
        self._epoch = epoch
        self._epochs.append(EpochStart(epoch, offset))

    def _apply(self, batch: Batch, path: Path) -> dict[int, str]:
        """Apply a batch to the image, and return the reason for each conflicting record, by offset."""
        try:
            return self._image.replay(batch)
        except UnknownRecordError as error:
            raise LoadError(path, f"a mock can't replay a {error.record.NAME}", error.offset) from None
        except BatchError as error:
            raise LoadError(path, str(error)) from None

    def _add_conflicts(self, reasons: dict[int, str], *, in_snapshot: bool) -> None:
        free_slots = MAX_CONFLICTS - len(self._conflicts)
        for offset in sorted(reasons)[:free_slots]:
            self._conflicts.append(Conflict(offset, reasons[offset], in_snapshot))

    def _finish_batch(self, batch: RecordBatch, *, in_snapshot: bool) -> None:
        if self._copy is not None:
            self._copy.add(batch, in_snapshot=in_snapshot)
        self.progress.records += batch.count
        self.progress.bytes += batch.size
        if self._report is not None:
            self._report(self.progress)


def _find_transaction_markers(batch: Batch) -> dict[int, str]:
    """Return a conflict reason for each transaction marker, which Kafka rejects in a snapshot even if balanced."""
    return {
        offset: "it is a transaction marker, which a snapshot may not contain"
        for offset, record in enumerate(batch.records, batch.base_offset)
        if record.message.NAME in _TRANSACTION_MARKERS
    }


@contextlib.contextmanager
def pause_gc() -> Iterator[None]:
    """Disable the garbage collector, which would take an eighth of the time although loading creates no cycles."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if was_enabled:
            gc.enable()
