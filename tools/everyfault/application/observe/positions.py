"""Where the consumers of an application read and commit, as their requests show it."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from everyfault.application.model.entries import Partition

_END_POLL_COUNT = 3
_END_POLL_S = 10.0
"""How long a reader must poll the end offsets without a Fetch to count as waiting for new records.

This is longer than a reader takes from finding records to fetching them.
"""


class Positions:
    """Tracks where the application's consumers fetch and commit during one run, and which groups they use."""

    def __init__(self) -> None:
        self.fetch_offsets: dict[Partition, int] = {}
        """For each partition, the next offset that the newest process would fetch."""
        self.start_offsets: dict[Partition, dict[str, int]] = defaultdict(dict)
        """For each partition, the offset of the first Fetch on each connection, in the order of arrival."""
        self.groups: dict[str, set[str]] = defaultdict(set)
        """By topic, the groups whose offsets were requested or committed."""
        self.committing_groups: dict[str, set[str]] = defaultdict(set)
        """By topic, the groups for which a commit was sent."""
        self.shared_topics: set[str] = set()
        """The topics that a share group reads."""
        self.advances: Counter[str] = Counter()
        """For each topic, how often a fetch or a commit reached a higher offset than all earlier ones."""
        self.delivery_count = 0
        self.served_partitions: set[Partition] = set()
        """The partitions from which the newest process has received records."""
        self._end_poll_times: dict[Partition, list[float]] = defaultdict(list)
        self._refetched_topics: set[str] = set()
        self._delivered_ends: dict[Partition, int] = {}
        self._commits: dict[tuple[str, Partition], int] = {}

    @property
    def consumed_topics(self) -> set[str]:
        """The topics that the application fetches as a member of a group.

        This excludes a changelog, which is read without a group, and a topic whose lag is only monitored, which is not
        fetched.
        """
        return {topic for topic, _ in self.start_offsets if self.groups.get(topic)} | self.shared_topics

    @property
    def all_committing_groups(self) -> set[str]:
        """The groups for which a commit was sent, for any topic."""
        return set[str]().union(*self.committing_groups.values())

    def has_refetched(self, input_topics: Collection[str]) -> bool:
        """Whether a record of these topics, or of one that a group reads, was delivered twice."""
        return not self._refetched_topics.isdisjoint({*input_topics, *self.consumed_topics})

    def begin_process(self) -> None:
        """Forget the fetch positions and end-offset polls of the previous process, since a new process is starting."""
        self.fetch_offsets.clear()
        self.served_partitions.clear()
        self._end_poll_times.clear()

    def record_end_poll(self, partition: Partition, now: float) -> None:
        """Record that the application has requested the end offset of a partition."""
        self._end_poll_times[partition].append(now)

    def waits_at_end(self, partition: Partition, seconds: float = _END_POLL_S) -> bool:
        """Whether the newest process has polled a partition's end offset for ``seconds`` without ever fetching.

        Spark waits for new records in this way. If a group reads the topic, the result is False, because the polls then
        more likely come from a lag monitor.
        """
        topic, _ = partition
        times = self._end_poll_times[partition]
        if partition in self.fetch_offsets or topic in self.shared_topics or self.groups.get(topic):
            return False
        return len(times) >= _END_POLL_COUNT and times[-1] - times[0] >= seconds

    def record_fetch_request(self, partition: Partition, offset: int, peer: str) -> None:
        """Note that a connection asks for the records from that offset on."""
        self.fetch_offsets[partition] = offset
        self.start_offsets[partition].setdefault(peer, offset)

    def record_delivery(self, partition: Partition, offsets: range) -> None:
        """Note that a response with these offsets has reached the application."""
        topic, _ = partition
        self.delivery_count += 1
        self.served_partitions.add(partition)
        earlier_end = self._delivered_ends.get(partition, 0)
        if offsets.start < earlier_end:
            self._refetched_topics.add(topic)
        if offsets.stop > earlier_end:
            self._delivered_ends[partition] = offsets.stop
            self.advances[topic] += 1
        self.fetch_offsets[partition] = offsets.stop

    def record_commit(self, group: str, partition: Partition, offset: int) -> bool:
        """Record a commit request, and return whether its offset is higher than the group's earlier ones.

        An idle consumer with auto-commit repeats the same offsets, which is not progress.
        """
        topic, _ = partition
        self.groups[topic].add(group)
        self.committing_groups[topic].add(group)
        if offset <= self._commits.get((group, partition), 0):
            return False
        self._commits[group, partition] = offset
        self.advances[topic] += 1
        return True
