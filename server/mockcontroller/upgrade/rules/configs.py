"""Rules about configs that a release rejects, ignores or reads differently."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.constants import STATIC_VOTERS, ConfigResourceType
from kafkaproto.protocol.releases import METADATA_VERSION, is_since
from mockcontroller.decisions import release_changes as changes
from mockcontroller.decisions.features.validation import Update
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Advice
from mockcontroller.upgrade.blockers import Blocker
from mockcontroller.upgrade.config_hazards import (
    Hazard,
    find_dynamic_hazards,
    find_static_hazards,
    find_topic_hazards,
    list_prefixes,
    list_relevant_unknowns,
)
from mockcontroller.upgrade.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.node_settings import read_voter_list
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_SOURCE = "Kafka's config definitions; measured on real nodes"
CORRECT_FILE = Advice.of("correct the file, and pass it with --server-properties")
CORRECT_TOPIC = Advice.of("correct it with kafka-configs")


@rule(source=_SOURCE)
def static_configs_are_accepted(situation: Situation) -> Iterator[Finding]:
    """A node validates its server.properties when it starts, by the rules of the release that it starts with."""
    upgraded: list[Hazard] = []
    unchanged: list[Hazard] = []
    for member in situation.starting_members:
        properties = member.config.next
        release = situation.get_next_release(member)
        before = situation.started
        is_upgraded = situation.is_outdated(member) if before is None else before.release != member.release
        if isinstance(properties, Unknown):
            yield report_unknown(STATIC_CONFIGS, properties, member.node_id, hazard_depends=is_upgraded)
        elif isinstance(release, Unknown):
            yield report_unknown("the release", release, member.node_id, hazard_depends=is_upgraded)
        else:
            for name, unknown in list_relevant_unknowns(properties, release, before or member):
                yield report_unknown(f"the {name}", unknown, member.node_id)
        hazards = upgraded if is_upgraded else unchanged
        hazards += find_static_hazards(situation, member)
    yield from _report_hazards(situation, upgraded, Severity.BLOCKER)
    yield from _report_hazards(situation, unchanged, Severity.HAZARD)


@rule(source="Measured on 3.7.2")
def voter_list_may_change(situation: Situation) -> Iterator[Finding]:
    """Before 3.8, a node does not start if controller.quorum.voters differs from its quorum-state file."""
    changed = []
    for member in situation.starting_members:
        release = situation.get_next_release(member)
        if isinstance(release, Unknown) or is_since(release, changes.STATIC_VOTER_EDITS):
            continue
        if _changes_voter_list(situation, member):
            changed.append(member.node_id)
    if changed:
        text = f"Kafka before {changes.STATIC_VOTER_EDITS} does not start after {STATIC_VOTERS} has changed."
        advice = Advice.of(
            f"change it together with the binaries, for a target of {changes.STATIC_VOTER_EDITS} or later"
        )
        yield Finding(Severity.HAZARD, text, advice, node_ids=tuple(changed))


def _changes_voter_list(situation: Situation, member: Member) -> bool:
    if situation.started is not None and not isinstance(situation.facts.quorum.voters, Unknown):
        # A gone voter stays in the voter set until the last node has dropped it.
        gone_voters = situation.voters.keys() & situation.goal.gone
        return not gone_voters <= situation.list_configured_voters(member.node_id)
    before, after = map(read_voter_list, (member.config.current, member.config.next))
    if isinstance(before, Unknown) or isinstance(after, Unknown) or not after:
        return False
    return before.keys() != after.keys()


@rule(source=_SOURCE)
def topic_configs_are_accepted(situation: Situation) -> Iterator[Finding]:
    """A broker builds each topic's log config when it starts, and exits on a value that its release rejects."""
    hazards = find_topic_hazards(situation)
    if not hazards:
        return
    has_down_broker = any(member.has_down_role for member in situation.broker_members)
    is_crossed = any(situation.crosses(since) for since in {hazard.since for hazard in hazards} if since)
    # Otherwise the brokers run that release already, and only fail at their next start.
    severity = Severity.BLOCKER if has_down_broker or is_crossed else Severity.HAZARD
    yield from _report_hazards(situation, hazards, severity)


@rule(source=_SOURCE)
def dynamic_configs_keep_their_effect(situation: Situation) -> Iterator[Finding]:
    """The target release ignores or rejects some dynamic configs that earlier releases applied."""
    yield from _report_hazards(situation, find_dynamic_hazards(situation), Severity.BLOCKER)


def _report_hazards(situation: Situation, hazards: Iterable[Hazard], if_fatal: Severity) -> Iterator[Finding]:
    """One finding for all topics or nodes that have the same value."""
    groups: dict[tuple[str, str], list[Hazard]] = {}
    for hazard in hazards:
        groups.setdefault((_name_owner(hazard), str(hazard.finding.violation)), []).append(hazard)
    for (noun, violation), group in groups.items():
        owners = format_names(noun, (hazard.finding.resource.name or "<default>" for hazard in group))
        text = f"{owners}: {violation}."
        node_ids = tuple(hazard.finding.broker_id for hazard in group if hazard.finding.broker_id is not None)
        if group[0].fatal:
            # The other rules would judge the steps by a value that the operator has yet to choose.
            needs_choice = group[0].since is not None and not all(hazard.fix for hazard in group)
            obstacles = _build_blockers(situation, group)
            advice = _advise_on_choice(group[0]) if needs_choice else None
            yield Finding(if_fatal, text, advice, node_ids, obstacles=obstacles, needs_operator=needs_choice)
        else:
            yield Finding(Severity.WARNING, text, node_ids=node_ids)


def _advise_on_choice(hazard: Hazard) -> Advice:
    return CORRECT_FILE if hazard.finding.static else CORRECT_TOPIC


def _name_owner(hazard: Hazard) -> str:
    if hazard.finding.resource.type == ConfigResourceType.TOPIC:
        return "Topic"
    return "server.properties of node" if hazard.finding.static else "Dynamic config of broker"


def _build_blockers(situation: Situation, hazards: Sequence[Hazard]) -> tuple[Blocker, ...]:
    update = Update(METADATA_VERSION, situation.goal.level or situation.level)
    at = situation.connection
    blockers = []
    for hazard in hazards:
        advice = Advice.of("change server.properties")
        if not hazard.finding.static:
            fix = hazard.fix or {hazard.finding.violation.config: "VALUE"}
            advice = Advice.of("", remedies.alter_configs(hazard.finding.resource, fix, at))
        blockers.append(Blocker.of(update, hazard.finding, None, advice))
    return tuple(blockers)


@rule(source="Kafka's upgrade notes")
def release_notes_are_heeded(situation: Situation) -> Iterator[Finding]:
    """Some changes concern Java, plugins and clients, which cannot be checked from outside a node."""
    for notice in changes.NOTICES:
        if not situation.crosses(notice.release):
            continue
        if not notice.config:
            yield Finding(Severity.WARNING, f"From Kafka {notice.release} on, {notice.text}.")
            continue
        node_ids = []
        for member in situation.members.values():
            properties = member.config.next
            if not isinstance(properties, Unknown) and list_prefixes(properties, notice.config):
                node_ids.append(member.node_id)
        if node_ids:
            nodes = format_names("node", node_ids)
            yield Finding(
                Severity.WARNING, f"{notice.config} is set on {nodes}. From {notice.release} on, {notice.text}."
            )
