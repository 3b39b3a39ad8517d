"""Says how far the run's own credentials verify a listener, and offers a ``--verify`` for the other clients."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Sequence
from functools import partial

import trio

from kafkaproto.common.command_options import CONNECT_TO
from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.common.wording import format_names
from kafkaproto.config.precedence import name_inter_broker_listener
from kafkaproto.kraft.diagnosis.remedies import run_gate
from kafkaproto.protocol.address_spelling import normalize_address
from kafkaproto.protocol.addresses import AddressMap
from kafkaupgrade.facts.endpoints import SASL_PROTOCOLS, list_described_values
from kafkaupgrade.facts.gate_terms import ONLY_LISTENER
from kafkaupgrade.facts.listeners import Listener, list_listeners
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult, probe_listeners
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.coverage import Coverage, Limit
from kafkaupgrade.text.document import Item, Section

_MAX_BROKERS_AT_ONCE = 16
"""Keeps the sockets below the usual limits of open files."""
_DOWN = "it cannot be tried while the node is down"


def explain_silence(result: ProbeResult) -> str:
    """Return why a listener has responded to no request."""
    if ListenerStage.CONNECTION not in result.passed:
        return "it is out of reach from here, without a --connect-to"
    if not result.asks_for_certificate:
        return "it only accepts a connection"
    if ListenerStage.CLIENT_CERTIFICATE in result.stages:
        return "it does not accept the run's certificate"
    return "it asks for a certificate, and the run has none"


def note_authentication(context: RunContext, member: Member, result: ProbeResult, coverage: Coverage) -> None:
    """Note whose authentication is verified at a listener that has responded."""
    name = result.listener.name
    if reason := _explain_unverified(context, member, result):
        coverage.add_gap(f"the authentication at listener {name}", reason)
    elif result.listener.protocol in SASL_PROTOCOLS:
        coverage.add_gap(f"other clients' credentials at listener {name}", Limit.CREDENTIALS.reason)
    if ListenerStage.CLIENT_CERTIFICATE in result.passed:
        issuer = "the run's issuer" if result.client_issuer is None else f'issuer "{result.client_issuer}"'
        coverage.add(f"client certificates, but only of {issuer}")
        coverage.add_gap(f"certificates of other issuers at listener {name}", Limit.CREDENTIALS.reason)


def _explain_unverified(context: RunContext, member: Member, result: ProbeResult) -> str | None:
    """Return why the run has not authenticated at a listener that asks for that."""
    lacks_certificate = result.asks_for_certificate and ListenerStage.CLIENT_CERTIFICATE not in result.passed
    if lacks_certificate or not result.has_responded:
        return explain_silence(result)
    if result.listener.protocol in SASL_PROTOCOLS and not _is_used_by_run(context, member, result.listener):
        return "the run has no SASL credentials for it"
    return None


def _is_used_by_run(context: RunContext, member: Member, listener: Listener) -> bool:
    """Return whether the inspection has reached the node through this listener."""
    role = member.broker if listener.is_for_brokers else member.controller
    config = context.inputs.for_brokers if listener.is_for_brokers else context.inputs.for_controllers
    if role is None or role.address is None or config.security_protocol != listener.protocol:
        return False
    routes = AddressMap.parse(config.connect_to)
    if normalize_address(*routes.to_local(role.address)) == normalize_address(*routes.to_local(listener.address)):
        return True
    # The operator may have given another name of the host.
    of_role = [
        other for other in list_listeners(member, ()).values() if other.is_for_brokers == listener.is_for_brokers
    ]
    return [other.name for other in of_role if other.protocol == listener.protocol] == [listener.name]


async def offer_operator_check(context: RunContext, situation: Situation, node_ids: Sequence[int]) -> None:
    """Name each client listener of these nodes that could reject its clients unnoticed, with a ``--verify`` for it."""
    reasons = await _find_unverified(context, situation, [situation.members[node_id] for node_id in node_ids])
    if not reasons:
        return

    command = _format_check(situation, reasons)
    subject = format_names("listener", reasons)
    message = f"Warning: a restart could lock out the clients of {subject} without stopping this run."
    offer = "Put a client's properties into each file that this option names, and add it before --:"
    sections = [
        Section(
            "Their authentication cannot be verified", [Item(f"{name}: {reason}.") for name, reason in reasons.items()]
        ),
        Section(
            "To verify it",
            [Item(offer, [shlex.join(["--verify", command])]), *_offer_routes(context, situation, reasons)],
        ),
    ]
    fields = {"unverifiedListeners": list(reasons), "verify": command}
    context.publish(Event(EventKind.NOTICE, message, fields=fields, sections=sections))


async def _find_unverified(context: RunContext, situation: Situation, members: Sequence[Member]) -> dict[str, str]:
    """Return the first reason for each such listener. Brokers may differ, as during a rotation of a CA."""
    running = [member for member in members if not member.has_down_role]
    limiter = trio.CapacityLimiter(_MAX_BROKERS_AT_ONCE)
    with context.clock.wait("Trying the brokers' listeners."):
        reasons_of_members = await run_for_each(partial(_explain_listeners, context, limiter), running)
    reasons: dict[str, str] = {}
    for member, own_reasons in zip(running, reasons_of_members, strict=True):
        for name, reason in own_reasons.items():
            reasons.setdefault(name, f"on node {member.node_id}, {reason}")

    # A broker that is down does not show which of its listeners is for its peers.
    peer = next((member for member in situation.broker_members if list_described_values(member)), None)
    for member in members:
        if member.has_down_role:
            for listener in _list_secured_client_listeners(member, peer or member):
                reasons.setdefault(listener.name, f"on node {member.node_id}, {_DOWN}")
    return reasons


async def _explain_listeners(context: RunContext, limiter: trio.CapacityLimiter, member: Member) -> dict[str, str]:
    """Return why the authentication cannot be verified, for each such listener of a running broker."""
    async with limiter:
        results = await probe_listeners(context.inputs, _list_secured_client_listeners(member, member))
    reasons = {}
    for name, result in results.items():
        if reason := _explain_unverified(context, member, result) or _explain_other_clients(result):
            reasons[name] = reason
    return reasons


def _list_secured_client_listeners(member: Member, config_source: Member) -> list[Listener]:
    """Leave out the inter-broker listener unless it is the only one, since the followers authenticate there."""
    listeners = [listener for listener in list_listeners(member, ()).values() if listener.is_for_brokers]
    if len(listeners) > 1:
        peer_name = name_inter_broker_listener(list_described_values(config_source))
        listeners = [listener for listener in listeners if listener.name != peer_name]
    return [listener for listener in listeners if listener.protocol != SecurityProtocol.PLAINTEXT]


def _explain_other_clients(result: ProbeResult) -> str | None:
    """Return how other clients may authenticate at a listener that accepts the run."""
    if len(result.authorities) > 1:
        return f"it trusts {len(result.authorities)} CAs, and the run's certificate proves only one"
    if result.mechanisms is not None and len(result.mechanisms) > 1:
        return f"it offers {', '.join(result.mechanisms)}, and the run uses only one of those"
    return None


def _offer_routes(context: RunContext, situation: Situation, names: Collection[str]) -> list[Item]:
    """Name the addresses to which the check would send no credentials, before it fails there after a restart."""
    routes = AddressMap.parse(context.inputs.config.connect_to)
    options = []
    for member in situation.broker_members:
        for listener in list_listeners(member, ()).values():
            is_doubtful = listener.protocol in SASL_PROTOCOLS and listener.port_owner is not None
            if listener.name in names and is_doubtful and listener.address not in routes:
                options += [CONNECT_TO, f"{listener.address}={listener.address}"]
    text = "Another listener binds the ports of these addresses. If a router maps them, add this to the check:"
    return [Item(text, [shlex.join(options)])] if options else []


def _format_check(situation: Situation, names: Collection[str]) -> str:
    # The run's own file is often client.properties, which would prove nothing more.
    options = [option for name in names for option in (ONLY_LISTENER, f"{name}={name.lower()}-app.properties")]
    # Quotes around the placeholder would have to be escaped within those of --verify.
    return f"{run_gate('health', options, situation.facts.connection)} --node-id {{node_id}}"
