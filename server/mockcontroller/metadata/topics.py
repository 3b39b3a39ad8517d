"""Topics and their partitions.

They come from TopicRecord (2), PartitionRecord (3), PartitionChangeRecord (5), RemoveTopicRecord (9) and ClearElrRecord
(28). ``decisions.partitions`` decides their changes.
"""

from __future__ import annotations

import uuid
from bisect import bisect_left, insort
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Self, TypeVar

from kafkaproto import messages
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL, ELIGIBLE_LEADER_REPLICAS_LEVEL
from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.keyed_records import drop_unknown_tags
from mockcontroller.metadata.section import ImageSection
from mockcontroller.metadata.shared_dict import SharedDict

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
_RECOVERY_STATES = (0, 1)
_DIRECTORY_COUNT = "number of directories for its replicas"


T = TypeVar("T")

_NO_REPLICAS: list[int] = []


class Topic:
    """One topic. A partition's record may be replaced, but is never modified."""

    __slots__ = ("derived", "name", "partitions", "topic_id")

    def __init__(self, name: str, topic_id: uuid.UUID, partitions: dict[int, PartitionRecord]) -> None:
        self.name, self.topic_id, self.partitions = name, topic_id, partitions
        self.derived: dict[object, tuple[object, Any]] | None = None

    def copy(self) -> Topic:
        return Topic(self.name, self.topic_id, self.partitions.copy())

    def derive(self, function: Callable[[Topic, Any], T], argument: object) -> T:
        """``function(self, argument)``, reused until the topic changes or the argument is another object.

        The function must depend on nothing else, and callers must not modify its result.
        """
        if self.derived is None:
            self.derived = {}
        entry: tuple[object, T] | None = self.derived.get(function)
        if entry is None or entry[0] is not argument:
            entry = self.derived[function] = argument, function(self, argument)
        return entry[1]

    def records(self, metadata_version: int) -> Iterator[Message]:
        """The topic's record, followed by those of its partitions."""
        yield messages.TopicRecord(name=self.name, topic_id=self.topic_id)
        for index in sorted(self.partitions):
            yield _at(self.partitions[index], metadata_version)


