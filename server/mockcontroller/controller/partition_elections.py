"""Elections that the active controller holds without being asked.

* Every leader.imbalance.check.interval.seconds it gives leadership back to first replicas that can have it, unless
  auto.leader.rebalance.enable is false.
* Every unclean.leader.election.interval.ms it elects a leader where there is none, for topics that may lose messages:
  those with unclean.leader.election.enable.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import trio

from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.messages import PartitionChangeRecord

BATCH_SIZE = 1000
"""The most elections that one batch has."""


class PeriodicElection:
    """Held every ``interval_s``, by a ``watch`` that has to run. ``elect`` has the records."""

    def __init__(
        self,
        state: NodeState,
        task: EventQueue,
        pipeline: CommitPipeline,
        interval_s: float,
        elect: Callable[[NodeState], Sequence[PartitionChangeRecord]],
    ) -> None:
        self._state = state
        self._pipeline = pipeline
        self._interval_s = interval_s
        self._elect = elect
        self._next: tuple[int, float] = (-1, 0.0)
        self.watch = Timer(task, self._seconds_left, self._hold)

    def _seconds_left(self) -> float:
        node, now = self._state, trio.current_time()
        if not node.is_active or not node.pending.brokers or not node.pending.topics:
            return float("inf")
        if self._next[0] != node.epoch:
            self._next = node.epoch, now + self._interval_s
        return max(self._next[1] - now, 0.0)

    def _hold(self) -> None:
        from mockcontroller.decisions.broker_records import data_batch

        node = self._state
        if not node.is_active:
            return
        self._next = node.epoch, trio.current_time() + self._interval_s
        records = self._elect(node)
        for start in range(0, len(records), BATCH_SIZE):
            self._pipeline.append([data_batch(node, *records[start : start + BATCH_SIZE])])
        if records:
            self._pipeline.commit()


def create_periodic_elections(state: NodeState, task: EventQueue, pipeline: CommitPipeline) -> list[PeriodicElection]:
    """Those that the node's options ask for."""
    values = state.config.values
    unclean_s = values["unclean_leader_election_interval_ms"] / 1000
    found = [PeriodicElection(state, task, pipeline, unclean_s, _unclean)]
    if values["auto_leader_rebalance_enable"]:
        interval_s = values["leader_imbalance_check_interval_seconds"]
        found.append(PeriodicElection(state, task, pipeline, interval_s, _preferred))
    return found


def _unclean(node: NodeState) -> Sequence[PartitionChangeRecord]:
    from mockcontroller.decisions.partitions.events import elect_unclean

    return elect_unclean(node)


def _preferred(node: NodeState) -> Sequence[PartitionChangeRecord]:
    from mockcontroller.decisions.partitions.events import elect_preferred

    return elect_preferred(node)
