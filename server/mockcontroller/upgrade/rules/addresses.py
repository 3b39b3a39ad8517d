"""Rules about how voters find and recognize each other: addresses, node ids and the cluster id."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from kafkaproto.config.node_listeners import LISTENERS
from kafkaproto.constants import QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.protocol.addresses import Address
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.facts import Properties, StoredIdentity
from mockcontroller.upgrade.findings import Finding, Severity, report_unknown, report_unknown_setting, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import (
    is_local_only,
    is_same_address,
    read_advertised_address,
    read_bootstrap_servers,
    read_bound_address,
    read_listener_name,
    read_setting,
    read_voter_list,
)
from mockcontroller.upgrade.rules.quorum import count_majority, is_voting
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_UNVERIFIED_ADDRESS = "the address"


class Listing(NamedTuple):
    """A voter's address in the ``controller.quorum.voters`` of the node ``owner_id``."""

    owner_id: int
    address: Address


def find_listings(situation: Situation, voter_id: int) -> list[Listing]:
    """The distinct addresses at which the nodes dial this voter, as far as their lists are known."""
    listings: dict[Address, Listing] = {}
    for member in situation.members.values():
        listed = read_voter_list(member.config.next)
        if not isinstance(listed, Unknown) and voter_id in listed:
            listings.setdefault(listed[voter_id], Listing(member.node_id, listed[voter_id]))
    return list(listings.values())


@rule(source="KIP-853; measured on real nodes")
def voter_addresses_match_configs(situation: Situation) -> Iterator[Finding]:
    """Nodes dial a voter at the address in the voter set or the static list, whatever the voter listens on."""
    mismatches = {}
    for member in situation.voting_members:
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
        if not _has_run_with(situation, member, advertised):
            mismatches[member.node_id] = mismatch
        elif _is_leader_forwarded(situation):
            text = f"{mismatch} It can lead only if the listed port is forwarded to it, as the leader's is."
            yield Finding(Severity.WARNING, text, node_ids=(member.node_id,))
        else:
            # A follower dials the leader, so it keeps up although no voter could reach it.
            unknown = Unknown(
                f"it can vote and lead only if the listed port is forwarded to it. {mismatch.rstrip('.')}"
            )
            yield report_unknown(_UNVERIFIED_ADDRESS, unknown, member.node_id)
    if not mismatches:
        return
    text = " ".join(mismatches.values())
    if situation.is_dynamic and len(situation.voters) == 1:
        # The only voter elects itself, and then records its new address.
        yield Finding(Severity.WARNING, text, node_ids=tuple(mismatches))
        return
    severity = Severity.HAZARD
    if len(situation.voter_ids) - len(mismatches) < count_majority(situation.voter_ids):
        severity = Severity.BLOCKER
        text += " With these configs, no majority can reach each other, so no leader is elected."
    advice = Advice.of("restore the listeners. Change the address of one voter at a time, while the others run")
    yield Finding(severity, text, advice, node_ids=tuple(mismatches), needs_operator=True)


def _is_leader_forwarded(situation: Situation) -> bool:
    """Followers reach the leader at its listed port, so a leader on another port proves a port mapping."""
    quorum = situation.facts.quorum
    if quorum.has_leader is not True or quorum.leader_id is None or quorum.leader_id not in situation.members:
        return False
    leader = situation.members[quorum.leader_id]
    advertised = read_advertised_address(leader.config.next)
    if isinstance(advertised, Unknown) or not _has_run_with(situation, leader, advertised):
        return False
    ports = _list_ports(leader, advertised)
    for follower in situation.members.values():
        # Only the list of a node that keeps up with the leader shows where the leader is reached.
        is_serving = follower.broker is not None and follower.broker.running is True
        keeps_up = is_serving or is_voting(follower.controller) is True
        if follower is leader or follower.config.is_from_file or not keeps_up:
            continue
        listed = read_voter_list(follower.config.current)
        if not isinstance(listed, Unknown) and leader.node_id in listed and listed[leader.node_id].port not in ports:
            return True
    return False


