"""Tests finding the records on which Kafka's replay fails, and the highest metadata.version of a log.

Controllers of Kafka 4.4.0 and 3.9.1 exit on the records of ``FATAL``, and run with those of ``TOLERATED``. ClearElr and
UnregisterController records exist only in 4.4.0.
The helpers such as `change_broker` build records, by default about the broker and topic of ``INITIAL_RECORDS``.
"""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from kafkaproto import messages
from kafkaproto.client.remote_log import read_cluster
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, ConfigResourceType, PatternType
from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.kraft.log_reading.replay import Conflict, LoadResult
from kafkaproto.kraft.log_reading.unknown_records import UnknownRecords
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.messages import AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord
from kafkaproto.messages.base import Message
from kafkaproto.records.snapshot import SnapshotWriter
from mockcontroller import running
from tests.support.archives import extract_archive
from tests.support.kraft.metadata_directories import NOW_MS, PARTITION, build_directory_id, build_feature, write_batch
from tests.support.log_writer import LogWriter
from tests.support.paths import GOLDEN

LEVEL_3_9 = 21
ARCHIVES = GOLDEN / "clusters"
ID, OTHER_ID, THIRD_ID = (uuid.UUID(int=number, version=4) for number in (1, 2, 3))
DIRECTORY_ID = build_directory_id(5)
MIGRATING_DIRECTORY = uuid.UUID(int=0)
BEGIN = BeginTransactionRecord()
END = EndTransactionRecord()
ABORT = AbortTransactionRecord()


def change_broker(broker_id: int = 5, epoch: int = 7, **fields: int) -> Message:
    return messages.BrokerRegistrationChangeRecord(broker_id=broker_id, broker_epoch=epoch, **fields)


def add_topic(name: str, topic_id: uuid.UUID) -> Message:
    return messages.TopicRecord(name=name, topic_id=topic_id)


def add_partition(topic_id: uuid.UUID = ID, **fields: Any) -> Message:
    defaults = {"partition_id": 0, "replicas": [5], "isr": [5], "leader": 5, "directories": [DIRECTORY_ID]}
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


INITIAL_RECORDS = [
    build_feature(level=LEVEL_3_9),
    messages.RegisterBrokerRecord(broker_id=5, broker_epoch=7),
    add_topic("t", ID),
    add_partition(),
    add_acl(ID),
    allocate_ids(1000),
]

# The records that follow INITIAL_RECORDS, and a part of the reason why the last one conflicts.
FATAL = [
    ([change_broker(epoch=8, fenced=1)], "it changes broker 5 with epoch 8, but its registration has epoch 7"),
    ([change_broker(broker_id=6, fenced=1)], "it changes broker 6, which is not registered"),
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
    ([add_partition(replicas=[5, 6], directories=[MIGRATING_DIRECTORY])], "invalid number of directories"),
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
    # A valid change of a broker, and a new registration with a lower epoch.
    [change_broker(fenced=-1, in_controlled_shutdown=1)],
    [messages.RegisterBrokerRecord(broker_id=5, broker_epoch=3)],
    # A reused topic id, and the reused name of a removed topic.
    [add_topic("u", ID)],
    [messages.RemoveTopicRecord(topic_id=ID), add_topic("t", OTHER_ID), add_partition(OTHER_ID)],
    # A repeated partition, a gap in the indexes, and an unregistered replica.
    [add_partition(), add_partition(partition_id=5, replicas=[9], isr=[9], leader=9)],
    # Without assigned directories, their number need not match that of the replicas.
    [add_partition(directories=[]), change_partition(replicas=[5, 6])],
    [add_partition(directories=[MIGRATING_DIRECTORY]), change_partition(replicas=[5, 6])],
    [change_partition(replicas=[5, 6], directories=[])],
    # A recovering leader, and ClearElr for all topics.
    [change_partition(leader_recovery_state=1)],
    [messages.ClearElrRecord(topic_name="")],
    # Duplicate ACLs.
    [add_acl(ID)],
    [add_acl(OTHER_ID), remove_acl(ID), add_acl(THIRD_ID), remove_acl(OTHER_ID)],
    # References to an unknown broker, token and topic.
    [allocate_ids(2000, broker_id=9)],
    [messages.RemoveDelegationTokenRecord(token_id="x")],
    [messages.ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="u", name="retention.ms", value="1")],
    # An aborted transaction has no effect, and the last one may stay open.
    [BEGIN, allocate_ids(2000), ABORT, allocate_ids(2000)],
    [BEGIN, END, BEGIN, add_topic("u", OTHER_ID)],
]


def load_log(root: Path, records: Sequence[Message]) -> LoadResult:
    with LogWriter(root / PARTITION) as log:
        for record in records:
            write_batch(log, record, version=record_version(record, LEVEL_3_9))
    return load(MetadataDirectory.find(root))


