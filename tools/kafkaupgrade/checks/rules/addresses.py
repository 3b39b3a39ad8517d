"""Rules about how voters find and recognize each other: addresses, node ids, directory ids and the cluster id.

``kafkaupgrade`` defines the terms *situation* and *member*. A member runs with ``config.current``, and starts
with ``config.next`` after a restart.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from kafkaproto.common.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.common.wording import format_names
from kafkaproto.config.node_listeners import LISTENERS, OF_CONTROLLERS
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE, Advice
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.addresses import Address, is_local_only, is_same_address
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, report_unknown_setting, rule
from kafkaupgrade.checks.listener_moves import list_listener_names, report_early_moves
from kafkaupgrade.checks.rules.quorum import is_voting
from kafkaupgrade.checks.voter_directories import compare_directory_ids
from kafkaupgrade.facts.cluster import Properties, StoredIdentity
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import (
    read_advertised_address,
    read_bootstrap_servers,
    read_bound_address,
    read_listener_name,
    read_setting,
    read_voter_list,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_UNVERIFIED_ADDRESS = "the address"
"""The subject of the finding for a voter that may be unreachable, by which other rules recognize that finding."""


class Listing(NamedTuple):
    """A voter's address in the ``controller.quorum.voters`` of the node ``owner_id``."""

    owner_id: int
    address: Address


def find_listings(situation: Situation, voter_id: int) -> list[Listing]:
    """Return the distinct addresses that the nodes' voter lists have for this voter, as far as the lists are known."""
    listings: dict[Address, Listing] = {}
    for member in situation.members.values():
        voter_list = read_voter_list(member.config.next)
        if not isinstance(voter_list, Unknown) and voter_id in voter_list:
            address = voter_list[voter_id]
            listings.setdefault(address, Listing(member.node_id, address))
    return list(listings.values())


@rule(source="KIP-853; measured on real nodes")
def voter_addresses_match_configs(situation: Situation) -> Iterator[Finding]:
    """Nodes dial a voter at the address in the voter set or the static list, whatever the voter listens on."""
    early_moves = list(report_early_moves(situation))
    yield from early_moves
    moved_ids = {node_id for finding in early_moves for node_id in finding.node_ids}

    mismatches = {}
    for member in situation.voting_members:
        if member.node_id in moved_ids:
            # Its address differs too, but the advice for a new address would stop it.
            continue
        advertised = read_advertised_address(member.config.next)
        if isinstance(advertised, Unknown):
            yield report_unknown_setting("controller listener", advertised, member)
            continue
        listeners = read_setting(member.config.next, LISTENERS)
        if isinstance(listeners, Unknown):
            yield report_unknown_setting(LISTENERS, listeners, member)

        if situation.is_dynamic:
            mismatch = _compare_with_voter_set(situation, member, advertised)
        else:
            mismatch = _compare_with_lists(situation, member, advertised)
        if mismatch is None:
            continue

        if _has_run_with_same_addresses(situation, member, advertised):
            yield _report_possible_port_mapping(situation, member, mismatch)
        else:
            mismatches[member.node_id] = mismatch

    if mismatches:
        yield _report_mismatches(situation, mismatches)


def _report_possible_port_mapping(situation: Situation, member: Member, mismatch: str) -> Finding:
    """Report a voter that already runs on another port than the listed port."""
    if _is_leader_forwarded(situation):
        text = f"{mismatch} It can lead only if the listed port is forwarded to it, as the leader's is."
        return Finding(Severity.WARNING, text, node_ids=(member.node_id,))
    # A follower connects to the leader, so it keeps up even if no voter can reach it.
    unknown = Unknown(f"it can vote and lead only if the listed port is forwarded to it. {mismatch.rstrip('.')}")
    return report_unknown(_UNVERIFIED_ADDRESS, unknown, member.node_id)


