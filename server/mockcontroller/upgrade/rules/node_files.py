"""Rules about edits to a node's file that change its place in the cluster at its next start."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.config import node_listeners
from kafkaproto.config.node_rules.endpoints import INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL
from kafkaproto.constants import PROCESS_ROLES, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.facts import Properties
from mockcontroller.upgrade.findings import Finding, Severity, report_unknown, report_unknown_setting, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import (
    read_bootstrap_servers,
    read_bound_address,
    read_setting,
    read_voter_list,
)
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_ESSENTIAL = (PROCESS_ROLES, node_listeners.LISTENERS, node_listeners.OF_CONTROLLERS)
_OMITTED = Unknown("the running node has it, but its file does not; pass the whole file")
_PLACEMENT = (
    "log.dirs",
    "log.dir",
    "metadata.log.dir",
    node_listeners.LISTENERS,
    node_listeners.OF_CONTROLLERS,
    node_listeners.PROTOCOLS,
)
"""The settings that say where a node's data is, and how its peers connect to it."""
_BROKER_PLACEMENT = (*_PLACEMENT, INTER_BROKER_LISTENER, INTER_BROKER_PROTOCOL)
_EDITED = Unknown("its file differs from what it runs with; apply that change in a restart of its own")


def _report_edit(situation: Situation, member: Member, text: str) -> Finding:
    severity = Severity.BLOCKER if situation.is_outdated(member) else Severity.HAZARD
    text = f"The config of node {member.node_id} {text}."
    advice = Advice.of("correct it before that node restarts")
    return Finding(severity, text, advice, node_ids=(member.node_id,), needs_operator=True)


@rule(source="KIP-631")
def files_keep_roles(situation: Situation) -> Iterator[Finding]:
    """A node that starts without one of its roles never rejoins as that voter or broker."""
    for member in situation.members.values():
        running, written = member.config.current, member.config.next
        if isinstance(written, Unknown):
            continue
        if not isinstance(running, Unknown):
            for subject in _list_omitted(member, running, written):
                yield report_unknown(subject, _OMITTED, member.node_id)
        text = read_setting(written, PROCESS_ROLES)
        if isinstance(text, Unknown):
            yield report_unknown_setting(PROCESS_ROLES, text, member)
            continue
        # A broker in ZooKeeper mode has no roles.
        roles = node_listeners.split_list(text)
        if roles and member.is_voter and "controller" not in roles:
            yield _report_edit(situation, member, f"lacks the role controller in {PROCESS_ROLES}")
        if roles and member.broker is not None and "broker" not in roles:
            yield _report_missing_broker(situation, member)


def _list_omitted(member: Member, running: Properties, written: Properties) -> list[str]:
    """What the node runs with and cannot start without, but its file lacks."""
    omitted = [f"the {name}" for name in _ESSENTIAL if _is_set(running, name) and not _is_set(written, name)]
    ways_to_voters = (STATIC_VOTERS, QUORUM_BOOTSTRAP_SERVERS)
    if any(_is_set(running, name) for name in ways_to_voters) and not any(
        _is_set(written, name) for name in ways_to_voters
    ):
        omitted.append("the addresses of the voters")
    if member.controller is None or omitted or isinstance(read_bound_address(running), Unknown):
        return omitted
    bound = read_bound_address(written)
    # A placeholder hides the listener, and is reported as such.
    if isinstance(bound, Unknown) and bound not in written.values():
        omitted.append("the controller listener")
    return omitted


def _is_set(properties: Properties, name: str) -> bool:
    return properties.get(name, "") != ""


def _report_missing_broker(situation: Situation, member: Member) -> Finding:
    running = read_setting(member.config.current, PROCESS_ROLES)
    if member.config.is_from_file or isinstance(running, Unknown) or "broker" in node_listeners.split_list(running):
        return _report_edit(situation, member, f"lacks the role broker in {PROCESS_ROLES}")
    text = (
        f"Node {member.node_id} runs without the role broker, but is still registered as one. No restart changes that."
    )
    command = remedies.unregister_broker(member.node_id, situation.connection)
    advice = Advice.of("if that broker is retired, reassign its replicas and unregister it", command)
    # The plan ends at this finding, so none of an upgrade's steps would be checked.
    is_upgrade = any(situation.raises(update.feature) for update in situation.goal.updates)
    severity = Severity.HAZARD if is_upgrade else Severity.WARNING
    return Finding(severity, text, advice, node_ids=(member.node_id,), needs_operator=True)


@rule(source="KIP-595, KIP-853; measured on 3.9.1 and 4.0.2")
def files_keep_static_voters(situation: Situation) -> Iterator[Finding]:
    """A static quorum is what each node lists. One that omits a voter counts another majority."""
    if situation.is_dynamic:
        return
    needed_ids = {voter.node_id for voter in situation.voting_members} & situation.voters.keys()
    for member in situation.members.values():
        listed = read_voter_list(member.config.next)
        # A controller that only observes needs no list.
        if isinstance(listed, Unknown) or not (member.is_voter or member.broker is not None):
            continue
        if not listed:
            yield from _check_missing_list(situation, member)
            continue
        own_id = {member.node_id} & situation.voters.keys() if member.is_voter else set()
        running = read_voter_list(member.config.current)
        expected_ids = needed_ids | own_id
        if not isinstance(running, Unknown) and not member.config.is_from_file:
            # What the node already runs without is no effect of its restart, and has its own warning.
            expected_ids &= running.keys()
        missing = sorted(expected_ids - listed.keys())
        if missing:
            yield _report_edit(situation, member, f"lacks {format_names('voter', missing)} in {STATIC_VOTERS}")
        if isinstance(running, Unknown):
            continue
        moved = [
            voter_id
            for voter_id in needed_ids & listed.keys() & running.keys()
            if listed[voter_id] != running[voter_id]
        ]
        if moved:
            reason = f"the file has other addresses for {format_names('voter', sorted(moved))} than the running node"
            yield report_unknown(f"the {STATIC_VOTERS}", Unknown(reason), member.node_id)


def _check_missing_list(situation: Situation, member: Member) -> Iterator[Finding]:
    if read_bootstrap_servers(member.config.next) != ():
        yield _report_edit(
            situation, member, f"has {QUORUM_BOOTSTRAP_SERVERS}, but a static quorum needs {STATIC_VOTERS}"
        )
    elif member.config.current != member.config.next:
        yield report_unknown(f"the {STATIC_VOTERS}", _OMITTED, member.node_id)
    else:
        unset = Unknown("it is not in the file", inherent=True)
        yield report_unknown(f"the {STATIC_VOTERS}", unset, member.node_id, hazard_depends=False)


@rule(source="KIP-631, KIP-853")
def files_keep_directories_and_listeners(situation: Situation) -> Iterator[Finding]:
    """Only a restart shows whether a node finds its data in other directories, and is reached at other listeners."""
    for member in situation.members.values():
        for name in _PLACEMENT if member.broker is None else _BROKER_PLACEMENT:
            running, written = (read_setting(config, name) for config in (member.config.current, member.config.next))
            if isinstance(running, Unknown) or isinstance(written, Unknown):
                continue
            if node_listeners.split_list(running) != node_listeners.split_list(written):
                yield report_unknown(f"the {name}", _EDITED, member.node_id)
