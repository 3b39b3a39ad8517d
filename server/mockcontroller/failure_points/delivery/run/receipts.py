"""Follows the copies of a backlog to their outputs, while the service runs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.fragments import list_fragments
from mockcontroller.failure_points.delivery.model.input_index import InputIndex
from mockcontroller.failure_points.delivery.model.sources import HTTP_OUTPUT, LINES

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.copies import Copy, TracedOutput
    from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
    from mockcontroller.failure_points.delivery.run.run_context import RunContext


class Receipts:
    """The ids that the outputs with a certain link still lack. They decide when a run ends, and not its verdict.

    Each output first expects the ids that it has without faults. ``inputs`` include all copies that may follow.
    """

    def __init__(self, outputs: Mapping[str, TracedOutput], inputs: Sequence[Input]) -> None:
        self.arrival_count = 0
        """How often an id has reached an output for the first time."""
        self.holds_output = False
        """Whether the service had not written all its usual output when it was done, as if it flushes at its stop."""
        self._outputs = outputs
        self._indexes = {source: InputIndex(output.link, inputs) for source, output in outputs.items()}
        self._missing_ids = {source: set(output.ids) for source, output in outputs.items()}
        self._has_copies = False
        self._batch_count = 0
        self._request_count = 0

    @property
    def missing_count(self) -> int:
        """The most ids that any output lacks."""
        return max(map(len, self._missing_ids.values()), default=0)

    def expect(self, copies: Sequence[Copy]) -> None:
        """Let each output expect the copies of the inputs that reach it without faults."""
        if not self._has_copies:
            self.holds_output = self.missing_count > 0
            self._has_copies = True
        for source, (link, usual_ids) in self._outputs.items():
            for copy in copies:
                id_pairs = zip(*(list_fragments(record.entry, link.input_path) for record in copy), strict=False)
                self._missing_ids[source].update(new_id for new_id, old_id in id_pairs if old_id in usual_ids)

    async def read_outputs(self, run: RunContext) -> None:
        """Take in all outputs. That runs ``--output-command``."""
        self.add_writes(run)
        if LINES in self._outputs:
            self.add(LINES, await run.peek_lines(run.state.newest_process) or ())

    def add_writes(self, run: RunContext) -> None:
        """Take in the new records and requests. A record that is sent counts, since no fault disturbs a backlog."""
        read_record = run.workspace.reader.read_record
        batches = run.traffic.sent[self._batch_count :]
        self._batch_count += len(batches)
        for batch in batches:
            topic = run.workspace.restore(batch.topic)
            if topic in self._outputs:
                self.add(topic, [read_record(record, batch.partition) for record in batch.list_records()])
        requests = run.http_records[self._request_count :]
        self._request_count += len(requests)
        self.add(HTTP_OUTPUT, [read_record(record, partition=0) for record in requests])

    def add(self, source: str, entries: Iterable[Entry]) -> None:
        """Take in records or lines of an output. They may have been added before."""
        if source in self._outputs:
            arrived_ids = self._missing_ids[source] & self._indexes[source].find_ids(*entries)
            self._missing_ids[source] -= arrived_ids
            self.arrival_count += len(arrived_ids)
