"""Asks running nodes for what the metadata log does not contain: their API versions and static configs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

import trio

from kafkaproto.client import ClientConfig, ClientError
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.constants import ConfigResourceType, ConfigSource
from kafkaproto.messages import DescribeConfigsRequest, DescribeConfigsResponse
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.addresses import Address

_CONCURRENCY = 32


@dataclass(frozen=True, slots=True)
class Probe:
    """``static`` is ``None`` if the node does not describe its configs. Sensitive values are ``None``."""

    address: Address
    versions: NodeApiVersions
    static: Mapping[str, str | None] | None = field(repr=False)


async def probe_nodes(addresses: Mapping[int, Sequence[Address]], config: ClientConfig) -> dict[int, Probe]:
    """Try each node's addresses in order, once each. Unreachable nodes are omitted."""
    probes: dict[int, Probe] = {}
    limiter = trio.CapacityLimiter(_CONCURRENCY)

    async def probe(node_id: int) -> None:
        for address in addresses[node_id]:
            with suppress(ClientError):
                async with limiter, _Prober(bootstrap_servers=str(address), config=config) as prober:
                    probes[node_id] = await prober.probe(node_id, address)
                return

    async with trio.open_nursery() as nursery:
        for node_id in addresses:
            nursery.start_soon(probe, node_id)
    return dict(sorted(probes.items()))


def parse_voters(properties: Mapping[str, str | None] | None) -> dict[int, Address]:
    """The valid entries of ``controller.quorum.voters``."""
    voters = {}
    for entry in ((properties or {}).get("controller.quorum.voters") or "").split(","):
        node_id, _, address = entry.strip().partition("@")
        with suppress(ValueError):
            voters[int(node_id)] = Address.parse(address)
    return voters


class _Prober(ClusterAdmin):
    async def probe(self, node_id: int, address: Address) -> Probe:
        deadline = trio.current_time() + self._config.connection_setup_timeout_ms / 1000
        connection = await self._connected(address, deadline)
        resource = DescribeConfigsResource(
            resource_type=ConfigResourceType.BROKER, resource_name=str(node_id), configuration_keys=None
        )
        # Synonyms include a static value that a dynamic one overrides.
        request = DescribeConfigsRequest(resources=[resource], include_synonyms=True)
        static = None
        with suppress(ClientError):
            for result in (await connection.request(request, DescribeConfigsResponse, deadline)).results:
                if not result.error_code:
                    static = {
                        synonym.name: synonym.value
                        for config in result.configs
                        for synonym in config.synonyms
                        if synonym.source == ConfigSource.STATIC_BROKER_CONFIG
                    }
        return Probe(address, connection.versions, static)
