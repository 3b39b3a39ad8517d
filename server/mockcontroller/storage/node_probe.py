"""Probes of nodes at given addresses, and the voter list among their static configs."""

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
    """Try each node's addresses in order, once each. Unreachable nodes are omitted."""
    discovery = Discovery(chain.from_iterable(addresses.values()), BROKER, config)
    async with aclosing(discovery):
        probes, _ = await probe_members(discovery, BROKER, addresses)
    return probes


def parse_voters(properties: Mapping[str, str | None] | None) -> dict[int, Address]:
    """The valid entries of ``controller.quorum.voters``. A running node has no others."""
    voters = {}
    for entry in ((properties or {}).get(STATIC_VOTERS) or "").split(","):
        with suppress(ValueError):
            voter_id, address = parse_voter(entry)
            voters[voter_id] = address
    return voters
