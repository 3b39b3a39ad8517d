"""Periodic partition leader elections on the active controller.

* Preferred elections run every leader.imbalance.check.interval.seconds, if auto.leader.rebalance.enable is true.
* Unclean elections run every unclean.leader.election.interval.ms, for topics with unclean.leader.election.enable.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import trio

from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from mockcontroller.decisions.partitions.events import PartitionEvent


class PeriodicElection:
    """Applies the partition event from ``elect`` every ``interval_s`` seconds, while its ``watch`` timer runs."""

    def __init__(
        self,
        state: NodeState,
        queue: EventQueue,
        interval_s: float,
        elect: Callable[[NodeState], PartitionEvent],
    ) -> None:
        self._state = state
        self._interval_s = interval_s
        self._elect = elect
        self._scheduled_epoch: int | None = None
        self._deadline = 0.0
        self.watch = Timer(
            queue, self._get_seconds_left, act=lambda: self._hold_election, is_steady=lambda: not state.is_activating
        )

    def _get_seconds_left(self) -> float:
        node = self._state
        now = trio.current_time()
        if not node.is_active or not node.pending.brokers or not node.pending.topics:
            return float("inf")

        # The interval restarts in each leader epoch.
        if self._scheduled_epoch != node.epoch:
            self._schedule_next(now)
        return max(self._deadline - now, 0.0)

    def _schedule_next(self, now: float) -> None:
        self._scheduled_epoch = self._state.epoch
        self._deadline = now + self._interval_s

    async def _hold_election(self) -> None:
        from mockcontroller.decisions.partitions.bulk_changes import apply_in_batches

        self._schedule_next(trio.current_time())
        node = self._state
        # A copied cluster stays as it was copied until a broker joins it.
        if node.raft.background_changes and not node.sessions.list_absent(node.pending.brokers, node.epoch):
            await apply_in_batches(node, lambda: self._elect(node))


def create_periodic_elections(state: NodeState, queue: EventQueue) -> list[PeriodicElection]:
    """Create the periodic elections that the node's options enable."""
    options = state.config.values
    unclean_interval_s = options["unclean_leader_election_interval_ms"] / 1000
    elections = [PeriodicElection(state, queue, unclean_interval_s, elect=_build_unclean_election)]

    if options["auto_leader_rebalance_enable"]:
        preferred_interval_s = options["leader_imbalance_check_interval_seconds"]
        elections.append(PeriodicElection(state, queue, preferred_interval_s, elect=_build_preferred_election))
    return elections


def _build_unclean_election(node: NodeState) -> PartitionEvent:
    from mockcontroller.decisions.partitions.events import PartitionEvent

    return PartitionEvent.unclean_election(node)


def _build_preferred_election(node: NodeState) -> PartitionEvent:
    from mockcontroller.decisions.partitions.events import PartitionEvent

    return PartitionEvent.preferred_election(node)
