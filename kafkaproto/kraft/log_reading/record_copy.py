"""The undecoded metadata records of a load, for another program to replay."""

from __future__ import annotations

from kafkaproto.kraft.log_reading.batches import NO_OP
from kafkaproto.records.batch import RecordBatch


class RecordCopy:
    """Collects the undecoded records of a snapshot and of the log after it. They may hold secrets."""

    def __init__(self) -> None:
        self.records: list[tuple[int, bytes]] = []
        """The offset and value of each record."""
        self.snapshot_count = 0
        """The number of leading records that come from the snapshot, whose offsets begin at 0."""

    def clear(self) -> None:
        """Discard all records, before a load starts again."""
        self.records.clear()
        self.snapshot_count = 0

    def add(self, batch: RecordBatch, *, in_snapshot: bool) -> None:
        """Add the metadata records of a batch, except NoOpRecords, which are most of a long log."""
        if batch.is_control:
            return
        values = ((record.offset, bytes(record.value or b"")) for record in batch.records())
        self.records += [(offset, value) for offset, value in values if value != NO_OP]
        if in_snapshot:
            self.snapshot_count = len(self.records)
