"""The situations in which the input has gaps in its offsets or bad records, and the control run of the situations."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, ClassVar

import trio

from everyfault.application.faults.situations.bad_record_hold import find_hold_obstacle, hold_at_bad_records
from everyfault.application.faults.situations.situation import Situation, process_parts
from everyfault.application.model.arrival import PART_COUNT, Arrival
from everyfault.application.run.staging import Progress

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import FaultCoverage
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline


class _UnusualInput(Situation):
    """A situation whose unusual input is there from the start, except for the last part.

    The last part is written once the service has picked up the others. If the service drops a batch, only the commit of
    a later record moves its offset past that batch, and so reveals the loss.
    """

    is_met_at_start = True
    description: ClassVar[str]

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        self.announce(run, f"writes {self.description}")
        await self._disturb(run)
        await run.state.staging.wait_for(Progress.TAKEN)

    async def _disturb(self, run: RunContext) -> None:
        """Act on the service while it processes the unusual input. By default, nothing happens."""


class Gaps(_UnusualInput):
    """Writes the input in transactions, whose commit markers leave gaps in the offsets.

    This situation finds code that relies on consecutive offsets.
    """

    name = "gaps"
    effect = "the input has gaps in its offsets"
    trigger = "gaps in the offsets"
    description = "the input in transactions, whose markers leave gaps"
    plan = Arrival(first_parts=PART_COUNT - 1, has_gaps=True)
    order = 46

    def explain_stall(self) -> str | None:
        return "it expects consecutive offsets, but transactions and compaction leave gaps; use each record's own"

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults:
            yield "compacted or aborted input (--setup can write it)"


class BadRecord(_UnusualInput):
    """Puts a tombstone and an undecodable record into the input.

    This situation finds a service that drops a whole batch because one of its records is bad. It also finds a
    service whose commit of a bad record passes earlier records that are not written yet.
    """

    name = "bad-record"
    effect = "it gets a tombstone and an undecodable record"
    trigger = "a tombstone or an undecodable record"
    description = "the input with a tombstone and an undecodable record"
    plan = Arrival(first_parts=PART_COUNT - 1, has_bad_records=True)
    order = 16

    @property
    def is_fatal_error(self) -> bool:
        return True

    async def _disturb(self, run: RunContext) -> None:
        assert run.reference is not None
        if run.reference.commits and find_hold_obstacle(run.reference, run.traced_outputs) is None:
            await hold_at_bad_records(run)

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        reference = baseline.first.ledger
        obstacle = find_hold_obstacle(reference, baseline.traced_outputs) if reference.commits else None
        return obstacle and f"a commit at a bad record that passes unwritten records, since {obstacle}"


class InParts(Situation):
    """The control run for the other situations: the input arrives in parts, and nothing else happens."""

    name = "in-parts"
    plan = Arrival(first_parts=1)

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await run.state.staging.wait_for(Progress.DONE)
        for part_count in range(2, PART_COUNT):
            await process_parts(run, part_count)
