"""Asks running nodes for what the metadata log does not contain: their API versions and static configs."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping, MutableMapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TypeVar

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.connection import Connection, restart_if_closed
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, ConnectionClosedError, ConnectionLostError, WrongNodeError
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.common.constants import STATIC_VOTERS, ConfigSource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.protocol.addresses import Address, parse_voter

T = TypeVar("T")

StaticConfigCache = MutableMapping[Connection, dict[str, str | None]]
"""The static configs that were read on each connection. They change only at a restart, which ends the connection."""


@dataclass(frozen=True, slots=True)
class Probe:
    """The API versions and static configs of the node at ``address``.

    ``static`` is ``None`` if the node does not describe its configs. The value of a sensitive config is ``None``.
    """

    address: Address
    versions: NodeApiVersions
    static: Mapping[str, str | None] | None = field(repr=False)


async def probe_members(
    discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]], cache: StaticConfigCache | None = None
) -> tuple[dict[int, Probe], dict[int, ClientError]]:
    """Probe each node once, at the first of its ``addresses`` that works.

    Returns two mappings by node id: the probes of the nodes that responded, and the first error of each other node.
    Until the cluster id is known, the other probes may fail too if the first node that responded hangs.
    """
    probes: dict[int, Probe] = {}
    failures: dict[int, ClientError] = {}
    known_configs = {} if cache is None else cache

    async def read_configs(node_id: int, connection: Connection, deadline: float) -> dict[str, str | None] | None:
        cached = known_configs.get(connection)
        # Another node may advertise the same address, so cached configs must show the expected id.
        if cached is not None and cached.get("node.id") == str(node_id):
            return cached
        return await _read_static_configs(connection, node_id, deadline)

    async def probe(node_id: int) -> None:
        # A broker's first listener may be firewalled, so each address has its own deadline.
        for address in addresses[node_id]:
            deadline = discovery.pool.make_node_deadline()
            try:
                found = await discovery.connect_to_node(role, node_id, [address], deadline, confirm=True)
                # The search for another node may close that connection at any time.
                read = partial(read_configs, node_id)
                connection, static_configs = await discovery.ask(found.address, read, deadline)
            except ClientError as error:
                failures.setdefault(node_id, error)
                continue
            if static_configs is not None:
                known_configs[connection] = static_configs
            probes[node_id] = Probe(connection.address, connection.versions, static_configs)
            failures.pop(node_id, None)
            return

    async with trio.open_nursery() as nursery:
        for node_id in addresses:
            nursery.start_soon(probe, node_id)
    return dict(sorted(probes.items())), dict(sorted(failures.items()))


async def ask_node(
    discovery: Discovery,
    role: str,
    node_id: int,
    addresses: Sequence[Address],
    read: Callable[[Connection, float], Awaitable[T]],
) -> T:
    """Call ``read`` at one node, which may be down. Only a lost connection is retried, and only once."""
    deadline = discovery.pool.make_node_deadline()

    async def attempt() -> T:
        connection = await discovery.connect_to_node(role, node_id, addresses, deadline, confirm=role == CONTROLLER)
        return await read(connection, deadline)

    with suppress(ConnectionLostError):
        return await restart_if_closed(attempt)
    return await restart_if_closed(attempt)


async def _read_static_configs(connection: Connection, node_id: int, deadline: float) -> dict[str, str | None] | None:
    """Return the node's static configs, or ``None`` if it does not describe them."""
    try:
        # Synonyms include a static value that a dynamic one overrides.
        configs = await read_own_configs(connection, [node_id], names=None, deadline=deadline, synonyms=True)
    except WrongNodeError:
        # The API versions are another node's too, so the whole probe has failed.
        raise
    except ConnectionClosedError:
        # The node has not been asked yet.
        raise
    except ClientError:
        return None
    return select_source(configs, ConfigSource.STATIC_BROKER_CONFIG)


def select_source(configs: Iterable[DescribeConfigsResourceResult], source: ConfigSource) -> dict[str, str | None]:
    """Return the values that come from one source. The configs must have been described with their synonyms."""
    values = {}
    for config in configs:
        for synonym in config.synonyms:
            if synonym.source == source:
                values[synonym.name] = synonym.value
    return values


def parse_voters(properties: Mapping[str, str | None] | None) -> dict[int, Address]:
    """Return the addresses in ``controller.quorum.voters`` by voter id, or nothing if the setting is unknown."""
    if properties is None:
        return {}
    setting = properties.get(STATIC_VOTERS) or ""
    voters = {}
    for entry in setting.split(","):
        # A running node has no invalid entries, but an empty setting yields one empty entry.
        with suppress(ValueError):
            voter_id, address = parse_voter(entry)
            voters[voter_id] = address
    return voters
