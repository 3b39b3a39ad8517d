"""Small clients of controllers, for the tests of every-fault."""

from __future__ import annotations

import sys

from kafkaproto.client import AdminClient, ClientConfig
from mockcontroller import AsyncMockCluster

STALE_CONTROLLERS = ["9990=4.0", "9991=4.0"]
"""A value for ``register``: the controllers 9990 and 9991 of release 4.0, which are registered but do not run."""
# Sends ApiVersions, and only prints whether a response came.
CLIENT_WITHOUT_EXIT_CODE = """
import socket, sys
with socket.create_connection(sys.argv[1].split(",")[0].split(":")) as server:
    # The length, API key, version, correlation id and an empty client id.
    server.sendall(bytes.fromhex("0000000a 0012 0000 00000001 0000"))
    print(sys.argv[1], bool(server.recv(1)))
"""
CLIENT_COMMAND = (sys.executable, "-Sc", CLIENT_WITHOUT_EXIT_CODE, "{bootstrap_controller}")


async def unregister(cluster: AsyncMockCluster, *ids: int, config: ClientConfig | None = None) -> None:
    """Unregister these controllers in order, with one admin client."""
    async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
        for controller_id in ids:
            await admin.unregister_controller(controller_id)


async def unregister_first(cluster: AsyncMockCluster) -> None:
    """Unregister the first of `STALE_CONTROLLERS`."""
    await unregister(cluster, 9990)
