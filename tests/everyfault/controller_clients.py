"""Small trio clients for the tests of every-fault, which unregister stale controllers."""

from __future__ import annotations

from kafkaproto.client import AdminClient, ClientConfig
from mockcontroller import AsyncMockCluster

STALE_CONTROLLERS = ["9990=4.0", "9991=4.0"]
"""A value for ``register``: the controllers 9990 and 9991 of release 4.0, which are registered but do not run."""


async def unregister(cluster: AsyncMockCluster, *ids: int, config: ClientConfig | None = None) -> None:
    """Unregister these controllers in order, with one admin client."""
    async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
        for controller_id in ids:
            await admin.unregister_controller(controller_id)


async def unregister_first(cluster: AsyncMockCluster) -> None:
    """Unregister the first of `STALE_CONTROLLERS`."""
    await unregister(cluster, 9990)