def _report_mismatches(situation: Situation, mismatches: Mapping[int, str]) -> Finding:
    """Report the voters that would be unreachable. ``mismatches`` has a sentence for each voter id."""
    text = " ".join(mismatches.values())
    node_ids = tuple(mismatches)
    if situation.is_dynamic and len(situation.voters) == 1:
        # The only voter elects itself, and then records its new address.
        return Finding(Severity.WARNING, text, node_ids=node_ids)

    severity = Severity.HAZARD
    reachable_count = len(situation.voter_ids) - len(mismatches)
    if reachable_count < count_majority(situation.voter_ids):
        severity = Severity.BLOCKER
        text += " With these configs, no majority can reach each other, so no leader is elected."
    advice = Advice.of("restore the listeners. Change the address of one voter at a time, while the others run")
    return Finding(severity, text, advice, node_ids=node_ids, needs_operator=True)


def _is_leader_forwarded(situation: Situation) -> bool:
    """Return whether the leader is provably behind a port mapping.

    Followers reach the leader at its listed port, so a leader that listens on another port proves such a mapping.
    """
    quorum = situation.facts.quorum
    if quorum.has_leader is not True or quorum.leader_id is None or quorum.leader_id not in situation.members:
        return False
    leader = situation.members[quorum.leader_id]
    advertised = read_advertised_address(leader.config.next)
    if isinstance(advertised, Unknown) or not _has_run_with_same_addresses(situation, leader, advertised):
        return False

    leader_ports = _list_ports(leader, advertised)
    for follower in situation.members.values():
        # Only the list of a node that keeps up with the leader shows where the leader is reached.
        is_serving = follower.broker is not None and follower.broker.running is True
        keeps_up = is_serving or is_voting(follower.controller) is True
        if follower is leader or follower.config.is_from_file or not keeps_up:
            continue
        voter_list = read_voter_list(follower.config.current)
        if isinstance(voter_list, Unknown) or leader.node_id not in voter_list:
            continue
        if voter_list[leader.node_id].port not in leader_ports:
            return True
    return False


def _has_run_with_same_addresses(situation: Situation, member: Member, advertised: Address) -> bool:
    """Return whether a static voter has already been in the cluster with the same advertised and listed addresses.

    A mismatch between those addresses may then be due to a port mapping.
    """
    assert member.controller is not None
    if situation.is_dynamic or read_advertised_address(member.config.current) != advertised:
        return False

    if _is_listed_address_edited(situation, member.node_id):
        return False

    # A registration shows the port that the voter ran with. Without one, keeping up is the only evidence that it ran.
    if member.controller.endpoints:
        return any(endpoint.port == advertised.port for endpoint in member.controller.endpoints)
    return member.controller.caught_up is True


def _is_listed_address_edited(situation: Situation, voter_id: int) -> bool:
    """Return whether some node's file is known to list the voter differently than the node's running config."""
    for member in situation.members.values():
        current_list = read_voter_list(member.config.current)
        next_list = read_voter_list(member.config.next)
        if isinstance(current_list, Unknown) or isinstance(next_list, Unknown):
            continue
        if current_list.get(voter_id) != next_list.get(voter_id):
            return True
    return False


def find_recorded_address(situation: Situation, member: Member) -> Address | None:
    """Return the member's address in the voter set, preferring that of its controller listener.

    Returns ``None`` if the voter set has no address for the member, as in a mock's copy, which redacts addresses.
    """
    voter = situation.voters.get(member.node_id)
    if voter is None:
        return None
    addresses = {name.upper(): Address(host, port) for name, host, port in voter.endpoints if host != LEFT_OUT_HOST}
    listener = read_listener_name(member.config.next)
    if isinstance(listener, str) and listener in addresses:
        return addresses[listener]
    return next(iter(addresses.values()), None)


def _compare_with_voter_set(situation: Situation, member: Member, advertised: Address) -> str | None:
    """Describe how the advertised address differs from that in the voter set, or return ``None`` if they match."""
    recorded = find_recorded_address(situation, member)
    if recorded is None or is_same_address(recorded, advertised):
        return None
    if advertised.is_wildcard and advertised.port == recorded.port:
        # The recorded host is the name that the node has derived for itself.
        return None
    return f"The voter set has {recorded} for voter {member.node_id}, but its config has {advertised}."


