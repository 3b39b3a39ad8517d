"""The undecoded metadata records of a load, for another program to replay."""

from __future__ import annotations

from kafkaproto.records.batch import RecordBatch
from mockcontroller.storage.batches import NO_OP


class RecordCopy:
    """The offsets and values of the snapshot's records, and of the log's after it. They may hold secrets."""

    def __init__(self) -> None:
        self.records: list[tuple[int, bytes]] = []
        self.snapshot_count = 0
        """How many of the first records are the snapshot's, whose offsets begin at 0."""

    def clear(self) -> None:
        self.records.clear()
        self.snapshot_count = 0

    def add(self, batch: RecordBatch, *, in_snapshot: bool) -> None:
        if batch.is_control:
            return
        values = ((record.offset, bytes(record.value or b"")) for record in batch.records())
        # Most records of a long log are no-ops.
        self.records += [(offset, value) for offset, value in values if value != NO_OP]
        if in_snapshot:
            self.snapshot_count = len(self.records)