class Topics(ImageSection, Mapping[uuid.UUID, str]):
    """Names by topic id, in creation order."""

    def __init__(self) -> None:
        # Keyed by the topic id as an int, which hashes and compares much faster than a UUID.
        self._topics = SharedDict[int, Topic](Topic.copy)
        self._ids: dict[str, uuid.UUID] = {}
        self._by_metric_name: dict[str, tuple[str, ...]] = {}
        self._reassigning: dict[int, None] = {}
        # The topics that may have replicas out of sync, and those among them that `catching_up` has yet to rule out.
        self._out_of_sync: dict[int, None] = {}
        self._unchecked: dict[int, None] = {}
        self._checked_brokers: frozenset[int] = frozenset()
        self._sorted_names: list[str] | None = None
        self._directories: dict[int, uuid.UUID] = {}

    def __getitem__(self, topic_id: uuid.UUID) -> str:
        return self._topics[topic_id.int].name

    def __iter__(self) -> Iterator[uuid.UUID]:
        return (topic.topic_id for topic in self._topics.values())

    def __len__(self) -> int:
        return len(self._topics)

    def all(self) -> Collection[Topic]:
        """All topics, in creation order."""
        return self._topics.values()

    def find(self, name: str) -> Topic | None:
        """The topic with that name, if any."""
        topic_id = self._ids.get(name)
        return None if topic_id is None else self._topics[topic_id.int]

    def id_of(self, name: str) -> uuid.UUID | None:
        """The id of the topic with that name, if any."""
        return self._ids.get(name)

    def find_collision(self, name: str) -> str | None:
        """An existing name that equals this one in metrics, where dots become underscores."""
        return next(iter(self._by_metric_name.get(name.replace(".", "_"), ())), None)

    def names(self) -> Iterator[str]:
        """All names, in no particular order."""
        return iter(self._ids)

    def names_from(self, first: str) -> Iterator[str]:
        """The names that do not sort before ``first``, in order."""
        if self._sorted_names is None:
            self._sorted_names = sorted(self._ids)
        names = self._sorted_names
        return map(names.__getitem__, range(bisect_left(names, first), len(names)))

    def reassigning(self) -> list[Topic]:
        """The topics with an ongoing reassignment."""
        candidates = (self._topics[key] for key in self._reassigning)
        topics = [
            topic
            for topic in candidates
            if any(partition.adding_replicas or partition.removing_replicas for partition in topic.partitions.values())
        ]
        self._reassigning = dict.fromkeys(topic.topic_id.int for topic in topics)
        return topics

    def catching_up(self, brokers: frozenset[int]) -> Iterator[PartitionRecord]:
        """The partitions led by one of these brokers in which one of them is recovering or outside the ISR.

        A topic without any is not scanned again until it changes or another broker is passed.
        """
        if not brokers <= self._checked_brokers:
            self._unchecked = self._out_of_sync.copy()
        self._checked_brokers = brokers
        for key in list(self._unchecked):
            partitions = [
                partition
                for partition in self._topics[key].partitions.values()
                if partition.leader in brokers
                and _is_out_of_sync(partition)
                and (partition.leader_recovery_state or brokers.intersection(partition.replicas) - set(partition.isr))
            ]
            if not partitions:
                del self._unchecked[key]
            yield from partitions

    def partitions(self, topic_id: uuid.UUID) -> Mapping[int, PartitionRecord]:
        """The state of each partition by index. The records must not be modified."""
        topic = self._topics.get(topic_id.int)
        return {} if topic is None else topic.partitions

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Topics):
            return NotImplemented
        return dict(self) == dict(other) and all(self.partitions(key) == other.partitions(key) for key in self)

    __hash__ = None  # type: ignore[assignment]

    def add_topic(self, record: TopicRecord) -> str | None:
        """Replay the record."""
        name = record.name
        self._topics.writable(record.topic_id.int, Topic(name, record.topic_id, {})).name = name
        is_new = name not in self._ids
        if is_new:
            metric_name = name.replace(".", "_")
            self._by_metric_name[metric_name] = (*self._by_metric_name.get(metric_name, ()), name)
            if self._sorted_names is not None:
                insort(self._sorted_names, name)
        self._ids[name] = record.topic_id
        return None if is_new else f"it creates topic {name!r}, which already exists"

    def remove_topic(self, record: RemoveTopicRecord) -> str | None:
        """Replay the record, and return the topic's name."""
        topic = self._topics.discard(record.topic_id.int)
        if topic is None:
            return None
        for index in (self._reassigning, self._out_of_sync, self._unchecked):
            index.pop(record.topic_id.int, None)
        if self._ids.get(topic.name) == record.topic_id:
            del self._ids[topic.name]
            metric_name = topic.name.replace(".", "_")
            if others := tuple(name for name in self._by_metric_name.pop(metric_name) if name != topic.name):
                self._by_metric_name[metric_name] = others
            if self._sorted_names is not None:
                del self._sorted_names[bisect_left(self._sorted_names, topic.name)]
        return topic.name

    def set_partition(self, record: PartitionRecord) -> str | None:
        """Replay the record."""
        key = record.topic_id.int
        known_topic = self._topics.get(key)
        topic = known_topic or self._topics.writable(key, Topic("", record.topic_id, {}))
        # Sharing equal values halves the memory of a partition.
        record.topic_id = topic.topic_id
        record.adding_replicas = record.adding_replicas or _NO_REPLICAS
        record.removing_replicas = record.removing_replicas or _NO_REPLICAS
        directories, intern = record.directories, self._directories.setdefault
        for index, directory in enumerate(directories):
            directories[index] = intern(directory.int, directory)
        conflict = self._store(drop_unknown_tags(record) if record.unknown_tagged_fields else record)
        if known_topic is None:
            return _describe_unknown_topic(record)
        # Before metadata.version 3.7-IV2, a partition has no directories.
        if directories and len(directories) != len(record.replicas):
            return _describe_invalid(topic, record, _DIRECTORY_COUNT)
        return conflict

    def change_partition(self, record: PartitionChangeRecord) -> str | None:
        """Replay the record, if its partition exists."""
        topic = self._topics.get(record.topic_id.int)
        if topic is None:
            return _describe_unknown_topic(record)
        partition = topic.partitions.get(record.partition_id)
        if partition is None:
            return f"it changes partition {record.partition_id} of topic {topic.name!r}, which has no such partition"
        changed = apply_change(partition, record)
        conflict = self._store(changed)
        # Kafka resizes the list itself while every entry is MIGRATING, whose id is 0.
        if len(changed.directories) != len(changed.replicas) and any(map(int, changed.directories)):
            return _describe_invalid(topic, changed, _DIRECTORY_COUNT)
        return conflict

    def clear_eligible_leader_replicas(self, record: ClearElrRecord) -> str | None:
        """Replay the record, for one topic, or for all if the name is empty."""
        if record.topic_name and record.topic_name not in self._ids:
            return f"it clears the eligible leader replicas of topic {record.topic_name!r}, which does not exist"
        for topic in filter(None, [self.find(record.topic_name)]) if record.topic_name else self.all():
            for partition in filter(_has_elr, topic.partitions.values()):
                self._store(_without_elr(partition))
        return None

    def _store(self, partition: PartitionRecord) -> str | None:
        """Every partition change passes through here, which invalidates all results derived from its topic."""
        key = partition.topic_id.int
        topic = self._topics.writable(key)
        topic.partitions[partition.partition_id] = partition
        topic.derived = None
        if partition.adding_replicas or partition.removing_replicas:
            self._reassigning[key] = None
        if _is_out_of_sync(partition):
            self._out_of_sync[key] = self._unchecked[key] = None
            if partition.leader_recovery_state not in _RECOVERY_STATES:
                return _describe_invalid(topic, partition, f"leader recovery state {partition.leader_recovery_state}")
        return None

    def clone(self) -> Topics:
        copy = Topics()
        copy._topics = self._topics.clone()
        copy._ids = self._ids.copy()
        copy._by_metric_name = self._by_metric_name.copy()
        copy._reassigning = self._reassigning.copy()
        copy._out_of_sync = self._out_of_sync.copy()
        return copy

    def records(self, metadata_version: int) -> Iterator[Message]:
        for topic in self.all():
            yield from topic.records(metadata_version)

    def unshared_records(self, other: Self, metadata_version: int) -> Iterator[Message]:
        for key in self._topics.unshared_keys(other._topics):
            yield from self._topics[key].records(metadata_version)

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


