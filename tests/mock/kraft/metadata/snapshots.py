"""Builds sample metadata records, and replays records into a snapshot."""

from __future__ import annotations

import uuid

import kafkaproto
from kafkaproto.kraft.controller_rules.release_changes import MINIMUM_LEVEL
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.log import InMemoryLog, PendingBatch
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.messages import (
    BrokerRegistrationChangeRecord,
    FeatureLevelRecord,
    PartitionRecord,
    RegisterBrokerRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.register_broker_record import BrokerEndpoint, BrokerFeature
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from tests.support.mocks.controller_harness import MV_4_4

TOPIC_ID = uuid.UUID(int=1)
DIR_1 = uuid.UUID(int=101)
DIR_2 = uuid.UUID(int=102)
BROKER_ID = 7
BROKER_EPOCH = 5
LEADER_EPOCH = 4
PARTITION_EPOCH = 8


def replay(*records: Message, level: int = MV_4_4) -> Image:
    """Replay records into a new image whose metadata.version is ``level``."""
    log = InMemoryLog()
    level_record = FeatureLevelRecord(name="metadata.version", feature_level=level)
    for record in (level_record, *records):
        log.append(PendingBatch.data(record), epoch=1, timestamp=0)
    image = Image()
    for batch in log:
        image.replay(batch)
    return image


def take_snapshot(*log_records: Message, level: int = MV_4_4) -> list[Message]:
    """Replay records, and return the snapshot without its metadata.version. Check that the snapshot reads back."""
    image = replay(*log_records, level=level)
    _metadata_version, *records = image.records()
    for record in records:
        version = record_version(record, level)
        assert kafkaproto.decode(type(record), version, kafkaproto.encode(record, version)) == record
    # At lower levels, the record versions cannot hold every field.
    if level >= CORDONED_LOG_DIRS_LEVEL:
        assert replay(*records, level=level).same_content(image)
    return records


def build_broker(**overrides: object) -> RegisterBrokerRecord:
    """Build the registration of a broker with two log directories. It is fenced by default."""
    return RegisterBrokerRecord(
        broker_id=BROKER_ID,
        broker_epoch=BROKER_EPOCH,
        incarnation_id=uuid.UUID(int=201),
        rack="r",
        end_points=[BrokerEndpoint(name="P", host="h", port=9092)],
        features=[
            BrokerFeature(name="metadata.version", min_supported_version=MINIMUM_LEVEL, max_supported_version=MV_4_4)
        ],
        log_dirs=[DIR_1, DIR_2],
        **overrides,
    )


def build_broker_change(**overrides: object) -> BrokerRegistrationChangeRecord:
    return BrokerRegistrationChangeRecord(broker_id=BROKER_ID, broker_epoch=BROKER_EPOCH, **overrides)


def build_partition(**overrides: object) -> PartitionRecord:
    """Build partition 0 of TOPIC_ID, with directories and one eligible leader replica."""
    fields: dict[str, object] = {
        "partition_id": 0,
        "topic_id": TOPIC_ID,
        "replicas": [1, 2, 3],
        "isr": [1, 2],
        "leader": 1,
        "leader_epoch": LEADER_EPOCH,
        "partition_epoch": PARTITION_EPOCH,
        "directories": [DIR_1, DIR_2, DIR_2],
        "eligible_leader_replicas": [3],
    }
    return PartitionRecord(**{**fields, **overrides})
