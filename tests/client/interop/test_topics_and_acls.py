"""The admin client changes topics and ACLs of real Kafka, whose own tools confirm the result."""

import re
from contextlib import asynccontextmanager, contextmanager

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
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.messages import DeleteTopicsRequest, DeleteTopicsResponse
from tests.support.real_kafka.nodes import RealCombined
from tests.support.real_kafka.standard_authorizer import STANDARD_AUTHORIZER

WRITE_APIS = ("CreateTopics", "CreatePartitions", "DeleteTopics", "CreateAcls", "DeleteAcls")
EXISTING_TOPIC = "existing"

SUCCEEDED = "succeeded"
UNKNOWN = "outcome unknown"
OUTCOMES = {
    "create a topic with configs": SUCCEEDED,
    "create a topic with defaults": SUCCEEDED,
    "create an existing topic": "TOPIC_ALREADY_EXISTS",
    "create more replicas than brokers": "INVALID_REPLICATION_FACTOR",
    "add a partition": SUCCEEDED,
    "add no partition": "INVALID_PARTITIONS",
    "delete a topic": SUCCEEDED,
    "delete a missing topic": "UNKNOWN_TOPIC_OR_PARTITION",
    "create a literal ACL": SUCCEEDED,
    "create an ACL with an invalid cluster name": "INVALID_REQUEST",
    "create a prefixed ACL": SUCCEEDED,
    "delete an ACL": SUCCEEDED,
}
"""The outcome of each change if every response arrives."""
OUTCOMES_RETRIED_AT_CONTROLLER = OUTCOMES | {"delete an ACL": UNKNOWN}
"""The retry cannot show which ACLs the first attempt deleted."""
OUTCOMES_RETRIED_AT_BROKER = OUTCOMES_RETRIED_AT_CONTROLLER | {
    "create a topic with configs": UNKNOWN,
    "create a topic with defaults": UNKNOWN,
    "create an existing topic": UNKNOWN,
    "add a partition": UNKNOWN,
    "add no partition": UNKNOWN,
    "delete a topic": UNKNOWN,
    "delete a missing topic": UNKNOWN,
}
"""The client can verify a retried topic change through a controller, but not through a broker."""


def name_outcome(result, *, success=None):
    """Return an item's outcome as the tables spell it. ``success`` is what the client returns if it succeeded."""
    if isinstance(result, OutcomeUnknownError):
        return UNKNOWN
    if isinstance(result, AdminError):
        return result.name
    assert result == success
    return SUCCEEDED


@contextmanager
def losing_first_responses():
    """Lose the first response to each of `WRITE_APIS`, all of which the block must use."""
    request = Connection.request
    lost_apis = []

    async def send(self, message, *arguments, **options):
        response = await request(self, message, *arguments, **options)
        api = message.NAME.removesuffix("Request")
        if api in WRITE_APIS and api not in lost_apis:
            lost_apis.append(api)
            await self.aclose()
            raise ConnectionLostError(self.address, api, "dropped")
        return response

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Connection, "request", send)
        yield
    assert tuple(lost_apis) == WRITE_APIS


async def wait_until(read, is_done):
    """Poll ``read``, since a node publishes a change shortly after the commit."""
    with trio.fail_after(60):
        while not is_done(await read()):
            await trio.lowlevel.checkpoint()


async def change_topics(admin, name, *, broker_admin):
    """Create, grow and delete topics, and return the outcomes. The topic ``name`` remains, with three partitions."""
    temporary = f"{name}-temporary"
    configured = NewTopic(name, num_partitions=2, replication_factor=1, configs={"retention.ms": 60_000})
    overreplicated = NewTopic("overreplicated", num_partitions=1, replication_factor=5)
    created = await admin.create_topics([configured, temporary, EXISTING_TOPIC, overreplicated])
    await wait_until(broker_admin.list_topics, lambda names: temporary in names)
    grown = await admin.create_partitions({name: 3, EXISTING_TOPIC: 1})
    deleted = await admin.delete_topics([temporary, "missing"])

    assert list(created) == [name, temporary, EXISTING_TOPIC, "overreplicated"]
    assert list(grown) == [name, EXISTING_TOPIC]
    assert list(deleted) == [temporary, "missing"]
    return {
        "create a topic with configs": name_outcome(created[name]),
        "create a topic with defaults": name_outcome(created[temporary]),
        "create an existing topic": name_outcome(created[EXISTING_TOPIC]),
        "create more replicas than brokers": name_outcome(created["overreplicated"]),
        "add a partition": name_outcome(grown[name]),
        "add no partition": name_outcome(grown[EXISTING_TOPIC]),
        "delete a topic": name_outcome(deleted[temporary]),
        "delete a missing topic": name_outcome(deleted["missing"]),
    }


