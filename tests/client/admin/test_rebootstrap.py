"""Tests that the client starts again from its bootstrap addresses after REBOOTSTRAP_REQUIRED (KIP-1102)."""

import pytest
import trio

from kafkaproto.client import Address, ClusterIdError, DeadlineError, ErrorCode
from kafkaproto.messages import ListGroupsRequest, ListGroupsResponse, MetadataResponse
from kafkaproto.messages.metadata_response import MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import BROKER_ADDRESS, BROKER_ID

REBOOTSTRAP = MetadataResponse(error_code=ErrorCode.REBOOTSTRAP_REQUIRED)
TOPICS = MetadataResponse(topics=[MetadataResponseTopic(name="orders")])
OTHER_BROKER_ID = 5
OTHER_BROKER = Address("other-broker.invalid", 9092)


def move_bootstrap_address(cluster, **node_options):
    """Let the bootstrap address lead to a new node. Open connections stay with the former one."""
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, REBOOTSTRAP)
    cluster.add_node(BROKER_ID, BROKER_ADDRESS, **node_options)
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, TOPICS)


@pytest.mark.parametrize(("call", "arguments"), [("list_topics", ()), ("describe_topics", ("orders",))])
async def test_call_dials_the_bootstrap_address_again(cluster, call, arguments, autojump_clock):
    admin = cluster.make_client(BROKER_ADDRESS, retries=1)
    await admin.describe_cluster()
    move_bootstrap_address(cluster)
    assert list(await getattr(admin, call)(*arguments)) == ["orders"]
    assert await cluster.count_open_connections() == 1


async def test_learned_brokers_are_forgotten(cluster, autojump_clock):
    cluster.brokers[OTHER_BROKER_ID] = OTHER_BROKER
    cluster.add_node(OTHER_BROKER_ID, OTHER_BROKER)
    admin = cluster.make_client(BROKER_ADDRESS, retries=1)
    await admin.describe_cluster()
    move_bootstrap_address(cluster)
    assert await admin.list_topics() == ["orders"]
    assert OTHER_BROKER not in cluster.attempts


async def test_bootstrap_address_must_still_lead_to_the_same_cluster(cluster, autojump_clock):
    admin = cluster.make_client(BROKER_ADDRESS, retries=1)
    await admin.describe_cluster()
    move_bootstrap_address(cluster, cluster_id="another")
    with pytest.raises(ClusterIdError, match="belongs to cluster another"):
        await admin.list_topics()


async def test_endless_demands_end_at_the_deadline(cluster, autojump_clock):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, REBOOTSTRAP)
    with pytest.raises(DeadlineError, match="REBOOTSTRAP_REQUIRED"):
        await cluster.make_client(BROKER_ADDRESS, retries=1000).list_topics()


async def test_retired_connection_still_delivers_the_response_in_flight(cluster, nursery):
    connection = await cluster.open_connection(BROKER_ADDRESS)
    response = ListGroupsResponse(error_code=ErrorCode.NOT_COORDINATOR)
    cluster.script(BROKER_ADDRESS, ApiKey.LIST_GROUPS, response)
    received = []

    async def ask():
        received.append(await connection.request(ListGroupsRequest(), ListGroupsResponse))

    nursery.start_soon(ask)
    while not cluster.list_requests(BROKER_ADDRESS, ApiKey.LIST_GROUPS):
        await trio.lowlevel.checkpoint()
    await connection.retire()
    assert not connection.closed
    await trio.testing.wait_all_tasks_blocked()
    assert received == [response]
    assert connection.closed
