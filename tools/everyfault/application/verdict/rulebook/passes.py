"""Tells whether a service has passed the input of a missing record, or has stopped before that input.

The first is a loss, and the second is a hang. A service has *passed* an input if it has committed past that input. If
the service never commits, the output of a later input of the same partition counts instead.

A service that never commits, and that stores a repeated record only once, cannot show that it has passed the last
records of a partition. Such a service has hung if those records are missing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import cached_property
from typing import TYPE_CHECKING

from everyfault.application.verdict.accounting.missing_records import count_missing

if TYPE_CHECKING:
    from collections.abc import Sequence

    from everyfault.application.model.entries import Input, Partition
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun


class Passes:
    """The inputs that a service has passed in one run."""

    def __init__(self, run: ComparedRun) -> None:
        self._run = run
        self.has_commits = any(any(ledger.committed.values()) for ledger in (run.ledger, run.baseline.first.ledger))
        """Whether the service has committed any input, in this run or without faults."""

    def includes(self, record: MissingRecord) -> bool:
        """Return whether the inputs of a missing record are known, and the service has passed all of them."""
        return bool(record.ids) and all(map(self._has_passed, record.origins))

    def has_stopped_before(self, records: Sequence[MissingRecord]) -> bool:
        """Return whether the service has stopped before the inputs of all these missing records.

        If the input of a record is not known, enough inputs must be uncommitted to account for that record.
        """
        if any(map(self.includes, records)):
            return False
        baseline = self._run.baseline
        waiting_count = len(baseline.list_uncommitted(self._run.ledger)) - len(baseline.waiting_inputs)
        untraced = count_missing(record for record in records if not record.ids)
        counts = Counter(source for source, _ in untraced.elements())
        return all(
            self.has_commits and count <= baseline.estimate_outputs(source, waiting_count)
            for source, count in counts.items()
        )

    def _has_passed(self, record: Input) -> bool:
        if self._run.ledger.is_committed(record) or record in self._run.unaccepted_calls:
            return True
        return not self.has_commits and record.entry.offset < self._last_offsets.get(_locate(record), 0)

    @cached_property
    def _last_offsets(self) -> dict[Partition, int]:
        """For each partition, the offset of the last input that has any output."""
        records = [record for source in self._run.account.outputs for record in self._iter_with_output(source)]
        return {_locate(record): record.entry.offset for record in sorted(records, key=lambda each: each.place)}

    def _iter_with_output(self, source: str) -> Iterator[Input]:
        """Yield the inputs that have a record in one output.

        Inputs can share an id, as the further input and its original do. A record then counts only for the first of
        these inputs, unless the service has written that record after the further input.
        """
        index = self._run.traces.indexes[source]
        for text in index.find_ids(*self._run.account.outputs[source]):
            yield from index.list_inputs([text])[:1]
        yield from index.find_origins(*self._run.ledger.late_output.get(source, ()))


def _locate(record: Input) -> Partition:
    return record.topic, record.entry.partition
