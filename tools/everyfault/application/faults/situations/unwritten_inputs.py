"""Finds a commit that passes an input whose output is not stored yet, while the service runs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

import trio

from everyfault.application.faults.calls.stored_output import READ_TIMEOUT_S
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.sources import HTTP_OUTPUT, LINES
from everyfault.application.model.transfers import WriteState

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Partition
    from everyfault.application.model.transfers import Commit
    from everyfault.application.run.run_context import RunContext
    from everyfault.process.client_process import ClientProcess


class _Expectation(NamedTuple):
    """The ids that the output ``source`` must get for the input at ``offset``."""

    offset: int
    source: str
    ids: frozenset[str]


class UnwrittenInputs:
    """Tracks the inputs that have an output in the baseline, and lack that output in this run so far.

    Only the outputs with a certain link are tracked. An input that the service filters out has no output in the
    baseline, so the service may commit that input at any time.
    """

    def __init__(self, run: RunContext) -> None:
        assert run.reference is not None
        inputs = [record for record in run.reference.input_records if record.topic in run.work_topics]
        self._run = run
        self._commit_count = 0
        self._indexes = {source: InputIndex(output.link, inputs) for source, output in run.traced_outputs.items()}
        self._stored_ids: dict[str, frozenset[str]] = defaultdict(frozenset)
        self._expectations: dict[Partition, list[_Expectation]] = defaultdict(list)
        for source, index in self._indexes.items():
            for record, ids in index.ids.items():
                partition = (run.workspace.expand(record.topic), record.entry.partition)
                bad_offsets = run.feed.bad_offsets.get(partition, range(0))
                # The bad records move the records behind them to higher offsets than in the baseline.
                shift = len(bad_offsets) if record.entry.offset >= bad_offsets.start else 0
                usual_ids = run.traced_outputs[source].ids.intersection(ids)
                self._expectations[partition].append(_Expectation(record.entry.offset + shift, source, usual_ids))

    async def find_early_commit(self, process: ClientProcess) -> Commit | None:
        """Return a commit that has passed an unwritten input, among those that took effect since the previous call.

        The offsets in a transaction take effect only when the transaction commits.
        """
        # The commits are taken first, since an input may be stored and committed while the outputs are read.
        commits = self._run.traffic.commits.effective[self._commit_count :]
        self._commit_count += len(commits)
        if not any(map(self._passes_unwritten, commits)):
            return None
        for source, index in self._indexes.items():
            self._stored_ids[source] |= index.find_ids(*await self._read_output(source, process))
        return next(filter(self._passes_unwritten, commits), None)

    def _passes_unwritten(self, commit: Commit) -> bool:
        return any(
            offset in commit.offsets and not ids <= self._stored_ids[source]
            for offset, source, ids in self._expectations[commit.topic, commit.partition]
        )

    async def _read_output(self, source: str, process: ClientProcess) -> Sequence[Entry]:
        """Return what one output has stored.

        Lines that cannot be read count as absent. Their table then does not exist yet, or a held write has locked it.
        """
        run = self._run
        read_record = run.workspace.reader.read_record
        if source == LINES:
            with trio.move_on_after(READ_TIMEOUT_S):
                return await run.peek_lines(process) or ()
            return ()
        if source == HTTP_OUTPUT:
            return [read_record(record, partition=0) for record in run.http_records]
        topic = run.workspace.expand(source)
        batches = [
            batch for batch in run.traffic.sent if (batch.topic, batch.state) == (topic, WriteState.ACKNOWLEDGED)
        ]
        return [read_record(record, batch.partition) for batch in batches for record in batch.list_records()]
