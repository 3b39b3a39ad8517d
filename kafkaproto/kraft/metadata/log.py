"""The metadata log: batches of typed records at consecutive offsets, kept in memory.

Offsets begin at 0, or at the end of a log that was copied, and have no gaps. A batch never changes. It is encoded once,
when a node first fetches it. The controller, not the log, tracks which batches are committed.
"""

from __future__ import annotations

import uuid
from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.messages.base import Message

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet


class Record(NamedTuple):
    """A record and the version that it is written in."""

    message: Message
    version: int = 0


class PendingBatch(NamedTuple):
    """Records to append as one batch.

    Control records never share a batch with data records, since ``control`` is a batch attribute (0x20).
    """

    records: tuple[Record, ...]
    control: bool = False

    @classmethod
    def data(cls, *messages: Message) -> PendingBatch:
        """Create a batch of metadata records, all in version 0."""
        return cls(tuple(Record(message) for message in messages))

    @classmethod
    def control_batch(cls, *messages: Message) -> PendingBatch:
        """Create a batch of control records, all in version 0."""
        return cls(tuple(Record(message) for message in messages), control=True)


class Batch(NamedTuple):
    """Records at the offsets ``base_offset`` to ``last_offset``, both inclusive, appended together in ``epoch``.

    ``timestamp`` is the leader's clock in ms since 1970.
    """

    base_offset: int
    epoch: int
    timestamp: int
    control: bool
    records: tuple[Record, ...]

    @property
    def last_offset(self) -> int:
        return self.base_offset + len(self.records) - 1

    @property
    def end_offset(self) -> int:
        """The offset after the last record."""
        return self.base_offset + len(self.records)

    def encoded(self, codec: SchemaSet) -> bytes:
        """Encode the batch in Kafka's record batch format, as it is on disk and on the wire."""
        # Imported lazily, because an in-memory log without followers is never encoded.
        from kafkaproto.records.entries import control_batch, metadata_batch

        if self.control:
            messages = [record.message for record in self.records]
            return control_batch(
                messages, base_offset=self.base_offset, leader_epoch=self.epoch, timestamp=self.timestamp, codec=codec
            )
        return metadata_batch(
            self.records, base_offset=self.base_offset, leader_epoch=self.epoch, timestamp=self.timestamp, codec=codec
        )


class EpochOffset(NamedTuple):
    """An epoch and an offset of the log: where the epoch begins, or the offset after its last record."""

    epoch: int
    offset: int


