"""Recognizes the records that went to another topic after a failed write, and so are not lost.

A dead letter must contain the record that was to be written, or its input. A mere error message restores nothing.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence

from mockcontroller.failure_points.delivery.model.ledger import Entry, count_texts
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.value_search import ValueSearch


class DeadLetters:
    """What some ``topics`` of a run have gained over those of ``reference``, a run without faults."""

    def __init__(self, account: Account, reference: Account, topics: Sequence[str]) -> None:
        self._ledger = account.ledger
        self._gained: list[Entry] = []
        self._searches: list[tuple[ValueSearch, ValueSearch]] = []
        self.topics: list[str] = []
        """The topics that have more records than without faults, after a failed write."""
        if not self._ledger.has_failed_write:
            return
        for topic in topics:
            entries = account.list_entries(topic)
            usual_entries = reference.list_entries(topic)
            if len(entries) > len(usual_entries):
                self.topics.append(topic)
                self._searches.append((ValueSearch(entries), ValueSearch(usual_entries)))
                usual_texts = count_texts(usual_entries)
                self._gained.extend(entry for entry in entries if entry.text not in usual_texts)

    def find(self, topic: str, missing: Counter[str], expected: Sequence[Entry]) -> Counter[str]:
        """Return those of a topic's ``missing`` texts that have a dead letter. ``expected`` is its complete content."""
        if not self.topics or not missing:
            return Counter()
        inputs = [entry for _, entry in self._ledger.inputs]
        # A value may vary outside its compared part, so this run's own writes are searched for too.
        writes = [write for write in self._ledger.writes if write.topic == topic]
        outputs = [*expected, *(entry for write in writes for entry in write.entries)]
        input_values = _match_inputs_by_key(inputs, expected)
        contained = {
            entry.text
            for entry in outputs
            if entry.text in missing
            and (self._has_gained(entry.value) or self._has_gained(input_values.get(entry.key)))
        }
        # With --compare key, an error message has the text of the record that it is about.
        output_values = {entry.value for entry in outputs if entry.text in missing}
        copies = count_texts(entry for entry in self._gained if entry.value in output_values)
        found = missing & (copies | Counter(contained))
        keeps_keys = all(entry.key in input_values for entry in expected)
        if found != missing and not keeps_keys and self._estimate_outputs(inputs, expected) >= missing.total():
            return missing
        return found

    def _estimate_outputs(self, inputs: Sequence[Entry], expected: Sequence[Entry]) -> int:
        """Estimate how many outputs the inputs in the dead letters stand for, where no key links the two.

        Any input counts here, so it must be unmistakable. An application that only copies needs no estimate.
        """
        input_values = Counter(entry.value for entry in inputs)
        if not inputs or Counter(entry.value for entry in expected) <= input_values:
            return 0
        gained_count = sum(self._has_gained(value, is_strict=True) for value in input_values)
        return gained_count * max(len(expected) // len(inputs), 1)

    def _has_gained(self, value: bytes | None, *, is_strict: bool = False) -> bool:
        """Whether a topic has the value only with the fault. An audit topic has it in any case."""
        return any(
            actual.contains(value, is_strict=is_strict) and not usual.contains(value)
            for actual, usual in self._searches
        )


def _match_inputs_by_key(inputs: Sequence[Entry], outputs: Sequence[Entry]) -> dict[bytes | None, bytes | None]:
    """Return the inputs' values by key, for each key that has one input and at most its share of the outputs."""
    input_counts = Counter(entry.key for entry in inputs)
    output_counts = Counter(entry.key for entry in outputs)
    return {
        entry.key: entry.value
        for entry in inputs
        if input_counts[entry.key] == 1 and output_counts[entry.key] <= math.ceil(len(outputs) / len(inputs))
    }
