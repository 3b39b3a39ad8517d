"""Applies ``commit=hold`` and ``commit=fail`` to the commit that a request waits for.

If a request reaches a broker listener while there is no leader, these faults apply only if that node is elected. A hold
then keeps it inactive.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

import trio

if TYPE_CHECKING:
    from mockcontroller.exchange.requests import Reply
    from mockcontroller.faults.fault import Fault
    from mockcontroller.state.committer import HeldCommitter
    from mockcontroller.state.raft import Raft


class CommitFault:
    """The fault of one request. ``committer`` is that of the node that writes its records."""

    def __init__(self, fault: Fault, raft: Raft, committer: HeldCommitter) -> None:
        self._fault = fault
        self._raft = raft
        self._committer = committer
        self._epoch = raft.epoch
        self._start_offset = raft.log.end_offset
        self._is_abandoned = False

    async def apply(self, respond: Callable[[], Awaitable[Reply]]) -> Reply:
        """Return the response, and hold or fail the next commit if one precedes it."""
        self._raft.commit_faults.add(self)
        self._committer.add_hold(self._covers)
        reply = None
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._decide_commit)
                reply = await respond()
                nursery.cancel_scope.cancel()
        finally:
            if reply is None and self._fault["commit"] == "hold":
                # The connection was closed, which must not decide the commit.
                self._is_abandoned = True
                self._fault.call_at_release(self._remove_hold)
            else:
                self._remove_hold()
        return reply

    def _covers(self, end_offset: int) -> bool:
        if self._raft.epoch == self._epoch:
            return end_offset > self._start_offset
        # An election discards uncommitted records, but a broker retries for a client that still waits.
        return not self._is_abandoned

    async def _decide_commit(self) -> None:
        # An immediate response cancels this task here, before it can fail another request's commit.
        await trio.lowlevel.checkpoint()
        await self._committer.held()
        if self._fault["commit"] == "fail":
            self._committer.fail_held()
        else:
            await self._fault.wait_until_released()
        self._remove_hold()

    def _remove_hold(self) -> None:
        self._raft.commit_faults.discard(self)
        self._committer.remove_hold(self._covers)
