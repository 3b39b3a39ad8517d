"""Tracks the nodes outside this process that fetch the leader's log, and the last fetch of local ones that are down.

Only the leader has this state, which is not in the log. A new leader begins without followers, and learns of each at
its next fetch.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator

from kafkaproto.kraft.metadata.quorum import ReplicaKey
from kafkaproto.messages.base import ZERO_UUID

MOST_FOLLOWERS = 10_000
"""The limit for tracked followers. No cluster has that many, but a client could invent ids to use up memory."""


class Follower:
    """The progress of one follower. Times are in ms since the Unix epoch."""

    __slots__ = ("caught_up_ms", "directory_id", "end_offset", "fetch_ms", "leader_end", "replica_id")

    def __init__(self, replica_id: int, directory_id: uuid.UUID) -> None:
        self.replica_id = replica_id
        self.directory_id = directory_id
        self.end_offset = -1
        """The follower's log end offset, or -1 before its first fetch."""
        self.fetch_ms = -1
        """The time of the follower's last fetch, or -1 before the first."""
        self.caught_up_ms = -1
        """The latest time at which the leader had no record that the follower lacks, or -1 if there is none."""
        self.leader_end = 0
        """The leader's log end offset at the follower's last fetch, or 0 before the first."""


class Followers:
    """Tracks the replicas that fetch from the current leader.

    A node that restarts with another directory id counts as another follower.
    """

    def __init__(self) -> None:
        self._by_replica: dict[ReplicaKey, Follower] = {}
        """The followers, ordered by their last fetch, oldest first."""

    def record_fetch(
        self, replica_id: int, directory_id: uuid.UUID, end_offset: int, leader_end: int, now_ms: int
    ) -> None:
        """Record a fetch from ``end_offset``, which must be in the leader's log. That log ends at ``leader_end``."""
        key = ReplicaKey(replica_id, directory_id)
        # Removing the follower and adding it again moves it to the end.
        follower = self._by_replica.pop(key, None)
        if follower is None:
            follower = Follower(replica_id, directory_id)
        self._by_replica[key] = follower

        if end_offset >= leader_end:
            follower.caught_up_ms = now_ms
        elif follower.leader_end > 0 and end_offset >= follower.leader_end:
            # The follower has fetched before, and now has everything that the leader had at that time.
            follower.caught_up_ms = max(follower.caught_up_ms, follower.fetch_ms)
        follower.end_offset = end_offset
        follower.fetch_ms = now_ms
        follower.leader_end = leader_end

        if len(self._by_replica) > MOST_FOLLOWERS:
            oldest_key = next(iter(self._by_replica))
            del self._by_replica[oldest_key]

    def find(self, replica_id: int, directory_id: uuid.UUID) -> Follower | None:
        """Return the progress of a voter, or ``None`` if it has not fetched.

        A voter of a static quorum has the directory id zero, so the latest follower with its replica id is returned.
        """
        if directory_id != ZERO_UUID:
            return self._by_replica.get(ReplicaKey(replica_id, directory_id))
        for follower in reversed(self._by_replica.values()):
            if follower.replica_id == replica_id:
                return follower
        return None

    def alive(self, now_ms: int, session_ms: int) -> Iterator[Follower]:
        """Iterate over the followers that have fetched within the session timeout."""
        return (follower for follower in self._by_replica.values() if now_ms - follower.fetch_ms < session_ms)

    def clear(self) -> None:
        """Forget all followers, when a new epoch begins."""
        self._by_replica.clear()
