"""Applies ``kafkaproto.kraft.diagnosis.leader_search`` to the facts of a cluster. That module defines the term *list*.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from kafkaproto.kraft.diagnosis.leader_search import (
    BootstrapList,
    LeaderSearch,
    Reach,
    choose_list,
    format_list_setting,
)
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.checks.rules.addresses import find_recorded_address
from kafkaupgrade.facts.cluster import Properties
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


def read_list(properties: Properties | Unknown) -> BootstrapList | Unknown:
    """Return the list that is in effect with these static configs."""
    servers = read_bootstrap_servers(properties)
    if isinstance(servers, Unknown):
        return servers
    voter_list = {} if servers else read_voter_list(properties)
    if isinstance(voter_list, Unknown):
        return voter_list
    return choose_list(servers, voter_list) or _UNSET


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
    return format_list_setting(find_recorded_address(situation, member) for member in staying)


def build_search(situation: Situation, absent_ids: Collection[int]) -> LeaderSearch:
    """Return the search of each node for the leader while the controllers ``absent_ids`` do not run."""
    addresses = {node_id: _list_controller_addresses(situation, node_id) for node_id in situation.facts.controllers}
    present = [member for member in situation.members.values() if member.node_id not in absent_ids]
    observers = [member for member in present if member.controller is not None and not member.is_voter]
    return LeaderSearch(
        addresses,
        voter_ids=[member.node_id for member in present if member.is_voter],
        observer_lists={member.node_id: _find_running_list(member) for member in observers},
    )


def _find_running_list(member: Member) -> BootstrapList | None:
    running_list = read_list(member.config.current)
    return None if isinstance(running_list, Unknown) else running_list


def list_stranded_nodes(situation: Situation, leaving_ids: Collection[int] = ()) -> list[int]:
    """Return the nodes that could not find the successor of the present leader, once ``leaving_ids`` have left."""
    if not can_change_leader(situation):
        return []
    search = build_search(situation, {*leaving_ids, *list_leader(situation)})
    staying = [member for member in situation.members.values() if member.node_id not in leaving_ids]
    non_voters = [member for member in staying if not member.is_voter]
    return [member.node_id for member in non_voters if search.strands(member.node_id, _find_running_list(member))]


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
    return build_search(situation, absent_ids=()).judge(member.node_id, bootstrap_list) is not Reach.SOME


def _list_controller_addresses(situation: Situation, node_id: int) -> list[Address]:
    """Return each address that the cluster or the node's own configs have for a controller."""
    addresses = [Address(endpoint.host, endpoint.port) for endpoint in situation.facts.controllers[node_id].endpoints]
    if node_id in situation.voters:
        addresses += [Address(host, port) for _, host, port in situation.voters[node_id].endpoints]
    config = situation.facts.get_static_config(node_id).current
    configured: Iterable[Address | Unknown] = (read_advertised_address(config), read_bound_address(config))
    addresses += [address for address in configured if not isinstance(address, Unknown)]
    return addresses
