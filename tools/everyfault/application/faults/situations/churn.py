"""The situations in which short faults follow each other while copies of the input keep arriving.

In most other cases, a service has fetched all its input before the fault, and so passes even if it never reads again.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.leader_changes import Move
from everyfault.application.faults.mock_triggers import delay_requests
from everyfault.application.faults.situations.copies import Copies
from everyfault.application.faults.situations.copy_stream import LAG, PORTION_SIZE, CopyStream
from everyfault.application.faults.situations.instances import (
    REBALANCE_STALL,
    Handover,
    hold_second_join,
    resolve_second_transactions,
    wait_for_assignment,
)
from everyfault.application.faults.situations.situation import NotMetError
from kafkaproto.common.event_loops import unwrap_exception_group
from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from everyfault.application.faults.situations.copy_writer import CopyWriter
    from everyfault.application.model.copies import Copy
    from everyfault.application.model.entries import Partition
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_DELAY_S = 0.5
"""The delay of each request, which makes a move hit the client's recovery from the previous move."""
_MOVE_PAUSES_S = (0.5, 0.5, 0.5, 0.5, 1.0, 2.0, 3.0, 4.0)
"""The pause before each move. The pauses grow, so that the moves hit both early and late stages of a recovery."""
_MOVE_COUNT = len(_MOVE_PAUSES_S)
_MOVES = f"moves the leaders of the input {_MOVE_COUNT} times"
_LEAD_S = 0.5
"""How long copies arrive before a rebalance, so that the rebalance meets work in progress."""
_ROUND_COUNT = 4
_ROUND_WITH_MOVES = 2
_SETTLE_S = 1.0
"""How long copies keep arriving after a rebalance, so that they meet the consumer while it resumes its partitions."""
_NO_REPLICA = "its input has no second replica; use --real-brokers 2"


class _Churn(Copies):
    """A situation with several steps. The service must catch up after each, since a later fault could heal a hang."""

    def _choose(self, run: RunContext) -> Sequence[Sequence[Copy]]:
        return self._build_layout(run, has_spares=False).choose_blocks()

    @asynccontextmanager
    async def _take_step(self, stream: CopyStream, step: str) -> AsyncIterator[None]:
        """Run the block as one step, and then wait until the service has caught up.

        ``step`` names the step in the report, after the word "after".
        """
        if stream.has_lost_copies:
            raise NotMetError("the later steps were left out, since committed copies were missing")
        run = stream.writer.run
        with run.state.recovery.follow_step(step, copy_count=len(run.feed.originals)):
            with run.state.keep_waiting():
                yield
            await stream.catch_up()

    def _begin_fault(self, run: RunContext, action: str) -> None:
        run.state.recovery.begin_fault()
        self.announce(run, action)

    async def _move_leaders(self, run: RunContext) -> None:
        """Move the leaders of all input partitions that have a second replica, at the same time."""
        errors = []

        async def move(topic: str, index: int) -> None:
            try:
                await run.client.cluster.leadership.move_leader(topic, index)
            except ClusterStateError as error:
                errors.append(str(error))

        async with run.state.change_cluster(), trio.open_nursery() as nursery:
            run.state.recovery.begin_fault()
            for partition in _list_replicated_partitions(run):
                nursery.start_soon(move, *partition)
        if errors:
            raise NotMetError(errors[0])


class LeaderChurn(_Churn):
    """The leaders of the input move again and again on a slow network, while the service lags.

    This situation finds a consumer that stops fetching, or skips records, when a leader change interrupts its recovery
    from an earlier one.
    """

    name = "leader-churn"
    effect = f"the leaders of its input move {_MOVE_COUNT} times on a slow network, while records keep arriving"
    trigger = "a series of leader changes"
    without_replicas = Move.without_replicas
    exit_remark = "a leader change ended the application, and it was restarted"
    order = 100
    usual_count = LAG + (_MOVE_COUNT + 1) * PORTION_SIZE

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        return super().find_obstacle(baseline) or (None if _has_replicas(baseline) else _NO_REPLICA)

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        run = writer.run
        stream = CopyStream(writer, portions, step_count=1)
        async with self._take_step(stream, "the moves of the leaders"):
            self._begin_fault(run, f"delays each request by {_DELAY_S:g} s, writes copies, and {_MOVES}")
            with delay_requests(run, _DELAY_S):
                # An idle service would take the first partition's copies before the others arrive. A busy one finds
                # several partitions waiting, as a service that lags in production does.
                await stream.write(1)
                await stream.keep_lag()
                for pause_s in _MOVE_PAUSES_S:
                    await trio.sleep(pause_s)
                    await self._move_leaders(run)
                    await stream.keep_lag()
            run.state.record_intervention("ends the delay")

    def explain_stall(self) -> str | None:
        return (
            "its consumer does not fetch again after a leader change, or an error has ended the consumer but not the "
            "process; update the client, and exit on errors"
        )


