"""Forking and resetting an embedded cluster.

A node is given as ``ID=RELEASE``, and the first one leads at the start.
``register`` adds the registration of a controller that does not run, as ``ID=RELEASE``.
Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import socket

import pytest
import trio

from mockcontroller import arunning_cluster
from mockcontroller.embedded.cluster import MockCluster
from mockcontroller.testing.plugin import MakeMockCluster
from tests.mock.embedded.cluster_requests import read_leader_id, unregister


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
    assert [record.NAME for record in fork.records] == [record.NAME for record in records]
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


def test_reset_stops_no_node_while_a_killed_nodes_port_is_taken(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", voters="3000")
    port = cluster.nodes[3002].port
    cluster.kill(3001)
    cluster.kill(3002)

    # The traceback is kept, so that garbage collection cannot hide a leaked listener of node 3001.
    with socket.create_server(("127.0.0.1", port)), pytest.raises(OSError, match="in use") as _failure:
        cluster.reset()
    assert list(cluster.nodes) == [3000]
    assert read_leader_id(cluster.nodes[3000].bootstrap) == 3000

    cluster.reset()
    assert list(cluster.nodes) == [3000, 3001, 3002]


@pytest.mark.parametrize("rounds", range(6))
async def test_reset_restarts_a_node_that_is_still_being_killed(rounds):
    async with arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster:
        # Only the wait for the node's end is cancelled.
        async with trio.open_nursery() as nursery:
            cluster.cluster.changes.call_at_next(nursery.cancel_scope.cancel)
            await cluster.kill(3001)
        assert 3001 in cluster.cluster.raft.dead
        for _ in range(rounds):
            await trio.lowlevel.checkpoint()

        await cluster.reset()

        assert list(cluster.nodes) == [3000, 3001, 3002]
