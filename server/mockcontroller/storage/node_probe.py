"""Probes nodes at given addresses, and parses the voter list among their static configs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import aclosing, suppress
from itertools import chain

from kafkaproto.client import ClientConfig
from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.node_probe import Probe, probe_members
from kafkaproto.constants import STATIC_VOTERS
from kafkaproto.protocol.addresses import Address, parse_voter


async def probe_nodes(addresses: Mapping[int, Sequence[Address]], config: ClientConfig) -> dict[int, Probe]:
    """Probe each node at its addresses in order, once each. Unreachable nodes are omitted from the result."""
    discovery = Discovery(chain.from_iterable(addresses.values()), BROKER, config)
    async with aclosing(discovery):
        probes, _ = await probe_members(discovery, BROKER, addresses)
    return probes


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
