"""CreateTopics (19), DeleteTopics (20), ``--topic``: codes of a real 4.4.0 controller, records, configs."""

from __future__ import annotations

import uuid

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
from kafkaproto.messages.delete_topics_request import DeleteTopicState
from mockcontroller.metadata.configs import Resource
from mockcontroller.options.node import NodeConfig
from mockcontroller.options.table import OptionError
from tests.unit.controller.harness import Peer, running
from tests.unit.handlers.broker_requests import (
    CLUSTER_OPTIONS,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)
from tests.unit.handlers.config_requests import TOPIC
from tests.unit.handlers.topic_requests import build_assigned_topic, build_topic, create_topics

NONE = 0
UNKNOWN = 3
INVALID_TOPIC = 17
DENIED = 29
EXISTS = 36
PARTITIONS = 37
REPLICATION = 38
ASSIGNMENT = 39
INVALID_CONFIG = 40
NOT_CONTROLLER = 41
INVALID_REQUEST = 42
UNKNOWN_ID = 100
POLICY = 44
TIMED_OUT = 7
NOBODY = uuid.UUID(int=0)


async def delete(
    peer: Peer, *topics: str | uuid.UUID | None, version: int = 6, timeout_ms: int = 30_000, **more: object
) -> list[int]:
    states = [
        DeleteTopicState(name=None, topic_id=one) if isinstance(one, uuid.UUID) else DeleteTopicState(name=one)
        for one in topics
    ]
    names = [one for one in topics if isinstance(one, str)]
    body = DeleteTopicsRequest(topics=states) if version >= 6 else DeleteTopicsRequest(topic_names=names)
    body.timeout_ms = timeout_ms
    return [one.error_code for one in (await peer.ask(DeleteTopicsResponse, body, version, **more)).responses]


async def add_broker(peer: Peer, broker_id: int, *, fenced: bool = False) -> uuid.UUID:
    body = build_broker_registration(broker_id)
    _, epoch = await register_broker(peer, body)
    if not fenced:
        assert (await send_heartbeat(peer, broker_id, epoch))[0] == NONE
    return body.log_dirs[0]


async def test_refusals() -> None:
    """One broker, unfenced: codes in the order in which a real controller checks."""
    async with running(CLUSTER_OPTIONS) as peer:
        assert await create_topics(peer, build_topic("t")) == [REPLICATION]
        await add_broker(peer, 1)
        for one, code in (
            (build_topic("a.b"), NONE),
            (build_topic("a_b"), INVALID_TOPIC),
            (build_topic("a.b"), EXISTS),
            (build_topic("t", -1, -1), NONE),
            (build_topic("t3", 1, 3), REPLICATION),
            (build_topic("t4", 0, 1), PARTITIONS),
            (build_topic("t14", 1, 0), REPLICATION),
            (build_topic("a b"), INVALID_TOPIC),
            (build_topic(""), INVALID_TOPIC),
            (build_topic("x" * 250), INVALID_TOPIC),
            (build_topic("t5", retention_ms="abc"), INVALID_CONFIG),
            (build_topic("t6", no_such="1"), INVALID_CONFIG),
            (build_topic("t7", retention_ms=None), INVALID_CONFIG),
            (build_topic("__cluster_metadata"), INVALID_REQUEST),
            (build_assigned_topic("t8", [1], [1]), NONE),
            (build_assigned_topic("t9", [2]), ASSIGNMENT),
            (build_assigned_topic("t11", [1], start=1), 39),
            (build_assigned_topic("t10", [1], partitions=3), INVALID_REQUEST),
            (build_assigned_topic("t12", []), ASSIGNMENT),
            (build_assigned_topic("t13", [1, 1]), ASSIGNMENT),
            (build_topic("big", 10_001), POLICY),
        ):
            assert await create_topics(peer, one) == [code], one.name
        assert await create_topics(peer, build_topic("d"), build_topic("d"), build_topic("e")) == [
            INVALID_REQUEST,
            NONE,
        ]
        before = len(peer.records)
        assert await create_topics(peer, build_topic("v"), validate_only=True) == [NONE]
        assert len(peer.records) == before


