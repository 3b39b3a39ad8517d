"""Rules about whether Kafka accepts the target levels.

A *situation* is the cluster's facts, now or at some point in a plan, together with the operator's goal. A *member* is a
node that stays in the cluster.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from kafkaproto.protocol.releases import METADATA_VERSION, format_level
from mockcontroller.decisions.features.validation import LACKS_IT, Cause, Rejection
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.advice import Action, Advice
from mockcontroller.upgrade.blocker_report import Blocker, Report
from mockcontroller.upgrade.blockers import advise_unregistering
from mockcontroller.upgrade.config_hazards import find_all_hazards
from mockcontroller.upgrade.finalization import (
    find_obstacles,
    list_judged_updates,
    select_downgrades,
    select_updates,
    validate_under_each_voter,
    validate_under_leader,
)
from mockcontroller.upgrade.findings import Finding, Severity, report_unknown, rule
from mockcontroller.upgrade.rules.quorum import are_indispensable, may_be_declared_gone
from mockcontroller.upgrade.rules.startup import needs_migration
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, require
from mockcontroller.upgrade.wording import capitalize, format_metadata_version, format_names

_NAMED_NODE = re.compile(r"\b(?P<role>controller|broker) (?P<node_id>\d{1,10})\b", re.IGNORECASE)
"""Matches the node that Kafka names when it rejects a feature update."""


def validate_now(situation: Situation) -> Report:
    """Predict how the present leader responds to the target.

    The report omits the fatal configs and the unfinished migration that the rules about starting a node report.
    """
    report = validate_under_leader(situation, list_judged_updates(situation), situation.facts.quorum.leader_id)
    if situation.is_downgrade:
        return report

    fatal_configs = set()
    if any(blocker.is_config for blocker in report.obstacles):
        fatal_findings = [hazard.finding for hazard in find_all_hazards(situation) if hazard.fatal]
        fatal_configs = {(finding.resource, finding.static, finding.violation.config) for finding in fatal_findings}

    def is_reported_elsewhere(blocker: Blocker) -> bool:
        if isinstance(blocker.found, Rejection):
            return blocker.found.cause is Cause.MIGRATION and needs_migration(situation)
        finding = blocker.found
        return (finding.resource, finding.static, finding.violation.config) in fatal_configs

    obstacles = tuple(blocker for blocker in report.obstacles if not is_reported_elsewhere(blocker))
    return replace(report, obstacles=obstacles)


@rule(source="KIP-584, KIP-778, KIP-919; measured on 3.3.2 to 4.4.0")
def leader_accepts_target(situation: Situation) -> Iterator[Finding]:
    """The leader finalizes a level only if every registered broker and controller supports it, running or not."""
    report = validate_now(situation)
    for group in _group_blockers(situation, report):
        yield _report_group(situation, group)
    for omission in report.omissions:
        yield Finding(Severity.NOT_CHECKED, omission.text)
    if situation.goal.config_rules is not None:
        # The config audit is incomplete without them. They are required last, so that the findings above are kept.
        require("the dynamic configs", situation.facts.dynamic_configs)


@rule(source="KIP-919")
def every_voter_accepts_target(situation: Situation) -> Iterator[Finding]:
    """Each restart may elect another leader, which validates with its own controller.quorum.voters and binaries."""
    updates = select_updates(situation)
    if len(situation.voting_members) <= 1 or not updates:
        return

    # leader_accepts_target reports the nodes that block under the present leader.
    present_report = validate_under_leader(situation, updates, situation.facts.quorum.leader_id)
    reported_ids = {blocker.node_id for blocker in present_report.obstacles}

    leaders_by_reason: dict[str, list[int]] = {}
    blockers_by_reason = {}
    for leader_id, report in validate_under_each_voter(situation, updates).items():
        # The groups have one blocker for each role of a node, however many features it blocks.
        for blocker in chain.from_iterable(report.groups()):
            if blocker.node_id is not None and blocker.node_id not in reported_ids:
                leaders_by_reason.setdefault(blocker.found.reason, []).append(leader_id)
                blockers_by_reason[blocker.found.reason] = blocker

    for reason, leader_ids in leaders_by_reason.items():
        blocker = blockers_by_reason[reason]
        assert blocker.node_id is not None
        text = f"As the leader, {format_names('voter', leader_ids)} would reject the upgrade: {reason}."
        advice = _advise_on_nodes(situation, blocker, [blocker.node_id])
        yield Finding(Severity.HAZARD, text, advice, node_ids=(blocker.node_id,), obstacles=(blocker,))


@rule(source="KIP-778")
def downgrade_is_requested_and_allowed(situation: Situation) -> Iterator[Finding]:
    """Kafka lowers metadata.version only if no level in between has changed the form of the metadata."""
    assert situation.goal.level is not None
    present_version = format_metadata_version(situation.level)
    target_version = format_metadata_version(situation.goal.level)
    text = f"The cluster is past the target: going from {present_version} to {target_version} is a downgrade"

    downgrade_obstacles = find_obstacles(situation, select_downgrades(situation))
    if downgrade_obstacles:
        reasons = dict.fromkeys(blocker.found.reason for blocker in downgrade_obstacles)
        text += f", which Kafka does not allow: {'; '.join(reasons)}."
        obstacles = validate_now(situation).obstacles or downgrade_obstacles
        yield Finding(Severity.BLOCKER, text, obstacles=obstacles, needs_operator=True)
    elif not situation.goal.downgrade:
        text += ", which Kafka allows."
        advice = Advice.of("for its command, run kafka-upgrade plan with --downgrade")
        obstacles = validate_now(situation).obstacles
        yield Finding(Severity.BLOCKER, text, advice, obstacles=obstacles, needs_operator=True)


@rule(source="UpdateFeatures with validateOnly (KIP-778)")
def kafka_accepts_dry_run(situation: Situation) -> Iterator[Finding]:
    """Without the metadata log, only Kafka itself can name a stale registration. It names one blocker at a time."""
    dry_run = situation.facts.dry_run
    if isinstance(dry_run, Unknown):
        yield report_unknown("Kafka's own validation", dry_run)
    elif dry_run is not None and dry_run.rejection is not None and dry_run.level == situation.goal.level:
        yield _report_rejected_dry_run(situation, dry_run.rejection)


def _report_rejected_dry_run(situation: Situation, error_message: str) -> Finding:
    """Report Kafka's error message, with advice on the node that it names if the plan does not restart that node."""
    text = f"Kafka rejects a dry run, and names only the first blocker: {error_message.rstrip('. ')}."
    match = _NAMED_NODE.search(error_message)
    if match is None:
        return Finding(Severity.BLOCKER, text, needs_operator=True)

    node_id = int(match["node_id"])
    member = situation.members.get(node_id)
    condition = "upgrade that node or, if it is permanently gone"
    if match["role"].lower() == "broker":
        stays_in_cluster = member is not None and member.broker is not None
        may_hold_only_copy = situation.may_hold_only_copy(node_id)
        advice = advise_unregistering(condition, node_id, situation.connection, may_hold_only_copy=may_hold_only_copy)
    else:
        stays_in_cluster = member is not None and member.controller is not None
        advice = Advice.of(
            f"{condition}, remove its registration", remedies.decommission(node_id, situation.connection)
        )

    if stays_in_cluster:
        # The plan restarts this node, so the operator has nothing to decide.
        return Finding(Severity.BLOCKER, text, node_ids=(node_id,))
    return Finding(Severity.BLOCKER, text, advice, node_ids=(node_id,), needs_operator=True)


