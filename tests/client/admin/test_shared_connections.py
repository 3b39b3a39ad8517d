"""Tests that a task does not take a node for unreachable because another task closed their shared connection."""

import itertools

import pytest

from kafkaproto.client import Address, ClientConfig
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClusterIdError
from kafkaproto.client.node_probe import probe_members
from kafkaproto.client.observation import Observation
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import UnregisterControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import CLOSE, SILENCE
from tests.support.client.scripted_cluster import (
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    LOGIN,
    NO_DEADLINE,
    UNREACHABLE,
    assert_unreachable,
    stop_leader_and_disconnect,
)

# trio runs ready tasks in a varying order, so one round covers only one interleaving.
ROUNDS = 20


def close_before_request(monkeypatch, number):
    """Close the connection of one request before it is sent, as the cancellation of the request before it does."""
    send = Connection._call
    numbers = itertools.count(1)
    closed = []

    async def request(connection, *arguments, **options):
        if next(numbers) == number:
            closed.append(connection)
            await connection.aclose()
        return await send(connection, *arguments, **options)

    monkeypatch.setattr(Connection, "_call", request)
    return closed


def add_forwards(cluster):
    forwards = {node_id: Address(FORWARD.host, FORWARD.port + node_id) for node_id in cluster.controllers}
    for node_id, address in forwards.items():
        cluster.add_node(node_id, address)
    return forwards


@pytest.mark.extended
async def test_concurrent_probes_find_each_node_at_its_port_forward(cluster):
    forwards = add_forwards(cluster)
    for _ in range(ROUNDS):
        discovery = cluster.make_discovery(*forwards.values())
        probes, failures = await probe_members(discovery, CONTROLLER, dict.fromkeys(forwards, (UNREACHABLE,)))
        assert failures == {}
        assert {node_id: probe.address for node_id, probe in probes.items()} == forwards
        assert [probe.static for probe in probes.values()] == [cluster.settings] * len(forwards)


@pytest.mark.parametrize("failure", [SILENCE, CLOSE], ids=["silent", "closing"])
@pytest.mark.parametrize("node_id", [LEADER_ID, FOLLOWER_ID], ids=["first seed", "other seed"])
async def test_failing_node_is_the_only_failure_of_concurrent_probes(cluster, node_id, failure, autojump_clock):
    forwards = add_forwards(cluster)
    cluster.script(forwards[node_id], ApiKey.DESCRIBE_CONFIGS, failure)
    discovery = cluster.make_discovery(*forwards.values())
    # Until the cluster id is known, no node can be verified without the first one that responds.
    await discovery.describe(NO_DEADLINE)
    _, failures = await probe_members(discovery, CONTROLLER, dict.fromkeys(forwards, (UNREACHABLE,)))
    assert list(failures) == [node_id]


@pytest.mark.parametrize("number", [1, 2], ids=["node id", "configs"])
async def test_probe_at_a_port_forward_continues_on_a_new_connection(cluster, monkeypatch, number):
    cluster.add_node(FOLLOWER_ID, FORWARD)
    closed = close_before_request(monkeypatch, number)
    probes, _ = await probe_members(cluster.make_discovery(FORWARD), CONTROLLER, {FOLLOWER_ID: [UNREACHABLE]})
    assert closed
    assert probes[FOLLOWER_ID].static == cluster.settings


@pytest.mark.parametrize("number", [1, 2, 3, 4], ids=["voter list", "cluster id", "node id", "configs"])
async def test_probe_at_a_static_voters_address_continues_on_a_new_connection(cluster, monkeypatch, number):
    cluster.settings[STATIC_VOTERS] = f"{FOLLOWER_ID}@{FOLLOWER}"
    discovery = cluster.make_discovery(LEADER)
    await discovery.describe(NO_DEADLINE)
    closed = close_before_request(monkeypatch, number)
    probes, _ = await probe_members(discovery, CONTROLLER, {FOLLOWER_ID: [UNREACHABLE]})
    assert closed
    assert probes[FOLLOWER_ID].static == cluster.settings


@pytest.mark.parametrize("bootstrap", [[LEADER], [LEADER, FORWARD]], ids=["advertised", "bootstrap"])
async def test_closed_connection_to_the_first_node_does_not_admit_another_cluster(cluster, monkeypatch, bootstrap):
    cluster.add_node(FOLLOWER_ID, FORWARD, cluster_id="other")
    discovery = cluster.make_discovery(*bootstrap)
    await discovery.connect(LEADER, NO_DEADLINE)
    close_before_request(monkeypatch, 1)
    with pytest.raises(ClusterIdError):
        await discovery.connect(FORWARD, NO_DEADLINE)


async def test_api_versions_continues_on_a_new_connection(cluster, monkeypatch):
    closed = close_before_request(monkeypatch, 1)
    versions = await cluster.make_client(LEADER).api_versions(FOLLOWER_ID)
    assert closed
    assert ApiKey.DESCRIBE_QUORUM in versions.apis


async def test_api_versions_of_a_described_leader_continues_on_a_new_connection(cluster, monkeypatch):
    client = cluster.make_client(FOLLOWER)
    description = await client.describe_cluster()
    closed = close_before_request(monkeypatch, 1)
    versions = await client.api_versions(description.node(LEADER_ID))
    assert closed
    assert ApiKey.DESCRIBE_QUORUM in versions.apis


@pytest.mark.parametrize("number", [1, 2], ids=["cluster id", "node id"])
async def test_registered_controller_is_verified_on_a_new_connection(cluster, monkeypatch, number):
    discovery = cluster.make_discovery(LEADER)
    await discovery.describe(NO_DEADLINE)
    await stop_leader_and_disconnect(cluster, discovery)
    # Registered controllers are tried only when the seeds fail for the second time.
    await assert_unreachable(discovery)

    closed = close_before_request(monkeypatch, number)
    connection = await discovery.connect_to_any(NO_DEADLINE)
    assert closed
    assert connection.address == FOLLOWER


async def test_secured_client_learns_the_voters_on_a_new_connection(cluster, monkeypatch):
    discovery = cluster.make_discovery(LEADER, login=LOGIN)
    closed = close_before_request(monkeypatch, 2)
    await discovery.describe(NO_DEADLINE)
    assert closed
    assert discovery.book.voter_ids == set(cluster.controllers)


async def test_state_before_a_change_is_read_on_a_new_connection_without_a_retry(cluster, monkeypatch):
    observation = Observation(cluster.make_discovery(LEADER).describe, ClientConfig(retries=0))
    closed = close_before_request(monkeypatch, 1)
    await observation.read(NO_DEADLINE)
    _, description = observation.state
    assert closed
    assert description.node(FOLLOWER_ID).address == FOLLOWER


@pytest.mark.parametrize("number", [1, 2, 3])
async def test_decommissioning_a_voter_warns_once_and_writes_once(cluster, monkeypatch, number):
    cluster.script(LEADER, ApiKey.UNREGISTER_CONTROLLER, UnregisterControllerResponse())
    closed = close_before_request(monkeypatch, number)
    warnings = []
    await cluster.make_client(LEADER).decommission_controller(FOLLOWER_ID, on_warning=warnings.append)
    (warning,) = warnings
    assert closed
    assert warning.startswith(f"node {FOLLOWER_ID} is a voter")
    assert len(cluster.list_requests(LEADER, ApiKey.UNREGISTER_CONTROLLER)) == 1
