"""Derives the configuration of ``--real-brokers`` from that of the mock.

A broker has the mock's broker listeners, under the same names and with the same security. Its inter-broker listener is
secured like the controller listener, so that it has one principal everywhere.
"""

from __future__ import annotations

import logging
import secrets
import ssl
from collections.abc import Iterable, Mapping
from contextlib import suppress
from itertools import count, islice
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.config.node_listeners import build_config_prefix
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.protocol.levels import SCRAM_LEVEL
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaproto.protocol.scram import MECHANISMS
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.jaas import build_sasl_properties, build_server_jaas
from mockcontroller.exchange.requests import ANONYMOUS
from mockcontroller.options.configs import MIN_INSYNC_REPLICAS
from mockcontroller.options.node import ids_of
from mockcontroller.options.node_settings import ENABLED_MECHANISMS, Settings
from mockcontroller.options.table import OptionError
from mockcontroller.real_kafka.distribution import parse_version
from mockcontroller.real_kafka.quorum_member import (
    MANAGED_PROPERTIES,
    choose_heartbeat_interval_ms,
    size_internal_topics,
)
from mockcontroller.security.listener_security import OAUTHBEARER, PLAIN, ListenerSecurity

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import AuthorizerConfig, NodeConfig

_log = logging.getLogger("mockcontroller.options")

INTER_BROKER = "REAL_BROKERS"
"""The name of the inter-broker listener."""
USER = "real-broker"
"""The brokers' SASL user. Its password is random."""

_FETCH_SESSION_SLOTS = "max.incremental.fetch.session.cache.slots"
_MAX_HEARTBEAT_INTERVAL_MS = 500
"""This is shorter than Kafka's default, since a broker is unfenced only by a heartbeat."""
_CLEANER_BUFFER_BYTES = 16 * 2**20
"""The size of the log cleaner's buffer, for which Kafka's default is 128 MiB."""
_HANDSHAKE_ROUNDS = 3
"""How often client and server each take a turn in a TLS handshake in memory."""


class BrokerAddresses(NamedTuple):
    """The addresses of one listener of a broker."""

    bound: Address
    advertised: Address


class RealBrokerConfig(NamedTuple):
    """The configuration that all real brokers of a cluster share."""

    version: str
    """The Kafka version that the brokers run."""
    node_ids: tuple[int, ...]
    properties: Settings
    """The server properties, without the addresses of the listeners."""
    scram_passwords: Mapping[int, Settings]
    """The SCRAM passwords, by mechanism and then by user."""
    client_properties: Mapping[str, str] = MappingProxyType({})
    """The client settings that connect to the inter-broker listener as a broker does."""
    hosts: Mapping[str, str] = MappingProxyType({})
    """The host that each listener binds, by listener name."""
    proxies: tuple[ListenerConfig, ...] = ()
    """The listeners of ``--proxy-brokers``, which clients use instead of the brokers' own."""

    def build_properties(self, proxied: Mapping[str, BrokerAddresses]) -> Settings:
        """Build the properties of one broker, given the addresses of its proxied listeners by name.

        A listener without a proxy binds any free port, and registers that port.
        """
        bound_listeners = []
        advertised_listeners = []
        for name, host in self.hosts.items():
            any_port = Address(host, port=0)
            addresses = proxied.get(name, BrokerAddresses(bound=any_port, advertised=any_port))
            bound_listeners.append(f"{name}://{addresses.bound}")
            advertised_listeners.append(f"{name}://{addresses.advertised}")

        properties = Settings(self.properties)
        properties["listeners"] = ",".join(bound_listeners)
        properties["advertised.listeners"] = ",".join(advertised_listeners)
        return properties


