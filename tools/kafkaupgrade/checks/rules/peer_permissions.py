"""The rule about files whose authorizer may deny the requests of the other nodes.

A rolling restart does not contain such an edit: a node exits once a voter denies one of its Raft requests.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.builtin_plugins import PLUGINS
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.peer_authorization import (
    AUTHORIZER,
    SUPER_USERS,
    Access,
    AuthorizerSettings,
    ClusterAcls,
    iter_restrictions,
)
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_setting
from kafkaupgrade.facts.peer_connections import (
    Channel,
    PeerConnection,
    derive_effective_configs,
    find_principal,
    is_in_use,
    iter_channels,
    read_connection,
    read_mapping,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


class _Server(NamedTuple):
    """The configs of a node that accepts connections, and what its file does to its authorizer."""

    running: Properties
    written: Properties
    authorizer: AuthorizerSettings
    restricted_names: list[str]


@dataclass(frozen=True)
class _Lockout:
    """A file denies a principal of the nodes. The principal is ``None`` if it is unknown, and all are denied."""

    principal: str | None


@dataclass(frozen=True)
class _Unverified:
    """A file turns on an authorizer, and it is unknown whom that allows, or whom the nodes connect as."""

    reason: str


@dataclass(frozen=True)
class _Doubt:
    """A file changes these settings, and the effect on the nodes is unknown."""

    settings: str
    reason: str


@dataclass(frozen=True)
class _LateAccess:
    """A voter's file newly leaves this principal to the ACLs, which a voter can load only while there is a leader."""

    principal: str


_Verdict = _Lockout | _Unverified | _Doubt | _LateAccess


@rule(source="KIP-801; measured on 3.9.2 and 4.4.0")
def files_keep_nodes_authorized(situation: Situation) -> Iterator[Finding]:
    """Nodes need CLUSTER_ACTION from each other. One restart with a file that denies it can make voters exit."""
    members = list(situation.members.values())
    if not any(map(_may_change_authorizer, members)):
        return

    acls = ClusterAcls(situation.facts.log)
    server_ids: dict[_Verdict, set[int]] = defaultdict(set)
    for channel, clients, servers in iter_channels(members):
        if not is_in_use(situation.facts, channel, servers):
            continue
        # Nearly all nodes connect in the same way, so each server is compared with few connections.
        connections = dict.fromkeys(_read_next_connection(situation, client, channel) for client in clients)
        has_other_voters = channel is Channel.CONTROLLER and len(servers) > 1
        for member in filter(_may_change_authorizer, servers):
            server = _read_server(situation, member)
            for connection in connections:
                verdict = _judge(acls, server, connection, has_other_voters=has_other_voters)
                if verdict is not None:
                    server_ids[verdict].add(member.node_id)

    for verdict, node_ids in server_ids.items():
        if not situation.is_gate:
            yield _report(situation, verdict, tuple(sorted(node_ids)))
        # A gate has no way to accept a doubt, so it stops only a node whose own file is certain to do harm.
        elif isinstance(verdict, _Lockout) and (stopped_ids := node_ids & situation.stopped_ids):
            yield replace(_report(situation, verdict, tuple(sorted(stopped_ids))), is_lasting=True)


def _may_change_authorizer(member: Member) -> bool:
    """Return whether the node's file has an authorizer, and is not known to equal what the node runs with."""
    config = member.config
    if isinstance(config.next, Unknown) or AuthorizerSettings.read(config.next).class_name == "":
        return False
    settings = AuthorizerSettings.read(config.next)
    is_for_zookeeper = settings.is_custom and settings.class_name in PLUGINS
    if is_for_zookeeper and settings.class_name != read_setting(config.current, AUTHORIZER):
        # configured_classes_can_load blocks a new one.
        return False
    return config.is_from_file or config.next != config.current


def _read_next_connection(situation: Situation, client: Member, channel: Channel) -> PeerConnection | Unknown:
    return read_connection(derive_effective_configs(situation.facts, client.node_id, client.config.next), channel)


