"""Derives the TLS, SASL and authorizer settings of ``--real-brokers`` from those of the mock.

A broker's client listeners are secured like the mock's. Its inter-broker listener is secured like the controller
listener, so that it has one principal everywhere.
"""

from __future__ import annotations

import secrets
import ssl
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.protocol.levels import SCRAM_LEVEL
from kafkaproto.protocol.scram import MECHANISMS
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import build_sasl_properties, build_server_jaas
from mockcontroller.options.node_settings import ENABLED_MECHANISMS, Settings
from mockcontroller.security.listener_security import OAUTHBEARER, PLAIN, ListenerSecurity

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import AuthorizerConfig

INTER_BROKER = "REAL_BROKERS"
"""The name of the inter-broker listener."""
USER = "real-broker"
"""The brokers' SASL user. Its password is random."""

_HANDSHAKE_ROUNDS = 3
"""How often client and server each take a turn in a TLS handshake in memory."""


def configure_client_security(plan: Plan, listener: ListenerConfig) -> dict[str, str]:
    """Return the properties that secure a client listener of the brokers like the mock's listener."""
    settings = _copy_settings(plan, listener)
    if listener.protocol.startswith("SASL_"):
        if OAUTHBEARER in settings[ENABLED_MECHANISMS]:
            raise OptionError(f"--real-brokers: listener {listener.name} enables OAUTHBEARER; use PLAIN or SCRAM")
        for mechanism, passwords in plan.security.access[listener.name].passwords.items():
            settings[f"{mechanism.lower()}.{JAAS}"] = build_server_jaas(mechanism, passwords)
    return _add_listener_prefix(listener.name, settings)


def collect_scram_passwords(plan: Plan, listeners: Iterable[ListenerConfig]) -> dict[int, Settings]:
    """Return the SCRAM passwords of the listeners, by mechanism and then by user.

    Raises `OptionError` if the metadata log cannot store them.
    """
    scram_passwords: dict[int, Settings] = {}
    for listener in listeners:
        if not listener.protocol.startswith("SASL_"):
            continue
        for mechanism, passwords in plan.security.access[listener.name].passwords.items():
            if mechanism != PLAIN and passwords:
                scram_passwords.setdefault(MECHANISMS[mechanism], Settings()).update(passwords)

    if scram_passwords and plan.nodes[0].metadata_version < SCRAM_LEVEL:
        raise OptionError(
            f"--real-brokers: SCRAM requires metadata.version {SCRAM_LEVEL}; add --override {ENABLED_MECHANISMS}=PLAIN"
        )
    return scram_passwords


def build_authorizer_properties(authorizer: AuthorizerConfig) -> dict[str, str]:
    return {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": ";".join(sorted(authorizer.super_users)),
        "allow.everyone.if.no.acl.found": str(authorizer.allow_everyone_if_no_acl_found).lower(),
    }


def build_client_properties(protocol: str, broker_properties: Mapping[str, str]) -> Settings:
    """Build the client settings that connect to the inter-broker listener as a broker does."""
    prefix = build_config_prefix(INTER_BROKER)
    listener_settings = {
        name.removeprefix(prefix): value for name, value in broker_properties.items() if name.startswith(prefix)
    }
    properties = Settings(_select_tls_settings(listener_settings))
    properties["security.protocol"] = protocol
    if protocol.startswith("SASL_"):
        properties |= {"sasl.mechanism": PLAIN, JAAS: listener_settings[f"plain.{JAAS}"]}
    return properties


def configure_internal_security(plan: Plan) -> Settings:
    """Return the properties of the controller and inter-broker listeners.

    With SASL, this also adds the brokers' user to the mock's controller listener.
    """
    controller_listener = plan.listeners[0]
    properties = Settings()
    if controller_listener.protocol.endswith("SSL"):
        tls_settings = _select_tls_settings(_copy_settings(plan, controller_listener))
        # These connections stay on this machine, whichever hosts the certificate names.
        tls_settings["ssl.endpoint.identification.algorithm"] = ""
        properties |= _add_listener_prefix(controller_listener.name, tls_settings)
        properties |= _add_listener_prefix(INTER_BROKER, tls_settings)
    if controller_listener.protocol.startswith("SASL_"):
        properties |= _add_broker_user(plan, controller_listener)
    return properties


