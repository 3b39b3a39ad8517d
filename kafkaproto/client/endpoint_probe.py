"""Finds out what listens at a controller's registered endpoint.

The registration may be stale, and anything may have its address by now. So the probe sends no password, token or
client certificate, and on a secured listener it can only detect whether something responds.
"""

from __future__ import annotations

import ssl
from dataclasses import replace
from enum import Enum

import trio

from kafkaproto.client.cluster_description import is_broker, try_description
from kafkaproto.client.connect import open_connection
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClientError, NodeUnreachableError
from kafkaproto.client.node_configs import confirm_node_id
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.client.raft_fetch import confirm_cluster_id
from kafkaproto.protocol.addresses import Address

PROBE_S = 3.0
"""How long an endpoint has to accept a connection and respond."""


class Occupant(Enum):
    """The result of probing an endpoint. Each value completes a sentence that begins with the endpoint."""

    NOTHING = "is unreachable"
    UNKNOWN_HOST = "is a wildcard, so its host is not known"
    SILENT = "accepts connections but does not respond"
    UNIDENTIFIED = "responds, but does not show which node it is without credentials"
    OTHER_NODE = "belongs to another node"
    TARGET = "responds as this controller"


VACATED = (Occupant.NOTHING, Occupant.OTHER_NODE)
"""The results which show that the controller no longer listens at an address."""


async def probe_endpoint(
    pool: ConnectionPool, address: Address, *, uses_tls: bool, node_id: int, cluster_id: str | None
) -> Occupant:
    """Probe an address at which controller ``node_id`` of the cluster ``cluster_id`` once listened."""
    tls = _make_anonymous_context() if uses_tls else None
    anonymous_config = replace(pool.config, login=None, tls=tls)
    deadline = trio.current_time() + PROBE_S
    was_accepted = False

    async def dial(address: Address) -> trio.abc.Stream:
        nonlocal was_accepted
        stream = await pool.dial(address)
        was_accepted = True
        return stream

    def make_connection(stream: trio.abc.Stream) -> Connection:
        return Connection(stream, address, anonymous_config)

    try:
        connection = await open_connection(dial, address, anonymous_config, make_connection, deadline)
    except NodeUnreachableError:
        return Occupant.SILENT if was_accepted else Occupant.NOTHING
    except ClientError:
        return Occupant.UNIDENTIFIED

    try:
        return await identify_occupant(connection, node_id, cluster_id)
    finally:
        await connection.aclose()


async def identify_occupant(connection: Connection, node_id: int, cluster_id: str | None) -> Occupant:
    """Find out whether an open connection leads to controller ``node_id`` of the cluster ``cluster_id``."""
    try:
        return await _identify(connection, node_id, cluster_id, trio.current_time() + PROBE_S)
    except ClientError:
        return Occupant.UNIDENTIFIED


async def _identify(connection: Connection, node_id: int, cluster_id: str | None, deadline: float) -> Occupant:
    if is_broker(connection):
        return Occupant.OTHER_NODE

    # Each of the two checks yields ``None`` if the node does not reveal the id.
    is_same_cluster = None
    if cluster_id is not None:
        description = await try_description(connection, deadline)
        if description is None:
            is_same_cluster = await confirm_cluster_id(connection, cluster_id, deadline)
        else:
            is_same_cluster = description.cluster_id == cluster_id
    if is_same_cluster is False:
        return Occupant.OTHER_NODE

    is_same_node = await confirm_node_id(connection, node_id, deadline)
    if is_same_node is False:
        return Occupant.OTHER_NODE

    if is_same_cluster and is_same_node:
        return Occupant.TARGET
    return Occupant.UNIDENTIFIED


def _make_anonymous_context() -> ssl.SSLContext:
    # The client's own context would present its certificate. Nothing confidential is sent, so any server will do.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
