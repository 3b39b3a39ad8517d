"""The effects of broker events and elections on partitions.

This module adapts the pending image for ``change_builder``. Every record of a batch is decided on the image as it was
before that batch.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import cache, partial
from itertools import islice
from typing import NamedTuple

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages import PartitionChangeRecord, PartitionRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, is_since
from mockcontroller.decisions.partitions import change_builder
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange, PartitionContext
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.state.node import NodeState

_MIGRATING_DIRECTORY = ZERO_UUID
"""The placeholder for the directory of a replica whose broker registered without directories."""
UNASSIGNED_DIRECTORY = uuid.UUID(int=1)
"""The placeholder for a directory that the broker has yet to choose."""
LOST_DIRECTORY = uuid.UUID(int=2)
"""The placeholder for a directory that the broker has lost."""

UNCLEAN_LEADER_ELECTION = "unclean.leader.election.enable"

_DIRECTORY_ASSIGNMENT_KEEPS_ELR = "4.3"
"""Before this release, a directory assignment ignores the ELR feature, which clears the partition's ELR."""

_REASSIGNMENT_TOLERATES_LAG = "4.3"
"""Before this release, a reassignment also waits until each replica that stays is in sync."""

BATCH_SIZE = 1000
"""An event that concerns more partitions is written in several batches."""

Predicate = Callable[[PartitionRecord], bool]


class TopicPartitionState(NamedTuple):
    """A partition, and the topic that it belongs to."""

    topic_id: uuid.UUID
    partition: PartitionRecord


def iter_partitions(node: NodeState, where: Predicate | None = None) -> Iterator[TopicPartitionState]:
    """Yield the partitions of the pending image that match the predicate, or all partitions without a predicate."""
    for topic in node.pending.topics.all():
        for partition in filter(where, topic.partitions.values()):
            yield TopicPartitionState(topic.topic_id, partition)


def find_partition(node: NodeState, topic: str, index: int) -> TopicPartitionState:
    """Look up a partition. Raises ``ApiError`` with UNKNOWN_TOPIC_OR_PARTITION (3) if it does not exist."""
    topic_id = node.pending.topics.id_of(topic)
    if topic_id is not None:
        partition = node.pending.topics.partitions(topic_id).get(index)
        if partition is not None:
            return TopicPartitionState(topic_id, partition)
    raise ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"there is no partition {index} of topic {topic}")


class PartitionChanges:
    """Builds the PartitionChangeRecords of one batch.

    ``gone`` names the brokers that leave every ISR with this batch, and so can't lead. ``back`` names a broker that is
    unfenced with this batch, and so can lead.
    """

    def __init__(self, node: NodeState, *, gone: int | Collection[int] | None = None, back: int | None = None) -> None:
        self._node = node
        self._leaving_ids: Collection[int]
        if isinstance(gone, int):
            self._leaving_ids = (gone,)
        else:
            self._leaving_ids = gone or ()

        online_directories: dict[int, frozenset[uuid.UUID]] = {}
        for broker in node.pending.brokers.values():
            is_active = broker.active or broker.broker_id == back
            if is_active and broker.broker_id not in self._leaving_ids:
                online_directories[broker.broker_id] = frozenset(broker.log_dirs)

        self._is_elr_enabled = node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
        self._needs_full_isr = not is_since(node.config.release, _REASSIGNMENT_TOLERATES_LAG)
        self._context = PartitionContext(
            may_lead=partial(_may_lead, online_directories),
            directory_of=partial(choose_directory, node),
            min_isr_of=cache(partial(_find_min_isr, node)),
            elr=self._is_elr_enabled,
            metadata_version=node.pending.features.metadata_version or 0,
        )
        self.election_of = cache(partial(_find_default_election, node))
        """Returns the default election type for a topic id."""

    def change(self, found: TopicPartitionState, wish: PartitionChange) -> PartitionChangeRecord | None:
        """Build the record that applies the change ``wish`` to the partition ``found``, as far as the rules allow.

        Returns ``None`` if nothing changes.
        """
        topic_id, partition = found
        context = self._context
        if wish.directories and not is_since(self._node.config.release, _DIRECTORY_ASSIGNMENT_KEEPS_ELR):
            context = context._replace(elr=False)
        return change_builder.build_change_record(
            partition, topic_id, wish, context, needs_full_isr=self._needs_full_isr
        )

    def build_records(
        self, concerned: Iterable[TopicPartitionState], *, crashed: bool = False, election: Election | None = None
    ) -> list[PartitionChangeRecord]:
        """Build the records that remove the leaving brokers from the ISR of these partitions and elect leaders.

        ``crashed`` means that the leaving broker may have lost data. An unclean shutdown is detected when a broker
        registers, so exactly one broker leaves in that case. ``election`` overrides each topic's default.
        """
        records = []
        for state in concerned:
            partition = state.partition
            isr = [replica for replica in partition.isr if replica not in self._leaving_ids]
            do_several_leave = not isr and len(partition.isr) > 1
            if do_several_leave and not self._is_elr_enabled and partition.leader in partition.isr:
                # If several brokers leave together, the leader counts as the last in-sync replica.
                isr = [partition.leader]
            crashed_id = min(self._leaving_ids) if crashed else None
            change = PartitionChange(isr=isr, crashed=crashed_id, election=election or self.election_of(state.topic_id))
            record = self.change(state, change)
            if record is not None:
                records.append(record)
        return records