def _add_broker_user(plan: Plan, controller_listener: ListenerConfig) -> dict[str, str]:
    """Add the brokers' user to the mock's controller listener, and return the brokers' SASL properties."""
    passwords_by_mechanism = plan.security.access[controller_listener.name].passwords
    if not passwords_by_mechanism:
        raise OptionError(f"--real-brokers: listener {controller_listener.name} must enable PLAIN or SCRAM")
    for security in plan.security.access.values():
        if any(USER in passwords for passwords in security.passwords.values()):
            raise OptionError(f"--real-brokers: the user name {USER} is reserved for the brokers")

    # The listener accepts each of these mechanisms, so any one will do.
    mechanism = next(iter(passwords_by_mechanism))
    password = secrets.token_hex(16)
    passwords_by_mechanism[mechanism][USER] = password

    controller_jaas = build_sasl_properties(USER, password, [mechanism])[JAAS]
    controller_settings = {ENABLED_MECHANISMS: mechanism, f"{mechanism.lower()}.{JAAS}": controller_jaas}
    # A broker is both client and server on the inter-broker listener, so this entry also lists the user to accept.
    plain_jaas = build_sasl_properties(USER, password, [PLAIN])[JAAS]
    inter_broker_jaas = f'{plain_jaas.removesuffix(";")} user_{USER}="{password}";'
    inter_broker_settings = {ENABLED_MECHANISMS: PLAIN, f"plain.{JAAS}": inter_broker_jaas}
    return {
        "sasl.mechanism.controller.protocol": mechanism,
        "sasl.mechanism.inter.broker.protocol": PLAIN,
        **_add_listener_prefix(controller_listener.name, controller_settings),
        **_add_listener_prefix(INTER_BROKER, inter_broker_settings),
    }


def authorize_brokers(
    authorizer: AuthorizerConfig, controller_listener: ListenerConfig, security: ListenerSecurity | None
) -> AuthorizerConfig:
    """Return an authorizer config that permits the brokers' requests, or raise `OptionError`.

    The brokers' SASL user becomes a super user. Clients may share any other principal, so that is never promoted.
    """
    if controller_listener.protocol.startswith("SASL_"):
        return authorizer._replace(super_users=authorizer.super_users | {f"User:{USER}"})

    principal = ANONYMOUS
    if security is not None and security.tls is not None and security.tls.verify_mode != ssl.CERT_NONE:
        principal = security.principal_of(_read_certificate(security.tls, security.settings))
    if principal not in authorizer.super_users and not authorizer.allow_everyone_if_no_acl_found:
        raise OptionError(
            f"--real-brokers: the brokers connect as {principal}, which has no permissions; add it to --super-users, "
            "or use --sasl-user"
        )
    return authorizer


def _read_certificate(context: ssl.SSLContext, settings: Mapping[str, str]) -> bytes | None:
    """Return the listener's own certificate.

    An SSL context reveals its certificate only in a handshake, so this runs one in memory.
    """
    from kafkaproto.security.stores import ssl_context

    client_context = ssl_context(settings, server_side=False)
    client_context.check_hostname = False
    to_client = ssl.MemoryBIO()
    to_server = ssl.MemoryBIO()
    client = client_context.wrap_bio(to_client, to_server)
    try:
        server = context.wrap_bio(to_server, to_client, server_side=True)
        for _ in range(_HANDSHAKE_ROUNDS):
            for side in (client, server):
                with suppress(ssl.SSLWantReadError):
                    side.do_handshake()
    except ssl.SSLError as error:
        raise OptionError(f"--real-brokers: the controller listener rejects its own key: {error.reason}") from None
    return client.getpeercert(binary_form=True)


def _copy_settings(plan: Plan, listener: ListenerConfig) -> dict[str, str]:
    """Return a copy of the listener's security settings, with generated keys and absolute paths."""
    security = plan.security.access.get(listener.name)
    if security is None:
        return {}
    settings = {}
    for name, value in security.settings.items():
        if value and name.endswith("store.location"):
            value = str(Path(value).absolute())
        settings[name] = value
    return settings


def _select_tls_settings(settings: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in settings.items() if name.startswith("ssl.")}


def _add_listener_prefix(listener_name: str, settings: Mapping[str, str]) -> dict[str, str]:
    return {build_config_prefix(listener_name) + name: value for name, value in settings.items()}
