"""Tests CreateTopics (key 19), DeleteTopics (key 20) and the ``--topic`` option.

The expected error codes and records are those of a real 4.4.0 controller.
"""

from __future__ import annotations

import uuid
from collections import Counter

import pytest

from kafkaproto.messages import (
    ConfigRecord,
    CreateTopicsRequest,
    CreateTopicsResponse,
    DeleteTopicsRequest,
    DeleteTopicsResponse,
    PartitionRecord,
    RemoveTopicRecord,
    TopicRecord,
)
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.configs import Resource
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.table import OptionError
from tests.unit.controller.harness import Peer, running_controller
from tests.unit.handlers.broker_requests import (
    CLUSTER_OPTIONS,
    build_broker_registration,
    draw_uuid,
    register_broker,
    send_heartbeat,
)
from tests.unit.handlers.config_requests import TOPIC
from tests.unit.handlers.topic_requests import build_assigned_topic, build_topic, create_topics

UNKNOWN_TOPIC_ID = uuid.UUID(int=7)
UNASSIGNED_DIRECTORY = uuid.UUID(int=1)
METADATA_TOPIC = build_topic("__cluster_metadata")
DUPLICATES = (build_topic("d"), build_topic("d"))

# The config sources of a CreateTopics response.
TOPIC_CONFIG = 1
CLUSTER_DEFAULT_CONFIG = 3
DEFAULT_CONFIG = 5


def build_delete_entry(topic: str | uuid.UUID | None) -> DeleteTopicState:
    if isinstance(topic, uuid.UUID):
        return DeleteTopicState(name=None, topic_id=topic)
    return DeleteTopicState(name=topic)


async def delete_topics(
    peer: Peer, *topics: str | uuid.UUID | None, version: int = 6, timeout_ms: int = 30_000, **context_options: object
) -> list[int]:
    """Send DeleteTopics, and return each topic's error code. ``None`` is an entry with neither name nor id."""
    if version >= 6:
        body = DeleteTopicsRequest(topics=[build_delete_entry(topic) for topic in topics], timeout_ms=timeout_ms)
    else:
        body = DeleteTopicsRequest(topic_names=list(topics), timeout_ms=timeout_ms)
    response = await peer.send(DeleteTopicsResponse, body, version, **context_options)
    return [result.error_code for result in response.responses]


async def add_broker(
    peer: Peer, broker_id: int, *, fenced: bool = False, cordoned: bool = False, **registration_fields: object
) -> uuid.UUID:
    """Register a broker, unfence it unless ``fenced`` is set, and return the id of its first log directory."""
    registration = build_broker_registration(broker_id, **registration_fields)
    _, epoch = await register_broker(peer, registration)
    if not fenced:
        heartbeat_fields = {"cordoned_log_dirs": list(registration.log_dirs)} if cordoned else {}
        heartbeat = await send_heartbeat(peer, broker_id, epoch, **heartbeat_fields)
        assert heartbeat.error_code == ErrorCode.NONE
    return registration.log_dirs[0]


def list_partition_records(peer: Peer) -> list[PartitionRecord]:
    return [record for record in peer.records if isinstance(record, PartitionRecord)]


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
        pytest.param(METADATA_TOPIC, ErrorCode.INVALID_REQUEST, id="reserved-name"),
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
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        assert await create_topics(peer, *topics) == [ErrorCode.POLICY_VIOLATION] * len(topics)


async def test_expired_timeout_fails_every_entry() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        await add_broker(peer, broker_id=1)

        create_errors = await create_topics(peer, build_topic("u"), *DUPLICATES, timeout_ms=0)
        delete_errors = await delete_topics(peer, "t", None, "nope", "nope", timeout_ms=-1)

    assert create_errors == [ErrorCode.REQUEST_TIMED_OUT] * 3
    assert delete_errors == [ErrorCode.REQUEST_TIMED_OUT] * 4


async def test_request_without_valid_entries_does_not_time_out() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        assert await create_topics(peer, *DUPLICATES, timeout_ms=0) == [ErrorCode.INVALID_REQUEST]
        assert await delete_topics(peer, None, None, timeout_ms=0) == [ErrorCode.INVALID_REQUEST] * 2


async def test_inactive_controller_fails_every_entry() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        peer.controller.resign()

        create_errors = await create_topics(peer, build_topic("w"), METADATA_TOPIC, *DUPLICATES)
        delete_errors = await delete_topics(peer, "t", None, "nope", "nope")

    assert create_errors == [ErrorCode.NOT_CONTROLLER] * 4
    assert delete_errors == [ErrorCode.NOT_CONTROLLER] * 4


async def test_inactive_controller_reports_entry_errors_if_there_is_nothing_to_write() -> None:
    async with running_controller(CLUSTER_OPTIONS, topic="t") as peer:
        peer.controller.resign()

        create_errors = await create_topics(peer, *DUPLICATES, METADATA_TOPIC)
        delete_errors = await delete_topics(peer, "nope", UNKNOWN_TOPIC_ID)

    assert create_errors == [ErrorCode.INVALID_REQUEST] * 2
    assert delete_errors == [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID]


