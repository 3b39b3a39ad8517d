"""Decides whether the nodes that are not voters of a dynamic quorum can find its next leader.

Such a node ignores the voter set once it has lost the leader. It asks only the addresses of its *list*, which is its
``controller.quorum.bootstrap.servers``, or its ``controller.quorum.voters`` if the former is not set. Any controller
that knows the leader can name it, also one that only observes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from enum import Enum, auto
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.protocol.address_spelling import normalize_address
from kafkaproto.protocol.addresses import Address

ACCEPT_BOOTSTRAP_SERVERS = "--accept-bootstrap-servers"
"""The option that overrides this rule. Only the nodes know whether an entry is another name for a voter."""


class BootstrapList(NamedTuple):
    """The addresses at which a node looks for the leader, and the config that has them."""

    config: str
    addresses: tuple[Address, ...]


def choose_list(servers: tuple[Address, ...], voters: Mapping[int, Address]) -> BootstrapList | None:
    """Return the list of a node with these bootstrap servers and static voters, or ``None`` if it has neither."""
    if servers:
        return BootstrapList(QUORUM_BOOTSTRAP_SERVERS, servers)
    return BootstrapList(STATIC_VOTERS, tuple(voters.values())) if voters else None


class Reach(Enum):
    """What a list leads to."""

    SOME = auto()
    """It has a controller that can name the next leader."""
    NONE = auto()
    """It has controllers of this cluster, and none of them can name the next leader."""
    UNCERTAIN = auto()
    """It has no address of a controller, as with a load balancer or a Kubernetes service."""


class LeaderSearch:
    """The search of each node for the leader while only some controllers run.

    ``addresses_by_id`` has the known addresses of each controller, running or stale. ``voter_ids`` are the voters that
    run. ``observer_lists`` has the list of each other controller that runs, or ``None`` if that list is unknown.
    """

    def __init__(
        self,
        addresses_by_id: Mapping[int, Iterable[Address]],
        voter_ids: Collection[int],
        observer_lists: Mapping[int, BootstrapList | None],
    ) -> None:
        self._addresses_by_id = {
            node_id: _normalize(tuple(addresses)) for node_id, addresses in addresses_by_id.items()
        }
        self._informed_ids = set(voter_ids)

        # An observer knows the next leader only if it finds that leader itself.
        waiting_ids = set(observer_lists)
        while found_ids := {node_id for node_id in waiting_ids if not self.strands(node_id, observer_lists[node_id])}:
            self._informed_ids |= found_ids
            waiting_ids -= found_ids

    def list_controllers(self, node_id: int | None, bootstrap_list: BootstrapList) -> list[int]:
        """Return the ids of the other controllers, running or stale, whose addresses a node's list has."""
        listed = _normalize(bootstrap_list.addresses)
        return [
            controller_id
            for controller_id, addresses in self._addresses_by_id.items()
            if controller_id != node_id and not listed.isdisjoint(addresses)
        ]

    def judge(self, node_id: int | None, bootstrap_list: BootstrapList) -> Reach:
        """Return what this list of a node leads to. With a ``node_id``, the node's own address does not count."""
        listed_ids = self.list_controllers(node_id, bootstrap_list)
        if not listed_ids:
            return Reach.UNCERTAIN
        return Reach.NONE if self._informed_ids.isdisjoint(listed_ids) else Reach.SOME

    def strands(self, node_id: int, bootstrap_list: BootstrapList | None) -> bool:
        """Return whether a node's list is known, and known not to lead to the next leader."""
        return bootstrap_list is not None and self.judge(node_id, bootstrap_list) is Reach.NONE


def format_list_setting(addresses: Iterable[Address | None]) -> str:
    """Return the line for server.properties that lists these addresses, with a placeholder for each unknown one."""
    return f"{QUORUM_BOOTSTRAP_SERVERS}={','.join(str(address or 'HOST:PORT') for address in addresses)}"


@lru_cache(maxsize=64)
def _normalize(addresses: tuple[Address, ...]) -> frozenset[Address]:
    # Cached because nearly all nodes have the same list.
    return frozenset(normalize_address(host, port) for host, port in addresses)