async def test_what_refuses_the_whole_request() -> None:
    """7, 41 and 44 are for all topics, each as often as it stands there, where one of them is to be looked at."""
    twice = (build_topic("d"), build_topic("d"))
    async with running(CLUSTER_OPTIONS, topic="t") as peer:
        await add_broker(peer, 1)
        assert await create_topics(peer, build_topic("big", 10_000), build_topic("u"), *twice) == [POLICY] * 4
        assert await create_topics(peer, build_topic("big", 10_001), build_topic("u", -9)) == [POLICY] * 2
        assert await create_topics(peer, build_topic("u"), *twice, timeout_ms=0) == [TIMED_OUT] * 3
        assert await create_topics(peer, *twice, timeout_ms=0) == [INVALID_REQUEST]
        assert await delete(peer, "t", None, "nope", "nope", timeout_ms=-1) == [TIMED_OUT] * 4
        assert await delete(peer, None, None, timeout_ms=0) == [INVALID_REQUEST] * 2
        peer.controller.resign()
        assert (
            await create_topics(peer, build_topic("w"), build_topic("__cluster_metadata"), *twice)
            == [NOT_CONTROLLER] * 4
        )
        assert await create_topics(peer, *twice, build_topic("__cluster_metadata")) == [INVALID_REQUEST] * 2
        assert await delete(peer, "t", None, "nope", "nope") == [NOT_CONTROLLER] * 4
        assert await delete(peer, "nope", uuid.UUID(int=7)) == [UNKNOWN, UNKNOWN_ID]


async def test_cordoned_brokers() -> None:
    """KIP-1066: a broker all of whose directories are cordoned takes no replica, assigned or not."""
    async with running(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, 1)
        body = build_broker_registration(2)
        _, epoch = await register_broker(peer, body)
        assert (await send_heartbeat(peer, 2, epoch, cordoned_log_dirs=list(body.log_dirs)))[0] == NONE
        assert await create_topics(peer, build_topic("t", 1, 2), build_assigned_topic("u", [2])) == [
            REPLICATION,
            ASSIGNMENT,
        ]
        assert await create_topics(peer, build_topic("t", 3, 1)) == [NONE]
        found = [one.replicas for one in peer.records if isinstance(one, PartitionRecord)]
        assert found == [[1], [1], [1]]


async def test_topics_of_one_request_do_not_collide() -> None:
    """Names that differ by dots and underscores alone are held against topics that are there, as Kafka does it."""
    async with running(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, 1)
        assert await create_topics(peer, build_topic("a.b"), build_topic("a_b")) == [NONE, NONE]
        assert await create_topics(peer, build_topic("a.b"), build_topic("a-b"), build_topic("a_b")) == [
            EXISTS,
            NONE,
            EXISTS,
        ]


async def test_records() -> None:
    """Topic, configs, partitions; replicas on unfenced brokers first, in their one directory, which leads."""
    async with running(CLUSTER_OPTIONS) as peer:
        directories = {one: await add_broker(peer, one, fenced=one == 3) for one in (1, 2, 3)}
        before = len(peer.records)
        assert await create_topics(peer, build_topic("t", 2, 2, retention_ms="5000")) == [NONE]
        created, config, *partitions = peer.records[before:]
        assert isinstance(created, TopicRecord)
        assert isinstance(config, ConfigRecord)
        assert config.resource_type == 2
        assert config.resource_name == "t"
        assert config.name == "retention.ms"
        assert config.value == "5000"
        found = [one for one in partitions if isinstance(one, PartitionRecord)]
        assert [(one.replicas, one.isr, one.leader) for one in found] == [([1, 2], [1, 2], 1), ([2, 1], [2, 1], 2)]
        assert found[0].directories == [directories[1], directories[2]]
        before = len(peer.records)
        assert await create_topics(peer, build_topic("u", 1, 3), build_assigned_topic("w", [3])) == [NONE, ASSIGNMENT]
        partition = peer.records[before + 1]
        assert isinstance(partition, PartitionRecord)
        assert partition.replicas == [1, 2, 3]
        assert partition.isr == [1, 2]


async def test_the_answer_lists_configs() -> None:
    """KIP-525: all 37 of a 4.4.0 topic, with their source."""
    async with running(CLUSTER_OPTIONS) as peer:
        await add_broker(peer, 1)
        body = CreateTopicsRequest(topics=[build_topic("t", 3, 1, retention_ms="5000")])
        (found,) = (await peer.ask(CreateTopicsResponse, body, 7)).topics
        assert found.num_partitions == 3
        assert found.replication_factor == 1
        assert len(found.configs or ()) == 37
        sources = {one.name: (one.value, one.config_source) for one in found.configs or ()}
        assert sources["retention.ms"] == ("5000", 1)
        assert sources["min.insync.replicas"] == ("1", 3)
        assert sources["segment.bytes"] == ("1073741824", 5)


