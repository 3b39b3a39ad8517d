"""The nodes outside of this process that fetch the log of a leader, and how far each of them is.

Only the leader knows that, and nothing of it is in the log. A new leader begins without followers, and hears of each at
its next fetch.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator

from kafkaproto.messages.base import ZERO_UUID

SESSION_MS = 300_000
"""An observer expires after this time without a fetch."""

MOST_FOLLOWERS = 10_000
"""More than a cluster can have. A client that makes ids up takes no more memory than that."""


class Follower:
    """A follower's progress. ``end_offset`` is its log end offset, and times are in ms since 1970.

    ``caught_up_ms`` is when it last had everything that the leader had then; -1 if it never did.
    """

    __slots__ = ("caught_up_ms", "directory_id", "end_offset", "fetch_ms", "leader_end", "replica_id")

    def __init__(self, replica_id: int, directory_id: uuid.UUID) -> None:
        self.replica_id, self.directory_id = replica_id, directory_id
        self.end_offset = self.fetch_ms = self.caught_up_ms = -1
        self.leader_end = 0
        """The end of the leader's log at its last fetch."""


class Followers:
    """Those of one leader. A node that starts on another directory is another follower."""

    def __init__(self) -> None:
        self._known: dict[tuple[int, uuid.UUID], Follower] = {}

    def fetched(self, replica_id: int, directory_id: uuid.UUID, end_offset: int, leader_end: int, now_ms: int) -> None:
        """Take note of a fetch from ``end_offset`` on, which the log has."""
        key = replica_id, directory_id
        follower = self._known.pop(key, None) or Follower(replica_id, directory_id)
        if end_offset >= leader_end:
            follower.caught_up_ms = now_ms
        elif end_offset >= follower.leader_end > 0:
            follower.caught_up_ms = max(follower.caught_up_ms, follower.fetch_ms)
        follower.end_offset, follower.fetch_ms, follower.leader_end = end_offset, now_ms, leader_end
        # Ordered by last fetch, oldest first.
        self._known[key] = follower
        if len(self._known) > MOST_FOLLOWERS:
            del self._known[next(iter(self._known))]

    def find(self, replica_id: int, directory_id: uuid.UUID) -> Follower | None:
        """The follower that is this voter. In a static quorum no directory is known, so any counts."""
        if directory_id != ZERO_UUID:
            return self._known.get((replica_id, directory_id))
        return next(
            (follower for follower in reversed(self._known.values()) if follower.replica_id == replica_id), None
        )

    def alive(self, now_ms: int) -> Iterator[Follower]:
        """Those that fetched in the last five minutes."""
        return (follower for follower in self._known.values() if now_ms - follower.fetch_ms < SESSION_MS)

    def clear(self) -> None:
        """Forget them, since another epoch begins."""
        self._known.clear()
