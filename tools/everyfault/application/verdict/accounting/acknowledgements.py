"""Compares the records that were acknowledged in a run with the stored ones. This check needs no other run."""

from __future__ import annotations

import enum
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from everyfault.application.model.entries import Entry
from everyfault.application.model.ledger import Ledger
from everyfault.application.model.sources import HTTP_OUTPUT, LINES
from everyfault.application.model.transfers import Write, WriteState


class RecordState(enum.Enum):
    """What became of an acknowledged record."""

    STORED = enum.auto()
    CLEANED = enum.auto()
    """Compaction or retention has removed the record."""
    DELETED = enum.auto()
    """The application has deleted the record, or the whole topic."""
    UNREADABLE = enum.auto()
    LOST = enum.auto()


class AcknowledgedRecord(NamedTuple):
    """A record whose acknowledgement has reached the application."""

    write: Write
    entry: Entry
    state: RecordState


class Account:
    """Checks what became of each record that a broker has acknowledged in one run, and collects the run's outputs.

    ``http_items`` replace the pieces of the HTTP requests in the ledger.
    """

    def __init__(self, ledger: Ledger, http_items: Iterable[Entry] | None = None) -> None:
        self.ledger = ledger
        self._http_items = list(ledger.http_output if http_items is None else http_items)
        self._contents = {topic: {entry.content for entry in log.entries} for topic, log in ledger.logs.items()}
        self._positions = {topic: {entry.position for entry in log.entries} for topic, log in ledger.logs.items()}
        acknowledged = list(self._iter_acknowledged())
        # A broker stores a retried batch once, and acknowledges it with the same offset each time.
        self.records = list({(record.write.topic_id, record.entry): record for record in acknowledged}.values())
        self.retried_count = len(acknowledged) - len(self.records)
        self.outputs = {source: self.list_entries(source) for source in ledger.outputs.sources}
        """The records or lines that are compared between runs, by their source."""
        self.output = [
            entry._replace(text=ledger.outputs.label(source, entry.text))
            for source, entries in self.outputs.items()
            for entry in entries
        ]
        """The records and lines of all outputs, with texts that name their topics."""

    def select(self, *states: RecordState) -> list[AcknowledgedRecord]:
        """Return the acknowledged records that are in any of these states."""
        return [record for record in self.records if record.state in states]

    def list_entries(self, topic: str) -> list[Entry]:
        """Return the stored records of a topic in their order, or the lines or HTTP requests if ``topic`` names those.

        A record that compaction or retention has removed still counts, since the broker cleans a log at any time.
        """
        if topic == LINES:
            return list(self.ledger.lines)
        if topic == HTTP_OUTPUT:
            return list(self._http_items)
        log = self.ledger.logs.get(topic)
        if log is None:
            return []
        cleaned = [record.entry for record in self.select(RecordState.CLEANED) if record.write.topic == topic]
        return sorted([*log.entries, *cleaned], key=lambda entry: entry.position)

    def list_sent(self, topic: str) -> list[Entry]:
        """Return all records that the application has sent to a topic, whether or not they are stored."""
        return [entry for write in self.ledger.writes if write.topic == topic for entry in write.entries]

    def list_abandoned(self, topic: str) -> list[Entry]:
        """Return the records that a process sent to a topic and then gave up on.

        These records got no acknowledgement, or their transaction was not committed, and yet the process exited with 0.
        """
        succeeded = {index for index, attempt in enumerate(self.ledger.attempts) if attempt.result.exit == 0}
        writes = [write for write in self.ledger.writes if write.topic == topic]
        failed_writes = [write for write in writes if write.state is not WriteState.ACKNOWLEDGED]
        return [entry for write in failed_writes if write.attempt in succeeded for entry in write.entries]

    def _iter_acknowledged(self) -> Iterator[AcknowledgedRecord]:
        for write in self.ledger.writes:
            if write.state is WriteState.ACKNOWLEDGED:
                for entry in write.entries:
                    yield AcknowledgedRecord(write, entry, self._find_state(write, entry))

    def _find_state(self, write: Write, entry: Entry) -> RecordState:
        log = self.ledger.logs.get(write.topic)
        if log is None and write.topic in self.ledger.unreadable:
            return RecordState.UNREADABLE
        if log is None or log.topic_id != write.topic_id:
            return RecordState.DELETED
        if entry.position in log.gaps:
            return RecordState.CLEANED
        is_before_start = 0 <= entry.offset < log.start_offsets.get(entry.partition, 0)
        if is_before_start and entry.position not in self._positions[write.topic]:
            return RecordState.DELETED if "DeleteRecords" in self.ledger.apis else RecordState.CLEANED
        # The record counts as stored at any offset, since a restarted application may have sent it again.
        if entry.content in self._contents[write.topic]:
            return RecordState.STORED
        return RecordState.UNREADABLE if log.has_open_transaction else RecordState.LOST
