"""Which changes of a node's configs delete data sooner, give less durability or security, or cut off clients.

`RULES` has each such config. A test holds the list of all others, so that a release cannot add one without a decision.
The functions take *values*: the `Setting.value` of each config that has one.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping
from enum import StrEnum
from typing import NamedTuple

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.config import node_listeners, precedence
from kafkaproto.config.builtin import synonyms
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL
from kafkaproto.config.precedence import CLIENT_AUTH, MECHANISMS, OAUTHBEARER, SERVER_HANDLER, Scope
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade.facts.endpoints import SASL_PROTOCOLS, TLS_PROTOCOLS, is_loopback, read_endpoints
from kafkaupgrade.rollout.verification.config_settings import is_readable

Values = Mapping[str, str]


class HarmKind(StrEnum):
    """What a node does after a harmful change."""

    DELETION = "deletes data sooner"
    DURABILITY = "gives less durability"
    SECURITY = "gives less security"
    ADDRESS = "cuts off its clients"


class Harm(NamedTuple):
    """A harmful change of an effective value, to which any of the configs ``names`` may have led."""

    kind: HarmKind
    names: tuple[str, ...]
    text: str
    listener: str | None = None
    """The listener whose ``--accept listener=NAME`` covers it too."""


class HarmRule(NamedTuple):
    """How one config does harm. ``is_worse`` takes the old and the new value, which are empty if unset."""

    kind: HarmKind
    is_worse: Callable[[str, str], bool]
    needs: str | None = None
    """A config that must have been set for this one to matter."""
    floor: str | None = None
    """A config whose value is in effect wherever it is the larger one."""


def _read_limit(text: str) -> float:
    number = int(text or -1)
    return math.inf if number < 0 else number


def _falls(old: str, new: str) -> bool:
    # Only a config that the old release lacks has no old value.
    return bool(old) and _read_limit(new) < _read_limit(old)


def _rises(old: str, new: str) -> bool:
    return _read_limit(new) > _read_limit(old)


def _rises_unless_zero(old: str, new: str) -> bool:
    """Compare limits for which 0 means none."""
    return (_read_limit(new) or math.inf) > (_read_limit(old) or math.inf)


def _is_enabled(old: str, new: str) -> bool:
    return new.lower() == "true" and old.lower() != "true"


def _is_disabled(old: str, new: str) -> bool:
    return _is_enabled(old=new, new=old)


def _is_unset(old: str, new: str) -> bool:
    return bool(old) and not new


def _gains_entry(old: str, new: str) -> bool:
    return not set(split_list(new)) <= set(split_list(old))


def _gains_older_tls(old: str, new: str) -> bool:
    # An empty list leaves the choice to Java.
    old, new = (text or "TLSv1.2,TLSv1.3" for text in (old, new))
    return _gains_entry(f"{old},TLSv1.3", new)


def _asks_less_of_clients(old: str, new: str) -> bool:
    demands = ["none", "requested", "required"]
    return demands.index(new.lower() or "none") < demands.index(old.lower() or "none")


_AUTHORIZER = "authorizer.class.name"

RULES: Mapping[str, HarmRule] = {
    "log.retention.ms": HarmRule(HarmKind.DELETION, _falls),
    "log.retention.bytes": HarmRule(HarmKind.DELETION, _falls),
    "log.cleanup.policy": HarmRule(HarmKind.DELETION, _gains_entry),
    "log.cleaner.delete.retention.ms": HarmRule(HarmKind.DELETION, _falls),
    "log.cleaner.min.compaction.lag.ms": HarmRule(HarmKind.DELETION, _falls),
    "log.cleaner.max.compaction.lag.ms": HarmRule(HarmKind.DELETION, _falls),
    "offsets.retention.minutes": HarmRule(HarmKind.DELETION, _falls),
    "producer.id.expiration.ms": HarmRule(HarmKind.DELETION, _falls),
    "transactional.id.expiration.ms": HarmRule(HarmKind.DELETION, _falls),
    "min.insync.replicas": HarmRule(HarmKind.DURABILITY, _falls),
    "unclean.leader.election.enable": HarmRule(HarmKind.DURABILITY, _is_enabled),
    "default.replication.factor": HarmRule(HarmKind.DURABILITY, _falls),
    "offsets.topic.replication.factor": HarmRule(HarmKind.DURABILITY, _falls),
    "transaction.state.log.replication.factor": HarmRule(HarmKind.DURABILITY, _falls),
    "transaction.state.log.min.isr": HarmRule(HarmKind.DURABILITY, _falls),
    "share.coordinator.state.topic.replication.factor": HarmRule(HarmKind.DURABILITY, _falls),
    "share.coordinator.state.topic.min.isr": HarmRule(HarmKind.DURABILITY, _falls),
    "offsets.commit.required.acks": HarmRule(HarmKind.DURABILITY, _falls),
    "eligible.leader.replicas.enable": HarmRule(HarmKind.DURABILITY, _is_disabled),
    "log.flush.interval.messages": HarmRule(HarmKind.DURABILITY, _rises),
    # A broker looks for logs to flush only at the scheduler's interval.
    "log.flush.interval.ms": HarmRule(HarmKind.DURABILITY, _rises, floor="log.flush.scheduler.interval.ms"),
    "broker.rack": HarmRule(HarmKind.DURABILITY, _is_unset),
    "remote.log.storage.system.enable": HarmRule(HarmKind.DURABILITY, _is_disabled),
    "transaction.partition.verification.enable": HarmRule(HarmKind.DURABILITY, _is_disabled),
    "unstable.feature.versions.enable": HarmRule(HarmKind.DURABILITY, _is_enabled),
    _AUTHORIZER: HarmRule(HarmKind.SECURITY, _is_unset),
    # Kafka hides the values of these two, so only their appearance can be seen.
    "allow.everyone.if.no.acl.found": HarmRule(HarmKind.SECURITY, _is_enabled, needs=_AUTHORIZER),
    "super.users": HarmRule(HarmKind.SECURITY, _gains_entry, needs=_AUTHORIZER),
    "create.topic.policy.class.name": HarmRule(HarmKind.SECURITY, _is_unset),
    "alter.config.policy.class.name": HarmRule(HarmKind.SECURITY, _is_unset),
    "delete.topic.enable": HarmRule(HarmKind.SECURITY, _is_enabled),
    CLIENT_AUTH: HarmRule(HarmKind.SECURITY, _asks_less_of_clients),
    "ssl.enabled.protocols": HarmRule(HarmKind.SECURITY, _gains_older_tls),
    "ssl.cipher.suites": HarmRule(HarmKind.SECURITY, _is_unset),
    "ssl.endpoint.identification.algorithm": HarmRule(HarmKind.SECURITY, _is_unset),
    "connections.max.reauth.ms": HarmRule(HarmKind.SECURITY, _rises_unless_zero),
    "delegation.token.expiry.time.ms": HarmRule(HarmKind.SECURITY, _rises),
    "delegation.token.max.lifetime.ms": HarmRule(HarmKind.SECURITY, _rises),
    SERVER_HANDLER: HarmRule(HarmKind.SECURITY, _is_unset),
    "sasl.oauthbearer.expected.audience": HarmRule(HarmKind.SECURITY, _is_unset),
    "sasl.oauthbearer.expected.issuer": HarmRule(HarmKind.SECURITY, _is_unset),
    "sasl.oauthbearer.allow.unverified.audience": HarmRule(HarmKind.SECURITY, _is_enabled),
    "sasl.oauthbearer.allow.unverified.issuer": HarmRule(HarmKind.SECURITY, _is_enabled),
}
"""The rule of each config. It also covers the config's synonyms, and the overrides that Kafka reads."""

