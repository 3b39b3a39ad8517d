"""Reads the listener settings of a node from ``--config FILE`` and ``--override NAME=VALUE``.

A value may be a secret, so no error message here contains one.
"""

from __future__ import annotations

import logging
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from os import PathLike
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import SecurityProtocol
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
from kafkaproto.config.values import ConfigError
from kafkaproto.schema.config_facts import config_facts, listener_suffix
from mockcontroller.options.configs import APPLIED_CONFIGS
from mockcontroller.options.listener_config import (
    LOCAL_HOSTS,
    ListenerAddresses,
    ListenerConfig,
    is_wildcard,
    loopback_of,
)
from mockcontroller.options.property_names import APPLIED_OPTIONS, AUTHORIZER, REQUIRED_OPTIONS
from mockcontroller.options.table import flag

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.options.listener_config import ListenerKind

ENABLED_MECHANISMS = "sasl.enabled.mechanisms"
CLIENT_AUTH = "ssl.client.auth"
_OTHER_SECURITY_SETTINGS = {
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "principal.builder.class",
}
"""The security settings whose names start with neither ``ssl.`` nor ``sasl.``."""
_CLIENT_ONLY = ("sasl.mechanism", "sasl.oauthbearer.header.urlencode", "security.protocol")
_OUTBOUND = re.compile(r"sasl\.(login|client|kerberos|oauthbearer\.(token|assertion|client))\.|\.inter\.broker\.")
"""Settings for authenticating to other services, which the mock does not do."""
_JAAS = "sasl.jaas.config"
_PLAINTEXT = SecurityProtocol.PLAINTEXT.name
_OF_LISTENERS = (LISTENERS, ADVERTISED, PROTOCOLS, "controller.listener.names")
_ALWAYS_APPLIED = (*_OF_LISTENERS, *APPLIED_CONFIGS)
"""The settings that take effect whatever the security of the listeners is."""

_log = logging.getLogger("mockcontroller.options")


class Settings(dict[str, str]):
    """Settings by name. The repr shows only the names, since a value may be a secret."""

    def __repr__(self) -> str:
        return f"Settings({', '.join(self)})"


def read(config: str | PathLike[str] | None, override: str | Iterable[str]) -> Settings:
    """Read a ``server.properties``, if there is one, and apply the overrides to it.

    Raises ValueError with a one-line message.
    """
    settings = Settings() if config is None else _read_file(config)
    entries = [override] if isinstance(override, str) else override
    settings.update(map(_parse_override, entries))
    return settings


def shapes_listeners(name: str) -> bool:
    """Return whether a setting can change a node's listeners or their security."""
    return name in _OF_LISTENERS or name.startswith(PROVIDERS) or _is_security_setting(listener_suffix(name) or name)


def _read_file(path: str | PathLike[str]) -> Settings:
    from pathlib import Path

    from kafkaproto.config.static import read_properties

    try:
        return Settings(read_properties(Path(path)))
    except OSError as error:
        raise OptionError(f"--config: {path}: {error.strerror or error}") from None


