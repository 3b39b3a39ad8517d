"""Embedded clusters, blocking and async: elections, crashes, restarts, forks and resets (D3, D16, D19)."""

from __future__ import annotations

import shutil
import socket
from pathlib import Path

import pytest
import trio

from kafkaproto import SchemaSet
from kafkaproto.client import AdminClient, AdminError, ClientConfig
from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse, RegisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller import arunning_cluster
from mockcontroller.embedded.cluster import MockCluster
from mockcontroller.options.table import OptionError
from mockcontroller.testing.plugin import AsyncMakeMockCluster, MakeMockCluster
from tests.unit.storage.samples import CLUSTER_ID, fingerprint_files, write_cluster_directory

MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
STALE = 9990
NO_LEADER = -1


def read_leader_id(bootstrap: str) -> int:
    """Return the active controller's id, as the node at that address reports it."""
    host, _, port = bootstrap.rpartition(":")
    request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    with socket.create_connection((host, int(port)), timeout=30) as client:
        client.sendall(SchemaSet.bundled().encode_request(request, version=1, correlation_id=1, client_id="test"))
        with client.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
    body = SchemaSet.bundled().decode_response(frame, ApiKey.DESCRIBE_CLUSTER, version=1).body
    assert isinstance(body, DescribeClusterResponse)
    return body.controller_id


def test_new_cluster_reports_its_leader_addresses_and_registrations(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES, register=["9990=4.0"])
    assert cluster.active_id == 3000
    assert cluster.bootstrap == ",".join(node.bootstrap for node in cluster.nodes.values())
    assert list(cluster.registrations) == [3000, 3001, 3002, STALE]


