"""Rules about whether the nodes of a static quorum agree on its voters, and so can find every possible leader.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules.release_changes import STATIC_VOTER_EDITS
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.addresses import Address, is_same_address
from kafkaupgrade.checks.findings import Finding, Severity, rule, warn_of_unknown
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.phrases import format_all_nodes


def list_missing_voters(situation: Situation, member: Member) -> frozenset[int]:
    """Return the voters that stay in a static quorum, but that the running node's list is known to lack.

    That includes those that the present leader does not count, since the next one may.
    """
    quorum = situation.facts.quorum
    if quorum.is_dynamic is not False or isinstance(quorum.voters, Unknown) or member.config.is_from_file:
        return frozenset()
    if isinstance(read_voter_list(member.config.current), Unknown):
        return frozenset()
    staying_ids = frozenset(voter.node_id for voter in situation.voting_members)
    return staying_ids - situation.list_configured_voters(member.node_id)


def has_majority(situation: Situation, candidate_id: int, absent_ids: Collection[int]) -> bool:
    """Return whether a voter can lead by its own list, if all voters run except the absent and the gone ones."""
    running_ids = {member.node_id for member in situation.voting_members}.difference(absent_ids)
    listed_ids = situation.list_configured_voters(candidate_id)
    return candidate_id in running_ids and len(listed_ids & running_ids) >= count_majority(listed_ids)


def complete_voter_list(situation: Situation, member: Member) -> str | None:
    """Return a node's next list with the voters that it lacks, or ``None`` if only the operator can correct it."""
    own_list = read_voter_list(member.config.next)
    if isinstance(own_list, Unknown) or member.predates(STATIC_VOTER_EDITS):
        return None
    addresses = dict(own_list)
    for voter_id in list_missing_voters(situation, member) - addresses.keys():
        known_addresses = _list_addresses_at_voters(situation, voter_id)
        if len(known_addresses) != 1:
            return None
        addresses[voter_id] = known_addresses.pop()
    if member.is_voter:
        # Until a voter drops the gone voters, they count in its elections.
        addresses = {node_id: address for node_id, address in addresses.items() if node_id not in situation.goal.gone}
    return ",".join(f"{voter_id}@{address}" for voter_id, address in sorted(addresses.items()))


def _list_addresses_at_voters(situation: Situation, voter_id: int) -> set[Address]:
    """Return the addresses that the voters' own lists, and the leader's description of the quorum, have for a voter."""
    endpoints = situation.voters[voter_id].endpoints if voter_id in situation.voters else ()
    addresses = {Address(host, port) for _, host, port in endpoints}
    for voter in situation.voting_members:
        voter_list = read_voter_list(voter.config.current)
        if not isinstance(voter_list, Unknown) and voter_id in voter_list:
            addresses.add(voter_list[voter_id])
    return addresses


def _describe_missing(voter_ids: frozenset[int], node_ids: Sequence[int]) -> str:
    nodes = format_names("node", node_ids)
    voters = format_names("voter", sorted(voter_ids))
    return f"{STATIC_VOTERS} of {nodes} lacks {voters}. A node cannot follow a leader that it does not list."


@rule(source="KIP-595")
def static_voter_lists_agree(situation: Situation) -> Iterator[Finding]:
    """In a static quorum, each node counts the majority by its own list, so a new leader changes the voters.

    If the lists differ by more than one voter, two majorities may have no voter in common.
    """
    if situation.is_dynamic:
        return
    nodes_by_list = _group_voters_by_list(situation)
    if len(nodes_by_list) <= 1:
        return

    descriptions = [
        f"{format_names('id', sorted(voter_ids))} on {format_names('node', node_ids)}"
        for voter_ids, node_ids in nodes_by_list.items()
    ]
    finding = Finding(Severity.WARNING, f"{STATIC_VOTERS} differs: {'; '.join(descriptions)}.")

    # The plan drops the ids that are gone. Those do not vote, so they cannot be part of a second majority.
    staying_ids = {member.node_id for member in situation.members.values() if member.controller is not None}
    differing_ids = frozenset.union(*nodes_by_list) - frozenset.intersection(*nodes_by_list)
    disputed_ids = sorted(differing_ids & staying_ids)
    if not disputed_ids:
        yield finding
    elif len(disputed_ids) == 1:
        yield _report_disputed_voter(situation, finding, disputed_ids[0])
    else:
        advice = Advice.of(
            f"two majorities may have no voter in common, so decide on {format_names('voter', disputed_ids)}. Pass "
            "--gone for each that is permanently gone. Add or remove the others in one rolling restart each, "
            f"{AFTER_STOP_GATE}"
        )
        yield replace(finding, severity=Severity.HAZARD, advice=advice, needs_operator=True)


