"""A node's listeners, as Kafka derives them from its configs. Invalid input raises ``UndecidedError``."""

from __future__ import annotations

import re
from typing import NamedTuple

from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, OF_CONTROLLERS, PROTOCOLS
from kafkaproto.config.node_rules.node_config import NodeConfig, UndecidedError
from kafkaproto.config.values import whole_number
from kafkaproto.constants import SecurityProtocol

INTER_BROKER_LISTENER = "inter.broker.listener.name"
INTER_BROKER_PROTOCOL = "security.inter.broker.protocol"

_ENDPOINT = re.compile(r"(?P<name>.*)://\[?(?P<host>[0-9a-zA-Z%._:-]*)\]?:(?P<port>-?[0-9]+)")
_SECURE_PROTOCOLS = frozenset(SecurityProtocol.__members__) - {SecurityProtocol.PLAINTEXT.name}


class Endpoint(NamedTuple):
    name: str
    host: str
    port: int


def parse_endpoint(entry: str) -> Endpoint | None:
    found = _ENDPOINT.fullmatch(entry)
    port = None if found is None else whole_number(found["port"], 32)
    if found is None or port is None:
        return None
    return Endpoint(found["name"].upper(), found["host"], port)


def read_endpoints(config: NodeConfig, setting: str) -> list[Endpoint]:
    endpoints = [parse_endpoint(entry) for entry in config.get_list(setting)]
    if None in endpoints:
        raise UndecidedError(setting)
    return [endpoint for endpoint in endpoints if endpoint is not None]


def read_names(config: NodeConfig, setting: str) -> set[str]:
    return {endpoint.name for endpoint in read_endpoints(config, setting)}


def read_controller_names(config: NodeConfig) -> list[str]:
    """Kafka compares these as they are written, although it converts the names of listeners to upper case."""
    if config.is_since("4.1"):
        return config.get_list(OF_CONTROLLERS)
    text: str = (config.get(OF_CONTROLLERS) or "").rstrip(",")
    return text.split(",") if text else []


def read_advertised_to_clients(config: NodeConfig) -> list[Endpoint]:
    """What a broker advertises, by default its listeners."""
    setting = LISTENERS if config.get(ADVERTISED) is None else ADVERTISED
    controller_names = read_controller_names(config)
    return [endpoint for endpoint in read_endpoints(config, setting) if endpoint.name not in controller_names]


def parse_protocols(config: NodeConfig) -> dict[str, str] | None:
    """The entries of the protocol map, or ``None`` if one is invalid."""
    text = config.get(PROTOCOLS).rstrip(",")
    entries = [entry.rpartition(":") for entry in text.split(",")] if text else []
    protocols = {name.strip().upper(): protocol.strip().upper() for name, _, protocol in entries}
    is_valid = all(colon for _, colon, _ in entries) and set(protocols.values()) <= set(SecurityProtocol.__members__)
    return protocols if is_valid else None


def uses_default_protocols(config: NodeConfig) -> bool:
    """Without a map or any secured listener, Kafka takes the controller listeners for PLAINTEXT."""
    names = {*read_controller_names(config), *read_names(config, LISTENERS)}
    return not config.is_set(PROTOCOLS) and _SECURE_PROTOCOLS.isdisjoint(names)


def read_protocols(config: NodeConfig) -> dict[str, str]:
    """The protocol of each listener."""
    protocols = parse_protocols(config)
    if protocols is None:
        raise UndecidedError(PROTOCOLS)
    if uses_default_protocols(config):
        protocols |= dict.fromkeys(read_controller_names(config), SecurityProtocol.PLAINTEXT.name)
    return protocols


def read_inter_broker_name(config: NodeConfig) -> str:
    name: str | None = config.get(INTER_BROKER_LISTENER)
    return str(config.get(INTER_BROKER_PROTOCOL)) if name is None else name.upper()
