"""Clusters inside a program: both worlds, elections, nodes that end and come back (D3, D16, D19)."""

from __future__ import annotations

import shutil
import socket
from pathlib import Path

import pytest
import trio

from kafkaproto import SchemaSet
from kafkaproto.client import AdminClient, AdminError, ClientConfig
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse, RegisterControllerRecord
from mockcontroller import arunning_cluster
from mockcontroller.embedded.cluster import MockCluster
from mockcontroller.options.table import OptionError
from mockcontroller.testing.plugin import AsyncMakeMockCluster, MakeMockCluster
from tests.unit.storage.samples import CLUSTER_ID, cluster_directory, fingerprints

MIXED = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
STALE = 9990


def _named(bootstrap: str) -> int:
    """Who is active, as that node tells."""
    host, _, port = bootstrap.rpartition(":")
    request = DescribeClusterRequest(endpoint_type=2)
    with socket.create_connection((host, int(port)), timeout=30) as client:
        client.sendall(SchemaSet.bundled().encode_request(request, 1, correlation_id=1, client_id="test"))
        with client.makefile("rb") as stream:
            length = stream.read(4)
            frame = length + stream.read(int.from_bytes(length, "big"))
    body = SchemaSet.bundled().decode_response(frame, 60, 1).body
    assert isinstance(body, DescribeClusterResponse)
    return body.controller_id


def test_in_a_thread(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED, register=["9990=4.0"])
    assert cluster.active_id == 3000
    assert cluster.bootstrap == ",".join(one.bootstrap for one in cluster.nodes.values())
    assert list(cluster.registrations) == [3000, 3001, 3002, STALE]
    cluster.elect(3001)
    assert [_named(one.bootstrap) for one in cluster.nodes.values()] == [3001] * 3
    assert [request.api_key for request in cluster.nodes[3002].received] == [60]
    assert cluster.active.node_id == 3001
    assert cluster.resign() == 3002
    cluster.clear()
    assert cluster.nodes[3002].received == []


def test_a_node_that_is_killed_and_started_again(make_mock_cluster: MakeMockCluster) -> None:
    """D3: its registration and its mark stay until it comes back as another incarnation."""
    cluster = make_mock_cluster(nodes="3000=4.2,3001=4.2,3002=4.2", voters="3000,3001,3003", guards="none")
    before = cluster.registrations[3001]
    address = cluster.nodes[3001].bootstrap
    assert cluster.kill(3001) == 3000
    assert list(cluster.nodes) == [3000, 3002]
    with pytest.raises(OSError, match="refused"):
        _named(address)
    assert cluster.registrations[3001] == before

    async def retire() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            await admin.decommission_controller(3001)

    trio.run(retire)
    assert "__decommissioned_controller" in {one.name for one in cluster.registrations[3001].features}
    cluster.start(3001)
    assert cluster.nodes[3001].bootstrap == address
    after = cluster.registrations[3001]
    assert after.incarnation_id != before.incarnation_id
    assert after.features == before.features


def test_killing_the_active_node_elects_another(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3000) == -1
    assert cluster.active_id == -1
    assert _named(cluster.nodes[3002].bootstrap) == 3000
    assert cluster.wait_for(lambda: cluster.active_id == 3001)
    assert _named(cluster.nodes[3002].bootstrap) == 3001
    cluster.start(3000)
    assert _named(cluster.nodes[3000].bootstrap) == 3001
    assert cluster.kill(3001) == -1
    with pytest.raises(ValueError, match="does not run"):
        cluster.kill(3001)
    with pytest.raises(ValueError, match="runs"):
        cluster.start(3000)


