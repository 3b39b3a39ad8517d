"""Holds a service's writes when it gets the bad records, and kills the service if it commits an unwritten input.

A service may commit a skipped record at once, although earlier records of the partition still wait in a batch. Without
the hold, that batch would be written a moment later, and nothing would be lost.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.crash import AUTO_COMMIT_WAIT_S
from everyfault.application.faults.situations.holds import HeldWrites, hold_work
from everyfault.application.faults.situations.situation import wait_until
from everyfault.application.faults.situations.unwritten_inputs import UnwrittenInputs
from everyfault.application.kafka.direct_client import POLL_S
from everyfault.application.model.sources import LINES
from everyfault.application.run.staging import Progress

if TYPE_CHECKING:
    from everyfault.application.model.copies import TracedOutput
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from mockcontroller.exchange.received import ReceivedRequest


def find_hold_obstacle(reference: Ledger, traced_outputs: Mapping[str, TracedOutput]) -> str | None:
    """Return a clause on why a hold cannot show an early commit of the service, or ``None`` if it can.

    ``reference`` is the ledger of a run without faults.
    """
    has_database = any(log.calls and not log.dependency.is_http for log in reference.call_logs)
    sources = [source for source in reference.outputs.sources if source != LINES or has_database]
    if not sources:
        return "only a write to a topic, --output-http or --dependency can be held"
    if traced_outputs.keys().isdisjoint(sources):
        return "no id of --input certainly reaches an output whose writes can be held"
    return None


async def hold_at_bad_records(run: RunContext) -> None:
    """Hold the service's writes from the Fetch that delivers a bad record, and return once the hold has ended.

    A write to a topic that the baseline does not write is not held. That topic is probably a dead letter topic, and a
    service that waited for such a write would not get to the commit of the bad record.
    """
    assert run.reference is not None
    topics = {run.workspace.expand(write.topic) for write in run.reference.writes}
    unwritten = UnwrittenInputs(run)

    def is_write(request: ReceivedRequest) -> bool:
        written_topics = map(run.traffic.find_name, getattr(request.body, "topic_data", ()))
        return request.api == "Produce" and not topics.isdisjoint(written_topics)

    # The hold is armed before the Fetch, since the first write can follow the response at once.
    with hold_work(run, is_write, lambda _: _has_got_bad_record(run)) as writes:
        await _wait_for_delivery(run)
        if _has_got_bad_record(run):
            await _watch_commits(run, writes, unwritten)


def _has_got_bad_record(run: RunContext) -> bool:
    return any(
        offsets.start in batch
        for partition, offsets in run.feed.bad_offsets.items()
        for batch in run.traffic.fetched.get(partition, ())
    )


async def _wait_for_delivery(run: RunContext) -> None:
    """Wait until the service has got a bad record, or is done without one."""

    async def wait_until_done() -> None:
        await run.state.staging.wait_for(Progress.DONE)
        nursery.cancel_scope.cancel()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(wait_until_done)
        await wait_until(lambda: _has_got_bad_record(run), math.inf)
        nursery.cancel_scope.cancel()


async def _watch_commits(run: RunContext, writes: HeldWrites, unwritten: UnwrittenInputs) -> None:
    """Return when the hold must end: after its time, after the process has exited, or after the process was killed."""
    process = run.state.newest_process
    deadline = trio.current_time() + AUTO_COMMIT_WAIT_S
    run.state.record_intervention(f"holds the writes for up to {AUTO_COMMIT_WAIT_S:g} s from the Fetch of a bad record")
    # A restart waits for this block, so the hold affects only one process.
    async with run.state.change_cluster():
        is_over = False
        while not is_over:
            await trio.sleep(POLL_S)
            is_over = process.ended.is_set() or trio.current_time() >= deadline
            if commit := await unwritten.find_early_commit(process):
                text = f"discards the held writes, since {commit.point} has passed an input without output"
                run.state.record_intervention(text, is_marked=True)
                writes.discard_at_end()
                process.crash_unless_ended()
                await process.ended.wait()
                return
        if process.ended.is_set() and writes.has_hits():
            # A client that gives up on a held write is right to exit, so this exit must use up no restart.
            process.crash_unless_ended()
