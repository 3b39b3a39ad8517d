"""Has records committed, and calls whoever waits for that.

A committer stands for the leader itself and the voters that are only played: it acknowledges records for them. It sees
only offsets. Without a committer, records are acknowledged as soon as they are written. With a ``HeldCommitter`` a test
says when they are. They are committed then, unless a majority needs voters that really fetch the log.

Nodes that fetch are sent only what is acknowledged. So they never get records that a failed commit takes back.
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
    """What to do once ``end_offset`` is committed, and what to do if it never will be."""

    end_offset: int
    committed: Callable[[], None]
    lost: Callable[[], None]


class CommitPipeline:
    """Changes the quorum's log together with the two images of ``state``, and knows who waits for a commit.

    Nothing here waits but the committer, if there is one. After a commit the other nodes of the quorum hear of it
    first, then the functions that were given to ``Task.on_commit``, and last whoever waits for an answer.
    """

    def __init__(self, state: NodeState, task: EventQueue) -> None:
        self.log = state.raft.log
        self._state = state
        self._task = task
        self._committer: Committer | None = None
        self._waiting: deque[_Waiting] = deque()
        # Grows each time leadership is lost. What a committer says about an earlier term no longer counts.
        self._term = 0
        self._to_commit = trio.Event()
        self._commit_scope = trio.CancelScope()

    def commit_by(self, committer: Committer, commit_failed: Callable[[], None]) -> None:
        """Have that committer say from now on when records are committed.

        If it refuses, ``commit_failed`` is called in the controller's task. It must call ``roll_back``.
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
            # If nobody waits, this node has lost leadership. What the log has now is for another leader to commit.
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
        """Have everything in the log committed, and call ``committed`` then, which may be at once.

        If leadership is lost before, ``lost`` is called instead.
        """
        self._waiting.append(_Waiting(self.log.end_offset, committed, lost))
        if self._committer is None or self._state.committed.end_offset == self.log.end_offset:
            self._acknowledge(self.log.end_offset)
        else:
            self._to_commit.set()

    def roll_back(self) -> None:
        """Drop everything that isn't committed, and tell whoever waited for it."""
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
            # Those that the majority waits for have to fetch it.
            raft.grew()

    def _advance(self, high_watermark: int) -> None:
        before = self._state.committed.end_offset
        for batch in self.log.between(before, high_watermark):
            self._state.committed.replay(batch)
        if self._state.committed.end_offset > before:
            self._state.raft.committed(self._state.committed.end_offset)
            self._task.committed()
        while self._waiting and self._waiting[0].end_offset <= self._state.committed.end_offset:
            self._waiting.popleft().committed()

    def _settle(self, term: int, result: Callable[[], None]) -> None:
        if term == self._term:
            result()
