"""The commit pipeline: appends records, commits them and notifies waiters.

A committer acknowledges offsets for the leader and the simulated voters. Without one, records are acknowledged when
written; with a ``HeldCommitter``, when a test decides. They then commit, unless the majority needs remote voters, or
voters that are down.

Only acknowledged records are replicated, so a follower never gets records that a failed commit rolls back.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import trio

from kafkaproto.kraft.metadata.log import PendingBatch
from mockcontroller.controller.event_queue import EventQueue
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from mockcontroller.state.committer import Committer

logger = logging.getLogger("mockcontroller.controller")


class _Waiter(NamedTuple):
    """The callbacks for when the log is committed up to ``end_offset``, and for when leadership is lost first."""

    end_offset: int
    on_committed: Callable[[], None]
    on_lost: Callable[[], None]


class CommitPipeline:
    """Updates the quorum's log and both images of ``state``, and tracks the waiters for each commit.

    A commit notifies the other nodes first, then the ``EventQueue.on_commit`` callbacks, then waiting requests.
    """

    def __init__(self, state: NodeState, queue: EventQueue) -> None:
        self.log = state.raft.log
        self._state = state
        self._queue = queue
        self._committer: Committer | None = None
        self._waiters: deque[_Waiter] = deque()
        # Incremented when leadership is lost. Commit results of an earlier term are ignored.
        self._term = 0
        self._commit_requested = trio.Event()
        self._commit_scope = trio.CancelScope()

        raft = state.raft
        is_first_start = not raft.members and state.node_id not in raft.dead
        if is_first_start and raft.acknowledged_end > raft.high_watermark:
            # The node's stored log ends with an uncommitted tail.
            self.replicate(raft.acknowledged_end)

    def set_committer(self, committer: Committer, commit_failed: Callable[[], None]) -> None:
        """Use this committer from now on.

        If a commit fails, ``commit_failed`` is called in the controller's task and must call ``roll_back``.
        """
        if self._committer is None:
            self._queue.start_soon(partial(self._run_committer, commit_failed))
        self._committer = committer

    async def _run_committer(self, commit_failed: Callable[[], None]) -> None:
        """Ask the committer to commit the written records, whenever there are new ones."""
        # Imported only here, because most nodes have no committer.
        from mockcontroller.state.committer import CommitFailedError

        while True:
            assert self._committer is not None
            await self._commit_requested.wait()
            self._commit_requested = trio.Event()
            term = self._term
            end_offset = self._choose_commit_offset()
            # Without waiters this node has lost leadership, and the log's tail is another leader's to commit.
            if not self._waiters or end_offset == self._state.committed.end_offset:
                continue
            if end_offset < self.log.end_offset:
                self._commit_requested.set()

            # The records reach the disk next, and may stay uncommitted there.
            self._keep_high_watermark()
            with trio.CancelScope() as self._commit_scope:
                apply_result: Callable[[], None]
                try:
                    await self._committer.commit(end_offset)
                    apply_result = partial(self._acknowledge, end_offset)
                except CommitFailedError as error:
                    logger.warning("resigning leadership: %s", error)
                    apply_result = commit_failed
                # The next iteration reads the committed offset, so this result has to take effect first.
                await self._queue.put_and_wait(partial(self._apply_if_current, term, apply_result))

    def _choose_commit_offset(self) -> int:
        """Return the end of the log, or during a commit fault the end of the oldest unacknowledged write."""
        raft = self._state.raft
        if not raft.commit_faults:
            return self.log.end_offset
        offsets = (waiter.end_offset for waiter in self._waiters if waiter.end_offset > raft.acknowledged_end)
        return next(offsets, self.log.end_offset)

    def append(self, drafts: Iterable[PendingBatch]) -> int:
        """Append batches to the log, replay them into the pending image, and return the base offset of the first.

        If any batch cannot be replayed, none is kept.
        """
        base_offset = self.log.end_offset
        try:
            for draft in drafts:
                batch = self.log.append(draft, epoch=self._state.epoch, timestamp=self._state.now_ms)
                self._state.pending.replay(batch)
        except Exception:
            # The pending image may hold part of a batch, so it is rebuilt from the committed image.
            self.log.truncate(base_offset)
            self._state.pending = self._state.committed.clone()
            self.replicate(base_offset)
            raise
        return base_offset

    def commit(self, committed: Callable[[], None] = lambda: None, lost: Callable[[], None] = lambda: None) -> None:
        """Commit the whole log, then call ``committed``, possibly at once.

        If leadership is lost before the commit, ``lost`` is called instead.
        """
        self._waiters.append(_Waiter(self.log.end_offset, committed, lost))
        if self._committer is None or self._state.committed.end_offset == self.log.end_offset:
            self._acknowledge(self.log.end_offset)
        else:
            self._commit_requested.set()

    def roll_back(self) -> None:
        """Drop the unacknowledged records, and notify all waiters. The next leader decides on the other records."""
        self._term += 1
        self._commit_scope.cancel()
        acknowledged_end = self._state.raft.acknowledged_end
        self.log.truncate(acknowledged_end)
        self.replicate(acknowledged_end)

        waiters = self._waiters
        self._waiters = deque()
        for waiter in waiters:
            waiter.on_lost()

    def follow(self, high_watermark: int) -> None:
        """Replay the records that another leader has committed."""
        self._replay_until(high_watermark, self._state.committed)
        self._replay_until(high_watermark, self._state.pending)
        self._queue.notify_commit()

    def replicate(self, end_offset: int) -> None:
        """Make the pending image end at this offset, which is not below the committed image's."""
        if self._state.pending.end_offset > end_offset:
            self._state.pending = self._state.committed.clone()
        self._replay_until(end_offset, self._state.pending)

    def commit_acknowledged(self) -> None:
        """Commit the records that a majority of the voters has acknowledged, if this node leads."""
        if self._state.leads:
            high_watermark = self._state.raft.acknowledged_by_majority(self._state.live_voters())
            self._advance_high_watermark(high_watermark)

    def _acknowledge(self, end_offset: int) -> None:
        """Record that the leader has the log up to ``end_offset``, and commit as far as the majority allows."""
        raft = self._state.raft
        raft.acknowledged_end = end_offset
        if raft.is_intact:
            self._advance_high_watermark(end_offset)
            return

        self.commit_acknowledged()
        # Wake the remote voters, whose fetches the majority may need.
        raft.wake_fetchers()
        if raft.high_watermark < raft.acknowledged_end and raft.leader is not None:
            raft.replicate_tail()
            # The records may have changed the voters.
            raft.leader.review_majority()

    def _advance_high_watermark(self, high_watermark: int) -> None:
        previous_end_offset = self._state.committed.end_offset
        self._replay_until(high_watermark, self._state.committed)

        if self._state.committed.end_offset > previous_end_offset:
            self._state.raft.newest_image = self._state.committed
            self._state.raft.record_commit(self._state.committed.end_offset)
            if self._committer is not None:
                self._keep_high_watermark()
            self._queue.notify_commit()

        while self._waiters and self._waiters[0].end_offset <= self._state.committed.end_offset:
            waiter = self._waiters.popleft()
            waiter.on_committed()

    def _keep_high_watermark(self) -> None:
        raft = self._state.raft
        self.log.keep_high_watermark(raft.high_watermark, raft.epoch)

    def _replay_until(self, end_offset: int, image: Image) -> None:
        """Replay the batches that the image lacks up to ``end_offset``, and stop the controller if that fails.

        The log has already accepted these batches, so a failure means that it and the images disagree for good.
        """
        try:
            for batch in self.log.between(image.end_offset, end_offset):
                image.replay(batch)
        except Exception as error:
            # Raising is not enough: the caller may be a request, whose exceptions are contained.
            self._queue.abort(error)
            raise

    def _apply_if_current(self, term: int, apply_result: Callable[[], None]) -> None:
        """Apply the result of a commit, unless leadership was lost since the commit began in ``term``."""
        if term == self._term:
            apply_result()
