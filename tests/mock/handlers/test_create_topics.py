"""The topics that CreateTopics accepts, and the configs that it stores and returns.

The expected error codes and records are those of a real 4.4.0 controller.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.messages import (
    CreateTopicsRequest,
    CreateTopicsResponse,
)
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.topic_lifecycle import add_broker
from tests.mock.handlers.topic_requests import build_assigned_topic, build_topic, create_topics
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

RESERVED_TOPIC = build_topic("__cluster_metadata")
DUPLICATES = (build_topic("d"), build_topic("d"))


async def list_new_topic_configs(release: str) -> set[str]:
    """Create a topic at a controller of this release, and return the config names in the response."""
    request = CreateTopicsRequest(topics=[build_topic("t")], timeout_ms=1000)
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        await add_broker(peer, broker_id=1)
        response = await peer.send(CreateTopicsResponse, request, version=7)
    return {config.name for config in response.topics[0].configs}


async def test_create_without_brokers_is_rejected() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        assert await create_topics(peer, build_topic("t")) == [ErrorCode.INVALID_REPLICATION_FACTOR]


@pytest.mark.parametrize(
    ("topic", "error_code"),
    [
        pytest.param(build_topic("t", partitions=-1, replicas=-1), ErrorCode.NONE, id="default-counts"),
        pytest.param(build_assigned_topic("t", [1], [1]), ErrorCode.NONE, id="manual-assignment"),
        pytest.param(build_topic("a.b"), ErrorCode.TOPIC_ALREADY_EXISTS, id="existing-name"),
        pytest.param(build_topic("a_b"), ErrorCode.INVALID_TOPIC_EXCEPTION, id="colliding-name"),
        pytest.param(build_topic("a b"), ErrorCode.INVALID_TOPIC_EXCEPTION, id="invalid-character"),
        pytest.param(build_topic(""), ErrorCode.INVALID_TOPIC_EXCEPTION, id="empty-name"),
        pytest.param(build_topic("x" * 250), ErrorCode.INVALID_TOPIC_EXCEPTION, id="long-name"),
        pytest.param(RESERVED_TOPIC, ErrorCode.INVALID_REQUEST, id="reserved-name"),
        pytest.param(build_topic("t", replicas=3), ErrorCode.INVALID_REPLICATION_FACTOR, id="too-many-replicas"),
        pytest.param(build_topic("t", replicas=0), ErrorCode.INVALID_REPLICATION_FACTOR, id="no-replicas"),
        pytest.param(build_topic("t", partitions=0), ErrorCode.INVALID_PARTITIONS, id="no-partitions"),
        pytest.param(build_topic("t", partitions=10_001), ErrorCode.POLICY_VIOLATION, id="too-many-partitions"),
        pytest.param(build_topic("t", retention_ms="abc"), ErrorCode.INVALID_CONFIG, id="invalid-config-value"),
        pytest.param(build_topic("t", retention_ms=None), ErrorCode.INVALID_CONFIG, id="null-config-value"),
        pytest.param(build_topic("t", no_such="1"), ErrorCode.INVALID_CONFIG, id="unknown-config"),
        pytest.param(
            build_assigned_topic("t", [1], partitions=3), ErrorCode.INVALID_REQUEST, id="assignment-and-count"
        ),
        pytest.param(build_assigned_topic("t", [2]), ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="unknown-broker"),
        pytest.param(
            build_assigned_topic("t", [1], start=1), ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="no-partition-0"
        ),
        pytest.param(build_assigned_topic("t", []), ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="empty-assignment"),
        pytest.param(build_assigned_topic("t", [1, 1]), ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="repeated-broker"),
    ],
)
async def test_create_validates_the_topic(topic: CreatableTopic, error_code: int) -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        assert await create_topics(peer, build_topic("a.b")) == [ErrorCode.NONE]

        assert await create_topics(peer, topic) == [error_code]


async def test_create_rejects_a_duplicate_name_once_and_creates_the_other_topics() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        assert await create_topics(peer, *DUPLICATES, build_topic("e")) == [ErrorCode.INVALID_REQUEST, ErrorCode.NONE]


async def test_validate_only_writes_nothing() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        records_before = peer.records

        assert await create_topics(peer, build_topic("t"), validate_only=True) == [ErrorCode.NONE]
        assert peer.records == records_before


@pytest.mark.parametrize(
    "topics",
    [
        [build_topic("big", partitions=10_000), build_topic("u"), *DUPLICATES],
        [build_topic("big", partitions=10_001), build_topic("u", partitions=-9)],
    ],
    ids=["sum-exceeds-limit", "negative-count-does-not-reduce-sum"],
)
async def test_exceeding_the_partition_limit_fails_every_entry(topics: list[CreatableTopic]) -> None:
    """One request may create at most 10,000 partitions."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        assert await create_topics(peer, *topics) == [ErrorCode.POLICY_VIOLATION] * len(topics)


async def test_colliding_names_in_one_request_are_both_created() -> None:
    """Kafka checks for dot and underscore collisions only against the topics that already exist."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        first_errors = await create_topics(peer, build_topic("a.b"), build_topic("a_b"))
        second_errors = await create_topics(peer, build_topic("a.b"), build_topic("a-b"), build_topic("a_b"))

    assert first_errors == [ErrorCode.NONE, ErrorCode.NONE]
    assert second_errors == [ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]


async def test_create_response_lists_all_configs_with_their_source() -> None:
    """KIP-525 adds the list. A topic of release 4.4.0 has 37 configs."""
    request = CreateTopicsRequest(topics=[build_topic("t", partitions=3, retention_ms="5000")])
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        response = await peer.send(CreateTopicsResponse, request, version=7)

    (topic,) = response.topics
    assert topic.num_partitions == 3
    assert topic.replication_factor == 1
    assert len(topic.configs) == 37

    configs = {config.name: (config.value, config.config_source) for config in topic.configs}
    assert configs["retention.ms"] == ("5000", ConfigSource.DYNAMIC_TOPIC_CONFIG)
    assert configs["min.insync.replicas"] == ("1", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)
    assert configs["segment.bytes"] == ("1073741824", ConfigSource.DEFAULT_CONFIG)


async def test_setting_min_insync_replicas_writes_clear_elr_record() -> None:
    """Eligible leader replicas (KIP-966) are valid only for the min.insync.replicas that they were chosen under."""
    topics = [build_topic("t"), build_topic("u", min_insync_replicas="1", retention_ms="5")]
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        record_count = len(peer.records)

        assert await create_topics(peer, *topics) == [ErrorCode.NONE, ErrorCode.NONE]

        record_names = [record.NAME for record in peer.records[record_count:]]

    assert record_names[:2] == ["TopicRecord", "PartitionRecord"]
    assert record_names[2:] == ["TopicRecord", "ConfigRecord", "ConfigRecord", "ClearElrRecord", "PartitionRecord"]


@pytest.mark.parametrize(("release", "error_code"), [("4.2", ErrorCode.INVALID_CONFIG), ("4.4", ErrorCode.NONE)])
async def test_create_accepts_only_configs_of_the_release(release: str, error_code: int) -> None:
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        await add_broker(peer, broker_id=1)

        assert await create_topics(peer, build_topic("t", max_decompressed_message_bytes="1000000")) == [error_code]


async def test_create_response_lists_only_configs_of_the_release() -> None:
    assert "remote.copy.lag.ms" not in await list_new_topic_configs("4.2")
    assert "remote.copy.lag.ms" in await list_new_topic_configs("4.4")
