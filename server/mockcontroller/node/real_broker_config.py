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
_FETCH_SESSION_SLOTS = "max.incremental.fetch.session.cache.slots"
_HEARTBEAT_MS = 500
"""Shorter than Kafka's default, since a broker is unfenced only by a heartbeat."""
USER = "real-broker"
"""The brokers' SASL user. Its password is random."""


class BrokerAddresses(NamedTuple):
    """The addresses of one listener of a broker."""

    bound: Address
    advertised: Address


class RealBrokerConfig(NamedTuple):
    """All brokers have the same ``properties``. ``scram_passwords`` are by mechanism and user.

    ``client_properties`` connect to the inter-broker listener, as a broker does. ``hosts`` are those that the
    listeners bind, by name. ``proxies`` are the listeners of ``--proxy-brokers``, which clients use in their place.
    """

    version: str
    node_ids: tuple[int, ...]
    properties: Settings
    scram_passwords: Mapping[int, Settings]
    client_properties: Mapping[str, str] = MappingProxyType({})
    hosts: Mapping[str, str] = MappingProxyType({})
    proxies: tuple[ListenerConfig, ...] = ()

    def build_properties(self, proxied: Mapping[str, BrokerAddresses]) -> Settings:
        """The properties of one broker. A listener without a proxy binds any free port, and registers it."""
        any_port = {name: Address(host, 0) for name, host in self.hosts.items()}
        addresses = {name: proxied.get(name, BrokerAddresses(own, own)) for name, own in any_port.items()}
        return Settings(
            {
                **self.properties,
                "listeners": ",".join(f"{name}://{pair.bound}" for name, pair in addresses.items()),
                "advertised.listeners": ",".join(f"{name}://{pair.advertised}" for name, pair in addresses.items()),
            }
        )


