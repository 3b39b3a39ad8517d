"""Decides whether a start at the latest offset explains a missing record."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from everyfault.application.model.entries import Entry, Input

if TYPE_CHECKING:
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun


class Skips:
    """The records that a service has skipped in one run, if it is known to start at the latest offset."""

    def __init__(self, run: ComparedRun) -> None:
        self._run = run
        is_usual = run.baseline.starts_at_latest and run.ledger.has_caught_up
        self._places = run.ledger.input_log.skipped if is_usual else ()

    @cached_property
    def inputs(self) -> set[Input]:
        """The inputs that the service has skipped by starting at the latest offset."""
        return {record for record in self._run.work if record.place in self._places}

    def select(self, records: Sequence[MissingRecord]) -> list[MissingRecord]:
        """Return the missing records of one output that a skip explains."""
        if not self._places:
            return []
        lost = {origin for record in records if (origin := record.origin) is not None}
        skipped = self.inputs.union(self._find_skips_between_stages(records[0].source, lost))
        # A record whose input is unknown may result from any input that the first stage has skipped.
        return [record for record in records if (record.origin in skipped if record.origin else bool(self.inputs))]

    def _find_skips_between_stages(self, source: str, lost: set[Input]) -> set[Input]:
        """Return the inputs whose records reached a topic between two stages, and that the next stage skipped there."""
        run = self._run
        usual = run.baseline.first
        topics = {topic for topic in usual.ledger.other_topics if usual.ledger.committed.get(topic)}
        delivered = set(run.traces.indexes[source].find_origins(*usual.list_entries(source))) - lost
        return {record for topic in topics & run.ledger.logs.keys() for record in self._find_skips(topic, delivered)}

    def _find_skips(self, topic: str, delivered: set[Input]) -> set[Input]:
        index = self._run.traces.indexes[topic]

        def count_by_input(entries: Iterable[Entry]) -> Counter[Input]:
            return Counter(origin for entry in entries for origin in index.find_origins(entry))

        entries = self._run.ledger.logs[topic].entries
        stored = count_by_input(entries)
        fetched = count_by_input(entry for entry in entries if Input(topic, entry).place not in self._places)
        if delivered & (stored.keys() - fetched.keys()):
            # An input has arrived without passing this topic, so the topic does not feed that output.
            return set()
        # Records beyond the number in the baseline are duplicates, so skipping them loses nothing.
        needed = stored & count_by_input(self._run.baseline.first.ledger.logs[topic].entries)
        return set(needed - fetched)
