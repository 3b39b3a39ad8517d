"""Topics and their partitions.

They come from TopicRecord (2), PartitionRecord (3), PartitionChangeRecord (5), RemoveTopicRecord (9) and ClearElrRecord
(28). The controller decides their changes.

A method that replays a record may return a conflict: a text that says why Kafka's replay would fail on that record.
"""

from __future__ import annotations

import uuid
from bisect import bisect_left, insort
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Self, TypeVar

from kafkaproto import messages
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.metadata.keyed_records import drop_unknown_tags
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.kraft.metadata.shared_dict import SharedDict
from kafkaproto.messages.base import Message
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL, ELIGIBLE_LEADER_REPLICAS_LEVEL

if TYPE_CHECKING:
    from kafkaproto.messages import (
        ClearElrRecord,
        PartitionChangeRecord,
        PartitionRecord,
        RemoveTopicRecord,
        TopicRecord,
    )

# The values with which a PartitionChangeRecord leaves a field unchanged.
NO_LEADER_CHANGE = -2
NO_RECOVERY_STATE_CHANGE = -1
_RECOVERY_STATES = (0, 1)
"""The valid leader recovery states: RECOVERED and RECOVERING."""

_DIRECTORY_COUNT_SUBJECT = "number of directories for its replicas"

_NO_REPLICAS: list[int] = []
"""The empty list that partition records share to save memory. It must not be modified."""

T = TypeVar("T")


class Topic:
    """A topic and its partitions by index. A partition's record may be replaced, but is never modified."""

    __slots__ = ("derived", "name", "partitions", "topic_id")

    def __init__(self, name: str, topic_id: uuid.UUID, partitions: dict[int, PartitionRecord]) -> None:
        self.name = name
        self.topic_id = topic_id
        self.partitions = partitions
        self.derived: dict[object, tuple[object, Any]] | None = None
        """The cache of `derive`: the last argument and result of each function."""

    def copy(self) -> Topic:
        """Return a copy that shares the partition records, but not the cache."""
        return Topic(self.name, self.topic_id, self.partitions.copy())

    def derive(self, function: Callable[[Topic, Any], T], argument: object) -> T:
        """Return ``function(self, argument)``, cached until the topic changes or the argument is another object.

        The function must depend on nothing else, and callers must not modify its result.
        """
        if self.derived is None:
            self.derived = {}

        entry: tuple[object, T] | None = self.derived.get(function)
        if entry is not None:
            cached_argument, cached_result = entry
            if cached_argument is argument:
                return cached_result

        result = function(self, argument)
        self.derived[function] = (argument, result)
        return result

    def records(self, metadata_version: int) -> Iterator[Message]:
        """Yield the topic's record, followed by the records of its partitions."""
        yield messages.TopicRecord(name=self.name, topic_id=self.topic_id)
        for index in sorted(self.partitions):
            yield _drop_unsupported_fields(self.partitions[index], metadata_version)


