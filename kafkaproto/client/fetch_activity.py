"""Finds out which nodes fetch from the leader right now.

One DescribeQuorum cannot show that: a node that was killed a second ago looks like any other. So a node counts only if
its last fetch time advances between two responses. Only the leader's clock is compared.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass

import trio

from kafkaproto.client.quorum_info import RUNNING_MS, QuorumInfo, Replica

WATCH_S = 3.0
"""How long to wait for a recently active node to fetch again. A node normally fetches twice a second."""
DETECTION_S = 1.0
"""How long after its end a node may still seem to fetch. The leader holds a fetch for up to half of this time."""
_MAX_FETCH_AGE_MS = 3_000
"""An older fetch is no sign of life, even if it came after the first description."""
_FIRST_POLL_S = 0.002
_LONGEST_POLL_S = 0.2


@dataclass(frozen=True, slots=True)
class FetchActivity:
    """Compares two descriptions of the quorum by the same leader, to show which nodes fetched in between."""

    before: QuorumInfo
    after: QuorumInfo

    def find_fetching(self, replicas: Iterable[Replica], node_id: int) -> Replica | None:
        """Return the replica with this id that has fetched since the first description, or ``None``."""
        for replica in replicas:
            if replica.replica_id == node_id and self._has_fetched(replica):
                return replica
        return None

    def is_fetching(self, node_id: int) -> bool:
        """Return whether the node has fetched since the first description, as a voter or as an observer."""
        return self.find_fetching(_list_replicas(self.after), node_id) is not None

    def is_caught_up(self, replica: Replica) -> bool:
        """Return whether the replica was recently caught up, and has the records up to the first high watermark.

        If the first description has no high watermark, the replica needs the leader's whole log of that time.
        """
        if replica.replica_id == self.after.leader_id:
            return True
        has_records = replica.log_end_offset >= _find_required_offset(self.before)
        return has_records and _read_leader_clock(self.after) - replica.last_caught_up_timestamp < RUNNING_MS

    def is_lagging(self, node_id: int) -> bool:
        """Return whether the node fetches, but is not caught up."""
        replica = self.find_fetching(_list_replicas(self.after), node_id)
        return replica is not None and not self.is_caught_up(replica)

    def find_silence_ms(self, node_id: int) -> int | None:
        """Return the time since the node's last fetch, or ``None`` if it still fetches or the leader knows no fetch."""
        if self.is_fetching(node_id):
            return None
        return self.after.find_fetch_age_ms(node_id)

    @property
    def is_settled(self) -> bool:
        """Whether every recently active node has fetched again, and every node that fetched is caught up."""
        now_ms = _read_leader_clock(self.after)
        for replica in _list_replicas(self.after):
            is_recent = replica.last_fetch_timestamp >= 0 and now_ms - replica.last_fetch_timestamp < RUNNING_MS
            if is_recent and not self._has_fetched(replica):
                return False
        return all(self.is_caught_up(replica) for replica in _list_replicas(self.after) if self._has_fetched(replica))

    def _has_fetched(self, replica: Replica) -> bool:
        """Return whether the replica has fetched since the first description, and lately. The leader always counts."""
        if replica.replica_id == self.after.leader_id:
            return True
        is_fresh = _read_leader_clock(self.after) - replica.last_fetch_timestamp <= _MAX_FETCH_AGE_MS
        return is_fresh and replica.last_fetch_timestamp > _read_leader_clock(self.before)


def _list_replicas(quorum: QuorumInfo) -> list[Replica]:
    return [*quorum.voters, *quorum.observers]


def _find_required_offset(quorum: QuorumInfo) -> int:
    """Return the high watermark, or the end of the leader's log if the leader has no high watermark yet.

    A new leader commits nothing until a majority has its first record.
    """
    if quorum.high_watermark >= 0:
        return quorum.high_watermark
    return max((replica.log_end_offset for replica in _list_replicas(quorum)), default=-1)


def _read_leader_clock(quorum: QuorumInfo) -> int:
    """Return the leader's time of the description in ms, which the leader reports as its own last fetch time."""
    return max((replica.last_fetch_timestamp for replica in _list_replicas(quorum)), default=-1)


async def watch_fetches(
    before: QuorumInfo,
    describe: Callable[[], Awaitable[QuorumInfo]],
    until: Callable[[FetchActivity], bool] = lambda activity: activity.is_settled,
) -> FetchActivity:
    """Describe the quorum repeatedly for up to `WATCH_S`, until the activity since ``before`` satisfies ``until``."""
    deadline = trio.current_time() + WATCH_S
    pause_s = _FIRST_POLL_S
    while True:
        after = await describe()
        leader_changed = after.leader_epoch != before.leader_epoch
        if leader_changed:
            # A new leader has another clock, and knows only the fetches since its election.
            before = after

        activity = FetchActivity(before, after)
        # After a leader change both descriptions are the same, so another is needed to show any fetch.
        is_conclusive = until(activity) and before is not after
        if is_conclusive or trio.current_time() >= deadline:
            return activity
        await trio.sleep(pause_s)
        pause_s = min(2 * pause_s, _LONGEST_POLL_S)
