"""The listeners of a running node, and what its configs and registrations alone show of each."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config import node_listeners
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.address_spelling import normalize_address
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.endpoints import list_described_values, list_endpoints
from kafkaupgrade.facts.members import Member

UNCONFIRMED_ID = "a broker shows its id only to a client with DESCRIBE_CONFIGS"
"""Why a route that leads to another broker may go unnoticed."""


class Listener(NamedTuple):
    """One listener of one node, with its advertised address."""

    node_id: int
    name: str
    address: Address
    protocol: SecurityProtocol
    is_for_brokers: bool
    """Whether it belongs to the node's broker, and not to its controller."""
    node_conflict: str | None = None
    """Why its address leads to another node, if it does."""
    listener_conflict: str | None = None
    """Why its address leads to another listener of the same node, if it does."""
    port_owner: str | None = None
    """Another listener with its protocol that binds the advertised port. That is a mistake, unless a router maps it."""


def list_listeners(member: Member, members: Iterable[Member]) -> dict[str, Listener]:
    """Return the listeners of one of these members, by name."""
    others = [other for other in members if other.node_id != member.node_id and not other.has_down_role]
    owner_ids = {address: other.node_id for other in others for address in _list_advertised(other).values()}
    advertised = _list_advertised(member)
    bound = _list_bound(member)
    controller_names = _list_controller_names(member)
    listeners = {}
    endpoints = list_endpoints(member)
    for name, endpoint in endpoints.items():
        owner_id = owner_ids.get(advertised[name]) if name in advertised else None
        other_name = _find_other_listener(name, advertised, bound)
        listeners[name] = Listener(
            node_id=member.node_id,
            name=name,
            address=Address(endpoint.host, endpoint.port),
            protocol=SecurityProtocol(endpoint.security_protocol),
            is_for_brokers=member.broker is not None and name not in controller_names,
            node_conflict=None if owner_id is None else f"node {owner_id} advertises the same address",
            listener_conflict=None if other_name is None else f"it advertises the address of listener {other_name}",
            port_owner=_find_port_owner(name, endpoints, bound),
        )
    return listeners


def _list_advertised(member: Member) -> dict[str, Address]:
    """Return the advertised addresses whose hosts are known."""
    endpoints = list_endpoints(member)
    addresses = {name: normalize_address(endpoint.host, endpoint.port) for name, endpoint in endpoints.items()}
    return {name: address for name, address in addresses.items() if not address.is_wildcard}


def _list_bound(member: Member) -> dict[str, Address]:
    try:
        addresses = node_listeners.addresses(list_described_values(member), node_listeners.LISTENERS)
    except ConfigError:
        return {}
    return {name: normalize_address(*address) for name, address in addresses.items()}


def _list_controller_names(member: Member) -> set[str]:
    registered = () if member.controller is None else member.controller.endpoints
    configured = node_listeners.controller_listeners(list_described_values(member))
    return {*configured, *(endpoint.name.upper() for endpoint in registered)}


def _find_port_owner(name: str, endpoints: Mapping[str, Endpoint], bound: Mapping[str, Address]) -> str | None:
    own = endpoints[name]
    owners = [other for other in bound if bound[other].port == own.port and other in endpoints]
    if name in owners:
        return None
    return next((other for other in owners if endpoints[other].security_protocol == own.security_protocol), None)


def _find_other_listener(name: str, advertised: Mapping[str, Address], bound: Mapping[str, Address]) -> str | None:
    """Return the listener whose address this one advertises. A port alone shows nothing, since a router may map it."""
    address = advertised.get(name)
    if address is None or (name in bound and bound[name].port == address.port):
        return None
    for other_name in sorted({*advertised, *bound} - {name}):
        if address in (advertised.get(other_name), bound.get(other_name)):
            return other_name
        if name in bound and other_name in bound and address.port == bound[other_name].port:
            are_swapped = advertised.get(other_name) == Address(address.host, bound[name].port)
            if are_swapped:
                return other_name
    return None
