"""Fences brokers that have stopped sending heartbeats. Only the active controller does so.

Other brokers then lead what such a broker has led. As in Kafka, one that was fenced before is recorded as fenced once
more when its session ends, for example after it was stopped.
"""

from __future__ import annotations

import logging

from mockcontroller.controller.commits import CommitPipeline
from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.controller")


class BrokerFencing:
    """Has the brokers watched by ``watch``, which has to run."""

    def __init__(self, state: NodeState, task: EventQueue, pipeline: CommitPipeline) -> None:
        self._state = state
        self.watch = Timer(task, self._seconds_left, lambda: self._fence_expired, lambda: state.is_active)

    def _seconds_left(self) -> float:
        """How long it takes until the next session may be over."""
        node = self._state
        left = node.sessions.seconds_left(node.pending.brokers, node.epoch)
        if left is None:
            return float("inf")
        # When another node heard of brokers is not known here: what counts is the time from the change of leaders on.
        return left if node.is_active else node.sessions.timeout_s

    async def _fence_expired(self) -> None:
        # Imported lazily, because most mocks have no broker.
        from mockcontroller.decisions.partitions.bulk_changes import fence_brokers

        node = self._state
        for broker in node.sessions.list_expired(node.pending.brokers, node.epoch):
            if not broker.fenced:
                logger.warning("broker %d is fenced: no heartbeat for %g s", broker.broker_id, node.sessions.timeout_s)
            await fence_brokers(node, [broker])
