"""Derives from a node's configs how it authenticates to other nodes, and which principal they give it.

Every node connects to the first controller listener, and a broker also to the inter-broker listener. It uses the
security protocol and the JAAS config that it has for that listener itself.

A running node hides its JAAS config, so only a file shows a user name. Certificates, Kerberos principals, tokens and
separate JAAS files are never read.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum

from kafkaproto.common.constants import (
    ANONYMOUS,
    SHARE_STATE_TOPIC,
    TRANSACTIONS_TOPIC,
    ConfigResourceType,
    SecurityProtocol,
)
from kafkaproto.common.constants import PRINCIPAL_MAPPING_RULES as CERTIFICATE_RULES
from kafkaproto.config import node_listeners
from kafkaproto.config.precedence import CLIENT_AUTH, SERVER_HANDLER, choose_inter_broker_source
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.scram import MECHANISMS as SCRAM_MECHANISMS
from kafkaproto.security import jaas
from kafkaupgrade.facts.cluster import ClusterFacts, Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_listener_name, read_setting
from kafkaupgrade.facts.unknown import Unknown

_PLAINTEXT = SecurityProtocol.PLAINTEXT.name
_SASL_PROTOCOLS = (SecurityProtocol.SASL_PLAINTEXT.name, SecurityProtocol.SASL_SSL.name)
_KERBEROS = "GSSAPI"
"""The mechanism that Kafka uses unless another is set."""
_PASSWORD_MECHANISMS = ("PLAIN", *SCRAM_MECHANISMS)
_CLIENT_PLUGINS = ("sasl.client.callback.handler.class", "sasl.login.callback.handler.class", "sasl.login.class")
"""Each of these classes may replace the user name and the password of the JAAS config."""
_KERBEROS_RULES = "sasl.kerberos.principal.to.local.rules"
PRINCIPAL_BUILDER = "principal.builder.class"
_DEFAULT_PRINCIPAL_BUILDER = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"
_MAPPING_DEFAULTS = {
    PRINCIPAL_BUILDER: _DEFAULT_PRINCIPAL_BUILDER,
    CLIENT_AUTH: "none",
    CERTIFICATE_RULES: "DEFAULT",
    _KERBEROS_RULES: "DEFAULT",
}
"""The settings by which a listener derives a principal, with Kafka's defaults."""

_SET_DYNAMICALLY = Unknown("a dynamic config overrides the file")
_NO_JAAS_CONFIG = Unknown(f"not every node's user is in a {jaas.SETTING} that was passed")
_PLUGIN = Unknown("a plugin may choose the user")
_DELEGATION_TOKEN = Unknown("a delegation token has the principal of its owner")


class Channel(StrEnum):
    """A kind of connection between nodes. Its value is the setting that selects its SASL mechanism."""

    CONTROLLER = "sasl.mechanism.controller.protocol"
    INTER_BROKER = "sasl.mechanism.inter.broker.protocol"


@dataclass(frozen=True, slots=True)
class Credential:
    """A user name and a password from a JAAS config."""

    user: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class PeerConnection:
    """The way in which a node connects to one listener of other nodes."""

    listener: str
    protocol: str
    mechanism: str = ""
    """The SASL mechanism, which is empty without SASL."""
    credential: Credential | Unknown = _NO_JAAS_CONFIG


def derive_effective_configs(
    facts: ClusterFacts, node_id: int, properties: Properties | Unknown
) -> Properties | Unknown:
    """Return a node's static configs as they take effect: trimmed, and unknown where a dynamic config overrides one."""
    if isinstance(properties, Unknown):
        return properties
    # A running node describes each value with the whitespace that it has in the file.
    effective = {name: value.strip() if isinstance(value, str) else value for name, value in properties.items()}
    if not isinstance(facts.dynamic_configs, Unknown):
        dynamic_names = facts.dynamic_configs.get(Resource(ConfigResourceType.BROKER, str(node_id)), {})
        effective.update(dict.fromkeys(dynamic_names, _SET_DYNAMICALLY))
    return effective


def iter_channels(members: list[Member]) -> Iterator[tuple[Channel, list[Member], list[Member]]]:
    """Yield each channel, with the nodes that connect and the nodes that accept the connections."""
    yield Channel.CONTROLLER, members, [member for member in members if member.is_voter]
    brokers = [member for member in members if member.broker is not None]
    if brokers:
        yield Channel.INTER_BROKER, brokers, brokers


def is_in_use(facts: ClusterFacts, channel: Channel, servers: list[Member]) -> bool:
    """Return whether nodes connect on a channel. A single broker does so only for transactions and share groups."""
    if channel is Channel.CONTROLLER or len(servers) > 1:
        return True
    return any(topic in facts.topic_names for topic in (TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC))


