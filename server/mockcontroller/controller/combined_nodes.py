"""Keeps the broker registrations of mock nodes up to date, whether or not they are controllers too.

After each commit, the active controller writes the records that ``broker_role.registration`` builds.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

import trio

from kafkaproto.kraft.metadata.log import PendingBatch
from mockcontroller.broker_role.registration import build_next_batch, build_shutdown_batch, list_real_brokers
from mockcontroller.controller.event_queue import CommitWatcher, EventQueue
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NotLeaderError, Raft

logger = logging.getLogger("mockcontroller.controller")

RETRY_S = 0.1
"""The pause before a write is retried after a leader change."""

LEAVING_S = 2.0
"""How long a stopping node waits for the fencing or unregistration of its broker to commit."""


class CombinedNodes:
    """Reconciles the broker registrations of the local nodes after each commit.

    Every node has an instance, but only the instance of the active controller writes records.
    """

    def __init__(self, state: NodeState, queue: EventQueue) -> None:
        self._state = state
        self._is_broker = False
        self.hang_up: Callable[[], None] = lambda: None
        """Closes client connections when the node stops being a broker, so that clients find another one."""
        queue.on_commit(self._track_broker_role)
        self._watcher = CommitWatcher(queue, is_needed=self._has_records_to_write, work=self._reconcile)

    async def settle(self) -> None:
        """Return once the registrations are reconciled, or at once if no local node can commit."""
        await self._watcher.run_now(self._reconcile)

    def _has_records_to_write(self) -> bool:
        # A new leader becomes active only after this check of its first commit, and there may be no other commit.
        return self._state.leads and bool(build_next_batch(self._state))

    async def _reconcile(self) -> None:
        await reconcile(self._state.raft)

    def _track_broker_role(self) -> None:
        node = self._state
        was_broker = self._is_broker
        registration = node.committed.brokers.get(node.node_id)
        self._is_broker = registration is not None and node.is_own(registration)
        if was_broker and not self._is_broker:
            self.hang_up()
            self._discard_offsets_if_replaced()

    def _discard_offsets_if_replaced(self) -> None:
        """Discard the committed group offsets if a real broker has taken over from the mock's brokers."""
        group_offsets = self._state.raft.broker_state.group_offsets
        if group_offsets and list_real_brokers(self._state):
            logger.warning(
                "a real broker has joined, so the offsets of %d group(s) are discarded; commit them again",
                len(group_offsets),
            )
            group_offsets.clear()


async def fence_stopping_broker(raft: Raft, broker_id: int) -> None:
    """Fence the broker of a node that shuts down gracefully, so that its partitions move at once."""
    leader = raft.committing_leader
    if leader is not None:
        # If this fails, the broker is fenced when its session expires.
        with trio.move_on_after(LEAVING_S), suppress(NotLeaderError, trio.ClosedResourceError):
            await leader.write(partial(build_shutdown_batch, broker_id))


async def unregister_brokers(raft: Raft) -> None:
    """Unregister all local brokers before they stop, since a stale registration blocks upgrades."""
    raft.broker_state.endpoints.clear()
    with trio.move_on_after(LEAVING_S):
        await reconcile(raft)


def unregister_brokers_now(node: NodeState) -> None:
    """Unregister all local brokers of a cancelled node, without waiting for a commit.

    The records are only appended to the log, where the next start finds them.
    """
    node.raft.broker_state.endpoints.clear()
    for uncommitted in node.raft.log.between(node.pending.end_offset, node.raft.log.end_offset):
        node.pending.replay(uncommitted)
    while pending_batches := build_next_batch(node):
        for pending_batch in pending_batches:
            batch = node.raft.log.append(pending_batch, epoch=node.raft.epoch, timestamp=node.now_ms)
            node.pending.replay(batch)


async def reconcile(raft: Raft) -> None:
    """Write batches until the broker registrations are up to date, or no local node can commit."""
    while (leader := raft.committing_leader) is not None:
        written: Sequence[PendingBatch] = ()

        def decide(node: NodeState) -> Sequence[PendingBatch]:
            nonlocal written
            written = build_next_batch(node)
            return written

        try:
            await leader.write(decide)
        except (NotLeaderError, trio.ClosedResourceError):
            await trio.sleep(RETRY_S)
            continue
        if not written:
            return