def _parse_override(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not equals or not name.strip():
        raise OptionError("--override: expected NAME=VALUE")
    return name.strip(), value.strip()


class NodeSettings:
    """Derives a node's listeners and their security from its settings and the security options."""

    def __init__(self, options: Mapping[str, Any]) -> None:
        """Read the settings that the mock's options name. Raises ValueError with a one-line message."""
        self._options = options
        self._settings = ResolvedProperties(read(options.get("config"), options.get("override", ())))
        self._has_users = "sasl_user" in options
        transport = "SSL" if "tls" in options else "PLAINTEXT"
        self._default_protocol = f"SASL_{transport}" if self._has_users else transport
        """The protocol that ``--tls`` and ``--sasl-user`` select."""
        self._controller_names = controller_listeners(self._settings) or ["CONTROLLER"]
        self._protocols = protocols(self._settings, self._controller_names, self._default_protocol)

    def list_addresses(self, kind: ListenerKind) -> list[ListenerAddresses]:
        """Return the addresses of the listeners of one kind that the ``listeners`` setting names."""
        try:
            bound = addresses(self._settings, LISTENERS)
            advertised = addresses(self._settings, ADVERTISED)
        except ConfigError as error:
            raise ConfigError(error.config, self._settings.redact(error.rule, error.config)) from None

        listeners = []
        for name, listen in bound.items():
            address = advertised.get(name)
            if address is not None and not self._may_advertise(address, listen):
                address = None
            advertise = choose_advertised_address(listen, address)
            listener_kind = "controller" if name in self._controller_names else "broker"
            if listener_kind == kind:
                listeners.append(ListenerAddresses(name, listen, advertise, said_by=(LISTENERS, ADVERTISED)))
        return listeners

    def _may_advertise(self, address: Address, listen: Address) -> bool:
        """Return whether an advertised address is explicit, or else certain to lead to this listener.

        Any other address in a file may be that of a production node, to which clients would then send requests.
        """
        if ADVERTISED in read(config=None, override=self._options.get("override", ())):
            return True
        # The name localhost is kept, because the listener's certificate may not cover the IP address.
        local_host = loopback_of(listen).host
        is_localhost = address.host == "localhost" and local_host in LOCAL_HOSTS
        return address.port == listen.port and (is_localhost or address.host in ("", local_host))

    def name(self, kind: ListenerKind) -> str:
        """Return the name for a listener that an option adds, if the ``listeners`` setting has none of its kind."""
        return self._controller_names[0] if kind == "controller" else self._default_protocol

    def secured(self, listeners: Iterable[ListenerConfig]) -> Iterable[ListenerConfig]:
        """Return the listeners with their protocols and security settings, and warn of ignored settings."""
        self._warn_of_ignored_settings()
        self._warn_of_authorizer()
        self._warn_of_advertised_listeners()
        listeners = list(listeners)
        return [self.secure(listener, listeners) for listener in listeners]

    def secure(self, listener: ListenerConfig, listeners: Iterable[ListenerConfig]) -> ListenerConfig:
        """Return one listener with its protocol and security settings, which it may copy from one of ``listeners``."""
        return self._add_security(listener, self._choose_template(listener, listeners))

    def warn_of_ignored(self, names: Iterable[str], listeners: Sequence[ListenerConfig], *, subject: str) -> None:
        """Warn of each of these overrides that has no effect. ``subject`` says how the user has given them."""
        applied = {*_ALWAYS_APPLIED, *APPLIED_OPTIONS}
        for listener in listeners:
            applied.update(self._list_applied(listener))
        already_reported = {*self._list_client_settings(), *self._list_without_listener()}

        for name in names:
            if name in applied or name in already_reported or name.startswith(PROVIDERS):
                continue
            if name in REQUIRED_OPTIONS:
                advice = f"; use {flag(REQUIRED_OPTIONS[name])}"
            elif self._options.get("real_brokers"):
                # Imported late, since a mock without real brokers does not need it to start.
                from mockcontroller.options.controller_properties import CONTROLLER_PROPERTIES, describe_remedy

                is_ignored_by_brokers = name in CONTROLLER_PROPERTIES
                remedy = (
                    describe_remedy(name) if is_ignored_by_brokers else "for real brokers, use --real-broker-property"
                )
                advice = f"; {remedy}"
            else:
                advice = ""
            _log.warning("ignoring %s %s: it has no effect on this mock%s", subject, name, advice)

    def list_unread_properties(self) -> Settings:
        """Return the file's properties that the mock does not read, and that no other warning covers."""
        covered = {
            *_ALWAYS_APPLIED,
            *APPLIED_OPTIONS,
            *(name for name, option in REQUIRED_OPTIONS.items() if option in self._options),
            AUTHORIZER,
            *self._list_without_listener(),
            *read(config=None, override=self._options.get("override", ())),
        }
        return Settings(
            (name, value)
            for name, value in self._settings.raw.items()
            if name not in covered and not _is_security_setting(listener_suffix(name) or name)
        )

    def _list_applied(self, listener: ListenerConfig) -> list[str]:
        """Return the full names of the security settings that the listener uses."""
        if listener.protocol == _PLAINTEXT:
            return []
        full_names = self._find_own_settings(listener.name)
        mechanisms = listener.settings.get(ENABLED_MECHANISMS, "")
        return [
            full_names.get(name, name)
            for name in listener.settings
            if name in _OTHER_SECURITY_SETTINGS or _is_used(name, listener.protocol, mechanisms)
        ]

    def _list_without_listener(self) -> list[str]:
        """Return the names of the settings for listeners that do not exist."""
        listener_names = {*self._controller_names, *self._protocols}
        return [
            name
            for name in self._settings
            if listener_suffix(name) and _parse_listener_name(name) not in listener_names
        ]

    def _is_secured(self, listener_name: str) -> bool:
        return self._protocols.get(listener_name, _PLAINTEXT) != _PLAINTEXT

    def _choose_template(self, listener: ListenerConfig, listeners: Iterable[ListenerConfig]) -> str:
        """Return the name of the listener whose security applies to ``listener``.

        That is usually its own name. A listener that an option adds to a secured file copies the first secured
        listener, so that it does not give access without authentication or encryption.
        """
        declared_names = {*addresses(self._settings, LISTENERS), *controller_listeners(self._settings)}
        is_added_to_file = "config" in self._options and listener.name not in declared_names
        if not is_added_to_file or self._is_secured(listener.name):
            return listener.name

        for candidate in listeners:
            if self._is_secured(candidate.name):
                _log.warning(
                    "--config has no %s listener; the added one is secured like %s", listener.kind, candidate.name
                )
                return candidate.name
        return listener.name

    def _add_security(self, listener: ListenerConfig, template_name: str) -> ListenerConfig:
        """Return the listener with the protocol and the security settings of the listener ``template_name``."""
        is_added_by_option = listener.kind == "broker" and template_name not in addresses(self._settings, LISTENERS)
        protocol = self._protocols.get(template_name)
        if protocol is None and is_added_by_option and "config" in self._options:
            # The file's protocol map need not cover a listener that the file does not declare.
            protocol = self._default_protocol
        if protocol is None or protocol not in SecurityProtocol.__members__:
            valid_protocols = ", ".join(SecurityProtocol.__members__)
            raise ConfigError(PROTOCOLS, f"must have one of {valid_protocols} for the listener {template_name}")
        return listener._replace(protocol=protocol, settings=self._resolve_security_settings(template_name, protocol))

    def _resolve_security_settings(self, listener_name: str, protocol: str) -> Settings:
        """Return a listener's security settings. Its own settings take precedence over the general ones."""
        client_settings = self._list_client_settings()
        full_names = {
            name: name for name in self._settings if _is_security_setting(name) and name not in client_settings
        }
        if protocol == SecurityProtocol.SASL_SSL.name:
            # As in Kafka, SASL clients need a certificate only if the listener's own setting requires one.
            full_names.pop(CLIENT_AUTH, None)
        full_names.update(self._find_own_settings(listener_name))

        settings = Settings()
        if self._has_users:
            settings[ENABLED_MECHANISMS] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"
        unresolved = {}
        for name, full_name in full_names.items():
            try:
                settings[name] = self._settings[full_name]
            except ConfigError as error:
                unresolved[name] = error

        # An unresolved placeholder is an error only in a setting that is used, which depends on the mechanisms.
        for name, failure in unresolved.items():
            if _is_used(name, protocol, settings.get(ENABLED_MECHANISMS, "")):
                raise failure
        return settings

    def _find_own_settings(self, listener_name: str) -> Mapping[str, str]:
        """Return the full names of a listener's own security settings, by their names without the prefix."""
        prefix = build_config_prefix(listener_name)
        full_names = {}
        for name in self._settings:
            if not name.startswith(prefix):
                continue
            suffix = listener_suffix(name)
            if suffix not in config_facts("broker"):
                raise ConfigError(name, "Kafka has no such setting")
            if _is_security_setting(suffix):
                full_names[name.removeprefix(prefix)] = name
        return full_names

    def _list_client_settings(self) -> list[str]:
        """Return the names of the client settings among the node's settings, which Kafka ignores."""
        names = [name for name in _CLIENT_ONLY if name in self._settings]
        # A server's JAAS config has a listener and mechanism prefix. Beside one, an unprefixed config is a client's.
        has_prefixed_jaas = any(name.endswith(f".{_JAAS}") for name in self._settings)
        if _JAAS in self._settings and has_prefixed_jaas:
            names.append(_JAAS)
        return names

    def _warn_of_ignored_settings(self) -> None:
        """Warn of settings without an effect. Raises `OptionError` if ``--config`` looks like a client's file."""
        client_settings = self._list_client_settings()
        has_listeners = LISTENERS in self._settings or PROTOCOLS in self._settings
        if "config" in self._options and not has_listeners:
            if client_settings:
                raise OptionError(f"--config: has {client_settings[0]} and no listeners; expected a server.properties")
            _log.warning("--config sets neither %s nor %s; using %s", LISTENERS, PROTOCOLS, self._default_protocol)

        for name in client_settings:
            _log.warning("ignoring %s: it is a client setting", name)
        for name in self._list_without_listener():
            _log.warning("ignoring %s: there is no listener %s", name, _parse_listener_name(name))

    def _warn_of_advertised_listeners(self) -> None:
        if not self._options.keys().isdisjoint(("advertise", "broker_advertise")):
            return
        bound = addresses(self._settings, LISTENERS)
        advertised = addresses(self._settings, ADVERTISED)
        if any(name in bound and not self._may_advertise(address, bound[name]) for name, address in advertised.items()):
            _log.warning(
                "ignoring %s of --config, which could lead clients to another cluster; "
                "to advertise an address other than the mock's own, use --advertise or --broker-advertise",
                ADVERTISED,
            )

    def _warn_of_authorizer(self) -> None:
        """Warn if the settings configure an authorizer, and name the options that would apply that configuration."""
        raw_settings = {name: value.strip() for name, value in self._settings.raw.items()}
        if not raw_settings.get(AUTHORIZER):
            return

        is_enabled = self._options.get("authorizer") == "standard"
        missing_arguments = []
        if not is_enabled:
            missing_arguments += ["--authorizer", "standard"]
        if raw_settings.get("super.users") and "super_users" not in self._options:
            missing_arguments += ["--super-users", raw_settings["super.users"]]
        allows_everyone = raw_settings.get("allow.everyone.if.no.acl.found", "").lower() == "true"
        if allows_everyone and "allow_everyone_if_no_acl_found" not in self._options:
            missing_arguments += ["--allow-everyone-if-no-acl-found"]
        if not missing_arguments:
            return

        if is_enabled:
            problem = "the authorizer's settings are not taken from --config or --override"
        else:
            problem = "ACLs are not enforced: authorizer.class.name is not taken from --config or --override"
        _log.warning("%s; add %s", problem, shlex.join(missing_arguments))


def choose_advertised_address(listen: Address, advertise: Address | None) -> Address | None:
    """Return a listener's address to advertise, given the one in its settings. ``None`` means the bound address."""
    if advertise is None:
        if not is_wildcard(listen.host):
            return None
        advertise = loopback_of(listen)
    elif not advertise.host:
        advertise = loopback_of(advertise)

    if advertise.port == listen.port:
        # With several nodes, each listens on another port, and advertises it.
        return advertise._replace(port=0)
    return advertise


def _parse_listener_name(setting: str) -> str:
    """Return the NAME of ``listener.name.NAME.*``, in upper case."""
    return setting.split(".")[2].upper()


def _is_used(name: str, protocol: str, mechanisms: str) -> bool:
    """Return whether a listener needs the value of a setting, whose name may start with a SASL mechanism.

    ``mechanisms`` is the listener's ``sasl.enabled.mechanisms``.
    """
    first_part, _, _ = name.partition(".")
    if first_part == "ssl":
        return protocol.endswith("SSL")
    if not protocol.startswith("SASL_") or _OUTBOUND.search(name):
        return False
    is_for_enabled_mechanism = first_part in mechanisms.lower()
    return _is_security_setting(name) or is_for_enabled_mechanism


def _is_security_setting(name: str) -> bool:
    return name.startswith(("ssl.", "sasl.")) or name in _OTHER_SECURITY_SETTINGS
