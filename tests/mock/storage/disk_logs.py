"""Opens the disk log of node 3000, whose static voter list is 3000 and 3001, and appends batches to it."""

from __future__ import annotations

import uuid
from pathlib import Path

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.metadata.log import Batch, PendingBatch
from kafkaproto.messages import LeaderChangeMessage, RegisterControllerRecord
from mockcontroller.storage.disk_log import DiskLog
from mockcontroller.storage.recovery import align

NOW_MS = 1_800_000_000_000


def build_batch(controller_id: int) -> PendingBatch:
    """Build a batch of one record. The id only makes batches distinguishable."""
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
