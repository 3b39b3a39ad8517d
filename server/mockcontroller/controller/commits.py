"""The commit pipeline: appends records, commits them and notifies waiters.

A committer acknowledges offsets for the leader and the simulated voters. Without one, records are acknowledged when
written; with a ``HeldCommitter``, when a test decides. They are then committed, unless the majority needs real voters.

Only acknowledged records are replicated, so a follower never gets records that a failed commit rolls back.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from mockcontroller.state.committer import Committer

logger = logging.getLogger("mockcontroller.controller")


class _Waiting(NamedTuple):
    """Callbacks for when ``end_offset`` is committed, or lost."""

    end_offset: int
    committed: Callable[[], None]
    lost: Callable[[], None]


class CommitPipeline:
    """Updates the quorum's log and both images of ``state``, and tracks the waiters for each commit.

    A commit notifies the other nodes first, then the ``EventQueue.on_commit`` callbacks, then waiting requests.
    """

    def __init__(self, state: NodeState, task: EventQueue) -> None:
        self.log = state.raft.log
        self._state = state
        self._task = task
        self._committer: Committer | None = None
        self._waiting: deque[_Waiting] = deque()
        # Incremented when leadership is lost. Commit results of an earlier term are ignored.
        self._term = 0
        self._to_commit = trio.Event()
        self._commit_scope = trio.CancelScope()

    def commit_by(self, committer: Committer, commit_failed: Callable[[], None]) -> None:
        """Use this committer from now on.

        If it fails, ``commit_failed`` is called in the controller's task and must call ``roll_back``.
        """
        if self._committer is None:
            self._task.start_soon(partial(self._run, commit_failed))
        self._committer = committer

    async def _run(self, commit_failed: Callable[[], None]) -> None:
        """Ask the committer to commit what is written, once for each new end of the log."""
        # Imported only here, because most nodes have no committer.
        from mockcontroller.state.committer import CommitFailedError

        while True:
            assert self._committer is not None
            await self._to_commit.wait()
            self._to_commit = trio.Event()
            term, end_offset = self._term, self.log.end_offset
            # Without waiters this node has lost leadership, and the log's tail is another leader's to commit.
            if not self._waiting or end_offset == self._state.committed.end_offset:
                continue
            with trio.CancelScope() as self._commit_scope:
                try:
                    await self._committer.commit(end_offset)
                    result = partial(self._acknowledge, end_offset)
                except CommitFailedError as error:
                    logger.warning("resigning leadership: %s", error)
                    result = partial(commit_failed)
                # The next round looks at what is committed, so this result has to take effect first.
                await self._task.do(partial(self._settle, term, result))

    def append(self, drafts: Iterable[PendingBatch]) -> int:
        """Append batches to the log and replay them into the pending image. Returns the base offset of the first.

        If one of them can't be replayed, none is kept.
        """
        base_offset = self.log.end_offset
        try:
            for draft in drafts:
                batch = self.log.append(draft, epoch=self._state.epoch, timestamp=self._state.now_ms)
                self._state.pending.replay(batch)
        except Exception:
            self.log.truncate(base_offset)
            self._state.pending = self._state.committed.clone()
            for batch in self.log.between(self._state.committed.end_offset, base_offset):
                self._state.pending.replay(batch)
            raise
        return base_offset

    def commit(self, committed: Callable[[], None] = lambda: None, lost: Callable[[], None] = lambda: None) -> None:
        """Commit the whole log, then call ``committed``, possibly at once.

        If leadership is lost before, ``lost`` is called instead.
        """
        self._waiting.append(_Waiting(self.log.end_offset, committed, lost))
        if self._committer is None or self._state.committed.end_offset == self.log.end_offset:
            self._acknowledge(self.log.end_offset)
        else:
            self._to_commit.set()

    def roll_back(self) -> None:
        """Drop the uncommitted records and notify their waiters."""
        self._term += 1
        self._commit_scope.cancel()
        self._state.raft.acknowledged_end = self._state.committed.end_offset
        self.log.truncate(self._state.committed.end_offset)
        self._state.pending = self._state.committed.clone()
        waiting, self._waiting = self._waiting, deque()
        for waiter in waiting:
            waiter.lost()

    def follow(self, high_watermark: int) -> None:
        """Replay what another node committed as the leader. On a follower both images are equal."""
        for batch in self.log.between(self._state.committed.end_offset, high_watermark):
            self._state.committed.replay(batch)
            self._state.pending.replay(batch)
        self._task.committed()

    def count_acknowledged(self) -> None:
        """Commit what a majority of the voters has by now, if this node leads."""
        if self._state.leads:
            self._advance(self._state.raft.acknowledged_by_majority(self._state.live_voters()))

    def _acknowledge(self, end_offset: int) -> None:
        """The leader itself has the log up to there."""
        raft = self._state.raft
        raft.acknowledged_end = end_offset
        if not raft.real:
            self._advance(end_offset)
        else:
            self.count_acknowledged()
            # Wake the real voters, whose fetches the majority needs.
            raft.wake_fetchers()

    def _advance(self, high_watermark: int) -> None:
        before = self._state.committed.end_offset
        for batch in self.log.between(before, high_watermark):
            self._state.committed.replay(batch)
        if self._state.committed.end_offset > before:
            self._state.raft.record_commit(self._state.committed.end_offset)
            self._task.committed()
        while self._waiting and self._waiting[0].end_offset <= self._state.committed.end_offset:
            self._waiting.popleft().committed()

    def _settle(self, term: int, result: Callable[[], None]) -> None:
        if term == self._term:
            result()
