"""Lets a fault see how much output the running application has stored so far."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

import trio

from everyfault.application.model.entries import count_texts
from everyfault.application.model.sources import LINES

if TYPE_CHECKING:
    from everyfault.application.run.run_context import RunContext
    from everyfault.process.client_process import ClientProcess

READ_TIMEOUT_S = 5.0
"""The time limit for reading the output. ``--output-command`` may block on a lock that the held application has."""


class StoredOutput(NamedTuple):
    """The output so far, compared with that of a run without faults."""

    lines: Counter[str] | None
    """How often each output line occurs, or ``None`` if the lines cannot be read now."""
    size: int
    """The number of records and lines."""
    lacks_lines: bool
    is_complete: bool

    @classmethod
    async def read(cls, run: RunContext, process: ClientProcess) -> StoredOutput:
        """Read the application's current output, and compare it with the output of the baseline."""
        usual = run.reference
        assert usual is not None
        written_count = sum(run.traffic.written_counts[topic] for topic in run.output_topics)
        record_count = written_count + len(run.http_records)
        entries = None
        with trio.move_on_after(READ_TIMEOUT_S):
            entries = await run.peek_lines(process)
        lines = count_texts(entries or ())
        size = record_count + lines.total()
        if run.application.settings.compares_ids:
            # The texts differ in each run, so only the number of lines shows that some are still to come.
            missing_count = len(usual.lines) - lines.total()
        else:
            missing_count = (count_texts(usual.lines) - lines).total()
        lacks_lines = LINES in run.outputs.sources and missing_count > 0
        is_complete = not lacks_lines and size >= usual.output_count
        return cls(None if entries is None else lines, size, lacks_lines, is_complete)


class CommitWatch:
    """Detects when the application commits the offset of a record whose output is not yet stored.

    A dependency call cannot be traced to its record, so this class compares the number of committed records with the
    number of outputs. That gives false alarms for an application that filters its input. A fault that ends early
    because of this check must therefore invoke ``record_shortened_hold``.

    ``known_count`` is the number of records that were already committed. Their commits are not examined.
    """

    def __init__(self, run: RunContext, process: ClientProcess, known_count: int = 0) -> None:
        self._run = run
        self._process = process
        self._known_count = known_count

    async def has_early_commit(self) -> bool:
        """Return whether there is a new commit that seems to cover a record whose output is not stored.

        That is assumed if the commits cover more records than the output has, or all records that were fetched.
        """
        # The commits are measured first, since a record may be stored and committed while the output is read.
        extent = self._run.traffic.measure_commits()
        if extent.committed_count == self._known_count:
            return False
        self._known_count = extent.committed_count
        stored = await StoredOutput.read(self._run, self._process)
        return extent.exceeds(stored.size)
