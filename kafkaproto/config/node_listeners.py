"""The listeners of a node, as its ``server.properties`` has them.

Names are in capitals here, since Kafka compares them so.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kafkaproto.config.values import ConfigError
from kafkaproto.constants import LISTENER_PREFIX, SecurityProtocol
from kafkaproto.protocol.addresses import Address

LISTENERS = "listeners"
ADVERTISED = "advertised.listeners"
OF_CONTROLLERS = "controller.listener.names"
PROTOCOLS = "listener.security.protocol.map"


def split_list(text: str) -> list[str]:
    """The entries of a comma-separated value."""
    return [entry.strip() for entry in text.split(",") if entry.strip()]


def build_config_prefix(listener: str) -> str:
    """The start of the configs that apply to this listener alone."""
    return f"{LISTENER_PREFIX}{listener.lower()}."


def addresses(properties: Mapping[str, str], setting: str) -> dict[str, Address]:
    """The address of each listener that the setting names, as in ``PLAINTEXT://:9092,CONTROLLER://:9093``.

    Of two with one name the later counts. Raises ``ConfigError``.
    """
    found = {}
    for entry in split_list(properties.get(setting, "")):
        name, separator, address = entry.partition("://")
        if not separator:
            raise ConfigError(setting, f"{entry!r} is not a valid listener: expected NAME://HOST:PORT")
        try:
            found[name.upper()] = Address.parse(address)
        except ValueError as error:
            raise ConfigError(setting, str(error)) from None
    return found


def controller_listeners(properties: Mapping[str, str]) -> list[str]:
    """The names of those listeners that are for controllers."""
    return [name.upper() for name in split_list(properties.get(OF_CONTROLLERS, ""))]


def protocols(
    properties: Mapping[str, str], controllers: Iterable[str], otherwise: str = SecurityProtocol.PLAINTEXT.name
) -> dict[str, str]:
    """The name of the security protocol that each listener has.

    By default a listener that is named like a protocol has that one, and the ``controllers`` have that of
    ``otherwise``.
    """
    given = split_list(properties.get(PROTOCOLS, ""))
    if not given:
        return dict.fromkeys(controllers, otherwise) | {member: member for member in SecurityProtocol.__members__}
    pairs = (entry.partition(":") for entry in given)
    return {name.strip().upper(): protocol.strip().upper() for name, _, protocol in pairs}
