"""The cases of an admin client run at the same time, and must not reach each other's clusters."""

import socket
import sys

import pytest

from mockcontroller import aevery_fault, arunning_cluster
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister_first

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux can hold a port that refuses connections")


@pytest.fixture(scope="module")
def _hold_killed_ports():
    """Replace the fixture of ``conftest.py``, with which these tests could not fail."""


async def kill_follower(cluster):
    await cluster.kill(3002)


@pytest.mark.parametrize("is_killed_by_setup", [False, True])
async def test_port_of_a_killed_node_refuses_connections_and_stays_taken(is_killed_by_setup):
    async def client(cluster):
        if not is_killed_by_setup:
            await kill_follower(cluster)
        address = cluster.cluster.listeners[3002][0].listen
        with socket.socket() as other, pytest.raises(OSError, match="in use"):
            other.bind(address)
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)
        await cluster.start(3002)
        await unregister_first(cluster)

    setup = kill_follower if is_killed_by_setup else None

    report = await aevery_fault(client, setup=setup, register=STALE_CONTROLLERS, faults="drop=before@ApiVersions#1")

    assert [result.shown for result in report.results] == ["ok"]


async def test_ordinary_mock_frees_the_port_of_a_killed_node():
    async with arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4") as cluster:
        address = cluster.cluster.listeners[3002][0].listen
        await kill_follower(cluster)
        with socket.socket() as other:
            other.bind(address)
            assert other.getsockname() == address