def _describe_unknown_topic(record: PartitionRecord | PartitionChangeRecord) -> str:
    topic_id = uuid_to_text(record.topic_id)
    return f"it sets partition {record.partition_id} of the topic with id {topic_id}, which does not exist"


def _describe_invalid(topic: Topic, partition: PartitionRecord, subject: str) -> str:
    return f"it gives partition {partition.partition_id} of topic {topic.name!r} an invalid {subject}"


def _is_out_of_sync(partition: PartitionRecord) -> bool:
    return len(partition.isr) < len(partition.replicas) or partition.leader_recovery_state != 0


def _has_elr(partition: PartitionRecord) -> bool:
    return bool(partition.eligible_leader_replicas or partition.last_known_elr)


def _without_elr(old: PartitionRecord) -> PartitionRecord:
    fields = {name: getattr(old, name) for name in messages.PartitionRecord.FIELDS}
    fields |= {"partition_epoch": old.partition_epoch + 1, "eligible_leader_replicas": None, "last_known_elr": None}
    return messages.PartitionRecord(**fields)


def _at(partition: PartitionRecord, metadata_version: int) -> PartitionRecord:
    """The record without fields that its version at this metadata.version lacks."""
    if metadata_version >= ELIGIBLE_LEADER_REPLICAS_LEVEL or (
        partition.eligible_leader_replicas is None
        and partition.last_known_elr is None
        and (metadata_version >= DIRECTORY_ASSIGNMENT_LEVEL or not partition.directories)
    ):
        return partition
    fields = {name: getattr(partition, name) for name in messages.PartitionRecord.FIELDS}
    if metadata_version < ELIGIBLE_LEADER_REPLICAS_LEVEL:
        fields["eligible_leader_replicas"] = fields["last_known_elr"] = None
    if metadata_version < DIRECTORY_ASSIGNMENT_LEVEL:
        fields["directories"] = []
    return messages.PartitionRecord(**fields)
