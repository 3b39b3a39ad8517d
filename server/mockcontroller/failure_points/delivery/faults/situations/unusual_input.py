"""The situations in which the input is less tidy than a new topic's."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, ClassVar

import trio

from mockcontroller.failure_points.delivery.faults.situations.situation import Situation, process_parts
from mockcontroller.failure_points.delivery.model.arrival import PART_COUNT, Arrival
from mockcontroller.failure_points.delivery.run.staging import Progress

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.faults.delivery_fault import FaultCoverage
    from mockcontroller.failure_points.delivery.run.run_context import RunContext


class _UnusualInput(Situation):
    """The last part comes later. Only its commit passes a batch that the service has dropped."""

    is_met_at_start = True
    description: ClassVar[str]

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        self.announce(run, f"writes {self.description}")
        await run.state.staging.wait_for(Progress.TAKEN)


class Gaps(_UnusualInput):
    """The markers of committed transactions take offsets. That finds code that counts on consecutive ones."""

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
    """A tombstone and an undecodable record are among the input. That finds a batch that is dropped with them."""

    name = "bad-record"
    effect = "it gets a tombstone and an undecodable record"
    trigger = "a tombstone or an undecodable record"
    description = "the input with a tombstone and an undecodable record"
    plan = Arrival(first_parts=PART_COUNT - 1, has_bad_records=True)
    order = 16

    @property
    def is_fatal_error(self) -> bool:
        return True


class InParts(Situation):
    """The input arrives in its parts, and nothing else happens. This is the control of the other situations."""

    name = "in-parts"
    plan = Arrival(first_parts=1)

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await run.state.staging.wait_for(Progress.DONE)
        for part_count in range(2, PART_COUNT):
            await process_parts(run, part_count)
