"""Derives the listeners of a node from its configs, as Kafka does.

The ``parse_`` functions return ``None`` for invalid syntax, so that a rule can report it. The ``read_`` functions raise
``UndecidedError`` instead, which skips the rules that depend on the invalid value.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, OF_CONTROLLERS, PROTOCOLS
from kafkaproto.config.node_rules.node_config import NodeConfig, UndecidedError
from kafkaproto.config.values import whole_number

INTER_BROKER_LISTENER = "inter.broker.listener.name"
INTER_BROKER_PROTOCOL = "security.inter.broker.protocol"

_ENDPOINT = re.compile(r"(?P<name>.*)://\[?(?P<host>[0-9a-zA-Z%._:-]*)\]?:(?P<port>-?[0-9]+)")
_SECURE_PROTOCOLS = frozenset(SecurityProtocol.__members__) - {SecurityProtocol.PLAINTEXT.name}


class Endpoint(NamedTuple):
    """One entry of ``listeners`` or ``advertised.listeners``, with its name in upper case."""

    name: str
    host: str
    port: int


def parse_endpoint(entry: str) -> Endpoint | None:
    """Parse ``NAME://HOST:PORT``, or return ``None`` if the entry is invalid."""
    match = _ENDPOINT.fullmatch(entry)
    if match is None:
        return None
    port = whole_number(match["port"], bits=32)
    if port is None:
        return None
    return Endpoint(match["name"].upper(), match["host"], port)


def read_endpoints(config: NodeConfig, setting: str) -> list[Endpoint]:
    """Return the endpoints that a setting lists."""
    endpoints = []
    for entry in config.get_list(setting):
        endpoint = parse_endpoint(entry)
        if endpoint is None:
            raise UndecidedError(setting)
        endpoints.append(endpoint)
    return endpoints


def read_names(config: NodeConfig, setting: str) -> set[str]:
    """Return the names of the endpoints that a setting lists."""
    return {endpoint.name for endpoint in read_endpoints(config, setting)}


def read_controller_names(config: NodeConfig) -> list[str]:
    """Return the entries of ``controller.listener.names`` in their original case.

    Kafka compares these names as they are written, although it converts the names in ``listeners`` to upper case.
    """
    if config.is_since("4.1"):
        return config.get_list(OF_CONTROLLERS)
    return _split_like_java(config.get(OF_CONTROLLERS) or "")


def read_advertised_to_clients(config: NodeConfig) -> list[Endpoint]:
    """Return the endpoints that a broker advertises to clients. They default to ``listeners``."""
    setting = LISTENERS if config.get(ADVERTISED) is None else ADVERTISED
    controller_names = read_controller_names(config)
    return [endpoint for endpoint in read_endpoints(config, setting) if endpoint.name not in controller_names]


def parse_protocols(config: NodeConfig) -> dict[str, str] | None:
    """Parse ``listener.security.protocol.map``, or return ``None`` if an entry is invalid."""
    protocols = {}
    for entry in _split_like_java(config.get(PROTOCOLS)):
        name, colon, protocol = entry.rpartition(":")
        if not colon:
            return None
        protocols[name.strip().upper()] = protocol.strip().upper()

    if any(protocol not in SecurityProtocol.__members__ for protocol in protocols.values()):
        return None
    return protocols


def uses_default_protocols(config: NodeConfig) -> bool:
    """Return whether Kafka assumes PLAINTEXT for the controller listeners.

    Kafka does so if no protocol map is set and no listener is named after a secure protocol.
    """
    names = {*read_controller_names(config), *read_names(config, LISTENERS)}
    return not config.is_set(PROTOCOLS) and _SECURE_PROTOCOLS.isdisjoint(names)


def read_protocols(config: NodeConfig) -> dict[str, str]:
    """Map each listener name to the name of its security protocol."""
    protocols = parse_protocols(config)
    if protocols is None:
        raise UndecidedError(PROTOCOLS)
    if uses_default_protocols(config):
        protocols |= dict.fromkeys(read_controller_names(config), SecurityProtocol.PLAINTEXT.name)
    return protocols


def read_inter_broker_name(config: NodeConfig) -> str:
    """Return the name of the inter-broker listener, which defaults to the name of the inter-broker protocol."""
    name: str | None = config.get(INTER_BROKER_LISTENER)
    if name is None:
        return str(config.get(INTER_BROKER_PROTOCOL))
    return name.upper()


def _split_like_java(text: str) -> list[str]:
    """Split at commas. As in Java's ``String.split``, spaces are kept and trailing empty entries are dropped."""
    text = text.rstrip(",")
    return text.split(",") if text else []