def _compare_with_lists(situation: Situation, member: Member, advertised: Address) -> str | None:
    """Describe the first voter list that has another port for the member, or return ``None`` if all match.

    Only ports are compared, since a static quorum connects to the listed host and ignores the advertised host.
    """
    ports = _list_ports(member, advertised)
    for owner_id, address in find_listings(situation, member.node_id):
        if address.port not in ports | _list_ports_for(member, situation.members[owner_id]):
            return (
                f"{STATIC_VOTERS} of node {owner_id} has {address} for voter {member.node_id}, but its config has "
                f"{advertised}."
            )
    return None


def _list_ports_for(member: Member, owner: Member) -> set[int]:
    """Return the member's ports for the owner's listener, which is not the member's first during a move to another."""
    properties = member.config.next
    name = read_listener_name(owner.config.next)
    if isinstance(properties, Unknown) or isinstance(name, Unknown) or name not in list_listener_names(properties):
        return set()
    reordered = {**properties, OF_CONTROLLERS: name}
    addresses = (read_advertised_address(reordered), read_bound_address(reordered))
    return {address.port for address in addresses if not isinstance(address, Unknown)}


def _list_ports(member: Member, advertised: Address) -> set[int]:
    """Return the advertised port and, if it is known, the port that the controller listener binds."""
    bound = read_bound_address(member.config.next)
    if isinstance(bound, Unknown):
        return {advertised.port}
    return {advertised.port, bound.port}


@rule(source="KIP-853, KAFKA-20380; measured on 4.1.2 and 4.4.0")
def voter_set_is_reachable(situation: Situation) -> Iterator[Finding]:
    """Open connections hide an unusable address in the voter set until the leader changes or a node restarts."""
    if not situation.is_dynamic:
        return
    for member in situation.voting_members:
        servers = read_bootstrap_servers(member.config.next)
        if isinstance(servers, Unknown):
            yield report_unknown_setting(QUORUM_BOOTSTRAP_SERVERS, servers, member)

    voter_ids_by_address: dict[Address, int] = {}
    for member in situation.voting_members:
        recorded = find_recorded_address(situation, member)
        if recorded is None or member.is_down:
            continue

        first_voter_id = voter_ids_by_address.setdefault(recorded, member.node_id)
        if first_voter_id == member.node_id:
            contradiction = _find_evidence_of_remote_peers(situation, member, recorded)
        else:
            contradiction = f"voter {first_voter_id} has the same"

        if contradiction is not None:
            text = (
                f"The voter set has {recorded} for voter {member.node_id}, but {contradiction}. Other nodes cannot "
                "reach it there after a restart or a leader change."
            )
            advice = Advice.of(
                "set its advertised.listeners to a reachable address and restart it, the leader last, "
                f"{AFTER_STOP_GATE}"
            )
            yield Finding(Severity.HAZARD, text, advice, node_ids=(member.node_id,), needs_operator=True)


def _find_evidence_of_remote_peers(situation: Situation, member: Member, recorded: Address) -> str | None:
    """Describe a config that shows that a voter with a local address is on another machine than its peers, if any."""
    if not is_local_only(recorded) or len(situation.members) == 1:
        return None
    for owner_id, address in find_listings(situation, member.node_id):
        if not is_local_only(address):
            return f"{STATIC_VOTERS} of node {owner_id} has {address}"
    for peer in situation.members.values():
        servers = _list_bootstrap_servers(peer.config.next)
        if servers and not any(map(is_local_only, servers)):
            return f"{QUORUM_BOOTSTRAP_SERVERS} of node {peer.node_id} has only other hosts"
    return None


def _list_bootstrap_servers(properties: Properties | Unknown) -> Sequence[Address]:
    servers = read_bootstrap_servers(properties)
    return () if isinstance(servers, Unknown) else servers


@rule(source="KIP-595")
def next_leader_is_reachable(situation: Situation) -> Iterator[Finding]:
    """An election needs a majority that can reach each other. Stopping a follower causes no election."""
    for finding in _check_addresses(situation):
        if finding.is_violation:
            yield Finding(Severity.WARNING, finding.text, node_ids=finding.node_ids)
    if situation.facts.quorum.leader_id in situation.stopped_ids:
        yield from _check_next_election(situation)


