"""Decides whether the nodes that are not voters of a dynamic quorum can find its next leader.

Such a node ignores the voter set once it has lost the leader. It asks only the addresses of its *list*, which is its
``controller.quorum.bootstrap.servers``, or its ``controller.quorum.voters`` if the former is not set. Any controller
that knows the leader can name it, also one that only observes.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from enum import Enum, auto
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.checks.rules.addresses import find_recorded_address
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.endpoints import normalize_address
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import (
    read_advertised_address,
    read_bootstrap_servers,
    read_bound_address,
    read_voter_list,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_UNSET = Unknown("the known configs of the node do not set it", inherent=True)


class BootstrapList(NamedTuple):
    """The addresses at which a node looks for the leader, and the config that has them."""

    config: str
    addresses: tuple[Address, ...]


class Reach(Enum):
    """What a list leads to."""

    SOME = auto()
    """It has a controller that can name the next leader."""
    NONE = auto()
    """It has controllers of this cluster, and none of them can name the next leader."""
    UNCERTAIN = auto()
    """It has no address of a controller, as with a load balancer or a Kubernetes service."""


def read_list(properties: Properties | Unknown) -> BootstrapList | Unknown:
    """Return the list that is in effect with these static configs."""
    servers = read_bootstrap_servers(properties)
    if isinstance(servers, Unknown):
        return servers
    if servers:
        return BootstrapList(QUORUM_BOOTSTRAP_SERVERS, servers)
    voter_list = read_voter_list(properties)
    if isinstance(voter_list, Unknown):
        return voter_list
    return BootstrapList(STATIC_VOTERS, tuple(voter_list.values())) if voter_list else _UNSET


def has_dynamic_voters(situation: Situation) -> bool:
    """Return whether the quorum is known to be dynamic, and its voters are known."""
    quorum = situation.facts.quorum
    return quorum.is_dynamic is True and not isinstance(quorum.voters, Unknown)


def can_change_leader(situation: Situation) -> bool:
    """Return whether the lists matter, which needs a dynamic quorum with another voter to elect."""
    return has_dynamic_voters(situation) and len(situation.voters) > 1


def format_correction(situation: Situation, leaving_ids: Collection[int] = ()) -> str:
    """Return the line for server.properties that lists the voters which stay."""
    staying = [member for member in situation.voting_members if member.node_id not in leaving_ids]
    addresses = [find_recorded_address(situation, member) for member in staying]
    return f"{QUORUM_BOOTSTRAP_SERVERS}={','.join(str(address or 'HOST:PORT') for address in addresses)}"


class LeaderSearch:
    """The search of each node for the leader while the controllers ``absent_ids`` do not run."""

    def __init__(self, situation: Situation, absent_ids: Collection[int]) -> None:
        self._addresses_by_id = {
            node_id: _list_controller_addresses(situation, node_id) for node_id in situation.facts.controllers
        }
        present = [member for member in situation.members.values() if member.node_id not in absent_ids]
        self._informed_ids = {member.node_id for member in present if member.is_voter}

        # An observer knows the next leader only if it finds that leader itself.
        observers = [member for member in present if member.controller is not None and not member.is_voter]
        while informed := [member for member in observers if not self.is_stranded(member)]:
            self._informed_ids.update(member.node_id for member in informed)
            observers = [member for member in observers if member.node_id not in self._informed_ids]

    def list_controllers(self, node_id: int, bootstrap_list: BootstrapList) -> list[int]:
        """Return the ids of the other controllers, running or stale, whose addresses a node's list has."""
        listed = _normalize(bootstrap_list.addresses)
        return [
            controller_id
            for controller_id, addresses in self._addresses_by_id.items()
            if controller_id != node_id and not listed.isdisjoint(addresses)
        ]

    def judge(self, node_id: int, bootstrap_list: BootstrapList) -> Reach:
        """Return what this list of a node leads to."""
        listed_ids = self.list_controllers(node_id, bootstrap_list)
        if not listed_ids:
            return Reach.UNCERTAIN
        return Reach.NONE if self._informed_ids.isdisjoint(listed_ids) else Reach.SOME

    def is_stranded(self, member: Member) -> bool:
        """Return whether a node is not a voter, and runs with a list that is known not to lead to the next leader."""
        running_list = read_list(member.config.current)
        if member.is_voter or isinstance(running_list, Unknown):
            return False
        return self.judge(member.node_id, running_list) is Reach.NONE


def list_stranded_nodes(situation: Situation, leaving_ids: Collection[int] = ()) -> list[int]:
    """Return the nodes that could not find the successor of the present leader, once ``leaving_ids`` have left."""
    if not can_change_leader(situation):
        return []
    search = LeaderSearch(situation, {*leaving_ids, *list_leader(situation)})
    staying = [member for member in situation.members.values() if member.node_id not in leaving_ids]
    return [member.node_id for member in staying if search.is_stranded(member)]


def list_leader(situation: Situation) -> list[int]:
    """Return the id of the leader, or nothing if that is unknown."""
    leader_id = situation.facts.quorum.leader_id
    return [] if leader_id is None else [leader_id]


def may_be_cut_off(situation: Situation, member: Member) -> bool:
    """Return whether a broker that does not fetch may be running, and only be unable to find the leader.

    Such a broker has never fetched from the present leader. Nothing asks it for its list, so only its file shows that.
    """
    if situation.is_copy or not has_dynamic_voters(situation) or member.is_voter or member.broker is None:
        return False
    if member.broker.is_fetching or member.broker.last_fetch_age_ms is not None:
        return False
    bootstrap_list = read_list(member.config.current)
    if isinstance(bootstrap_list, Unknown):
        return True
    return LeaderSearch(situation, absent_ids=()).judge(member.node_id, bootstrap_list) is not Reach.SOME


def _list_controller_addresses(situation: Situation, node_id: int) -> frozenset[Address]:
    """Return each address that the cluster or the node's own configs have for a controller."""
    addresses = [Address(endpoint.host, endpoint.port) for endpoint in situation.facts.controllers[node_id].endpoints]
    if node_id in situation.voters:
        addresses += [Address(host, port) for _, host, port in situation.voters[node_id].endpoints]
    config = situation.facts.get_static_config(node_id).current
    configured: Iterable[Address | Unknown] = (read_advertised_address(config), read_bound_address(config))
    addresses += [address for address in configured if not isinstance(address, Unknown)]
    return _normalize(tuple(addresses))


@lru_cache(maxsize=64)
def _normalize(addresses: tuple[Address, ...]) -> frozenset[Address]:
    # Cached because nearly all nodes have the same list.
    return frozenset(normalize_address(host, port) for host, port in addresses)
