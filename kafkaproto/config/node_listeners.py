"""Reads the listeners of a node from its ``server.properties``.

Listener names are converted to upper case, because Kafka compares them that way.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kafkaproto.common.constants import LISTENER_PREFIX, SecurityProtocol
from kafkaproto.config.values import ConfigError
from kafkaproto.protocol.addresses import Address

LISTENERS = "listeners"
ADVERTISED = "advertised.listeners"
OF_CONTROLLERS = "controller.listener.names"
PROTOCOLS = "listener.security.protocol.map"


def split_list(text: str) -> list[str]:
    """Split a comma-separated value into its stripped, non-empty entries."""
    return [entry.strip() for entry in text.split(",") if entry.strip()]


def build_config_prefix(listener: str) -> str:
    """Return the prefix of the configs that apply only to this listener."""
    return f"{LISTENER_PREFIX}{listener.lower()}."


def addresses(properties: Mapping[str, str], setting: str) -> dict[str, Address]:
    """Return the address of each listener in a setting such as ``PLAINTEXT://:9092,CONTROLLER://:9093``.

    If a name occurs twice, the last entry wins. Raises ``ConfigError`` for an invalid entry.
    """
    addresses_by_name = {}
    for entry in split_list(properties.get(setting, "")):
        name, separator, address = entry.partition("://")
        if not separator:
            raise ConfigError(setting, f"{entry!r} is not a valid listener: expected NAME://HOST:PORT")
        try:
            addresses_by_name[name.upper()] = Address.parse(address)
        except ValueError as error:
            raise ConfigError(setting, str(error)) from None
    return addresses_by_name


def controller_listeners(properties: Mapping[str, str]) -> list[str]:
    """Return the names in ``controller.listener.names``."""
    return [name.upper() for name in split_list(properties.get(OF_CONTROLLERS, ""))]


def protocols(
    properties: Mapping[str, str], controllers: Iterable[str], otherwise: str = SecurityProtocol.PLAINTEXT.name
) -> dict[str, str]:
    """Map each listener name to the name of its security protocol.

    If ``listener.security.protocol.map`` is not set, a listener that is named after a protocol uses that protocol. The
    other listeners in ``controllers`` then use the protocol ``otherwise``.
    """
    entries = split_list(properties.get(PROTOCOLS, ""))
    if not entries:
        controller_defaults = dict.fromkeys(controllers, otherwise)
        named_after_protocol = {name: name for name in SecurityProtocol.__members__}
        return controller_defaults | named_after_protocol

    protocols_by_name = {}
    for entry in entries:
        name, _, protocol = entry.partition(":")
        protocols_by_name[name.strip().upper()] = protocol.strip().upper()
    return protocols_by_name
