"""What happens to partitions when brokers come and go, or when somebody asks for a change.

Here the pending image of a node becomes what ``partition_rules`` decide by. Records are made for one batch at a time,
and decided on the image as it is before that batch.
"""

from __future__ import annotations

import uuid
from collections.abc import Collection, Iterable, Iterator
from functools import cache, partial
from typing import NamedTuple

from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import PartitionChangeRecord, PartitionRecord
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from mockcontroller.decisions.partitions import change_builder
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, Election, PartitionChange, PartitionContext
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.state.node import NodeState

UNASSIGNED_DIRECTORY, LOST_DIRECTORY = uuid.UUID(int=1), uuid.UUID(int=2)
"""These stand for a directory that the broker is still to choose, and for one that it no longer has."""

UNCLEAN_LEADER_ELECTION = "unclean.leader.election.enable"


class TopicPartitionState(NamedTuple):
    """A partition, and the topic that it belongs to."""

    topic_id: uuid.UUID
    partition: PartitionRecord


def iter_partitions(node: NodeState) -> Iterator[TopicPartitionState]:
    """Every partition of the pending image."""
    topics = node.pending.topics
    return (
        TopicPartitionState(topic_id, partition)
        for topic_id in topics
        for partition in topics.partitions(topic_id).values()
    )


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

    def __init__(self, node: NodeState, *, gone: int | None = None, back: int | None = None) -> None:
        self._node = node
        self._gone = gone
        active = [broker for broker in node.pending.brokers.values() if broker.active or broker.broker_id == back]
        # A broker that registered before directories counted has told none.
        self._directories = {
            broker.broker_id: frozenset(broker.log_dirs) for broker in active if broker.broker_id != gone
        }
        self._elr = node.pending.features.get(ELIGIBLE_LEADER_REPLICAS_VERSION, 0) > 0
        self._min_isr = cache(partial(_min_isr, node))
        self.election_of = cache(partial(_election_of, node))
        """How the leaders of a topic are elected, by its id, when nobody asks for another election."""

    def change(self, found: TopicPartitionState, wish: PartitionChange) -> PartitionChangeRecord | None:
        """The record that fulfils the wish as far as the rules allow. ``None`` if nothing changes."""
        around = PartitionContext(
            partial(self._may_lead, found.partition),
            partial(choose_directory, self._node),
            self._min_isr(found.topic_id),
            self._elr,
            self._node.pending.features.metadata_version or 0,
        )
        return change_builder.build_change_record(found.partition, found.topic_id, wish, around)

    def of(
        self, concerned: Iterable[TopicPartitionState], *, crashed: bool = False, election: Election | None = None
    ) -> list[PartitionChangeRecord]:
        """The records for these partitions. ``crashed`` says that the broker which is gone may have lost something."""
        records = []
        for found in concerned:
            wish = PartitionChange(
                isr=[replica for replica in found.partition.isr if replica != self._gone],
                crashed=self._gone if crashed else None,
                election=election or self.election_of(found.topic_id),
            )
            record = self.change(found, wish)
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


def is_leader(node: NodeState, broker_id: int) -> bool:
    """Whether the broker leads a partition."""
    return any(state.partition.leader == broker_id for state in iter_partitions(node))


def handle_broker_fenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    """Other brokers lead, and the broker is in no ISR any more."""
    return PartitionChanges(node, gone=broker_id).of(
        state for state in iter_partitions(node) if broker_id in state.partition.isr
    )


def handle_broker_unfenced(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    """Partitions without a leader get one, if the broker may lead them."""
    return PartitionChanges(node, back=broker_id).of(_leaderless(node))


def handle_unclean_shutdown(node: NodeState, broker_id: int) -> list[PartitionChangeRecord]:
    """The broker may have lost the end of its logs, so it is no eligible leader replica any more."""
    concerned = (
        state
        for state in iter_partitions(node)
        if broker_id in state.partition.isr or broker_id in (state.partition.eligible_leader_replicas or ())
    )
    return PartitionChanges(node, gone=broker_id).of(concerned, crashed=True)


def handle_directories_offline(
    node: NodeState, broker_id: int, lost: Collection[uuid.UUID]
) -> list[PartitionChangeRecord]:
    """The broker can't read these directories any more, so others lead what is in them."""
    concerned = (
        state for state in iter_partitions(node) if any(directory in lost for directory in state.partition.directories)
    )
    return PartitionChanges(node, gone=broker_id).of(concerned)


def elect_preferred(node: NodeState) -> list[PartitionChangeRecord]:
    """First replicas lead where they can."""
    concerned = (state for state in iter_partitions(node) if state.partition.replicas[:1] != [state.partition.leader])
    return PartitionChanges(node).of(concerned, election=Election.PREFERRED)


def elect_unclean(node: NodeState) -> list[PartitionChangeRecord]:
    """Some replica that lives leads where nobody does, if the topic allows that."""
    changes = PartitionChanges(node)
    return changes.of(state for state in _leaderless(node) if changes.election_of(state.topic_id) is Election.UNCLEAN)


def _leaderless(node: NodeState) -> Iterator[TopicPartitionState]:
    return (state for state in iter_partitions(node) if state.partition.leader == NO_LEADER)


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
    # A controller takes any text for the default of all brokers.
    wanted = whole_number(_setting(node, topic_id, MIN_INSYNC_REPLICAS), 32)
    return min(1 if wanted is None else wanted, len(first.replicas))


def _setting(node: NodeState, topic_id: uuid.UUID, name: str) -> str:
    """The value that was set for the topic, or else for all brokers. Empty if there is none."""
    configs = node.pending.configs
    topic = Resource(ConfigResourceType.TOPIC, node.pending.topics[topic_id])
    return configs.get(topic, {}).get(name, configs.get(ALL_BROKERS, {}).get(name, ""))