def _group_blockers(situation: Situation, report: Report) -> Iterable[list[Blocker]]:
    """Group the blockers so that nodes in the same state that lack the same levels share one finding."""
    groups: dict[Hashable, list[Blocker]] = {}
    for remedy_group in report.groups():
        for blocker in remedy_group:
            groups.setdefault(_build_group_key(situation, blocker), []).append(blocker)
    return groups.values()


def _build_group_key(situation: Situation, blocker: Blocker) -> Hashable:
    """Return a key that is equal for blockers that can share their description and their advice."""
    if not isinstance(blocker.found, Rejection) or blocker.found.supported is None:
        return blocker.in_the_way
    return (
        blocker.role,
        blocker.update,
        blocker.found.supported,
        blocker.node_id in situation.goal.gone,
        blocker.node_id in situation.members,
        _is_decommissioned_member(situation, blocker),
        _may_be_gone(situation, blocker.node_id),
    )


def _is_decommissioned_member(situation: Situation, blocker: Blocker) -> bool:
    """Return whether the blocker is a controller that is marked as decommissioned, but is to keep running."""
    if not isinstance(blocker.found, Rejection) or blocker.found.cause is Cause.BROKER:
        return False
    if blocker.node_id is None or blocker.node_id not in situation.members:
        return False
    controller = situation.members[blocker.node_id].controller
    return controller is not None and controller.decommissioned