def read_connection(properties: Properties | Unknown, channel: Channel) -> PeerConnection | Unknown:
    """Return how a node with these configs connects on the channel."""
    if isinstance(properties, Unknown):
        return properties
    listener = read_listener_name(properties) if channel is Channel.CONTROLLER else _read_broker_listener(properties)
    if isinstance(listener, Unknown):
        return listener
    protocol = _read_protocol(properties, listener, channel)
    if isinstance(protocol, Unknown):
        return protocol
    if protocol not in _SASL_PROTOCOLS:
        return PeerConnection(listener, protocol)

    mechanism = read_setting(properties, channel, default=_KERBEROS)
    if isinstance(mechanism, Unknown):
        return mechanism
    return PeerConnection(listener, protocol, mechanism, _read_credential(properties, listener, mechanism))


def _read_broker_listener(properties: Properties) -> str | Unknown:
    name = read_setting(properties, choose_inter_broker_source(properties), default=_PLAINTEXT)
    return name if isinstance(name, Unknown) else name.upper()


def _read_protocol(properties: Properties, listener: str, channel: Channel) -> str | Unknown:
    text = read_setting(properties, node_listeners.PROTOCOLS)
    if isinstance(text, Unknown):
        return text
    controller_listeners = [listener] if channel is Channel.CONTROLLER else []
    protocols = node_listeners.protocols({node_listeners.PROTOCOLS: text}, controller_listeners)
    return protocols.get(listener, Unknown(f"{node_listeners.PROTOCOLS} lacks {listener}"))


def _format_mechanism_setting(listener: str, mechanism: str, name: str) -> str:
    return f"{node_listeners.build_config_prefix(listener)}{mechanism.lower()}.{name}"


def _read_credential(properties: Properties, listener: str, mechanism: str) -> Credential | Unknown:
    if mechanism not in _PASSWORD_MECHANISMS:
        return Unknown(f"{mechanism} authenticates without a user name")
    for plugin in _CLIENT_PLUGINS:
        if _format_mechanism_setting(listener, mechanism, plugin) in properties:
            return _PLUGIN
        if _read_listener_setting(properties, listener, plugin) != "":
            return _PLUGIN

    text = properties.get(_format_mechanism_setting(listener, mechanism, jaas.SETTING), _NO_JAAS_CONFIG)
    if isinstance(text, Unknown):
        return _NO_JAAS_CONFIG
    try:
        module = jaas.parse_jaas(text)
    except ConfigError as error:
        return Unknown(str(error))

    if not module.module.startswith("org.apache.kafka."):
        return _PLUGIN
    if module.options.get("tokenauth", "").lower() == "true":
        return _DELEGATION_TOKEN
    if "username" not in module.options:
        return _NO_JAAS_CONFIG
    return Credential(module.options["username"], module.options.get("password", ""))


def _read_listener_setting(properties: Properties, listener: str, name: str, default: str = "") -> str | Unknown:
    """Return the listener's own value of a setting, or else the node's."""
    own_name = node_listeners.build_config_prefix(listener) + name
    return read_setting(properties, own_name if own_name in properties else name, default)


def uses_stored_credentials(server: Properties | Unknown, connection: PeerConnection) -> bool:
    """Return whether a node with these configs is known to look up the connection's user in the metadata log."""
    if isinstance(server, Unknown) or connection.mechanism not in SCRAM_MECHANISMS:
        return False
    if connection.credential == _DELEGATION_TOKEN:
        return False
    return _format_mechanism_setting(connection.listener, connection.mechanism, SERVER_HANDLER) not in server


def read_mapping(server: Properties, connection: PeerConnection) -> dict[str, str | Unknown]:
    """Return the settings by which a node with these configs derives the principal of the connection."""
    names = [PRINCIPAL_BUILDER]
    if connection.protocol == SecurityProtocol.SSL.name:
        names += [CLIENT_AUTH, CERTIFICATE_RULES]
    elif connection.mechanism == _KERBEROS:
        names.append(_KERBEROS_RULES)
    return {name: _read_listener_setting(server, connection.listener, name, _MAPPING_DEFAULTS[name]) for name in names}


def find_principal(server: Properties, connection: PeerConnection) -> str | Unknown:
    """Return the principal that a node with these configs gives the connection."""
    mapping = read_mapping(server, connection)
    if mapping[PRINCIPAL_BUILDER] != _DEFAULT_PRINCIPAL_BUILDER:
        return Unknown(f"a custom {PRINCIPAL_BUILDER} derives the principal")
    if connection.protocol == _PLAINTEXT:
        return ANONYMOUS
    if connection.protocol == SecurityProtocol.SSL.name:
        client_auth = mapping[CLIENT_AUTH]
        if isinstance(client_auth, Unknown):
            return client_auth
        return ANONYMOUS if client_auth.lower() == "none" else Unknown("the principal comes from a certificate")
    if isinstance(connection.credential, Unknown):
        return connection.credential
    return f"User:{connection.credential.user}"
