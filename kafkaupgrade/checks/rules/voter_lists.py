"""Rules about whether each node of a static quorum can find every possible leader.

``kafkaupgrade`` defines the terms *situation* and *member*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.constants import STATIC_VOTERS
from kafkaproto.kraft.controller_rules.release_changes import STATIC_VOTER_EDITS
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.checks.findings import Finding, Severity, rule, warn_of_unknown
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import is_same_address, read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.text.advice import Advice
from kafkaupgrade.text.wording import format_names


def list_missing_voters(situation: Situation, member: Member) -> frozenset[int]:
    """Return the leader's voters that stay in a static quorum, but that the running node's list is known to lack."""
    quorum = situation.facts.quorum
    if quorum.is_dynamic is not False or isinstance(quorum.voters, Unknown) or member.config.is_from_file:
        return frozenset()
    if isinstance(read_voter_list(member.config.current), Unknown):
        return frozenset()
    staying_ids = frozenset(voter.node_id for voter in situation.voting_members).intersection(situation.voters)
    return staying_ids - situation.list_configured_voters(member.node_id)


def complete_voter_list(situation: Situation, member: Member) -> str | None:
    """Return a non-voter's list with the voters that it lacks, or ``None`` if only the operator can correct it."""
    own_list = read_voter_list(member.config.next)
    if isinstance(own_list, Unknown) or member.predates(STATIC_VOTER_EDITS):
        return None
    addresses = dict(own_list)
    for voter_id in list_missing_voters(situation, member) - addresses.keys():
        known_addresses = _list_addresses_at_voters(situation, voter_id)
        if len(known_addresses) != 1:
            return None
        addresses[voter_id] = known_addresses.pop()
    return ",".join(f"{voter_id}@{address}" for voter_id, address in sorted(addresses.items()))


def _list_addresses_at_voters(situation: Situation, voter_id: int) -> set[Address]:
    """Return the addresses that the voters' own lists, and the leader's description of the quorum, have for a voter."""
    addresses = {Address(host, port) for _, host, port in situation.voters[voter_id].endpoints}
    for voter in situation.voting_members:
        voter_list = read_voter_list(voter.config.current)
        if not isinstance(voter_list, Unknown) and voter_id in voter_list:
            addresses.add(voter_list[voter_id])
    return addresses


def _describe_missing(voter_ids: frozenset[int], node_ids: Sequence[int]) -> str:
    nodes = format_names("node", node_ids)
    voters = format_names("voter", sorted(voter_ids))
    return f"{STATIC_VOTERS} of {nodes} lacks {voters}. A node cannot follow a leader that it does not list."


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
    successor_ids = frozenset(member.node_id for member in remaining if member.is_voter).intersection(situation.voters)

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

    yield from warn_of_unknown(STATIC_VOTERS, unreadable)
    for (voter_id, address), node_ids in ids_by_listing.items():
        nodes = format_names("node", node_ids)
        text = f"{STATIC_VOTERS} of {nodes} has {address} for voter {voter_id}, unlike the voters."
        advice = Advice.of("make sure that this address leads to that voter")
        yield Finding(Severity.WARNING, text, advice, node_ids=tuple(node_ids))
