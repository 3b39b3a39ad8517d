"""Has the nodes of the mock that are to be brokers registered as such, and taken away when real ones serve.

``decisions/own_brokers`` says what has to be written. The active controller looks after each commit whether there is
something.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import trio

from mockcontroller.broker_role.registration import build_next_batch
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError, Raft

RETRY_S = 0.1
LEAVING_S = 2.0
"""A node that ends doesn't wait longer for that commit."""


class CombinedNodes:
    """Of all nodes, that of the active controller acts."""

    def __init__(self, state: NodeState, task: EventQueue) -> None:
        self._state = state
        self._task = task
        self._at_work = False
        self._is_broker = False
        self.hang_up: Callable[[], None] = lambda: None
        """Ends the connections of clients. A broker that leaves does that, and so its clients look for another one."""
        task.on_commit(self._look)

    async def settle(self) -> None:
        """Return once the right nodes are brokers, or at once if nobody here leads."""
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
        if not self._at_work and self._state.is_active and build_next_batch(self._state):
            self._at_work = True
            self._task.start_soon(self.settle)


async def unregister_brokers(raft: Raft) -> None:
    """Let no node here be a broker any more, before they end. A registration that is left behind blocks upgrades."""
    raft.brokers.clear()
    with trio.move_on_after(LEAVING_S):
        await reconcile(raft)


def unregister_brokers_now(node: NodeState) -> None:
    """The same for nodes that were cancelled: only the log is told, of which the next start reads."""
    node.raft.brokers.clear()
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
