"""Rules about configs that a release rejects, ignores or reads differently.

``kafkaupgrade`` defines the terms *situation* and *member*. A member runs with ``config.current``, and starts
with ``config.next`` after a restart.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from kafkaproto.common.constants import STATIC_VOTERS, ConfigResourceType
from kafkaproto.common.wording import format_names
from kafkaproto.kraft.controller_rules import release_changes as changes
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.blocker_report import Blocker
from kafkaproto.kraft.diagnosis.config_advice import advise_config_change
from kafkaproto.protocol.releases import METADATA_VERSION, is_since
from kafkaupgrade.checks.config_hazards import (
    Hazard,
    find_dynamic_hazards,
    find_static_hazards,
    find_topic_hazards,
    list_relevant_unknowns,
)
from kafkaupgrade.checks.findings import STATIC_CONFIGS, Finding, Severity, report_unknown, rule
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.node_settings import read_voter_list
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_SOURCE = "Kafka's config definitions; measured on real nodes"
_NO_QUORUM_STATE = Unknown(
    "pass the meta.properties in a copy of the node's metadata directory with --server-properties", inherent=True
)
CORRECT_FILE = Advice.of("correct the file, and pass it with --server-properties")
CORRECT_TOPIC = Advice.of("correct it with kafka-configs")


@rule(source=_SOURCE)
def static_configs_are_accepted(situation: Situation) -> Iterator[Finding]:
    """A node validates its server.properties when it starts, by the rules of the release that it starts with."""
    hazards_of_upgraded_nodes: list[Hazard] = []
    hazards_of_unchanged_nodes: list[Hazard] = []
    for member in situation.starting_members:
        is_upgraded = _is_upgraded(situation, member)
        yield from _report_unchecked_configs(situation, member, is_upgraded=is_upgraded)

        hazards = find_static_hazards(situation, member)
        if is_upgraded:
            hazards_of_upgraded_nodes += hazards
        else:
            hazards_of_unchanged_nodes += hazards

    yield from _report_hazards(situation, hazards_of_upgraded_nodes, fatal_severity=Severity.BLOCKER)
    # A node that needs no upgrade fails only at its next start, so Kafka may still accept the target.
    yield from _report_hazards(situation, hazards_of_unchanged_nodes, fatal_severity=Severity.HAZARD)


def _is_upgraded(situation: Situation, member: Member) -> bool:
    """Return whether the node is outdated or, at a simulated start, has just changed its release."""
    if situation.started is None:
        return situation.is_outdated(member)
    return situation.started.release != member.release


def _report_unchecked_configs(situation: Situation, member: Member, *, is_upgraded: bool) -> Iterator[Finding]:
    """Yield a finding for each unknown fact that keeps the node's static configs from being validated."""
    properties = member.config.next
    release = situation.get_next_release(member)
    if isinstance(properties, Unknown):
        yield report_unknown(STATIC_CONFIGS, properties, member.node_id, hazard_depends=is_upgraded)
    elif isinstance(release, Unknown):
        yield report_unknown("the release", release, member.node_id, hazard_depends=is_upgraded)
    else:
        for name, unknown in list_relevant_unknowns(properties, release, before_start=situation.started or member):
            yield report_unknown(f"the {name}", unknown, member.node_id)


@rule(source="Measured on 3.7.2")
def voter_list_may_change(situation: Situation) -> Iterator[Finding]:
    """Before 3.8, a node does not start if controller.quorum.voters differs from its quorum-state file."""
    first_release = changes.STATIC_VOTER_EDITS
    affected_ids = []
    for member in situation.starting_members:
        release = situation.get_next_release(member)
        if isinstance(release, str) and is_since(release, first_release):
            continue
        yield from _compare_with_quorum_state(situation, situation.started or member, release)
        if isinstance(release, str) and _has_changed_voter_list(situation, member):
            affected_ids.append(member.node_id)

    if affected_ids:
        text = f"Kafka before {first_release} does not start after {STATIC_VOTERS} has changed."
        advice = Advice.of(f"change it together with the binaries, for a target of {first_release} or later")
        yield Finding(Severity.HAZARD, text, advice, node_ids=tuple(affected_ids))


def _compare_with_quorum_state(situation: Situation, member: Member, release: str | Unknown) -> Iterator[Finding]:
    """Check the file of a node that has not described the list that it last ran with, and starts with ``release``."""
    file_list = read_voter_list(member.config.next)
    if not member.config.is_from_file or isinstance(file_list, Unknown) or not file_list:
        return

    node_id = member.node_id
    quorum = situation.facts.quorum
    state = situation.facts.stored_states.get(node_id)
    if state is None or state.voter_ids is None:
        # A voter that agrees with the leader shows no sign of an edit. A broker can have run with any list.
        agrees_with_leader = not isinstance(quorum.voters, Unknown) and file_list.keys() == situation.voters.keys()
        starts_observer = situation.started is not None and not member.is_voter
        hazard_depends = quorum.is_dynamic is not True and (starts_observer or not agrees_with_leader)
        yield report_unknown("the quorum-state file", _NO_QUORUM_STATE, node_id, hazard_depends=hazard_depends)
        return
    if file_list.keys() == state.voter_ids:
        return

    first_release = changes.STATIC_VOTER_EDITS
    stored_voters = format_names("voter", sorted(state.voter_ids))
    listed_voters = format_names("voter", sorted(file_list))
    problem = (
        f"Kafka before {first_release} does not start node {node_id}: its quorum-state has {stored_voters}, "
        f"but its {STATIC_VOTERS} has {listed_voters}"
    )
    if isinstance(release, Unknown):
        yield report_unknown("the release", Unknown(problem), node_id)
    else:
        advice = Advice.of(f"restore the list, or start that node with Kafka {first_release} or later")
        yield Finding(Severity.HAZARD, f"{problem}.", advice, node_ids=(node_id,), needs_operator=True)


