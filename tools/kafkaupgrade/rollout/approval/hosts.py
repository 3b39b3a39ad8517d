"""Chooses the host of each node. A wrong one would restart a node for which no gate has passed."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping

from kafkaproto.protocol.address_spelling import normalize_host
from kafkaupgrade.facts.endpoints import is_loopback
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rendering.node_table import list_hosts

_PLAIN_HOST = re.compile(r"[A-Za-z0-9_:][A-Za-z0-9_.:-]*")
"""Neither a program nor the remote shell of ssh reads anything else into such a name."""


def choose_hosts(situation: Situation) -> dict[int, str | Unknown]:
    """Return each node's first advertised host, or the reason why that cannot be used."""
    hosts_by_id = {
        node_id: [host for role in member.roles for host in list_hosts(situation, role)]
        for node_id, member in situation.members.items()
    }
    node_counts = Counter(name for hosts in hosts_by_id.values() for name in set(map(normalize_host, hosts)))
    return {node_id: _choose_host(hosts, node_counts) for node_id, hosts in hosts_by_id.items()}


def _choose_host(hosts: list[str], node_counts: Mapping[str, int]) -> str | Unknown:
    if not hosts:
        return Unknown("is unknown")
    host = hosts[0]
    if not _PLAIN_HOST.fullmatch(host):
        return Unknown(f"is {host!r}, which could be read as an option or a command")
    if is_loopback(host):
        return Unknown(f"is {host}, a loopback address")
    if node_counts[normalize_host(host)] > 1:
        return Unknown(f"is {host}, which is shared by several nodes")
    return host
