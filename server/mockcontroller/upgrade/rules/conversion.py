"""Rules about making a static quorum dynamic, which cannot be undone."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.constants import STATIC_VOTERS
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import KRAFT_VERSION, is_since
from mockcontroller.decisions.release_changes import KRAFT_VERSION_UPGRADE
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.findings import Finding, Severity, Status, report_unknown, report_unknown_setting, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import (
    is_same_address,
    read_advertised_address,
    read_listener_name,
    read_voter_list,
)
from mockcontroller.upgrade.rules.addresses import find_listings
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, require


def converts_quorum(situation: Situation) -> bool:
    """Whether the plan raises kraft.version: only on request, and only with every endpoint verified."""
    if not situation.goal.dynamic_quorum or not situation.raises(KRAFT_VERSION):
        return False
    return conversion_is_safe.apply(situation).status is Status.PASSED


@rule(source="KIP-853; measured on 3.9.1 to 4.4.0")
def conversion_is_requested(situation: Situation) -> Iterator[Finding]:
    """Kafka's upgrade --release-version also raises kraft.version, which makes a static quorum dynamic for good."""
    if situation.goal.dynamic_quorum or not situation.raises(KRAFT_VERSION):
        return
    if not is_since(situation.final_release, KRAFT_VERSION_UPGRADE):
        yield Finding(Severity.WARNING, _describe_ineffective_level(situation))
        return
    text = "Kafka's `upgrade --release-version` would make this static quorum dynamic for good, even if it fails."
    if situation.is_strimzi:
        text += " Strimzi supports only static quorums, so the plan leaves kraft.version out."
    else:
        text += " The plan leaves kraft.version out unless you pass --dynamic-quorum."
    yield Finding(Severity.WARNING, text)
    for member in situation.voting_members:
        for finding in _verify_endpoint(situation, member):
            if finding.is_violation:
                yield Finding(Severity.WARNING, finding.text, finding.advice, finding.node_ids)


def _describe_ineffective_level(situation: Situation) -> str:
    return (
        f"Kafka {situation.final_release} accepts kraft.version=1, but the quorum stays static, so the plan leaves it "
        f"out. Keep {STATIC_VOTERS}: without it the quorum elects no leader."
    )


@rule(source="KIP-853, KAFKA-20380; measured on 4.1.2 and 4.4.0")
def conversion_is_safe(situation: Situation) -> Iterator[Finding]:
    """The conversion replaces the addresses of controller.quorum.voters with those that the voters advertise."""
    if not situation.goal.dynamic_quorum or not situation.raises(KRAFT_VERSION):
        return
    if not is_since(situation.final_release, KRAFT_VERSION_UPGRADE):
        advice = Advice.of(f"--dynamic-quorum needs Kafka {KRAFT_VERSION_UPGRADE} or later")
        yield Finding(Severity.HAZARD, _describe_ineffective_level(situation), advice)
        return
    if situation.is_strimzi:
        text = f"Strimzi supports only static quorums: it resizes one by rewriting {STATIC_VOTERS}."
        yield Finding(Severity.HAZARD, text, Advice.of("omit --dynamic-quorum"))
        return
    require("which controllers are voters", situation.facts.quorum.voters)
    findings = [*_verify_voters(situation)]
    yield from findings
    if any(finding.severity is Severity.NOT_CHECKED for finding in findings):
        text = "The plan leaves the quorum static despite --dynamic-quorum, since not every endpoint could be verified."
        yield Finding(
            Severity.WARNING, text, Advice.of("supply what was not checked, or plan again after the restarts")
        )


def _verify_voters(situation: Situation) -> Iterator[Finding]:
    for member in situation.voting_members:
        assert member.controller is not None
        if len(situation.voter_ids) > 1 and isinstance(member.controller.running, Unknown):
            # Every voter must have reported to the leader. Kafka checks that itself, so the plan may still try.
            yield report_unknown("the state", member.controller.running, member.node_id, hazard_depends=False)
        listed = read_voter_list(member.config.next)
        if isinstance(listed, Unknown):
            yield report_unknown_setting(STATIC_VOTERS, listed, member, hazard_depends=True)
        yield from _verify_endpoint(situation, member)


def _verify_endpoint(situation: Situation, member: Member) -> Iterator[Finding]:
    advertised = read_advertised_address(member.config.next)
    if isinstance(advertised, Unknown):
        yield report_unknown_setting("controller listener", advertised, member, hazard_depends=True)
    # A voter that does not restart reports what it has registered, whatever its file says by now.
    registered = None if situation.is_outdated(member) else _find_registered_address(member)
    candidates = [address for address in (advertised, registered) if isinstance(address, Address)]
    listings = find_listings(situation, member.node_id)
    if not listings:
        yield report_unknown("the listed address", Unknown(f"no known {STATIC_VOTERS} has it"), member.node_id)
    for owner_id, listed in listings:
        for address in candidates:
            if address.is_wildcard or not is_same_address(address, listed):
                yield _report_mismatch(member, address, owner_id, listed)
                return


def _find_registered_address(member: Member) -> Address | None:
    assert member.controller is not None
    listener = read_listener_name(member.config.next)
    for endpoint in member.controller.endpoints:
        if isinstance(listener, Unknown) or endpoint.name.upper() == listener:
            return Address(endpoint.host, endpoint.port)
    return None


def _report_mismatch(member: Member, advertised: Address, owner_id: int, listed: Address) -> Finding:
    claim = f"advertises {advertised}"
    if advertised.is_wildcard:
        claim = f"listens on {advertised} and so advertises a name that Kafka derives"
    text = (
        f"Voter {member.node_id} {claim}, but {STATIC_VOTERS} of node {owner_id} has {listed}. A dynamic quorum would "
        "use the advertised address, and may fail at the next restart or leader change."
    )
    listener = read_listener_name(member.config.next)
    name = "NAME" if isinstance(listener, Unknown) else listener
    advice = Advice.of(f"before converting, restart it on 3.9 or later with {name}://{listed} in advertised.listeners")
    if listed.is_wildcard:
        advice = Advice.of(f"before converting, give it a routable host in {STATIC_VOTERS}")
    return Finding(Severity.HAZARD, text, advice, node_ids=(member.node_id,))
