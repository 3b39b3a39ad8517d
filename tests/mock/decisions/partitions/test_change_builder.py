"""Tests the rules for changing one partition, as real 4.4.0 controllers apply them (N2; kafka-behaviour, §12).

A change record that names the leader bumps the leader epoch. It therefore repeats an unchanged leader when a replica is
removed, and at old levels of metadata.version also when the ISR shrinks.

Requirement ids, such as N2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid
from collections.abc import Collection
from typing import Any

import pytest

from kafkaproto.kraft.metadata.topics import NO_LEADER_CHANGE, NO_RECOVERY_STATE_CHANGE
from kafkaproto.messages import PartitionRecord
from mockcontroller.decisions.partitions.change_builder import (
    NO_LEADER,
    RECOVERING,
    Election,
    PartitionChange,
    PartitionContext,
    build_change_record,
    cancel_reassignment,
    reassign,
)

TOPIC = uuid.UUID(int=7)
PARTITION_ID = 3
LAST_LEVEL_WITH_ISR_EPOCH_BUMP = 11
LAST_LEVEL_WITHOUT_DIRECTORIES = 16
LATEST_LEVEL = 33
FIRST_DIR = uuid.UUID(int=100)
SECOND_DIR = uuid.UUID(int=101)


def build_partition(isr: list[int], leader: int, replicas: list[int] | None = None, **fields: Any) -> PartitionRecord:
    return PartitionRecord(
        partition_id=PARTITION_ID, topic_id=TOPIC, isr=isr, leader=leader, replicas=replicas or [1, 2, 3], **fields
    )


def build_context(
    alive: Collection[int], min_isr: int = 1, *, elr: bool = True, level: int = LAST_LEVEL_WITHOUT_DIRECTORIES
) -> PartitionContext:
    """Build a context with these live brokers. A new replica gets the directory whose id equals its broker's."""
    return PartitionContext(
        may_lead=lambda _, broker_id: broker_id in alive,
        directory_of=lambda broker_id: uuid.UUID(int=broker_id),
        min_isr_of=lambda _: min_isr,
        elr=elr,
        metadata_version=level,
    )


def compute_changes(partition: PartitionRecord, change: PartitionChange, context: PartitionContext) -> dict[str, Any]:
    """Return the fields of the change record that differ from their defaults."""
    record = build_change_record(partition, TOPIC, change, context)
    if record is None:
        return {}
    assert record.topic_id == TOPIC
    assert record.partition_id == PARTITION_ID
    fields = {name: getattr(record, name) for name in record.FIELDS if name not in ("topic_id", "partition_id")}
    unchanged = {"leader": NO_LEADER_CHANGE, "leader_recovery_state": NO_RECOVERY_STATE_CHANGE}
    return {name: value for name, value in fields.items() if value != unchanged.get(name)}


ALL_IN_SYNC = build_partition(isr=[1, 2, 3], leader=1)
ONLY_LEADER_IN_SYNC = build_partition(isr=[1], leader=1)
OFFLINE = build_partition(isr=[], leader=NO_LEADER, eligible_leader_replicas=[1], last_known_elr=[1])
CRASHED = build_partition(isr=[], leader=NO_LEADER, last_known_elr=[1])
REASSIGNING = build_partition(isr=[1, 2], leader=1, replicas=[3, 2, 1], adding_replicas=[3], removing_replicas=[1])
WITH_DIRECTORIES = build_partition(isr=[1, 2], leader=1, replicas=[1, 2], directories=[FIRST_DIR, SECOND_DIR])
LATEST_CONTEXT = build_context(alive=[1, 2, 3], level=LATEST_LEVEL)


