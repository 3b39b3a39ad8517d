"""Tests that every section of an image replays its records, and reaches the next snapshot.

`take_snapshot` replays its arguments into a new image, and returns the records of that image's snapshot. Brokers and
topics have further tests in test_broker_records.py and test_topic_records.py. This covers S3 and K1 in
docs/dev/requirements.md.
"""

from __future__ import annotations

import random
import uuid

from kafkaproto import messages
from kafkaproto.kraft.metadata.image import _IMAGE_REPLAYS, _SECTION_REPLAYS, Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.messages import (
    AbortTransactionRecord,
    BeginTransactionRecord,
    ClearElrRecord,
    ClientQuotaRecord,
    DelegationTokenRecord,
    PartitionChangeRecord,
    PartitionRecord,
    ProducerIdsRecord,
    RemoveDelegationTokenRecord,
    RemoveTopicRecord,
    RemoveUserScramCredentialRecord,
    TopicRecord,
    UserScramCredentialRecord,
    ZkMigrationStateRecord,
)
from kafkaproto.messages.base import Message, UnknownTag
from kafkaproto.messages.client_quota_record import EntityData
from kafkaproto.schema.model import MessageKind
from tests.mock.kraft.metadata.snapshots import (
    TOPIC_ID,
    build_broker,
    build_broker_change,
    build_partition,
    take_snapshot,
)

FENCE = 1
"""The value of ``fenced`` by which a BrokerRegistrationChangeRecord fences a broker."""
UNCHANGED = 0
UNFENCE = -1
NO_BROKER = -1
NO_EPOCH = -1
SCRAM_SHA_256 = 1
SCRAM_SHA_512 = 2
POST_MIGRATION = 3


def test_every_metadata_record_can_be_replayed() -> None:
    """The records of tiered storage are excluded, since they have their own topic."""
    schemas = [getattr(messages, name).schema() for name in dir(messages) if name.endswith("Record")]
    kinds = {schema.name: schema.kind for schema in schemas}
    names = {name for name, kind in kinds.items() if kind is MessageKind.METADATA and not name.startswith("Remote")}
    assert "TopicRecord" in names
    assert not names - _SECTION_REPLAYS.keys() - _IMAGE_REPLAYS.keys()


def test_quota_is_identified_by_its_entity_in_any_order() -> None:
    def build_quota(value: float, *, remove: bool = False, reverse: bool = False) -> ClientQuotaRecord:
        entity = [EntityData(entity_type="user", entity_name="u"), EntityData(entity_type="client-id")]
        return ClientQuotaRecord(entity=entity[::-1] if reverse else entity, key="k", value=value, remove=remove)

    assert take_snapshot(build_quota(1.0), build_quota(2.0, reverse=True)) == [build_quota(2.0, reverse=True)]
    assert take_snapshot(build_quota(1.0), build_quota(0.0, remove=True, reverse=True)) == []


def test_credential_is_identified_by_user_and_mechanism() -> None:
    credential = UserScramCredentialRecord(name="u", mechanism=SCRAM_SHA_256, salt=b"a")
    replacement = UserScramCredentialRecord(name="u", mechanism=SCRAM_SHA_256, salt=b"b")
    assert take_snapshot(credential, replacement) == [replacement]
    assert take_snapshot(credential, RemoveUserScramCredentialRecord(name="u", mechanism=SCRAM_SHA_512)) == [credential]
    assert take_snapshot(credential, RemoveUserScramCredentialRecord(name="u", mechanism=SCRAM_SHA_256)) == []


def test_delegation_token_is_kept_until_removed() -> None:
    token = DelegationTokenRecord(token_id="t", owner="o", renewers=["r"])
    assert take_snapshot(token) == [token]
    assert take_snapshot(token, RemoveDelegationTokenRecord(token_id="t")) == []


def test_snapshot_keeps_only_the_next_producer_id() -> None:
    ids = ProducerIdsRecord(broker_id=1, broker_epoch=9, next_producer_id=3000)
    assert take_snapshot(ids) == [ProducerIdsRecord(broker_id=NO_BROKER, broker_epoch=NO_EPOCH, next_producer_id=3000)]


def test_zk_migration_state_is_dropped() -> None:
    assert take_snapshot(ZkMigrationStateRecord(zk_migration_state=POST_MIGRATION)) == []


def test_unknown_tags_of_a_quota_stay_in_the_record_but_do_not_reach_the_snapshot() -> None:
    tags = [UnknownTag(tag=9, data=b"x")]
    quota = ClientQuotaRecord(
        entity=[EntityData(entity_type="u", unknown_tagged_fields=tags)], unknown_tagged_fields=tags
    )
    assert take_snapshot(quota) == [ClientQuotaRecord(entity=[EntityData(entity_type="u")])]
    assert quota.entity[0].unknown_tagged_fields == tags


def test_unknown_tags_of_a_partition_do_not_reach_the_snapshot() -> None:
    tags = [UnknownTag(tag=9, data=b"x")]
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
            build_broker_change(fenced=rng.choice([UNFENCE, UNCHANGED, FENCE])),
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
