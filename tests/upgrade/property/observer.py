"""Observes the outages that clients of a simulated cluster would notice, without using the planner's code."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import NoOpRecord, PartitionRecord
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, release_facts
from tests.upgrade.property.simulation import ALL_BROKERS, SimulatedCluster

DEFAULT_MIN_ISR = 1
"""Kafka's default for min.insync.replicas."""
_DISABLED_ONLY = (0, 0)
"""The range of levels that a node supports for a feature that it does not know."""


class Availability(IntEnum):
    """The states of a partition, from worst to best."""

    OFFLINE = 0
    UNDER_MIN_ISR = 1
    WRITABLE = 2


class Outage(NamedTuple):
    """An outage of a topic, or of the quorum. ``kind`` is as in a report's JSON."""

    kind: str
    topic: str | None = None


QUORUM_OUTAGE = Outage("quorum")


class Observation(NamedTuple):
    """Whether the quorum commits, and the availability of each partition by topic and index."""

    commits: bool
    partitions: Mapping[tuple[str, int], Availability]

    @property
    def outages(self) -> set[Outage]:
        outages = set()
        if not self.commits:
            outages.add(QUORUM_OUTAGE)
        for (topic, _), availability in self.partitions.items():
            if availability is Availability.OFFLINE:
                outages.add(Outage("offline", topic))
            elif availability is Availability.UNDER_MIN_ISR:
                outages.add(Outage("under-min-isr", topic))
        return outages

    def find_new_outages(self, before: Observation) -> set[Outage]:
        """Return the outages that have begun or worsened since ``before``."""
        worse = {key: state for key, state in self.partitions.items() if state < before.partitions[key]}
        lost_quorum = before.commits and not self.commits
        return Observation(commits=not lost_quorum, partitions=worse).outages


def iter_partitions(image: Image) -> Iterator[tuple[str, PartitionRecord]]:
    for topic in image.topics.all():
        for partition in topic.partitions.values():
            yield topic.name, partition


async def observe(cluster: SimulatedCluster) -> Observation:
    """Let the cluster settle, then try a write and look at each partition."""
    await cluster.settle()
    end_offset = cluster.raft.high_watermark
    if cluster.leader is not None:
        await cluster.write(NoOpRecord())
    partitions = {
        (topic, partition.partition_id): _find_availability(cluster, topic, partition)
        for topic, partition in iter_partitions(cluster.image)
    }
    return Observation(commits=cluster.raft.high_watermark > end_offset, partitions=partitions)


def _find_availability(cluster: SimulatedCluster, topic: str, partition: PartitionRecord) -> Availability:
    # Without a controller nothing fences a stopped broker. That is the quorum's outage, so only live replicas count.
    in_sync = [replica for replica in partition.isr if replica in cluster.processes]
    if not in_sync:
        return Availability.OFFLINE
    if cluster.leader is not None and partition.leader not in in_sync:
        return Availability.OFFLINE
    leader_id = partition.leader if partition.leader in in_sync else in_sync[0]
    # Kafka caps the minimum at the number of replicas.
    required = min(_find_min_isr(cluster.image, topic, leader_id), len(partition.replicas))
    return Availability.WRITABLE if len(in_sync) >= required else Availability.UNDER_MIN_ISR


def _find_min_isr(image: Image, topic: str, leader_id: int) -> int:
    """The min.insync.replicas that this leader applies to the topic."""
    return (
        read_min_isr(image, ConfigResourceType.TOPIC, topic)
        or read_min_isr(image, ConfigResourceType.BROKER, str(leader_id))
        or read_min_isr(image, ConfigResourceType.BROKER, ALL_BROKERS)
        or DEFAULT_MIN_ISR
    )


def read_min_isr(image: Image, resource_type: ConfigResourceType, name: str) -> int | None:
    value = image.configs.get(Resource(resource_type, name), {}).get("min.insync.replicas")
    return None if value is None else int(value)


def is_ending_outage(cluster: SimulatedCluster, node_id: int, observation: Observation) -> bool:
    """Return whether the node has a replica that is catching up with an ISR below the minimum."""
    return any(
        observation.partitions[topic, partition.partition_id] is Availability.UNDER_MIN_ISR
        for topic, partition in iter_partitions(cluster.image)
        if node_id in partition.replicas and node_id not in partition.isr
    )


def has_unlisted_successor(cluster: SimulatedCluster, node_id: int) -> bool:
    """Return whether the node leads a static quorum, and another node's voter list lacks a possible next leader.

    A real node would not find that leader, while a mock node does.
    """
    if node_id != cluster.raft.leader_id or cluster.image.quorum.kraft_version > 0:
        return False
    remaining_ids = cluster.processes.keys() - {node_id}
    successor_ids = remaining_ids.intersection(cluster.nodes[node_id].voter_list)
    return any(successor_ids.difference(cluster.nodes[other_id].voter_list) for other_id in remaining_ids)


def has_target_level(cluster: SimulatedCluster) -> bool:
    target_version = release_facts(cluster.spec.target).latest_production_metadata_version
    return cluster.image.features[METADATA_VERSION] == target_version.level


def list_unsupported_levels(cluster: SimulatedCluster) -> list[str]:
    """List the finalized levels that would be an outage on Kafka: a real node exits, while a mock node runs on."""
    image = cluster.image
    levels = {**image.features, KRAFT_VERSION: image.quorum.kraft_version}
    unsupported = []
    for node_id, process in cluster.processes.items():
        ranges = process.controller.config.facts.feature_ranges()
        for feature, level in levels.items():
            lowest, highest = ranges.get(feature, _DISABLED_ONLY)
            if not lowest <= level <= highest:
                unsupported.append(f"node {node_id} does not support {feature}={level}")
    return unsupported
