"""The replicas, leaders and directories of the partitions that CreateTopics writes.

The expected error codes and records are those of a real 4.4.0 controller.
"""

from __future__ import annotations

import uuid

from kafkaproto.messages import (
    ConfigRecord,
    TopicRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.topic_lifecycle import add_broker, list_partition_records
from tests.mock.handlers.topic_requests import build_assigned_topic, build_topic, create_topics
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS, draw_uuid
from tests.support.mocks.config_requests import TOPIC
from tests.support.mocks.controller_harness import running_controller

UNASSIGNED_DIRECTORY = uuid.UUID(int=1)


async def test_broker_with_only_cordoned_directories_gets_no_replicas() -> None:
    """KIP-1066 applies to automatic and manual assignments."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        await add_broker(peer, broker_id=2, cordoned=True)

        assert await create_topics(peer, build_topic("t", replicas=2)) == [ErrorCode.INVALID_REPLICATION_FACTOR]
        assert await create_topics(peer, build_assigned_topic("u", [2])) == [ErrorCode.INVALID_REPLICA_ASSIGNMENT]

        assert await create_topics(peer, build_topic("t", partitions=3)) == [ErrorCode.NONE]
        assert [partition.replicas for partition in list_partition_records(peer)] == [[1], [1], [1]]


async def test_create_writes_topic_then_configs_then_partitions_on_unfenced_brokers() -> None:
    topic = build_topic("t", partitions=2, replicas=2, retention_ms="5000")
    async with running_controller(CLUSTER_OPTIONS) as peer:
        directories = [await add_broker(peer, broker_id=1), await add_broker(peer, broker_id=2)]
        await add_broker(peer, broker_id=3, fenced=True)
        record_count = len(peer.records)

        assert await create_topics(peer, topic) == [ErrorCode.NONE]

        topic_record, config_record, *partitions = peer.records[record_count:]

    assert isinstance(topic_record, TopicRecord)
    assert config_record == ConfigRecord(resource_type=TOPIC, resource_name="t", name="retention.ms", value="5000")
    assert [partition.replicas for partition in partitions] == [[1, 2], [2, 1]]
    assert [partition.isr for partition in partitions] == [[1, 2], [2, 1]]
    assert [partition.leader for partition in partitions] == [1, 2]
    assert partitions[0].directories == directories


async def test_fenced_broker_is_last_replica_and_outside_the_isr() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        await add_broker(peer, broker_id=2)
        await add_broker(peer, broker_id=3, fenced=True)

        assert await create_topics(peer, build_topic("t", replicas=3)) == [ErrorCode.NONE]

        (partition,) = list_partition_records(peer)

    assert partition.replicas == [1, 2, 3]
    assert partition.isr == [1, 2]


async def test_assignment_to_only_fenced_brokers_is_rejected() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        await add_broker(peer, broker_id=3, fenced=True)

        codes = await create_topics(peer, build_topic("valid"), build_assigned_topic("t", [3]))

        assert codes == [ErrorCode.NONE, ErrorCode.INVALID_REPLICA_ASSIGNMENT]


async def test_new_partitions_start_at_epoch_0() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="from-option") as peer:
        await add_broker(peer, broker_id=1)

        await create_topics(peer, build_assigned_topic("assigned", [1]), build_topic("placed"))

        partitions = list_partition_records(peer)

    assert [partition.leader_epoch for partition in partitions] == [0, 0, 0]
    assert [partition.partition_epoch for partition in partitions] == [0, 0, 0]


async def test_replica_directory_is_unassigned_if_the_broker_has_several() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        only_directory = await add_broker(peer, broker_id=1)
        await add_broker(peer, broker_id=2, log_dirs=[draw_uuid(), draw_uuid()])

        assert await create_topics(peer, build_assigned_topic("t", [1, 2])) == [ErrorCode.NONE]

        (partition,) = list_partition_records(peer)

    assert partition.directories == [only_directory, UNASSIGNED_DIRECTORY]
