"""Unregisters a controller at a mock."""

from __future__ import annotations

from kafkaproto.client import AdminClient, ClientConfig
from kafkaproto.client.errors import ClientError
from mockcontroller import AsyncMockCluster, AsyncMockController

STALE = 9990
"""The id of a controller that does not run. The test must register it at the mock."""


async def unregister(mock: AsyncMockController | AsyncMockCluster | str, client_id: str = "test") -> list[ClientError]:
    """Unregister the controller `STALE` at a mock or its address, and return the failures that the client retried."""
    failures: list[ClientError] = []
    bootstrap = mock if isinstance(mock, str) else mock.bootstrap
    config = ClientConfig(client_id=client_id, retry_backoff_ms=1)
    async with AdminClient(bootstrap_controllers=bootstrap, config=config, on_retry=failures.append) as admin:
        await admin.unregister_controller(STALE)
    return failures