def add_real_brokers(plan: Plan, number: int, entries: str | Iterable[str], *, proxied: bool = False) -> Plan:
    """The plan with that many real brokers. Raises `OptionError` if they could not join it."""
    controller, node = plan.listeners[0], plan.nodes[0]
    if controller.advertised.host not in (controller.listen.host, "localhost", "127.0.0.1", "::1"):
        raise OptionError(
            f"--real-brokers: the brokers would connect to {controller.advertised.host}, which may be another "
            "machine; add --advertise 127.0.0.1:0"
        )
    listeners = [listener for listener in plan.listeners if listener.kind == "broker"]
    proxies = tuple(listeners) if proxied else ()
    properties = _configure_internal_security(plan)
    if proxied:
        plan = _make_room_for_proxies(plan)
    scram_passwords: dict[int, Settings] = {}
    for listener in listeners:
        settings = _copy_settings(plan, listener)
        if listener.protocol.startswith("SASL_"):
            if OAUTHBEARER in settings[ENABLED_MECHANISMS]:
                raise OptionError(f"--real-brokers: listener {listener.name} enables OAUTHBEARER; use PLAIN or SCRAM")
            for mechanism, passwords in plan.security.access[listener.name].passwords.items():
                settings[f"{mechanism.lower()}.{JAAS}"] = build_server_jaas(mechanism, passwords)
                if mechanism != PLAIN and passwords:
                    scram_passwords.setdefault(MECHANISMS[mechanism], Settings()).update(passwords)
        properties |= _prefix(listener.name, settings)
    if scram_passwords and node.metadata_version < SCRAM_LEVEL:
        raise OptionError(
            f"--real-brokers: SCRAM requires metadata.version {SCRAM_LEVEL}; add --override {ENABLED_MECHANISMS}=PLAIN"
        )
    if node.authorizer is not None:
        authorizer = _authorize_brokers(node.authorizer, controller, plan.security.access.get(controller.name))
        plan = plan._replace(nodes=tuple(member._replace(authorizer=authorizer) for member in plan.nodes))
        properties |= {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": ";".join(sorted(authorizer.super_users)),
            "allow.everyone.if.no.acl.found": str(authorizer.allow_everyone_if_no_acl_found).lower(),
        }
    listeners.append(controller._replace(name=INTER_BROKER))
    # A certificate may name localhost alone.
    hosts = {
        listener.name: "localhost" if listener.advertised.host == "localhost" else "127.0.0.1" for listener in listeners
    }
    heartbeat_ms = choose_heartbeat_interval_ms(node.values["broker_session_timeout_ms"])
    properties |= {
        **size_internal_topics(number),
        "inter.broker.listener.name": INTER_BROKER,
        "listener.security.protocol.map": ",".join(
            f"{listener.name}:{listener.protocol}" for listener in (controller, *listeners)
        ),
        "broker.heartbeat.interval.ms": str(min(heartbeat_ms, _HEARTBEAT_MS)),
        "num.partitions": str(node.values["num_partitions"]),
        "default.replication.factor": str(node.values["default_replication_factor"]),
        "log.cleaner.dedupe.buffer.size": str(16 * 2**20),
        **dict(node.configs.properties),
        **dict(map(_parse_property, [entries] if isinstance(entries, str) else entries)),
    }
    # An incremental Fetch omits partitions, so a fault could not select them. Failing one would leave the client and
    # the broker with different fetch sessions.
    if proxied and properties.setdefault(_FETCH_SESSION_SLOTS, "0") != "0":
        raise OptionError(
            f"--real-broker-property {_FETCH_SESSION_SLOTS}: --proxy-brokers needs 0, for faults on Fetch"
        )
    _warn_of_ignored_min_isr(node, properties)
    first_id = ids_of(properties.pop("node.id", "") or "1", "--real-broker-property node.id")[0]
    taken = {node_id for member in plan.nodes for node_id in (member.node_id, *member.voters, *member.static_voters)}
    taken |= {registration.node_id for registration in node.registrations}
    node_ids = tuple(islice((node_id for node_id in count(first_id) if node_id not in taken), number))
    version = min((member.facts.full for member in plan.nodes), key=parse_version)
    client_properties = _build_client_properties(controller.protocol, properties)
    config = RealBrokerConfig(version, node_ids, properties, scram_passwords, client_properties, hosts, proxies)
    return plan._replace(real_brokers=config)


def _warn_of_ignored_min_isr(node: NodeConfig, properties: Mapping[str, str]) -> None:
    """With eligible leader replicas, the controller writes its own value as the cluster default, as in Kafka."""
    cluster_default = node.configs.min_insync_replicas
    has_elr = ELIGIBLE_LEADER_REPLICAS_VERSION in bootstrap_feature_levels(node.facts, node.metadata_version)
    if has_elr and properties.get(MIN_INSYNC_REPLICAS, cluster_default) != cluster_default:
        _log.warning(
            "--real-broker-property %s has no effect, since the cluster default of %s takes precedence; use --override",
            MIN_INSYNC_REPLICAS,
            cluster_default,
        )


def _make_room_for_proxies(plan: Plan) -> Plan:
    """Move the mock's own broker listeners to free ports. They only hand over the partitions of ``--topic``."""
    listeners = []
    for listener in plan.listeners:
        is_proxied = listener.kind == "broker"
        if is_proxied and listener.protocol.endswith("SSL"):
            raise OptionError(
                f"--proxy-brokers: listener {listener.name} uses {listener.protocol}, and the proxy cannot read TLS; "
                "use PLAINTEXT or SASL_PLAINTEXT"
            )
        listeners.append(listener._replace(listen=Address("127.0.0.1", 0), advertise=None) if is_proxied else listener)
    return plan._replace(listeners=tuple(listeners))


def _build_client_properties(protocol: str, broker_properties: Mapping[str, str]) -> Settings:
    prefix = build_config_prefix(INTER_BROKER)
    own = {name.removeprefix(prefix): value for name, value in broker_properties.items() if name.startswith(prefix)}
    properties = Settings({name: value for name, value in own.items() if name.startswith("ssl.")})
    properties["security.protocol"] = protocol
    if protocol.startswith("SASL_"):
        properties |= {"sasl.mechanism": PLAIN, JAAS: own[f"plain.{JAAS}"]}
    return properties


