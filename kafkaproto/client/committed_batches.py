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
"""How many fetches may return a snapshot or no complete batch."""


class StalledReadError(ClientError):
    """Reading the log does not get to its end."""


class BatchConsumer(Protocol):
    """Builds some state from batches."""

    def reset(self) -> None:
        """Discard the state."""

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        """Expect the batches of a snapshot. The state is empty."""

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        """Apply the batch that begins at this byte of the snapshot."""

    def end_snapshot(self) -> None:
        """Expect the log after the snapshot."""

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        """Apply the next committed batch of the log."""


async def read_committed(observer: MetadataObserver, consumer: BatchConsumer, offset: int = 0, epoch: int = 0) -> None:
    """Pass everything from ``offset`` to the high watermark to the consumer. ``epoch`` is that of the batch before.

    Raises ``ClientError``, or ``BatchError`` for an invalid batch.
    """
    stalls = 0
    while stalls <= MAX_STALLS:
        fetched = await observer.fetch(offset, epoch)
        if fetched.snapshot is not None:
            stalls += 1
            offset, epoch = await _read_snapshot(observer, consumer, fetched.snapshot)
            continue
        start = offset
        for batch in _iter_complete_batches(fetched.records):
            if batch.last_offset >= fetched.high_watermark:
                break
            consumer.apply_batch(batch, fetched.high_watermark)
            offset, epoch = batch.last_offset + 1, batch.leader_epoch
        if offset >= fetched.high_watermark:
            return
        if offset == start:
            stalls += 1
    raise StalledReadError(f"reading the metadata log makes no progress at offset {offset}")


async def _read_snapshot(observer: MetadataObserver, consumer: BatchConsumer, snapshot: SnapshotId) -> tuple[int, int]:
    """Returns the offset and epoch to continue from: the start of the log, if the snapshot was replaced meanwhile."""
    consumer.reset()
    consumer.begin_snapshot(snapshot)
    position = 0
    pending = b""
    is_complete = False
    while not is_complete:
        try:
            chunk, size = await observer.fetch_snapshot(snapshot, position + len(pending))
        except SnapshotGoneError:
            consumer.reset()
            return 0, 0
        pending += chunk
        is_complete = position + len(pending) >= size
        start = position
        for batch in iter_batches(pending) if is_complete else _iter_complete_batches(pending):
            consumer.apply_snapshot_batch(batch, position, size)
            position += batch.size
        pending = pending[position - start :]
    consumer.end_snapshot()
    return snapshot.end_offset, snapshot.epoch


def _iter_complete_batches(data: bytes) -> Iterator[RecordBatch]:
    """A response may end inside a batch. The next one has the rest."""
    with suppress(BatchCutShortError):
        yield from iter_batches(data)