@pytest.mark.parametrize(
    ("partition", "change", "context", "expected"),
    [
        pytest.param(ALL_IN_SYNC, PartitionChange(), build_context(alive=[1, 2, 3]), {}, id="no change"),
        pytest.param(
            ALL_IN_SYNC,
            PartitionChange(isr=[1, 2]),
            build_context(alive=[1, 2]),
            {"isr": [1, 2]},
            id="a follower leaves",
        ),
        pytest.param(
            ALL_IN_SYNC,
            PartitionChange(isr=[1, 2]),
            build_context(alive=[1, 2], level=LAST_LEVEL_WITH_ISR_EPOCH_BUMP),
            {"isr": [1, 2], "leader": 1},
            id="a follower leaves at an old level, which bumps the leader epoch",
        ),
        pytest.param(
            ALL_IN_SYNC,
            PartitionChange(isr=[2, 3]),
            build_context(alive=[2, 3]),
            {"isr": [2, 3], "leader": 2},
            id="the leader leaves",
        ),
        pytest.param(
            ALL_IN_SYNC,
            PartitionChange(isr=[2]),
            build_context(alive=[2], min_isr=2),
            {"isr": [2], "leader": 2, "eligible_leader_replicas": [1, 3]},
            id="fewer than min.insync.replicas",
        ),
        pytest.param(
            ONLY_LEADER_IN_SYNC,
            PartitionChange(isr=[]),
            build_context(alive=[2, 3]),
            {"isr": [], "leader": NO_LEADER, "eligible_leader_replicas": [1], "last_known_elr": [1]},
            id="the last in-sync replica leaves",
        ),
        pytest.param(
            ONLY_LEADER_IN_SYNC,
            PartitionChange(isr=[]),
            build_context(alive=[2, 3], elr=False),
            {"leader": NO_LEADER},
            id="the last in-sync replica leaves without ELR",
        ),
        pytest.param(
            ONLY_LEADER_IN_SYNC,
            PartitionChange(isr=[], election=Election.UNCLEAN),
            build_context(alive=[2, 3], elr=False),
            {"isr": [2], "leader": 2, "leader_recovery_state": RECOVERING},
            id="an unclean election",
        ),
        pytest.param(
            CRASHED,
            PartitionChange(replicas=[2]),
            build_context(alive=[1]),
            {"replicas": [2], "leader": NO_LEADER},
            id="the last leader returns but is no longer a replica",
        ),
        pytest.param(
            OFFLINE,
            PartitionChange(),
            build_context(alive=[1]),
            {"isr": [1], "leader": 1, "eligible_leader_replicas": [], "last_known_elr": []},
            id="the last leader returns",
        ),
        pytest.param(
            OFFLINE,
            PartitionChange(crashed=1),
            build_context(alive=[]),
            {"eligible_leader_replicas": []},
            id="the last leader has crashed",
        ),
        pytest.param(
            CRASHED,
            PartitionChange(),
            build_context(alive=[1, 2]),
            {"isr": [1], "leader": 1, "leader_recovery_state": RECOVERING, "last_known_elr": []},
            id="the last leader returns after a crash",
        ),
        pytest.param(
            CRASHED, PartitionChange(), build_context(alive=[2, 3]), {}, id="other replicas wait for the last leader"
        ),
        pytest.param(
            build_partition(isr=[1, 2], leader=2),
            PartitionChange(election=Election.PREFERRED),
            build_context(alive=[1, 2]),
            {"leader": 1},
            id="the preferred replica is elected",
        ),
        pytest.param(
            build_partition(isr=[2], leader=2),
            PartitionChange(election=Election.PREFERRED),
            build_context(alive=[1, 2]),
            {},
            id="the preferred replica is not in sync",
        ),
        pytest.param(
            ALL_IN_SYNC,
            reassign(ALL_IN_SYNC, target=[2, 4]),
            build_context(alive=[1, 2, 3, 4]),
            {"replicas": [2, 4, 1, 3], "removing_replicas": [1, 3], "adding_replicas": [4]},
            id="a reassignment begins",
        ),
        pytest.param(
            ALL_IN_SYNC,
            reassign(ALL_IN_SYNC, target=[2, 1]),
            build_context(alive=[1, 2, 3]),
            {"isr": [1, 2], "replicas": [2, 1], "leader": 1},
            id="a reassignment only removes replicas",
        ),
        pytest.param(
            ALL_IN_SYNC,
            reassign(ALL_IN_SYNC, target=[3, 2, 1]),
            build_context(alive=[1, 2, 3]),
            {"replicas": [3, 2, 1]},
            id="a reassignment only reorders replicas",
        ),
        pytest.param(
            REASSIGNING,
            PartitionChange(isr=[1, 2, 3]),
            build_context(alive=[1, 2, 3]),
            {"isr": [2, 3], "leader": 3, "replicas": [3, 2], "removing_replicas": [], "adding_replicas": []},
            id="a reassignment ends",
        ),
        pytest.param(
            REASSIGNING,
            cancel_reassignment(REASSIGNING, Election.ONLINE),
            build_context(alive=[1, 2, 3]),
            {"replicas": [2, 1], "leader": 1, "removing_replicas": [], "adding_replicas": []},
            id="a reassignment is cancelled",
        ),
    ],
)
def test_change_record_holds_only_the_changed_fields(
    partition: PartitionRecord, change: PartitionChange, context: PartitionContext, expected: dict[str, Any]
) -> None:
    assert compute_changes(partition, change, context) == expected


def test_assigning_the_current_directory_changes_nothing() -> None:
    assert compute_changes(WITH_DIRECTORIES, PartitionChange(directories={2: SECOND_DIR}), LATEST_CONTEXT) == {}


def test_directory_change_writes_the_whole_list() -> None:
    new_dir = uuid.UUID(int=102)
    move = PartitionChange(directories={2: new_dir})
    assert compute_changes(WITH_DIRECTORIES, move, LATEST_CONTEXT) == {"directories": [FIRST_DIR, new_dir]}


def test_new_replica_gets_the_directory_of_its_broker() -> None:
    changes = compute_changes(WITH_DIRECTORIES, reassign(WITH_DIRECTORIES, target=[3, 2]), LATEST_CONTEXT)
    assert changes["directories"] == [uuid.UUID(int=3), SECOND_DIR, FIRST_DIR]


def test_isr_change_adds_no_directories_to_a_partition_without_them() -> None:
    partition = build_partition(isr=[1, 2], leader=1, replicas=[1, 2])
    assert compute_changes(partition, PartitionChange(isr=[1]), LATEST_CONTEXT) == {"isr": [1]}