ENDPOINT_CONFIGS = (
    node_listeners.LISTENERS,
    node_listeners.ADVERTISED,
    node_listeners.PROTOCOLS,
    node_listeners.OF_CONTROLLERS,
    INTER_BROKER_LISTENER,
    INTER_BROKER_PROTOCOL,
    MECHANISMS,
)
"""The configs that are judged together, by the endpoints that they give."""


def can_do_harm(name: str) -> bool:
    """Return whether any rule judges this config."""
    base_name, _ = precedence.split_override(name)
    return base_name in ENDPOINT_CONFIGS or any(base_name in synonyms(judged_name) for judged_name in RULES)


def is_judged_by_value(name: str) -> bool:
    """Return whether a comparison needs the config's text. Being set is all that matters for the others."""
    base_name, _ = precedence.split_override(name)
    rule = RULES.get(base_name)
    return base_name in ENDPOINT_CONFIGS or (rule is not None and rule.is_worse is not _is_unset)


def find_harms(before: Values, after: Values) -> Iterator[Harm]:
    """Yield each change for the worse, whatever has caused it."""
    # A state file of 0.5.0 has only digests of these. `ConfigCheck` reports that they were not compared.
    kept_names = (node_listeners.PROTOCOLS, node_listeners.OF_CONTROLLERS, INTER_BROKER_LISTENER)
    before = {**before, **{name: after.get(name, "") for name in kept_names if not is_readable(before.get(name, ""))}}
    for name, rule in RULES.items():
        if rule.needs is not None and rule.needs not in before:
            continue
        for scope in list_judged_scopes(name, before, after):
            old_name, new_name = (_select_in_effect(values, name, rule) for values in (before, after))
            old = precedence.resolve_text(before, old_name, scope)
            new = precedence.resolve_text(after, new_name, scope)
            if old != new and _may_be_worse(rule, old, new):
                old_text = _describe_value(before, precedence.list_sources(old_name, scope))
                names = precedence.list_sources(new_name, scope)
                new_text = _describe_value(after, names)
                yield Harm(rule.kind, names, f"It {rule.kind}: it had {old_text}, and has {new_text}.")
    yield from _compare_endpoints(before, after)
    yield from _compare_client_access(before, after)


