"""Waits for a quorum, but never for something that only the waiting program could do."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING

import trio

from mockcontroller.node.errors import ClusterStateError

if TYPE_CHECKING:
    from mockcontroller.node.notifier import Notifier
    from mockcontroller.node.running_nodes import RunningNodes
    from mockcontroller.state.raft import Raft

PROGRESS_TIMEOUT_S = 30.0
"""How long a wait lasts without any commit. Only remote voters, which the mock cannot see into, can take that long."""


class QuorumWait:
    """Waits until a quorum has done something, or is *stalled*.

    A quorum is stalled while its local leader cannot commit: that node is paused, has no majority, or its commit is
    held. A wait also ends once the cluster is ``stopping``.
    """

    def __init__(self, raft: Raft, nodes: RunningNodes, changes: Notifier, stopping: trio.Event) -> None:
        self._raft = raft
        self._nodes = nodes
        self._changes = changes
        self._stopping = stopping

    async def wait_for_active_leader(self) -> None:
        """Return once any handover has ended, and its leader is active, stalled or not a local node."""
        raft = self._raft

        def has_settled() -> bool:
            if raft.is_handing_over:
                return False
            if raft.leader is None or self._is_stalled():
                return True
            return self._nodes.by_id[raft.leader_id].controller.state.is_active

        if not await self._wait_until(has_settled):
            raise ClusterStateError(
                f"node {raft.leader_id} leads, but its voters have acknowledged nothing for {PROGRESS_TIMEOUT_S:g} s"
            )

    async def wait_for_work(
        self, nursery: trio.Nursery, work: Callable[[], Awaitable[None]], leader_id: int | None = None
    ) -> None:
        """Run ``work`` in the nursery, and return once it has ended or the quorum is stalled. It then goes on.

        With ``leader_id``, only a stall under that leader counts. The end of a node that it waits for ends the work.
        """
        has_ended = False

        async def run() -> None:
            nonlocal has_ended
            try:
                with suppress(trio.ClosedResourceError):
                    await work()
            finally:
                has_ended = True
                self._changes.notify()

        nursery.start_soon(run)
        await self._wait_until(lambda: has_ended or (leader_id in (None, self._raft.leader_id) and self._is_stalled()))

    def _is_stalled(self) -> bool:
        raft = self._raft
        return raft.leader is not None and (raft.committing_leader is None or self._nodes.is_held(raft.leader_id))

    async def _wait_until(self, condition: Callable[[], bool]) -> bool:
        """Wait for the condition, and return whether the quorum has made progress until then."""
        high_watermark = self._raft.high_watermark
        with trio.move_on_after(PROGRESS_TIMEOUT_S) as timeout:
            while not condition() and not self._stopping.is_set():
                if self._raft.is_handing_over:
                    # A handover ends by its own timer, and the user decides its length.
                    timeout.deadline = math.inf
                elif self._raft.high_watermark > high_watermark or timeout.deadline == math.inf:
                    high_watermark = self._raft.high_watermark
                    timeout.relative_deadline = PROGRESS_TIMEOUT_S
                changed = trio.Event()
                self._changes.call_at_next(changed.set)
                await changed.wait()
        return not timeout.cancelled_caught
