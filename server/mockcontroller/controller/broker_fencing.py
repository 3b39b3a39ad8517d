"""Fences brokers that have stopped sending heartbeats. Only the active controller does so.

Other brokers take over its partitions. As in Kafka, an already fenced broker gets another fencing record when its
session expires, for example after a shutdown.
"""

from __future__ import annotations

import logging

from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.controller")


class BrokerFencing:
    """Fences brokers while its ``watch`` runs."""

    def __init__(self, state: NodeState, task: EventQueue, pipeline: CommitPipeline) -> None:
        self._state = state
        self.watch = Timer(task, self._seconds_left, lambda: self._fence_expired, lambda: state.is_active)

    def _seconds_left(self) -> float:
        """The time until the next session can expire."""
        node = self._state
        left = node.sessions.seconds_left(node.pending.brokers, node.epoch)
        if left is None:
            return float("inf")
        # A follower sees no heartbeats. Sessions restart when it becomes the leader.
        return left if node.is_active else node.sessions.timeout_s

    async def _fence_expired(self) -> None:
        # Imported lazily, because most mocks have no broker.
        from mockcontroller.decisions.partitions.bulk_changes import fence_brokers

        node = self._state
        for broker in node.sessions.list_expired(node.pending.brokers, node.epoch):
            if not broker.fenced:
                logger.warning("broker %d is fenced: no heartbeat for %g s", broker.broker_id, node.sessions.timeout_s)
            await fence_brokers(node, [broker])