def add_real_brokers(plan: Plan, number: int, entries: str | Iterable[str], *, proxied: bool = False) -> Plan:
    """Return the plan with ``number`` real brokers.

    ``entries`` are the values of ``--real-broker-property``, and ``proxied`` is ``--proxy-brokers``. Raises
    `OptionError` if the brokers could not join the cluster.
    """
    controller_listener = plan.listeners[0]
    node = plan.nodes[0]
    _check_is_local(controller_listener)
    client_listeners = [listener for listener in plan.listeners if listener.kind == "broker"]
    listeners = [*client_listeners, controller_listener._replace(name=INTER_BROKER)]

    properties = _configure_internal_security(plan)
    if proxied:
        plan = _free_addresses_for_proxies(plan)
    for listener in client_listeners:
        properties |= _configure_client_security(plan, listener)
    scram_passwords = _collect_scram_passwords(plan, client_listeners)

    if node.authorizer is not None:
        authorizer = _authorize_brokers(
            node.authorizer, controller_listener, plan.security.access.get(controller_listener.name)
        )
        plan = plan._replace(nodes=tuple(member._replace(authorizer=authorizer) for member in plan.nodes))
        properties |= _build_authorizer_properties(authorizer)

    properties |= _build_general_properties(node, [controller_listener, *listeners], broker_count=number)
    properties |= _parse_properties(entries)
    if proxied:
        _disable_fetch_sessions(properties)
    _warn_of_ignored_min_isr(node, properties)

    # The user's node.id is the lowest id of the brokers, and not a property that they share.
    lowest_id_text = properties.pop("node.id", "") or "1"
    lowest_id = ids_of(lowest_id_text, "--real-broker-property node.id")[0]
    config = RealBrokerConfig(
        version=min((member.facts.full for member in plan.nodes), key=parse_version),
        node_ids=_choose_node_ids(plan, lowest_id, broker_count=number),
        properties=properties,
        scram_passwords=scram_passwords,
        client_properties=_build_client_properties(controller_listener.protocol, properties),
        hosts={listener.name: _choose_host(listener) for listener in listeners},
        proxies=tuple(client_listeners) if proxied else (),
    )
    return plan._replace(real_brokers=config)


def _check_is_local(controller_listener: ListenerConfig) -> None:
    """Raise `OptionError` if the controller listener may advertise another machine."""
    if controller_listener.advertised.host not in (controller_listener.listen.host, "localhost", "127.0.0.1", "::1"):
        raise OptionError(
            f"--real-brokers: the brokers would connect to {controller_listener.advertised.host}, which may be another "
            "machine; add --advertise 127.0.0.1:0"
        )


def _configure_client_security(plan: Plan, listener: ListenerConfig) -> dict[str, str]:
    """Return the properties that secure a client listener of the brokers like the mock's listener."""
    settings = _copy_settings(plan, listener)
    if listener.protocol.startswith("SASL_"):
        if OAUTHBEARER in settings[ENABLED_MECHANISMS]:
            raise OptionError(f"--real-brokers: listener {listener.name} enables OAUTHBEARER; use PLAIN or SCRAM")
        for mechanism, passwords in plan.security.access[listener.name].passwords.items():
            settings[f"{mechanism.lower()}.{JAAS}"] = build_server_jaas(mechanism, passwords)
    return _add_listener_prefix(listener.name, settings)


def _collect_scram_passwords(plan: Plan, listeners: Iterable[ListenerConfig]) -> dict[int, Settings]:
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


def _build_authorizer_properties(authorizer: AuthorizerConfig) -> dict[str, str]:
    return {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": ";".join(sorted(authorizer.super_users)),
        "allow.everyone.if.no.acl.found": str(authorizer.allow_everyone_if_no_acl_found).lower(),
    }


def _build_general_properties(
    node: NodeConfig, listeners: Iterable[ListenerConfig], *, broker_count: int
) -> dict[str, str]:
    """Build the properties for internal topics, listener protocols, heartbeats and topic defaults."""
    heartbeat_ms = choose_heartbeat_interval_ms(node.values["broker_session_timeout_ms"])
    return {
        **size_internal_topics(broker_count),
        "inter.broker.listener.name": INTER_BROKER,
        "listener.security.protocol.map": ",".join(f"{listener.name}:{listener.protocol}" for listener in listeners),
        "broker.heartbeat.interval.ms": str(min(heartbeat_ms, _MAX_HEARTBEAT_INTERVAL_MS)),
        "num.partitions": str(node.values["num_partitions"]),
        "default.replication.factor": str(node.values["default_replication_factor"]),
        "log.cleaner.dedupe.buffer.size": str(_CLEANER_BUFFER_BYTES),
        **dict(node.configs.properties),
    }


