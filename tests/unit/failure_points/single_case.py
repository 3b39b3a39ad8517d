"""Runs a client under a single fault."""

from __future__ import annotations

from kafkaproto.client import AdminClient, ClientConfig
from mockcontroller import AsyncMockCluster

BOTH = ["9990=4.0", "9991=4.0"]


async def unregister(cluster: AsyncMockCluster, *ids: int, config: ClientConfig | None = None) -> None:
    async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
        for one in ids:
            await admin.unregister_controller(one)


async def one(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990)