def _select_in_effect(values: Values, name: str, rule: HarmRule) -> str:
    """Return the config itself, or the floor of its rule if that is known to be larger."""
    if rule.floor is None:
        return name
    value, floor = (precedence.resolve_text(values, source) for source in (name, rule.floor))
    return rule.floor if value.isdecimal() and floor.isdecimal() and int(floor) > int(value) else name


def find_harm_kind(name: str, old: str, new: str) -> HarmKind | None:
    """Return what a node does once the value in effect for this config has changed so, if that is harmful."""
    base_name, _ = precedence.split_override(name)
    rule = RULES.get(base_name)
    return rule.kind if rule is not None and _may_be_worse(rule, old, new) else None


def list_judged_scopes(name: str, before: Values, after: Values) -> list[Scope]:
    """Return the scopes that use a config.

    A setting for TLS or SASL that the node does not use is judged as it is written, since the same template may
    configure nodes that do.
    """
    scopes = precedence.list_scopes(after, name) or [precedence.NODE]
    if not precedence.has_overrides(name):
        return scopes
    used_names = {source for scope in scopes for source in precedence.list_sources(name, scope)}
    unused = [other for other in {*before, *after} - used_names if other.endswith(f".{name}")]
    overrides = map(precedence.split_override, sorted(unused))
    return scopes + [scope for base_name, scope in overrides if base_name == name]


def _may_be_worse(rule: HarmRule, old: str, new: str) -> bool:
    """Apply a rule. A value that cannot be read is not taken for a harmless one."""
    if new == HIDDEN:
        # It may even be empty.
        return bool(old) or rule.is_worse is not _is_unset
    try:
        return rule.is_worse(old, new)
    except ValueError:
        return True


def _describe_value(values: Values, names: tuple[str, ...]) -> str:
    name = next((name for name in names if name in values), None)
    if name is None:
        return f"no {names[0]}"
    if not values[name]:
        return f"an empty {name}"
    return f"{name}={values[name]}" if is_readable(values[name]) else f"{name} set to a value that is not shown"


def _compare_endpoints(before: Values, after: Values) -> Iterator[Harm]:
    old_endpoints, new_endpoints = read_endpoints(before), read_endpoints(after)
    if not old_endpoints or new_endpoints is None:
        return

    address_names: tuple[str, ...] = (node_listeners.ADVERTISED,)
    if (
        node_listeners.ADVERTISED not in after
        or before.get(node_listeners.ADVERTISED) == after[node_listeners.ADVERTISED]
    ):
        address_names += (node_listeners.LISTENERS,)
    for name, old in old_endpoints.items():
        new = new_endpoints.get(name)
        # A listener that is gone altogether is a loss of ``listeners`` already.
        if new is None and name in node_listeners.addresses(after, node_listeners.LISTENERS):
            yield Harm(HarmKind.ADDRESS, address_names, f"It no longer advertises listener {name}.")
        elif new is not None and is_loopback(new.host) and not is_loopback(old.host) and not _is_bound_everywhere(new):
            text = f"Listener {name} advertises the loopback address {new.host}, in place of {old.host or 'its host'}."
            yield Harm(HarmKind.ADDRESS, address_names, text)

    protocol_names = (node_listeners.PROTOCOLS, node_listeners.LISTENERS)
    had_plaintext = any(old.security_protocol == SecurityProtocol.PLAINTEXT for old in old_endpoints.values())
    for name, new in new_endpoints.items():
        if new.security_protocol in SASL_PROTOCOLS:
            old_protocol = old_endpoints[name].security_protocol if name in old_endpoints else None
            if old_protocol in SASL_PROTOCOLS or not had_plaintext:
                yield from _compare_mechanisms(name, before, after, had_sasl=old_protocol in SASL_PROTOCOLS)
        if name in old_endpoints:
            yield from _compare_protocols(f"Listener {name}", protocol_names, old_endpoints[name], new, after)
        elif new.security_protocol == SecurityProtocol.PLAINTEXT and not had_plaintext:
            yield Harm(
                HarmKind.SECURITY, protocol_names, f"It {HarmKind.SECURITY}: listener {name} is new, and PLAINTEXT."
            )

    old_peer = old_endpoints.get(precedence.name_inter_broker_listener(before))
    new_peer = new_endpoints.get(precedence.name_inter_broker_listener(after))
    if old_peer is not None and new_peer is not None and old_peer.name != new_peer.name:
        peer_names = (INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL)
        yield from _compare_protocols("The inter-broker listener", peer_names, old_peer, new_peer, after)