def _group_voters_by_list(situation: Situation) -> dict[frozenset[int], list[int]]:
    """Return the ids of the voters by the ids that they list. Those whose list is unknown are left out."""
    nodes_by_list: dict[frozenset[int], list[int]] = {}
    for member in situation.voting_members:
        if not isinstance(read_voter_list(member.config.current), Unknown):
            nodes_by_list.setdefault(situation.list_configured_voters(member.node_id), []).append(member.node_id)
    return nodes_by_list


def _report_disputed_voter(situation: Situation, finding: Finding, voter_id: int) -> Finding:
    """Complete the finding on lists that differ by one voter. The plan keeps it, since only --gone removes a voter."""
    groups = [node_ids for listed, node_ids in _group_voters_by_list(situation).items() if voter_id not in listed]
    lacking_ids = sorted(chain.from_iterable(groups))
    lacking = [situation.members[node_id] for node_id in lacking_ids]
    nodes = format_all_nodes(lacking_ids)
    removal = f"To remove that voter instead, plan with --gone {voter_id}"

    obstacle = _explain_manual_completion(situation, lacking, voter_id)
    if obstacle is not None:
        is_too_old = any(member.predates(STATIC_VOTER_EDITS) for member in lacking)
        restart = f"restart each with Kafka {STATIC_VOTER_EDITS} or later," if is_too_old else "restart each"
        advice = Advice.of(
            f"the plan cannot make the lists equal, because {obstacle}. To keep voter {voter_id}, add it on {nodes}, "
            f"and {restart} {AFTER_STOP_GATE}. {removal}"
        )
        # A plan ends where it needs the operator, so none of its restarts would be checked.
        has_work = bool(situation.goal.updates) or situation.goal.restart_all
        severity = Severity.HAZARD if has_work else Severity.WARNING
        return replace(finding, severity=severity, advice=advice, needs_operator=True)
    if not any(_file_lacks(member, voter_id) for member in lacking):
        # The operator has chosen by editing the files, and only the restarts remain.
        return finding
    advice = Advice.of(f"the plan first adds voter {voter_id} on {nodes}. {removal}")
    return replace(finding, advice=advice, is_choice=True)


def _file_lacks(member: Member, voter_id: int) -> bool:
    file_list = read_voter_list(member.config.next)
    return not isinstance(file_list, Unknown) and bool(file_list) and voter_id not in file_list


def _explain_manual_completion(situation: Situation, lacking: Sequence[Member], voter_id: int) -> str | None:
    """Return why the plan cannot add the voter to the lists of the ``lacking`` voters, or ``None`` if it can."""
    if any(member.predates(STATIC_VOTER_EDITS) for member in lacking):
        return f"a node needs Kafka {STATIC_VOTER_EDITS} or later to start with a changed list"
    if not all(voter_id in list_missing_voters(situation, member) for member in lacking):
        return "it cannot confirm which lists the nodes run with"
    if any(complete_voter_list(situation, member) is None for member in lacking):
        return "that voter has no single known address"
    lacking_ids = {member.node_id for member in lacking}
    if any(_file_lacks(member, voter_id) for member in situation.voting_members if member.node_id not in lacking_ids):
        return "another node's file drops that voter"
    return _explain_unsafe_restarts(situation, lacking_ids, voter_id)


def _explain_unsafe_restarts(situation: Situation, lacking_ids: set[int], voter_id: int) -> str | None:
    """Return why the restarts that add the voter endanger the quorum, or ``None`` if they do not."""
    # If the leader is replaced before the last restart, some nodes may not find its successor.
    leader_id = situation.facts.quorum.leader_id
    early_ids = lacking_ids - {leader_id}
    # A running voter whose broker is down restarts before all others.
    early_ids |= {member.node_id for member in situation.voting_members if member.has_down_role and not member.is_down}
    if leader_id is None or not all(has_majority(situation, leader_id, {node_id}) for node_id in early_ids):
        return "the leader would not outlast the first restarts"

    has_successor = any(has_majority(situation, member.node_id, {leader_id}) for member in situation.voting_members)
    if lacking_ids == {leader_id} and not has_successor:
        return "no voter could replace the leader during its restart"

    staying_ids = {member.node_id for member in situation.voting_members}
    needs_its_vote = leader_id in lacking_ids and len(staying_ids - {leader_id, voter_id}) < count_majority(staying_ids)
    if needs_its_vote and _hides_own_list(situation, situation.members[voter_id]):
        return "the leader's restart depends on that voter, and ok-to-stop cannot confirm that it votes"
    return None


