"""Tracks the writes of one process that have no acknowledgement, neither of their own nor of a retry."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from everyfault.application.model.entries import Partition
    from everyfault.application.observe.traffic import SentBatch


@dataclass
class _OpenWrite:
    batch: SentBatch

    @cached_property
    def contents(self) -> set[object]:
        """The keys and values that still lack an acknowledgement. They are decoded only if the write is overtaken."""
        return _read_contents(self.batch)


class UnacknowledgedWrites:
    """The batches that wait for their acknowledgement, or have failed and were not retried successfully.

    A retry is a later write of the same keys and values to the same partition. The bytes of the batches are not
    compared, since a client may split or merge batches, or give them a new producer epoch.
    """

    def __init__(self) -> None:
        self._writes: dict[Partition, list[_OpenWrite]] = defaultdict(list)

    def __bool__(self) -> bool:
        """Return whether any record lacks an acknowledgement."""
        return any(self._writes.values())

    def add(self, batch: SentBatch) -> None:
        """Note that a batch was sent and expects an acknowledgement."""
        self._writes[batch.topic, batch.partition].append(_OpenWrite(batch))

    def acknowledge(self, batch: SentBatch) -> None:
        """Remove an acknowledged batch, and remove its records from the batches that were sent before it."""
        writes = self._writes[batch.topic, batch.partition]
        earlier = [write for write in writes if write.batch.nth < batch.nth]
        later = [write for write in writes if write.batch.nth > batch.nth]
        if earlier:
            contents = _read_contents(batch)
            for write in earlier:
                write.contents.difference_update(contents)
        writes[:] = [write for write in earlier if write.contents] + later


def _read_contents(batch: SentBatch) -> set[object]:
    # A batch that cannot be decoded is recognized by its bytes.
    return {(record.key, record.value) for record in batch.list_records()} or {batch.data}
