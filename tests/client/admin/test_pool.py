"""Tests the deadlines of the connection pool, and when it closes and replaces connections."""

import contextlib
import errno
import os

import pytest
import trio

from kafkaproto.client import Address, ClientConfig, NodeUnreachableError
from kafkaproto.client.concurrency import gather_outcomes
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.messages import MetadataResponse, UnregisterBrokerRequest, UnregisterBrokerResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import HANG, SCHEMAS, SILENCE, ScriptedNode
from tests.support.client.scripted_cluster import BROKER_ADDRESS, FOLLOWER, LEADER, NO_DEADLINE

SETUP_TIMEOUT_S = 4
SETUP_TIMEOUT_MS = SETUP_TIMEOUT_S * 1000


async def test_node_deadline_allows_two_attempts_to_connect(cluster, mock_clock):
    pool = cluster.make_discovery(LEADER, connection_setup_timeout_ms=SETUP_TIMEOUT_MS).pool
    assert pool.make_node_deadline() == 2 * SETUP_TIMEOUT_S


@pytest.mark.parametrize(
    ("remaining_s", "granted_s"), [pytest.param(6, 2, id="a third"), pytest.param(60, SETUP_TIMEOUT_S, id="capped")]
)
async def test_shortened_deadline_grants_a_third_of_the_time_up_to_the_setup_timeout(
    cluster, mock_clock, remaining_s, granted_s
):
    now = 100
    mock_clock.jump(now)
    pool = cluster.make_discovery(LEADER, connection_setup_timeout_ms=SETUP_TIMEOUT_MS).pool
    assert pool.shorten_deadline(now + remaining_s) == now + granted_s


async def test_dialling_ends_at_the_setup_timeout(cluster, autojump_clock):
    cluster.endpoints[LEADER] = HANG
    with pytest.raises(NodeUnreachableError, match="no connection in time"):
        await cluster.open_connection(LEADER, connection_setup_timeout_ms=SETUP_TIMEOUT_MS)
    assert trio.current_time() == SETUP_TIMEOUT_S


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
        await trio.testing.wait_all_tasks_blocked()
        await node_streams[0].send_eof()
        assert await pool.connect(LEADER, NO_DEADLINE) is not first_connection


async def connect_all(pool, deadlines):
    """Connect to the leader once for each deadline, starting in order, and return when each attempt has failed."""
    failure_times = []

    async def connect(deadline):
        with pytest.raises(NodeUnreachableError):
            await pool.connect(LEADER, deadline)
        failure_times.append(trio.current_time())

    async with trio.open_nursery() as nursery:
        for deadline in deadlines:
            nursery.start_soon(connect, deadline)
            await trio.testing.wait_all_tasks_blocked()
    return failure_times


@pytest.mark.parametrize(
    ("deadlines", "failure_times", "attempt_count"),
    [
        pytest.param([60, 60, 60], [SETUP_TIMEOUT_S] * 3, 1, id="waiting tasks share the failure"),
        pytest.param([60, 1], [1, SETUP_TIMEOUT_S], 1, id="wait ends at its own deadline"),
        pytest.param([1, 60], [1, 1 + SETUP_TIMEOUT_S], 2, id="early deadline is no failure of the node"),
    ],
)
async def test_tasks_wait_for_one_attempt_at_a_hung_node(
    cluster, autojump_clock, deadlines, failure_times, attempt_count
):
    cluster.endpoints[LEADER] = HANG
    pool = cluster.make_discovery(LEADER, connection_setup_timeout_ms=SETUP_TIMEOUT_MS).pool
    assert await connect_all(pool, deadlines) == failure_times
    assert cluster.attempts == [LEADER] * attempt_count


async def test_request_after_its_deadline_is_not_sent_and_leaves_the_connection_open(cluster, mock_clock):
    connection = await cluster.open_connection(LEADER)
    with pytest.raises(NodeUnreachableError, match="no time left"):
        await connection.request(UnregisterBrokerRequest(), UnregisterBrokerResponse, deadline=0)
    assert not connection.closed
    assert cluster.endpoints[LEADER].keys() == []


async def test_shared_failure_keeps_its_cause(cluster):
    refusal = cluster.endpoints[LEADER] = OSError(errno.ECONNREFUSED, "refused")
    pool = cluster.make_discovery(LEADER).pool
    errors = await gather_outcomes(lambda deadline: pool.connect(LEADER, deadline), [NO_DEADLINE] * 3)
    assert [error.__cause__ for error in errors] == [refusal] * 3


async def test_retry_goes_to_another_broker_if_the_connected_one_hangs(cluster, autojump_clock):
    other_id, other_address = 5, Address("other-broker.invalid", 9092)
    cluster.brokers[other_id] = other_address
    cluster.add_node(other_id, other_address)
    cluster.script(other_address, ApiKey.METADATA, MetadataResponse())
    admin = cluster.make_client(BROKER_ADDRESS, other_address, retries=10)
    await admin.describe_cluster()
    for api_key in (ApiKey.API_VERSIONS, ApiKey.METADATA):
        cluster.script(BROKER_ADDRESS, api_key, SILENCE)
    assert await gather_outcomes(lambda _: admin.list_topics(), range(3)) == [[]] * 3
