"""Arguments and results of the calls about topics."""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic


@dataclass(frozen=True, slots=True)
class NewTopic:
    """A topic to create.

    ``num_partitions`` and ``replication_factor`` take the cluster's default if they are ``None``. ``assignments`` lists
    the broker ids of each partition, and replaces both counts. The repr omits ``configs``, since a plugin's config may
    be secret.
    """

    name: str
    num_partitions: int | None = None
    replication_factor: int | None = None
    configs: Mapping[str, str | int | float | bool] = field(default_factory=dict, repr=False)
    assignments: Sequence[Sequence[int]] = ()


@dataclass(frozen=True, slots=True)
class PartitionDescription:
    """A partition of a topic. The replicas are broker ids, and ``leader`` is ``None`` if there is no leader."""

    index: int
    leader: int | None
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    offline_replicas: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class TopicDescription:
    """A topic as one broker sees it, with its partitions in order."""

    name: str
    topic_id: uuid.UUID
    is_internal: bool
    partitions: tuple[PartitionDescription, ...]


def convert_topic(name: str, topic: MetadataResponseTopic) -> TopicDescription:
    """Convert a topic of a Metadata response. The topic must not have an error."""
    partitions = sorted(map(_convert_partition, topic.partitions), key=lambda partition: partition.index)
    return TopicDescription(name, topic.topic_id, topic.is_internal, tuple(partitions))


def _convert_partition(partition: MetadataResponsePartition) -> PartitionDescription:
    leader = partition.leader_id if partition.leader_id >= 0 else None
    return PartitionDescription(
        index=partition.partition_index,
        leader=leader,
        leader_epoch=partition.leader_epoch,
        replicas=tuple(partition.replica_nodes),
        isr=tuple(partition.isr_nodes),
        offline_replicas=tuple(partition.offline_replicas),
    )
