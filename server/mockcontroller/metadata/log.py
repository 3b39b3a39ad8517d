"""The metadata log: batches of typed records at consecutive offsets, kept in memory.

Offsets begin at 0, or at the end of a log that was copied, and have no gaps. A batch never changes. It is encoded once,
when a node first fetches it. What is committed is known to the controller, not to the log.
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
    """Records to append as one batch. Control records get their own (batch attribute 0x20)."""

    records: tuple[Record, ...]
    control: bool = False

    @classmethod
    def data(cls, *messages: Message) -> PendingBatch:
        """A batch of metadata records, all in version 0."""
        return cls(tuple(Record(message) for message in messages))

    @classmethod
    def control_batch(cls, *messages: Message) -> PendingBatch:
        """A batch of control records, all in version 0."""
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
        """The batch in Kafka's form, as it is on a disk and on the wire."""
        # Imported lazily, because an in-memory log without followers is never encoded.
        from kafkaproto.records.entries import control_batch, metadata_batch

        if self.control:
            return control_batch(
                [record.message for record in self.records], base_offset=self.base_offset, leader_epoch=self.epoch,
                timestamp=self.timestamp, codec=codec,
            )  # fmt: skip
        return metadata_batch(
            self.records, base_offset=self.base_offset, leader_epoch=self.epoch, timestamp=self.timestamp, codec=codec
        )


class EpochOffset(NamedTuple):
    """An epoch and an offset of the log: where the epoch begins, or the offset after its last record."""

    epoch: int
    offset: int


class InMemoryLog:
    """An in-memory log. The records before ``start_offset`` exist only in an image, and ended in ``start_epoch``."""

    def __init__(self, start_offset: int = 0, start_epoch: int = 0) -> None:
        self.start_offset = start_offset
        self.start_epoch = start_epoch
        self._batches: list[Batch] = []
        self._encoded: dict[int, bytes] = {}
        """By base offset, the batches that were encoded so far."""
        self._begins = [EpochOffset(start_epoch, start_offset)] if start_offset else []
        """Where each epoch begins, in ascending order."""

    @property
    def end_offset(self) -> int:
        """The offset that the next record will have."""
        return self._batches[-1].end_offset if self._batches else self.start_offset

    @property
    def last_timestamp(self) -> int:
        """That of the last batch, or 0 if there is none yet."""
        return self._batches[-1].timestamp if self._batches else 0

    def __iter__(self) -> Iterator[Batch]:
        return iter(self._batches)

    def __len__(self) -> int:
        """The number of batches."""
        return len(self._batches)

    def append(self, draft: PendingBatch, *, epoch: int, timestamp: int) -> Batch:
        """Append a batch. Raises ``ValueError`` if it is empty, since it would have no offsets."""
        if not draft.records:
            raise ValueError("a batch must hold a record")
        batch = Batch(self.end_offset, epoch, timestamp, draft.control, draft.records)
        self._add(batch)
        return batch

    def _add(self, batch: Batch) -> None:
        if not self._begins or batch.epoch > self._begins[-1].epoch:
            self._begins.append(EpochOffset(batch.epoch, batch.base_offset))
        self._batches.append(batch)

    def batch_start(self, offset: int) -> int:
        """An offset for `between` that includes the batch holding ``offset``."""
        index = bisect_right(self._batches, offset, key=attrgetter("base_offset"))
        return self._batches[index - 1].base_offset if index else self.start_offset

    def between(self, start_offset: int, end_offset: int) -> Sequence[Batch]:
        """The batches that lie wholly between ``start_offset`` (inclusive) and ``end_offset`` (exclusive)."""
        found: list[Batch] = []
        for batch in reversed(self._batches):
            if batch.base_offset < start_offset:
                break
            if batch.end_offset <= end_offset:
                found.append(batch)
        found.reverse()
        return found

    def truncate(self, end_offset: int) -> None:
        """Drop every batch that has a record at ``end_offset`` or later."""
        while self._batches and self._batches[-1].end_offset > end_offset:
            self._encoded.pop(self._batches.pop().base_offset, None)
        while len(self._begins) > 1 and self._begins[-1].offset >= end_offset:
            self._begins.pop()

    def fork(self, end_offset: int) -> InMemoryLog:
        """A log of its own, which begins with the batches of this one up to that offset."""
        made = InMemoryLog(self.start_offset, self.start_epoch)
        for batch in self.between(self.start_offset, end_offset):
            made._add(batch)
        return made

    def keep_vote(self, epoch: int, voter_id: int, directory_id: uuid.UUID) -> None:
        """Persist the node's vote. Raises ``OSError``."""

    # -- What nodes that fetch are sent

    def begins_after(self, offset: int, epoch: int) -> bool:
        """Whether a follower at this offset and epoch is before the start of this log."""
        return offset < self.start_offset or (self.start_offset > 0 and epoch < self._begins[0].epoch)

    def end_of_epoch(self, epoch: int) -> EpochOffset:
        """The last epoch up to this one that has records, and where it ends.

        If the log has only later epochs, it is this epoch itself, and ends where the log begins.
        """
        at = bisect_right(self._begins, epoch, key=attrgetter("epoch"))
        if at == 0:
            return EpochOffset(epoch, self._begins[0].offset if self._begins else self.start_offset)
        return EpochOffset(
            self._begins[at - 1].epoch, self._begins[at].offset if at < len(self._begins) else self.end_offset
        )

    def read(self, offset: int, end_offset: int, most_bytes: int, codec: SchemaSet) -> bytes | Callable[[], bytes]:
        """The encoded batches from the one that holds ``offset`` to ``end_offset``, as many as fit into the bytes.

        The first one is there even if it is larger. For batches that are only on a disk this is a function that reads
        them. It blocks, and may be called from any thread.
        """
        found: list[bytes] = []
        size = 0
        # The last batch that begins at the offset or before it.
        first = bisect_right(self._batches, offset, key=attrgetter("base_offset")) - 1
        for at in range(max(first, 0), len(self._batches)):
            batch = self._batches[at]
            if batch.end_offset <= offset:
                continue
            if batch.end_offset > end_offset:
                break
            data = self._encoded.get(batch.base_offset)
            if data is None:
                data = self._encoded[batch.base_offset] = batch.encoded(codec)
            size += len(data)
            if found and size > most_bytes:
                break
            found.append(data)
        return b"".join(found)
