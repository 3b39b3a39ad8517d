"""Finds the nodes whose files move them to a controller listener that the voters do not have yet.

A node connects to the voters through the first of its ``controller.listener.names``, and looks up the leader's address
by that name. ``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.config.node_listeners import OF_CONTROLLERS, split_list
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_advertised_address, read_listener_name, read_setting
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


def report_early_moves(situation: Situation) -> Iterator[Finding]:
    """Yield a finding for each listener that nodes would use before every voter has it."""
    if len(situation.members) == 1:
        # The only node connects to no other.
        return
    ids_by_name: dict[str, list[int]] = {}
    for member in situation.members.values():
        name = _find_new_listener(situation, member)
        if name is not None:
            ids_by_name.setdefault(name, []).append(member.node_id)

    address_setting = QUORUM_BOOTSTRAP_SERVERS if situation.is_dynamic else STATIC_VOTERS
    for name, node_ids in ids_by_name.items():
        lacking_ids = [voter.node_id for voter in situation.voting_members if _lacks_listener(situation, voter, name)]
        if not lacking_ids:
            continue
        text = (
            f"The next start of {format_names('node', node_ids)} uses the controller listener {name}, which is "
            f"missing on {format_names('voter', lacking_ids)}. Such a node cannot rejoin the quorum."
        )
        advice = Advice.of(
            f"restore the listeners, and move in two rolling restarts. In the first, add {name} on every node, after "
            f"the present entry of {OF_CONTROLLERS}. In the second, put it first, and give {address_setting} its "
            "addresses: see docs/guides/upgrades/voters.md#move-the-controllers-to-a-new-listener"
        )
        yield Finding(Severity.HAZARD, text, advice, node_ids=tuple(node_ids), needs_operator=True)


def list_listener_names(properties: Properties | Unknown) -> list[str]:
    """Return the names of all controller listeners. There are none if they are unknown."""
    text = read_setting(properties, OF_CONTROLLERS)
    return [] if isinstance(text, Unknown) else split_list(text.upper())


def _find_new_listener(situation: Situation, member: Member) -> str | None:
    """Return the listener through which a node connects after its next start, unless it is known to use that now."""
    config = member.config
    name = read_listener_name(config.next)
    if isinstance(name, Unknown) or (not config.is_from_file and read_listener_name(config.current) == name):
        return None
    if situation.is_dynamic:
        return name
    # A static list has no names of listeners, so a new name alone is no evidence of a new address.
    is_moved = read_advertised_address(config.current) != read_advertised_address(config.next)
    return name if member.is_voter and is_moved else None


def _lacks_listener(situation: Situation, member: Member, name: str) -> bool:
    """Return whether a voter is known to lack this listener, in the voter set or else in its running configs."""
    if situation.is_dynamic and member.node_id in situation.voters:
        names = [listener.upper() for listener, _, _ in situation.voters[member.node_id].endpoints]
    else:
        names = list_listener_names(member.config.current)
    return bool(names) and name not in names
