"""Concurrent reads get their own results from real Kafka while short SASL sessions are renewed (KIP-368)."""

import time

import pytest
import trio

from kafkaproto.client import AdminClient, ClientConfig, ConfigResourceType, Resource
from kafkaproto.client.connect import open_stream
from kafkaproto.client.connection import Connection
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.real_kafka import secured

READER_COUNT = 1000
REAUTHENTICATION_COUNT = 4
SETTINGS = {
    "security.protocol": "SASL_PLAINTEXT",
    **secured.build_password_settings("PLAIN", "alice", secured.ALICE_PASSWORD),
}


@pytest.fixture
def reauthentications(monkeypatch):
    """A list that receives the connection of each successful reauthentication."""
    connections = []
    authenticate = Connection._authenticate

    async def record(connection, deadline, *, is_repeat):
        await authenticate(connection, deadline, is_repeat=is_repeat)
        if is_repeat:
            connections.append(connection)

    monkeypatch.setattr(Connection, "_authenticate", record)
    return connections


async def read_features(admin, number):
    assert ApiKey.DESCRIBE_CONFIGS in (await admin.describe_features()).apis


async def read_missing_topic(admin, number):
    topic = f"overlapping-{number}"
    # The result of another call would lack this topic, which is a ProtocolError.
    assert (await admin.describe_configs([topic]))[topic].name == "UNKNOWN_TOPIC_OR_PARTITION"


async def read_group(admin, number):
    entries = await admin.describe_configs(Resource(ConfigResourceType.GROUP, f"overlapping-{number}"))
    assert "consumer.session.timeout.ms" in [entry.name for entry in entries]


async def test_concurrent_reads_get_their_own_results_across_reauthentications(real_cluster, reauthentications):
    _, broker_ports = secured.read_ports(real_cluster.controller)
    dialled = []
    retried_errors = []
    completed = []

    async def connect(address):
        dialled.append(address)
        return await open_stream(address)

    async def keep_reading(admin, number):
        reads = (read_features, read_missing_topic, read_group)
        while len(reauthentications) < REAUTHENTICATION_COUNT:
            await reads[number % len(reads)](admin, number)
            completed.append(number)

    start = time.monotonic()
    async with AdminClient(
        bootstrap_servers=f"127.0.0.1:{broker_ports['OPEN_LOGIN']}",
        config=ClientConfig.from_properties(SETTINGS),
        connect=connect,
        on_retry=retried_errors.append,
    ) as admin:
        with trio.fail_after(120):
            async with trio.open_nursery() as nursery:
                for number in range(READER_COUNT):
                    nursery.start_soon(keep_reading, admin, number)

    seconds = time.monotonic() - start
    print(f"{len(completed)} reads in {seconds:.1f} s, {len(dialled)} connections, retries: {retried_errors}")
    assert set(completed) == set(range(READER_COUNT))
    # On a busy machine, the session may expire before the broker reaches a read, and the broker closes the connection.
    # Only the read that is being sent and the one that is being received then use a retry.
    lost_connections = len(dialled) - 1
    assert len(retried_errors) <= 2 * lost_connections