def _parse_property(entry: str) -> tuple[str, str]:
    name, equals, value = (part.strip() for part in entry.partition("="))
    if not name or not equals:
        raise OptionError("--real-broker-property: expected NAME=VALUE")
    if name != "node.id" and MANAGED_PROPERTIES.fullmatch(name):
        raise OptionError(f"--real-broker-property {name}: the mock sets roles, listeners, quorum and directories")
    return name, value


def _configure_internal_security(plan: Plan) -> Settings:
    """The properties of the controller and inter-broker listeners. With SASL, this adds the brokers' user."""
    controller = plan.listeners[0]
    tls = {name: value for name, value in _copy_settings(plan, controller).items() if name.startswith("ssl.")}
    # These connections stay on this machine, whichever hosts the certificate names.
    tls = {**tls, "ssl.endpoint.identification.algorithm": ""} if controller.protocol.endswith("SSL") else {}
    properties = Settings(_prefix(controller.name, tls) | _prefix(INTER_BROKER, tls))
    if controller.protocol.startswith("SASL_"):
        passwords, password = plan.security.access[controller.name].passwords, secrets.token_hex(16)
        if not passwords:
            raise OptionError(f"--real-brokers: listener {controller.name} must enable PLAIN or SCRAM")
        if any(USER in users for access in plan.security.access.values() for users in access.passwords.values()):
            raise OptionError(f"--real-brokers: the user name {USER} is reserved for the brokers")
        mechanism = next(iter(passwords))
        passwords[mechanism][USER] = password
        jaas = build_sasl_properties(USER, password, [mechanism])[JAAS]
        plain_jaas = build_sasl_properties(USER, password, [PLAIN])[JAAS]
        inter_broker_jaas = f'{plain_jaas.removesuffix(";")} user_{USER}="{password}";'
        properties |= {
            "sasl.mechanism.controller.protocol": mechanism,
            "sasl.mechanism.inter.broker.protocol": PLAIN,
            **_prefix(controller.name, {ENABLED_MECHANISMS: mechanism, f"{mechanism.lower()}.{JAAS}": jaas}),
            **_prefix(INTER_BROKER, {ENABLED_MECHANISMS: PLAIN, f"plain.{JAAS}": inter_broker_jaas}),
        }
    return properties


def _authorize_brokers(
    authorizer: AuthorizerConfig, controller: ListenerConfig, security: ListenerSecurity | None
) -> AuthorizerConfig:
    """Make the brokers' SASL user a super user. Clients may share any other principal, so that is never promoted."""
    if controller.protocol.startswith("SASL_"):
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
    """The listener's own certificate. A context reveals it only in a handshake, which runs in memory here."""
    from kafkaproto.security.stores import ssl_context

    client_context = ssl_context(settings, server_side=False)
    client_context.check_hostname = False
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = client_context.wrap_bio(to_client, to_server)
    try:
        for side in (client, context.wrap_bio(to_server, to_client, server_side=True)) * 3:
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLError as error:
        raise OptionError(f"--real-brokers: the controller listener rejects its own key: {error.reason}") from None
    return client.getpeercert(binary_form=True)


def _copy_settings(plan: Plan, listener: ListenerConfig) -> dict[str, str]:
    """The listener's security settings, with generated keys and absolute paths."""
    security = plan.security.access.get(listener.name)
    settings = {} if security is None else security.settings
    return {
        name: str(Path(value).absolute()) if value and name.endswith("store.location") else value
        for name, value in settings.items()
    }


def _prefix(listener: str, settings: Mapping[str, str]) -> dict[str, str]:
    return {build_config_prefix(listener) + name: value for name, value in settings.items()}
