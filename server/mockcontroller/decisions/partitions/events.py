"""The effects of broker events and elections on partitions.

This adapts the pending image for ``change_builder``. A batch is decided on the image as it was before that batch.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cache, partial
from itertools import islice
from typing import NamedTuple

from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import PartitionChangeRecord, PartitionRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, is_since
from mockcontroller.decisions.partitions import change_builder
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange, PartitionContext
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.options.configs import MIN_INSYNC_REPLICAS
from mockcontroller.state.node import NodeState

UNASSIGNED_DIRECTORY, LOST_DIRECTORY = uuid.UUID(int=1), uuid.UUID(int=2)
"""Placeholders for a directory that the broker has yet to choose, and for one that it has lost."""

UNCLEAN_LEADER_ELECTION = "unclean.leader.election.enable"


BATCH_SIZE = 1000
"""An event that concerns more partitions is written in several batches."""

Predicate = Callable[[PartitionRecord], bool]


class TopicPartitionState(NamedTuple):
    """A partition, and the topic that it belongs to."""

    topic_id: uuid.UUID
    partition: PartitionRecord


def iter_partitions(node: NodeState, where: Predicate | None = None) -> Iterator[TopicPartitionState]:
    """The partitions of the pending image that match the predicate."""
    for topic in node.pending.topics.all():
        for partition in filter(where, topic.partitions.values()):
            yield TopicPartitionState(topic.topic_id, partition)


def find_partition(node: NodeState, topic: str, index: int) -> TopicPartitionState:
    """The partition. Raises ``ApiError`` with UNKNOWN_TOPIC_OR_PARTITION (3) if there is none."""
    topic_id = node.pending.topics.id_of(topic)
    partition = None if topic_id is None else node.pending.topics.partitions(topic_id).get(index)
    if topic_id is None or partition is None:
        raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no partition {index} of topic {topic}")
    return TopicPartitionState(topic_id, partition)


class PartitionChanges:
    """Makes the records for one batch.

    Once it is written, the broker ``gone`` is in no ISR and can't lead any more, and the broker ``back`` can lead.
    """

    def __init__(self, node: NodeState, *, gone: int | Collection[int] | None = None, back: int | None = None) -> None:
        self._node = node
        self._gone = (gone,) if isinstance(gone, int) else gone or ()
        active = [broker for broker in node.pending.brokers.values() if broker.active or broker.broker_id == back]
        # A broker that registered before JBOD support has no directories.
        self._directories = {
            broker.broker_id: frozenset(broker.log_dirs) for broker in active if broker.broker_id not in self._gone
        }
        self._elr = node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
        self._min_isr = cache(partial(_min_isr, node))
        self.election_of = cache(partial(_election_of, node))
        """The default election type, by topic id."""

    def change(self, found: TopicPartitionState, wish: PartitionChange) -> PartitionChangeRecord | None:
        """The record that applies the change as far as the rules allow, or ``None`` if nothing changes."""
        around = PartitionContext(
            partial(self._may_lead, found.partition),
            partial(choose_directory, self._node),
            self._min_isr(found.topic_id),
            # Before Kafka 4.3, a directory assignment ignores the feature, which clears the partition's ELR.
            self._elr and (not wish.directories or is_since(self._node.config.release, "4.3")),
            self._node.pending.features.metadata_version or 0,
        )
        return change_builder.build_change_record(found.partition, found.topic_id, wish, around)

    def of(
        self, concerned: Iterable[TopicPartitionState], *, crashed: bool = False, election: Election | None = None
    ) -> list[PartitionChangeRecord]:
        """The records for these partitions. ``crashed`` means that the leaving broker may have lost data."""
        records = []
        for found in concerned:
            old = found.partition
            isr = [replica for replica in old.isr if replica not in self._gone]
            if not isr and not self._elr and old.leader in old.isr:
                # Of several brokers that leave together, the leader is the last one in sync.
                isr = [old.leader]
            change = PartitionChange(
                isr=isr,
                crashed=min(self._gone) if crashed else None,
                election=election or self.election_of(found.topic_id),
            )
            record = self.change(found, change)
            if record is not None:
                records.append(record)
        return records

    def _may_lead(self, partition: PartitionRecord, broker_id: int) -> bool:
        online = self._directories.get(broker_id)
        return online is not None and has_online_directory(partition, broker_id, online)


def has_online_directory(partition: PartitionRecord, broker_id: int, online: Collection[uuid.UUID]) -> bool:
    """Whether the broker, whose directories are ``online``, can read its replica of the partition."""
    directory = dict(zip(partition.replicas, partition.directories, strict=False)).get(broker_id)
    if directory in online or directory is None:
        return True
    return directory in (ZERO_UUID, UNASSIGNED_DIRECTORY) or (not online and directory != LOST_DIRECTORY)


class PartitionEvent(NamedTuple):
    """An event that changes the partitions that it ``concerns``.

    ``remains`` matches the partitions that must still change after ``bulk_changes`` has applied a large event.
    """

    concerns: Predicate
    remains: Predicate | None = None
    gone: Collection[int] = ()
    back: int | None = None
    crashed: bool = False
    election: Election | None = None

    @classmethod
    def leaving(cls, *broker_ids: int, crashed: bool = False) -> PartitionEvent:
        """Brokers leave every ISR. One that ``crashed`` may have lost data, so it also leaves every ELR."""
        gone = frozenset(broker_ids)

        def concerns(partition: PartitionRecord) -> bool:
            return not gone.isdisjoint(partition.isr) or (
                crashed and not gone.isdisjoint(partition.eligible_leader_replicas or ())
            )

        def remains(partition: PartitionRecord) -> bool:
            return (partition.leader != NO_LEADER or len(partition.isr) != 1) and concerns(partition)

        return cls(concerns, remains, gone, crashed=crashed)

    @classmethod
    def returning(cls, broker_id: int) -> PartitionEvent:
        """A broker is unfenced, and leads the leaderless partitions that it may lead."""

        def remains(partition: PartitionRecord) -> bool:
            return partition.leader == NO_LEADER and broker_id in (
                partition.isr or partition.eligible_leader_replicas or partition.last_known_elr or ()
            )

        return cls(lambda partition: partition.leader == NO_LEADER, remains, back=broker_id)

    @classmethod
    def directories_offline(cls, broker_id: int, lost: Collection[uuid.UUID]) -> PartitionEvent:
        """A broker leaves the ISR of the partitions in its failed log directories."""

        def concerns(partition: PartitionRecord) -> bool:
            return broker_id in partition.replicas and any(directory in lost for directory in partition.directories)

        return cls(concerns, lambda partition: broker_id in partition.isr and concerns(partition), (broker_id,))

    @classmethod
    def preferred_election(cls, node: NodeState) -> PartitionEvent:
        """Preferred replicas lead where they can."""
        return cls(lambda partition: partition.replicas[:1] != [partition.leader], election=Election.PREFERRED)

    @classmethod
    def unclean_election(cls, node: NodeState) -> PartitionEvent:
        """Any live replica leads a leaderless partition, if its topic allows that."""
        election_of = cache(partial(_election_of, node))
        return cls(
            lambda partition: partition.leader == NO_LEADER and election_of(partition.topic_id) is Election.UNCLEAN
        )

    def is_large(self, node: NodeState) -> bool:
        """Whether it concerns more partitions than one batch holds."""
        return any(islice(iter_partitions(node, self.concerns), BATCH_SIZE, None))

    def build_records(
        self, node: NodeState, concerned: Iterable[TopicPartitionState] | None = None
    ) -> list[PartitionChangeRecord]:
        """The changes of these partitions, or by default of all."""
        if concerned is None:
            concerned = list(islice(iter_partitions(node, self.concerns), BATCH_SIZE + 1))
            if len(concerned) > BATCH_SIZE:
                concerned = iter_partitions(node, self.remains or self.concerns)
        changes = PartitionChanges(node, gone=self.gone, back=self.back)
        return changes.of(concerned, crashed=self.crashed, election=self.election)


def is_leader(node: NodeState, broker_id: int) -> bool:
    """Whether the broker leads a partition."""
    return any(iter_partitions(node, lambda partition: partition.leader == broker_id))


def handle_broker_fenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    return PartitionEvent.leaving(broker_id).build_records(node)


def handle_broker_unfenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    return PartitionEvent.returning(broker_id).build_records(node)


def handle_unclean_shutdown(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    return PartitionEvent.leaving(broker_id, crashed=True).build_records(node)


def handle_directories_offline(
    node: NodeState, broker_id: int, lost: Collection[uuid.UUID]
) -> list[PartitionChangeRecord]:
    return PartitionEvent.directories_offline(broker_id, lost).build_records(node)


def elect_preferred(node: NodeState) -> list[PartitionChangeRecord]:
    return PartitionEvent.preferred_election(node).build_records(node)


def elect_unclean(node: NodeState) -> list[PartitionChangeRecord]:
    return PartitionEvent.unclean_election(node).build_records(node)


def choose_directory(node: NodeState, broker_id: int) -> uuid.UUID:
    """The directory for a new replica on a broker. If the broker has several, it is left to the broker."""
    broker = node.pending.brokers.get(broker_id)
    if broker is None or len(broker.log_dirs) > 1:
        return UNASSIGNED_DIRECTORY
    return broker.log_dirs[0] if broker.log_dirs else ZERO_UUID


def _election_of(node: NodeState, topic_id: uuid.UUID) -> Election:
    return Election.UNCLEAN if _setting(node, topic_id, UNCLEAN_LEADER_ELECTION).lower() == "true" else Election.ONLINE


def _min_isr(node: NodeState, topic_id: uuid.UUID) -> int:
    first = next(iter(node.pending.topics.partitions(topic_id).values()))
    text = _setting(node, topic_id, MIN_INSYNC_REPLICAS) or node.config.configs.min_insync_replicas
    # A controller does not validate the cluster default.
    wanted = whole_number(text, 32)
    return min(1 if wanted is None else wanted, len(first.replicas))


def _setting(node: NodeState, topic_id: uuid.UUID, name: str) -> str:
    """The value that was set for the topic, or else for all brokers. Empty if there is none."""
    configs = node.pending.configs
    topic = Resource(ConfigResourceType.TOPIC, node.pending.topics[topic_id])
    return configs.get(topic, {}).get(name, configs.get(ALL_BROKERS, {}).get(name, ""))