def _has_changed_voter_list(situation: Situation, member: Member) -> bool:
    """Return whether the node starts with other ids in its voter list than it last ran with."""
    if situation.started is not None and not isinstance(situation.facts.quorum.voters, Unknown):
        # A gone voter stays in the voter set until the last node has dropped it.
        gone_voter_ids = situation.voters.keys() & situation.goal.gone
        return not gone_voter_ids <= situation.list_configured_voters(member.node_id)

    current_list = read_voter_list(member.config.current)
    next_list = read_voter_list(member.config.next)
    if isinstance(current_list, Unknown) or isinstance(next_list, Unknown) or not next_list:
        return False
    return current_list.keys() != next_list.keys()


@rule(source=_SOURCE)
def topic_configs_are_accepted(situation: Situation) -> Iterator[Finding]:
    """A broker builds each topic's log config when it starts, and exits on a value that its release rejects."""
    hazards = find_topic_hazards(situation)
    if not hazards:
        return

    has_down_broker = any(member.has_down_role for member in situation.broker_members)
    rejecting_releases = {hazard.since for hazard in hazards if hazard.since}
    reaches_rejecting_release = any(situation.crosses(release) for release in rejecting_releases)
    if has_down_broker or reaches_rejecting_release:
        severity = Severity.BLOCKER
    else:
        # The brokers already run a release that rejects the value, and fail only at their next start.
        severity = Severity.HAZARD
    yield from _report_hazards(situation, hazards, fatal_severity=severity)


@rule(source=_SOURCE)
def dynamic_configs_keep_their_effect(situation: Situation) -> Iterator[Finding]:
    """The target release ignores or rejects some dynamic configs that earlier releases applied."""
    yield from _report_hazards(situation, find_dynamic_hazards(situation), fatal_severity=Severity.BLOCKER)


def _report_hazards(situation: Situation, hazards: Iterable[Hazard], *, fatal_severity: Severity) -> Iterator[Finding]:
    """Yield one finding for each group of topics or nodes that have the same violation.

    A fatal hazard has the severity ``fatal_severity``, and any other hazard is a warning.
    """
    groups: dict[tuple[str, str], list[Hazard]] = {}
    for hazard in hazards:
        key = (_describe_owner_type(situation, hazard), str(hazard.finding.violation))
        groups.setdefault(key, []).append(hazard)

    for (owner_type, violation), group in groups.items():
        owner_names = [hazard.finding.resource.name or "<default>" for hazard in group]
        text = f"{format_names(owner_type, owner_names)}: {violation}."
        node_ids = tuple(hazard.finding.broker_id for hazard in group if hazard.finding.broker_id is not None)
        first_hazard = group[0]
        if not first_hazard.fatal:
            yield Finding(Severity.WARNING, text, node_ids=node_ids)
            continue

        # Without a fix the plan has to stop, or the other rules would judge its steps by a value not yet chosen.
        needs_choice = first_hazard.since is not None and not all(hazard.fix for hazard in group)
        obstacles = _build_blockers(situation, group)
        advice = _advise_on_choice(first_hazard) if needs_choice else None
        yield Finding(fatal_severity, text, advice, node_ids=node_ids, obstacles=obstacles, needs_operator=needs_choice)


def _advise_on_choice(hazard: Hazard) -> Advice:
    return CORRECT_FILE if hazard.finding.static else CORRECT_TOPIC


def _describe_owner_type(situation: Situation, hazard: Hazard) -> str:
    """Return the noun that precedes the names of the topics or nodes in a finding."""
    if hazard.finding.resource.type == ConfigResourceType.TOPIC:
        return "Topic"
    if not hazard.finding.static:
        return "Dynamic config of broker"
    file = situation.facts.get_config_file(int(hazard.finding.resource.name))
    return "Environment of node" if file.variable_prefix else "server.properties of node"


def _build_blockers(situation: Situation, hazards: Sequence[Hazard]) -> tuple[Blocker, ...]:
    """Convert fatal hazards to blockers of the metadata.version update, each with its own remedy."""
    update = Update(METADATA_VERSION, situation.goal.level or situation.level)
    connection = situation.connection
    blockers = []
    for hazard in hazards:
        if hazard.finding.static:
            advice = Advice.of("change server.properties")
        else:
            fix = hazard.fix or {hazard.finding.violation.config: "VALUE"}
            advice = advise_config_change("", hazard.finding.resource, fix, connection)
        blockers.append(Blocker.of(update, hazard.finding, role=None, advice=advice))
    return tuple(blockers)