def _is_bound_everywhere(endpoint: Endpoint) -> bool:
    """Return whether a controller listens on all interfaces. Kafka then advertises another host than that."""
    return endpoint.host in ("0.0.0.0", "::")


def _compare_protocols(
    subject: str, names: tuple[str, ...], old: Endpoint, new: Endpoint, after: Values
) -> Iterator[Harm]:
    loses_encryption = old.security_protocol in TLS_PROTOCOLS and new.security_protocol not in TLS_PROTOCOLS
    loses_sasl = old.security_protocol in SASL_PROTOCOLS and new.security_protocol not in SASL_PROTOCOLS
    client_auth = precedence.resolve_text(after, CLIENT_AUTH, Scope(new.name))
    has_mutual_tls = new.security_protocol in TLS_PROTOCOLS and client_auth.lower() == "required"
    if loses_encryption or (loses_sasl and not has_mutual_tls):
        old_name, new_name = (SecurityProtocol(endpoint.security_protocol).name for endpoint in (old, new))
        yield Harm(HarmKind.SECURITY, names, f"{subject} {HarmKind.SECURITY}: it was {old_name}, and is {new_name}.")


def _compare_mechanisms(listener: str, before: Values, after: Values, *, had_sasl: bool) -> Iterator[Harm]:
    """PLAIN is weaker than other mechanisms. Without a handler, OAUTHBEARER even accepts tokens without a signature."""
    if had_sasl and not _are_mechanisms_known(before, listener):
        return
    old, new = (set(precedence.list_mechanisms(values, listener)) for values in (before, after))
    has_handler = precedence.resolve_text(after, SERVER_HANDLER, Scope(listener, OAUTHBEARER))
    weak = set() if has_handler else {OAUTHBEARER}
    names = precedence.list_sources(MECHANISMS, Scope(listener))
    if had_sasl:
        weak = (weak | {"PLAIN"}) - old
    else:
        names += (node_listeners.PROTOCOLS, node_listeners.LISTENERS)
    for mechanism in sorted(weak & new):
        yield Harm(HarmKind.SECURITY, names, f"Listener {listener} {HarmKind.SECURITY}: it now accepts {mechanism}.")


def _are_mechanisms_known(values: Values, listener: str) -> bool:
    return is_readable(precedence.resolve_text(values, MECHANISMS, Scope(listener)))


def _compare_client_access(before: Values, after: Values) -> Iterator[Harm]:
    """A client is configured for one protocol and one mechanism, so even a more secure one cuts it off."""
    kind = HarmKind.ADDRESS
    old_protocols, new_protocols = precedence.map_protocols(before), precedence.map_protocols(after)
    kept_listeners = set(precedence.list_listener_names(before)).intersection(precedence.list_listener_names(after))
    for listener in sorted(kept_listeners):
        old, new = old_protocols[listener], new_protocols[listener]
        if old != new:
            text = f"Listener {listener} {kind}: it was {old}, and is {new}."
            yield Harm(kind, (node_listeners.PROTOCOLS,), text, listener)
        if "SASL" not in old or "SASL" not in new or not _are_mechanisms_known(before, listener):
            continue
        offered = precedence.list_mechanisms(after, listener)
        if lost := [name for name in precedence.list_mechanisms(before, listener) if name not in offered]:
            text = f"Listener {listener} {kind}: it no longer offers {', '.join(lost)}."
            yield Harm(kind, precedence.list_sources(MECHANISMS, Scope(listener)), text, listener)
