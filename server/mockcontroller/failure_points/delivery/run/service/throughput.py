"""Counts the inputs whose results a written topic has, which tells a slow output from a heartbeat."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.links import InputIndex, find_link

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.run.run_context import RunContext
    from mockcontroller.failure_points.delivery.run.service.backlog import BacklogReader


class Throughput:
    """The input is finite, so even a heartbeat that matches it by chance ceases to add to its count."""

    def __init__(self, run: RunContext, backlog: BacklogReader) -> None:
        self._run = run
        self._backlog = backlog
        self._record_counts: Counter[str] = Counter()
        self.input_counts: Counter[str] = Counter()
        """By topic, the number of inputs that it carries."""
        self.lagging_topics: set[str] = set()
        """The topics that certainly carry inputs, but not all of them."""

    def update(self, topics: Collection[str]) -> None:
        """Count again in those of these topics that have grown."""
        for topic in topics:
            record_count = len(self._backlog.list_records(topic))
            if record_count > self._record_counts[topic]:
                self._record_counts[topic] = record_count
                self._count_inputs(topic)

    def _count_inputs(self, topic: str) -> None:
        inputs = [Input(name, entry) for name in sorted(self._run.input_topics) for entry in self._read(name)]
        outputs = self._read(topic)
        index = InputIndex(find_link(inputs, outputs), inputs)
        count = len({record for output in outputs for record in index.find_origins(output)})
        self.input_counts[topic] = max(count, self.input_counts[topic])
        self.lagging_topics.discard(topic)
        if index.is_certain and count < len(inputs):
            self.lagging_topics.add(topic)

    def _read(self, topic: str) -> list[Entry]:
        return [self._run.workspace.reader.read_record(*item) for item in self._backlog.list_records(topic)]