def _hides_own_list(situation: Situation, member: Member) -> bool:
    """Return whether a voter that the leader does not count will not describe its list, even once it runs."""
    if member.is_down:
        # Without the metadata log, only the leader's voters are asked for their configs.
        return isinstance(situation.facts.log, Unknown)
    return member.config.is_from_file or isinstance(read_voter_list(member.config.current), Unknown)


@rule(source="KIP-595; measured on 3.7.2, 3.9.1 and 4.4.0")
def observers_list_all_voters(situation: Situation) -> Iterator[Finding]:
    """In a static quorum, a broker is fenced or exits once a voter leads that its own list lacks."""
    ids_by_defect: dict[tuple[frozenset[int], bool], list[int]] = {}
    for member in situation.members.values():
        missing_ids = list_missing_voters(situation, member)
        # static_voter_lists_agree reports the voters.
        if missing_ids and not member.is_voter:
            needs_operator = complete_voter_list(situation, member) is None
            ids_by_defect.setdefault((missing_ids, needs_operator), []).append(member.node_id)

    for (missing_ids, needs_operator), node_ids in ids_by_defect.items():
        remedy = "complete the list and restart each of those nodes, before the leader changes"
        if any(situation.members[node_id].predates(STATIC_VOTER_EDITS) for node_id in node_ids):
            remedy += f". That needs Kafka {STATIC_VOTER_EDITS} or later, since earlier releases exit on a changed list"
        text = _describe_missing(missing_ids, node_ids)
        # A plan ends where it needs the operator, so none of an upgrade's steps would be checked.
        severity = Severity.HAZARD if needs_operator and situation.goal.updates else Severity.WARNING
        yield Finding(severity, text, Advice.of(remedy), node_ids=tuple(node_ids), needs_operator=needs_operator)


@rule(source="KIP-595; measured on 3.7.2, 3.9.1 and 4.4.0")
def successors_are_listed(situation: Situation) -> Iterator[Finding]:
    """Any running voter may succeed a stopped leader, and each node of a static quorum must find it in its own list."""
    quorum = situation.facts.quorum
    if quorum.leader_id not in situation.stopped_ids or quorum.is_dynamic is not False:
        return
    remaining = [
        member
        for member in situation.members.values()
        if not member.is_down and member.node_id not in situation.stopped_ids
    ]
    # A voter's id may belong to a node that now runs only as a broker.
    candidates = [member for member in remaining if member.controller and member.controller.running is not False]
    # A voter that the present leader does not count can win by its own list.
    successor_ids = frozenset(
        member.node_id
        for member in candidates
        if member.node_id in situation.voters or has_majority(situation, member.node_id, situation.stopped_ids)
    )

    ids_by_missing: dict[frozenset[int], list[int]] = {}
    for member in remaining:
        missing_ids = list_missing_voters(situation, member) & successor_ids
        if missing_ids:
            ids_by_missing.setdefault(missing_ids, []).append(member.node_id)
    for missing_ids, node_ids in ids_by_missing.items():
        advice = Advice.of("complete the list and restart each of those nodes, before you stop the leader")
        yield Finding(Severity.HAZARD, _describe_missing(missing_ids, node_ids), advice, node_ids=tuple(node_ids))

    if successor_ids:
        yield from _warn_of_doubtful_lists(
            situation, [member for member in remaining if not member.is_voter], successor_ids
        )


def _warn_of_doubtful_lists(
    situation: Situation, observers: Sequence[Member], successor_ids: frozenset[int]
) -> Iterator[Finding]:
    """Warn of lists that are unknown, or have another address for a successor, which may be another name for it."""
    known_addresses = {voter_id: _list_addresses_at_voters(situation, voter_id) for voter_id in successor_ids}
    unreadable = {}
    ids_by_listing: dict[tuple[int, Address], list[int]] = {}
    for member in observers:
        voter_list = read_voter_list(member.config.current)
        if isinstance(voter_list, Unknown):
            unreadable[member.node_id] = voter_list
            continue
        for voter_id, address in voter_list.items():
            expected = known_addresses.get(voter_id)
            if expected and not any(is_same_address(address, other) for other in expected):
                ids_by_listing.setdefault((voter_id, address), []).append(member.node_id)

    successors = format_names("voter", sorted(successor_ids))
    advice = Advice.of(f"make sure that each such list has {successors}, since a node cannot follow an unlisted leader")
    for warning in warn_of_unknown(STATIC_VOTERS, unreadable):
        yield replace(warning, advice=advice)
    for (voter_id, address), node_ids in ids_by_listing.items():
        nodes = format_names("node", node_ids)
        text = f"{STATIC_VOTERS} of {nodes} has {address} for voter {voter_id}, unlike the voters."
        advice = Advice.of("make sure that this address leads to that voter")
        yield Finding(Severity.WARNING, text, advice, node_ids=tuple(node_ids))
