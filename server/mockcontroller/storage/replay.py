"""Replays a snapshot and the log after it into an image, batch by batch, wherever the batches come from.

Only the image grows with what is replayed, so a long log needs no more memory than a short one.
"""

from __future__ import annotations

import contextlib
import gc
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from kafkaproto.messages import LeaderChangeMessage
from kafkaproto.records.batch import RecordBatch
from kafkaproto.records.errors import BatchError
from kafkaproto.records.segment import Recovery
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.records.state_files import EpochStart
from kafkaproto.sets import SchemaSet
from mockcontroller.metadata.image import Image, UnknownRecordError
from mockcontroller.metadata.log import Batch
from mockcontroller.storage.batches import BatchReader
from mockcontroller.storage.errors import LoadError
from mockcontroller.storage.record_copy import RecordCopy
from mockcontroller.storage.unknown_records import UnknownRecords

_FRAMING = frozenset({"SnapshotHeaderRecord", "SnapshotFooterRecord"})
_TRANSACTION_MARKERS = frozenset({"BeginTransactionRecord", "EndTransactionRecord", "AbortTransactionRecord"})

MAX_CONFLICTS = 10
"""A node exits at the first conflict, and later ones often follow from it."""


@dataclass(slots=True)
class Progress:
    """How far a load is. ``total_bytes`` is the size of the files at its start; those of a running node may grow."""

    total_bytes: int
    bytes: int = 0
    records: int = 0
    started: float = field(default_factory=time.monotonic)

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.started

    @property
    def records_per_second(self) -> float:
        return self.records / max(self.seconds, 1e-9)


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
    """What was read.

    ``epoch`` and ``timestamp`` (ms) are those of the last record. ``snapshot`` is the one that the load began with, and
    ``log_bytes`` is the size of the log that was read after it. ``announced_voters`` are the ids that the latest leader
    named in its LeaderChangeMessage. In a static quorum no other record has the voters. ``epochs`` are those of the log
    that was read, and where they begin; that of the snapshot counts as beginning at its end.

    ``conflicts`` are the first records on which Kafka's replay fails, although the mock loads them. ``highest_level``
    is the highest metadata.version that was replayed, or 0.
    """

    image: Image
    epoch: int
    timestamp: int
    snapshot: SnapshotId | None
    announced_voters: tuple[int, ...]
    epochs: tuple[EpochStart, ...]
    log_bytes: int
    progress: Progress
    dropped: Recovery | None = None
    conflicts: tuple[Conflict, ...] = ()
    highest_level: int = 0

    @property
    def end_offset(self) -> int:
        return self.image.end_offset


