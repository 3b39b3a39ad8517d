"""``request(..., node=ID)`` sends to that node."""

import asyncio

import pytest
import trio

from kafkaproto import client
from kafkaproto.client import AdminError, ConfigError, ErrorCode, NotReadyError
from kafkaproto.client.asyncio import AdminClient as AsyncioClient
from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    FindCoordinatorRequest,
    FindCoordinatorResponse,
    ListGroupsRequest,
    ListGroupsResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from mockcontroller import running_cluster

NODE_IDS = [1, 2, 3]


@pytest.fixture
def cluster():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0") as cluster:
        yield cluster


@pytest.fixture
def admin(cluster):
    with AdminClient(bootstrap_servers=cluster.bootstrap_server, config={"retries": 1}) as admin:
        yield admin


def test_each_leader_lists_its_offsets(admin):
    admin.create_topics([client.NewTopic("orders", 3)])
    partitions = admin.describe_topics(["orders"])["orders"].partitions
    assert sorted(partition.leader for partition in partitions) == NODE_IDS
    for partition in partitions:
        topic = ListOffsetsTopic(
            name="orders", partitions=[ListOffsetsPartition(partition_index=partition.index, timestamp=-1)]
        )
        response = admin.request(
            ListOffsetsRequest(replica_id=-1, topics=[topic]), ListOffsetsResponse, node=partition.leader
        )
        assert response.topics[0].partitions[0].error_code == ErrorCode.NONE


def test_each_coordinator_describes_its_group(admin):
    for group in "abc":
        coordinator = admin.request(FindCoordinatorRequest(key=group), FindCoordinatorResponse)
        response = admin.request(
            DescribeGroupsRequest(groups=[group]), DescribeGroupsResponse, node=coordinator.node_id
        )
        assert response.groups[0].error_code == ErrorCode.GROUP_ID_NOT_FOUND


@pytest.mark.parametrize(
    ("client_class", "run"), [(client.AdminClient, trio.run), (AsyncioClient, lambda main: asyncio.run(main()))]
)
def test_async_clients_retry_at_the_same_node(cluster, client_class, run):
    cluster.fault("ListGroups node=2 drop=before")

    async def main():
        async with client_class(bootstrap_servers=cluster.bootstrap_server) as admin:
            for node_id in NODE_IDS:
                await admin.request(ListGroupsRequest(), ListGroupsResponse, node=node_id)

    run(main)

    assert [request.node_id for request in cluster.received if request.api == "ListGroups"] == [1, 2, 2, 3]


def test_rejection_by_a_follower_is_not_retried(cluster):
    follower_id = max(set(NODE_IDS) - {cluster.active_id})
    with (
        AdminClient(bootstrap_controllers=cluster.bootstrap) as admin,
        pytest.raises(AdminError, match="NOT_CONTROLLER"),
    ):
        admin.request(UnregisterBrokerRequest(broker_id=9), UnregisterBrokerResponse, node=follower_id)

    assert [request.node_id for request in cluster.received if request.api == "UnregisterBroker"] == [follower_id]


@pytest.mark.parametrize(
    ("node", "error"), [(9, NotReadyError), (-1, ConfigError), ("1", TypeError), (True, TypeError)]
)
def test_error_names_an_invalid_node(admin, node, error):
    with pytest.raises(error, match="node"):
        admin.request(ListGroupsRequest(), ListGroupsResponse, node=node)