def load_snapshot(root: Path, records: Sequence[Message]) -> LoadResult:
    (root / PARTITION).mkdir(exist_ok=True)
    with SnapshotWriter(root / PARTITION, end_offset=len(records), epoch=3, timestamp=NOW_MS) as snapshot:
        for record in records:
            snapshot.append(record, record_version(record, LEVEL_3_9))
    return load(MetadataDirectory.find(root))


@pytest.mark.parametrize(("records", "reason"), FATAL)
def test_record_that_stops_kafka_is_a_conflict(tmp_path: Path, records: list[Message], reason: str) -> None:
    load_result = load_log(tmp_path, INITIAL_RECORDS + records)
    (conflict,) = load_result.conflicts
    assert conflict.offset == len(INITIAL_RECORDS + records) - 1
    assert conflict.in_snapshot is False
    assert reason in conflict.reason


@pytest.mark.parametrize("records", TOLERATED)
def test_record_that_kafka_tolerates_is_not_a_conflict(tmp_path: Path, records: list[Message]) -> None:
    assert load_log(tmp_path, INITIAL_RECORDS + records).conflicts == ()


def test_abort_does_not_undo_a_conflict(tmp_path: Path) -> None:
    load_result = load_log(tmp_path, [*INITIAL_RECORDS, BEGIN, change_broker(epoch=8), ABORT])
    assert [conflict.offset for conflict in load_result.conflicts] == [len(INITIAL_RECORDS) + 1]


def test_only_the_first_ten_conflicts_are_kept(tmp_path: Path) -> None:
    load_result = load_log(tmp_path, [change_broker()] * 12)
    assert [conflict.offset for conflict in load_result.conflicts] == list(range(10))
    assert load_result.end_offset == 12


def test_conflicts_in_a_snapshot_have_its_own_offsets(tmp_path: Path) -> None:
    load_result = load_snapshot(tmp_path, [add_topic("t", ID), BEGIN, add_topic("t", OTHER_ID), END])
    marker = "it is a transaction marker, which a snapshot may not contain"
    # Offset 0 is the snapshot's header.
    assert load_result.conflicts == (
        Conflict(offset=2, reason=marker, in_snapshot=True),
        Conflict(offset=3, reason="it creates topic 't', which already exists", in_snapshot=True),
        Conflict(offset=4, reason=marker, in_snapshot=True),
    )


@pytest.mark.parametrize(
    ("records", "level"),
    [
        pytest.param([build_feature("group.version", level=1)], 0, id="no metadata.version"),
        pytest.param([build_feature(level=19), build_feature(level=20), build_feature(level=19)], 20, id="downgrade"),
        pytest.param([build_feature(level=19), BEGIN, build_feature(level=20), ABORT], 20, id="aborted upgrade"),
    ],
)
def test_highest_level_counts_every_replayed_record(tmp_path: Path, records: list[Message], level: int) -> None:
    assert load_log(tmp_path, records).highest_level == level


def test_snapshot_after_a_downgrade_lowers_the_highest_level(tmp_path: Path) -> None:
    assert load_log(tmp_path, [build_feature(level=20), build_feature(level=19)]).highest_level == 20
    assert load_snapshot(tmp_path, [build_feature(level=19), add_topic("t", ID)]).highest_level == 19


@pytest.fixture(scope="module")
def real_directories(tmp_path_factory: pytest.TempPathFactory) -> dict[str, LoadResult]:
    """The loaded directories that real Kafka wrote, by name."""
    tmp_path = tmp_path_factory.mktemp("real")
    for path in ARCHIVES.glob("*.tar.xz"):
        extract_archive(path, tmp_path)
    return {
        path.parent.name: load(MetadataDirectory.find(path), unknown=UnknownRecords())
        for path in tmp_path.rglob(PARTITION)
    }


def test_only_the_damaged_real_directory_has_a_conflict(real_directories) -> None:
    reason = "it changes broker 1 with epoch 44, but its registration has epoch 37"
    conflicts = {name: loaded.conflicts for name, loaded in real_directories.items() if loaded.conflicts}
    assert conflicts == {"wrong-epoch": (Conflict(offset=282, reason=reason, in_snapshot=False),)}


def test_highest_level_of_a_real_directory_is_that_before_its_downgrade(real_directories) -> None:
    """That cluster was downgraded from level 20."""
    assert real_directories["downgraded"].highest_level == 20


def test_live_read_finds_no_conflict_in_a_mocks_log() -> None:
    with running(metadata_version=LEVEL_3_9, broker_listen="127.0.0.1:0", topic="t") as mock:
        load_result = read_cluster(mock.bootstrap).loaded
    assert load_result.image.topics.find("t") is not None
    assert load_result.conflicts == ()
    assert load_result.highest_level == LEVEL_3_9
