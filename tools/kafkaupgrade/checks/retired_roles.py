"""Recognizes a combined node that gives up one of its roles, and advises on the rest of that change."""

from __future__ import annotations

from kafkaproto.common.constants import AUTO_JOIN, PROCESS_ROLES, STATIC_VOTERS
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.blockers import advise_unregistering
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.departures import advise_on_departure
from kafkaupgrade.checks.notes.auto_join import may_join
from kafkaupgrade.facts.members import Member, find_release
from kafkaupgrade.facts.node_settings import is_controller_only, read_roles
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_TAKES_STOP = "Retiring that voter involves a stop."


def has_retired_broker(member: Member) -> bool:
    """Return whether the node is known to have started without the broker role that it is registered with."""
    if member.broker is None:
        return False
    if is_controller_only(member.config):
        return True
    return read_roles(member.config.current) == {"controller"} and _has_newer_controller(member)


def may_have_retired_broker(member: Member) -> bool:
    """Return whether the node's roles or registrations suggest that its broker is retired, and not just down."""
    if has_retired_broker(member):
        return True
    if member.controller is None or member.broker is None or member.broker.running is not False:
        return False
    roles = read_roles(member.config.current)
    return "broker" not in roles if roles else _has_newer_controller(member)


def _has_newer_controller(member: Member) -> bool:
    """Return whether the broker is down, and has never registered with the binaries that the controller has."""
    if member.controller is None or member.broker is None or member.broker.running is not False:
        return False
    controller_release = find_release(member.controller.ranges)
    broker_release = find_release(member.broker.ranges)
    if isinstance(controller_release, Unknown) or isinstance(broker_release, Unknown):
        return False
    return not is_since(broker_release, controller_release)


def advise_on_retired_broker(situation: Situation, member: Member) -> Advice:
    """Offer to unregister the node's broker. Unless that is known to be retired, offer to keep it too."""
    text = "if that broker is retired, reassign its replicas and remove its registration"
    if not has_retired_broker(member):
        text = f"to keep the broker, start the node with that role in {PROCESS_ROLES}; {text}"
    may_hold_only_copy = situation.may_hold_only_copy(member.node_id)
    return advise_unregistering(text, member.node_id, situation.connection, may_hold_only_copy=may_hold_only_copy)


def advise_on_retiring_controller(situation: Situation, member: Member) -> Advice | None:
    """Give the order in which a voter becomes a plain broker, or return ``None`` if the quorum's state is unknown.

    Only a voter that is down gets the command for its removal, because scripts run the commands of a report.
    """
    quorum = situation.facts.quorum
    node_id = member.node_id
    if quorum.has_leader is False or isinstance(quorum.is_dynamic, Unknown) or isinstance(quorum.voters, Unknown):
        return None

    if not quorum.is_dynamic:
        action = f"restart node {node_id} as a broker without its id in {STATIC_VOTERS}, and plan with --gone {node_id}"
        return Advice.of(f"{_TAKES_STOP} {advise_on_departure(situation, [node_id], action)}")

    # A broker does not start with auto-join, and exits for as long as its id and directory are those of a voter.
    start = f"start the node as a broker without {AUTO_JOIN}" if may_join(member) else "start the node as a broker"
    steps = f"remove the voter with kafka-metadata-quorum remove-controller, {start}, and plan with --gone {node_id}"
    if member.is_down:
        removal = remedies.remove_controller(situation.voters[node_id], situation.connection)
        return Advice.of(f"To retire its controller, {steps}", removal)
    action = f"stop the node, {steps}"
    if may_join(member):
        action += ". With auto-join, a removed voter that still runs joins again"
    return Advice.of(f"{_TAKES_STOP} {advise_on_departure(situation, [node_id], action)}")
