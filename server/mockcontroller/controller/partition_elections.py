"""Periodic partition leader elections on the active controller.

* Preferred elections run every leader.imbalance.check.interval.seconds, if auto.leader.rebalance.enable is true.
* Unclean elections run every unclean.leader.election.interval.ms, for topics with unclean.leader.election.enable.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import trio

from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from mockcontroller.decisions.partitions.events import PartitionEvent


class PeriodicElection:
    """Applies the event of ``elect`` every ``interval_s``, while its ``watch`` runs."""

    def __init__(
        self,
        state: NodeState,
        task: EventQueue,
        pipeline: CommitPipeline,
        interval_s: float,
        elect: Callable[[NodeState], PartitionEvent],
    ) -> None:
        self._state = state
        self._interval_s = interval_s
        self._elect = elect
        self._next: tuple[int, float] = (-1, 0.0)
        self.watch = Timer(task, self._seconds_left, lambda: self._hold, lambda: state.is_active)

    def _seconds_left(self) -> float:
        node, now = self._state, trio.current_time()
        if not node.is_active or not node.pending.brokers or not node.pending.topics:
            return float("inf")
        if self._next[0] != node.epoch:
            self._next = node.epoch, now + self._interval_s
        return max(self._next[1] - now, 0.0)

    async def _hold(self) -> None:
        from mockcontroller.decisions.partitions.bulk_changes import apply_in_batches

        node = self._state
        self._next = node.epoch, trio.current_time() + self._interval_s
        # A copied cluster stays as it was copied until a broker joins it.
        if node.raft.background_changes and not node.sessions.list_absent(node.pending.brokers, node.epoch):
            await apply_in_batches(node, lambda: self._elect(node))


def create_periodic_elections(state: NodeState, task: EventQueue, pipeline: CommitPipeline) -> list[PeriodicElection]:
    """The elections that the node's options enable."""
    values = state.config.values
    unclean_s = values["unclean_leader_election_interval_ms"] / 1000
    found = [PeriodicElection(state, task, pipeline, unclean_s, _unclean)]
    if values["auto_leader_rebalance_enable"]:
        interval_s = values["leader_imbalance_check_interval_seconds"]
        found.append(PeriodicElection(state, task, pipeline, interval_s, _preferred))
    return found


def _unclean(node: NodeState) -> PartitionEvent:
    from mockcontroller.decisions.partitions.events import PartitionEvent

    return PartitionEvent.unclean_election(node)


def _preferred(node: NodeState) -> PartitionEvent:
    from mockcontroller.decisions.partitions.events import PartitionEvent

    return PartitionEvent.preferred_election(node)
