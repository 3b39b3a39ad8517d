"""Tests how a client verifies that its connections lead to one cluster.

Unless a cluster id is expected, the first bootstrap node that responds defines the cluster, and is called the origin.
The client requests the origin's cluster id only when it uses a second address.

``cluster`` is a ``ScriptedCluster`` with the id ``CLUSTER_ID``, and controllers at ``LEADER`` and ``FOLLOWER``. No node
listens at ``FORWARD`` until a test adds one. ``make_discovery`` takes the bootstrap addresses.
"""

import pytest

from kafkaproto.client import ClusterIdError, ConnectionLostError, ErrorCode
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.messages import (
    DescribeClusterResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
    fetch_response,
)
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE, CLUSTER_ID
from tests.support.client.scripted_cluster import (
    DENIED,
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    NO_DEADLINE,
    build_fetch_response,
)


def hide_cluster_id(cluster, *addresses):
    """Make the nodes deny DescribeCluster. They still reject a Fetch that carries another cluster's id."""
    for address in addresses:
        cluster.script(address, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(error_code=DENIED))


async def test_first_bootstrap_node_used_defines_the_cluster(cluster):
    cluster.add_node(LEADER_ID, FORWARD, cluster_id="other")
    discovery = cluster.make_discovery(FORWARD, LEADER)
    await discovery.connect(LEADER, NO_DEADLINE)
    with pytest.raises(ClusterIdError, match=f"other, not to cluster {CLUSTER_ID}, which was found at {LEADER}"):
        await discovery.connect(FORWARD, NO_DEADLINE)


async def test_second_bootstrap_node_defines_the_cluster_if_the_first_is_gone(cluster):
    discovery = cluster.make_discovery(LEADER, FOLLOWER)
    await discovery.connect(LEADER, NO_DEADLINE)
    cluster.script(LEADER, ApiKey.DESCRIBE_CLUSTER, CLOSE)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert discovery.identity.origin == FOLLOWER


async def test_lost_response_of_the_origin_fails_a_connection_to_an_advertised_address(cluster):
    cluster.script(LEADER, ApiKey.DESCRIBE_CLUSTER, CLOSE)
    with pytest.raises(ConnectionLostError):
        await cluster.make_discovery(LEADER).connect(FOLLOWER, NO_DEADLINE)


async def test_fetch_exposes_another_cluster_that_hides_its_id(cluster):
    hide_cluster_id(cluster, LEADER)
    discovery = cluster.make_discovery(LEADER, expect_cluster_id="other")
    with pytest.raises(ClusterIdError, match="another cluster, not to the expected cluster other"):
        await discovery.connect(LEADER, NO_DEADLINE)


async def test_origin_that_hides_its_id_confirms_the_id_of_a_member(cluster):
    hide_cluster_id(cluster, LEADER)
    discovery = cluster.make_discovery(LEADER)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert discovery.identity.cluster_id == CLUSTER_ID


async def test_origin_that_hides_its_id_denies_the_id_of_another_cluster(cluster):
    hide_cluster_id(cluster, LEADER)
    cluster.add_node(FOLLOWER_ID, FOLLOWER, cluster_id="other")
    with pytest.raises(ClusterIdError, match=f"cluster other, not to the cluster of {LEADER}"):
        await cluster.make_discovery(LEADER).connect(FOLLOWER, NO_DEADLINE)


async def test_hidden_id_is_requested_once_per_connection(cluster):
    hide_cluster_id(cluster, LEADER, FOLLOWER)
    discovery = cluster.make_discovery(LEADER)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert cluster.endpoints[FOLLOWER].keys() == [ApiKey.DESCRIBE_CLUSTER]


async def test_address_is_unverified_until_the_cluster_id_is_learned(cluster):
    discovery = cluster.make_discovery(FORWARD)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert discovery.identity.unverified == {FOLLOWER}

    cluster.add_node(LEADER_ID, FORWARD)
    await discovery.describe(NO_DEADLINE)
    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert discovery.identity.unverified == set()


async def test_origin_connection_counts_as_verified_once_it_has_returned_the_id(cluster):
    discovery = cluster.make_discovery(LEADER)
    connection = await discovery.connect(LEADER, NO_DEADLINE)
    assert discovery.identity.find_connection(LEADER) is None

    await discovery.connect(FOLLOWER, NO_DEADLINE)
    assert discovery.identity.find_connection(LEADER) is connection


async def test_change_is_not_sent_to_an_unverified_leader(cluster):
    hide_cluster_id(cluster, LEADER, FOLLOWER)
    redirect = build_fetch_response(error_code=ErrorCode.NOT_LEADER_OR_FOLLOWER)
    redirect.node_endpoints = [fetch_response.NodeEndpoint(node_id=LEADER_ID, host=LEADER.host, port=LEADER.port)]
    cluster.script(FOLLOWER, ApiKey.FETCH, redirect)
    observer = cluster.make_client(FOLLOWER, client_class=MetadataObserver)
    with pytest.raises(ClusterIdError, match="may belong to another cluster"):
        await observer.router.request(UnregisterBrokerRequest(), UnregisterBrokerResponse)
