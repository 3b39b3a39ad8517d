"""Reads the settings that the rules need from a node's static configs.

Unless it says otherwise, a reader returns an `Unknown` if the configs, or the value that it needs, are unknown.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import TYPE_CHECKING

from kafkaproto.common.constants import (
    DEFAULT_MIN_INSYNC_REPLICAS,
    MIN_INSYNC_REPLICAS,
    PROCESS_ROLES,
    QUORUM_BOOTSTRAP_SERVERS,
    STATIC_VOTERS,
)
from kafkaproto.config import node_listeners
from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.protocol.addresses import Address, parse_addresses, parse_voter_list
from kafkaupgrade.facts.unknown import Unknown

if TYPE_CHECKING:
    from kafkaupgrade.facts.cluster import Properties, StaticConfig


def read_setting(properties: Properties | Unknown, name: str, default: str = "") -> str | Unknown:
    """Return the text of a setting, or the default if it is not set."""
    if isinstance(properties, Unknown):
        return properties
    return properties.get(name, default)


@lru_cache(maxsize=64)
def parse_min_isr(text: str) -> int | None:
    """Parse a min.insync.replicas value. Return ``None`` for an invalid value, which a broker ignores."""
    number = whole_number(text.strip(), bits=32)
    if number is None or number < 1:
        return None
    return number


def read_min_isr(properties: Properties | Unknown) -> int | Unknown:
    """Return the static min.insync.replicas, or Kafka's default if it is not set."""
    text = read_setting(properties, MIN_INSYNC_REPLICAS, DEFAULT_MIN_INSYNC_REPLICAS)
    if isinstance(text, Unknown):
        return text
    return parse_min_isr(text) or Unknown(f"{MIN_INSYNC_REPLICAS} is not a positive number")


def read_voter_list(properties: Properties | Unknown) -> Mapping[int, Address] | Unknown:
    """Return the addresses in ``controller.quorum.voters`` by voter id. The mapping is empty if it is not set."""
    text = read_setting(properties, STATIC_VOTERS)
    if isinstance(text, Unknown):
        return text
    return _parse_voter_list(text)


@lru_cache(maxsize=64)
def _parse_voter_list(text: str) -> Mapping[int, Address] | Unknown:
    # Cached because each planned restart reads the list of every node, and nearly all lists are the same.
    try:
        return parse_voter_list(text)
    except ValueError as error:
        return Unknown(f"{STATIC_VOTERS} is invalid: {error}")


def read_bootstrap_servers(properties: Properties | Unknown) -> tuple[Address, ...] | Unknown:
    """Return the addresses in ``controller.quorum.bootstrap.servers``. The tuple is empty if it is not set."""
    text = read_setting(properties, QUORUM_BOOTSTRAP_SERVERS)
    if isinstance(text, Unknown):
        return text
    if not node_listeners.split_list(text):
        return ()
    try:
        return parse_addresses(text)
    except ValueError as error:
        return Unknown(f"{QUORUM_BOOTSTRAP_SERVERS} is invalid: {error}")


def list_log_directories(properties: Properties | Unknown) -> list[str] | Unknown:
    """Return the distinct log directories that are set. The first has the metadata log."""
    if isinstance(properties, Unknown):
        return properties
    data_setting = "log.dirs" if "log.dirs" in properties else "log.dir"
    directories: list[str] = []
    for name in ("metadata.log.dir", data_setting):
        text = read_setting(properties, name)
        if isinstance(text, Unknown):
            return text
        directories += node_listeners.split_list(text)
    return list(dict.fromkeys(directories))


def read_roles(properties: Properties | Unknown) -> frozenset[str]:
    """Return the roles that ``process.roles`` is known to have. There are none if it is unknown or not set."""
    text = read_setting(properties, PROCESS_ROLES)
    return frozenset(() if isinstance(text, Unknown) else node_listeners.split_list(text))


def has_controller_role(properties: Properties | Unknown) -> bool | Unknown:
    """Return whether ``process.roles`` includes the controller role."""
    return _has_role(properties, "controller")


def is_controller_only(config: StaticConfig) -> bool:
    """Return whether the running node itself has shown that it lacks the broker role."""
    is_controller = not config.is_from_file and has_controller_role(config.current) is True
    return is_controller and _has_role(config.current, "broker") is False


def _has_role(properties: Properties | Unknown, role: str) -> bool | Unknown:
    roles = read_setting(properties, PROCESS_ROLES)
    if isinstance(roles, Unknown):
        return roles
    return role in node_listeners.split_list(roles)


def read_listener_name(properties: Properties | Unknown) -> str | Unknown:
    """Return the name of the first controller listener, which the voters use to connect to each other."""
    text = read_setting(properties, node_listeners.OF_CONTROLLERS)
    if isinstance(text, Unknown):
        return text
    names = node_listeners.split_list(text)
    if not names:
        return Unknown(f"{node_listeners.OF_CONTROLLERS} is not set", inherent=True)
    return names[0].upper()


def read_bound_address(properties: Properties | Unknown) -> Address | Unknown:
    """Return the address at which the first controller listener accepts connections."""
    address = _read_controller_address(properties, node_listeners.LISTENERS)
    if address is None:
        return Unknown(f"{node_listeners.LISTENERS} has no controller listener", inherent=True)
    return address


def read_advertised_address(properties: Properties | Unknown) -> Address | Unknown:
    """Return the address that a controller reports as its own, which defaults to its bound address.

    If the result is a wildcard address, Kafka advertises a host name that it derives instead.
    """
    address = _read_controller_address(properties, node_listeners.ADVERTISED)
    if address is None:
        return read_bound_address(properties)
    return address


def _read_controller_address(properties: Properties | Unknown, setting: str) -> Address | Unknown | None:
    """Return the address of the first controller listener in a list of listeners, or ``None`` if it is not listed."""
    name = read_listener_name(properties)
    if isinstance(name, Unknown):
        return name
    text = read_setting(properties, setting)
    if isinstance(text, Unknown):
        return text
    try:
        return node_listeners.addresses({setting: text}, setting).get(name)
    except ConfigError:
        return Unknown(f"{setting} is invalid")