def _may_lead(
    online_directories: Mapping[int, frozenset[uuid.UUID]], partition: PartitionRecord, broker_id: int
) -> bool:
    """Return whether a broker may lead the partition, given the directories of each broker that can lead any.

    A broker that registered before JBOD support has no directories.
    """
    online = online_directories.get(broker_id)
    return online is not None and has_online_directory(partition, broker_id, online)


def has_online_directory(partition: PartitionRecord, broker_id: int, online: Collection[uuid.UUID]) -> bool:
    """Return whether the broker can read its replica of the partition, given the broker's online directories."""
    # The partition has no directories before JBOD support, so the lists may differ in length.
    for replica, directory in zip(partition.replicas, partition.directories, strict=False):
        if replica == broker_id:
            return is_directory_online(directory, online)
    return True


def is_directory_online(directory: uuid.UUID, online: Collection[uuid.UUID]) -> bool:
    """Return whether a directory or placeholder counts as readable at a broker with these online directories."""
    if directory in online or directory in (_MIGRATING_DIRECTORY, UNASSIGNED_DIRECTORY):
        return True
    # A broker that registered without directories can read every replica that is not marked as lost.
    return not online and directory != LOST_DIRECTORY


class PartitionEvent(NamedTuple):
    """An event that changes partitions, such as the fencing of a broker or an election."""

    concerns: Predicate
    """Matches the partitions that the event may change."""
    remains: Predicate | None = None
    """Matches the partitions that must still change after ``bulk_changes`` has applied a large event."""
    gone: Collection[int] = ()
    """The brokers that leave the ISR."""
    back: int | None = None
    """The broker that is unfenced."""
    crashed: bool = False
    """Whether the leaving broker may have lost data."""
    election: Election | None = None
    """The election type, or ``None`` for each topic's default."""

    @classmethod
    def leaving(cls, *broker_ids: int, crashed: bool = False) -> PartitionEvent:
        """Create the event in which brokers leave every ISR.

        A broker that ``crashed`` may have lost data, so it also leaves every ELR.
        """
        leaving_ids = frozenset(broker_ids)

        def concerns(partition: PartitionRecord) -> bool:
            if not leaving_ids.isdisjoint(partition.isr):
                return True
            return crashed and not leaving_ids.isdisjoint(partition.eligible_leader_replicas or ())

        def remains(partition: PartitionRecord) -> bool:
            # Without ELR, a leaderless partition keeps its last in-sync replica, so it would match forever.
            keeps_last_replica = partition.leader == NO_LEADER and len(partition.isr) == 1
            return not keeps_last_replica and concerns(partition)

        return cls(concerns, remains, gone=leaving_ids, crashed=crashed)

    @classmethod
    def returning(cls, broker_id: int) -> PartitionEvent:
        """Create the event in which a broker is unfenced, and takes over the leaderless partitions that it may lead."""

        def concerns(partition: PartitionRecord) -> bool:
            return partition.leader == NO_LEADER

        def remains(partition: PartitionRecord) -> bool:
            if partition.leader != NO_LEADER:
                return False
            candidates = partition.isr or partition.eligible_leader_replicas or partition.last_known_elr or ()
            return broker_id in candidates

        return cls(concerns, remains, back=broker_id)

    @classmethod
    def directories_offline(cls, broker_id: int, lost: Collection[uuid.UUID]) -> PartitionEvent:
        """Create the event in which a broker leaves the ISR of the partitions in its failed log directories."""

        def concerns(partition: PartitionRecord) -> bool:
            return broker_id in partition.replicas and any(directory in lost for directory in partition.directories)

        def remains(partition: PartitionRecord) -> bool:
            return broker_id in partition.isr and concerns(partition)

        return cls(concerns, remains, gone=(broker_id,))

    @classmethod
    def preferred_election(cls, node: NodeState) -> PartitionEvent:
        """Create the event that makes each preferred replica the leader, where that is possible.

        ``node`` is unused. It gives this method the same signature as `unclean_election`.
        """

        def concerns(partition: PartitionRecord) -> bool:
            return partition.replicas[:1] != [partition.leader]

        return cls(concerns, election=Election.PREFERRED)

    @classmethod
    def unclean_election(cls, node: NodeState) -> PartitionEvent:
        """Create the event that elects any live replica for each leaderless partition whose topic allows that."""
        election_of = cache(partial(_find_default_election, node))

        def concerns(partition: PartitionRecord) -> bool:
            return partition.leader == NO_LEADER and election_of(partition.topic_id) is Election.UNCLEAN

        return cls(concerns)

    def is_large(self, node: NodeState) -> bool:
        """Return whether the event concerns more partitions than one batch holds."""
        beyond_first_batch = islice(iter_partitions(node, self.concerns), BATCH_SIZE, None)
        return any(beyond_first_batch)

    def build_records(
        self, node: NodeState, concerned: Iterable[TopicPartitionState] | None = None
    ) -> list[PartitionChangeRecord]:
        """Build the event's records for these partitions, or by default for all partitions that it concerns."""
        if concerned is None:
            concerned = list(islice(iter_partitions(node, self.concerns), BATCH_SIZE + 1))
            if len(concerned) > BATCH_SIZE:
                # ``bulk_changes`` has already applied most of a large event.
                concerned = iter_partitions(node, self.remains or self.concerns)
        changes = PartitionChanges(node, gone=self.gone, back=self.back)
        return changes.build_records(concerned, crashed=self.crashed, election=self.election)


