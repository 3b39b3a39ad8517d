"""Observes the outages that clients of a simulated cluster would notice, without using the planner's code."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import NamedTuple

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import NoOpRecord, PartitionRecord
from kafkaproto.protocol.releases import KRAFT_VERSION
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.image import Image
from tests.property.upgrades.simulation import SimulatedCluster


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
KINDS = {Availability.OFFLINE: "offline", Availability.UNDER_MIN_ISR: "under-min-isr"}


class Observation(NamedTuple):
    """Whether the quorum commits, and the availability of each partition by topic and index."""

    commits: bool
    partitions: Mapping[tuple[str, int], Availability]

    @property
    def outages(self) -> set[Outage]:
        outages = {Outage(KINDS[state], topic) for (topic, _), state in self.partitions.items() if state in KINDS}
        return outages if self.commits else outages | {QUORUM_OUTAGE}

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
    return Observation(cluster.raft.high_watermark > end_offset, partitions)


def _find_availability(cluster: SimulatedCluster, topic: str, partition: PartitionRecord) -> Availability:
    # Without a controller nothing fences a stopped broker. That is the quorum's outage, so only live replicas count.
    in_sync = [replica for replica in partition.isr if replica in cluster.processes]
    if not in_sync or (cluster.leader is not None and partition.leader not in in_sync):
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
        or read_min_isr(image, ConfigResourceType.BROKER, "")
        or 1
    )


def read_min_isr(image: Image, resource_type: ConfigResourceType, name: str) -> int | None:
    value = image.configs.get(Resource(resource_type, name), {}).get("min.insync.replicas")
    return None if value is None else int(value)


def find_only_copies(image: Image, broker_ids: frozenset[int]) -> set[str]:
    """The topics with a partition whose acknowledged records are all only on these brokers."""
    return {
        topic
        for topic, partition in iter_partitions(image)
        if {*partition.isr, *(partition.eligible_leader_replicas or ())} <= broker_ids
    }


def read_levels(image: Image) -> dict[str, int]:
    return {**image.features, KRAFT_VERSION: image.quorum.kraft_version}


def list_unsupported_levels(cluster: SimulatedCluster) -> list[str]:
    """The finalized levels at which a running node would exit. The mock's nodes keep running."""
    unsupported = []
    for node_id, process in cluster.processes.items():
        ranges = process.controller.config.facts.feature_ranges()
        for feature, level in read_levels(cluster.image).items():
            lowest, highest = ranges.get(feature, (0, 0))
            if not lowest <= level <= highest:
                unsupported.append(f"node {node_id} does not support {feature}={level}")
    return unsupported


def list_visible_voters(cluster: SimulatedCluster) -> set[int]:
    """The ids that a running voter counts as voters, or has in its controller.quorum.voters."""
    voter_ids = set()
    for node_id, process in cluster.processes.items():
        if node_id in process.controller.state.voter_ids:
            voter_ids.update(process.controller.state.voter_ids, cluster.nodes[node_id].voter_list)
    return voter_ids


class Membership(NamedTuple):
    """The ids that a plan could remove."""

    voters: frozenset[int]
    """The recorded voters, and those in any remaining controller's list."""
    brokers: frozenset[int]
    replicas: frozenset[int]
    counted_controllers: frozenset[int]
    """The controllers that are registered and not decommissioned."""


def read_membership(cluster: SimulatedCluster) -> Membership:
    image = cluster.image
    voters = {voter.voter_id for voter in image.quorum.recorded_voters}
    for node in cluster.nodes.values():
        if node.is_controller and node.node_id not in cluster.spec.gone:
            voters.update(node.voter_list)
    return Membership(
        voters=frozenset(voters),
        brokers=frozenset(image.brokers),
        replicas=frozenset(replica for _, partition in iter_partitions(image) for replica in partition.replicas),
        counted_controllers=frozenset(
            node_id for node_id, entry in image.registrations.items() if not entry.decommissioned
        ),
    )
