"""Makes the real brokers create a coordinator's topic when a client asks the mock for that coordinator.

A broker creates the topic, with its own settings, when it receives its first FindCoordinator request. A client that
asks only its bootstrap address would never send that request to a broker.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

import trio

from kafkaproto.messages import FindCoordinatorRequest, FindCoordinatorResponse
from mockcontroller.node.peer_client import send_request
from mockcontroller.node.real_brokers.security import INTER_BROKER

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.registrations import Endpoint
    from mockcontroller.node.real_brokers.config import RealBrokerConfig
    from mockcontroller.node.real_brokers.host import BrokerHost

_TIMEOUT_S = 5.0


class InternalTopicRequester:
    """Repeats a client's FindCoordinator request at a real broker.

    A lost request is not retried here, since the client retries.
    """

    def __init__(self, cluster: BrokerHost, config: RealBrokerConfig) -> None:
        self._cluster = cluster
        self._config = config
        self._keys_by_type: dict[int, str] = {}
        self._has_keys = trio.Event()

    def request(self, key_type: int, key: str) -> None:
        """Queue a request without blocking. Only one key of each type is kept, since they share their topic."""
        self._keys_by_type[key_type] = key
        self._has_keys.set()

    async def run(self) -> None:
        """Send the queued requests until cancelled."""
        while True:
            await self._has_keys.wait()
            keys_by_type = self._keys_by_type
            self._keys_by_type = {}
            self._has_keys = trio.Event()
            await self._ask_brokers(keys_by_type)

    async def _ask_brokers(self, keys_by_type: Mapping[int, str]) -> None:
        """Send each key to one broker after another, until a broker responds."""
        settings = self._config.client_properties
        for key_type, key in keys_by_type.items():
            request = FindCoordinatorRequest(key_type=key_type, coordinator_keys=[key])
            for endpoint in self._list_endpoints():
                response = await send_request(
                    settings, endpoint.host, endpoint.port, _TIMEOUT_S, request, FindCoordinatorResponse
                )
                if response is not None:
                    break

    def _list_endpoints(self) -> list[Endpoint]:
        """Return the inter-broker endpoints of the unfenced brokers, which accept the brokers' own credentials."""
        registrations = self._cluster.state.committed.brokers
        endpoints = []
        for node_id in self._config.node_ids:
            broker = registrations.get(node_id)
            if broker is not None and not broker.fenced:
                endpoints += [endpoint for endpoint in broker.endpoints if endpoint.name == INTER_BROKER]
        return endpoints
