"""Small trio clients that unregister stale controllers."""

from __future__ import annotations

from kafkaproto.client import AdminClient, ClientConfig
from mockcontroller import AsyncMockCluster

STALE_CONTROLLERS = ["9990=4.0", "9991=4.0"]


async def unregister(cluster: AsyncMockCluster, *ids: int, config: ClientConfig | None = None) -> None:
    async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
        for controller_id in ids:
            await admin.unregister_controller(controller_id)


async def unregister_first(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990)
