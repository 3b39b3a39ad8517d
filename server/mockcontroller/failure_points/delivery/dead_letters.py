"""Recognizes the records that went to another topic after a failed write, and so are not lost.

A dead letter must contain the record that was to be written, or its input. A mere error message restores nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from mockcontroller.failure_points.delivery.acknowledgements import Account
from mockcontroller.failure_points.delivery.ledger import Entry, count_texts
from mockcontroller.failure_points.delivery.value_search import ValueSearch


class DeadLetters:
    """What the other topics of a run have gained over those of ``reference``, a run without faults."""

    def __init__(self, account: Account, reference: Account) -> None:
        self._ledger = account.ledger
        self._gained_texts: Counter[str] = Counter()
        self._searches: list[tuple[ValueSearch, ValueSearch]] = []
        self.topics: list[str] = []
        """The topics that have more records than without faults, after a failed write."""
        if not self._ledger.has_failed_write:
            return
        for topic in self._ledger.other_topics:
            entries = account.list_entries(topic)
            usual_entries = reference.list_entries(topic)
            if len(entries) > len(usual_entries):
                self.topics.append(topic)
                self._searches.append((ValueSearch(entries), ValueSearch(usual_entries)))
                usual_texts = count_texts(usual_entries)
                self._gained_texts.update(entry.text for entry in entries if entry.text not in usual_texts)

    def find(self, missing: Counter[str], expected: Sequence[Entry]) -> Counter[str]:
        """Return those of the ``missing`` texts that have a dead letter. ``expected`` is the complete output."""
        if not self.topics or not missing:
            return Counter()
        # A value may vary outside its compared part, so this run's own writes are searched for too.
        candidates = [*expected, *(entry for write in self._ledger.writes for entry in write.entries)]
        contained = {entry.text for entry in candidates if entry.text in missing and self._has_gained(entry.value)}
        found = missing & (self._gained_texts | Counter(contained))
        if found != missing and self._count_outputs_of_gained_inputs(expected) >= missing.total():
            return missing
        return found

    def _count_outputs_of_gained_inputs(self, expected: Sequence[Entry]) -> int:
        """Estimate how many outputs the inputs in the dead letters stand for.

        Only the application knows which output an input has. An input that is copied as it is needs no estimate.
        """
        inputs = [entry for _, entry in self._ledger.inputs]
        if not inputs:
            return 0
        transformed_values = {entry.value for entry in inputs} - {entry.value for entry in expected}
        outputs_per_input = max(len(expected) // len(inputs), 1)
        return sum(map(self._has_gained, transformed_values)) * outputs_per_input

    def _has_gained(self, value: bytes | None) -> bool:
        """Whether a topic has the value only with the fault. An audit topic has it in any case."""
        return any(value in actual and value not in usual for actual, usual in self._searches)