def _read_server(situation: Situation, member: Member) -> _Server:
    running = derive_effective_configs(situation.facts, member.node_id, member.config.current)
    written = derive_effective_configs(situation.facts, member.node_id, member.config.next)
    assert not isinstance(written, Unknown)
    if isinstance(running, Unknown):
        running = written
    return _Server(running, written, AuthorizerSettings.read(written), list(iter_restrictions(running, written)))


def _judge(
    acls: ClusterAcls, server: _Server, connection: PeerConnection | Unknown, *, has_other_voters: bool
) -> _Verdict | None:
    """Judge what the server's file does to a connection. Return ``None`` if there is nothing to report."""
    running, written, settings, restricted_names = server
    changed_names = list(restricted_names)
    principal: str | Unknown
    if isinstance(connection, Unknown):
        principal = connection
    else:
        principal = find_principal(written, connection)
        changed_names += _list_changed(read_mapping(running, connection), read_mapping(written, connection))

    access = acls.find_access(settings, principal)
    if access is Access.DENIED:
        return _Lockout(None if isinstance(principal, Unknown) else principal)
    if access is Access.SUPER_USER or not changed_names:
        return None
    if not isinstance(access, Unknown):
        assert isinstance(principal, str)
        return _LateAccess(principal) if has_other_voters else None

    is_turned_on = AuthorizerSettings.read(running).class_name == ""
    if is_turned_on and isinstance(principal, Unknown):
        return _Unverified(principal.reason)
    if is_turned_on and not settings.is_custom:
        return _Unverified(access.reason)
    return _Doubt(", ".join(changed_names), access.reason)


def _list_changed(earlier: Mapping[str, str | Unknown], later: Mapping[str, str | Unknown]) -> list[str]:
    """Return the names whose values differ. A value that the running node hides is not compared."""
    return [name for name, value in earlier.items() if not isinstance(value, Unknown) and value != later[name]]


def _report(situation: Situation, verdict: _Verdict, node_ids: tuple[int, ...]) -> Finding:
    if isinstance(verdict, _Lockout):
        return _report_lockout(situation, verdict.principal, node_ids)
    if isinstance(verdict, _Unverified):
        unknown = Unknown(f"the file turns it on, and {verdict.reason}; verify that every node is in {SUPER_USERS}")
        return report_unknown("the authorizer", unknown, *node_ids)

    subject = f"The next config of {format_names('node', node_ids)}"
    if isinstance(verdict, _Doubt):
        text = f"{subject} changes {verdict.settings}, which may lock out other nodes: {verdict.reason}."
        advice = Advice.of("before the first restart, verify that every node keeps CLUSTER_ACTION")
    else:
        text = (
            f"{subject} lacks {verdict.principal}, which nodes connect as, in {SUPER_USERS}. "
            "Voters allow other principals only after an election, so the quorum cannot recover once all have stopped."
        )
        advice = Advice.of("add it")
    return Finding(Severity.WARNING, text, advice, node_ids=node_ids)


def _report_lockout(situation: Situation, principal: str | None, node_ids: tuple[int, ...]) -> Finding:
    """Report files that deny a node. They are a blocker if the upgrade has to restart one of their nodes."""
    must_restart = any(situation.is_outdated(situation.members[node_id]) for node_id in node_ids)
    denied = "every principal" if principal is None else f"{principal}, which nodes connect as"
    text = (
        f"The next config of {format_names('node', node_ids)} denies CLUSTER_ACTION to {denied}. "
        "A single restart can then stop replication, or make every voter exit."
    )
    missing = principal or "the principals of all nodes"
    advice = Advice.of(f"before any node restarts, add {missing} to {SUPER_USERS} there")
    severity = Severity.BLOCKER if must_restart else Severity.HAZARD
    return Finding(severity, text, advice, node_ids=node_ids, needs_operator=True)
