"""Tests how the client diagnoses a failed TLS handshake."""

import socket
import ssl
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import trio

from kafkaproto.client import Address, AuthenticationError, ClientConfig, NodeUnreachableError
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.client.tls import raise_refusal, with_tls
from tests.support.client.scripted import SCHEMAS
from tests.support.client.scripted_cluster import LEADER, NO_DEADLINE

pytestmark = pytest.mark.debian


CANONICAL = Address("canonical.invalid", LEADER.port)
LEADER_IP = "127.0.0.1"
OTHER_IP = "127.0.0.2"


def build_tls_failure(reason):
    cause = ssl.SSLError()
    cause.reason = reason
    error = trio.BrokenResourceError()
    error.__cause__ = cause
    return error


async def make_dropped_stream():
    client_stream, node_stream = trio.testing.memory_stream_pair()
    await node_stream.aclose()
    return client_stream


async def connect_over(*streams):
    """Connect with TLS. Each attempt to dial gets the next stream."""
    config = ClientConfig(tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    pool = ConnectionPool(config, AsyncMock(side_effect=streams), SCHEMAS, bootstrap=[LEADER])
    await pool.connect(LEADER, NO_DEADLINE)


def install_resolver(canonical_ip):
    """Give the leader's IP address the name `CANONICAL`, which resolves to ``canonical_ip``."""
    ips = {LEADER.host: LEADER_IP, CANONICAL.host: canonical_ip}

    async def getaddrinfo(host, *options):
        socket_address = (ips[host.decode()], LEADER.port)
        return [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", socket_address)]

    getnameinfo = AsyncMock(return_value=(CANONICAL.host, ""))
    trio.socket.set_custom_hostname_resolver(SimpleNamespace(getaddrinfo=getaddrinfo, getnameinfo=getnameinfo))


@pytest.mark.parametrize(
    ("reason", "message"),
    [
        ("WRONG_VERSION_NUMBER", "speaks no TLS"),
        ("UNSUPPORTED_PROTOCOL", "no TLS in common: unsupported protocol"),
        ("TLSV1_ALERT_PROTOCOL_VERSION", "rejected the TLS handshake: protocol version"),
    ],
)
def test_openssl_reason_is_translated(reason, message):
    with pytest.raises(AuthenticationError, match=message):
        raise_refusal(build_tls_failure(reason), LEADER)


async def test_node_that_drops_tls_but_serves_plaintext_is_diagnosed(cluster):
    with pytest.raises(AuthenticationError, match="speaks no TLS"):
        await connect_over(await make_dropped_stream(), await cluster.connect(LEADER))
    assert await cluster.count_open_connections() == 0


async def test_node_that_drops_every_connection_is_unreachable():
    with pytest.raises(NodeUnreachableError, match="during the TLS handshake"):
        await connect_over(await make_dropped_stream(), await make_dropped_stream())


async def test_handshake_that_times_out_closes_the_stream(autojump_clock):
    client_stream, _node_stream = trio.testing.memory_stream_pair()
    with pytest.raises(NodeUnreachableError, match="no connection in time"):
        await connect_over(client_stream)
    with pytest.raises(trio.ClosedResourceError):
        await client_stream.send_all(b"more")


@pytest.mark.parametrize(
    ("cause", "canonical_ip", "dialled"),
    [
        pytest.param(ssl.SSLCertVerificationError(), LEADER_IP, [LEADER, CANONICAL], id="name resolves back"),
        pytest.param(ssl.SSLCertVerificationError(), OTHER_IP, [LEADER], id="name resolves elsewhere"),
        pytest.param(ssl.SSLError(), LEADER_IP, [LEADER], id="not a certificate error"),
    ],
)
async def test_canonical_name_is_tried_after_a_certificate_error_if_it_resolves_back(cause, canonical_ip, dialled):
    install_resolver(canonical_ip)
    attempts = []

    async def reject(address):
        attempts.append(address)
        raise AuthenticationError(address, "failed the TLS handshake") from cause

    pool = ConnectionPool(ClientConfig(resolve_canonical_names=True), reject, SCHEMAS, bootstrap=[LEADER])
    with pytest.raises(AuthenticationError):
        await pool.connect(LEADER, NO_DEADLINE)
    assert attempts == dialled


@pytest.mark.parametrize("last_bytes", [b"", bytes.fromhex("15 0303 0002 01 00")], ids=["nothing", "close_notify"])
async def test_node_that_stops_during_the_handshake_has_not_rejected_the_client(last_bytes):
    client_stream, node_stream = trio.testing.memory_stream_pair()
    await node_stream.send_all(last_bytes)
    await node_stream.send_eof()

    with pytest.raises(trio.BrokenResourceError):
        await with_tls(client_stream, LEADER, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
