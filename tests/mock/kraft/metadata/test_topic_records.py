"""Tests replaying the records of topics and partitions.

`take_snapshot` replays its arguments into a new image, and returns the records of that image's snapshot.
`build_partition` builds partition 0 at LEADER_EPOCH and PARTITION_EPOCH, with leader 1, directories and eligible leader
replicas (ELR).
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages import (
    ClearElrRecord,
    ConfigRecord,
    PartitionChangeRecord,
    PartitionRecord,
    RemoveTopicRecord,
    TopicRecord,
)
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from tests.mock.kraft.metadata.snapshots import (
    DIR_1,
    LEADER_EPOCH,
    PARTITION_EPOCH,
    TOPIC_ID,
    build_partition,
    take_snapshot,
)

OTHER_TOPIC_ID = uuid.UUID(int=2)

NO_BROKER = -1
RECOVERING = 1
"""The leader recovery state after an unclean election."""
LIST_FIELDS = ["directories", "isr", "replicas"]
OTHER_FIELDS = sorted(set(PartitionChangeRecord.FIELDS) - {"topic_id", "partition_id", "leader", *LIST_FIELDS})
"""The fields that the image copies without inspecting them, so that any value will do."""


def list_changed_fields(**changes: object) -> dict[str, object]:
    """Apply a change to a partition, and return the fields that differ.

    The image copies each field by name. Distinct values reveal a field that a later Kafka adds and the image loses.
    """
    fields = {name: value for value, name in enumerate(PartitionRecord.FIELDS, start=10)}
    fields.update(topic_id=TOPIC_ID, partition_id=0, leader_epoch=LEADER_EPOCH, partition_epoch=PARTITION_EPOCH)
    fields.update(isr=[1], replicas=[2], directories=[DIR_1])
    topics = Topics()
    topics.set_partition(PartitionRecord(**fields))
    topics.change_partition(PartitionChangeRecord(topic_id=TOPIC_ID, partition_id=0, **changes))
    after = topics.partitions(TOPIC_ID)[0]
    return {name: getattr(after, name) for name, value in fields.items() if getattr(after, name) != value}


def test_topic_and_partition_reach_the_snapshot() -> None:
    records = [TopicRecord(name="t", topic_id=TOPIC_ID), build_partition()]
    assert take_snapshot(*records) == records


@pytest.mark.parametrize(
    ("changes", "side_effects"),
    [
        pytest.param({}, {}, id="empty change"),
        pytest.param({"leader": 2, "isr": [2]}, {"leader_epoch": LEADER_EPOCH + 1}, id="new leader"),
        pytest.param(
            {"leader": NO_BROKER, "leader_recovery_state": RECOVERING},
            {"leader_epoch": LEADER_EPOCH + 1},
            id="no leader",
        ),
        pytest.param(
            {"eligible_leader_replicas": [], "last_known_elr": [3], "adding_replicas": [4]},
            {"eligible_leader_replicas": None},
            id="emptied ELR",
        ),
    ],
)
def test_partition_change_updates_fields_and_epochs(changes, side_effects) -> None:
    """Every change raises the partition epoch, and a new leader also the leader epoch. An empty ELR becomes null."""
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    change = PartitionChangeRecord(partition_id=0, topic_id=TOPIC_ID, **changes)
    expected = build_partition(partition_epoch=PARTITION_EPOCH + 1, **(changes | side_effects))
    assert take_snapshot(topic, build_partition(), change) == [topic, expected]


@pytest.mark.parametrize("topic_name", ["", "t"], ids=["all topics", "named topic"])
def test_clear_elr_removes_the_eligible_leader_replicas(topic_name: str) -> None:
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    cleared = build_partition(partition_epoch=PARTITION_EPOCH + 1, eligible_leader_replicas=None)
    assert take_snapshot(topic, build_partition(), ClearElrRecord(topic_name=topic_name)) == [topic, cleared]


def test_clear_elr_of_another_topic_changes_nothing() -> None:
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    assert take_snapshot(topic, build_partition(), ClearElrRecord(topic_name="u")) == [topic, build_partition()]


def test_partition_before_directory_assignment_has_no_elr_or_directories() -> None:
    _, partition = take_snapshot(
        TopicRecord(name="t", topic_id=TOPIC_ID), build_partition(), level=DIRECTORY_ASSIGNMENT_LEVEL - 1
    )
    assert partition == build_partition(eligible_leader_replicas=None, directories=[])


def test_empty_change_raises_only_the_partition_epoch() -> None:
    assert list_changed_fields() == {"partition_epoch": PARTITION_EPOCH + 1}


def test_change_of_the_leader_raises_both_epochs() -> None:
    assert list_changed_fields(leader=99) == {
        "leader": 99,
        "leader_epoch": LEADER_EPOCH + 1,
        "partition_epoch": PARTITION_EPOCH + 1,
    }


@pytest.mark.parametrize(
    ("name", "value"), [(name, [99]) for name in LIST_FIELDS] + [(name, 99) for name in OTHER_FIELDS]
)
def test_change_of_one_field_keeps_the_others(name: str, value: object) -> None:
    assert list_changed_fields(**{name: value}) == {name: value, "partition_epoch": PARTITION_EPOCH + 1}


def test_removing_a_topic_removes_its_configs() -> None:
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    other_topic = TopicRecord(name="u", topic_id=OTHER_TOPIC_ID)
    topic_config = ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="t", name="n", value="v")
    broker_config = ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="t", name="n", value="v")
    unknown_topic_id = uuid.UUID(int=101)
    removals = [RemoveTopicRecord(topic_id=TOPIC_ID), RemoveTopicRecord(topic_id=unknown_topic_id)]

    snapshot = take_snapshot(topic, other_topic, build_partition(), topic_config, broker_config, *removals)

    assert snapshot == [other_topic, broker_config]


def test_reused_topic_id_loses_its_old_name():
    topics = Topics()
    topics.add_topic(TopicRecord(name="old.name", topic_id=TOPIC_ID))
    topics.add_topic(TopicRecord(name="new", topic_id=TOPIC_ID))
    assert topics.id_of("old.name") is None
    assert topics.find_collision("old_name") is None
    assert topics.id_of("new") == TOPIC_ID

    topics.remove_topic(RemoveTopicRecord(topic_id=TOPIC_ID))
    assert topics.find("old.name") is None
