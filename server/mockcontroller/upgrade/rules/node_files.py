"""Rules about edits to a node's file that change its place in the cluster at its next start."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.client.node_configs import PROCESS_ROLES, STATIC_VOTERS
from kafkaproto.config import node_listeners
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.findings import Finding, Severity, report_unknown, report_unknown_setting, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import (
    BOOTSTRAP_SERVERS,
    read_bootstrap_servers,
    read_setting,
    read_voter_list,
)
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_ESSENTIAL = (PROCESS_ROLES, node_listeners.LISTENERS, node_listeners.OF_CONTROLLERS)
_OMITTED = Unknown("the running node has it, but its file does not; pass the whole file")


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
            omitted = [name for name in _ESSENTIAL if name in running and name not in written]
            yield from (report_unknown(f"the {name}", _OMITTED, member.node_id) for name in omitted)
        text = read_setting(written, PROCESS_ROLES)
        if isinstance(text, Unknown):
            yield report_unknown_setting(PROCESS_ROLES, text, member)
            continue
        # A broker in ZooKeeper mode has no roles.
        roles = node_listeners.split_list(text)
        for name, is_needed in (("controller", member.is_voter), ("broker", member.broker is not None)):
            if roles and is_needed and name not in roles:
                yield _report_edit(situation, member, f"lacks the role {name} in {PROCESS_ROLES}")


@rule(source="KIP-595, KIP-853; measured on 3.9.1 and 4.0.2")
def files_keep_static_voters(situation: Situation) -> Iterator[Finding]:
    """A static quorum is what each node lists. One that omits a voter counts another majority."""
    if situation.is_dynamic:
        return
    needed_ids = {voter.node_id for voter in situation.voting_members if not voter.is_down} & situation.voters.keys()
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
        yield _report_edit(situation, member, f"has {BOOTSTRAP_SERVERS}, but a static quorum needs {STATIC_VOTERS}")
    elif member.config.current != member.config.next:
        yield report_unknown(f"the {STATIC_VOTERS}", _OMITTED, member.node_id)
    else:
        unset = Unknown("it is not in the file", inherent=True)
        yield report_unknown(f"the {STATIC_VOTERS}", unset, member.node_id, hazard_depends=False)
