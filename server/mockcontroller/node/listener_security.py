"""Builds the security of a mock's listeners from its options.

Imported only if a security option is given.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.common.command_options import OptionError
from kafkaproto.config.node_listeners import split_list
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import build_sasl_properties, jaas_from_environment
from mockcontroller.node.node import Security
from mockcontroller.options.node_settings import CLIENT_AUTH, ENABLED_MECHANISMS, Settings
from mockcontroller.security.listener_security import ListenerSecurity

if TYPE_CHECKING:
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.security.auto_tls import CertificateAuthority, ClientFiles


def build_security(listeners: Sequence[ListenerConfig], options: Mapping[str, Any]) -> Security:
    """Build the security of the listeners from the mock's options.

    Raises ValueError with a one-line message.
    """
    users = _parse_users(options.get("sasl_user", ()))
    add_keys = client_files = None
    if "tls" in options:
        add_keys, client_files = _generate_keys(listeners, users, options.get("tls_dir"))
    elif "tls_dir" in options:
        raise OptionError("--tls-dir requires --tls auto")

    def build_access(configs: Iterable[ListenerConfig]) -> dict[str, ListenerSecurity]:
        access = {}
        for listener in configs:
            security = ListenerSecurity(listener if add_keys is None else add_keys(listener), users)
            if security.tls is not None or security.requires_sasl:
                access[listener.name] = security
        return access

    secured_listeners = build_access(listeners)
    if users and not any(security.requires_sasl for security in secured_listeners.values()):
        raise OptionError("--sasl-user: no listener uses SASL according to listener.security.protocol.map")

    if client_files is None:
        peer_settings = _build_peer_settings(listeners[0])
    else:
        peer_settings = client_files.settings
    return Security(secured_listeners, client_files, to_others=peer_settings, build_access=build_access)


def _build_peer_settings(listener: ListenerConfig) -> Mapping[str, str]:
    """Build the client settings with which a controller connects to this listener of another controller."""
    mechanism = listener.settings.get("sasl.mechanism.controller.protocol", "GSSAPI")
    jaas = listener.settings.get(f"{mechanism.lower()}.{JAAS}", "")
    if not jaas and listener.protocol.startswith("SASL_"):
        # Missing credentials are not an error here, since most mocks never connect to another controller.
        with suppress(ValueError):
            jaas = jaas_from_environment([f"{listener.name.lower()}.KafkaServer", "KafkaServer"], mechanism)

    tls_settings = {name: value for name, value in listener.settings.items() if name.startswith("ssl.")}
    return Settings({**tls_settings, "security.protocol": listener.protocol, "sasl.mechanism": mechanism, JAAS: jaas})


def _parse_users(entries: str | Iterable[str]) -> dict[str, str]:
    """Parse ``--sasl-user`` into passwords by user name."""
    if isinstance(entries, str):
        entries = [entries]
    users = {}
    for entry in entries:
        name, _, password = entry.partition("=")
        if not name or not password:
            raise OptionError("--sasl-user: expected NAME=PASSWORD")
        users[name] = password
    return users


def _generate_keys(
    listeners: Sequence[ListenerConfig], users: Mapping[str, str], directory: str | PathLike[str] | None
) -> tuple[Callable[[ListenerConfig], ListenerConfig], ClientFiles]:
    """Generate a key for the TLS listeners that have none.

    Returns a function that gives it to such a listener, and the files with which clients connect to the first of them.
    """
    from mockcontroller.security.auto_tls import CertificateAuthority, ClientFiles

    keyless_listeners = list(filter(_needs_key, listeners))
    if not keyless_listeners:
        raise OptionError("--tls: no listener needs a key; each is in plain text, or has an ssl.keystore of its own")

    path = None if directory is None else Path(directory)
    authority = CertificateAuthority(path)
    key_settings = authority.key_store("mock-controller", [listener.advertised.host for listener in listeners])
    client_settings = _build_client_settings(keyless_listeners[0], authority, users)
    client_files = ClientFiles(authority.certificate, client_settings, path)

    def add_keys(listener: ListenerConfig) -> ListenerConfig:
        if not _needs_key(listener):
            return listener
        settings = Settings({**listener.settings, **key_settings})
        if not _has_store(listener, "truststore"):
            settings.update(authority.trust_store())
        return listener._replace(settings=settings)

    return add_keys, client_files


def _needs_key(listener: ListenerConfig) -> bool:
    return listener.protocol.endswith("SSL") and not _has_store(listener, "keystore")


def _has_store(listener: ListenerConfig, store: str) -> bool:
    """Return whether the listener configures its own ``keystore`` or ``truststore``."""
    return any(name.startswith(f"ssl.{store}.") for name in listener.settings)


def _build_client_settings(
    listener: ListenerConfig, authority: CertificateAuthority, users: Mapping[str, str]
) -> Mapping[str, str]:
    """Build the settings with which a client connects to the listener, and authenticates as the first user."""
    settings = {"security.protocol": listener.protocol, **authority.trust_store()}

    # A listener with its own trust store would not accept a certificate from the generated authority.
    requests_certificate = listener.settings.get(CLIENT_AUTH, "none") != "none"
    if requests_certificate and not _has_store(listener, "truststore"):
        settings |= authority.key_store("client")

    if users and listener.protocol.startswith("SASL_"):
        user, password = next(iter(users.items()))
        mechanisms = split_list(listener.settings[ENABLED_MECHANISMS])
        settings |= build_sasl_properties(user, password, mechanisms)
    return settings
