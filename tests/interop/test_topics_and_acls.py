"""The admin client changes topics and ACLs of real Kafka, whose own tools confirm the result."""

import re

import pytest
import trio

from kafkaproto.client import (
    AclBinding,
    AclOperation,
    AclPermission,
    AclResourceType,
    AdminClient,
    AdminError,
    Connection,
    ConnectionLostError,
    NewTopic,
    OutcomeUnknownError,
    PatternType,
    UnsupportedByServerError,
)
from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse
from kafkaproto.uuids import uuid_to_text

from .real_kafka import RealCombined
from .standard_authorizer import STANDARD_AUTHORIZER

WRITE_APIS = ("CreateTopics", "CreatePartitions", "DeleteTopics", "CreateAcls", "DeleteAcls")


def name_errors(results):
    """Replace each AdminError with its name."""
    return {item: result.name if isinstance(result, AdminError) else result for item, result in results.items()}


def list_unknown(results):
    return [item for item, result in results.items() if isinstance(result, OutcomeUnknownError)]


def assert_results(results, expected, unknown_items):
    """Compare the results, except that the outcome of each of ``unknown_items`` must be unknown."""
    assert list_unknown(results) == unknown_items
    assert name_errors(results) == expected | {item: results[item] for item in unknown_items}


def lose_first_responses(patch):
    """Lose the first response to each changing API. Returns the APIs that this happened to."""
    request = Connection.request
    lost_apis = []

    async def send(self, message, *arguments):
        response = await request(self, message, *arguments)
        api = message.NAME.removesuffix("Request")
        if api in WRITE_APIS and api not in lost_apis:
            lost_apis.append(api)
            await self.aclose()
            raise ConnectionLostError(self.address, api, "dropped")
        return response

    patch.setattr(Connection, "request", send)
    return lost_apis


async def wait_until(read, is_done):
    """Poll ``read``, since a node publishes a change shortly after the commit."""
    with trio.fail_after(60):
        while not is_done(await read()):
            await trio.lowlevel.checkpoint()


async def check_topic_changes(admin, name, *, broker_admin, is_unverifiable):
    """Create, grow and delete topics, leaving the topic ``name`` with three partitions."""
    temporary = f"{name}-gone"
    topics = [
        NewTopic(name, num_partitions=2, replication_factor=1, configs={"retention.ms": 60_000}),
        temporary,
        "old",
        NewTopic("wide", num_partitions=1, replication_factor=5),
    ]
    errors = {"old": "TOPIC_ALREADY_EXISTS", "wide": "INVALID_REPLICATION_FACTOR"}
    unknown_items = [name, temporary, "old"] if is_unverifiable else []
    assert_results(await admin.create_topics(topics), {name: None, temporary: None, **errors}, unknown_items)
    await wait_until(broker_admin.list_topics, lambda names: temporary in names)

    grown = await admin.create_partitions({name: 3, "old": 1})
    assert_results(grown, {name: None, "old": "INVALID_PARTITIONS"}, [name, "old"] if is_unverifiable else [])
    deleted = await admin.delete_topics([temporary, "none"])
    unknown_items = [temporary, "none"] if is_unverifiable else []
    assert_results(deleted, {temporary: None, "none": "UNKNOWN_TOPIC_OR_PARTITION"}, unknown_items)


async def check_acl_changes(admin, name, *, broker_admin, is_lossy):
    """Create and delete ACLs, leaving one that denies Bob the groups with the prefix ``name``."""
    read = AclBinding(AclResourceType.TOPIC, name, "User:alice", AclOperation.READ)
    deny = AclBinding(
        AclResourceType.GROUP, name, "User:bob", AclOperation.ALL, AclPermission.DENY, "10.0.0.1", PatternType.PREFIXED
    )
    invalid = AclBinding(AclResourceType.CLUSTER, "other", "User:alice", AclOperation.ALTER)
    created = await admin.create_acls([read, invalid, deny])
    assert name_errors(created) == {read: None, invalid: "INVALID_REQUEST", deny: None}
    await wait_until(admin.describe_acls, lambda acls: deny in acls)
    assert_results(await admin.delete_acls([read]), {read: [read]}, [read] if is_lossy else [])
    await wait_until(broker_admin.describe_acls, lambda acls: deny in acls and read not in acls)


