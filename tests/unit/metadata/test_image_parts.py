"""Tests that every metadata record is replayed and reaches the next snapshot, as far as its level allows (S3, K1)."""

from __future__ import annotations

import random
import uuid

import pytest

import kafkaproto
from kafkaproto import messages
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    AbortTransactionRecord,
    BeginTransactionRecord,
    BrokerRegistrationChangeRecord,
    ClearElrRecord,
    ClientQuotaRecord,
    ConfigRecord,
    DelegationTokenRecord,
    FeatureLevelRecord,
    FenceBrokerRecord,
    PartitionChangeRecord,
    PartitionRecord,
    ProducerIdsRecord,
    RegisterBrokerRecord,
    RemoveDelegationTokenRecord,
    RemoveTopicRecord,
    RemoveUserScramCredentialRecord,
    TopicRecord,
    UnfenceBrokerRecord,
    UnregisterBrokerRecord,
    UserScramCredentialRecord,
    ZkMigrationStateRecord,
)
from kafkaproto.messages.base import Message, UnknownTag
from kafkaproto.messages.client_quota_record import EntityData
from kafkaproto.messages.register_broker_record import BrokerEndpoint, BrokerFeature
from kafkaproto.schema.model import MessageKind
from mockcontroller.metadata.image import _IMAGE_REPLAYS, _SECTION_REPLAYS, Image
from mockcontroller.metadata.log import InMemoryLog, PendingBatch
from mockcontroller.metadata.record_versions import record_version
from mockcontroller.metadata.topics import Topics

TOPIC_ID = uuid.UUID(int=1)
OTHER_TOPIC_ID = uuid.UUID(int=2)
DIR_1 = uuid.UUID(int=101)
DIR_2 = uuid.UUID(int=102)

# Levels of metadata.version.
LOG_DIRS_LEVEL = 17
CORDONED_DIRS_LEVEL = 30
LEVEL_4_4 = 33

# Values of the field ``fenced`` in a BrokerRegistrationChangeRecord.
FENCE = 1
UNCHANGED = 0
UNFENCE = -1


def replay(*records: Message, level: int = LEVEL_4_4) -> Image:
    log = InMemoryLog()
    level_record = FeatureLevelRecord(name="metadata.version", feature_level=level)
    for record in (level_record, *records):
        log.append(PendingBatch.data(record), epoch=1, timestamp=0)
    image = Image()
    for batch in log:
        image.replay(batch)
    return image


def take_snapshot(*log_records: Message, level: int = LEVEL_4_4) -> list[Message]:
    """Replay records, and return the snapshot without its metadata.version. Check that the snapshot reads back."""
    image = replay(*log_records, level=level)
    _metadata_version, *records = image.records()
    for record in records:
        version = record_version(record, level)
        assert kafkaproto.decode(type(record), version, kafkaproto.encode(record, version)) == record
    # At lower levels, the record versions cannot hold every field.
    if level >= CORDONED_DIRS_LEVEL:
        assert replay(*records, level=level).same_content(image)
    return records


def build_broker(**overrides: object) -> RegisterBrokerRecord:
    return RegisterBrokerRecord(
        broker_id=7,
        broker_epoch=5,
        incarnation_id=DIR_1,
        rack="r",
        end_points=[BrokerEndpoint(name="P", host="h", port=9092)],
        features=[BrokerFeature(name="metadata.version", min_supported_version=7, max_supported_version=33)],
        log_dirs=[DIR_1, DIR_2],
        **overrides,  # type: ignore[arg-type]
    )


def build_change(**overrides: object) -> BrokerRegistrationChangeRecord:
    return BrokerRegistrationChangeRecord(broker_id=7, broker_epoch=5, **overrides)  # type: ignore[arg-type]


def test_every_metadata_record_of_4_4_can_be_replayed() -> None:
    """The records of tiered storage are excluded, since they have their own topic."""
    schemas = [getattr(messages, name).schema() for name in dir(messages) if name.endswith("Record")]
    kinds = {schema.name: schema.kind for schema in schemas}
    names = {name for name, kind in kinds.items() if kind is MessageKind.METADATA and not name.startswith("Remote")}
    assert len(names) == 27
    assert not names - _SECTION_REPLAYS.keys() - _IMAGE_REPLAYS.keys()


