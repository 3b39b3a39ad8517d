"""Rules that make a report incomplete if a fact is unknown, whether or not another rule needs that fact.

``kafkaupgrade`` defines the terms *situation*, *member* and *inherent*.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.kraft.controller_rules.features import LACKS_IT
from kafkaproto.protocol.releases import METADATA_VERSION, known_metadata_versions
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, report_unknown_setting, rule
from kafkaupgrade.checks.static_validation import list_assumed_values
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown


class _Fact(NamedTuple):
    """A value that may be unknown, with its subject in a report and the nodes that it concerns."""

    subject: str
    value: object
    node_ids: tuple[int, ...] = ()


@rule(source="The inspect stage")
def facts_were_readable(situation: Situation) -> Iterator[Finding]:
    """A fact that the source should have shown may hide any hazard."""
    for gap in situation.facts.gaps:
        yield report_unknown(gap.subject, gap.unknown, hazard_depends=False)
    for fact in _iter_facts(situation):
        if isinstance(fact.value, Unknown) and not fact.value.inherent:
            yield report_unknown(fact.subject, fact.value, *fact.node_ids)

    for member in situation.outdated:
        release = situation.get_next_release(member)
        if not isinstance(release, Unknown):
            for name, unknown in list_assumed_values(member, release).items():
                yield report_unknown(f"the {name}", unknown, member.node_id, hazard_depends=False)


def _iter_facts(situation: Situation) -> Iterator[_Fact]:
    """Yield each fact that may be unknown."""
    facts = situation.facts
    yield _Fact("the cluster id", facts.cluster_id)
    yield _Fact("the finalized levels", facts.levels)
    yield _Fact("the metadata log", facts.log)
    yield _Fact("the partitions", facts.partitions)
    yield _Fact("the dynamic configs", facts.dynamic_configs)
    yield _Fact("which controllers are voters", facts.quorum.voters)
    yield _Fact("whether the quorum is dynamic", facts.quorum.is_dynamic)
    yield _Fact("whether the quorum has a leader", facts.quorum.has_leader)

    for node_id, controller in facts.controllers.items():
        yield _Fact("the registration", controller.registered, node_ids=(node_id,))
        yield _Fact("the state", controller.running, node_ids=(node_id,))
    for node_id, broker in facts.brokers.items():
        yield _Fact("the release", broker.ranges, node_ids=(node_id,))
        yield _Fact("the state", broker.running, node_ids=(node_id,))
    for member in situation.members.values():
        for subject, value in _iter_member_facts(member):
            yield _Fact(subject, value, node_ids=(member.node_id,))


def _iter_member_facts(member: Member) -> Iterator[tuple[str, object]]:
    """Yield the subject and the value of each fact that matters only for a node that stays in the cluster."""
    if member.controller is not None:
        yield "the release", member.controller.ranges
        yield "the state", member.controller.caught_up

    for properties in (member.config.current, member.config.next):
        if isinstance(properties, Unknown):
            yield STATIC_CONFIGS, properties
            continue
        for name, value in properties.items():
            if isinstance(value, Unknown):
                yield f"the {name}", value


@rule(source="The inspect stage")
def cluster_was_observed(situation: Situation) -> Iterator[Finding]:
    """A gate may pass only on what was seen during the call, so nothing about that may be assumed."""
    has_leader = situation.facts.quorum.has_leader
    if isinstance(has_leader, Unknown):
        yield report_unknown("whether the quorum has a leader", has_leader)

    for gap in situation.facts.gaps:
        severity = Severity.NOT_CHECKED if gap.affects_stop_safety else Severity.ASSUMPTION
        yield Finding(severity, gap.subject, unknown=gap.unknown)

    if situation.health is None and not situation.is_dynamic:
        # Only the controllers show whether they count the majority by different lists.
        for member in situation.voting_members:
            voter_list = read_voter_list(member.config.current)
            if isinstance(voter_list, Unknown) and not member.is_down:
                yield report_unknown_setting(STATIC_VOTERS, voter_list, member)
        if situation.facts.quorum.leader_id in situation.stopped_ids:
            yield from _assume_lists_of_observers(situation)


def _assume_lists_of_observers(situation: Situation) -> Iterator[Finding]:
    """Account for each unread list. It does not make the stop incomplete, so access to the controllers suffices."""
    for member in situation.members.values():
        voter_list = read_voter_list(member.config.current)
        keeps_running = not member.is_down and member.node_id not in situation.stopped_ids
        if isinstance(voter_list, Unknown) and keeps_running and not member.is_voter:
            yield Finding(Severity.ASSUMPTION, f"the {STATIC_VOTERS}", node_ids=(member.node_id,), unknown=voter_list)


@rule(source="The releases in schemas/releases")
def releases_are_known(situation: Situation) -> Iterator[Finding]:
    """A later release may reject or require what no rule here knows."""
    newest_known_level = max(known_metadata_versions())
    unknown = Unknown("it is newer than every release that this planner knows")
    for member in situation.members.values():
        for role in member.roles:
            if isinstance(role.ranges, Unknown):
                continue
            _, highest_level = role.ranges.get(METADATA_VERSION, LACKS_IT)
            if highest_level > newest_known_level:
                yield report_unknown("the release", unknown, member.node_id)
