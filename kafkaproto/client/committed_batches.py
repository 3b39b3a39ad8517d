"""Reads the committed batches of the metadata log from the leader, across leader changes.

If the leader has deleted the next records, reading restarts from its snapshot.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Protocol

from kafkaproto.client.errors import ClientError
from kafkaproto.client.observer import MetadataObserver, SnapshotGoneError
from kafkaproto.records import BatchCutShortError, RecordBatch, iter_batches
from kafkaproto.records.snapshot import SnapshotId

MAX_STALLS = 20
"""The maximum number of fetches that may return a snapshot or no complete batch."""


class StalledReadError(ClientError):
    """Reading the log makes no progress towards the high watermark."""


class BatchConsumer(Protocol):
    """Receives the batches of the log and of snapshots, and builds a state from them."""

    def reset(self) -> None:
        """Discard the state."""

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        """Prepare for the batches of a snapshot. The state has just been reset."""

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        """Apply the batch that begins at byte ``position`` of the snapshot."""

    def end_snapshot(self) -> None:
        """Finish the snapshot. The batches of the log follow."""

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        """Apply the next committed batch of the log."""


async def read_committed(observer: MetadataObserver, consumer: BatchConsumer, offset: int = 0, epoch: int = 0) -> None:
    """Pass every batch from ``offset`` to the high watermark to the consumer.

    ``epoch`` is the leader epoch of the batch before ``offset``. Raises ``ClientError``, or ``BatchError`` for an
    invalid batch.
    """
    stalls = 0
    while stalls <= MAX_STALLS:
        fetched = await observer.fetch(offset, epoch)
        if fetched.snapshot is not None:
            stalls += 1
            offset, epoch = await _read_snapshot(observer, consumer, fetched.snapshot)
            continue

        start_offset = offset
        for batch in _iter_complete_batches(fetched.records):
            if batch.last_offset >= fetched.high_watermark:
                break
            consumer.apply_batch(batch, fetched.high_watermark)
            offset = batch.last_offset + 1
            epoch = batch.leader_epoch

        if offset >= fetched.high_watermark:
            return
        if offset == start_offset:
            stalls += 1
    raise StalledReadError(f"reading the metadata log makes no progress at offset {offset}")


async def _read_snapshot(observer: MetadataObserver, consumer: BatchConsumer, snapshot: SnapshotId) -> tuple[int, int]:
    """Pass a snapshot to the consumer, and return the offset and epoch from which to continue.

    If the leader replaces the snapshot in the meantime, the consumer is reset and the start of the log is returned.
    """
    consumer.reset()
    consumer.begin_snapshot(snapshot)

    # ``pending`` holds the bytes from ``position`` on that have been fetched but not applied.
    position = 0
    pending = b""
    is_complete = False
    while not is_complete:
        try:
            chunk, snapshot_size = await observer.fetch_snapshot(snapshot, position + len(pending))
        except SnapshotGoneError:
            consumer.reset()
            return 0, 0
        pending += chunk
        is_complete = position + len(pending) >= snapshot_size

        # A truncated batch is an error only at the end of the snapshot.
        batches = iter_batches(pending) if is_complete else _iter_complete_batches(pending)
        start_position = position
        for batch in batches:
            consumer.apply_snapshot_batch(batch, position, snapshot_size)
            position += batch.size
        pending = pending[position - start_position :]

    consumer.end_snapshot()
    return snapshot.end_offset, snapshot.epoch


def _iter_complete_batches(data: bytes) -> Iterator[RecordBatch]:
    """Yield the complete batches. A response may end inside a batch, and the next response then has the rest."""
    with suppress(BatchCutShortError):
        yield from iter_batches(data)
