"""Reads the leaders and end offsets of partitions, and elects their preferred replicas."""

from __future__ import annotations

import uuid
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kafkaproto.client import ClientError
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import error_name
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import (
    ElectLeadersRequest,
    ElectLeadersResponse,
    OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
)
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from kafkaproto.messages.offset_for_leader_epoch_request import OffsetForLeaderPartition, OffsetForLeaderTopic
from kafkaproto.messages.offset_for_leader_epoch_response import EpochEndOffset
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.broker_partitions import read_metadata
from kafkaupgrade.inspection.list_offsets import CONSUMER_ID, LATEST, list_offsets
from kafkaupgrade.rollout.cluster.access import ClusterAccess

_PREFERRED_ELECTION = 0
_ELECTIONS_PER_REQUEST = 1_000
"""As many as Kafka's own rebalancing makes at a time."""


class PartitionKey(NamedTuple):
    """A partition."""

    topic: str
    partition: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"


class PartitionState(NamedTuple):
    """Where a partition is. The first of its ``replicas`` is the preferred one."""

    topic: str
    partition: int
    topic_id: uuid.UUID
    replicas: Sequence[int]
    leader: int
    isr: Sequence[int]
    leader_epoch: int

    @property
    def key(self) -> PartitionKey:
        """The partition."""
        return PartitionKey(self.topic, self.partition)


class OffsetResult(NamedTuple):
    """A broker's response about the end of one partition."""

    error_code: int
    offset: int
    leader_epoch: int


def explain_offset_error(error_code: int) -> str:
    """Return why ListOffsets has no offset for a partition."""
    if error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
        return "that needs DESCRIBE permission on each topic"
    return f"ListOffsets returned {error_name(error_code)}"


def group_by_topic(keys: Iterable[PartitionKey]) -> dict[str, list[int]]:
    """Return the indexes of these partitions by topic."""
    indexes_by_topic: dict[str, list[int]] = {}
    for topic, index in keys:
        indexes_by_topic.setdefault(topic, []).append(index)
    return indexes_by_topic


async def read_partitions(
    access: ClusterAccess, facts: ClusterFacts, topics: Collection[str] | None = None
) -> Iterator[PartitionState]:
    """Return the visible partitions of these topics, or of all. With the log, that needs no request.

    Raises ``ClientError``.
    """
    if not isinstance(facts.log, Unknown) and access.last_image is not None:
        return _iter_image_partitions(access.last_image, topics)
    addresses = [broker.address for broker in facts.brokers.values() if broker.address is not None]
    if not addresses:
        raise ClientError("no broker can be asked from here")
    async with access.connect(addresses[0]) as (connection, deadline):
        metadata = await read_metadata(connection, topics, deadline)
    return (
        PartitionState(
            topic.name or "",
            partition.partition_index,
            topic.topic_id,
            partition.replica_nodes,
            partition.leader_id,
            partition.isr_nodes,
            partition.leader_epoch,
        )
        for topic in metadata.topics
        for partition in topic.partitions
        if partition.replica_nodes
    )


def _iter_image_partitions(image: Image, names: Collection[str] | None) -> Iterator[PartitionState]:
    for topic in image.topics.all() if names is None else filter(None, map(image.topics.find, names)):
        for index, partition in topic.partitions.items():
            if partition.replicas:
                yield PartitionState(
                    topic.name,
                    index,
                    topic.topic_id,
                    partition.replicas,
                    partition.leader,
                    partition.isr,
                    partition.leader_epoch,
                )


async def read_end_offsets(
    connection: Connection, keys: Iterable[PartitionKey], deadline: float
) -> dict[PartitionKey, OffsetResult]:
    """Ask the leader of these partitions for their present ends. Raises ``ClientError``."""
    response = await list_offsets(connection, group_by_topic(keys), LATEST, deadline)
    return {
        PartitionKey(topic.name, end.partition_index): OffsetResult(end.error_code, end.offset, end.leader_epoch)
        for topic in response.topics
        for end in topic.partitions
    }


async def read_epoch_ends(
    connection: Connection, epochs: Mapping[PartitionKey, int], deadline: float
) -> dict[PartitionKey, EpochEndOffset]:
    """Ask the leader where each partition's log ends for this leader epoch. Raises ``ClientError``."""
    topics = [
        OffsetForLeaderTopic(
            topic=topic,
            partitions=[
                OffsetForLeaderPartition(partition=index, leader_epoch=epochs[PartitionKey(topic, index)])
                for index in indexes
            ],
        )
        for topic, indexes in group_by_topic(epochs).items()
    ]
    request = OffsetForLeaderEpochRequest(replica_id=CONSUMER_ID, topics=topics)
    response = await connection.read(request, OffsetForLeaderEpochResponse, deadline)
    return {PartitionKey(topic.topic, end.partition): end for topic in response.topics for end in topic.partitions}


async def elect_preferred(
    access: ClusterAccess, facts: ClusterFacts, keys: Sequence[PartitionKey]
) -> dict[PartitionKey, int]:
    """Let the preferred replicas of these partitions lead, and return each error code. Raises ``ClientError``."""
    error_codes = {}
    async with access.make_admin(facts) as admin:
        for start in range(0, len(keys), _ELECTIONS_PER_REQUEST):
            batch = group_by_topic(keys[start : start + _ELECTIONS_PER_REQUEST])
            topics = [TopicPartitions(topic=topic, partitions=indexes) for topic, indexes in batch.items()]
            request = ElectLeadersRequest(election_type=_PREFERRED_ELECTION, topic_partitions=topics)
            response = await admin.request(request, ElectLeadersResponse)
            for topic in response.replica_election_results:
                for result in topic.partition_result:
                    if result.error_code not in (ErrorCode.NONE, ErrorCode.ELECTION_NOT_NEEDED):
                        error_codes[PartitionKey(topic.topic, result.partition_id)] = result.error_code
    return error_codes
