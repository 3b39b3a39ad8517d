"""The situations in which input arrives while the service is down."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.mock_triggers import hold_requests
from everyfault.application.faults.situations.situation import NotMetError, Situation, wait_until, write_parts
from everyfault.application.kafka.group_offsets import read_committed_offsets
from everyfault.application.model.arrival import PART_COUNT, PARTS_BEFORE_POINT, Arrival
from everyfault.application.run.staging import Progress

if TYPE_CHECKING:
    from everyfault.application.model.entries import Partition
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_COMMIT_APIS = ("OffsetCommit", "TxnOffsetCommit")


class Resume(Situation):
    """The service commits the first half of its input and is stopped. The rest is written before it restarts.

    This situation finds a service that does not resume at its committed offset.
    """

    name = "resume"
    effect = "it is stopped, and restarts with new input"
    trigger = "new input after a restart"
    plan = Arrival(first_parts=PARTS_BEFORE_POINT)
    order = 12

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await run.state.staging.wait_for(Progress.DONE)
        process = run.state.newest_process
        # The restart waits for this block.
        async with run.state.change_cluster():
            process.deploy(hold_s=0)
            await process.ended.wait()
            offsets = await _read_offsets(run)
            has_commit = offsets is None or any(offset > 0 for offset in offsets.values())
            has_expired = has_commit and self.plan.has_expiry and await run.feed.expire(offsets)
            deletion = "moves the log start past the committed offsets, and " if has_expired else ""
            self.announce(run, f"{deletion}writes the rest of the input")
            await run.feed.write_until(PART_COUNT)
        if not has_commit:
            raise NotMetError("it commits nothing of the first half; give more --input")
        if self.plan.has_expiry and not has_expired:
            raise NotMetError("the cleanup.policy of the input has no retention")


class ExpiredOffset(Resume):
    """Like `Resume`, but retention deletes records past the committed offset while the service is down.

    This situation finds a service that then skips to the end of the partition, or that retries its Fetch for ever.
    """

    name = "expired-offset"
    effect = "retention passes its offset while it is down"
    trigger = "an offset below the log start"
    plan = Arrival(first_parts=PARTS_BEFORE_POINT, has_expiry=True)
    order = 44

    @property
    def is_fatal_error(self) -> bool:
        return True

    def explain_stall(self) -> str | None:
        return "it ignores OFFSET_OUT_OF_RANGE; resume at the log start offset, or exit with an error"


class NoOffset(Situation):
    """The service is killed after it has fetched its first input, but before it has committed any of that input.

    This situation shows which records ``auto.offset.reset=latest`` loses at the restart.
    """

    name = "no-offset"
    effect = "it is killed before its first commit"
    trigger = "a crash before the first commit"
    plan = Arrival(first_parts=0, lacks_start_offsets=True)
    order = 48

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return super().list_required_cases(baseline) if baseline.starts_at_latest else []

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        return super().describe_untried(baseline) if baseline.starts_at_latest else None

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        if "ShareFetch" in baseline.apis:
            return "a share group commits no offsets"
        return super().find_obstacle(baseline)

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        run.state.expect_crash()
        await wait_until(lambda: run.state.has_input, math.inf)
        # Commits from before the input is written are not held, since a service that starts at the latest offset can
        # protect itself by committing its start position.
        with hold_requests(run, lambda request: request.api in _COMMIT_APIS, discards=True):
            await write_parts(run, PARTS_BEFORE_POINT)
            await wait_until(run.has_work, math.inf)
            process = run.state.newest_process
            async with run.state.change_cluster():
                process.crash_unless_ended()
                await process.ended.wait()
                self.announce(run, "writes the rest of the input")
                await run.feed.write_until(PART_COUNT)


async def _read_offsets(run: RunContext) -> dict[Partition, int] | None:
    """Return the service's committed offsets, or ``None`` if the service keeps its position outside Kafka's groups."""
    assert run.reference is not None
    if not run.reference.groups:
        return None
    return await read_committed_offsets(run.client, run.traffic.positions.all_committing_groups, waits=False)
