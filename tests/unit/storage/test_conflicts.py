"""Tests finding the records on which Kafka's replay fails, and the highest metadata.version of a log.

Controllers of Kafka 4.4.0 and 3.9.1 exit on the records of ``FATAL``, and run with those of ``TOLERATED``. ClearElr and
UnregisterController records exist only in 4.4.0.
"""

from __future__ import annotations

import tarfile
import uuid
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from kafkaproto import messages
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, ConfigResourceType, PatternType
from kafkaproto.messages import AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord
from kafkaproto.messages.base import Message
from kafkaproto.records.log import LogWriter
from kafkaproto.records.snapshot import SnapshotWriter
from mockcontroller import running
from mockcontroller.metadata.record_versions import record_version
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.loader import load
from mockcontroller.storage.remote_log import read_cluster
from mockcontroller.storage.replay import Conflict, LoadResult
from mockcontroller.storage.unknown_records import UnknownRecords
from tests.unit.storage.samples import NOW_MS, PARTITION, build_directory_id, build_feature, write_batch

LEVEL = 21
ARCHIVES = Path(__file__).parents[2] / "golden" / "clusters"
ID, OTHER_ID, THIRD_ID = (uuid.UUID(int=number, version=4) for number in (1, 2, 3))
DISK = build_directory_id(5)
MIGRATING = uuid.UUID(int=0)
BEGIN = BeginTransactionRecord()
END = EndTransactionRecord()
ABORT = AbortTransactionRecord()


def change_broker(broker_id: int = 5, epoch: int = 7, **fields: int) -> Message:
    return messages.BrokerRegistrationChangeRecord(broker_id=broker_id, broker_epoch=epoch, **fields)


def add_topic(name: str, topic_id: uuid.UUID) -> Message:
    return messages.TopicRecord(name=name, topic_id=topic_id)


def add_partition(topic_id: uuid.UUID = ID, **fields: Any) -> Message:
    defaults = {"partition_id": 0, "replicas": [5], "isr": [5], "leader": 5, "directories": [DISK]}
    return messages.PartitionRecord(topic_id=topic_id, **(defaults | fields))


def change_partition(topic_id: uuid.UUID = ID, index: int = 0, **fields: Any) -> Message:
    return messages.PartitionChangeRecord(topic_id=topic_id, partition_id=index, **fields)


def add_acl(acl_id: uuid.UUID) -> Message:
    return messages.AccessControlEntryRecord(
        id=acl_id,
        resource_type=AclResourceType.TOPIC,
        resource_name="t",
        pattern_type=PatternType.LITERAL,
        principal="User:a",
        host="*",
        operation=AclOperation.READ,
        permission_type=AclPermission.ALLOW,
    )


def remove_acl(acl_id: uuid.UUID) -> Message:
    return messages.RemoveAccessControlEntryRecord(id=acl_id)


def allocate_ids(next_id: int, broker_id: int = 5) -> Message:
    return messages.ProducerIdsRecord(broker_id=broker_id, broker_epoch=7, next_producer_id=next_id)


START = [
    build_feature(level=LEVEL),
    messages.RegisterBrokerRecord(broker_id=5, broker_epoch=7),
    add_topic("t", ID),
    add_partition(),
    add_acl(ID),
    allocate_ids(1000),
]