def test_a_node_started_after_a_dead_one_was_told_to_lead_never_came_up(make_mock_cluster: MakeMockCluster) -> None:
    """S4: without a majority nobody leads, until a start brings it back."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3002) == 3000
    assert cluster.kill(3000) == -1
    assert cluster.resign() == -1
    with pytest.raises(ValueError, match="no majority"):
        cluster.elect(3001)
    with pytest.raises(LookupError):
        cluster.fail_commits()
    cluster.start(3000)
    assert cluster.active_id == 3000
    assert cluster.active.node_id == 3000
    assert [_named(one.bootstrap) for one in cluster.nodes.values()] == [3000] * 2


def test_who_can_not_lead(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002")
    with pytest.raises(ValueError, match="not a voter"):
        cluster.elect(3001)
    with pytest.raises(ValueError, match="does not run"):
        cluster.elect(3002)
    assert cluster.resign() == 3002
    cluster.elect(3000)
    assert cluster.active_id == 3000


def test_a_commit_that_fails_whoever_leads(make_mock_cluster: MakeMockCluster) -> None:
    """U1: 41, and nothing in the log."""
    cluster = make_mock_cluster(nodes=MIXED, register=["9990=4.0"])
    cluster.elect(3002)
    cluster.fail_commits()

    async def retire() -> int:
        # One try: a client's own would succeed at the next.
        config = ClientConfig(retries=0)
        async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
            with pytest.raises(AdminError) as refused:
                await admin.decommission_controller(STALE)
            return refused.value.code

    assert trio.run(retire) == 41
    assert not any("__decommissioned" in str(one) for one in cluster.records)
    cluster.hold_commits()
    cluster.release_commits()
    assert cluster.resign() == 3000


@pytest.mark.parametrize("dynamic", [True, False])
def test_a_copy_of_a_real_cluster(make_mock_cluster: MakeMockCluster, tmp_path: Path, dynamic: bool) -> None:
    """S3, D16: several nodes over its metadata, which stays as it is."""
    root = cluster_directory(tmp_path, dynamic=dynamic)
    before = fingerprints(root)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2/vanilla", from_=root)
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == 2
    cluster.elect(3)
    assert set(cluster.registrations) == {1, 2, 3, STALE, 9991}
    assert fingerprints(root) == before
    with pytest.raises(OptionError, match=r"data.dir"):
        make_mock_cluster(nodes="2=4.2", data_dir=tmp_path / "new")  # type: ignore[call-arg]


def test_a_copy_without_a_majority_is_there_to_be_read(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """S3, S4"""
    cluster = make_mock_cluster(nodes="2=4.2", from_=cluster_directory(tmp_path), absent_voters="down")
    assert cluster.cluster_id == CLUSTER_ID
    assert cluster.active_id == -1
    assert _named(cluster.bootstrap) == -1
    assert set(cluster.registrations) == {1, 2, 3, STALE, 9991}


async def test_in_trio(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """D16, D19: marked by one, read by all, deleted by the one that can."""
    cluster = await make_mock_cluster(nodes=MIXED, register=["9990=4.0"])
    async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        await admin.decommission_controller(STALE)
        marked = cluster.records[-1]
        assert isinstance(marked, RegisterControllerRecord)
        await cluster.elect(3002)
        assert (await admin.describe_cluster()).controller_id == 3002
        assert await cluster.resign() == 3000
        assert await cluster.kill(3000) == -1
        await cluster.wait_for(lambda: cluster.active_id == 3001)
        await cluster.start(3000)
        # The connection to the one that was killed is noticed, and another is asked.
        assert (await admin.describe_cluster()).controller_id == 3001


async def test_a_write_waited_for_a_majority_that_was_dead(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """S4, U1: 41 for what waits when the majority is lost, and for what comes then."""
    cluster = await make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0"])
    codes = []

    async def retire() -> None:
        config = ClientConfig(retries=0)
        async with AdminClient(bootstrap_controllers=cluster.nodes[3000].bootstrap, config=config) as admin:
            with pytest.raises(AdminError) as refused:
                await admin.unregister_controller(STALE)
            codes.append(refused.value.code)

    cluster.hold_commits()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(retire)
        await cluster._cluster.committer_of(3000).held()
        assert await cluster.kill(3001) == 3000
        assert await cluster.kill(3002) == -1
    await retire()
    assert codes == [41, 41]


async def test_a_port_in_use_leaves_nothing_open() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        with pytest.raises(OSError, match="in use"):
            async with arunning_cluster(nodes=MIXED, listen=address):
                raise AssertionError


def _retire(cluster: MockCluster, node_id: int) -> None:
    async def retire() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            await admin.unregister_controller(node_id)

    trio.run(retire)


def test_a_fork_goes_its_own_way(make_mock_cluster: MakeMockCluster) -> None:
    """P2: the same state, leader and killed nodes, at other addresses; a new cluster id only if asked for."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", register=["9990=4.0", "9991=4.0"])
    cluster.elect(3001)
    cluster.kill(3000)
    _retire(cluster, 9990)
    before = cluster.records
    fork = cluster.fork()
    renamed = cluster.fork(new_cluster_id=True)
    assert fork.cluster_id == cluster.cluster_id != renamed.cluster_id
    assert not {*fork.bootstrap.split(",")} & {*cluster.bootstrap.split(",")}
    for one in (fork, renamed):
        assert list(one.nodes) == [3001, 3002]
        assert one.active_id == 3001
        assert _named(one.active.bootstrap) == 3001
        assert one.records[: len(before)] == before
        assert {*one.registrations} == {3000, 3001, 3002, 9991}
    _retire(fork, 9991)
    assert 9991 not in fork.registrations
    assert 9991 in cluster.registrations
    assert cluster.records == before
    fork.start(3000)
    assert _named(fork.nodes[3000].bootstrap) == 3001
    fork.reset()
    assert list(fork.nodes) == [3001, 3002]
    assert 9991 in fork.registrations


def test_a_reset_takes_everything_back(make_mock_cluster: MakeMockCluster) -> None:
    """P2: clients reach it at the same addresses, and see what they saw first."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", register="9990=4.0", seed=7)
    first = (cluster.cluster_id, cluster.bootstrap, cluster.registrations)
    _retire(cluster, 9990)
    cluster.elect(3001)
    cluster.kill(3000)
    cluster.hold_commits()
    cluster.reset()
    assert (cluster.cluster_id, cluster.bootstrap, cluster.registrations) == first
    assert [_named(one.bootstrap) for one in cluster.nodes.values()] == [3000] * 2
    assert [len(one.received) for one in cluster.nodes.values()] == [1, 1]


def test_a_copy_is_reset_and_forked_without_its_directory(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    """P2, S3"""
    root = cluster_directory(tmp_path)
    cluster = make_mock_cluster(nodes="2=4.2/patched,3=4.2", from_=root)
    shutil.rmtree(root)
    first = {*cluster.registrations}
    cluster.elect(3)
    assert {*cluster.fork().registrations} == first
    cluster.reset()
    assert {*cluster.registrations} == first
    assert cluster.active_id == 2