async def test_broker_with_only_cordoned_directories_gets_no_replicas() -> None:
    """KIP-1066 applies to automatic and manual assignments."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)
        await add_broker(peer, broker_id=2, cordoned=True)

        assert await create_topics(peer, build_topic("t", replicas=2)) == [ErrorCode.INVALID_REPLICATION_FACTOR]
        assert await create_topics(peer, build_assigned_topic("u", [2])) == [ErrorCode.INVALID_REPLICA_ASSIGNMENT]

        assert await create_topics(peer, build_topic("t", partitions=3)) == [ErrorCode.NONE]
        assert [partition.replicas for partition in list_partition_records(peer)] == [[1], [1], [1]]


async def test_colliding_names_in_one_request_are_both_created() -> None:
    """Kafka checks for dot and underscore collisions only against the topics that already exist."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, broker_id=1)

        first_errors = await create_topics(peer, build_topic("a.b"), build_topic("a_b"))
        second_errors = await create_topics(peer, build_topic("a.b"), build_topic("a-b"), build_topic("a_b"))

    assert first_errors == [ErrorCode.NONE, ErrorCode.NONE]
    assert second_errors == [ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]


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
    assert configs["retention.ms"] == ("5000", TOPIC_CONFIG)
    assert configs["min.insync.replicas"] == ("1", CLUSTER_DEFAULT_CONFIG)
    assert configs["segment.bytes"] == ("1073741824", DEFAULT_CONFIG)


async def test_delete_removes_topics_by_name_and_id_despite_invalid_entries() -> None:
    async with running_controller(topic=["by-name", "by-id", "twice", "untouched"]) as peer:
        state = peer.controller.state
        topic_id = state.committed.topics.id_of("by-id")
        assert topic_id is not None

        error_codes = await delete_topics(peer, "by-name", "nope", UNKNOWN_TOPIC_ID, "twice", "twice", None, topic_id)

        assert Counter(error_codes) == {
            ErrorCode.NONE: 2,
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: 1,
            ErrorCode.UNKNOWN_TOPIC_ID: 1,
            ErrorCode.INVALID_REQUEST: 2,  # One for the duplicate name, and one for the empty entry.
        }
        assert sorted(state.committed.topics.names()) == ["twice", "untouched"]
        assert isinstance(peer.records[-1], RemoveTopicRecord)


async def test_delete_version_5_takes_a_list_of_names() -> None:
    async with running_controller(topic="t") as peer:
        error_codes = await delete_topics(peer, "t", "nope", version=5)

    assert error_codes == [ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]


async def test_delete_removes_the_topics_configs() -> None:
    async with running_controller(CLUSTER_OPTIONS) as peer:
        state = peer.controller.state
        await add_broker(peer, broker_id=1)
        await create_topics(peer, build_topic("t", retention_ms="5000"))
        assert Resource(TOPIC, "t") in state.committed.configs

        assert await delete_topics(peer, "t") == [ErrorCode.NONE]

        assert Resource(TOPIC, "t") not in state.committed.configs


async def test_create_and_delete_need_authorization() -> None:
    async with running_controller(topic="t", authorizer=lambda principal, _: principal == "User:admin") as peer:
        assert await create_topics(peer, build_topic("x")) == [ErrorCode.TOPIC_AUTHORIZATION_FAILED]
        assert await delete_topics(peer, "t", "nope") == [ErrorCode.TOPIC_AUTHORIZATION_FAILED] * 2
        assert await delete_topics(peer, "t", principal="User:admin") == [ErrorCode.NONE]


async def test_topic_option_creates_partitions_without_replicas() -> None:
    async with running_controller(topic=["t:3", "u"]) as peer:
        partitions = list_partition_records(peer)

    assert [partition.partition_id for partition in partitions] == [0, 1, 2, 0]
    assert all(partition.replicas == [] for partition in partitions)
    assert all(partition.leader == -1 for partition in partitions)


async def test_topic_option_does_not_create_topics_again_after_an_election() -> None:
    async with running_controller(topic=["t:3", "u"]) as peer:
        peer.controller.resign()
        await peer.controller.lead()

        assert [record.name for record in peer.records if isinstance(record, TopicRecord)] == ["t", "u"]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"topic": ["a b"]}, "--topic a b"),
        ({"topic": ["t:0"]}, "--topic t:0"),
        ({"topic": ["t", "t:2"]}, "duplicate"),
        ({"config_validation": "maybe"}, "--config-validation maybe"),
        ({"config_constraints": "/nowhere/rules.toml"}, "--config-constraints /nowhere"),
        ({"config_constraints": "x.toml", "config_validation": "off"}, "--config-constraints"),
    ],
)
def test_invalid_topic_or_config_option_raises_option_error(options: dict[str, object], message: str) -> None:
    with pytest.raises(OptionError, match=message):
        NodeConfig.of(**options)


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


@pytest.mark.parametrize(("release", "error_code"), [("4.2", ErrorCode.INVALID_CONFIG), ("4.4", ErrorCode.NONE)])
async def test_create_accepts_only_configs_of_the_release(release: str, error_code: int) -> None:
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        await add_broker(peer, broker_id=1)

        assert await create_topics(peer, build_topic("t", max_decompressed_message_bytes="1000000")) == [error_code]


async def list_new_topic_configs(release: str) -> set[str]:
    """Create a topic at a controller of this release, and return the config names in the response."""
    request = CreateTopicsRequest(topics=[build_topic("t")], timeout_ms=1000)
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        await add_broker(peer, broker_id=1)
        response = await peer.send(CreateTopicsResponse, request, version=7)
    return {config.name for config in response.topics[0].configs}


async def test_create_response_lists_only_configs_of_the_release() -> None:
    assert "remote.copy.lag.ms" not in await list_new_topic_configs("4.2")
    assert "remote.copy.lag.ms" in await list_new_topic_configs("4.4")
