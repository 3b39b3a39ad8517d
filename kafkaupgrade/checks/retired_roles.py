"""Recognizes a combined node that now runs only as a controller, and has left its broker's registration behind."""

from __future__ import annotations

from kafkaproto.constants import PROCESS_ROLES
from kafkaproto.protocol.releases import is_since
from kafkaupgrade.checks.blockers import advise_unregistering
from kafkaupgrade.facts.members import Member, find_release
from kafkaupgrade.facts.node_settings import is_controller_only, read_roles
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.advice import Advice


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
