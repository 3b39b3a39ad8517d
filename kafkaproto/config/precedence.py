"""Which of a node's configs gives the value that the node, a listener or a SASL mechanism uses.

Kafka accepts a listener's prefix before any name, but reads it only for the configs of connections. An override that is
empty counts as a value, and hides that of the node. docs/dev/kafka-behaviour.md has the classes that decide this.
"""

from __future__ import annotations

import posixpath
from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.common.constants import LISTENER_PREFIX, SecurityProtocol
from kafkaproto.config import node_listeners
from kafkaproto.config.builtin import get_broker_default, synonyms
from kafkaproto.config.effective import EffectiveValue, find_effective_value
from kafkaproto.config.node_listeners import build_config_prefix, split_list
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL
from kafkaproto.schema.config_facts import listener_suffix

CLIENT_AUTH = "ssl.client.auth"
MECHANISMS = "sasl.enabled.mechanisms"
SERVER_HANDLER = "sasl.server.callback.handler.class"
OAUTHBEARER = "OAUTHBEARER"
LOG_DIRS = "log.dirs"
METADATA_LOG_DIR = "metadata.log.dir"
_LOG_DIR = "log.dir"
DIRECTORY_CONFIGS = (METADATA_LOG_DIR, LOG_DIRS, _LOG_DIR)
"""Each falls back to the next."""

_TLS_PREFIX = "ssl."
_OAUTH_PREFIX = "sasl.oauthbearer."
_MECHANISM_PREFIXES = (_OAUTH_PREFIX, SERVER_HANDLER, "connections.max.reauth.ms")
_LISTENER_PREFIXES = (*_MECHANISM_PREFIXES, _TLS_PREFIX, MECHANISMS, "num.network.threads")


class Scope(NamedTuple):
    """The whole node, one of its listeners, or a SASL mechanism of that. All names are in upper case."""

    listener: str = ""
    mechanism: str = ""
    protocol: str = ""
    """The listener's security protocol, if that is known."""


NODE = Scope()


def split_override(name: str) -> tuple[str, Scope]:
    """Return the config that a name sets, and the scope that its prefix names."""
    suffix = listener_suffix(name)
    if not suffix:
        return name, NODE
    listener, _, after_listener = name.removeprefix(LISTENER_PREFIX).partition(".")
    mechanism, _, after_mechanism = after_listener.partition(".")
    if after_mechanism == suffix or after_mechanism.startswith(_OAUTH_PREFIX):
        return after_mechanism, Scope(listener.upper(), mechanism.upper())
    return after_listener, Scope(listener.upper())


def has_overrides(name: str) -> bool:
    """Return whether this module knows overrides of a config. It omits those of plugins, logins and quotas."""
    return name.startswith(_LISTENER_PREFIXES)


def list_sources(name: str, scope: Scope = NODE) -> tuple[str, ...]:
    """Return the names that can give a config its value in a scope. The first that is set applies."""
    if name in DIRECTORY_CONFIGS:
        return DIRECTORY_CONFIGS[DIRECTORY_CONFIGS.index(name) :]
    prefix = build_config_prefix(scope.listener)
    of_mechanism: tuple[str, ...] = ()
    if scope.mechanism and name.startswith(_MECHANISM_PREFIXES):
        of_mechanism = (f"{prefix}{scope.mechanism.lower()}.{name}",)
    if name == SERVER_HANDLER:
        return of_mechanism
    if not scope.listener or not has_overrides(name):
        return synonyms(name)
    if name == CLIENT_AUTH and scope.protocol == SecurityProtocol.SASL_SSL.name:
        return (prefix + name,)
    return (*of_mechanism, prefix + name, name)


def resolve(values: Mapping[str, str], name: str, scope: Scope = NODE) -> EffectiveValue | None:
    """Return a config's value in a scope, unless ``values`` has none of its sources."""
    candidates = (find_effective_value(values, source) for source in list_sources(name, scope))
    return next((value for value in candidates if value is not None), None)


def resolve_text(values: Mapping[str, str], name: str, scope: Scope = NODE) -> str:
    """Return the text of `resolve`, which is empty if there is no value."""
    value = resolve(values, name, scope)
    return "" if value is None else value.text


def list_directories(values: Mapping[str, str], name: str) -> list[str]:
    """Return the directories in effect for `LOG_DIRS`, or the one for `METADATA_LOG_DIR`."""
    value = resolve(values, name) or EffectiveValue(_LOG_DIR, get_broker_default(_LOG_DIR))
    paths = [value.text.strip()] if value.source == METADATA_LOG_DIR else split_list(value.text)
    paths = list(map(posixpath.normpath, paths))
    return paths[:1] if name == METADATA_LOG_DIR else paths


def list_listener_names(values: Mapping[str, str]) -> list[str]:
    """Return the listeners that a node binds."""
    return [entry.partition("://")[0].upper() for entry in split_list(values.get(node_listeners.LISTENERS, ""))]


def map_protocols(values: Mapping[str, str]) -> dict[str, str]:
    """Return the security protocol of each listener that a node binds, or through which it reaches the controllers."""
    controller_names = node_listeners.controller_listeners(values)
    protocols = node_listeners.protocols(values, controller_names)
    # The default map lacks the controller listeners.
    names = [*list_listener_names(values), *controller_names]
    return {name: protocols.get(name, SecurityProtocol.PLAINTEXT.name) for name in names}


def choose_inter_broker_source(values: Mapping[str, object]) -> str:
    """Return the config that names the inter-broker listener, which defaults to the name of the protocol."""
    return INTER_BROKER_LISTENER if values.get(INTER_BROKER_LISTENER, "") != "" else INTER_BROKER_PROTOCOL


def name_inter_broker_listener(values: Mapping[str, str]) -> str:
    """Return the listener through which a broker reaches the others."""
    return values.get(choose_inter_broker_source(values), SecurityProtocol.PLAINTEXT.name).upper()


def list_mechanisms(values: Mapping[str, str], listener: str) -> list[str]:
    """Return the mechanisms that a listener offers if it has SASL."""
    return split_list(resolve_text(values, MECHANISMS, Scope(listener)).upper())


def list_scopes(values: Mapping[str, str], name: str) -> list[Scope]:
    """Return the scopes in which a node uses a config."""
    if not has_overrides(name):
        return [NODE]
    scopes = [Scope(listener, protocol=protocol) for listener, protocol in map_protocols(values).items()]
    if name != CLIENT_AUTH and name.startswith(_TLS_PREFIX):
        return [scope for scope in scopes if "SSL" in scope.protocol]

    # The others concern only the server's side of a connection.
    scopes = [scope for scope in scopes if scope.listener in list_listener_names(values)]
    if name == CLIENT_AUTH:
        return [scope for scope in scopes if "SSL" in scope.protocol]
    with_sasl = [scope for scope in scopes if "SASL" in scope.protocol]
    if not name.startswith(_MECHANISM_PREFIXES):
        return with_sasl if name == MECHANISMS else scopes
    return [
        scope._replace(mechanism=mechanism)
        for scope in with_sasl
        for mechanism in list_mechanisms(values, scope.listener)
        if mechanism == OAUTHBEARER or not name.startswith(_OAUTH_PREFIX)
    ]