class Replay:
    """First the snapshot, if there is one, and then the log.

    ``report`` is called after each batch, and ``copy`` gets its records. Raises ``LoadError``, which names ``where``.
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
        self._where = where
        self._reader = BatchReader(codec, unknown)
        self._report = report
        self._image = Image()
        self._epoch = 0
        self._timestamp = -1
        self._announced: tuple[int, ...] = ()
        self._epochs: list[EpochStart] = []
        self._snapshot: SnapshotId | None = None
        self._snapshot_bytes = 0
        self._snapshot_ended = False
        self._conflicts: list[Conflict] = []

    @property
    def end_offset(self) -> int:
        return self._image.end_offset

    @property
    def epoch(self) -> int:
        """That of the last batch."""
        return self._epoch

    def loaded(self, dropped: Recovery | None = None) -> LoadResult:
        """What was replayed. ``dropped`` is what was left out at the end of the log."""
        return LoadResult(
            self._image, self._epoch, self._timestamp, self._snapshot, self._announced, tuple(self._epochs),
            self.progress.bytes - self._snapshot_bytes, self.progress, dropped, tuple(self._conflicts),
            self._image.features.highest_level,
        )  # fmt: skip

    def begin_snapshot(self, snapshot: SnapshotId, path: Path) -> None:
        """The next batches are those of a snapshot. ``path`` is what errors in them name."""
        self._snapshot, self._snapshot_path = snapshot, path

    def take_of_snapshot(self, found: RecordBatch, position: int) -> None:
        """Replay the next batch of the snapshot, which begins there.

        The records of a snapshot are numbered from 0. The image's end offset is set when it ends.
        """
        path, image = self._snapshot_path, self._image
        if self._snapshot_ended or found.base_offset != image.end_offset:
            reason = "a batch after the footer" if self._snapshot_ended else f"offset {image.end_offset} is missing"
            raise LoadError(path, f"at byte {position}: {reason}")
        batch = self._reader.read(found, path)
        kinds = [record.message.NAME for record in batch.records] if batch.control else []
        if (found.base_offset == 0) != ("SnapshotHeaderRecord" in kinds):
            raise LoadError(path, f"at byte {position}: a snapshot has its header at the start, and only there")
        self._snapshot_ended = "SnapshotFooterRecord" in kinds
        if batch.control:
            batch = batch._replace(records=tuple(one for one in batch.records if one.message.NAME not in _FRAMING))
        self._add_conflicts(self._feed(batch, path) | _find_transaction_markers(batch), in_snapshot=True)
        image.end_offset = found.last_offset + 1
        self._timestamp = max(self._timestamp, found.max_timestamp)
        self._finish_batch(found, in_snapshot=True)

    def end_snapshot(self) -> None:
        """The next batches are those of the log."""
        assert self._snapshot is not None, "it has begun"
        if not self._snapshot_ended:
            raise LoadError(self._snapshot_path, "the snapshot ends without its footer")
        end_offset, epoch = self._snapshot
        self._image.end_offset = end_offset
        # The snapshot doesn't say when features were finalized. Real nodes then report the offset of its last record.
        self._image.features.epoch = end_offset - 1
        self._begin_epoch(epoch, end_offset)
        self._snapshot_bytes = self.progress.bytes

    def take(self, found: RecordBatch) -> None:
        """Replay the next batch of the log."""
        if found.base_offset != self._image.end_offset:
            reason = f"offset {found.base_offset}, where {self._image.end_offset} belongs"
            raise LoadError(self._where, f"a gap in the log: {reason}")
        batch = self._reader.read(found, self._where)
        if batch.control:
            for record in batch.records:
                if isinstance(record.message, LeaderChangeMessage):
                    self._announced = tuple(voter.voter_id for voter in record.message.voters)
        if conflicts := self._feed(batch, self._where):
            self._add_conflicts(conflicts, in_snapshot=False)
        if found.leader_epoch != self._epoch:
            self._begin_epoch(found.leader_epoch, found.base_offset)
        self._timestamp = found.max_timestamp
        self._finish_batch(found, in_snapshot=False)

    def _begin_epoch(self, epoch: int, offset: int) -> None:
        self._epoch = epoch
        self._epochs.append(EpochStart(epoch, offset))

    def _feed(self, batch: Batch, where: Path) -> dict[int, str]:
        try:
            return self._image.replay(batch)
        except UnknownRecordError as error:
            raise LoadError(where, f"a mock can't replay a {error.record.NAME}", error.offset) from None
        except BatchError as error:
            raise LoadError(where, str(error)) from None

    def _add_conflicts(self, reasons: dict[int, str], *, in_snapshot: bool) -> None:
        room = MAX_CONFLICTS - len(self._conflicts)
        self._conflicts += [Conflict(offset, reasons[offset], in_snapshot) for offset in sorted(reasons)[:room]]

    def _finish_batch(self, batch: RecordBatch, *, in_snapshot: bool) -> None:
        if self._copy is not None:
            self._copy.add(batch, in_snapshot=in_snapshot)
        self.progress.records += batch.count
        self.progress.bytes += batch.size
        if self._report is not None:
            self._report(self.progress)


def _find_transaction_markers(batch: Batch) -> dict[int, str]:
    """Kafka rejects them in a snapshot, even if they are balanced."""
    return {
        offset: "it is a transaction marker, which a snapshot may not contain"
        for offset, record in enumerate(batch.records, batch.base_offset)
        if record.message.NAME in _TRANSACTION_MARKERS
    }


@contextlib.contextmanager
def pause_gc() -> Iterator[None]:
    """Disable the garbage collector, which would take an eighth of the time although loading creates no cycles."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()