def is_leader(node: NodeState, broker_id: int) -> bool:
    """Return whether the broker leads any partition."""
    return any(iter_partitions(node, lambda partition: partition.leader == broker_id))


def handle_broker_fenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    """Build the records that remove a broker from every ISR."""
    return PartitionEvent.leaving(broker_id).build_records(node)


def handle_broker_unfenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    """Build the records that give leaderless partitions a leader when a broker is unfenced."""
    return PartitionEvent.returning(broker_id).build_records(node)


def handle_directories_offline(
    node: NodeState, broker_id: int, lost: Collection[uuid.UUID]
) -> list[PartitionChangeRecord]:
    """Build the records that remove a broker from the ISR of the partitions in its failed directories."""
    return PartitionEvent.directories_offline(broker_id, lost).build_records(node)


def elect_preferred(node: NodeState) -> list[PartitionChangeRecord]:
    """Build the records of a preferred leader election for all partitions."""
    return PartitionEvent.preferred_election(node).build_records(node)


def choose_directory(node: NodeState, broker_id: int) -> uuid.UUID:
    """Return the directory for a new replica on a broker. A broker with several directories chooses one itself."""
    broker = node.pending.brokers.get(broker_id)
    if broker is None or len(broker.log_dirs) > 1:
        return UNASSIGNED_DIRECTORY
    return broker.log_dirs[0] if broker.log_dirs else _MIGRATING_DIRECTORY


def _find_default_election(node: NodeState, topic_id: uuid.UUID) -> Election:
    # Kafka accepts a value with surrounding spaces, but does not trim it here, so it means false.
    allows_unclean = _find_dynamic_config(node, topic_id, UNCLEAN_LEADER_ELECTION).lower() == "true"
    return Election.UNCLEAN if allows_unclean else Election.ONLINE


def _find_min_isr(node: NodeState, topic_id: uuid.UUID) -> int:
    """Return the topic's min.insync.replicas, capped at the number of replicas of its first partition."""
    first_partition = next(iter(node.pending.topics.partitions(topic_id).values()))
    text = _find_dynamic_config(node, topic_id, MIN_INSYNC_REPLICAS) or node.config.configs.min_insync_replicas
    min_isr = whole_number(text, bits=32)
    if min_isr is None:
        # A controller does not validate the cluster default, so the value may not be a number.
        min_isr = 1
    return min(min_isr, len(first_partition.replicas))


def _find_dynamic_config(node: NodeState, topic_id: uuid.UUID, name: str) -> str:
    """Return the topic's value of a config, or else the cluster-wide value, or else an empty string."""
    configs = node.pending.configs
    topic = Resource(ConfigResourceType.TOPIC, node.pending.topics[topic_id])
    cluster_value = configs.get_values(ALL_BROKERS).get(name, "")
    return configs.get_values(topic).get(name, cluster_value)
