"""Topics and their partitions.

They come from TopicRecord (2), PartitionRecord (3), PartitionChangeRecord (5), RemoveTopicRecord (9) and ClearElrRecord
(28). ``decisions/partition_rules`` says how they change.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, ClassVar

from kafkaproto import messages
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL, ELIGIBLE_LEADER_REPLICAS_LEVEL
from mockcontroller.metadata.keyed_records import drop_unknown_tags
from mockcontroller.metadata.section import ImageSection

if TYPE_CHECKING:
    from kafkaproto.messages import (
        ClearElrRecord,
        PartitionChangeRecord,
        PartitionRecord,
        RemoveTopicRecord,
        TopicRecord,
    )

NO_LEADER_CHANGE = -2
NO_RECOVERY_STATE_CHANGE = -1


class Topics(ImageSection, Mapping[uuid.UUID, str]):
    """Names by topic id, in the order of creation. The record of a partition may be replaced, but never changes."""

    def __init__(self) -> None:
        self._names: dict[uuid.UUID, str] = {}
        self._ids: dict[str, uuid.UUID] = {}
        # By the numbers of the topic ids, since Python hashes and compares numbers much faster than UUIDs.
        self._partitions: dict[int, dict[int, PartitionRecord]] = {}

    def __getitem__(self, topic_id: uuid.UUID) -> str:
        return self._names[topic_id]

    def __iter__(self) -> Iterator[uuid.UUID]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def id_of(self, name: str) -> uuid.UUID | None:
        """The topic of that name. ``None`` if there is none."""
        return self._ids.get(name)

    def names(self) -> Iterator[str]:
        """All names, in no particular order."""
        return iter(self._ids)

    def partitions(self, topic_id: uuid.UUID) -> Mapping[int, PartitionRecord]:
        """The state of each partition by its index, as a record that must not be changed."""
        return self._partitions.get(topic_id.int, {})

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Topics):
            return NotImplemented
        return self._names == other._names and self._partitions == other._partitions

    __hash__ = None  # type: ignore[assignment]

    def add_topic(self, record: TopicRecord) -> None:
        """Replay the record."""
        self._names[record.topic_id] = record.name
        self._ids[record.name] = record.topic_id
        self._partitions.setdefault(record.topic_id.int, {})

    def remove_topic(self, record: RemoveTopicRecord) -> str | None:
        """Replay the record. Returns the name that the topic had."""
        self._partitions.pop(record.topic_id.int, None)
        name = self._names.pop(record.topic_id, None)
        if name is not None and self._ids.get(name) == record.topic_id:
            del self._ids[name]
        return name

    def set_partition(self, record: PartitionRecord) -> None:
        """Replay the record."""
        self._partitions.setdefault(record.topic_id.int, {})[record.partition_id] = drop_unknown_tags(record)

    def change_partition(self, record: PartitionChangeRecord) -> None:
        """Replay the record, if its partition is there."""
        partitions = self._partitions.get(record.topic_id.int)
        old = None if partitions is None else partitions.get(record.partition_id)
        if partitions is not None and old is not None:
            partitions[record.partition_id] = apply_change(old, record)

    def clear_eligible_leader_replicas(self, record: ClearElrRecord) -> None:
        """Replay the record, for one topic, or for all if the name is empty."""
        for topic_id, name in self._names.items():
            if record.topic_name in ("", name):
                of_topic = self._partitions[topic_id.int]
                of_topic.update(
                    (index, _without_elr(partition)) for index, partition in of_topic.items() if _has_elr(partition)
                )

    def clone(self) -> Topics:
        copy = Topics()
        copy._names = dict(self._names)
        copy._ids = dict(self._ids)
        copy._partitions = {number: dict(partitions) for number, partitions in self._partitions.items()}
        return copy

    def records(self, metadata_version: int) -> Iterator[Message]:
        """Each topic, followed by its partitions."""
        for topic_id, name in self._names.items():
            yield messages.TopicRecord(name=name, topic_id=topic_id)
            for _, partition in sorted(self._partitions[topic_id.int].items()):
                yield _at(partition, metadata_version)

    REPLAYS: ClassVar = {
        "TopicRecord": add_topic,
        "PartitionRecord": set_partition,
        "PartitionChangeRecord": change_partition,
        "ClearElrRecord": clear_eligible_leader_replicas,
    }


def apply_change(old: PartitionRecord, change: PartitionChangeRecord) -> PartitionRecord:
    """The partition after the change. Its epoch goes up, and the leader's too if the change names a leader.

    Most records of an old log are such changes. So each field is set by a line of its own, which takes a fifth of the
    time that a loop over their names and a call of the class take.
    """
    new = object.__new__(messages.PartitionRecord)
    new.partition_id = old.partition_id
    new.topic_id = old.topic_id
    new.replicas = old.replicas if change.replicas is None else change.replicas
    new.isr = old.isr if change.isr is None else change.isr
    new.removing_replicas = old.removing_replicas if change.removing_replicas is None else change.removing_replicas
    new.adding_replicas = old.adding_replicas if change.adding_replicas is None else change.adding_replicas
    named = change.leader != NO_LEADER_CHANGE
    new.leader = change.leader if named else old.leader
    new.leader_epoch = old.leader_epoch + 1 if named else old.leader_epoch
    state = change.leader_recovery_state
    new.leader_recovery_state = old.leader_recovery_state if state == NO_RECOVERY_STATE_CHANGE else state
    new.partition_epoch = old.partition_epoch + 1
    new.directories = old.directories if change.directories is None else change.directories
    # An empty list is how a change takes these two away.
    eligible, last_known = change.eligible_leader_replicas, change.last_known_elr
    new.eligible_leader_replicas = (old.eligible_leader_replicas if eligible is None else eligible) or None
    new.last_known_elr = (old.last_known_elr if last_known is None else last_known) or None
    new.unknown_tagged_fields = ()
    return new


def _has_elr(partition: PartitionRecord) -> bool:
    return bool(partition.eligible_leader_replicas or partition.last_known_elr)


def _without_elr(old: PartitionRecord) -> PartitionRecord:
    fields = {name: getattr(old, name) for name in messages.PartitionRecord.FIELDS}
    fields |= {
        "partition_epoch": old.partition_epoch + 1,
        "eligible_leader_replicas": None,
        "last_known_elr": None,
    }
    return messages.PartitionRecord(**fields)


def _at(partition: PartitionRecord, metadata_version: int) -> PartitionRecord:
    """The record without fields that its version at this metadata.version lacks."""
    fields = {name: getattr(partition, name) for name in messages.PartitionRecord.FIELDS}
    if metadata_version < ELIGIBLE_LEADER_REPLICAS_LEVEL:
        fields["eligible_leader_replicas"] = fields["last_known_elr"] = None
    if metadata_version < DIRECTORY_ASSIGNMENT_LEVEL:
        fields["directories"] = []
    return messages.PartitionRecord(**fields)
