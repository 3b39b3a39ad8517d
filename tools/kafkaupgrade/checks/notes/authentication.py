"""Finds the nodes whose SASL settings a later release rejects at startup."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.config import node_listeners
from kafkaproto.kraft.controller_rules.release_changes import JWKS_URL
from kafkaupgrade.checks.notes.conditions import NodeConfig
from kafkaupgrade.checks.notes.notice import NODE, Evidence, Scope, Subject
from kafkaupgrade.checks.static_validation import is_whole_file
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.unknown import Unknown

OAUTH_VALIDATOR = "OAuthBearerValidatorCallbackHandler"
_USES_OAUTH_VALIDATOR = NodeConfig(
    "oauthbearer.sasl.server.callback.handler.class", lambda name: name.strip().endswith(f".{OAUTH_VALIDATOR}")
)
_HAS_JWKS_URL = NodeConfig(JWKS_URL)
_OPTIONAL_JWKS_URL = "4.1"
"""The first release whose validator could start without a JWKS endpoint."""


def may_use_sasl(scope: Scope) -> bool:
    """Return whether a node may load a JAAS configuration. Its login modules cannot be seen from outside."""
    return not scope.members or any(_may_have_sasl_listener(member.config.next) for member in scope.members)


def _may_have_sasl_listener(properties: Properties | Unknown) -> bool:
    """Return whether the node may accept connections with SASL, or make them to the controllers."""
    if isinstance(properties, Unknown) or not is_whole_file(properties):
        return True
    listeners = read_setting(properties, node_listeners.LISTENERS)
    controller_listeners = read_setting(properties, node_listeners.OF_CONTROLLERS)
    protocol_map = read_setting(properties, node_listeners.PROTOCOLS)
    if isinstance(listeners, Unknown) or isinstance(controller_listeners, Unknown) or isinstance(protocol_map, Unknown):
        return True

    # A map often has entries that no listener uses, as the one in Kafka's sample files does.
    entries = node_listeners.split_list(f"{listeners},{controller_listeners}")
    names = {entry.partition("://")[0].upper() for entry in entries}
    protocols = node_listeners.protocols({node_listeners.PROTOCOLS: protocol_map}, controllers=())
    return any(protocols.get(name, "").startswith("SASL_") for name in names)


def find_validators_without_keys(scope: Scope) -> Iterator[Subject]:
    """Yield the nodes that have Kafka's OAuth validator, but no JWKS endpoint for any listener."""
    for member in scope.members:
        if isinstance(member.release, str) and member.predates(_OPTIONAL_JWKS_URL):
            continue
        evidence = _USES_OAUTH_VALIDATOR.examine_file(member.config.next)
        if evidence is not None and _HAS_JWKS_URL.examine_file(member.config.next) is not Evidence.CERTAIN:
            yield Subject(NODE, str(member.node_id), evidence)
