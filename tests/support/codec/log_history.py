"""Generates the metadata records of a long-lived cluster."""

from __future__ import annotations

import random
import uuid
from collections.abc import Iterator

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    NoOpRecord,
    PartitionChangeRecord,
    PartitionRecord,
    RegisterBrokerRecord,
    TopicRecord,
)
from kafkaproto.messages.base import Message

METADATA_VERSION_4_0 = 25

PARTITIONS_PER_TOPIC = 10

BROKER_IDS = (0, 1, 2)

LOG_DIRS = tuple(uuid.UUID(int=50 + broker_id) for broker_id in BROKER_IDS)

RECORD_VERSIONS = {RegisterBrokerRecord.NAME: 3, PartitionRecord.NAME: 2, PartitionChangeRecord.NAME: 2}
"""All other records have version 0."""


def generate_history(count: int, rng: random.Random) -> Iterator[tuple[Message, int]]:
    """Yield about ``count`` records, each with its version."""
    for record in _generate_records(count, rng):
        yield record, RECORD_VERSIONS.get(record.NAME, 0)


def _generate_records(record_count: int, rng: random.Random) -> Iterator[Message]:
    """Yield the records. The first 5% create topics, and the rest are changes and no-ops."""
    yield FeatureLevelRecord(name="metadata.version", feature_level=METADATA_VERSION_4_0)
    for broker_id, log_dir in zip(BROKER_IDS, LOG_DIRS, strict=True):
        yield RegisterBrokerRecord(
            broker_id=broker_id,
            incarnation_id=uuid.UUID(int=broker_id + 1),
            broker_epoch=1,
            fenced=False,
            log_dirs=[log_dir],
        )
    topic_ids: list[uuid.UUID] = []
    record_index = 1 + len(BROKER_IDS)
    while record_index < record_count:
        if record_index < record_count // 20 or not topic_ids:
            topic_id = uuid.UUID(int=rng.getrandbits(128), version=4)
            topic_ids.append(topic_id)
            yield from _generate_topic(f"topic-{len(topic_ids)}", topic_id)
            record_index += 1 + PARTITIONS_PER_TOPIC
        else:
            yield _draw_change(rng, topic_ids, retention_ms=record_index)
            record_index += 1


def _generate_topic(name: str, topic_id: uuid.UUID) -> Iterator[Message]:
    yield TopicRecord(name=name, topic_id=topic_id)
    for partition_id in range(PARTITIONS_PER_TOPIC):
        yield PartitionRecord(
            topic_id=topic_id,
            partition_id=partition_id,
            replicas=list(BROKER_IDS),
            isr=list(BROKER_IDS),
            leader=partition_id % len(BROKER_IDS),
            directories=list(LOG_DIRS),
        )


def _draw_change(rng: random.Random, topic_ids: list[uuid.UUID], *, retention_ms: int) -> Message:
    """Draw a partition change (70%), a config change (5%) or a no-op."""
    topic_id = rng.choice(topic_ids)
    chance = rng.random()
    if chance < 0.7:
        return PartitionChangeRecord(
            topic_id=topic_id, partition_id=rng.randrange(PARTITIONS_PER_TOPIC), isr=[0, 1], leader=rng.randrange(2)
        )
    if chance < 0.75:
        return ConfigRecord(
            resource_type=ConfigResourceType.TOPIC.value,
            resource_name=f"topic-{rng.randrange(len(topic_ids)) + 1}",
            name="retention.ms",
            value=str(retention_ms),
        )
    return NoOpRecord()