class InMemoryLog:
    """A metadata log that is kept in memory.

    The records before ``start_offset`` exist only in an image. ``start_epoch`` is the epoch of the last of them.
    """

    def __init__(self, start_offset: int = 0, start_epoch: int = 0) -> None:
        self.start_offset = start_offset
        self.start_epoch = start_epoch
        self._batches: list[Batch] = []
        self._encoded: dict[int, bytes] = {}
        """The batches that were encoded so far, by base offset."""
        self._epoch_starts: list[EpochOffset] = []
        """Where each epoch begins, in ascending order."""
        if start_offset:
            self._epoch_starts.append(EpochOffset(start_epoch, start_offset))

    @property
    def end_offset(self) -> int:
        """The offset that the next record will have."""
        return self._batches[-1].end_offset if self._batches else self.start_offset

    @property
    def last_epoch(self) -> int:
        """The epoch of the last record, or 0 if there has been none."""
        return self._epoch_starts[-1].epoch if self._epoch_starts else 0

    @property
    def last_timestamp(self) -> int:
        """The timestamp of the last batch, or 0 if the log has no batch."""
        return self._batches[-1].timestamp if self._batches else 0

    def __iter__(self) -> Iterator[Batch]:
        return iter(self._batches)

    def __len__(self) -> int:
        """Return the number of batches."""
        return len(self._batches)

    def append(self, draft: PendingBatch, *, epoch: int, timestamp: int) -> Batch:
        """Append a batch. Raises ``ValueError`` if it is empty, since it would have no offsets."""
        if not draft.records:
            raise ValueError("a batch must hold a record")
        batch = Batch(self.end_offset, epoch, timestamp, draft.control, draft.records)
        self._add(batch)
        return batch

    def _add(self, batch: Batch) -> None:
        if not self._epoch_starts or batch.epoch > self._epoch_starts[-1].epoch:
            self._epoch_starts.append(EpochOffset(batch.epoch, batch.base_offset))
        self._batches.append(batch)

    def batch_start(self, offset: int) -> int:
        """Return a start offset for `between` that includes the batch holding ``offset``."""
        next_index = bisect_right(self._batches, offset, key=attrgetter("base_offset"))
        if next_index == 0:
            return self.start_offset
        return self._batches[next_index - 1].base_offset

    def between(self, start_offset: int, end_offset: int) -> Sequence[Batch]:
        """Return the batches that lie wholly between ``start_offset`` (inclusive) and ``end_offset`` (exclusive)."""
        # The search runs backwards, because most callers want the latest batches.
        batches: list[Batch] = []
        for batch in reversed(self._batches):
            if batch.base_offset < start_offset:
                break
            if batch.end_offset <= end_offset:
                batches.append(batch)
        batches.reverse()
        return batches

    def truncate(self, end_offset: int) -> None:
        """Drop every batch that has a record at ``end_offset`` or later."""
        while self._batches and self._batches[-1].end_offset > end_offset:
            dropped_batch = self._batches.pop()
            self._encoded.pop(dropped_batch.base_offset, None)
        while len(self._epoch_starts) > 1 and self._epoch_starts[-1].offset >= end_offset:
            self._epoch_starts.pop()

    def fork(self, end_offset: int) -> InMemoryLog:
        """Return an independent log that begins with this log's batches up to ``end_offset``."""
        forked_log = InMemoryLog(self.start_offset, self.start_epoch)
        for batch in self.between(self.start_offset, end_offset):
            forked_log._add(batch)
        return forked_log

    def replace_batches(self, replace: Callable[[Batch], Batch]) -> None:
        """Replace each batch of a log that no node has read yet. The offsets and epochs must stay."""
        self._batches = list(map(replace, self._batches))

    def keep_vote(self, epoch: int, voter_id: int, directory_id: uuid.UUID) -> None:
        """Persist the node's vote. An in-memory log does nothing; a log on disk may raise ``OSError``."""

    def keep_high_watermark(self, offset: int, epoch: int) -> None:
        """Persist the high watermark that the leader of ``epoch`` knows. An in-memory log does nothing."""

    def begins_after(self, offset: int, epoch: int) -> bool:
        """Return whether a follower at this offset and epoch is before the start of this log."""
        if offset < self.start_offset:
            return True
        return self.start_offset > 0 and epoch < self._epoch_starts[0].epoch

    def end_of_epoch(self, epoch: int) -> EpochOffset:
        """Return the latest epoch that has records and is not after ``epoch``, with its end offset.

        If the log has only later epochs, the result is ``epoch`` itself, with the offset at which the log begins.
        """
        if not self._epoch_starts:
            return EpochOffset(epoch, self.start_offset)

        next_index = bisect_right(self._epoch_starts, epoch, key=attrgetter("epoch"))
        if next_index == 0:
            return EpochOffset(epoch, self._epoch_starts[0].offset)

        latest_epoch = self._epoch_starts[next_index - 1].epoch
        if next_index == len(self._epoch_starts):
            return EpochOffset(latest_epoch, self.end_offset)
        return EpochOffset(latest_epoch, self._epoch_starts[next_index].offset)

    def read(self, offset: int, end_offset: int, most_bytes: int, codec: SchemaSet) -> bytes | Callable[[], bytes]:
        """Return the encoded batches from the batch that holds ``offset`` up to ``end_offset``, for a fetch.

        The result has at most ``most_bytes`` bytes, except that the first batch is included even if it is larger.

        For batches that are only on disk, a subclass returns a function that reads them. That function blocks, and may
        be called from any thread.
        """
        encoded_batches: list[bytes] = []
        size = 0
        # Start at the last batch that begins at or before the offset.
        first_index = bisect_right(self._batches, offset, key=attrgetter("base_offset")) - 1
        for index in range(max(first_index, 0), len(self._batches)):
            batch = self._batches[index]
            if batch.end_offset <= offset:
                continue
            if batch.end_offset > end_offset:
                break

            data = self._encoded.get(batch.base_offset)
            if data is None:
                data = batch.encoded(codec)
                self._encoded[batch.base_offset] = data

            size += len(data)
            if encoded_batches and size > most_bytes:
                break
            encoded_batches.append(data)
        return b"".join(encoded_batches)
