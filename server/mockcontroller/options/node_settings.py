"""Kafka's own settings of a node, from ``--config FILE`` and ``--override NAME=VALUE``, as far as they are about
listeners.

A value may be a secret, so no error here has one.
"""

from __future__ import annotations

import logging
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from os import PathLike
from typing import TYPE_CHECKING, Any

from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    PROTOCOLS,
    addresses,
    build_config_prefix,
    controller_listeners,
    protocols,
)
from kafkaproto.config.providers import PROVIDERS, ResolvedProperties
from kafkaproto.config.values import ConfigError as WrongSetting
from kafkaproto.constants import SecurityProtocol
from kafkaproto.schema.config_facts import config_facts, listener_suffix
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.listener_config import ListenerAddresses, ListenerConfig, is_wildcard, loopback_of
from mockcontroller.options.table import CONTROLLER_SETTINGS, OptionError, flag

if TYPE_CHECKING:
    from mockcontroller.options.listener_config import ListenerKind

ENABLED_MECHANISMS = "sasl.enabled.mechanisms"
CLIENT_AUTH = "ssl.client.auth"
_OTHERS_OF_SECURITY = {
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "principal.builder.class",
}
_CLIENT_ONLY = ("sasl.mechanism", "sasl.oauthbearer.header.urlencode", "security.protocol")
_OUTBOUND = re.compile(r"sasl\.(login|client|kerberos|oauthbearer\.(token|assertion|client))\.|\.inter\.broker\.")
"""Settings for authenticating to other services, which the mock does not do."""
_JAAS = "sasl.jaas.config"
_PLAINTEXT = SecurityProtocol.PLAINTEXT.name
_ALWAYS_APPLIED = (LISTENERS, ADVERTISED, PROTOCOLS, "controller.listener.names", *APPLIED_CONFIGS)
_AUTHORIZER = "authorizer.class.name"
_OPTIONS = {
    _AUTHORIZER: "authorizer",
    **{
        option.replace("_", "."): option
        for option in (*CONTROLLER_SETTINGS, "node_id", "broker_rack", "super_users", "allow_everyone_if_no_acl_found")
    },
}
"""The options that replace a property, by its name."""

