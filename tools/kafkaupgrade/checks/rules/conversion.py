"""Rules about making a static quorum dynamic, which cannot be undone.

``kafkaupgrade`` defines the terms *situation* and *member*. A member's ``config.current`` is what it runs
with, and ``config.next`` what it starts with next.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.config.node_listeners import ADVERTISED
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.conversion import AddressMismatch, find_mismatch
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import KRAFT_VERSION, is_since
from kafkaupgrade.checks.findings import Finding, Severity, Status, report_unknown, report_unknown_setting, rule
from kafkaupgrade.checks.rules.addresses import find_listings
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import (
    read_advertised_address,
    read_listener_name,
    read_setting,
    read_voter_list,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, require


def converts_quorum(situation: Situation) -> bool:
    """Return whether the plan raises kraft.version, which it does only on request and with every endpoint verified."""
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

    text = (
        "Finalize as the plan says: `kafka-features upgrade --release-version` can make this static quorum "
        "dynamic for good, and Kafka's own tool checks no address first."
    )
    if situation.is_strimzi:
        text += " Strimzi supports only static quorums."
    else:
        text += " To convert it, pass --dynamic-quorum."
    yield Finding(Severity.WARNING, text, is_for_manual_work=True)

    if not situation.goal.predicts_kafka:
        return
    # A prediction is about that very command, so it names the endpoints that would break the conversion.
    for member in situation.voting_members:
        for finding in _verify_endpoint(situation, member):
            if finding.is_violation:
                yield Finding(Severity.WARNING, finding.text, finding.advice, node_ids=finding.node_ids)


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
    findings = list(_verify_voters(situation))
    yield from findings
    if any(finding.severity is Severity.NOT_CHECKED for finding in findings):
        text = "The plan leaves the quorum static despite --dynamic-quorum, since not every endpoint could be verified."
        advice = Advice.of("supply what was not checked, or plan again after the restarts")
        yield Finding(Severity.WARNING, text, advice)


def _verify_voters(situation: Situation) -> Iterator[Finding]:
    """Yield the findings about the state, the voter list and the endpoint of each voter."""
    for member in situation.voting_members:
        assert member.controller is not None
        if len(situation.voter_ids) > 1 and isinstance(member.controller.running, Unknown):
            # Every voter must have reported to the leader. Kafka checks that itself, so the plan may still try.
            yield report_unknown("the state", member.controller.running, member.node_id, hazard_depends=False)

        voter_list = read_voter_list(member.config.next)
        if isinstance(voter_list, Unknown):
            yield report_unknown_setting(STATIC_VOTERS, voter_list, member, hazard_depends=True)
        yield from _verify_endpoint(situation, member)


def _verify_endpoint(situation: Situation, member: Member) -> Iterator[Finding]:
    """Check that a voter advertises the address at which the nodes list it. Only the first mismatch is reported."""
    advertised = read_advertised_address(member.config.next)
    if isinstance(advertised, Unknown):
        yield report_unknown_setting("controller listener", advertised, member, hazard_depends=True)

    # A voter that does not restart reports the address that it has registered, even if its file has changed since.
    registered = None if situation.is_outdated(member) else _find_registered_address(member)
    own_addresses = [address for address in (advertised, registered) if isinstance(address, Address)]

    listings = find_listings(situation, member.node_id)
    if not listings:
        yield report_unknown("the listed address", Unknown(f"no known {STATIC_VOTERS} has it"), member.node_id)
    mismatch = find_mismatch(member.node_id, own_addresses, listings)
    if mismatch is not None:
        yield _report_mismatch(member, mismatch)


def _find_registered_address(member: Member) -> Address | None:
    """Return the registered address of the controller listener, or the first address if that listener is unknown."""
    assert member.controller is not None
    listener = read_listener_name(member.config.next)
    for endpoint in member.controller.endpoints:
        if isinstance(listener, Unknown) or endpoint.name.upper() == listener:
            return Address(endpoint.host, endpoint.port)
    return None


def _report_mismatch(member: Member, mismatch: AddressMismatch) -> Finding:
    listener = read_listener_name(member.config.next)
    advice = mismatch.advise(
        None if isinstance(listener, Unknown) else listener,
        advertises_bound_address=member.broker is None and read_setting(member.config.next, ADVERTISED) == "",
    )
    return Finding(Severity.HAZARD, mismatch.describe(), advice, node_ids=(member.node_id,))
