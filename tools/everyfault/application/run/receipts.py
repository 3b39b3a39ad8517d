"""Tracks which of the copies of the input have reached the outputs, while the service runs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from everyfault.application.kafka.topic_reader import EndOffsets, TopicReader
from everyfault.application.model.fragments import list_fragments
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.sources import HTTP_OUTPUT, LINES

if TYPE_CHECKING:
    from everyfault.application.model.copies import Copy, TracedOutput
    from everyfault.application.model.entries import Entry, Input
    from everyfault.application.run.run_context import RunContext


class Receipts:
    """Tracks which input ids have not yet appeared in each output, while a service works through copies of its input.

    Only outputs with a certain link are tracked, which means that the runner knows where their records contain the id
    of an input. The missing ids decide when the run ends, and have no influence on its verdict.

    At first, each output is expected to get the same ids as in the baseline. `expect` adds the ids of copies.
    ``inputs`` must include all copies that may be written later. The topics are read from the offsets in ``since``, or
    else from their start.
    """

    def __init__(self, outputs: Mapping[str, TracedOutput], inputs: Sequence[Input], since: EndOffsets) -> None:
        self.arrival_count = 0
        """The number of expected ids that have arrived. An id counts once for each output that it has reached."""
        self.holds_output = False
        """Whether some of the baseline's output was still missing when the service seemed done with its original input.

        That suggests that the service flushes its output only when it stops.
        """
        self._outputs = outputs
        self._indexes = {source: InputIndex(output.link, inputs) for source, output in outputs.items()}
        self._missing_ids = {source: set(output.ids) for source, output in outputs.items()}
        self._has_copies = False
        self._next_offsets = dict(since)
        self._request_count = 0

    @property
    def missing_count(self) -> int:
        """The number of missing ids in the output that lacks the most."""
        return max(map(len, self._missing_ids.values()), default=0)

    def list_missing(self) -> dict[str, frozenset[str]]:
        """Return the ids that each output lacks now."""
        return {source: frozenset(ids) for source, ids in self._missing_ids.items()}

    def expect(self, copies: Sequence[Copy]) -> None:
        """Add the ids of these copies to the expected ids of each output that their originals reach in the baseline."""
        if not self._has_copies:
            self.holds_output = self.missing_count > 0
            self._has_copies = True
        for copy in copies:
            for source, new_id in self.iter_ids(copy):
                self._missing_ids[source].add(new_id)

    def iter_ids(self, copy: Copy) -> Iterator[tuple[str, str]]:
        """Yield each output that a copy must reach, with each id that the output must get."""
        for source, (link, usual_ids) in self._outputs.items():
            id_pairs = zip(*(list_fragments(record.entry, link.input_path) for record in copy), strict=False)
            yield from ((source, new_id) for new_id, old_id in id_pairs if old_id in usual_ids)

    async def read_outputs(self, run: RunContext) -> None:
        """Read all outputs, and mark the ids in them as arrived. This runs ``--output-command``, if there is one."""
        async with run.state.keep_cluster():
            await self.read_records(run)
        if LINES in self._outputs:
            self.add(LINES, await run.peek_lines(run.state.newest_process) or ())

    async def read_records(self, run: RunContext) -> None:
        """Mark the ids in the newly stored Kafka records and HTTP requests as arrived.

        A Kafka record counts once a ``read_committed`` consumer sees it. The caller must hold the cluster lock of
        `RunState`. Raises as `DirectClient` does.
        """
        read_record = run.workspace.reader.read_record
        for topic in run.client.find_topics(list(map(run.workspace.expand, self._outputs))):
            logs = await TopicReader(run.client).read_committed(topic, self._next_offsets, waits=False)
            for index, log in logs.items():
                if log.records:
                    self._next_offsets[topic.topic_id, index] = log.records[-1].offset + 1
                    self.add(run.workspace.restore(topic.name), [read_record(record, index) for record in log.records])
        requests = run.http_records[self._request_count :]
        self._request_count += len(requests)
        self.add(HTTP_OUTPUT, [read_record(record, partition=0) for record in requests])

    def add(self, source: str, entries: Iterable[Entry]) -> None:
        """Mark the ids in these records or lines of the output ``source`` as arrived. Repeated entries are harmless."""
        if source in self._outputs:
            arrived_ids = self._missing_ids[source] & self._indexes[source].find_ids(*entries)
            self._missing_ids[source] -= arrived_ids
            self.arrival_count += len(arrived_ids)
