"""CheckQuorum: a leader resigns when it has had no contact with a majority of the voters for some time.

Such a leader can no longer commit. After it resigns, clients get NOT_CONTROLLER instead of waiting forever, and a
better-connected voter can lead (kafka-behaviour, §8).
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


def compute_timeout_s(node: NodeState) -> float:
    """Return how long the node leads without contact with a majority of its voters."""
    # Kafka checks no quorum of one voter, even if the leader has removed itself and that voter is down.
    return float("inf") if len(node.voter_ids) == 1 else PATIENCE * node.config.fetch_timeout_s


class QuorumCheck:
    """Tracks when the leader last had contact with each voter, and resigns when a majority is out of contact.

    ``resign`` is called in the controller's task.
    """

    def __init__(self, state: NodeState, queue: EventQueue, *, resign: Callable[[], None]) -> None:
        self._state = state
        self._resign = resign
        self._start_time = trio.current_time()
        self._contact_times: dict[int, float] = {}
        self._lacks_majority = False
        self._timer = Timer(queue, self._get_seconds_left, self._resign_if_expired)
        queue.start_soon(self._timer.run)

    def begin(self) -> None:
        """Restart the check for a new leadership, so that each voter has the full timeout for its first request."""
        self._start_time = trio.current_time()
        self._contact_times.clear()
        self._lacks_majority = False
        self._timer.reschedule()

    def review(self) -> None:
        """Start the timeout if a majority has just been lost, by the end of a node or by a change of the voters."""
        lacks_majority = not self._state.raft.has_majority(self._state.voter_ids)
        if lacks_majority and not self._lacks_majority:
            self.begin()
        self._lacks_majority = lacks_majority

    def record_contact(self, voter_id: int) -> None:
        """Record that the voter has just been in contact."""
        self._contact_times[voter_id] = trio.current_time()

    def _get_seconds_left(self) -> float:
        node = self._state
        if not node.leads:
            return float("inf")

        contact_times = sorted(map(self._get_last_contact_time, node.voter_ids))
        # The lower median is the latest time since which a majority has been in contact.
        majority_contact_time = contact_times[(len(contact_times) - 1) // 2]
        return max(0.0, majority_contact_time + compute_timeout_s(node) - trio.current_time())

    def _get_last_contact_time(self, voter_id: int) -> float:
        raft = self._state.raft
        if voter_id not in raft.remote_voter_ids and raft.acknowledges(voter_id):
            # Live local and simulated voters are always in contact.
            return float("inf")
        return self._contact_times.get(voter_id, self._start_time)

    def _resign_if_expired(self) -> None:
        if self._get_seconds_left() == 0:
            timeout_s = compute_timeout_s(self._state)
            logger.warning("this node resigns: no fetch from a majority of the voters for %g s", timeout_s)
            # Without voters to request votes from, the node keeps leading until the next check.
            self.begin()
            self._resign()
