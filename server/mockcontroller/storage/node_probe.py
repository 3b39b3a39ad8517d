"""Probes nodes at given addresses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import aclosing
from itertools import chain

from kafkaproto.client import ClientConfig
from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.node_probe import Probe, probe_members
from kafkaproto.protocol.addresses import Address


async def probe_nodes(addresses: Mapping[int, Sequence[Address]], config: ClientConfig) -> dict[int, Probe]:
    """Probe each node at its addresses in order, once each. Unreachable nodes are omitted from the result."""
    discovery = Discovery(chain.from_iterable(addresses.values()), BROKER, config)
    async with aclosing(discovery):
        probes, _ = await probe_members(discovery, BROKER, addresses)
    return probes