def test_every_node_reports_an_elected_leader(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert [read_leader_id(node.bootstrap) for node in cluster.nodes.values()] == [3001] * 3
    assert cluster.active.node_id == 3001


def test_resignation_elects_the_next_voter(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert cluster.resign() == 3002


def test_node_keeps_only_its_own_requests_until_they_are_cleared(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    for node in cluster.nodes.values():
        read_leader_id(node.bootstrap)
    assert [request.api for request in cluster.nodes[3002].received] == ["DescribeCluster"]
    cluster.clear()
    assert cluster.nodes[3002].received == []


def test_restarted_node_replaces_its_marked_registration(make_mock_cluster: MakeMockCluster) -> None:
    """D3: a killed node stays registered, and stays marked until it returns as another incarnation."""
    cluster = make_mock_cluster(nodes="3000=4.2,3001=4.2,3002=4.2", voters="3000,3001,3003", guards="none")
    before = cluster.registrations[3001]
    address = cluster.nodes[3001].bootstrap
    assert cluster.kill(3001) == 3000
    assert list(cluster.nodes) == [3000, 3002]
    with pytest.raises(OSError, match="refused"):
        read_leader_id(address)
    assert cluster.registrations[3001] == before

    async def decommission() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            await admin.decommission_controller(3001)

    trio.run(decommission)
    assert "__decommissioned_controller" in {feature.name for feature in cluster.registrations[3001].features}
    cluster.start(3001)
    assert cluster.nodes[3001].bootstrap == address
    after = cluster.registrations[3001]
    assert after.incarnation_id != before.incarnation_id
    assert after.features == before.features


def test_killing_the_active_node_elects_another(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3000) == NO_LEADER
    assert cluster.active_id == NO_LEADER
    # A follower names the old leader until the election.
    assert read_leader_id(cluster.nodes[3002].bootstrap) == 3000
    assert cluster.wait_for(lambda: cluster.active_id == 3001)
    assert read_leader_id(cluster.nodes[3002].bootstrap) == 3001


def test_restarted_leader_follows_its_successor(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", controller_quorum_fetch_timeout_ms=100)
    cluster.kill(3000)
    assert cluster.wait_for(lambda: cluster.active_id == 3001)
    cluster.start(3000)
    assert read_leader_id(cluster.nodes[3000].bootstrap) == 3001


def test_node_cannot_be_killed_twice(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert cluster.kill(3001) == NO_LEADER
    with pytest.raises(ValueError, match="does not run"):
        cluster.kill(3001)


def test_running_node_cannot_be_started(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4")
    with pytest.raises(ValueError, match="runs"):
        cluster.start(3000)


def test_quorum_has_no_leader_until_a_restart_restores_the_majority(make_mock_cluster: MakeMockCluster) -> None:
    """Requirement S4."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3002) == 3000
    assert cluster.kill(3000) == NO_LEADER
    assert cluster.resign() == NO_LEADER
    with pytest.raises(ValueError, match="no majority"):
        cluster.elect(3001)
    with pytest.raises(LookupError):
        cluster.fail_commits()
    cluster.start(3000)
    assert cluster.active_id == 3000
    assert cluster.active.node_id == 3000
    assert [read_leader_id(node.bootstrap) for node in cluster.nodes.values()] == [3000] * 2


def test_only_a_running_voter_can_be_elected(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002")
    with pytest.raises(ValueError, match="not a voter"):
        cluster.elect(3001)
    with pytest.raises(ValueError, match="does not run"):
        cluster.elect(3002)


def test_node_can_be_elected_after_resigning_to_an_absent_voter(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002")
    assert cluster.resign() == 3002
    cluster.elect(3000)
    assert cluster.active_id == 3000


def test_failed_commit_at_a_new_leader_writes_nothing_and_leaves_the_cluster_usable(
    make_mock_cluster: MakeMockCluster,
) -> None:
    """Requirement U1."""
    cluster = make_mock_cluster(nodes=MIXED_NODES, register=["9990=4.0"])
    cluster.elect(3002)
    cluster.fail_commits()

    async def decommission() -> int:
        # A retry would succeed.
        config = ClientConfig(retries=0)
        async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
            with pytest.raises(AdminError) as rejection:
                await admin.decommission_controller(STALE)
            return rejection.value.code

    assert trio.run(decommission) == ErrorCode.NOT_CONTROLLER
    registrations = [record for record in cluster.records if isinstance(record, RegisterControllerRecord)]
    for registration in registrations:
        assert "__decommissioned_controller" not in {feature.name for feature in registration.features}

    # The handle still controls commits and leadership.
    cluster.hold_commits()
    cluster.release_commits()
    assert cluster.resign() == 3000


@pytest.mark.parametrize("dynamic", [True, False])
def test_nodes_run_on_a_copy_without_changing_its_directory(
    make_mock_cluster: MakeMockCluster, tmp_path: Path, dynamic: bool
) -> None:
    """Requirements S3 and D16."""
    root = write_cluster_directory(tmp_path, dynamic=dynamic)
    before = fingerprint_files(root)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2/vanilla", from_=root)
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == 2
    cluster.elect(3)
    assert set(cluster.registrations) == {1, 2, 3, STALE, 9991}
    assert fingerprint_files(root) == before


def test_cluster_rejects_a_data_directory(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    with pytest.raises(OptionError, match=r"data.dir"):
        make_mock_cluster(nodes="2=4.2", data_dir=tmp_path / "new")  # type: ignore[call-arg]


def test_copy_without_a_majority_is_readable(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """Requirements S3 and S4."""
    cluster = make_mock_cluster(nodes="2=4.2", from_=write_cluster_directory(tmp_path), absent_voters="down")
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == NO_LEADER
    assert read_leader_id(cluster.bootstrap) == NO_LEADER
    assert set(cluster.registrations) == {1, 2, 3, STALE, 9991}


async def test_client_follows_the_leader_changes_of_an_async_handle(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """Requirements D16 and D19."""
    cluster = await make_mock_cluster(nodes=MIXED_NODES, register=["9990=4.0"])
    async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        await admin.decommission_controller(STALE)
        marked = cluster.records[-1]
        assert isinstance(marked, RegisterControllerRecord)
        await cluster.elect(3002)
        assert (await admin.describe_cluster()).controller_id == 3002
        assert await cluster.resign() == 3000
        assert await cluster.kill(3000) == NO_LEADER
        await cluster.wait_for(lambda: cluster.active_id == 3001)
        await cluster.start(3000)
        # The client notices the closed connection, and asks another node.
        assert (await admin.describe_cluster()).controller_id == 3001


async def test_writes_are_rejected_when_the_majority_is_lost(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """S4, U1: this holds for a write that awaits its commit, and for a later one."""
    cluster = await make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0"])
    codes = []

    async def unregister_once() -> None:
        config = ClientConfig(retries=0)
        async with AdminClient(bootstrap_controllers=cluster.nodes[3000].bootstrap, config=config) as admin:
            with pytest.raises(AdminError) as rejection:
                await admin.unregister_controller(STALE)
            codes.append(rejection.value.code)

    cluster.hold_commits()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(unregister_once)
        await cluster._cluster.committer_of(3000).held()
        assert await cluster.kill(3001) == 3000
        assert await cluster.kill(3002) == NO_LEADER
    await unregister_once()
    assert codes == [ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_CONTROLLER]


async def test_port_in_use_is_an_os_error() -> None:
    with socket.create_server(("127.0.0.1", 0)) as busy_socket:
        address = f"127.0.0.1:{busy_socket.getsockname()[1]}"
        with pytest.raises(OSError, match="in use"):
            async with arunning_cluster(nodes=MIXED_NODES, listen=address):
                pytest.fail("the cluster started")


def unregister(cluster: MockCluster, node_id: int) -> None:
    async def send_request() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            await admin.unregister_controller(node_id)

    trio.run(send_request)


@pytest.fixture
def original(make_mock_cluster: MakeMockCluster) -> MockCluster:
    """A cluster to fork (P2), whose leader, running nodes and registrations have changed since its start."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0", "9991=4.0"])
    cluster.elect(3001)
    cluster.kill(3000)
    unregister(cluster, node_id=9990)
    return cluster


@pytest.mark.parametrize("new_cluster_id", [False, True])
def test_fork_starts_with_the_same_state_at_other_addresses(original: MockCluster, new_cluster_id: bool) -> None:
    records = original.records
    fork = original.fork(new_cluster_id=new_cluster_id)
    assert set(fork.bootstrap.split(",")).isdisjoint(original.bootstrap.split(","))
    assert list(fork.nodes) == [3001, 3002]
    assert fork.active_id == 3001
    assert read_leader_id(fork.active.bootstrap) == 3001
    assert fork.records[: len(records)] == records
    assert set(fork.registrations) == {3000, 3001, 3002, 9991}


def test_fork_gets_a_new_cluster_id_only_on_request(original: MockCluster) -> None:
    assert original.fork().cluster_id == original.cluster_id
    assert original.fork(new_cluster_id=True).cluster_id != original.cluster_id


def test_change_to_a_fork_does_not_affect_the_original(original: MockCluster) -> None:
    records = original.records
    fork = original.fork()
    unregister(fork, node_id=9991)
    assert 9991 not in fork.registrations
    assert 9991 in original.registrations
    assert original.records == records


def test_reset_returns_a_fork_to_the_state_that_it_copied(original: MockCluster) -> None:
    fork = original.fork()
    unregister(fork, node_id=9991)
    fork.start(3000)
    assert read_leader_id(fork.nodes[3000].bootstrap) == 3001

    fork.reset()

    assert list(fork.nodes) == [3001, 3002]
    assert 9991 in fork.registrations


def test_reset_restores_the_initial_state_at_the_same_addresses(make_mock_cluster: MakeMockCluster) -> None:
    """Requirement P2."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", register="9990=4.0", seed=7)
    initial_state = (cluster.cluster_id, cluster.bootstrap, cluster.registrations)
    unregister(cluster, node_id=9990)
    cluster.elect(3001)
    cluster.kill(3000)
    cluster.hold_commits()
    cluster.reset()
    assert (cluster.cluster_id, cluster.bootstrap, cluster.registrations) == initial_state
    assert [read_leader_id(node.bootstrap) for node in cluster.nodes.values()] == [3000] * 2
    # Each history holds only the request that has just read the leader.
    assert [len(node.received) for node in cluster.nodes.values()] == [1, 1]


def test_a_copy_is_reset_and_forked_without_its_directory(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """Requirements P2 and S3."""
    root = write_cluster_directory(tmp_path)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2", from_=root)
    shutil.rmtree(root)
    initial_ids = {*cluster.registrations}
    cluster.elect(3)
    assert {*cluster.fork().registrations} == initial_ids
    cluster.reset()
    assert {*cluster.registrations} == initial_ids
    assert cluster.active_id == 2
