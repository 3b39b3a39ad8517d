"""Tests how the client finds out which node is at an address, and how that node is configured."""

import pytest

from kafkaproto.client import ClientError
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.endpoint_probe import Occupant, probe_endpoint
from kafkaproto.client.errors import WrongNodeError
from kafkaproto.client.node_configs import read_static_voters
from kafkaproto.client.node_probe import probe_members
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import DescribeClusterResponse, FetchResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLUSTER_ID, SILENCE
from tests.support.client.scripted_cluster import (
    DENIED,
    FOLLOWER,
    FOLLOWER_ID,
    LEADER,
    LEADER_ID,
    NO_DEADLINE,
    THIRD,
    UNREACHABLE,
)


async def probe_for_follower(cluster, address):
    pool = cluster.make_discovery(LEADER).pool
    return await probe_endpoint(pool, address, uses_tls=False, node_id=FOLLOWER_ID, cluster_id=CLUSTER_ID)


async def probe_controllers(cluster, addresses):
    return await probe_members(cluster.make_discovery(LEADER), CONTROLLER, addresses)


@pytest.mark.parametrize(
    ("address", "occupant"),
    [(FOLLOWER, Occupant.TARGET), (THIRD, Occupant.OTHER_NODE), (UNREACHABLE, Occupant.NOTHING)],
)
async def test_probe_identifies_the_occupant_and_disconnects(cluster, address, occupant):
    assert await probe_for_follower(cluster, address) is occupant
    assert await cluster.count_open_connections() == 0


async def test_endpoint_that_only_accepts_is_silent(cluster, autojump_clock):
    cluster.script(FOLLOWER, ApiKey.API_VERSIONS, SILENCE)
    assert await probe_for_follower(cluster, FOLLOWER) is Occupant.SILENT


async def test_node_that_hides_its_cluster_is_unidentified(cluster):
    cluster.script(FOLLOWER, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(error_code=DENIED))
    cluster.script(FOLLOWER, ApiKey.FETCH, FetchResponse(error_code=DENIED))
    assert await probe_for_follower(cluster, FOLLOWER) is Occupant.UNIDENTIFIED


async def test_static_configs_are_read_at_the_first_address_that_works(cluster):
    cluster.settings["log.dirs"] = "/data"
    probes, failures = await probe_controllers(cluster, {FOLLOWER_ID: [UNREACHABLE, FOLLOWER]})
    assert probes[FOLLOWER_ID].static == cluster.settings
    assert failures == {}


async def test_probe_that_reaches_another_member_fails(cluster):
    probes, failures = await probe_controllers(cluster, {FOLLOWER_ID: [THIRD]})
    assert probes == {}
    assert isinstance(failures[FOLLOWER_ID], WrongNodeError)


async def test_member_with_a_shared_address_is_probed_at_its_bootstrap_address(cluster):
    cluster.controllers[FOLLOWER_ID] = THIRD
    discovery = cluster.make_discovery(FOLLOWER)
    await discovery.describe(NO_DEADLINE)
    probes, _ = await probe_members(discovery, CONTROLLER, {FOLLOWER_ID: [THIRD]})
    assert probes[FOLLOWER_ID].address == FOLLOWER


@pytest.mark.parametrize(
    ("settings", "reason"),
    [({"log.dirs": "/data"}, "does not return"), ({STATIC_VOTERS: "nonsense"}, "returns an invalid")],
)
async def test_unusable_voter_list_reports_reason(cluster, settings, reason):
    cluster.settings = settings
    connection = await cluster.open_connection(LEADER)
    with pytest.raises(ClientError, match=reason):
        await read_static_voters(connection, [LEADER_ID], NO_DEADLINE)
