"""The situations in which a second instance takes partitions."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.mock_triggers import hold_requests
from everyfault.application.faults.situations.holds import hold_writes
from everyfault.application.faults.situations.situation import (
    NotMetError,
    Situation,
    count_partition_records,
    process_parts,
    wait_until,
    write_parts,
)
from everyfault.application.model.arrival import PART_COUNT, Arrival
from everyfault.application.model.sources import LINES
from everyfault.application.run.open_transactions import abort_open_transactions, wait_until_idle
from everyfault.application.run.second_supervisor import supervise_second
from everyfault.application.run.staging import Progress
from everyfault.cases.broker_apis import JOIN_APIS

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from mockcontroller.exchange.received import ReceivedRequest
    from mockcontroller.faults.fault import Fault

REBALANCE_STALL = "it does not go on after a rebalance; set up and resume each partition anew when it is assigned"
_WRITE_WAIT_S = 2.0
"""How long a situation waits for the service to send a write that can be held.

A service that has not written by then has the records in a buffer, which also counts as work in progress.
"""
_REBALANCE_WAIT_S = 5.0
"""How long a situation waits for a rebalance to take effect.

This is longer than the default of heartbeat.interval.ms, within which a member learns of a rebalance.
"""


class TwoInstances(Situation):
    """The base class of the situations with a second instance of the service.

    The first instance begins alone, so that the second joins a group that already has offsets, as in production.
    """

    needs_second_instance = True
    plan = Arrival(first_parts=1)
    exit_remark = "a rebalance ended the application, and it was restarted"

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return super().list_required_cases(baseline) if baseline.settings.instances == 2 else []

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        if baseline.settings.service and baseline.settings.instances != 2:
            return cls.find_obstacle(baseline) or "--instances 2"
        remedy = super().describe_untried(baseline)
        return "--service --instances 2" if remedy == "--service" else remedy

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        if obstacle := super().find_obstacle(baseline):
            return obstacle
        if JOIN_APIS.isdisjoint(baseline.apis):
            return "it joins no group"
        sizes = count_partition_records(baseline)
        partition_counts = Counter(topic for (topic, _), size in sizes.items() if size >= PART_COUNT - 1)
        if max(partition_counts.values(), default=0) < 2:
            return f"no two partitions have {PART_COUNT - 1} records of --input each"
        return None

    def explain_stall(self) -> str | None:
        return REBALANCE_STALL

    async def _join(self, run: RunContext, nursery: trio.Nursery) -> None:
        await run.state.staging.wait_for(Progress.DONE)
        await nursery.start(supervise_second, run)
        await wait_for_assignment(run)


class SideBySide(TwoInstances):
    """The control run for the cases with a second instance: both process the input, and nothing disturbs them."""

    name = "side-by-side"

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await self._join(run, nursery)
        for part_count in range(2, PART_COUNT):
            await process_parts(run, part_count)
        _require_input(run)


class Handover(TwoInstances):
    """A second instance joins the group while the first is processing records, and later leaves on SIGTERM.

    This situation finds a service that commits wrong offsets when its partitions are revoked.
    """

    name = "handover"
    effect = "a second instance joins and leaves"
    trigger = "a second instance that takes partitions"

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await run.state.staging.wait_for(Progress.DONE)
        await self._join_during_work(run, nursery)
        await wait_for_assignment(run)
        await process_parts(run, PART_COUNT - 1)
        _require_input(run)
        with run.state.keep_waiting():
            self.announce(run, "sends SIGTERM to the second instance")
            await run.state.second.stop()
        await _go_on_without_second(run, nursery)

    async def _join_during_work(self, run: RunContext, nursery: trio.Nursery) -> None:
        async with hold_second_join(run, nursery) as join:
            with hold_writes(run, ["Produce"], lambda peer: not _is_second(run, peer), discards=False) as is_held:
                await write_parts(run, 2)
                await wait_until(is_held, _WRITE_WAIT_S)
                self.announce(run, "lets the second instance join during the work")
                join.remove()
                await wait_until(lambda: _has_assignment(run), _REBALANCE_WAIT_S)


class Takeover(TwoInstances):
    """The second instance is killed while it is processing records, and the first instance takes over its partitions.

    This situation finds a service that starts at a wrong offset in a newly assigned partition.
    """

    name = "takeover"
    effect = "a second instance joins and is killed"
    trigger = "the crash of an instance"

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        await self._join(run, nursery)
        await process_parts(run, 2)
        earlier_count = _count_deliveries(run)

        def has_work() -> bool:
            return _count_deliveries(run) > earlier_count

        def is_working_second(peer: str) -> bool:
            return _is_second(run, peer) and has_work()

        with (
            run.state.keep_waiting(),
            hold_writes(run, ["EndTxn", "Produce"], is_working_second, discards=True) as is_held,
        ):
            await write_parts(run, PART_COUNT - 1)
            await wait_until(has_work, run.pace.retry_idle_s)
            await wait_until(is_held, _WRITE_WAIT_S)
            _require_input(run, earlier_count)
            self.announce(run, "kills the second instance during its work")
            await run.state.second.stop(is_crash=True)
        await _go_on_without_second(run, nursery)

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        if baseline.settings.dependency and LINES not in baseline.outputs.sources:
            return "a takeover during a call to --dependency (--output-command)"
        return None


@asynccontextmanager
async def hold_second_join(run: RunContext, nursery: trio.Nursery) -> AsyncIterator[Fault]:
    """Start the second instance, and enter the block once that instance is ready to join the group.

    The instance joins when the yielded fault is removed. The block does not count as a stall of the service.
    """

    def is_second_join(request: ReceivedRequest) -> bool:
        return request.api in JOIN_APIS and _is_second(run, request.peer)

    with run.state.keep_waiting(), hold_requests(run, is_second_join, discards=False) as join:
        await nursery.start(supervise_second, run)
        await wait_until(lambda: join.hits or not run.state.second.is_up, run.application.settings.timeout)
        yield join


async def _go_on_without_second(run: RunContext, nursery: trio.Nursery) -> None:
    """Write the rest of the input after the second instance has ended, and resolve what that instance left open.

    The time spent waiting for the instance's share-group locks and transactions does not count as a stall.
    """
    with run.state.keep_waiting():
        await write_parts(run, PART_COUNT)
        await trio.sleep(run.traffic.share_lock_s)
        await resolve_second_transactions(run, nursery)


async def resolve_second_transactions(run: RunContext, nursery: trio.Nursery) -> None:
    """Wait until the transactions have ended that a process of the second instance has left open.

    Perhaps only the second instance can commit such a transaction, so it is restarted before the runner aborts one.
    """
    await wait_until_idle(run)
    if run.state.open_transactions and not run.state.second.is_up:
        await nursery.start(supervise_second, run)
        await wait_until(lambda: _has_joined(run) or not run.state.second.is_up, run.application.settings.timeout)
        await wait_until_idle(run)
    if run.state.open_transactions:
        await abort_open_transactions(run)


async def wait_for_assignment(run: RunContext) -> None:
    """Wait until the second instance fetches input. Raises `NotMetError` if it does not."""
    with run.state.keep_waiting():
        await wait_until(lambda: _has_assignment(run) or not run.state.second.is_up, run.application.settings.timeout)
    _require_process(run)
    if not _has_assignment(run):
        raise NotMetError("the second instance fetches from no partition")


def _require_process(run: RunContext) -> None:
    if not run.state.second.is_up:
        raise NotMetError("the second instance exits at each start")


def _require_input(run: RunContext, earlier_count: int = 0) -> None:
    _require_process(run)
    if _count_deliveries(run) <= earlier_count:
        raise NotMetError("the second instance gets no input")


def _is_second(run: RunContext, peer: str) -> bool:
    return run.traffic.second is not None and run.traffic.second.owns(peer)


def _count_deliveries(run: RunContext) -> int:
    return 0 if run.traffic.second is None else run.traffic.second.delivery_count


def _has_joined(run: RunContext) -> bool:
    return run.traffic.second is not None and not JOIN_APIS.isdisjoint(run.traffic.second.apis)


def _has_assignment(run: RunContext) -> bool:
    second = run.traffic.second
    return (
        second is not None and second.is_running and bool(second.polled_topics & run.traffic.positions.consumed_topics)
    )
