"""Fences brokers that have stopped sending heartbeats. Only the active controller does so.

Other brokers take over the partitions of a fenced broker. From Kafka 4.0 on, an already fenced broker gets another
fencing record when its session expires, for example after a shutdown.
"""

from __future__ import annotations

import logging

from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.controller")


class BrokerFencing:
    """Fences the brokers whose sessions expire, while its ``watch`` timer runs."""

    def __init__(self, state: NodeState, queue: EventQueue) -> None:
        self._state = state
        self.watch = Timer(
            queue, self._get_seconds_left, act=lambda: self._fence_expired, is_steady=lambda: not state.is_activating
        )

    def _get_seconds_left(self) -> float:
        """Return the time until the next session can expire."""
        node = self._state
        if not node.is_active:
            # A follower sees no heartbeats. Sessions start when it becomes the active controller.
            return float("inf")
        return node.sessions.seconds_left(node.pending.brokers, node.epoch)

    async def _fence_expired(self) -> None:
        # Imported lazily, because most mocks have no broker.
        from mockcontroller.decisions.partitions.bulk_changes import fence_brokers

        node = self._state
        for broker in node.sessions.list_expired(node.pending.brokers, node.epoch):
            if not broker.fenced:
                logger.warning("broker %d is fenced: no heartbeat for %g s", broker.broker_id, node.sessions.timeout_s)
            await fence_brokers(node, [broker])