class Topics(ImageSection, Mapping[uuid.UUID, str]):
    """All topics and their partitions. As a mapping, it has the names by topic id, in creation order."""

    def __init__(self) -> None:
        # Keyed by the topic id as an int, which hashes and compares much faster than a UUID.
        self._topics = SharedDict[int, Topic](Topic.copy)
        self._ids_by_name: dict[str, uuid.UUID] = {}
        self._names_by_metric_name: dict[str, tuple[str, ...]] = {}
        """The topic names, grouped by their form in metrics, where dots become underscores."""
        self._sorted_names: list[str] | None = None
        """All names in order. The list is built when `names_from` first needs it."""
        self._interned_directories: dict[int, uuid.UUID] = {}
        """One UUID object for each log directory id, which all partitions share to save memory."""

        # These dicts are ordered sets of topic keys. They spare the periodic searches a scan of all topics.
        self._reassigning: dict[int, None] = {}
        """The topics that may have an ongoing reassignment."""
        self._out_of_sync: dict[int, None] = {}
        """The topics that may have replicas out of sync."""
        self._unchecked: dict[int, None] = {}
        """The out-of-sync topics that `catching_up` has yet to rule out for ``_checked_brokers``."""
        self._checked_brokers: frozenset[int] = frozenset()

    def __getitem__(self, topic_id: uuid.UUID) -> str:
        return self._topics[topic_id.int].name

    def __iter__(self) -> Iterator[uuid.UUID]:
        return (topic.topic_id for topic in self._topics.values())

    def __len__(self) -> int:
        return len(self._topics)

    def all(self) -> Collection[Topic]:
        """Return all topics, in creation order."""
        return self._topics.values()

    def find(self, name: str) -> Topic | None:
        """Return the topic with that name, or ``None``."""
        topic_id = self._ids_by_name.get(name)
        return None if topic_id is None else self._topics[topic_id.int]

    def id_of(self, name: str) -> uuid.UUID | None:
        """Return the id of the topic with that name, or ``None``."""
        return self._ids_by_name.get(name)

    def find_collision(self, name: str) -> str | None:
        """Return an existing name that equals ``name`` in metrics, where dots become underscores, or ``None``."""
        colliding_names = self._names_by_metric_name.get(name.replace(".", "_"))
        return colliding_names[0] if colliding_names else None

    def names(self) -> Iterator[str]:
        """Iterate over all topic names, in no particular order."""
        return iter(self._ids_by_name)

    def names_from(self, first: str) -> Iterator[str]:
        """Iterate in order over the topic names that do not sort before ``first``."""
        if self._sorted_names is None:
            self._sorted_names = sorted(self._ids_by_name)
        names = self._sorted_names
        first_index = bisect_left(names, first)
        # A slice would copy all the remaining names, of which the caller may need only a few.
        return map(names.__getitem__, range(first_index, len(names)))

    def reassigning(self) -> list[Topic]:
        """Return the topics with an ongoing reassignment."""
        topics = []
        for key in self._reassigning:
            topic = self._topics[key]
            if any(partition.adding_replicas or partition.removing_replicas for partition in topic.partitions.values()):
                topics.append(topic)

        # Topics whose reassignments have finished need not be checked again.
        self._reassigning = dict.fromkeys(topic.topic_id.int for topic in topics)
        return topics

    def catching_up(self, brokers: frozenset[int]) -> Iterator[PartitionRecord]:
        """Yield the partitions led by one of ``brokers`` in which a replica on ``brokers`` has yet to catch up.

        Such a replica is a recovering leader, or is outside the ISR. A topic without such a partition is not scanned
        again until the topic changes or ``brokers`` gains a member.
        """
        has_new_brokers = not brokers <= self._checked_brokers
        if has_new_brokers:
            self._unchecked = self._out_of_sync.copy()
        self._checked_brokers = brokers

        for key in list(self._unchecked):
            partitions = []
            for partition in self._topics[key].partitions.values():
                if partition.leader not in brokers or not _is_out_of_sync(partition):
                    continue
                if partition.leader_recovery_state:
                    partitions.append(partition)
                    continue
                replicas_outside_isr = brokers.intersection(partition.replicas) - set(partition.isr)
                if replicas_outside_isr:
                    partitions.append(partition)

            if not partitions:
                del self._unchecked[key]
            yield from partitions

    def partitions(self, topic_id: uuid.UUID) -> Mapping[int, PartitionRecord]:
        """Return the state of each of the topic's partitions by index. The records must not be modified."""
        topic = self._topics.get(topic_id.int)
        return {} if topic is None else topic.partitions

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Topics):
            return NotImplemented
        if dict(self) != dict(other):
            return False
        return all(self.partitions(topic_id) == other.partitions(topic_id) for topic_id in self)

    __hash__ = None  # type: ignore[assignment]

    def add_topic(self, record: TopicRecord) -> str | None:
        """Add the record's topic. Returns a conflict if its name is taken."""
        name = record.name
        topic = self._topics.writable(record.topic_id.int, default=Topic(name, record.topic_id, {}))
        # In a damaged log the id may already exist, under another name or none.
        if topic.name != name and self._ids_by_name.get(topic.name) == record.topic_id:
            self._remove_name(topic.name)
        topic.name = name

        is_name_taken = name in self._ids_by_name
        self._ids_by_name[name] = record.topic_id
        if is_name_taken:
            return f"it creates topic {name!r}, which already exists"

        metric_name = name.replace(".", "_")
        colliding_names = self._names_by_metric_name.get(metric_name, ())
        self._names_by_metric_name[metric_name] = (*colliding_names, name)
        if self._sorted_names is not None:
            insort(self._sorted_names, name)
        return None

    def remove_topic(self, record: RemoveTopicRecord) -> str | None:
        """Remove the record's topic, and return its name, or ``None`` if the topic does not exist."""
        key = record.topic_id.int
        topic = self._topics.discard(key)
        if topic is None:
            return None

        for topic_keys in (self._reassigning, self._out_of_sync, self._unchecked):
            topic_keys.pop(key, None)
        # In a damaged log another topic may have taken over the name.
        if self._ids_by_name.get(topic.name) == record.topic_id:
            self._remove_name(topic.name)
        return topic.name

    def _remove_name(self, name: str) -> None:
        del self._ids_by_name[name]

        metric_name = name.replace(".", "_")
        colliding_names = self._names_by_metric_name.pop(metric_name)
        remaining_names = tuple(other_name for other_name in colliding_names if other_name != name)
        if remaining_names:
            self._names_by_metric_name[metric_name] = remaining_names

        if self._sorted_names is not None:
            del self._sorted_names[bisect_left(self._sorted_names, name)]

    def set_partition(self, record: PartitionRecord) -> str | None:
        """Add or replace the record's partition, and return any conflict.

        Some fields of ``record`` are replaced in place with equal, shared objects.
        """
        key = record.topic_id.int
        existing_topic = self._topics.get(key)
        # A partition of an unknown topic is kept under a nameless topic, so that a damaged log can be examined.
        topic = existing_topic or self._topics.writable(key, default=Topic("", record.topic_id, partitions={}))

        # Sharing equal values halves the memory of a partition.
        record.topic_id = topic.topic_id
        record.adding_replicas = record.adding_replicas or _NO_REPLICAS
        record.removing_replicas = record.removing_replicas or _NO_REPLICAS
        directories = record.directories
        intern_directory = self._interned_directories.setdefault
        for index, directory in enumerate(directories):
            directories[index] = intern_directory(directory.int, directory)

        partition = drop_unknown_tags(record) if record.unknown_tagged_fields else record
        conflict = self._store(partition)
        if existing_topic is None:
            return _describe_unknown_topic(record)
        # Before metadata.version 3.7-IV2, a partition has no directories.
        if directories and len(directories) != len(record.replicas):
            return _describe_invalid(topic, record, _DIRECTORY_COUNT_SUBJECT)
        return conflict

    def change_partition(self, record: PartitionChangeRecord) -> str | None:
        """Apply the change if its partition exists, and return any conflict."""
        topic = self._topics.get(record.topic_id.int)
        if topic is None:
            return _describe_unknown_topic(record)
        partition = topic.partitions.get(record.partition_id)
        if partition is None:
            return f"it changes partition {record.partition_id} of topic {topic.name!r}, which has no such partition"

        changed = apply_change(partition, record)
        conflict = self._store(changed)
        if len(changed.directories) != len(changed.replicas):
            # Kafka resizes the list itself while every entry is MIGRATING, whose id is 0.
            has_assigned_directory = any(map(int, changed.directories))
            if has_assigned_directory:
                return _describe_invalid(topic, changed, _DIRECTORY_COUNT_SUBJECT)
        return conflict

    def clear_eligible_leader_replicas(self, record: ClearElrRecord) -> str | None:
        """Clear the eligible leader replicas of the record's topic, or of all topics if the name is empty.

        Returns a conflict if the topic does not exist.
        """
        topics = self.all()
        if record.topic_name:
            named_topic = self.find(record.topic_name)
            if named_topic is None:
                return f"it clears the eligible leader replicas of topic {record.topic_name!r}, which does not exist"
            topics = [named_topic]

        for topic in topics:
            for partition in topic.partitions.values():
                if _has_elr(partition):
                    self._store(_clear_elr(partition))
        return None

    def _store(self, partition: PartitionRecord) -> str | None:
        """Store a partition's new state, and return any conflict.

        Every partition change passes through here, which invalidates all results derived from its topic.
        """
        key = partition.topic_id.int
        topic = self._topics.writable(key)
        topic.partitions[partition.partition_id] = partition
        topic.derived = None

        if partition.adding_replicas or partition.removing_replicas:
            self._reassigning[key] = None
        if _is_out_of_sync(partition):
            self._out_of_sync[key] = None
            self._unchecked[key] = None
            # Any nonzero state counts as out of sync, so an invalid state always gets here.
            if partition.leader_recovery_state not in _RECOVERY_STATES:
                return _describe_invalid(topic, partition, f"leader recovery state {partition.leader_recovery_state}")
        return None

    def clone(self) -> Topics:
        copy = Topics()
        copy._topics = self._topics.clone()
        copy._ids_by_name = self._ids_by_name.copy()
        copy._names_by_metric_name = self._names_by_metric_name.copy()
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
    """Return the partition's state after the change.

    The partition epoch increases, and so does the leader epoch if the change names a leader.
    """
    # Most records of an old log are partition changes. Setting each field on a line of its own takes a fifth of the
    # time of a loop over the field names and a call of the class.
    new = object.__new__(messages.PartitionRecord)
    new.partition_id = old.partition_id
    new.topic_id = old.topic_id
    new.partition_epoch = old.partition_epoch + 1
    new.unknown_tagged_fields = ()

    new.replicas = old.replicas if change.replicas is None else change.replicas
    new.isr = old.isr if change.isr is None else change.isr
    new.removing_replicas = old.removing_replicas if change.removing_replicas is None else change.removing_replicas
    new.adding_replicas = old.adding_replicas if change.adding_replicas is None else change.adding_replicas
    new.directories = old.directories if change.directories is None else change.directories

    if change.leader == NO_LEADER_CHANGE:
        new.leader = old.leader
        new.leader_epoch = old.leader_epoch
    else:
        new.leader = change.leader
        new.leader_epoch = old.leader_epoch + 1

    if change.leader_recovery_state == NO_RECOVERY_STATE_CHANGE:
        new.leader_recovery_state = old.leader_recovery_state
    else:
        new.leader_recovery_state = change.leader_recovery_state

    # A change clears these two fields with an empty list, which the partition stores as null.
    if change.eligible_leader_replicas is None:
        new.eligible_leader_replicas = old.eligible_leader_replicas or None
    else:
        new.eligible_leader_replicas = change.eligible_leader_replicas or None
    if change.last_known_elr is None:
        new.last_known_elr = old.last_known_elr or None
    else:
        new.last_known_elr = change.last_known_elr or None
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


def _clear_elr(old: PartitionRecord) -> PartitionRecord:
    """Return the partition's state without eligible leader replicas, in the next partition epoch."""
    fields = {name: getattr(old, name) for name in messages.PartitionRecord.FIELDS}
    fields |= {"partition_epoch": old.partition_epoch + 1, "eligible_leader_replicas": None, "last_known_elr": None}
    return messages.PartitionRecord(**fields)


def _drop_unsupported_fields(partition: PartitionRecord, metadata_version: int) -> PartitionRecord:
    """Return the record without the fields that its version at this metadata.version lacks."""
    if metadata_version >= ELIGIBLE_LEADER_REPLICAS_LEVEL:
        return partition

    sets_elr_fields = partition.eligible_leader_replicas is not None or partition.last_known_elr is not None
    supports_directories = metadata_version >= DIRECTORY_ASSIGNMENT_LEVEL
    directories_fit_version = supports_directories or not partition.directories
    if directories_fit_version and not sets_elr_fields:
        return partition

    fields = {name: getattr(partition, name) for name in messages.PartitionRecord.FIELDS}
    fields["eligible_leader_replicas"] = None
    fields["last_known_elr"] = None
    if not supports_directories:
        fields["directories"] = []
    return messages.PartitionRecord(**fields)
