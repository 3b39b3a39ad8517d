"""Counts how many inputs have a result in each written topic, to distinguish slow output from a heartbeat."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from everyfault.application.model.entries import Entry, Input, Position
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.links import find_link

if TYPE_CHECKING:
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.run.service.backlog import BacklogReader


@dataclass
class _TopicTrace:
    index: InputIndex
    input_count: int
    sample_size: int
    """The number of the topic's records that were used to find its link, the position of the input's id in a record."""
    positions: set[Position] = field(default_factory=set)
    origins: set[Input] = field(default_factory=set)


class Throughput:
    """Tracks which inputs have a result in each topic that a process writes.

    Each newly matched input counts as progress. The number of inputs is finite, so a match by chance can only delay the
    stop of the service, and never prevent it.
    """

    def __init__(self, run: RunContext, backlog: BacklogReader) -> None:
        self._run = run
        self._backlog = backlog
        self._traces: dict[str, _TopicTrace] = {}
        self.input_counts: Counter[str] = Counter()
        """For each topic, the highest number of inputs whose results have been found in the topic."""

    @property
    def has_lagging_topic(self) -> bool:
        """Whether some topic has the results of some inputs, but not of all."""
        return any(0 < len(trace.origins) < trace.input_count for trace in self._traces.values())

    def update(self, topics: Collection[str]) -> None:
        """Match the new records of these topics to the inputs that they came from."""
        for topic in topics:
            entries = self._read(topic, self._traces[topic].positions if topic in self._traces else ())
            if entries:
                self._add(topic, entries)

    def _add(self, topic: str, entries: list[Entry]) -> None:
        trace = self._traces.get(topic)
        # The search for a link reads all input, and blocks the proxies meanwhile. So the search is repeated only when
        # the number of records has doubled.
        if trace is None or len(trace.positions) + len(entries) >= 2 * trace.sample_size:
            inputs = [Input(name, entry) for name in sorted(self._run.input_topics) for entry in self._read(name)]
            inputs += self._run.caller.list_accepted()
            entries = self._read(topic)
            trace = _TopicTrace(InputIndex(find_link(inputs, entries), inputs), len(inputs), len(entries))
            self._traces[topic] = trace
        trace.positions.update(entry.position for entry in entries)
        trace.origins.update(trace.index.find_origins(*entries))
        self.input_counts[topic] = max(len(trace.origins), self.input_counts[topic])

    def _read(self, topic: str, known: Collection[Position] = ()) -> list[Entry]:
        read_record = self._run.workspace.reader.read_record
        records = self._backlog.list_records(topic)
        return [read_record(record, index) for record, index in records if (index, record.offset) not in known]
