"""Kafka's own settings of a node, from ``--config FILE`` and ``--override NAME=VALUE``, as far as they are about
listeners.

A value may be a secret, so no error here has one (C8).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from os import PathLike
from typing import TYPE_CHECKING, Any

from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    PROTOCOLS,
    addresses,
    controller_listeners,
    protocols,
)
from kafkaproto.config.values import ConfigError as WrongSetting
from kafkaproto.constants import SecurityProtocol
from kafkaproto.schema.config_facts import config_facts, listener_suffix
from mockcontroller.options.listeners import ListenerAddresses, ListenerConfig
from mockcontroller.options.table import OptionError

if TYPE_CHECKING:
    from mockcontroller.options.listeners import ListenerKind

ENABLED_MECHANISMS = "sasl.enabled.mechanisms"
CLIENT_AUTH = "ssl.client.auth"
_OTHERS_OF_SECURITY = {
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "principal.builder.class",
}


class Settings(dict[str, str]):
    """Settings by their names, which are all that the repr has."""

    def __repr__(self) -> str:
        return f"Settings({', '.join(self)})"


def read(config: str | PathLike[str] | None, override: str | Iterable[str]) -> Settings:
    """The entries of a ``server.properties``, and those that go before them.

    Raises ValueError with one line of text.
    """
    found = Settings() if config is None else _file(config)
    found.update(map(_entry, [override] if isinstance(override, str) else override))
    return found


def _file(path: str | PathLike[str]) -> Settings:
    from pathlib import Path

    from kafkaproto.config.static import read_properties

    try:
        return Settings(read_properties(Path(path)))
    except OSError as error:
        raise OptionError(f"--config: {path}: {error.strerror or error}") from None


def _entry(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not equals or not name.strip():
        raise OptionError("--override: expected NAME=VALUE")
    return name.strip(), value.strip()


class NodeSettings:
    """What the settings say of a node's listeners, and of those that options have added."""

    def __init__(self, said: Mapping[str, Any]) -> None:
        """``said`` are the options of the mock. Raises ValueError with one line of text."""
        self._settings = read(said.get("config"), said.get("override", ()))
        self._has_users = "sasl_user" in said
        self._by_options = ("SASL_" if self._has_users else "") + ("SSL" if "tls" in said else "PLAINTEXT")
        self._controllers = controller_listeners(self._settings) or ["CONTROLLER"]
        self._protocols = protocols(self._settings, self._controllers, self._by_options)

    def places(self, kind: ListenerKind) -> list[ListenerAddresses]:
        """The listeners of a kind that ``listeners`` names."""
        found, told = [], addresses(self._settings, ADVERTISED)
        for name, listen in addresses(self._settings, LISTENERS).items():
            advertise = told.get(name)
            if advertise is not None and advertise.port == listen.port:
                # With several nodes, each listens on another port, and tells that.
                advertise = advertise._replace(port=0)
            if (name in self._controllers) == (kind == "controller"):
                found.append(ListenerAddresses(name, listen, advertise, (LISTENERS, ADVERTISED)))
        return found

    def name(self, kind: ListenerKind) -> str:
        """The name of a listener that ``listeners`` doesn't have."""
        return self._controllers[0] if kind == "controller" else self._by_options

    def secured(self, listeners: Iterable[ListenerConfig]) -> Iterable[ListenerConfig]:
        """The same listeners, each with its protocol and its settings."""
        found = [self._secured(listener) for listener in listeners]
        known = {*self._controllers, *self._protocols, *(listener.name for listener in found)}
        for name in self._settings:
            listener = name.split(".")[2].upper() if listener_suffix(name) else ""
            if listener and listener not in known:
                raise WrongSetting(name, f"there is no listener {listener}, only {', '.join(sorted(known))}")
        return found

    def _secured(self, listener: ListenerConfig) -> ListenerConfig:
        protocol = self._protocols.get(listener.name, "")
        if protocol not in SecurityProtocol.__members__:
            known = ", ".join(SecurityProtocol.__members__)
            raise WrongSetting(PROTOCOLS, f"must have one of {known} for the listener {listener.name}")
        general = {name: value for name, value in self._settings.items() if _is_of_security(name)}
        if protocol == SecurityProtocol.SASL_SSL.name:
            # As in Kafka, who logs in needs a certificate only if that is said for this listener alone.
            general.pop(CLIENT_AUTH, None)
        if self._has_users:
            general.setdefault(ENABLED_MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
        return listener._replace(protocol=protocol, settings=Settings({**general, **self._own(listener.name)}))

    def _own(self, listener: str) -> Mapping[str, str]:
        """The settings of that listener alone."""
        prefix, found = f"listener.name.{listener.lower()}.", {}
        for name, value in self._settings.items():
            suffix = listener_suffix(name)
            if name.startswith(prefix) and suffix not in config_facts("broker"):
                raise WrongSetting(name, "Kafka has no such setting")
            if name.startswith(prefix) and _is_of_security(suffix):
                found[name.removeprefix(prefix)] = value
        return found


def _is_of_security(name: str) -> bool:
    return name.startswith(("ssl.", "sasl.")) or name in _OTHERS_OF_SECURITY
