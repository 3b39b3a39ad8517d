"""Keeps the broker registrations of combined mock nodes up to date.

After each commit, the active controller writes what ``broker_role.registration`` returns.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence

import trio

from mockcontroller.broker_role.registration import build_next_batch, list_real_brokers
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError, Raft

logger = logging.getLogger("mockcontroller.controller")

RETRY_S = 0.1
LEAVING_S = 2.0
"""How long a stopping node waits for its unregistration to commit."""


class CombinedNodes:
    """Each node has one; only the active controller's writes."""

    def __init__(self, state: NodeState, task: EventQueue) -> None:
        self._state = state
        self._task = task
        self._at_work = False
        self._is_broker = False
        self.hang_up: Callable[[], None] = lambda: None
        """Closes client connections when the node stops being a broker, so that clients find another one."""
        task.on_commit(self._look)

    async def settle(self) -> None:
        """Return once the registrations are reconciled, or at once without a local leader."""
        self._at_work = True
        try:
            await reconcile(self._state.raft)
        finally:
            self._at_work = False

    def _look(self) -> None:
        was_broker, own = self._is_broker, self._state.committed.brokers.get(self._state.node_id)
        self._is_broker = own is not None and self._state.is_own(own)
        if was_broker and not self._is_broker:
            self.hang_up()
            groups = self._state.raft.broker_state.group_offsets
            if groups and list_real_brokers(self._state):
                logger.warning(
                    "a real broker has joined, so the offsets of %d group(s) are discarded; commit them again",
                    len(groups),
                )
                groups.clear()
        if not self._at_work and self._state.is_active and build_next_batch(self._state):
            self._at_work = True
            self._task.start_soon(self.settle)


async def unregister_brokers(raft: Raft) -> None:
    """Unregister all local brokers before they stop, since a stale registration blocks upgrades."""
    raft.broker_state.endpoints.clear()
    with trio.move_on_after(LEAVING_S):
        await reconcile(raft)


def unregister_brokers_now(node: NodeState) -> None:
    """The same for cancelled nodes: only the log is written, for the next start."""
    node.raft.broker_state.endpoints.clear()
    while drafts := build_next_batch(node):
        for draft in drafts:
            node.pending.replay(node.raft.log.append(draft, epoch=node.raft.epoch, timestamp=node.now_ms))


async def reconcile(raft: Raft) -> None:
    """Write what is needed, batch after batch."""
    while raft.leader is not None:
        written: Sequence[PendingBatch] = ()

        def decide(node: NodeState) -> Sequence[PendingBatch]:
            nonlocal written
            written = build_next_batch(node)
            return written

        try:
            await raft.leader.write(decide)
        except (NotLeaderError, trio.ClosedResourceError):
            await trio.sleep(RETRY_S)
            continue
        if not written:
            return
