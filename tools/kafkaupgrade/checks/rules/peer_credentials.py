"""The rule about the SCRAM credentials with which nodes authenticate to each other.

Open connections outlive their credential, so the cluster looks healthy until a restart moves a leader.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from functools import cache, partial
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.peer_connections import (
    Channel,
    PeerConnection,
    derive_effective_configs,
    is_in_use,
    iter_channels,
    read_connection,
    uses_stored_credentials,
)
from kafkaupgrade.facts.scram_users import ScramUsers
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


class _Defect(NamedTuple):
    """A connection that cannot authenticate. ``user`` is ``None`` if it is unknown, and no user could."""

    listener: str
    mechanism: str
    user: str | None
    has_other_password: bool = False


@rule(source="KIP-900; measured on 3.9.2 and 4.4.0")
def nodes_can_authenticate(situation: Situation) -> Iterator[Finding]:
    """Open connections hide a deleted or changed SCRAM credential. After a stop, followers cannot reach new leaders."""
    log = situation.facts.log
    if isinstance(log, Unknown):
        # A plan reports the unread log itself, and a gate must work without the permission to read it.
        return
    for channel, clients, servers in iter_channels(list(situation.members.values())):
        if situation.is_gate and not any(_is_stopped_while_up(situation, client) for client in clients):
            # The stop makes no node open a connection on this channel.
            continue
        yield from _check_channel(situation, log.scram_users, channel, clients, servers)


def _is_stopped_while_up(situation: Situation, member: Member) -> bool:
    return member.node_id in situation.stopped_ids and not member.is_down


def _check_channel(
    situation: Situation, users: ScramUsers, channel: Channel, clients: list[Member], servers: list[Member]
) -> Iterator[Finding]:
    """Yield a finding for each distinct defect. It only warns if a restart may be its repair."""
    facts = situation.facts
    # Nearly all nodes connect in the same way, and comparing a password is slow by design.
    find_defect = cache(partial(_find_defect, users, servers))
    lasting: dict[_Defect, list[int]] = defaultdict(list)
    until_restart: dict[_Defect, list[int]] = defaultdict(list)
    unchecked: dict[Unknown, list[int]] = defaultdict(list)
    for client in clients:
        node_id = client.node_id
        written = read_connection(derive_effective_configs(facts, node_id, client.config.next), channel)
        running = read_connection(derive_effective_configs(facts, node_id, client.config.current), channel)
        defect = next_defect = find_defect(written)
        if defect is None and _switches_mechanism(running, written):
            defect = find_defect(running)
        if isinstance(defect, Unknown):
            unchecked[defect].append(node_id)
        if not isinstance(defect, _Defect):
            continue
        # A node that is being stopped may get a corrected file, and no other node depends on its credential.
        is_lasting = next_defect is not None and node_id not in situation.stopped_ids
        (lasting if is_lasting else until_restart)[defect].append(node_id)

    for unknown, node_ids in unchecked.items():
        yield report_unknown("the SCRAM password", unknown, *node_ids)
    is_lone = channel is Channel.INTER_BROKER and len(servers) == 1
    is_needed = is_in_use(facts, channel, servers)
    for defect, node_ids in lasting.items():
        yield _report(situation, defect, node_ids + until_restart.pop(defect, []), blocks=is_needed, is_lone=is_lone)
    for defect, node_ids in until_restart.items():
        yield _report(situation, defect, node_ids, blocks=False, is_lone=is_lone)


def _switches_mechanism(running: PeerConnection | Unknown, written: PeerConnection | Unknown) -> bool:
    if isinstance(running, Unknown):
        return False
    return isinstance(written, Unknown) or written.mechanism != running.mechanism


def _find_defect(
    users: ScramUsers, servers: list[Member], connection: PeerConnection | Unknown
) -> _Defect | Unknown | None:
    """Return why the servers are certain to reject the connection, or ``None``.

    The result is an `Unknown` if the password cannot be compared.
    """
    if isinstance(connection, Unknown):
        return None
    if not any(uses_stored_credentials(server.config.next, connection) for server in servers):
        return None

    mechanism = connection.mechanism
    credential = connection.credential
    if isinstance(credential, Unknown):
        return None if users.has_any(mechanism) else _Defect(connection.listener, mechanism, user=None)
    if not users.has(credential.user, mechanism):
        return _Defect(connection.listener, mechanism, credential.user)
    is_accepted = users.accepts(credential.user, mechanism, credential.password)
    if isinstance(is_accepted, Unknown):
        return is_accepted
    return None if is_accepted else _Defect(connection.listener, mechanism, credential.user, has_other_password=True)


def _report(situation: Situation, defect: _Defect, node_ids: list[int], *, blocks: bool, is_lone: bool) -> Finding:
    sorted_ids = tuple(sorted(node_ids))
    if defect.user is None:
        cause = f"no user has a {defect.mechanism} credential"
    elif defect.has_other_password:
        cause = f"the {defect.mechanism} credential of user {defect.user} does not match the file's password"
    else:
        cause = f"user {defect.user} has no {defect.mechanism} credential"
    text = f"New connections of {format_names('node', sorted_ids)} to listener {defect.listener} fail, since {cause}."
    if is_lone:
        text += " A single broker connects to itself for transactions and share groups."

    remedy = "before any node stops, set this command's variables to the credential that the nodes run with"
    if defect.user is not None:
        remedy = f"correct the file if it is outdated; otherwise, {remedy}"
    if defect.has_other_password:
        remedy += ". That locks out any client that uses the stored password"
    command = remedies.set_scram_credential(defect.user, defect.mechanism, situation.connection)
    severity = Severity.HAZARD if blocks else Severity.WARNING
    advice = Advice.of(remedy, command)
    return Finding(severity, text, advice, node_ids=sorted_ids, needs_operator=blocks, is_lasting=blocks)
