"""The state that a quorum needs to serve remote nodes. It is created at the first fetch."""

from __future__ import annotations

from pathlib import Path

import trio

from mockcontroller.replication.fetch_waiters import FetchWaiters
from mockcontroller.replication.followers import Followers
from mockcontroller.replication.snapshots import InitialImage, Snapshots

MOST_READERS = 2
"""The limit for threads that read old parts of the log, so that commits always have threads."""


class Replication:
    """Holds the followers, the waiting fetches and the snapshots of one quorum.

    ``snapshots`` is the snapshot directory, or the image to write a snapshot from.
    """

    def __init__(self, snapshots: Path | InitialImage | None) -> None:
        self.followers = Followers()
        self.growth = FetchWaiters()
        """Signals new records, a new high watermark or a new leader."""
        self.snapshots = Snapshots(snapshots)
        self.readers = trio.CapacityLimiter(MOST_READERS)
        """Limits the threads that read from the disk for followers."""

    def begin_epoch(self) -> None:
        """Forget the followers and wake the waiting fetches. The new leader learns of each node at its next fetch."""
        self.followers.clear()
        self.growth.notify()
