"""Tests at which address the client reaches the active controller.

The ``cluster`` fixture has three voters, which advertise the addresses LEADER, FOLLOWER and THIRD, and one broker.
FORWARD is a port-forward: no node advertises it, and ``add_node`` decides which node it leads to.
The positional arguments of ``make_client`` are the bootstrap addresses.
"""

from functools import partial

import pytest

from kafkaproto.client import ClusterIdError, ConfigError, Node
from kafkaproto.client.cluster import find_active_controller
from kafkaproto.client.router import RequestRouter
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLUSTER_ID, SILENCE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    THIRD,
    THIRD_ID,
)


async def find_leader_address(admin):
    leader = await admin.find_active_controller()
    return leader.address


@pytest.mark.parametrize("by_fetch", [False, True])
async def test_controller_with_id_zero_can_lead(cluster, by_fetch):
    cluster.leader_id = 0
    cluster.controllers[0] = FORWARD
    cluster.add_node(0, FORWARD)
    router = cluster.make_client(FOLLOWER, client_class=partial(RequestRouter, finds_leader_by_fetch=by_fetch))
    leader = await find_active_controller(router)
    assert leader == Node(id=0, host=FORWARD.host, port=FORWARD.port)


async def test_finding_the_leader_requires_bootstrap_controllers(cluster):
    with pytest.raises(ConfigError, match="requires bootstrap controllers"):
        await cluster.make_client(BROKER_ADDRESS).find_active_controller()


async def test_broker_among_the_bootstrap_controllers_is_not_taken_for_the_leader(cluster):
    cluster.add_node(BROKER_ID, FORWARD)
    assert await find_leader_address(cluster.make_client(FOLLOWER, FORWARD)) == LEADER


async def test_address_that_the_leader_shares_with_a_follower_is_used_without_verification(cluster):
    cluster.controllers[FOLLOWER_ID] = LEADER
    assert await find_leader_address(cluster.make_client(LEADER)) == LEADER
    assert cluster.endpoints[LEADER].keys() == [ApiKey.DESCRIBE_CLUSTER]


async def test_slow_port_forward_is_tried_again_after_the_advertised_address_fails(cluster, autojump_clock):
    del cluster.endpoints[LEADER]
    cluster.add_node(LEADER_ID, FORWARD)
    default_handler = cluster.endpoints[FORWARD].handlers[ApiKey.DESCRIBE_QUORUM]
    cluster.script(FORWARD, ApiKey.DESCRIBE_QUORUM, SILENCE, default_handler)
    assert await find_leader_address(cluster.make_client(FOLLOWER, FORWARD)) == FORWARD


async def test_call_to_the_leader_by_id_prefers_its_bootstrap_address(cluster):
    cluster.add_node(LEADER_ID, FORWARD)
    await cluster.make_client(FORWARD).api_versions(LEADER_ID)
    assert cluster.attempts == [FORWARD]


async def test_call_to_a_follower_does_not_involve_the_leader(cluster):
    await cluster.make_client(FOLLOWER).api_versions(THIRD_ID)
    assert cluster.attempts == [FOLLOWER, THIRD]


async def test_call_to_a_new_leader_by_id_does_not_go_to_the_former_leader(cluster):
    admin = cluster.make_client(LEADER)
    await admin.find_active_controller()
    cluster.leader_id = THIRD_ID
    await admin.api_versions(THIRD_ID)
    assert cluster.attempts == [LEADER, THIRD]


async def test_unlisted_node_is_verified_against_the_expected_cluster(cluster):
    cluster.add_node(THIRD_ID, FORWARD, cluster_id="other")
    admin = cluster.make_client(LEADER, expect_cluster_id=CLUSTER_ID)
    with pytest.raises(ClusterIdError):
        await admin.api_versions(Node(THIRD_ID, FORWARD.host, FORWARD.port))