def _has_run_with(situation: Situation, member: Member, advertised: Address) -> bool:
    """Whether a static voter has been in the cluster with these very ports, as it is behind a port mapping."""
    assert member.controller is not None
    if situation.is_dynamic or read_advertised_address(member.config.current) != advertised:
        return False
    for other in situation.members.values():
        before, after = map(read_voter_list, (other.config.current, other.config.next))
        if isinstance(before, Unknown) or isinstance(after, Unknown):
            continue
        if before.get(member.node_id) != after.get(member.node_id):
            return False
    if member.controller.endpoints:
        return any(endpoint.port == advertised.port for endpoint in member.controller.endpoints)
    return member.controller.caught_up is True


def _find_recorded_address(situation: Situation, member: Member) -> Address | None:
    """``None`` if the voter set has none, as in a rehearsal."""
    voter = situation.voters.get(member.node_id)
    if voter is None:
        return None
    addresses = {name.upper(): Address(host, port) for name, host, port in voter.endpoints if host != LEFT_OUT_HOST}
    listener = read_listener_name(member.config.next)
    if isinstance(listener, str) and listener in addresses:
        return addresses[listener]
    return next(iter(addresses.values()), None)


def _compare_with_voter_set(situation: Situation, member: Member, advertised: Address) -> str | None:
    recorded = _find_recorded_address(situation, member)
    if recorded is None or is_same_address(recorded, advertised):
        return None
    if advertised.is_wildcard and advertised.port == recorded.port:
        # The recorded host is the name that the node has derived for itself.
        return None
    return f"The voter set has {recorded} for voter {member.node_id}, but its config has {advertised}."


def _compare_with_lists(situation: Situation, member: Member, advertised: Address) -> str | None:
    """Only ports are compared, since a static quorum dials the listed host and ignores the advertised one."""
    ports = _list_ports(member, advertised)
    for owner_id, address in find_listings(situation, member.node_id):
        if address.port not in ports:
            return (
                f"{STATIC_VOTERS} of node {owner_id} has {address} for voter {member.node_id}, but its config has "
                f"{advertised}."
            )
    return None


def _list_ports(member: Member, advertised: Address) -> set[int]:
    bound = read_bound_address(member.config.next)
    return {advertised.port} if isinstance(bound, Unknown) else {advertised.port, bound.port}


@rule(source="KIP-853, KAFKA-20380; measured on 4.1.2 and 4.4.0")
def voter_set_is_reachable(situation: Situation) -> Iterator[Finding]:
    """Open connections hide an unusable address in the voter set until the leader changes or a node restarts."""
    if not situation.is_dynamic:
        return
    for member in situation.voting_members:
        servers = read_bootstrap_servers(member.config.next)
        if isinstance(servers, Unknown):
            yield report_unknown_setting(QUORUM_BOOTSTRAP_SERVERS, servers, member)
    owners: dict[Address, int] = {}
    for member in situation.voting_members:
        recorded = _find_recorded_address(situation, member)
        if recorded is None or member.is_down:
            continue
        owner_id = owners.setdefault(recorded, member.node_id)
        contradiction = _find_remote_address(situation, member, recorded)
        if owner_id != member.node_id:
            contradiction = f"voter {owner_id} has the same"
        if contradiction is not None:
            text = (
                f"The voter set has {recorded} for voter {member.node_id}, but {contradiction}. Other nodes cannot "
                "reach it there after a restart or a leader change."
            )
            advice = Advice.of("set its advertised.listeners to a reachable address and restart it, the leader last")
            yield Finding(Severity.HAZARD, text, advice, node_ids=(member.node_id,), needs_operator=True)