def _may_be_gone(situation: Situation, node_id: int | None) -> bool:
    """Return whether to suggest ``--gone`` for the node. That option is rejected for a node that is running."""
    member = None if node_id is None else situation.members.get(node_id)
    if member is None or not may_be_declared_gone(situation, member):
        return False
    if member.has_down_role:
        return True
    is_known_to_run = any(role.running is True for role in member.roles)
    # A cluster cannot do without its only voter.
    has_several_voters = len(situation.voter_ids) > 1
    return has_several_voters and not is_known_to_run


def _report_group(situation: Situation, group: Sequence[Blocker]) -> Finding:
    """Build one finding for a group of blockers, based on the first blocker of the group."""
    first = group[0]
    if not isinstance(first.found, Rejection):
        return Finding(Severity.BLOCKER, f"{capitalize(first.found.reason)}.", first.advice, obstacles=tuple(group))

    rejection = first.found
    node_ids = sorted(blocker.node_id for blocker in group if blocker.node_id is not None)
    if rejection.supported is not None and first.role is not None:
        text = _describe_ranges(rejection, node_ids)
    else:
        text = f"{rejection.text}."

    if _is_decommissioned_member(situation, first):
        if rejection.cause is Cause.NOT_REGISTERED:
            text += " It is marked as decommissioned until it restarts."
        else:
            text += " Although marked as decommissioned, it is still in use, and would exit on the new level."

    advice = first.advice if first.role is None else _advise_on_nodes(situation, first, node_ids)
    return Finding(Severity.BLOCKER, text, advice, node_ids=tuple(node_ids), obstacles=tuple(group))


def _describe_ranges(rejection: Rejection, node_ids: Sequence[int]) -> str:
    """Return a sentence that states which levels of the rejected feature the nodes support."""
    assert rejection.supported is not None
    feature = rejection.update.feature
    noun = "Broker" if rejection.cause is Cause.BROKER else "Controller"
    nodes = format_names(noun, node_ids)
    verb = "supports" if len(node_ids) == 1 else "support"
    if rejection.supported == LACKS_IT:
        return f"{nodes} {verb} no level of {feature}."
    lowest, highest = rejection.supported
    return f"{nodes} {verb} only {feature} {format_level(feature, lowest)} to {format_level(feature, highest)}."


def _advise_on_nodes(situation: Situation, blocker: Blocker, node_ids: Sequence[int]) -> Advice:
    """Rephrase the blocker's advice for an operator who follows a plan.

    A plan removes a voter or broker only after ``--gone``, so the advice names that option instead of the command.
    """
    assert blocker.advice is not None
    assert isinstance(blocker.found, Rejection)
    action = blocker.advice.action
    release_label = f"Kafka {situation.goal.release or situation.final_release}"

    # The nodes of a group are in the same state, so the first node represents them all.
    first_id = node_ids[0]
    member = situation.members.get(first_id)
    is_controller_leaving = member is None or member.controller is None
    is_broker = blocker.found.cause is Cause.BROKER

    is_retired_controller = is_controller_leaving and not is_broker
    is_unregistered_non_voter = action is Action.START_OR_UNLIST and is_controller_leaving
    # A broker that registers at an old controller omits every feature but metadata.version (KAFKA-17492).
    may_have_omitted_feature = is_broker and blocker.update.feature != METADATA_VERSION

    if action in (Action.DECOMMISSION, Action.DECOMMISSION_IF_GONE) and is_controller_leaving:
        return _advise_on_decommissioning(situation, node_ids, action, release_label)

    if is_unregistered_non_voter and first_id not in situation.goal.gone:
        text = "it is not a voter: remove it from that setting on every node"
    elif member is None or is_retired_controller:
        text = "declared gone: see the plan"
    elif _may_be_gone(situation, member.node_id):
        # The option would be rejected for all of these nodes together if the quorum cannot do without them.
        gone_ids = "ID" if are_indispensable(situation, node_ids) else ",".join(map(str, node_ids))
        text = f"start with {release_label} or, if permanently gone, pass --gone {gone_ids}"
    elif may_have_omitted_feature:
        text = "a broker registers it only at a controller of 3.9 or later: restart after the controllers"
    else:
        text = f"restart with {release_label}"
    return Advice.of(text, action=action)


def _advise_on_decommissioning(
    situation: Situation, node_ids: Sequence[int], action: Action, release_label: str
) -> Advice:
    if action is Action.DECOMMISSION_IF_GONE:
        text = f"not a voter. If running, restart with {release_label}; if not, decommission"
    else:
        text = "stale registration: not a voter, and not fetching. Decommission"
    if not situation.listed_ids.isdisjoint(node_ids):
        text += " after removal from controller.quorum.voters on every node"
    commands = [remedies.decommission(node_id, situation.connection) for node_id in node_ids]
    return Advice.of(text, *commands, action=action)