def _check_next_election(situation: Situation) -> Iterator[Finding]:
    """Yield a finding if replacing the stopped leader depends on voters that may be unreachable."""
    survivor_ids = situation.voter_ids - situation.stopped_ids
    voting_states = {node_id: is_voting(situation.facts.controllers.get(node_id)) for node_id in survivor_ids}
    possible_ids = {node_id for node_id, state in voting_states.items() if state is not False}
    doubted_ids = possible_ids & _find_doubted_voters(situation)
    reliable_ids = {node_id for node_id in possible_ids - doubted_ids if voting_states[node_id] is True}

    # If even the possible voters are too few, majority_is_caught_up reports that.
    majority = count_majority(situation.voter_ids)
    is_majority_uncertain = len(reliable_ids) < majority <= len(possible_ids)
    if doubted_ids and is_majority_uncertain:
        unknown = Unknown(
            f"{format_names('voter', sorted(doubted_ids))} may be unreachable at the address that the others have. "
            "If so, the quorum has no leader while this node is stopped. "
            "kafka-upgrade check names it; if you can connect to it from another voter's machine, stop the node anyway"
        )
        yield report_unknown("whether another leader can be elected", unknown)


def _check_addresses(situation: Situation) -> list[Finding]:
    config_result = voter_addresses_match_configs.apply(situation)
    voter_set_result = voter_set_is_reachable.apply(situation)
    return [*config_result.findings, *voter_set_result.findings]


def _find_doubted_voters(situation: Situation) -> set[int]:
    """Return the ids of the voters that may be unreachable with the configs that the nodes run with.

    Edits to a node's file are ignored, since they do not affect an election before that node restarts.
    """
    unedited_configs = {
        node_id: replace(config, next=config.current)
        for node_id, config in situation.facts.static_configs.items()
        if not isinstance(config.current, Unknown)
    }
    unedited_situation = Situation(situation.facts.with_static_configs(unedited_configs), situation.goal)

    doubted_ids: set[int] = set()
    for finding in _check_addresses(unedited_situation):
        if finding.is_violation or finding.text == _UNVERIFIED_ADDRESS:
            doubted_ids.update(finding.node_ids)
    return doubted_ids


@rule(source="KIP-631, KIP-853")
def stored_ids_match(situation: Situation) -> Iterator[Finding]:
    """A node does not start with another node id in its directory, nor vote with another cluster id or directory id."""
    if situation.facts.cluster_id == "":
        yield Finding(Severity.WARNING, "The cluster id is empty, so no command can pin it. Check their addresses.")

    for identity in situation.facts.identities:
        mismatch = _describe_id_mismatch(situation, identity)
        if mismatch is None:
            continue
        if identity.is_certain:
            advice = Advice.of("correct the config, or find the directory that belongs to this node")
            yield Finding(Severity.BLOCKER, f"{mismatch}.", advice, node_ids=(identity.node_id,), needs_operator=True)
        else:
            unknown = Unknown(f"{mismatch}; the node fails with it, unless that is another machine's directory")
            yield report_unknown("the directory", unknown, identity.node_id)

    yield from compare_directory_ids(situation)


def _describe_id_mismatch(situation: Situation, identity: StoredIdentity) -> str | None:
    """Describe how the stored node id or cluster id differs from the expected id, or return ``None`` if both match."""
    node_id = identity.node_id
    if identity.stored_node_id not in (None, node_id):
        return f"{identity.origin} has node id {identity.stored_node_id}, but is used for node {node_id}"
    if identity.stored_cluster_id is None:
        return None

    expected_id = situation.facts.cluster_id
    if isinstance(expected_id, Unknown):
        # The files must at least agree with each other, so the first stored id serves as the reference.
        stored_ids = (stored.stored_cluster_id for stored in situation.facts.identities)
        expected_id = next(cluster_id for cluster_id in stored_ids if cluster_id is not None)
    if identity.stored_cluster_id != expected_id:
        return f"{identity.origin} has cluster id {identity.stored_cluster_id} for node {node_id}, not {expected_id}"
    return None
