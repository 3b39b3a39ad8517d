"""CheckQuorum: a leader resigns when it loses the real voters that its majority needs.

It could no longer commit. Clients then get NOT_CONTROLLER instead of waiting forever, and a better-connected voter can
lead (kafka-behaviour, §8).
"""

from __future__ import annotations

import logging
from collections.abc import Callable

import trio

from mockcontroller.controller.event_queue import EventQueue, Timer
from mockcontroller.state.node import NodeState

PATIENCE = 1.5
"""The leader's timeout, as a multiple of controller.quorum.fetch.timeout.ms."""

logger = logging.getLogger("mockcontroller.controller")


class QuorumCheck:
    """``resign`` is called in the controller's task."""

    def __init__(self, state: NodeState, task: EventQueue, *, resign: Callable[[], None]) -> None:
        self._state = state
        self._timeout_s = PATIENCE * state.config.fetch_timeout_s
        self._resign = resign
        self._began = trio.current_time()
        self._heard: dict[int, float] = {}
        self._watch = Timer(task, self._seconds_left, self._give_up)
        task.start_soon(self._watch.run)

    def begin(self) -> None:
        """The node leads from now on, and each voter has the whole time for its first request."""
        self._began = trio.current_time()
        self._heard.clear()
        self._watch.look()

    def heard_of(self, voter_id: int) -> None:
        """That voter is alive."""
        self._heard[voter_id] = trio.current_time()

    def _seconds_left(self) -> float:
        node = self._state
        if not node.leads:
            return float("inf")
        heard = sorted(map(self._last_heard_of, node.voter_ids))
        return max(0.0, heard[(len(heard) - 1) // 2] + self._timeout_s - trio.current_time())

    def _last_heard_of(self, voter_id: int) -> float:
        raft = self._state.raft
        if voter_id not in raft.real | raft.dead:
            return float("inf")
        return self._heard.get(voter_id, self._began)

    def _give_up(self) -> None:
        if self._seconds_left() == 0:
            logger.warning("this node resigns: no fetch from a majority of the voters for %g s", self._timeout_s)
            # Without voters to request votes from, the node keeps leading until the next check.
            self.begin()
            self._resign()
