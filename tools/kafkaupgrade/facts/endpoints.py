"""The endpoints that a node advertises, and what their hosts mean. No name is resolved, since clients do that."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config import node_listeners
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.address_spelling import normalize_host
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.unknown import Unknown

TLS_PROTOCOLS = (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL)
SASL_PROTOCOLS = (SecurityProtocol.SASL_PLAINTEXT, SecurityProtocol.SASL_SSL)

_LOOPBACK_NAME = re.compile(r"localhost[46]?(\..*)?|.*\.localhost|ip6-(localhost|loopback)")


def read_endpoints(values: Mapping[str, str]) -> dict[str, Endpoint] | None:
    """Return the endpoints that these configs advertise by listener name, or ``None`` if they cannot be parsed.

    An empty host stands for the machine's own name.
    """
    try:
        bound = node_listeners.addresses(values, node_listeners.LISTENERS)
        advertised = node_listeners.addresses(values, node_listeners.ADVERTISED)
    except ConfigError:
        return None
    controller_names = node_listeners.controller_listeners(values)
    # Once advertised.listeners is set, only controller listeners fall back to their bound addresses.
    addresses = {name: bound[name] for name in bound if name in controller_names or not advertised} | advertised
    protocols = node_listeners.protocols(values, controller_names)
    endpoints = {}
    for name, (host, port) in addresses.items():
        # The default map lacks the controller listeners, which then use PLAINTEXT.
        protocol = SecurityProtocol.__members__.get(protocols.get(name, ""), SecurityProtocol.PLAINTEXT)
        endpoints[name] = Endpoint(name, host, port, protocol)
    return endpoints


def list_described_values(member: Member) -> dict[str, str]:
    """Return the static configs that the running node has shown. The operator's file may be for its next start."""
    if isinstance(member.config.current, Unknown) or member.config.is_from_file:
        return {}
    return {name: value for name, value in member.config.current.items() if isinstance(value, str)}


def list_endpoints(member: Member) -> dict[str, Endpoint]:
    """Return the advertised endpoints of a running node, as far as its configs and registrations show them."""
    endpoints = read_endpoints(list_described_values(member)) or {}
    for role in member.roles:
        # A registration has the host and the port that the node has filled in.
        for endpoint in role.endpoints:
            name = endpoint.name.upper()
            if name not in endpoints or not Address(endpoint.host, endpoint.port).is_wildcard:
                endpoints[name] = endpoint
    return endpoints


def is_address(host: str) -> bool:
    """Return whether a host is an IP address, and not a name."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def is_loopback(host: str) -> bool:
    """Return whether each machine that connects to this host reaches only itself."""
    host = normalize_host(host)
    if not is_address(host):
        return _LOOPBACK_NAME.fullmatch(host) is not None
    address = ipaddress.ip_address(host)
    return address.is_loopback or address.is_unspecified