@pytest.mark.parametrize(
    ("record", "changed_fields"),
    [
        (build_broker(cordoned_log_dirs=[DIR_1]), {"cordoned_log_dirs": [DIR_1]}),
        (build_change(fenced=UNFENCE), {"fenced": False}),
        (build_change(in_controlled_shutdown=1), {"in_controlled_shutdown": True}),
        (build_change(cordoned_log_dirs=[]), {"cordoned_log_dirs": []}),
        (UnfenceBrokerRecord(id=7, epoch=5), {"fenced": False}),
    ],
)
def test_record_updates_the_broker_registration(record, changed_fields) -> None:
    assert take_snapshot(build_broker(), record) == [build_broker(**changed_fields)]


@pytest.mark.parametrize("record", [build_change(fenced=FENCE), FenceBrokerRecord(id=7, epoch=5)])
def test_record_fences_the_broker(record) -> None:
    assert take_snapshot(build_broker(fenced=False), record) == [build_broker(fenced=True)]


def test_empty_log_dirs_in_a_change_keep_the_previous_ones() -> None:
    (registration,) = take_snapshot(build_broker(), build_change(log_dirs=[DIR_2]), build_change(log_dirs=[]))
    assert isinstance(registration, RegisterBrokerRecord)
    assert registration.log_dirs == [DIR_2]


def test_unregistered_broker_is_removed() -> None:
    assert take_snapshot(build_broker(), UnregisterBrokerRecord(broker_id=7)) == []


def test_change_for_an_earlier_broker_epoch_is_ignored() -> None:
    stale_change = BrokerRegistrationChangeRecord(broker_id=7, broker_epoch=4, fenced=UNFENCE)
    stale_unfence = UnfenceBrokerRecord(id=7, epoch=4)
    unknown_broker = UnfenceBrokerRecord(id=8, epoch=5)
    assert take_snapshot(build_broker(), stale_change, stale_unfence, unknown_broker) == [build_broker()]


@pytest.mark.parametrize(
    ("level", "version", "log_dirs", "cordoned_dirs"),
    [
        pytest.param(7, 1, [], None, id="oldest"),
        pytest.param(8, 2, [], None, id="before log directories"),
        pytest.param(LOG_DIRS_LEVEL, 3, [DIR_1, DIR_2], None, id="log directories"),
        pytest.param(CORDONED_DIRS_LEVEL, 4, [DIR_1, DIR_2], [DIR_1], id="cordoned directories"),
    ],
)
def test_broker_record_has_the_version_and_fields_of_the_level(level, version, log_dirs, cordoned_dirs) -> None:
    (registration,) = take_snapshot(build_broker(cordoned_log_dirs=[DIR_1]), level=level)
    assert record_version(registration, level) == version
    assert isinstance(registration, RegisterBrokerRecord)
    assert registration.log_dirs == log_dirs
    assert registration.cordoned_log_dirs == cordoned_dirs


def build_partition(**overrides: object) -> PartitionRecord:
    fields: dict[str, object] = {
        "partition_id": 0,
        "topic_id": TOPIC_ID,
        "replicas": [1, 2, 3],
        "isr": [1, 2],
        "leader": 1,
        "leader_epoch": 4,
        "partition_epoch": 8,
        "directories": [DIR_1, DIR_2, DIR_2],
        "eligible_leader_replicas": [3],
    }
    return PartitionRecord(**{**fields, **overrides})  # type: ignore[arg-type]


def test_topic_and_partition_reach_the_snapshot() -> None:
    records = [TopicRecord(name="t", topic_id=TOPIC_ID), build_partition()]
    assert take_snapshot(*records) == records