FATAL = [
    ([change_broker(epoch=8, fenced=1)], "it changes broker 5 with epoch 8, but its registration has epoch 7"),
    ([change_broker(6, fenced=1)], "it changes broker 6, which is not registered"),
    ([change_broker(fenced=2)], "invalid Fenced value 2"),
    ([change_broker(in_controlled_shutdown=-1)], "invalid InControlledShutdown value -1"),
    ([messages.FenceBrokerRecord(id=5, epoch=8)], "it fences broker 5 with epoch 8"),
    ([messages.UnfenceBrokerRecord(id=6, epoch=7)], "it unfences broker 6, which"),
    ([messages.UnregisterBrokerRecord(broker_id=5, broker_epoch=8)], "it unregisters broker 5 with epoch 8"),
    ([messages.UnregisterBrokerRecord(broker_id=6, broker_epoch=7)], "it unregisters broker 6, which"),
    ([messages.UnregisterControllerRecord(controller_id=9)], "it unregisters controller 9, which"),
    ([add_topic("t", ID)], "it creates topic 't', which already exists"),
    ([add_topic("t", OTHER_ID)], "it creates topic 't', which already exists"),
    ([messages.RemoveTopicRecord(topic_id=OTHER_ID)], "it removes the topic with id"),
    ([messages.RemoveTopicRecord(topic_id=ID), add_partition()], "it sets partition 0 of the topic with id"),
    ([add_partition(replicas=[5, 6])], "invalid number of directories"),
    ([add_partition(replicas=[5, 6], directories=[MIGRATING])], "invalid number of directories"),
    ([add_partition(leader_recovery_state=7)], "invalid leader recovery state 7"),
    ([change_partition(OTHER_ID, leader=-1)], "it sets partition 0 of the topic with id"),
    ([change_partition(index=3, leader=-1)], "it changes partition 3 of topic 't', which has no such partition"),
    ([change_partition(replicas=[5, 6])], "invalid number of directories"),
    ([change_partition(leader_recovery_state=7)], "invalid leader recovery state 7"),
    ([messages.ClearElrRecord(topic_name="u")], "replicas of topic 'u', which does not exist"),
    ([remove_acl(OTHER_ID)], "it removes the ACL with id"),
    ([add_acl(OTHER_ID), remove_acl(ID), remove_acl(OTHER_ID)], "an equal one was removed before"),
    ([allocate_ids(1000)], "it sets the next producer id to 1000, which is not above 1000"),
    ([messages.RemoveUserScramCredentialRecord(name="v", mechanism=1)], "SCRAM credential of user 'v'"),
    ([BEGIN, BEGIN], "it begins a transaction inside another"),
    ([END], "it ends a transaction, but none is open"),
    ([ABORT], "it aborts a transaction, but none is open"),
    ([BEGIN, add_topic("u", OTHER_ID), ABORT, add_partition(OTHER_ID)], "it sets partition 0 of the topic with id"),
]

TOLERATED = [
    [change_broker(fenced=-1, in_controlled_shutdown=1)],
    [messages.RegisterBrokerRecord(broker_id=5, broker_epoch=3)],
    [add_topic("u", ID)],
    [messages.RemoveTopicRecord(topic_id=ID), add_topic("t", OTHER_ID), add_partition(OTHER_ID)],
    [add_partition(), add_partition(partition_id=5, replicas=[9], isr=[9], leader=9)],
    [add_partition(directories=[]), change_partition(replicas=[5, 6])],
    [add_partition(directories=[MIGRATING]), change_partition(replicas=[5, 6])],
    [change_partition(replicas=[5, 6], directories=[])],
    [change_partition(leader_recovery_state=1)],
    [messages.ClearElrRecord(topic_name="")],
    [add_acl(ID)],
    [add_acl(OTHER_ID), remove_acl(ID), add_acl(THIRD_ID), remove_acl(OTHER_ID)],
    [allocate_ids(2000, broker_id=9)],
    [messages.RemoveDelegationTokenRecord(token_id="x")],
    [messages.ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="u", name="retention.ms", value="1")],
    [BEGIN, allocate_ids(2000), ABORT, allocate_ids(2000)],
    [BEGIN, END, BEGIN, add_topic("u", OTHER_ID)],
]


def load_log(root: Path, records: Sequence[Message]) -> LoadResult:
    with LogWriter(root / PARTITION) as log:
        for record in records:
            write_batch(log, record, version=record_version(record, LEVEL))
    return load(MetadataDirectory.find(root))