_log = logging.getLogger("mockcontroller.options")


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
    """A node's listeners according to its settings, and those that options add."""

    def __init__(self, said: Mapping[str, Any]) -> None:
        """``said`` are the options of the mock. Raises ValueError with one line of text."""
        self._given = said
        self._settings = ResolvedProperties(read(said.get("config"), said.get("override", ())))
        self._has_users = "sasl_user" in said
        self._by_options = ("SASL_" if self._has_users else "") + ("SSL" if "tls" in said else "PLAINTEXT")
        self._controllers = controller_listeners(self._settings) or ["CONTROLLER"]
        self._protocols = protocols(self._settings, self._controllers, self._by_options)

    def places(self, kind: ListenerKind) -> list[ListenerAddresses]:
        """The listeners of a kind that ``listeners`` names."""
        try:
            bound, advertised = addresses(self._settings, LISTENERS), addresses(self._settings, ADVERTISED)
        except WrongSetting as error:
            raise WrongSetting(error.config, self._settings.redact(error.rule, error.config)) from None
        found = []
        for name, listen in bound.items():
            advertise = advertised.get(name)
            if is_wildcard(listen.host) if advertise is None else not advertise.host:
                advertise = loopback_of(advertise or listen)
            if advertise is not None and advertise.port == listen.port:
                # With several nodes, each listens on another port, and advertises it.
                advertise = advertise._replace(port=0)
            if (name in self._controllers) == (kind == "controller"):
                found.append(ListenerAddresses(name, listen, advertise, (LISTENERS, ADVERTISED)))
        return found

    def name(self, kind: ListenerKind) -> str:
        """The name of a listener that ``listeners`` doesn't have."""
        return self._controllers[0] if kind == "controller" else self._by_options

    def secured(self, listeners: Iterable[ListenerConfig]) -> Iterable[ListenerConfig]:
        """The same listeners, each with its protocol and its settings."""
        self._warn_of_ignored_settings()
        self._warn_of_authorizer()
        listeners = list(listeners)
        return [self._secured(listener, self._model(listener, listeners)) for listener in listeners]

    def warn_of_ignored_overrides(self, listeners: Sequence[ListenerConfig]) -> None:
        """Name each override without an effect. A file gets no such warnings, since most of its entries have none."""
        applied = {*_ALWAYS_APPLIED, *(name for listener in listeners for name in self._list_applied(listener))}
        reported = {*self._stray(), *self._list_without_listener()}
        for name in read(None, self._given.get("override", ())):
            if name in applied or name in reported or name.startswith(PROVIDERS):
                continue
            advice = ""
            if name in _OPTIONS:
                advice = f"; use {flag(_OPTIONS[name])}"
            elif self._given.get("real_brokers"):
                advice = "; for real brokers, use --real-broker-property"
            _log.warning("ignoring --override %s: it has no effect on this mock%s", name, advice)

    def _list_applied(self, listener: ListenerConfig) -> list[str]:
        """The full names of the security settings that this listener uses."""
        if listener.protocol == _PLAINTEXT:
            return []
        own, mechanisms = self._own(listener.name), listener.settings.get(ENABLED_MECHANISMS, "")
        return [
            own.get(name, name)
            for name in listener.settings
            if name in _OTHERS_OF_SECURITY or _is_used(name, listener.protocol, mechanisms)
        ]

    def _list_without_listener(self) -> list[str]:
        """The settings of listeners that do not exist."""
        known = {*self._controllers, *self._protocols}
        return [name for name in filter(listener_suffix, self._settings) if _parse_listener_name(name) not in known]

    def _model(self, listener: ListenerConfig, listeners: Iterable[ListenerConfig]) -> str:
        """The listener whose security applies. One that is added to a secured file must not be an open way in."""
        configured = addresses(self._settings, LISTENERS)
        declared = listener.name in (*configured, *controller_listeners(self._settings))
        if declared or "config" not in self._given or self._protocols.get(listener.name, _PLAINTEXT) != _PLAINTEXT:
            return listener.name
        secured = (other.name for other in listeners if self._protocols.get(other.name, _PLAINTEXT) != _PLAINTEXT)
        model = next(secured, listener.name)
        if model != listener.name:
            _log.warning("--config has no %s listener; the added one is secured like %s", listener.kind, model)
        return model

    def _secured(self, listener: ListenerConfig, model: str) -> ListenerConfig:
        added = listener.kind == "broker" and model not in addresses(self._settings, LISTENERS)
        protocol = self._protocols.get(model, self._by_options if added and "config" in self._given else "")
        if protocol not in SecurityProtocol.__members__:
            known = ", ".join(SecurityProtocol.__members__)
            raise WrongSetting(PROTOCOLS, f"must have one of {known} for the listener {model}")
        general = {name: name for name in self._settings if _is_of_security(name) and name not in self._stray()}
        if protocol == SecurityProtocol.SASL_SSL.name:
            # As in Kafka, SASL clients need a certificate only if the listener's own setting requires one.
            general.pop(CLIENT_AUTH, None)
        settings = Settings({ENABLED_MECHANISMS: "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"} if self._has_users else {})
        unresolved = {}
        for name, source in {**general, **self._own(model)}.items():
            try:
                settings[name] = self._settings[source]
            except WrongSetting as error:
                unresolved[name] = error
        for name, failure in unresolved.items():
            if _is_used(name, protocol, settings.get(ENABLED_MECHANISMS, "")):
                raise failure
        return listener._replace(protocol=protocol, settings=settings)

    def _own(self, listener: str) -> Mapping[str, str]:
        """The full names of that listener's own settings, by their names without the prefix."""
        prefix, found = build_config_prefix(listener), {}
        for name in self._settings:
            suffix = listener_suffix(name)
            if name.startswith(prefix) and suffix not in config_facts("broker"):
                raise WrongSetting(name, "Kafka has no such setting")
            if name.startswith(prefix) and _is_of_security(suffix):
                found[name.removeprefix(prefix)] = name
        return found

    def _stray(self) -> list[str]:
        """Client settings in the node's file, which Kafka ignores."""
        superseded = _JAAS in self._settings and any(name.endswith(f".{_JAAS}") for name in self._settings)
        return [name for name in _CLIENT_ONLY if name in self._settings] + [_JAAS] * superseded

    def _warn_of_ignored_settings(self) -> None:
        if "config" in self._given and LISTENERS not in self._settings and PROTOCOLS not in self._settings:
            if self._stray():
                raise OptionError(f"--config: has {self._stray()[0]} and no listeners; expected a server.properties")
            _log.warning("--config sets neither %s nor %s; using %s", LISTENERS, PROTOCOLS, self._by_options)
        for name in self._stray():
            _log.warning("ignoring %s: it is a client setting", name)
        for name in self._list_without_listener():
            _log.warning("ignoring %s: there is no listener %s", name, _parse_listener_name(name))

    def _warn_of_authorizer(self) -> None:
        raw = {name: value.strip() for name, value in self._settings.raw.items()}
        if not raw.get(_AUTHORIZER):
            return
        enabled = self._given.get("authorizer") == "standard"
        options = [] if enabled else ["--authorizer", "standard"]
        if raw.get("super.users") and "super_users" not in self._given:
            options += ["--super-users", raw["super.users"]]
        allow = raw.get("allow.everyone.if.no.acl.found", "").lower() == "true"
        if allow and "allow_everyone_if_no_acl_found" not in self._given:
            options += ["--allow-everyone-if-no-acl-found"]
        if options:
            what = "the authorizer's settings are" if enabled else "ACLs are not enforced: authorizer.class.name is"
            _log.warning("%s not taken from --config or --override; add %s", what, shlex.join(options))


def _parse_listener_name(setting: str) -> str:
    """The NAME of ``listener.name.NAME.*``."""
    return setting.split(".")[2].upper()


def _is_used(name: str, protocol: str, mechanisms: str) -> bool:
    """Whether a listener needs the value of a setting, whose name may start with a SASL mechanism."""
    first = name.partition(".")[0]
    if first == "ssl":
        return protocol.endswith("SSL")
    applies = _is_of_security(name) or first in mechanisms.lower()
    return protocol.startswith("SASL_") and applies and not _OUTBOUND.search(name)


def _is_of_security(name: str) -> bool:
    return name.startswith(("ssl.", "sasl.")) or name in _OTHERS_OF_SECURITY