@pytest.mark.parametrize(
    ("changes", "side_effects"),
    [
        ({}, {}),
        ({"leader": 2, "isr": [2]}, {"leader_epoch": 5}),
        ({"leader": -1, "leader_recovery_state": 1}, {"leader_epoch": 5}),
        (
            {"eligible_leader_replicas": [], "last_known_elr": [3], "adding_replicas": [4]},
            {"eligible_leader_replicas": None},
        ),
    ],
)
def test_partition_change_updates_fields_and_epochs(changes, side_effects) -> None:
    """Every change raises the partition epoch, and a new leader also the leader epoch. An empty ELR becomes null."""
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    change = PartitionChangeRecord(partition_id=0, topic_id=TOPIC_ID, **changes)
    expected = build_partition(partition_epoch=9, **(changes | side_effects))
    assert take_snapshot(topic, build_partition(), change) == [topic, expected]


def test_clear_elr_applies_to_all_topics_or_the_named_one() -> None:
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    cleared = build_partition(partition_epoch=9, eligible_leader_replicas=None)
    for name, expected in (("", cleared), ("t", cleared), ("u", build_partition())):
        assert take_snapshot(topic, build_partition(), ClearElrRecord(topic_name=name)) == [topic, expected]


def test_partition_at_level_16_has_no_elr_or_directories() -> None:
    _, partition = take_snapshot(TopicRecord(name="t", topic_id=TOPIC_ID), build_partition(), level=16)
    assert partition == build_partition(eligible_leader_replicas=None, directories=[])


def list_changed_fields(**changes: object) -> dict[str, object]:
    """Apply a change to a partition at leader epoch 4 and partition epoch 8, and return the fields that differ.

    The image copies each field by name. Distinct values reveal a field that a later Kafka adds and the image loses.
    """
    fields = {name: value for value, name in enumerate(PartitionRecord.FIELDS, 10)}
    fields.update(topic_id=TOPIC_ID, partition_id=0, leader_epoch=4, partition_epoch=8)
    fields.update(isr=[1], replicas=[2], directories=[DIR_1])
    topics = Topics()
    topics.set_partition(PartitionRecord(**fields))
    topics.change_partition(PartitionChangeRecord(topic_id=TOPIC_ID, partition_id=0, **changes))
    after = topics.partitions(TOPIC_ID)[0]
    return {name: getattr(after, name) for name, value in fields.items() if getattr(after, name) != value}


def test_empty_change_raises_only_the_partition_epoch() -> None:
    assert list_changed_fields() == {"partition_epoch": 9}


def test_change_of_the_leader_raises_both_epochs() -> None:
    assert list_changed_fields(leader=99) == {"leader": 99, "leader_epoch": 5, "partition_epoch": 9}


@pytest.mark.parametrize("name", sorted(set(PartitionChangeRecord.FIELDS) - {"topic_id", "partition_id", "leader"}))
def test_change_of_one_field_keeps_the_others(name: str) -> None:
    value = [99] if name in ("isr", "replicas", "directories") else 99
    assert list_changed_fields(**{name: value}) == {name: value, "partition_epoch": 9}


def test_removing_a_topic_removes_its_configs() -> None:
    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    other_topic = TopicRecord(name="u", topic_id=OTHER_TOPIC_ID)
    topic_config = ConfigRecord(resource_type=ConfigResourceType.TOPIC, resource_name="t", name="n", value="v")
    broker_config = ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="t", name="n", value="v")
    unknown_topic_id = uuid.UUID(int=101)
    removals = [RemoveTopicRecord(topic_id=TOPIC_ID), RemoveTopicRecord(topic_id=unknown_topic_id)]

    snapshot = take_snapshot(topic, other_topic, build_partition(), topic_config, broker_config, *removals)

    assert snapshot == [other_topic, broker_config]


def test_quota_is_identified_by_its_entity_in_any_order() -> None:
    def build_quota(value: float, *, remove: bool = False, reverse: bool = False) -> ClientQuotaRecord:
        entity = [EntityData(entity_type="user", entity_name="u"), EntityData(entity_type="client-id")]
        return ClientQuotaRecord(entity=entity[::-1] if reverse else entity, key="k", value=value, remove=remove)

    assert take_snapshot(build_quota(1.0), build_quota(2.0, reverse=True)) == [build_quota(2.0, reverse=True)]
    assert take_snapshot(build_quota(1.0), build_quota(0.0, remove=True, reverse=True)) == []


