"""Connects ``kafkaproto tap`` to nodes, applying ``--connect-to`` and ``--expect-cluster-id``."""

from __future__ import annotations

from contextlib import aclosing

import trio

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.protocol.addresses import Address, AddressMap


async def verify_node(config: ClientConfig, node: Address) -> None:
    """Check the node's cluster id over a PLAINTEXT connection, if the config expects an id.

    Raises ``OSError`` if the id differs or cannot be read.
    """
    if config.expect_cluster_id is None:
        return
    deadline = trio.current_time() + config.connection_setup_timeout_ms / 1000
    try:
        async with aclosing(Discovery([node], BROKER, config)) as discovery:
            await discovery.connect(node, deadline)
    except ClientError as error:
        raise OSError(f"--expect-cluster-id: {error}") from error


async def connect_to_node(config: ClientConfig, node: Address) -> trio.SocketStream:
    """Verify the node, and open the stream that carries one client's traffic to it. Raises ``OSError``."""
    await verify_node(config, node)
    local_address = AddressMap.parse(config.connect_to).to_local(node)
    return await trio.open_tcp_stream(local_address.host, local_address.port)
