"""Builds the security of a mock's listeners from its options.

Imported only if a security option is given.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kafkaproto.config.node_listeners import split_list
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import build_sasl_properties, jaas_from_environment
from mockcontroller.node.node import Security
from mockcontroller.options.node_settings import CLIENT_AUTH, ENABLED_MECHANISMS, Settings
from mockcontroller.options.table import OptionError
from mockcontroller.security.listener_security import ListenerSecurity

if TYPE_CHECKING:
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.security.auto_tls import CertificateAuthority, ClientFiles


def build_security(listeners: Sequence[ListenerConfig], said: Mapping[str, Any]) -> Security:
    """The security of these listeners. Raises ValueError with a one-line message."""
    users, files = dict(_users(said.get("sasl_user", ()))), None
    if "tls" in said:
        listeners, files = _with_keys(listeners, users, said.get("tls_dir"))
    elif "tls_dir" in said:
        raise OptionError("--tls-dir requires --tls auto")
    found = {listener.name: ListenerSecurity(listener, users) for listener in listeners}
    if users and not any(access.wants_login for access in found.values()):
        raise OptionError("--sasl-user: no listener uses SASL according to listener.security.protocol.map")
    return Security(
        {name: access for name, access in found.items() if access.tls is not None or access.wants_login},
        files,
        _as_a_node(listeners[0]) if files is None else files.settings,
    )


def _as_a_node(listener: ListenerConfig) -> Mapping[str, str]:
    """The client settings with which controllers connect to that listener of one another."""
    mechanism = listener.settings.get("sasl.mechanism.controller.protocol", "GSSAPI")
    jaas = listener.settings.get(f"{mechanism.lower()}.{JAAS}", "")
    if not jaas and listener.protocol.startswith("SASL_"):
        with suppress(ValueError):  # most mocks never connect to another controller
            jaas = jaas_from_environment([f"{listener.name.lower()}.KafkaServer", "KafkaServer"], mechanism)
    return Settings(
        {
            **{name: value for name, value in listener.settings.items() if name.startswith("ssl.")},
            "security.protocol": listener.protocol,
            "sasl.mechanism": mechanism,
            JAAS: jaas,
        }
    )


def _users(given: str | Iterable[str]) -> Iterable[tuple[str, str]]:
    for entry in [given] if isinstance(given, str) else given:
        name, _, password = entry.partition("=")
        if not name or not password:
            raise OptionError("--sasl-user: expected NAME=PASSWORD")
        yield name, password


def _with_keys(
    listeners: Sequence[ListenerConfig], users: Mapping[str, str], directory: str | PathLike[str] | None
) -> tuple[Sequence[ListenerConfig], ClientFiles]:
    """The listeners with a key that is made now, where they have TLS and no key of their own."""
    from mockcontroller.security.auto_tls import CertificateAuthority, ClientFiles

    without_key = [
        listener for listener in listeners if listener.protocol.endswith("SSL") and not _has(listener, "keystore")
    ]
    if not without_key:
        raise OptionError("--tls: no listener needs a key; each is in plain text, or has an ssl.keystore of its own")
    path = None if directory is None else Path(directory)
    authority = CertificateAuthority(path)
    key = authority.key_store("mock-controller", [listener.advertised.host for listener in listeners])

    def with_key(listener: ListenerConfig) -> ListenerConfig:
        trust = {} if _has(listener, "truststore") else authority.trust_store()
        return listener._replace(settings=Settings({**listener.settings, **key, **trust}))

    files = ClientFiles(authority.certificate, _client_settings(without_key[0], authority, users), path)
    return [with_key(listener) if listener in without_key else listener for listener in listeners], files


def _has(listener: ListenerConfig, store: str) -> bool:
    return any(name.startswith(f"ssl.{store}.") for name in listener.settings)


def _client_settings(
    listener: ListenerConfig, authority: CertificateAuthority, users: Mapping[str, str]
) -> Mapping[str, str]:
    """The client settings for that listener, as the first user."""
    found = {"security.protocol": listener.protocol, **authority.trust_store()}
    if listener.settings.get(CLIENT_AUTH, "none") != "none" and not _has(listener, "truststore"):
        found |= authority.key_store("client")
    if users and listener.protocol.startswith("SASL_"):
        found |= build_sasl_properties(*next(iter(users.items())), split_list(listener.settings[ENABLED_MECHANISMS]))
    return found
