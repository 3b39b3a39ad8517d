"""Starting an embedded cluster, and killing and restarting its nodes.

A node is given as ``ID=RELEASE``, and the first one leads at the start.
`kill` returns the id of the remaining leader. Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import socket
from pathlib import Path

import pytest
import trio

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import arunning_cluster
from mockcontroller.testing.plugin import MakeMockCluster
from tests.mock.embedded.cluster_requests import decommission, read_leader_id

MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
"""Nodes as ``ID=RELEASE/BEHAVIOUR``. A patched node supports decommissioning."""
STALE_ID = 9990
"""A controller that is registered but does not run."""
NO_LEADER = -1


def test_new_cluster_reports_its_leader_addresses_and_registrations(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES, register=[f"{STALE_ID}=4.0"])
    assert cluster.active_id == 3000
    assert cluster.bootstrap == ",".join(node.bootstrap for node in cluster.nodes.values())
    assert list(cluster.registrations) == [3000, 3001, 3002, STALE_ID]


def test_node_keeps_only_its_own_requests_until_they_are_cleared(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    for node in cluster.nodes.values():
        read_leader_id(node.bootstrap)
    assert [request.api for request in cluster.nodes[3002].received] == ["DescribeCluster"]
    cluster.clear()
    assert cluster.nodes[3002].received == []


def test_killed_node_stops_listening_but_stays_registered(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.2,3001=4.2,3002=4.2", voters="3000,3001,3003")
    registration = cluster.registrations[3001]
    address = cluster.nodes[3001].bootstrap

    assert cluster.kill(3001) == 3000

    assert list(cluster.nodes) == [3000, 3002]
    with pytest.raises(OSError, match="refused"):
        read_leader_id(address)
    assert cluster.registrations[3001] == registration


def test_restarted_node_replaces_its_decommissioned_registration(make_mock_cluster: MakeMockCluster) -> None:
    """Requirement D3. The guards are off, so that a voter can be decommissioned."""
    cluster = make_mock_cluster(nodes="3000=4.2,3001=4.2,3002=4.2", voters="3000,3001,3003", guards="none")
    before = cluster.registrations[3001]
    address = cluster.nodes[3001].bootstrap
    cluster.kill(3001)
    decommission(cluster, node_id=3001)
    assert DECOMMISSION_MARKER in {feature.name for feature in cluster.registrations[3001].features}

    cluster.start(3001)

    assert cluster.nodes[3001].bootstrap == address
    after = cluster.registrations[3001]
    assert after.incarnation_id != before.incarnation_id
    assert after.features == before.features


def test_node_cannot_be_killed_twice(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert cluster.kill(3001) == NO_LEADER
    with pytest.raises(ValueError, match="node 3001 is down"):
        cluster.kill(3001)


def test_running_node_cannot_be_started(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4")
    with pytest.raises(ValueError, match="is running"):
        cluster.start(3000)


def test_cluster_rejects_a_data_directory(make_mock_cluster: MakeMockCluster, tmp_path: Path) -> None:
    with pytest.raises(OptionError, match=r"data.dir"):
        make_mock_cluster(nodes="2=4.2", data_dir=tmp_path / "new")  # type: ignore[call-arg]


async def test_port_in_use_is_an_os_error() -> None:
    with socket.create_server(("127.0.0.1", 0)) as busy_socket:
        address = f"127.0.0.1:{busy_socket.getsockname()[1]}"
        with pytest.raises(OSError, match="in use"):
            async with arunning_cluster(nodes=MIXED_NODES, listen=address):
                pytest.fail("the cluster started")


async def test_node_can_be_started_while_it_is_still_being_killed() -> None:
    async with arunning_cluster(nodes=MIXED_NODES) as cluster:
        before = cluster.registrations[3001]
        async with trio.open_nursery() as nursery:
            nursery.start_soon(cluster.kill, 3001)
            while 3001 not in cluster.cluster.raft.dead:
                await trio.lowlevel.checkpoint()
            await cluster.start(3001)
        assert cluster.registrations[3001].incarnation_id != before.incarnation_id