async def test_deleting() -> None:
    """By name, by id; its configs go along."""
    async with running(topic=["t", "u", "v", "w"]) as peer:
        topics = peer.controller.state.committed.topics
        by_id = topics.id_of("u")
        assert by_id is not None
        state = peer.controller.state
        found = await delete(peer, "t", "nope", uuid.UUID(int=7), "v", "v", None, by_id)
        assert sorted(found) == [NONE, NONE, UNKNOWN, INVALID_REQUEST, INVALID_REQUEST, UNKNOWN_ID]
        assert sorted(state.committed.topics.names()) == ["v", "w"]
        assert isinstance(peer.records[-1], RemoveTopicRecord)
        assert await delete(peer, "w", "nope", version=5) == [NONE, UNKNOWN]
        assert Resource(TOPIC, "t") not in state.committed.configs


async def test_who_may() -> None:
    """CREATE and DELETE, on CLUSTER or the topic."""
    async with running(topic="t", authorizer=lambda principal, _: principal == "User:admin") as peer:
        assert await create_topics(peer, build_topic("x")) == [DENIED]
        assert await delete(peer, "t", "nope") == [DENIED, DENIED]
        assert await delete(peer, "t", principal="User:admin") == [NONE]


async def test_topics_of_the_start() -> None:
    """``--topic``: no replicas, as many partitions as were said, once only."""
    async with running(topic=["t:3", "u"]) as peer:
        found = [one for one in peer.records if isinstance(one, PartitionRecord)]
        assert [(one.partition_id, one.replicas, one.leader) for one in found] == [
            (0, [], -1),
            (1, [], -1),
            (2, [], -1),
            (0, [], -1),
        ]
        peer.controller.resign()
        await peer.controller.lead()
        assert len([one for one in peer.records if isinstance(one, TopicRecord)]) == 2


@pytest.mark.parametrize(
    ("options", "what"),
    [
        ({"topic": ["a b"]}, "--topic a b"),
        ({"topic": ["t:0"]}, "--topic t:0"),
        ({"topic": ["t", "t:2"]}, "duplicate"),
        ({"config_validation": "maybe"}, "--config-validation maybe"),
        ({"config_constraints": "/nowhere/rules.toml"}, "--config-constraints /nowhere"),
        ({"config_constraints": "x.toml", "config_validation": "off"}, "--config-constraints"),
    ],
)
def test_options_that_make_no_node(options: dict[str, object], what: str) -> None:
    with pytest.raises(OptionError, match=what):
        NodeConfig.of(**options)  # type: ignore[arg-type]


async def test_partitions_are_as_real_brokers_need_them() -> None:
    """Epochs 0, a directory of the broker or the id for one to be chosen; what partitions remember of leaders is void
    with another min.insync.replicas (KIP-966). Records and their order are those of a real 4.4.0 controller.
    """
    async with running(CLUSTER_OPTIONS, topic="first") as peer:
        one = await add_broker(peer, 1)
        body = build_broker_registration(2)
        body.log_dirs = [uuid.UUID(int=2**90 + one) for one in (1, 2)]
        _, epoch = await register_broker(peer, body)
        assert (await send_heartbeat(peer, 2, epoch))[0] == NONE
        before = len(peer.records)
        topics = build_assigned_topic("t", [1, 2]), build_topic("u", min_insync_replicas="1", retention_ms="5")
        assert await create_topics(peer, *topics) == [NONE, NONE]
        made = peer.records[before:]
    kinds = ["TopicRecord", "PartitionRecord", "TopicRecord", "ConfigRecord", "ConfigRecord", "ClearElrRecord"]
    assert [record.NAME for record in made] == [*kinds, "PartitionRecord"]
    partitions = [record for record in peer.records if isinstance(record, PartitionRecord)]
    assert {(record.leader_epoch, record.partition_epoch) for record in partitions} == {(0, 0)}
    assert partitions[1].directories == [one, uuid.UUID(int=1)]


@pytest.mark.parametrize(("release", "code"), [("4.2", INVALID_CONFIG), ("4.4", NONE)])
async def test_topics_have_the_configs_of_the_release(release: str, code: int) -> None:
    async with running(CLUSTER_OPTIONS, release=release) as peer:
        await add_broker(peer, 1)
        assert await create_topics(peer, build_topic("t", max_decompressed_message_bytes="1000000")) == [code]
        answer = await peer.ask(
            CreateTopicsResponse, CreateTopicsRequest(topics=[build_topic("u")], timeout_ms=1000), 7
        )
        names = {one.name for one in answer.topics[0].configs or []}
        assert ("remote.copy.lag.ms" in names) == (release == "4.4")
