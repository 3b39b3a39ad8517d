"""Tests the deadlines of the connection pool, and when it closes and replaces connections."""

import contextlib
import errno
import os

import pytest
import trio

from kafkaproto.client import ClientConfig, NodeUnreachableError
from kafkaproto.client.pool import ConnectionPool
from tests.unit.client.scripted import SCHEMAS, ScriptedNode
from tests.unit.client.scripted_cluster import FOLLOWER, LEADER, NO_DEADLINE


async def test_node_deadline_allows_two_attempts_to_connect(cluster, mock_clock):
    pool = cluster.make_discovery(LEADER, connection_setup_timeout_ms=4_000).pool
    assert pool.make_node_deadline() == 8


@pytest.mark.parametrize(("deadline", "shortened"), [(106, 102), (160, 104)])
async def test_optional_node_gets_a_third_of_the_time_up_to_the_setup_timeout(cluster, mock_clock, deadline, shortened):
    mock_clock.jump(100)
    pool = cluster.make_discovery(LEADER, connection_setup_timeout_ms=4_000).pool
    assert pool.shorten_deadline(deadline) == shortened


async def test_dialling_ends_at_the_setup_timeout(cluster, autojump_clock):
    cluster.endpoints[LEADER] = None
    with pytest.raises(NodeUnreachableError, match="no connection in time"):
        await cluster.open_connection(LEADER, connection_setup_timeout_ms=4_000)
    assert trio.current_time() == 4


async def test_failure_to_dial_has_the_message_of_the_operating_system(cluster):
    cluster.endpoints[LEADER] = OSError(errno.EPERM, "all attempts failed")
    with pytest.raises(NodeUnreachableError, match=os.strerror(errno.EPERM)):
        await cluster.open_connection(LEADER)


async def test_leaving_the_client_closes_its_connections(cluster):
    async with cluster.make_client(FOLLOWER) as admin:
        await admin.find_active_controller()
    assert await cluster.count_open_connections() == 0


async def test_connection_that_the_node_has_closed_is_replaced(nursery):
    node_streams = []

    async def connect(address):
        client_stream, node_stream = map(trio.SocketStream, trio.socket.socketpair())
        node_streams.append(node_stream)
        nursery.start_soon(ScriptedNode().serve, node_stream)
        return client_stream

    pool = ConnectionPool(ClientConfig(), connect, SCHEMAS, bootstrap=[LEADER])
    async with contextlib.aclosing(pool):
        first_connection = await pool.connect(LEADER, NO_DEADLINE)
        await node_streams[0].send_eof()
        assert await pool.connect(LEADER, NO_DEADLINE) is not first_connection
