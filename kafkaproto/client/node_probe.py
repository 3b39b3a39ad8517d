"""Asks running nodes for what the metadata log does not contain: their API versions and static configs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

import trio

from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, WrongNodeError
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.constants import ConfigSource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.protocol.addresses import Address

_CONCURRENCY = 32


@dataclass(frozen=True, slots=True)
class Probe:
    """``static`` is ``None`` if the node does not describe its configs. Sensitive values are ``None``."""

    address: Address
    versions: NodeApiVersions
    static: Mapping[str, str | None] | None = field(repr=False)


async def probe_members(
    discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]]
) -> tuple[dict[int, Probe], dict[int, ClientError]]:
    """Ask each node once. Returns the results, and the errors of the nodes that were not reached, by node id."""
    probes: dict[int, Probe] = {}
    failures: dict[int, ClientError] = {}
    limiter = trio.CapacityLimiter(_CONCURRENCY)

    async def probe(node_id: int) -> None:
        async with limiter:
            # A broker's first listener may be firewalled, so each address has its own time.
            for address in addresses[node_id]:
                deadline = discovery.pool.make_node_deadline()
                try:
                    connection = await discovery.connect_to_node(role, node_id, [address], deadline, confirm=True)
                    static = await _read_static_configs(connection, node_id, deadline)
                except ClientError as error:
                    failures.setdefault(node_id, error)
                    continue
                probes[node_id] = Probe(connection.address, connection.versions, static)
                failures.pop(node_id, None)
                return

    async with trio.open_nursery() as nursery:
        for node_id in addresses:
            nursery.start_soon(probe, node_id)
    return dict(sorted(probes.items())), dict(sorted(failures.items()))


async def _read_static_configs(connection: Connection, node_id: int, deadline: float) -> dict[str, str | None] | None:
    try:
        # Synonyms include a static value that a dynamic one overrides.
        configs = await read_own_configs(connection, [node_id], None, deadline, synonyms=True)
    except WrongNodeError:
        raise
    except ClientError:
        return None
    return select_source(configs, ConfigSource.STATIC_BROKER_CONFIG)


def select_source(configs: Iterable[DescribeConfigsResourceResult], source: ConfigSource) -> dict[str, str | None]:
    """The values from one source, among configs that were described with their synonyms."""
    synonyms = (synonym for config in configs for synonym in config.synonyms)
    return {synonym.name: synonym.value for synonym in synonyms if synonym.source == source}