def _disable_fetch_sessions(properties: Settings) -> None:
    """Turn fetch sessions off in ``properties``. Raises `OptionError` if the user has turned them on.

    An incremental Fetch omits partitions, so a fault could not select them. Failing such a request would leave the
    client and the broker with different fetch sessions.
    """
    properties.setdefault(_FETCH_SESSION_SLOTS, "0")
    if properties[_FETCH_SESSION_SLOTS] != "0":
        raise OptionError(
            f"--real-broker-property {_FETCH_SESSION_SLOTS}: --proxy-brokers needs 0, for faults on Fetch"
        )


def _choose_node_ids(plan: Plan, lowest_id: int, *, broker_count: int) -> tuple[int, ...]:
    """Return the first ids from ``lowest_id`` on that no controller, voter or stale registration uses."""
    used_ids = {registration.node_id for registration in plan.nodes[0].registrations}
    for node in plan.nodes:
        used_ids |= {node.node_id, *node.voters, *node.static_voters}
    free_ids = (node_id for node_id in count(lowest_id) if node_id not in used_ids)
    return tuple(islice(free_ids, broker_count))


def _choose_host(listener: ListenerConfig) -> str:
    # The name localhost is kept, because the listener's certificate may not cover the IP address.
    return "localhost" if listener.advertised.host == "localhost" else "127.0.0.1"


def _warn_of_ignored_min_isr(node: NodeConfig, properties: Mapping[str, str]) -> None:
    """Warn if the brokers' own ``min.insync.replicas`` has no effect.

    With eligible leader replicas, the controller writes its own value as the cluster default, as in Kafka.
    """
    cluster_default = node.configs.min_insync_replicas
    has_elr = ELIGIBLE_LEADER_REPLICAS_VERSION in bootstrap_feature_levels(node.facts, node.metadata_version)
    if has_elr and properties.get(MIN_INSYNC_REPLICAS, cluster_default) != cluster_default:
        _log.warning(
            "--real-broker-property %s has no effect, since the cluster default of %s takes precedence; use --override",
            MIN_INSYNC_REPLICAS,
            cluster_default,
        )


def _free_addresses_for_proxies(plan: Plan) -> Plan:
    """Move the mock's own broker listeners to free ports, so that the proxies can bind the configured addresses.

    The mock needs its listeners only until the real brokers take over the partitions of ``--topic``. Raises
    `OptionError` for a TLS listener.
    """
    listeners = []
    for listener in plan.listeners:
        if listener.kind == "broker":
            if listener.protocol.endswith("SSL"):
                raise OptionError(
                    f"--proxy-brokers: listener {listener.name} uses {listener.protocol}, and the proxy cannot read "
                    "TLS; use PLAINTEXT or SASL_PLAINTEXT"
                )
            listener = listener._replace(listen=Address("127.0.0.1", port=0), advertise=None)
        listeners.append(listener)
    return plan._replace(listeners=tuple(listeners))


def _build_client_properties(protocol: str, broker_properties: Mapping[str, str]) -> Settings:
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


def _parse_properties(entries: str | Iterable[str]) -> dict[str, str]:
    """Parse the values of ``--real-broker-property``. Raises `OptionError`."""
    if isinstance(entries, str):
        entries = [entries]
    properties = {}
    for entry in entries:
        name, equals, value = (part.strip() for part in entry.partition("="))
        if not name or not equals:
            raise OptionError("--real-broker-property: expected NAME=VALUE")
        if name != "node.id" and MANAGED_PROPERTIES.fullmatch(name):
            raise OptionError(f"--real-broker-property {name}: the mock sets roles, listeners, quorum and directories")
        properties[name] = value
    return properties


def _configure_internal_security(plan: Plan) -> Settings:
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


def _authorize_brokers(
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