class GroupChurn(_Churn):
    """A second instance joins and leaves again and again, while records keep arriving.

    This situation finds a member that stops fetching or skips records at a rebalance. The first instance is alone at
    the end, since a partner would take over the partitions of a stuck member.
    """

    name = "group-churn"
    effect = f"a second instance joins and leaves {_ROUND_COUNT} times, while records keep arriving"
    trigger = "a series of rebalances"
    needs_second_instance = True
    exit_remark = Handover.exit_remark
    usual_count = 2 * _ROUND_COUNT * LAG

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return super().list_required_cases(baseline) if Handover.list_required_cases(baseline) else []

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        return Handover.find_obstacle(baseline) or super().find_obstacle(baseline)

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        lacks_option = baseline.settings.instances != 2 and not (
            baseline.settings.service and cls.find_obstacle(baseline)
        )
        return Handover.describe_untried(baseline) if lacks_option else super().describe_untried(baseline)

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        stream = CopyStream(writer, portions, step_count=2 * _ROUND_COUNT)
        run = writer.run
        for number in range(1, _ROUND_COUNT + 1):
            has_moves = number == _ROUND_WITH_MOVES and bool(_list_replicated_partitions(run))
            subject = f"{number} of the second instance" + (", during which the leaders moved" if has_moves else "")

            async with self._take_step(stream, f"join {subject}"):
                async with hold_second_join(run, nursery) as join, self._surround(run, stream, has_moves=has_moves):
                    self._begin_fault(run, f"lets the second instance join while copies arrive (join {number})")
                    join.remove()
                    await wait_for_assignment(run)
                await resolve_second_transactions(run, nursery)

            async with self._take_step(stream, f"departure {subject}"):
                async with self._surround(run, stream, has_moves=has_moves):
                    self._begin_fault(run, f"sends SIGTERM to the second instance (departure {number})")
                    await run.state.second.stop()
                await resolve_second_transactions(run, nursery)
                await run.state.second.stop()

    @asynccontextmanager
    async def _surround(self, run: RunContext, stream: CopyStream, *, has_moves: bool) -> AsyncIterator[None]:
        """Write copies before, during and after the block. With ``has_moves``, the leaders move meanwhile."""

        async def move_leaders() -> None:
            run.state.record_intervention(_MOVES, is_marked=True)
            for _ in range(_MOVE_COUNT):
                await self._move_leaders(run)
                await trio.sleep(_MOVE_PAUSES_S[0])

        with unwrap_exception_group():
            async with stream.flow(), trio.open_nursery() as nursery:
                if has_moves:
                    nursery.start_soon(move_leaders)
                await trio.sleep(_LEAD_S)
                yield
                await trio.sleep(_SETTLE_S)

    def explain_stall(self) -> str | None:
        return REBALANCE_STALL

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        without_moves = None if _has_replicas(baseline) else f"a leader change during a rebalance ({_NO_REPLICA})"
        return super().describe_unseen(ledger, baseline) or without_moves


def _has_replicas(baseline: Baseline) -> bool:
    logs = baseline.first.ledger.logs
    return any(logs[topic].has_replicas for topic in logs.keys() & baseline.work_topics)


def _list_replicated_partitions(run: RunContext) -> list[Partition]:
    topics = run.client.find_topics(list(map(run.workspace.expand, run.work_topics)))
    return [
        (topic.name, index)
        for topic in topics
        for index, partition in topic.partitions.items()
        if len(partition.replicas) > 1
    ]
