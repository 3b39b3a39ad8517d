"""How ``kafkaproto tap`` reaches nodes, with ``--connect-to`` and ``--expect-cluster-id``."""

from __future__ import annotations

from contextlib import aclosing

import trio

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.protocol.addresses import Address, AddressMap


async def verify_node(config: ClientConfig, node: Address) -> None:
    """Raise ``OSError`` if a cluster id is expected, and a PLAINTEXT connection does not show that the node has it."""
    if config.expect_cluster_id is None:
        return
    deadline = trio.current_time() + config.connection_setup_timeout_ms / 1000
    try:
        async with aclosing(Discovery([node], BROKER, config)) as discovery:
            await discovery.connect(node, deadline)
    except ClientError as error:
        raise OSError(f"--expect-cluster-id: {error}") from error


async def connect_to_node(config: ClientConfig, node: Address) -> trio.SocketStream:
    """Open the stream for one client. Raises ``OSError``."""
    await verify_node(config, node)
    local = AddressMap.parse(config.connect_to).to_local(node)
    return await trio.open_tcp_stream(local.host, local.port)
