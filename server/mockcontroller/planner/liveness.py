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
"""How long a node that has fetched recently gets to fetch again. It normally does twice a second."""
_FIRST_POLL_S = 0.002
_LONGEST_POLL_S = 0.2


@dataclass(frozen=True, slots=True)
class FetchActivity:
    """Two descriptions of the quorum by the same leader."""

    before: QuorumInfo
    after: QuorumInfo

    def find_fetching(self, replicas: Iterable[Replica], node_id: int) -> Replica | None:
        """The entry of this id that has fetched since the first description."""
        own = (replica for replica in replicas if replica.replica_id == node_id)
        return next(filter(self._has_fetched, own), None)

    def is_fetching(self, node_id: int) -> bool:
        return self.find_fetching((*self.after.voters, *self.after.observers), node_id) is not None

    def is_caught_up(self, replica: Replica) -> bool:
        """Whether it has everything that was committed at the first description."""
        if replica.replica_id == self.after.leader_id:
            return True
        has_log = replica.log_end_offset >= self.before.high_watermark
        return has_log and _read_clock(self.after) - replica.last_caught_up_timestamp < RUNNING_MS

    def find_silence_ms(self, node_id: int) -> int | None:
        """The time since the last fetch of a node that no longer fetches, if the leader knows one."""
        return None if self.is_fetching(node_id) else self.after.find_fetch_age_ms(node_id)

    def _has_fetched(self, replica: Replica) -> bool:
        return replica.replica_id == self.after.leader_id or replica.last_fetch_timestamp > _read_clock(self.before)

    @property
    def is_settled(self) -> bool:
        """Whether waiting longer could show no further node to be running, and no further voter to be caught up."""
        now = _read_clock(self.after)
        for replica in (*self.after.voters, *self.after.observers):
            is_recent = replica.last_fetch_timestamp >= 0 and now - replica.last_fetch_timestamp < RUNNING_MS
            if is_recent and not self._has_fetched(replica):
                return False
        return all(self.is_caught_up(voter) for voter in self.after.voters if self._has_fetched(voter))


def _read_clock(quorum: QuorumInfo) -> int:
    """The leader reports the present as its own fetch time."""
    return max((replica.last_fetch_timestamp for replica in (*quorum.voters, *quorum.observers)), default=-1)


async def watch_fetches(before: QuorumInfo, describe: Callable[[], Awaitable[QuorumInfo]]) -> FetchActivity:
    """Describe the quorum again until every node that has fetched recently has done so since ``before``."""
    deadline = trio.current_time() + WATCH_S
    pause = _FIRST_POLL_S
    while True:
        after = await describe()
        if after.leader_epoch != before.leader_epoch:
            # A new leader has another clock, and knows only the fetches since its election.
            before = after
        activity = FetchActivity(before, after)
        if (activity.is_settled and before is not after) or trio.current_time() >= deadline:
            return activity
        await trio.sleep(pause)
        pause = min(2 * pause, _LONGEST_POLL_S)