async def check_changes(admin, name, *, broker_admin):
    await check_topic_changes(admin, name, broker_admin=broker_admin, is_unverifiable=False)
    await check_acl_changes(admin, name, broker_admin=broker_admin, is_lossy=False)


async def check_changes_with_lost_responses(admin, name, *, broker_admin):
    """The outcome of a retried topic change is known through a controller, but not through a broker."""
    with pytest.MonkeyPatch.context() as patch:
        lost_apis = lose_first_responses(patch)
        await check_topic_changes(admin, name, broker_admin=broker_admin, is_unverifiable=admin is broker_admin)
        await check_acl_changes(admin, name, broker_admin=broker_admin, is_lossy=True)
    assert tuple(lost_apis) == WRITE_APIS


async def test_kafkas_tools_see_the_changes(any_release, kafka_tools, tmp_path):
    """Changes go through both listeners, with and without lost responses. Only the broker's can describe topics."""
    tools = kafka_tools(any_release)
    # The shared nodes have no authorizer, and one combined node has both kinds of listener.
    with RealCombined(any_release, folder=tmp_path, properties=STANDARD_AUTHORIZER) as node:
        async with (
            AdminClient(bootstrap_servers=node.bootstrap_server) as broker_admin,
            AdminClient(bootstrap_controllers=node.bootstrap) as controller_admin,
        ):
            assert await broker_admin.create_topics(["old"]) == {"old": None}
            await wait_until(broker_admin.list_topics, lambda names: "old" in names)
            names = []
            for kind, admin in (("broker", broker_admin), ("controller", controller_admin)):
                await check_changes(admin, kind, broker_admin=broker_admin)
                await check_changes_with_lost_responses(admin, f"{kind}-lost", broker_admin=broker_admin)
                names += [kind, f"{kind}-lost"]

            with pytest.raises(UnsupportedByServerError, match="only brokers"):
                await controller_admin.describe_topics(names)
            await broker_admin.request(
                DeleteTopicsRequest(topic_names=["old"], timeout_ms=30_000), DeleteTopicsResponse
            )
            await wait_until(broker_admin.list_topics, lambda listed: listed == sorted(names))
            described = await broker_admin.describe_topics(names)

        bootstrap = ("--bootstrap-server", node.bootstrap_server)
        topics = tools.run("org.apache.kafka.tools.TopicCommand", *bootstrap, "--describe").stdout
        acls = tools.acls(*bootstrap, "--list").stdout

    check_topic_listing(topics, described)
    check_acl_listing(acls, names)


def check_topic_listing(topics, described):
    """Compare the output of ``kafka-topics --describe`` with our client's descriptions."""
    summaries = re.findall(r"Topic: (\S+)\s+TopicId: (\S+)\s+PartitionCount: 3\s.*retention\.ms=60000", topics)
    assert dict(summaries) == {name: uuid_to_text(topic.topic_id) for name, topic in described.items()}
    partitions = re.findall(r"Topic: (\S+)\s+Partition: (\d+)\s+Leader: (\d+)\s+Replicas: (\d+)\s+Isr: (\d+)", topics)
    assert {(name, *map(int, numbers)) for name, *numbers in partitions} == {
        (name, partition.index, partition.leader, *partition.replicas, *partition.isr)
        for name, topic in described.items()
        for partition in topic.partitions
    }


def check_acl_listing(acls, names):
    """The output of ``kafka-acls --list`` must have only Bob's ACL for each name."""
    assert sorted(re.findall(r"resourceType=GROUP, name=(\S+), patternType=PREFIXED", acls)) == sorted(names)
    assert acls.count("principal=User:bob, host=10.0.0.1, operation=ALL, permissionType=DENY") == len(names)
    assert "User:alice" not in acls
