"""Asks the brokers which topics have records from the future, which the default of Kafka 4.0 rejects.

A broker reads a segment for each partition's largest timestamp, so a large cluster is only sampled.
"""

from __future__ import annotations

import time
from collections.abc import Sequence

import trio

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.common.constants import COORDINATOR_TOPICS
from kafkaproto.messages import MetadataResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.goal import Goal, GoalError
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.timestamps import LIMIT_MS, LIMITING_RELEASE, FutureTimestamps
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.broker_partitions import read_metadata
from kafkaupgrade.inspection.list_offsets import MAX_TIMESTAMP, list_offsets
from kafkaupgrade.inspection.probing import explain_failure

MAX_TOPICS = 2_000
MAX_PARTITIONS_PER_BROKER = 2_000
_TIME_LIMIT_S = 10
"""The result is only a warning, so a slow disk must not hold up the plan."""

_Partition = tuple[int, str]
"""An index and a topic. In this order, a sorted sample has the first partitions of all topics."""


def needs_timestamps(facts: ClusterFacts, release_version: str | None) -> bool:
    """Return whether the target gives the brokers a limit for timestamps."""
    try:
        return Situation(facts, Goal(release_version=release_version)).crosses(LIMITING_RELEASE)
    except GoalError:
        # The check stage reports that.
        return False


class TimestampSurvey:
    """One survey. Nothing that it cannot read fails it."""

    def __init__(self, facts: ClusterFacts, discovery: Discovery) -> None:
        self._addresses = {broker.node_id: broker.address for broker in facts.brokers.values() if broker.address}
        # Kafka itself gives the records of its internal topics their timestamps.
        self._topics = [name for name in facts.topic_names if name not in COORDINATOR_TOPICS]
        self._discovery = discovery
        self._future_topics: set[str] = set()
        self._unread: Unknown | None = None

    async def run(self) -> FutureTimestamps:
        """Ask the leader of each partition in the sample."""
        if self._topics:
            with trio.move_on_after(_TIME_LIMIT_S) as scope:
                await self._ask_leaders()
            if scope.cancelled_caught:
                self._note_unread(f"the brokers took longer than {_TIME_LIMIT_S} s")
        return FutureTimestamps(tuple(sorted(self._future_topics)), self._unread)

    def _note_unread(self, reason: str) -> None:
        if self._unread is None:
            self._unread = Unknown(reason, inherent=True)

    def _note_error(self, error_code: int) -> None:
        is_denied = error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED
        self._note_unread("that needs DESCRIBE permission on each topic" if is_denied else "a partition is unavailable")

    async def _ask_leaders(self) -> None:
        if not self._addresses:
            self._note_unread("no broker can be asked from here")
            return
        if len(self._topics) > MAX_TOPICS:
            self._note_unread(f"only {MAX_TOPICS:,} topics are sampled")
        deadline = self._discovery.pool.make_node_deadline()
        try:
            connection = await self._discovery.connect(next(iter(self._addresses.values())), deadline)
            metadata = await read_metadata(connection, self._topics[:MAX_TOPICS], deadline)
        except ClientError as error:
            self._note_unread(explain_failure(BROKER, error).reason)
            return
        async with trio.open_nursery() as nursery:
            for leader_id, partitions in self._group_by_leader(metadata).items():
                if leader_id in self._addresses:
                    nursery.start_soon(self._ask_leader, self._addresses[leader_id], partitions)
                else:
                    self._note_unread("the leader of a partition cannot be asked from here")

    def _group_by_leader(self, metadata: MetadataResponse) -> dict[int, list[_Partition]]:
        partitions_by_leader: dict[int, list[_Partition]] = {}
        for topic in metadata.topics:
            if topic.error_code:
                self._note_error(topic.error_code)
            for partition in topic.partitions:
                entry = (partition.partition_index, topic.name or "")
                partitions_by_leader.setdefault(partition.leader_id, []).append(entry)
        return partitions_by_leader

    async def _ask_leader(self, address: Address, partitions: Sequence[_Partition]) -> None:
        if len(partitions) > MAX_PARTITIONS_PER_BROKER:
            self._note_unread(f"only {MAX_PARTITIONS_PER_BROKER:,} partitions of each broker are sampled")
        sample: dict[str, list[int]] = {}
        for index, name in sorted(partitions)[:MAX_PARTITIONS_PER_BROKER]:
            sample.setdefault(name, []).append(index)
        deadline = self._discovery.pool.make_node_deadline()
        try:
            connection = await self._discovery.connect(address, deadline)
            response = await list_offsets(connection, sample, MAX_TIMESTAMP, deadline)
        except ClientError as error:
            self._note_unread(explain_failure(BROKER, error).reason)
            return

        latest_accepted_ms = time.time() * 1000 + LIMIT_MS
        for topic in response.topics:
            for partition in topic.partitions:
                if partition.error_code:
                    self._note_error(partition.error_code)
                elif partition.timestamp > latest_accepted_ms:
                    self._future_topics.add(topic.name)