def test_credential_is_identified_by_user_and_mechanism() -> None:
    credential = UserScramCredentialRecord(name="u", mechanism=1, salt=b"a")
    replacement = UserScramCredentialRecord(name="u", mechanism=1, salt=b"b")
    assert take_snapshot(credential, replacement) == [replacement]
    assert take_snapshot(credential, RemoveUserScramCredentialRecord(name="u", mechanism=2)) == [credential]
    assert take_snapshot(credential, RemoveUserScramCredentialRecord(name="u", mechanism=1)) == []


def test_delegation_token_is_kept_until_removed() -> None:
    token = DelegationTokenRecord(token_id="t", owner="o", renewers=["r"])
    assert take_snapshot(token) == [token]
    assert take_snapshot(token, RemoveDelegationTokenRecord(token_id="t")) == []


def test_snapshot_keeps_only_the_next_producer_id() -> None:
    ids = ProducerIdsRecord(broker_id=1, broker_epoch=9, next_producer_id=3000)
    assert take_snapshot(ids) == [ProducerIdsRecord(broker_id=-1, broker_epoch=-1, next_producer_id=3000)]


def test_zk_migration_state_is_dropped() -> None:
    assert take_snapshot(ZkMigrationStateRecord(zk_migration_state=3)) == []


def test_unknown_tags_do_not_reach_the_snapshot() -> None:
    tags = [UnknownTag(tag=9, data=b"x")]
    quota = ClientQuotaRecord(
        entity=[EntityData(entity_type="u", unknown_tagged_fields=tags)], unknown_tagged_fields=tags
    )
    assert take_snapshot(quota) == [ClientQuotaRecord(entity=[EntityData(entity_type="u")])]
    assert quota.entity[0].unknown_tagged_fields == tags

    topic = TopicRecord(name="t", topic_id=TOPIC_ID)
    assert take_snapshot(build_partition(unknown_tagged_fields=tags), topic) == [topic, build_partition()]


def test_aborted_transaction_rolls_back_every_section() -> None:
    records: list[Message] = [
        build_broker(),
        TopicRecord(name="t", topic_id=TOPIC_ID),
        build_partition(),
        ProducerIdsRecord(next_producer_id=5),
        UserScramCredentialRecord(name="u"),
        DelegationTokenRecord(token_id="t"),
        ClientQuotaRecord(key="k"),
    ]
    assert len(take_snapshot(*records)) == len(records)
    assert take_snapshot(BeginTransactionRecord(), *records, AbortTransactionRecord()) == []


def build_random_log(rng: random.Random, *, batch_count: int) -> InMemoryLog:
    """Build a log that changes the same few topics, brokers and users repeatedly."""
    log = InMemoryLog()
    for _ in range(batch_count):
        topic = uuid.UUID(int=rng.randrange(3))
        candidates = [
            TopicRecord(name=str(topic), topic_id=topic),
            PartitionRecord(topic_id=topic, partition_id=rng.randrange(2), isr=[rng.randrange(5)]),
            PartitionChangeRecord(topic_id=topic, partition_id=rng.randrange(2), isr=[9], leader=1),
            RemoveTopicRecord(topic_id=topic),
            build_broker(fenced=rng.random() < 0.5),
            build_change(fenced=rng.choice([UNFENCE, UNCHANGED, FENCE])),
            ClearElrRecord(),
            UserScramCredentialRecord(name=rng.choice("ab"), iterations=rng.randrange(9)),
        ]
        log.append(PendingBatch.data(rng.choice(candidates)), epoch=1, timestamp=0)
    return log


def test_replaying_into_a_clone_leaves_the_original_unchanged(seed: int) -> None:
    rng = random.Random(seed)
    batches = list(build_random_log(rng, batch_count=80))
    cut = rng.randrange(len(batches))
    original = Image()
    for batch in batches[:cut]:
        original.replay(batch)
    before = list(map(repr, original.records()))

    copy = original.clone()
    assert copy == original
    for batch in batches[cut:]:
        copy.replay(batch)
    assert list(map(repr, original.records())) == before