def load_snapshot(root: Path, records: Sequence[Message]) -> LoadResult:
    (root / PARTITION).mkdir(exist_ok=True)
    with SnapshotWriter(root / PARTITION, end_offset=len(records), epoch=3, timestamp=NOW_MS) as snapshot:
        for record in records:
            snapshot.append(record, record_version(record, LEVEL))
    return load(MetadataDirectory.find(root))


@pytest.mark.parametrize(("records", "reason"), FATAL)
def test_record_that_stops_kafka_is_a_conflict(tmp_path: Path, records: list[Message], reason: str) -> None:
    loaded = load_log(tmp_path, START + records)
    (conflict,) = loaded.conflicts
    assert conflict.offset == len(START + records) - 1
    assert conflict.in_snapshot is False
    assert reason in conflict.reason


@pytest.mark.parametrize("records", TOLERATED)
def test_record_that_kafka_tolerates_is_not_a_conflict(tmp_path: Path, records: list[Message]) -> None:
    assert load_log(tmp_path, START + records).conflicts == ()


def test_abort_does_not_undo_a_conflict(tmp_path: Path) -> None:
    loaded = load_log(tmp_path, [*START, BEGIN, change_broker(epoch=8), ABORT])
    assert [conflict.offset for conflict in loaded.conflicts] == [len(START) + 1]


def test_only_the_first_ten_conflicts_are_kept(tmp_path: Path) -> None:
    loaded = load_log(tmp_path, [change_broker()] * 12)
    assert [conflict.offset for conflict in loaded.conflicts] == list(range(10))
    assert loaded.end_offset == 12


def test_conflicts_in_a_snapshot_have_its_own_offsets(tmp_path: Path) -> None:
    loaded = load_snapshot(tmp_path, [add_topic("t", ID), BEGIN, add_topic("t", OTHER_ID), END])
    marker = "it is a transaction marker, which a snapshot may not contain"
    assert loaded.conflicts == (
        Conflict(2, marker, in_snapshot=True),
        Conflict(3, "it creates topic 't', which already exists", in_snapshot=True),
        Conflict(4, marker, in_snapshot=True),
    )


@pytest.mark.parametrize(
    ("records", "level"),
    [
        ([build_feature("group.version", 1)], 0),
        ([build_feature(level=19), build_feature(level=20), build_feature(level=19)], 20),
        ([build_feature(level=19), BEGIN, build_feature(level=20), ABORT], 20),
    ],
)
def test_highest_level_counts_every_replayed_record(tmp_path: Path, records: list[Message], level: int) -> None:
    assert load_log(tmp_path, records).highest_level == level


def test_snapshot_after_a_downgrade_lowers_the_highest_level(tmp_path: Path) -> None:
    assert load_log(tmp_path, [build_feature(level=20), build_feature(level=19)]).highest_level == 20
    assert load_snapshot(tmp_path, [build_feature(level=19), add_topic("t", ID)]).highest_level == 19


def test_only_the_damaged_real_directory_has_a_conflict(tmp_path: Path) -> None:
    for path in ARCHIVES.glob("*.tar.xz"):
        with tarfile.open(path) as archive:
            archive.extractall(tmp_path, filter="data")
    loads = {
        path.parent.name: load(MetadataDirectory.find(path), unknown=UnknownRecords())
        for path in tmp_path.rglob(PARTITION)
    }
    reason = "it changes broker 1 with epoch 44, but its registration has epoch 37"
    assert loads.pop("wrong-epoch").conflicts == (Conflict(282, reason, in_snapshot=False),)
    assert [name for name, loaded in loads.items() if loaded.conflicts] == []
    assert loads["downgraded"].highest_level == 20


def test_live_read_finds_no_conflict_in_a_mocks_log() -> None:
    with running(metadata_version=LEVEL, broker_listen="127.0.0.1:0", topic="t") as mock:
        loaded = read_cluster(mock.bootstrap).loaded
    assert loaded.image.topics.find("t") is not None
    assert loaded.conflicts == ()
    assert loaded.highest_level == LEVEL