async def change_acls(admin, name, *, broker_admin):
    """Create and delete ACLs, and return the outcomes. One remains, which denies Bob the groups prefixed ``name``."""
    read = AclBinding(AclResourceType.TOPIC, name, "User:alice", AclOperation.READ)
    deny = AclBinding(
        AclResourceType.GROUP,
        name,
        principal="User:bob",
        operation=AclOperation.ALL,
        permission=AclPermission.DENY,
        host="10.0.0.1",
        pattern_type=PatternType.PREFIXED,
    )
    invalid = AclBinding(AclResourceType.CLUSTER, "other", "User:alice", AclOperation.ALTER)
    created = await admin.create_acls([read, invalid, deny])
    await wait_until(admin.describe_acls, lambda acls: deny in acls)
    deleted = await admin.delete_acls([read])
    await wait_until(broker_admin.describe_acls, lambda acls: deny in acls and read not in acls)

    assert created.keys() == {read, invalid, deny}
    assert deleted.keys() == {read}
    return {
        "create a literal ACL": name_outcome(created[read]),
        "create an ACL with an invalid cluster name": name_outcome(created[invalid]),
        "create a prefixed ACL": name_outcome(created[deny]),
        "delete an ACL": name_outcome(deleted[read], success=[read]),
    }


async def make_changes_through_both_listeners(*, broker_admin, controller_admin):
    """Make and check the changes with and without lost responses. Returns the names of the topics that remain."""
    names = []

    async def make_changes(admin, name):
        names.append(name)
        topic_outcomes = await change_topics(admin, name, broker_admin=broker_admin)
        acl_outcomes = await change_acls(admin, name, broker_admin=broker_admin)
        return topic_outcomes | acl_outcomes

    assert await make_changes(broker_admin, name="broker") == OUTCOMES
    with losing_first_responses():
        assert await make_changes(broker_admin, name="broker-lost") == OUTCOMES_RETRIED_AT_BROKER
    assert await make_changes(controller_admin, name="controller") == OUTCOMES
    with losing_first_responses():
        assert await make_changes(controller_admin, name="controller-lost") == OUTCOMES_RETRIED_AT_CONTROLLER
    return names


@asynccontextmanager
async def existing_topic(broker_admin):
    """Create `EXISTING_TOPIC` with the default of one partition, and delete it after the block."""
    assert await broker_admin.create_topics([EXISTING_TOPIC]) == {EXISTING_TOPIC: None}
    await wait_until(broker_admin.list_topics, lambda names: EXISTING_TOPIC in names)
    yield
    deletion = DeleteTopicsRequest(topic_names=[EXISTING_TOPIC], timeout_ms=30_000)
    await broker_admin.request(deletion, DeleteTopicsResponse)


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


@pytest.fixture
def node(any_release, kafka_tools, tmp_path):
    """A combined node with an authorizer, which has both a broker listener and a controller listener."""
    kafka_tools(any_release)  # Skips the test if this release cannot run.
    with RealCombined(any_release, folder=tmp_path, properties=STANDARD_AUTHORIZER) as node:
        yield node


async def test_kafkas_tools_see_the_changes(node):
    async with (
        AdminClient(bootstrap_servers=node.bootstrap_server) as broker_admin,
        AdminClient(bootstrap_controllers=node.bootstrap) as controller_admin,
    ):
        async with existing_topic(broker_admin):
            names = await make_changes_through_both_listeners(
                broker_admin=broker_admin, controller_admin=controller_admin
            )
        await wait_until(broker_admin.list_topics, lambda listed: listed == sorted(names))
        described = await broker_admin.describe_topics(names)
        with pytest.raises(UnsupportedByServerError, match="only brokers"):
            await controller_admin.describe_topics(names)

    bootstrap = ("--bootstrap-server", node.bootstrap_server)
    topic_listing = node.tools.run("org.apache.kafka.tools.TopicCommand", *bootstrap, "--describe")
    check_topic_listing(topic_listing.stdout, described)
    check_acl_listing(node.tools.acls(*bootstrap, "--list").stdout, names)
