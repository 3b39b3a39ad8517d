"""A quorum's state for remote nodes, created at the first fetch."""

from __future__ import annotations

from pathlib import Path

import trio

from mockcontroller.replication.fetch_waiters import FetchWaiters
from mockcontroller.replication.followers import Followers
from mockcontroller.replication.snapshots import InitialImage, Snapshots

MOST_READERS = 2


class Replication:
    """``growth`` signals new records, a new high watermark or a new leader.

    ``readers`` limits how many threads read old parts of the log for them, so that commits always have threads.
    """

    def __init__(self, snapshots: Path | InitialImage | None) -> None:
        self.followers = Followers()
        self.growth = FetchWaiters()
        self.snapshots = Snapshots(snapshots)
        self.readers = trio.CapacityLimiter(MOST_READERS)

    def begin_epoch(self) -> None:
        """A new leader hears of each node at its next fetch."""
        self.followers.clear()
        self.growth.notify()