def _find_remote_address(situation: Situation, member: Member, recorded: Address) -> str | None:
    """The evidence that a voter with a local address is on another machine than its peers."""
    if not is_local_only(recorded) or len(situation.members) == 1:
        return None
    for owner_id, address in find_listings(situation, member.node_id):
        if not is_local_only(address):
            return f"{STATIC_VOTERS} of node {owner_id} has {address}"
    for other in situation.members.values():
        servers = _list_bootstrap_servers(other.config.next)
        if servers and not any(map(is_local_only, servers)):
            return f"{QUORUM_BOOTSTRAP_SERVERS} of node {other.node_id} has only other hosts"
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
    if situation.stopped_id != situation.facts.quorum.leader_id:
        return
    survivor_ids = situation.voter_ids - {situation.stopped_id}
    states = {node_id: is_voting(situation.facts.controllers.get(node_id)) for node_id in survivor_ids}
    possible_ids = {node_id for node_id, state in states.items() if state is not False}
    doubted_ids = possible_ids & _find_doubted_voters(situation)
    reliable_ids = {node_id for node_id in possible_ids - doubted_ids if states[node_id] is True}
    if doubted_ids and len(reliable_ids) < count_majority(situation.voter_ids) <= len(possible_ids):
        unknown = Unknown(
            f"{format_names('voter', sorted(doubted_ids))} may be unreachable at the address that the others have. "
            "kafka-upgrade check names it; if you can connect to it from another voter's machine, stop the node anyway"
        )
        yield report_unknown("whether another leader can be elected", unknown)


def _check_addresses(situation: Situation) -> list[Finding]:
    return [*voter_addresses_match_configs.apply(situation).findings, *voter_set_is_reachable.apply(situation).findings]


def _find_doubted_voters(situation: Situation) -> set[int]:
    """The voters that may be unreachable as the nodes run now. An edited file has no effect on an election."""
    configs = situation.facts.static_configs
    unedited = {
        node_id: replace(config, next=config.current)
        for node_id, config in configs.items()
        if not isinstance(config.current, Unknown)
    }
    doubted_ids: set[int] = set()
    for finding in _check_addresses(Situation(situation.facts.with_static_configs(unedited), situation.goal)):
        if finding.is_violation or finding.text == _UNVERIFIED_ADDRESS:
            doubted_ids.update(finding.node_ids)
    return doubted_ids


@rule(source="KIP-631")
def stored_ids_match(situation: Situation) -> Iterator[Finding]:
    """A node does not start on a directory with another node id, and voters reject a peer with another cluster id."""
    if situation.facts.cluster_id == "":
        yield Finding(Severity.WARNING, "The cluster id is empty, so no command can pin it. Check their addresses.")
    for identity in situation.facts.identities:
        mismatch = _describe_mismatch(situation, identity)
        if mismatch is None:
            continue
        if identity.is_certain:
            advice = Advice.of("correct the config, or find the directory that belongs to this node")
            yield Finding(Severity.BLOCKER, f"{mismatch}.", advice, node_ids=(identity.node_id,), needs_operator=True)
        else:
            unknown = Unknown(f"{mismatch}; the node fails with it, unless that is another machine's directory")
            yield report_unknown("the directory", unknown, identity.node_id)


def _describe_mismatch(situation: Situation, identity: StoredIdentity) -> str | None:
    if identity.stored_node_id not in (None, identity.node_id):
        return f"{identity.origin} has node id {identity.stored_node_id}, but is used for node {identity.node_id}"
    if identity.stored_cluster_id is None:
        return None
    expected = situation.facts.cluster_id
    if isinstance(expected, Unknown):
        stored_ids = (other.stored_cluster_id for other in situation.facts.identities)
        expected = next(cluster_id for cluster_id in stored_ids if cluster_id is not None)
    if identity.stored_cluster_id != expected:
        return (
            f"{identity.origin} has cluster id {identity.stored_cluster_id} for node {identity.node_id}, not {expected}"
        )
    return None
